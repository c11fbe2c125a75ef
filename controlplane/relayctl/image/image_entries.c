// SPDX-License-Identifier: BSD-3-Clause
// The files that systemd-boot finds, and the sections of a kernel file (PE/COFF, which UEFI reads).

#include "controlplane/relayctl/image/image_entries.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const char prefix[] = "blindrelay_", suffix[] = ".efi";

// ---- kernel files ----

static uint32_t little(const uint8_t *bytes, unsigned count)
{
	uint32_t value = 0;

	while (count-- > 0)
		value = value << 8 | bytes[count];
	return value;
}

static int read_at(int fd, uint32_t offset, void *to, size_t size)
{
	ssize_t n = pread(fd, to, size, offset);

	if (n < 0)
		return -errno;
	return (size_t)n == size ? 0 : -ENOEXEC;
}

int image_kernel_section(int fd, const char *name, char *text, size_t size)
{
	enum { PE_AT = 0x3c, HEADER = 24, SECTION = 40, SECTIONS_MAX = 96 };
	uint8_t where[4], header[HEADER], section[SECTION];

	if (read_at(fd, PE_AT, where, sizeof(where)) < 0)
		return -ENOEXEC;
	uint32_t at = little(where, 4);
	if (at > INT_MAX || read_at(fd, at, header, sizeof(header)) < 0 ||
		memcmp(header, "PE\0", 4) != 0)
		return -ENOEXEC;
	const uint32_t count = little(header + 6, 2);
	at += HEADER + little(header + 20, 2);
	for (uint32_t i = 0; i < count && i < SECTIONS_MAX; i++, at += SECTION) {
		if (read_at(fd, at, section, sizeof(section)) < 0)
			return -ENOEXEC;
		if (strncmp((const char *)section, name, 8) != 0)
			continue;
		// What is on the disk is filled up with zeros; its length in memory is the text's.
		const uint32_t length = little(section + 8, 4);
		if (length >= size)
			return -E2BIG;
		text[length] = 0;
		return read_at(fd, little(section + 20, 4), text, length);
	}
	return -ENOENT;
}

bool image_value(const char *text, const char *key, char *value, size_t size)
{
	const size_t length = strlen(key);
	const char *found = NULL;

	for (const char *at = text; (at = strstr(at, key)) != NULL; at += length)
		if ((at == text || isspace((unsigned char)at[-1])) && at[length] == '=')
			found = at + length + 1;
	if (found == NULL)
		return false;
	const size_t width = strcspn(found, " \t\r\n");
	if (width >= size)
		return false;
	memcpy(value, found, width);
	value[width] = 0;
	return true;
}

// ---- their names ----

// A whole number at *at.
static bool take_number(const char **at, unsigned *out)
{
	char *end;

	if (!isdigit((unsigned char)**at))
		return false;
	const unsigned long value = strtoul(*at, &end, 10);
	*at = end;
	*out = (unsigned)value;
	return value < INT_MAX;
}

static bool read_name(const char *name, struct image_entry *entry)
{
	const char *at = name + strlen(prefix);
	unsigned left, done;

	if (strncmp(name, prefix, strlen(prefix)) != 0 || strlen(name) >= sizeof(entry->name) ||
		!take_number(&at, &entry->number))
		return false;
	entry->tries = IMAGE_KEPT;
	if (*at == '+') {
		at++;
		if (!take_number(&at, &left))
			return false;
		entry->tries = (int)left;
		if (*at == '-' && (at++, !take_number(&at, &done)))
			return false;
	}
	strcpy(entry->name, name);
	return strcasecmp(at, suffix) == 0;
}

// What the file says of itself. One that cannot be read stays without a version and a root.
static void read_kernel(int folder, struct image_entry *entry)
{
	char text[4096];
	int fd = openat(folder, entry->name, O_RDONLY | O_CLOEXEC);

	if (fd < 0)
		return;
	if (image_kernel_section(fd, ".osrel", text, sizeof(text)) == 0)
		image_value(text, "VERSION_ID", entry->version, sizeof(entry->version));
	if (image_kernel_section(fd, ".cmdline", text, sizeof(text)) == 0)
		image_value(text, "relay.root", entry->root, sizeof(entry->root));
	close(fd);
}

// In systemd-boot's order.
static int compare(const void *one, const void *other)
{
	const struct image_entry *a = one, *b = other;

	if ((a->tries == 0) != (b->tries == 0))
		return a->tries == 0 ? 1 : -1;
	return a->number < b->number ? 1 : a->number > b->number ? -1 : 0;
}

int image_entries_read(const char *folder, struct image_entries *out)
{
	DIR *files = opendir(folder);

	if (files == NULL)
		return -errno;
	*out = (struct image_entries){0};
	for (struct dirent *file; (file = readdir(files)) != NULL;) {
		struct image_entry entry = {0};
		if (!read_name(file->d_name, &entry) || out->count == IMAGE_ENTRIES_MAX)
			continue;
		read_kernel(dirfd(files), &entry);
		out->list[out->count++] = entry;
	}
	closedir(files);
	qsort(out->list, out->count, sizeof(out->list[0]), compare);
	return 0;
}

const struct image_entry *image_entries_find(const struct image_entries *entries, const char *root)
{
	for (unsigned i = 0; i < entries->count; i++)
		if (entries->list[i].root[0] != 0 && strcmp(entries->list[i].root, root) == 0)
			return &entries->list[i];
	return NULL;
}

int image_entry_rename(const char *folder, const char *name, unsigned number, int tries)
{
	char count[16] = "", next[sizeof(((struct image_entry *)0)->name)];

	if (tries != IMAGE_KEPT)
		snprintf(count, sizeof(count), "+%d", tries);
	snprintf(next, sizeof(next), "%s%u%s%s", prefix, number, count, suffix);
	int fd = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC), rc = 0;
	if (fd < 0)
		return -errno;
	if (renameat(fd, name, fd, next) < 0 || syncfs(fd) < 0)
		rc = -errno;
	close(fd);
	return rc;
}
