// SPDX-License-Identifier: BSD-3-Clause
// The lines at the beginning of an update. Nothing of them is used before the signature is checked.

#include "controlplane/relayctl/image/image_file.h"

#include <errno.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

static const char begins[] = "blindrelay update ", format[] = "blindrelay update 1\n",
		  signature_begins[] = "\nsignature ";

// The signed lines end with *length bytes, and all lines with *end.
static bool signed_by(const char *text, const uint8_t (*keys)[IMAGE_KEY_SIZE], unsigned key_count,
	size_t *length, size_t *end)
{
	uint8_t signature[crypto_sign_BYTES];
	const char *at = strstr(text, signature_begins), *after;
	size_t size;

	if (at == NULL)
		return false;
	*length = (size_t)(at + 1 - text);
	at += strlen(signature_begins);
	if (sodium_hex2bin(signature, sizeof(signature), at, strlen(at), NULL, &size, &after) !=
			0 ||
		size != sizeof(signature) || *after != '\n')
		return false;
	*end = (size_t)(after + 1 - text);
	for (unsigned i = 0; i < key_count; i++)
		if (crypto_sign_verify_detached(
			    signature, (const uint8_t *)text, *length, keys[i]) == 0)
			return true;
	return false;
}

// What is behind `key` in the line at *at, which is then the next one. NULL: another line is there.
static char *take(char **at, const char *key)
{
	char *line = *at, *end = strchr(line, '\n');
	size_t length = strlen(key);

	if (end == NULL || strncmp(line, key, length) != 0 || line[length] != ' ')
		return NULL;
	*end = 0;
	*at = end + 1;
	return line + length + 1;
}

static bool take_part(char **at, const char *key, uint64_t begin, struct image_part *part)
{
	char *value = take(at, key), *end;
	const char *after;
	size_t size;

	if (value == NULL || value[0] < '0' || value[0] > '9')
		return false;
	errno = 0;
	part->begin = begin;
	part->size = strtoull(value, &end, 10);
	return errno == 0 && part->size < (uint64_t)1 << 40 && *end == ' ' &&
	       sodium_hex2bin(part->hash, sizeof(part->hash), end + 1, strlen(end + 1), NULL, &size,
		       &after) == 0 &&
	       size == sizeof(part->hash) && *after == 0;
}

int image_file_parse(const void *text, size_t size, const uint8_t (*keys)[IMAGE_KEY_SIZE],
	unsigned key_count, struct image_file *out)
{
	struct image_file file = {0};
	char copy[IMAGE_HEAD_SIZE + 1];
	size_t length, end;

	memcpy(copy, text, size);
	copy[size] = 0;
	if (strncmp(copy, begins, strlen(begins)) != 0)
		return -ENOMSG;
	if (strncmp(copy, format, strlen(format)) != 0)
		return -EPROTONOSUPPORT;
	if (!signed_by(copy, keys, key_count, &length, &end))
		return -EKEYREJECTED;
	copy[length] = 0;
	char *at = copy + strlen(format);
	const char *machine = take(&at, "machine");
	if (machine != NULL && strcmp(machine, "x86_64") != 0)
		return -EXDEV;
	const char *version = take(&at, "version");
	if (machine == NULL || version == NULL || version[0] == 0 ||
		strlen(version) >= sizeof(file.version))
		return -EBADMSG;
	memcpy(file.version, version, strlen(version) + 1);
	if (!take_part(&at, "root", end, &file.root) ||
		!take_part(&at, "kernel", end + file.root.size, &file.kernel) || *at != 0)
		return -EBADMSG;
	*out = file;
	return 0;
}
