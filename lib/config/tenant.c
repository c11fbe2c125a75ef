// SPDX-License-Identifier: BSD-3-Clause
// `tenant = NAME KEY=VALUE...`; see turn_values.h. A word that is not understood may be a secret,
// so errors give its place and not its text.
#include "lib/config/feed.h"
#include "lib/config/turn_values.h"
#include "lib/config/typed.h"

#include <ctype.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

enum option { SECRET, SECRET_FILE, API_KEY, QUOTA, BANDWIDTH };
static const char *const options[] = {
	"secret", "secret-file", "api-key", "quota", "bandwidth", NULL};

const struct config_tenant *config_tenant_find(
	const struct config *config, const char *name, size_t length)
{
	for (unsigned i = 0; i < config->turn.tenant_count; i++) {
		const struct config_tenant *tenant = &config->turn.tenants[i];
		if (strlen(tenant->name) == length && strncasecmp(tenant->name, name, length) == 0)
			return tenant;
	}
	return NULL;
}

static const char *skip_blanks(const char *text)
{
	return text + typed_blanks(text, strlen(text));
}

// Copies text up to a blank or `end`, and returns what follows. Quotes protect blanks.
static const char *take_word(const char *text, char end, char word[static CONFIG_LINE_MAX + 1])
{
	const char *closing = *text == '"' || *text == '\'' ? strchr(text + 1, *text) : NULL;
	const size_t all = strlen(text);
	size_t length = closing != NULL ? (size_t)(closing - text) : 0;

	while (length < all && text[length] != end &&
		typed_blanks(text + length, all - length) == 0)
		length++;
	memcpy(word, text, length);
	word[length] = 0;
	return skip_blanks(text + length);
}

// Adds a tenant without options. Returns NULL with the error noted.
static struct config_tenant *add_tenant(struct config_parser *parser, char *name)
{
	struct config *config = parser->config;
	const size_t length = strlen(name);

	for (char *c = name; *c != 0; c++)
		*c = (char)tolower((unsigned char)*c);
	if (config->turn.tenants == NULL) // growing would leave copies of secrets behind
		config->turn.tenants = calloc(CONFIG_TENANTS_MAX, sizeof(*config->turn.tenants));
	if (config->turn.tenants == NULL) {
		config_fail(parser, "out of memory");
		return NULL;
	}
	if (length == 0 || length >= CONFIG_NAME_SIZE ||
		strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-_.") != length)
		config_fail(parser,
			"the first word is not a valid name; expected 1 to %d characters of a-z, "
			"0-9, dot, - and _",
			CONFIG_NAME_SIZE - 1);
	else if (config_tenant_find(config, name, length) != NULL)
		config_fail(parser, "\"%s\" is there twice; expected each name once", name);
	else if (config->turn.tenant_count == CONFIG_TENANTS_MAX)
		config_fail(parser, "too many; expected at most %d tenants", CONFIG_TENANTS_MAX);
	if (parser->failure != 0)
		return NULL;
	struct config_tenant *tenant = &config->turn.tenants[config->turn.tenant_count++];
	memcpy(tenant->name, name, length + 1);
	return tenant;
}

static void take_secret(
	struct config_parser *parser, struct config_tenant *tenant, const char *value)
{
	const unsigned notes = parser->config->notes.count;
	struct typed_text secret;
	const char *wrong = NULL;

	if (typed_text(parser, value, strlen(value), &secret)) {
		if (secret.quoted && parser->config->notes.count == notes + 1 &&
			parser->config->notes.list[notes].kind == CONFIG_NOTE_QUOTES)
			parser->config->notes.count = notes; // here quotes are in order
		if (value[0] == '/')
			wrong = "the secret looks like a path; expected secret-file=, or the "
				"secret in quotes";
		else if (!secret.quoted && strpbrk(value, ",;") != NULL)
			wrong = "the secret contains a comma or semicolon; expected blanks between "
				"options, or the secret in quotes";
		else
			wrong = config_secret_add(parser->config, tenant, secret.text);
	}
	if (wrong != NULL)
		config_fail(parser, "%s", wrong);
	sodium_memzero(&secret, sizeof(secret));
}

static void take_api_key(
	struct config_parser *parser, struct config_tenant *tenant, const char *value)
{
	const char *wrong = config_api_key_add(parser->config, tenant, value);

