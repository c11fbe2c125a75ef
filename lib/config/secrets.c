// SPDX-License-Identifier: BSD-3-Clause
// REST secrets of the relay and of its tenants, from the configuration and from the files that it
// names; see turn_values.h and config_read_secrets.
#include "lib/config/lines.h"
#include "lib/config/turn_values.h"
#include "lib/config/typed.h"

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

enum { FILE_MAX = 8192 };

bool config_names_secret(const struct config *config)
{
	return config->turn.secret_count > 0 || config->turn.secret_file[0] != 0 ||
	       config->turn.tenant_count > 0;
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
	if (tenant != NULL && *count == CONFIG_TENANT_SECRETS_MAX)
		return "too many; expected at most 2 secrets for a tenant";
	if (*count == CONFIG_SECRETS_MAX)
		return "too many; expected at most 8 secrets";
	memcpy((tenant != NULL ? tenant->secrets : config->turn.secrets)[(*count)++], secret,
		length + 1);
	return NULL;
}

void config_secret_file_parse(
	struct config_parser *parser, const char *value, char out[static CONFIG_PATH_SIZE])
{
	if (strchr(value, '/') != NULL)
		config_path(parser, value, out, CONFIG_PATH_SIZE);
	else
		config_copy(parser, value, out, CONFIG_PATH_SIZE, "name");
}

// Tells if a line is only a secret. As a secret, a comment would be easy to guess.
static bool is_bare(const char *line)
{
	return strchr("#\"'", *line) == NULL && !strstr(line, " #") &&
	       !strcasestr(line, "secret=") && !strcasestr(line, "secret =");
}

static const char *add_line(
	struct config *config, struct config_tenant *tenant, const char *line, size_t length)
{
	char secret[CONFIG_SECRET_SIZE + 1];

	for (size_t i = 0; i < length; i++)
		if ((unsigned char)line[i] < ' ')
			return "holds a control character; expected text, one secret per line";
	snprintf(secret, sizeof(secret), "%.*s", (int)length, line);
	const char *wrong =
		is_bare(secret)
			? config_secret_add(config, tenant, secret)
			: "a line has a comment, quotes or \"secret =\"; expected the secret alone";
	sodium_memzero(secret, sizeof(secret));
	return wrong;
}

static const char *add_lines(
	struct config *config, struct config_tenant *tenant, const char *text, size_t size)
{
	struct config_lines lines = config_lines_begin(text, size);
	const char *wrong = "is empty; expected one secret per line", *line;

	for (size_t length; config_lines_next(&lines, &line, &length);) {
		length = typed_visible_length(line, length);
		if (length == 0)
			continue;
		wrong = add_line(config, tenant, line, length);
		if (wrong != NULL)
			break;
	}
	return wrong;
}

static const char *add_file(struct config *config, struct config_tenant *tenant, int fd)
{
	char bytes[FILE_MAX + 1], text[FILE_MAX / 2 * 3 + 3];
	struct stat st;
	const ssize_t size =
		fstat(fd, &st) == 0 && S_ISREG(st.st_mode) ? read(fd, bytes, sizeof(bytes)) : -1;
	const char *wrong;

	if (size < 0 || size > FILE_MAX)
		wrong = "cannot be read; expected a regular file of at most 8192 bytes";
	else if (st.st_mode & (S_IROTH | S_IWOTH))
		wrong = "everybody may read or write it; expected mode 0640 or stricter";
	else if (config_is_utf16(bytes, (size_t)size))
		wrong = add_lines(
			config, tenant, text, config_from_utf16(bytes, (size_t)size, text));
	else
		wrong = add_lines(config, tenant, bytes, (size_t)size);
	sodium_memzero(bytes, sizeof(bytes));
	sodium_memzero(text, sizeof(text));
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
	char path[PATH_MAX];

	if (file[0] == 0)
		return;
	if (file[0] == '/')
		snprintf(path, sizeof(path), "%s", file);
	else
		snprintf(path, sizeof(path), "%s/%s", folder != NULL ? folder : UNIT_CREDENTIALS,
			file);
	const int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	const char *wrong =
		fd < 0 ? explain_open(errno, file[0] != '/') : add_file(config, tenant, fd);
	if (fd >= 0)
		close(fd);
	if (wrong != NULL && config->notes.unread_count++ == 0)
		snprintf(config->notes.unread_secret, sizeof(config->notes.unread_secret),
			"[turn] %s%s: %.160s: %s", tenant != NULL ? "tenant " : "secret-file",
			tenant != NULL ? tenant->name : "", path, wrong);
}

bool config_read_secrets(struct config *config)
{
	read_one(config, NULL, config->turn.secret_file);
	for (unsigned i = 0; i < config->turn.tenant_count; i++)
		read_one(config, &config->turn.tenants[i], config->turn.tenants[i].secret_file);
	return config->notes.unread_secret[0] == 0;
}
