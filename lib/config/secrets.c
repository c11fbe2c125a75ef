// SPDX-License-Identifier: BSD-3-Clause
// REST secrets and API keys of the relay and of its tenants, from the configuration and from the
// files that it names; see turn_values.h and config_read_secrets.
#include "lib/config/lines.h"
#include "lib/config/turn_values.h"
#include "lib/config/typed.h"
#include "lib/file/secret_line.h"
#include "lib/text/decode.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

// relayctl runs outside of the unit, and finds its credentials here.
#define UNIT_CREDENTIALS "/run/credentials/relay-controlplane.service"

enum { FILE_MAX = 8192, API_KEY_LEAST = 16 };

bool config_names_secret(const struct config *config)
{
	return config->turn.secret_count > 0 || config->turn.secret_file[0] != 0 ||
	       config->turn.tenant_count > 0;
}

bool config_has_api_key(const struct config *config)
{
	for (unsigned t = 0; t < config->turn.tenant_count; t++)
		if (config->turn.tenants[t].api_key_count > 0)
			return true;
	return config->credentials.api_key_count > 0;
}

static bool is_api_key(const struct config *config, const char *text)
{
	for (unsigned i = 0; i < config->credentials.api_key_count; i++)
		if (strcmp(config->credentials.api_keys[i], text) == 0)
			return true;
	for (unsigned t = 0; t < config->turn.tenant_count; t++)
		for (unsigned i = 0; i < config->turn.tenants[t].api_key_count; i++)
			if (strcmp(config->turn.tenants[t].api_keys[i], text) == 0)
				return true;
	return false;
}

static bool is_taken(const struct config *config, const char *secret)
{
	for (unsigned i = 0; i < config->turn.secret_count; i++)
		if (strcmp(config->turn.secrets[i], secret) == 0)
			return true;
	for (unsigned t = 0; t < config->turn.tenant_count; t++)
		for (unsigned i = 0; i < config->turn.tenants[t].secret_count; i++)
			if (strcmp(config->turn.tenants[t].secrets[i], secret) == 0)
				return true;
	return false;
}

const char *config_secret_add(
	struct config *config, struct config_tenant *tenant, const char *secret)
{
	static_assert(CONFIG_SECRETS_MAX == 8 && CONFIG_TENANT_SECRETS_MAX == 2 &&
			      CONFIG_SECRET_SIZE == 256,
		"the messages name these");
	unsigned *count = tenant != NULL ? &tenant->secret_count : &config->turn.secret_count;
	const size_t length = strlen(secret);

	if (length == 0 || length >= CONFIG_SECRET_SIZE)
		return "a secret is empty or too long; expected 1 to 255 bytes";
	if (strcmp(secret, "change-me") == 0)
		return "this is still the secret of the sample file; expected one of your own: "
		       "openssl rand -hex 32";
	if (is_taken(config, secret))
		return "the same secret is given twice; expected each secret only once";
	if (is_api_key(config, secret))
		return "a secret is also an API key; expected two different values";
	if (tenant != NULL && *count == CONFIG_TENANT_SECRETS_MAX)
		return "too many; expected at most 2 secrets for a tenant";
	if (*count == CONFIG_SECRETS_MAX)
		return "too many; expected at most 8 secrets";
	memcpy((tenant != NULL ? tenant->secrets : config->turn.secrets)[(*count)++], secret,
		length + 1);
	return NULL;
}

const char *config_api_key_add(struct config *config, struct config_tenant *tenant, const char *key)
{
	static_assert(CONFIG_API_KEYS_MAX == 8 && CONFIG_TENANT_API_KEYS_MAX == 2 &&
			      API_KEY_LEAST == 16 && CONFIG_API_KEY_SIZE == 128,
		"the messages name these");
	// No URL or form has to escape these (RFC 3986 2.3).
	static const char allowed[] =
		"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._~";
	unsigned *count = tenant ? &tenant->api_key_count : &config->credentials.api_key_count;
	const size_t length = strlen(key);

	if (length < API_KEY_LEAST || length >= CONFIG_API_KEY_SIZE ||
		strspn(key, allowed) != length)
		return "an API key is not usable; expected 16 to 127 letters, digits, or any of "
		       "-._~: openssl rand -hex 32";
	if (is_api_key(config, key))
		return "the same API key is given twice; expected each key only once";
	if (is_taken(config, key))
		return "an API key is also a secret; expected two different values";
	if (tenant && *count == CONFIG_TENANT_API_KEYS_MAX)
		return "too many; expected at most 2 API keys for a tenant";
	if (*count == CONFIG_API_KEYS_MAX)
		return "too many; expected at most 8 API keys";
	memcpy((tenant ? tenant->api_keys : config->credentials.api_keys)[(*count)++], key,
		length + 1);
	return nullptr;
}

void config_secret_file_parse(
	struct config_parser *parser, const char *value, char out[static CONFIG_PATH_SIZE])
{
	if (strchr(value, '/') != NULL)
		config_path(parser, value, out, CONFIG_PATH_SIZE);
	else
		config_copy(parser, value, out, CONFIG_PATH_SIZE, "name");
}

// A file that is being read.
struct secret_file {
	struct config *config;
	struct config_tenant *tenant;      // NULL: the relay's own secrets
	char name[CONFIG_NAME_SIZE + 180]; // for messages
	unsigned line;                     // being read; 0: none
	unsigned secrets;
	bool has_one_line;
};

static bool is_bare(const char *line)
{
	return strchr("\"'", *line) == NULL && !strstr(line, " #") &&
	       !strcasestr(line, "secret=") && !strcasestr(line, "secret =");
}

