// SPDX-License-Identifier: BSD-3-Clause
// Loading and freeing of the configuration: file -> text -> sections -> checks. The text of the
// file and everything copied from it is wiped before its memory is given back.

#include "lib/config/config.h"
#include "lib/config/parser.h"
#include "lib/config/printer.h"
#include "lib/log/shell_word.h"
#include "lib/text/decode.h"

#include <sodium.h>

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

static void derive_defaults(struct config *config)
{
	if (config->dataplane.allocations == 0)
		config->dataplane.allocations = (config->dataplane.mappings + 3) / 4;
}

struct config *config_usual(void)
{
	struct config *config = calloc(1, sizeof(*config));
	if (config != NULL) {
		config_set_defaults(config);
		derive_defaults(config);
	}
	return config;
}

// complete: all that has to be there is, and nothing contradicts something else.
static int parse_text(const char *text, size_t length, const char *name, bool complete,
	struct config **out, char error[static CONFIG_ERROR_SIZE])
{
	struct config_parser parser = {.file = name, .error = error};

	error[0] = 0;
	if (length == 0 && complete) {
		snprintf(error, CONFIG_ERROR_SIZE,
			"%s: empty; expected a configuration, such as \"relayctl setup\" prints",
			name);
		return -EINVAL;
	}
	parser.config = calloc(1, sizeof(*parser.config));
	if (parser.config == NULL) {
		snprintf(error, CONFIG_ERROR_SIZE, "%s: out of memory", name);
		return -ENOMEM;
	}
	config_set_defaults(parser.config);
	config_read_text(&parser, text, length);
	if (parser.failure == 0 && complete)
		config_check(&parser);
	derive_defaults(parser.config);
	if (parser.failure != 0) {
		config_free(parser.config);
		return parser.failure;
	}
	*out = parser.config;
	return 0;
}

int config_parse(const char *text, const char *name, struct config **out,
	char error[static CONFIG_ERROR_SIZE])
{
	return parse_text(text, strlen(text), name, true, out, error);
}

int config_parse_incomplete(
	const char *text, struct config **out, unsigned *line, char error[static CONFIG_ERROR_SIZE])
{
	const int rc = parse_text(text, strlen(text), "", false, out, error);
	char *words;

	if (rc != -EINVAL)
		return rc;
	*line = (unsigned)strtoul(error + strlen(":"), &words, 10);
	words += strlen(": ");
	memmove(error, words, strlen(words) + 1);
	return rc;
}

int config_parse_bytes(const char *bytes, size_t length, const char *name, struct config **out,
	char error[static CONFIG_ERROR_SIZE])
{
	struct text text = text_decode(bytes, length, TEXT_UTF8_OR_UTF16);

	if (text.at == nullptr) {
		snprintf(error, CONFIG_ERROR_SIZE, "%s: out of memory", name);
		return -ENOMEM;
	}
	const int rc = parse_text(text.at, text.size, name, true, out, error);
	text_free(&text);
	return rc;
}

// read(2) and one buffer of our own: stdio would keep copies of the secrets in its buffers.
static ssize_t read_whole(int fd, char *buffer, size_t size)
{
	size_t length = 0;

	while (length < size) {
		ssize_t n = read(fd, buffer + length, size - length);
		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			return -errno;
		if (n == 0)
			break;
		length += (size_t)n;
	}
	return (ssize_t)length;
}

static int check_mode(const struct stat *st, const struct config *config, const char *file,
	char error[static CONFIG_ERROR_SIZE])
{
	if (!S_ISREG(st->st_mode))
		return 0;
	if (st->st_mode & S_IWOTH) {
		snprintf(error, CONFIG_ERROR_SIZE,
			"%s: everybody may write this file; expected mode 0640 or stricter: chmod "
			"o= %s",
			file, SHELL_PATH(file));
		return -EACCES;
	}
	if ((st->st_mode & S_IROTH) && config_holds_secret(config)) {
		snprintf(error, CONFIG_ERROR_SIZE,
			"%s: holds a secret and everybody may read it; expected mode 0640 or "
			"stricter: chmod o= %s",
			file, SHELL_PATH(file));
		return -EACCES;
	}
	return 0;
}

enum { BUFFER = CONFIG_FILE_MAX + 1 };

static void free_bytes(char *bytes)
{
	if (bytes != NULL)
		sodium_memzero(bytes, BUFFER);
	free(bytes);
}