	if (wrong != NULL)
		config_fail(parser, "%s", wrong);
}

static void take_option(
	struct config_parser *parser, struct config_tenant *tenant, int option, char *value)
{
	if (option == SECRET)
		take_secret(parser, tenant, value);
	else if (option == API_KEY)
		take_api_key(parser, tenant, value);
	else if (!typed_plain(parser, value))
		return;
	else if (option == SECRET_FILE)
		config_secret_file_parse(parser, value, tenant->secret_file);
	else if (option == QUOTA)
		config_number(parser, value, 0, 100000000, &tenant->quota);
	else
		config_rate_parse(parser, value, &tenant->bandwidth);
}

void config_tenant_parse(struct config_parser *parser, const char *value)
{
	char word[CONFIG_LINE_MAX + 1];
	const char *rest = take_word(skip_blanks(value), 0, word);
	struct config_tenant *tenant = add_tenant(parser, word);

	for (unsigned given = 0, place = 1; tenant != NULL && *rest != 0 && parser->failure == 0;
		place++) {
		rest = take_word(rest, '=', word);
		const int option = config_choice(word, options);
		// A blank behind "secret=" would make the next option the secret.
		if (option < 0 || *rest != '=' || rest[1] == 0 ||
			skip_blanks(rest + 1) != rest + 1) {
			config_fail(parser,
				"option %u is not understood; expected secret=TEXT, "
				"secret-file=FILE, api-key=KEY, quota=NUMBER or bandwidth=RATE, "
				"without blanks or a comment",
				place);
		} else if (option != SECRET && option != API_KEY && given & 1u << option) {
			config_fail(parser, "%s given twice; expected once", options[option]);
		} else {
			given |= 1u << option;
			rest = take_word(rest + 1, 0, word);
			take_option(parser, tenant, option, word);
		}
	}
	if (tenant != NULL && tenant->secret_count == 0 && tenant->secret_file[0] == 0)
		config_fail(
			parser, "no secret; expected NAME secret=TEXT, or NAME secret-file=FILE");
	sodium_memzero(word, sizeof(word));
}

void config_tenant_print(const struct config *config, unsigned item, struct config_printer *out)
{
	const struct config_tenant *tenant = &config->turn.tenants[item];
	char text[CONFIG_PRINTED_SIZE] = "";

	config_append(text, "%s quota=%u bandwidth=", tenant->name, tenant->quota);
	config_rate_append(text, tenant->bandwidth);
	if (tenant->secret_file[0] != 0)
		config_append(text, " secret-file=\"%s\"", tenant->secret_file);
	if (tenant->api_key_count > 0)
		config_append(text, " api-keys=%u", tenant->api_key_count);
	if (tenant->secret_count == 0 && tenant->api_key_count == 0) {
		out->text(out, text);
		return;
	}
	const bool has_secret = tenant->secret_count > 0;
	config_append(text, has_secret ? " secret" : " api-key");
	out->secret(out, text, strlen(has_secret ? tenant->secrets[0] : tenant->api_keys[0]));
}

void config_tenant_walk(const struct config *config, struct config_feed *feed)
{
	const unsigned count = config_feed_count(feed,
		config->turn.tenants != NULL ? config->turn.tenant_count : 0, CONFIG_TENANTS_MAX);

	for (unsigned i = 0; i < count; i++)
		config_feed_bytes(feed, &config->turn.tenants[i], sizeof(*config->turn.tenants));
}