// Takes the whole line as a secret, even a doubtful one, because an application may use it so.
static const char *add_secret(struct secret_file *file, const char *line)
{
	const char *doubt = secret_line_doubt(line);

	if (!is_bare(line))
		return "has a comment, quotes or \"secret =\"; expected the secret alone";
	const char *wrong = config_secret_add(file->config, file->tenant, line);
	if (wrong == NULL && doubt != NULL)
		config_doubt(file->config,
			"%s: line %u %s, and the whole line is a valid secret; if that is not "
			"intended, leave only the secret there",
			file->name, file->line, doubt);
	file->secrets++;
	return wrong;
}

// Skips a comment, because it would be a secret that is easy to guess.
static const char *add_line(struct secret_file *file, const char *line, size_t length)
{
	char text[CONFIG_SECRET_SIZE + 1];
	const char *wrong = NULL;

	snprintf(text, sizeof(text), "%.*s", (int)length, line);
	const enum secret_line kind =
		text[0] != 0 ? secret_line_classify(text, file->has_one_line) : SECRET_LINE_SECRET;
	for (size_t i = 0; i < length; i++)
		if ((unsigned char)line[i] < ' ' && (line[i] != '\t' || kind == SECRET_LINE_SECRET))
			wrong = "holds a control character; expected one secret per line, "
				"as " TEXT_EXPECTED;
	if (wrong == NULL && kind == SECRET_LINE_SECRET)
		wrong = add_secret(file, text);
	else if (kind == SECRET_LINE_LIKE_COMMENT)
		config_doubt(file->config,
			"%s: line %u is skipped as a comment; begin it with #, or if it is a "
			"secret, put it in quotes into the configuration",
			file->name, file->line);
	sodium_memzero(text, sizeof(text));
	return wrong;
}

static const char *add_lines(struct secret_file *file, const char *text, size_t size)
{
	struct config_lines lines = config_lines_begin(text, size);
	const char *line;
	size_t length, filled = 0;

	for (struct config_lines all = lines; config_lines_next(&all, &line, &length);)
		filled += length > 0;
	file->has_one_line = filled == 1;
	while (config_lines_next(&lines, &line, &length)) {
		file->line = lines.number;
		const char *wrong =
			length > 0 ? add_line(file, line, typed_visible_length(line, length))
				   : NULL;
		if (wrong != NULL)
			return wrong;
	}
	file->line = 0;
	return file->secrets > 0 ? NULL
				 : "is empty or has only comments; expected one secret per line";
}

static const char *add_bytes(struct secret_file *file, const char *bytes, size_t size)
{
	struct text text = text_decode(bytes, size, TEXT_UTF8_OR_UTF16);
	const char *wrong = text.at != nullptr ? add_lines(file, text.at, text.size)
					       : "cannot be read: out of memory";

	text_free(&text);
	return wrong;
}

static const char *add_file(struct secret_file *file, int fd)
{
	char bytes[FILE_MAX + 1];
	struct stat st;
	const ssize_t size =
		fstat(fd, &st) == 0 && S_ISREG(st.st_mode) ? read(fd, bytes, sizeof(bytes)) : -1;
	const char *wrong;

	if (size < 0 || size > FILE_MAX)
		wrong = "cannot be read; expected a regular file of at most 8192 bytes";
	else if (st.st_mode & (S_IROTH | S_IWOTH))
		wrong = "everybody may read or write it; expected mode 0640 or stricter";
	else
		wrong = add_bytes(file, bytes, (size_t)size);
	sodium_memzero(bytes, sizeof(bytes));
	return wrong;
}

static const char *explain_open(int error, bool is_credential)
{
	if (error == EACCES)
		return "may not be read; expected a file that this user can read";
	if (error != ENOENT)
		return strerror(error);
	return is_credential ? "is missing; expected an absolute path, or LoadCredential= in "
			       "relay-controlplane.service and a restart"
			     : "is missing; expected a file outside of /home, /root and /tmp";
}

static void read_one(struct config *config, struct config_tenant *tenant, const char *file)
{
	const char *folder = getenv("CREDENTIALS_DIRECTORY");
	struct secret_file reading = {.config = config, .tenant = tenant};
	char path[PATH_MAX], line[24] = "";

	if (file[0] == 0)
		return;
	if (file[0] == '/')
		snprintf(path, sizeof(path), "%s", file);
	else
		snprintf(path, sizeof(path), "%s/%s", folder != NULL ? folder : UNIT_CREDENTIALS,
			file);
	snprintf(reading.name, sizeof(reading.name), "[turn] %s%s: %.160s",
		tenant != NULL ? "tenant " : "secret-file", tenant != NULL ? tenant->name : "",
		path);
	const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	const char *wrong = fd < 0 ? explain_open(errno, file[0] != '/') : add_file(&reading, fd);
	if (fd >= 0)
		close(fd);
	if (reading.line != 0)
		snprintf(line, sizeof(line), ": line %u", reading.line);
	if (wrong != NULL && config->notes.unread_count++ == 0)
		snprintf(config->notes.unread_secret, sizeof(config->notes.unread_secret),
			"%s%s: %s", reading.name, line, wrong);
}

bool config_read_secrets(struct config *config)
{
	read_one(config, NULL, config->turn.secret_file);
	for (unsigned i = 0; i < config->turn.tenant_count; i++)
		read_one(config, &config->turn.tenants[i], config->turn.tenants[i].secret_file);
	return config->notes.unread_secret[0] == 0;
}