// Returns the length of the file and its bytes in *out, for free_bytes also after a negative errno.
static ssize_t read_bytes(
	const char *file, char **out, struct stat *st, char error[static CONFIG_ERROR_SIZE])
{
	*out = NULL;
	int fd = open(file, O_RDONLY | O_CLOEXEC);
	if (fd < 0) {
		const int rc = -errno;
		snprintf(error, CONFIG_ERROR_SIZE,
			"%s: cannot open: %s; expected a readable configuration file", file,
			strerror(-rc));
		return rc;
	}
	*out = malloc(BUFFER);
	ssize_t length = *out == NULL        ? -ENOMEM
			 : fstat(fd, st) < 0 ? -errno
					     : read_whole(fd, *out, BUFFER);
	close(fd);
	if (*out == NULL)
		snprintf(error, CONFIG_ERROR_SIZE, "%s: out of memory", file);
	else if (length < 0)
		snprintf(error, CONFIG_ERROR_SIZE,
			"%s: cannot read: %s; expected a readable configuration file", file,
			strerror((int)-length));
	if (length <= CONFIG_FILE_MAX)
		return length;
	snprintf(error, CONFIG_ERROR_SIZE, "%s: too large; expected at most %d bytes", file,
		CONFIG_FILE_MAX);
	return -EFBIG;
}

// Returns the bytes as a string in UTF-8, or NULL without memory.
static char *text_of(const char *bytes, size_t length)
{
	struct text text = text_decode(bytes, length, TEXT_UTF8_OR_UTF16);
	char *string = text.at == nullptr ? nullptr : calloc(text.size + 1, 1);

	for (size_t i = 0; string != nullptr && i < text.size; i++)
		string[i] = text.at[i] != 0 ? text.at[i] : 0x7f;
	text_free(&text);
	return string;
}

int config_load_text(
	const char *file, struct config **out, char **text, char error[static CONFIG_ERROR_SIZE])
{
	struct config *config = NULL;
	struct stat st = {0};
	char *bytes;
	const ssize_t length = read_bytes(file, &bytes, &st, error);

	int rc = length < 0 ? (int)length
			    : config_parse_bytes(bytes, (size_t)length, file, &config, error);
	if (rc == 0)
		rc = check_mode(&st, config, file, error);
	if (rc == 0 && text != NULL)
		*text = text_of(bytes, (size_t)length);
	if (rc == 0)
		*out = config;
	else
		config_free(config);
	free_bytes(bytes);
	return rc;
}

int config_load(const char *file, struct config **out, char error[static CONFIG_ERROR_SIZE])
{
	return config_load_text(file, out, NULL, error);
}

int config_read_file(const char *file, char **out, char error[static CONFIG_ERROR_SIZE])
{
	struct stat st;
	char *bytes;
	const ssize_t read = read_bytes(file, &bytes, &st, error);
	char *text = read < 0 ? NULL : text_of(bytes, (size_t)read);

	free_bytes(bytes);
	if (read < 0)
		return (int)read;
	if (text == NULL) {
		snprintf(error, CONFIG_ERROR_SIZE, "%s: out of memory", file);
		return -ENOMEM;
	}
	*out = text;
	return 0;
}

void config_free(struct config *config)
{
	if (config == NULL)
		return;
	if (config->turn.users != NULL) {
		sodium_memzero(config->turn.users, CONFIG_USERS_MAX * sizeof(*config->turn.users));
		free(config->turn.users);
	}
	if (config->turn.tenants != NULL)
		sodium_memzero(config->turn.tenants,
			config->turn.tenant_count * sizeof(*config->turn.tenants));
	free(config->turn.tenants);
	sodium_memzero(config, sizeof(*config));
	free(config);
}

enum net_family config_default_family(const struct config *config)
{
	const enum net_family wanted =
		config->turn.default_family == NET_IPV6 ? NET_IPV6 : NET_IPV4;

	for (unsigned i = 0; i < config->address.listen_count; i++)
		if (config->address.listen[i].family == wanted && config_relays_from(config, i))
			return wanted;
	return wanted == NET_IPV4 ? NET_IPV6 : NET_IPV4;
}

void config_store_folder(const struct config *config, char out[static CONFIG_STORE_FOLDER_SIZE])
{
	const bool is_set = config->store.folder[0] != 0;
	snprintf(out, CONFIG_STORE_FOLDER_SIZE, "%s%s",
		is_set ? config->store.folder : config->node.state, is_set ? "" : "-store");
}
