// SPDX-License-Identifier: BSD-3-Clause
// The values of [turn] that say who may allocate: realm, methods, secrets and users. No error text
// here holds a secret or a password.

#include "lib/config/feed.h"
#include "lib/config/parser.h"
#include "lib/config/printer.h"
#include "lib/config/typed.h"
#include "lib/config/turn_values.h"

#include <sodium.h>

#include <stdlib.h>

// Free text as it was typed. False, with the error noted; out is wiped then.
static bool take_text(
	struct config_parser *parser, const char *value, size_t length, struct typed_text *out)
{
	bool taken = typed_text(parser, value, length, out);

	if (taken && out->text[0] == 0) {
		config_fail(parser, "empty; expected a value: add one, or remove the line");
		taken = false;
	}
	if (!taken)
		sodium_memzero(out, sizeof(*out));
	return taken;
}

// RFC 8489, section 14.9: what a REALM holds is a quoted-string's inside, below 128 characters.
void config_parse_realm(struct config_parser *parser, const char *value)
{
	struct typed_text realm;

	if (!take_text(parser, value, strlen(value), &realm))
		return;
	if (strpbrk(realm.text, "\"\\") != NULL)
		config_fail(parser, "holds a quote or a backslash; expected text without them");
	else
		config_copy(
			parser, realm.text, parser->config->turn.realm, CONFIG_REALM_SIZE, "realm");
}

void config_parse_blocked(struct config_parser *parser, const char *value)
{
	struct config *config = parser->config;
	struct typed_text user;

	if (config->turn.blocked_count == CONFIG_BLOCKED_MAX)
		config_fail(parser, "too many; expected at most %d", CONFIG_BLOCKED_MAX);
	else if (take_text(parser, value, strlen(value), &user))
		config_copy(parser, user.text, config->turn.blocked[config->turn.blocked_count++],
			CONFIG_BLOCKED_SIZE, "name");
}

const struct config_choice config_auth_methods[] = {
	{.name = "open", .value = CONFIG_AUTH_OPEN},
	{.name = "static", .value = CONFIG_AUTH_STATIC},
	{.name = "rest", .value = CONFIG_AUTH_REST},
	{.name = "token", .value = CONFIG_AUTH_TOKEN},
	{0},
};

void config_parse_auth(struct config_parser *parser, const char *value)
{
	static const char blanks[] = " \t,";
	unsigned set = 0;

	for (const char *c = value + strspn(value, blanks); *c != 0; c += strspn(c, blanks)) {
		char word[16] = "";
		size_t length = strcspn(c, blanks);
		if (length < sizeof(word))
			memcpy(word, c, length);
		const struct config_choice *method = config_choice_find(config_auth_methods, word);
		if (method == NULL) {
			config_fail(parser,
				"\"%.*s\" is not known; expected open, or one or more of static, "
				"rest and token",
				(int)(length < 40 ? length : 40), c);
			return;
		}
		if (set & method->value) {
			config_fail(parser, "%s listed twice; expected once", word);
			return;
		}
		set |= method->value;
		c += length;
	}
	if (set == 0) {
		config_fail(
			parser, "empty; expected open, or one or more of static, rest and token");
		return;
	}
	if ((set & CONFIG_AUTH_OPEN) && set != CONFIG_AUTH_OPEN) {
		config_fail(parser, "open is combined with other methods; expected open alone, "
				    "because it lets everybody in");
		return;
	}
	parser->config->turn.auth = set;
}

// What the sample has in place of a secret or password is known to everybody.
static bool is_sample_secret(struct config_parser *parser, const char *value)
{
	if (strcmp(value, "change-me") != 0 && strcmp(value, "a-long-password") != 0)
		return false;
	config_fail(parser,
		"still \"%s\" from the sample, which everybody knows; expected one of your own: "
		"openssl rand -hex 32",
		value);
	return true;
}

static void add_secret(struct config_parser *parser, const char *secret)
{
	char copy[CONFIG_SECRET_SIZE];

	if (is_sample_secret(parser, secret) ||
		!config_copy(parser, secret, copy, sizeof(copy), "secret"))
		return;
	const char *wrong = config_secret_add(parser->config, NULL, copy);
	if (wrong != NULL)
		config_fail(parser, "%s", wrong);
	sodium_memzero(copy, sizeof(copy));
}

void config_parse_secret(struct config_parser *parser, const char *value)
{
	struct typed_text secret;

	if (!take_text(parser, value, strlen(value), &secret))
		return;
	add_secret(parser, secret.text);
	sodium_memzero(&secret, sizeof(secret));
}

// A name of its own line, in the next free place; NULL with the error noted.
static struct config_user *place_of_user(struct config_parser *parser, const char *name)
{
	struct config *config = parser->config;

	if (config->turn.users == NULL) {
		// All at once: growing would leave copies of passwords behind.
		config->turn.users = calloc(CONFIG_USERS_MAX, sizeof(*config->turn.users));
		if (config->turn.users == NULL) {
			config_fail(parser, "out of memory");
			return NULL;
		}
	}
	for (unsigned i = 0; i < config->turn.user_count; i++)
		if (strcmp(config->turn.users[i].name, name) == 0) {
			config_fail(parser, "\"%s\" is there twice; expected each name once", name);
			return NULL;
		}
	if (config->turn.user_count == CONFIG_USERS_MAX) {
		config_fail(parser,
			"too many; expected at most %d users, a user-file, or auth = rest",
			CONFIG_USERS_MAX);
		return NULL;
	}
	struct config_user *user = &config->turn.users[config->turn.user_count];
	return config_copy(parser, name, user->name, sizeof(user->name), "name") ? user : NULL;
}

// coturn's form of a password that only its hash tells: 0x and 32 hexadecimal digits.
static bool take_hashed(struct config_user *user, const struct typed_text *password)
{
	const char *digits = password->text + 2;

	if (password->quoted || strncmp(password->text, "0x", 2) != 0 || strlen(digits) != 32)
		return false;
	size_t size = 0;
	user->hashed =
		sodium_hex2bin(user->key, sizeof(user->key), digits, 32, NULL, &size, NULL) == 0 &&
		size == sizeof(user->key);
	return user->hashed;
}

static void add_user(struct config_parser *parser, const char *name, struct typed_text *password)
{
	if (is_sample_secret(parser, password->text))
		return;
	struct config_user *user = place_of_user(parser, name);
	if (user != NULL &&
		(take_hashed(user, password) || config_copy(parser, password->text, user->password,
							CONFIG_SECRET_SIZE, "password")))
		parser->config->turn.user_count++;
}

void config_parse_user(struct config_parser *parser, const char *value)
{
	struct typed_text name = {0}, password = {0};

	if (typed_pair(parser, value, &name, &password)) {
		if (name.text[0] == 0 || password.text[0] == 0)
			config_fail(parser, "name or password is missing; expected name:password");
		else
			add_user(parser, name.text, &password);
	}
	sodium_memzero(&name, sizeof(name)); // held both when quotes stood around both
	sodium_memzero(&password, sizeof(password));
}

void config_parse_secret_file(struct config_parser *parser, const char *value)
{
	config_secret_file_parse(parser, value, parser->config->turn.secret_file);
}

void config_print_secret_file(
	const struct config *config, unsigned item, struct config_printer *out)
{
	(void)item;
	out->text(out, config->turn.secret_file);
}

void config_print_realm(const struct config *config, unsigned item, struct config_printer *out)
{
	(void)item;
	out->text(out, config->turn.realm);
}

void config_print_blocked(const struct config *config, unsigned item, struct config_printer *out)
{
	out->text(out, config->turn.blocked[item]);
}

void config_print_auth(const struct config *config, unsigned item, struct config_printer *out)
{
	char text[CONFIG_PRINTED_SIZE] = "";

	(void)item;
	for (const struct config_choice *method = config_auth_methods; method->name != NULL;
		method++)
		if (config->turn.auth & method->value)
			config_append(text, "%s%s", text[0] != 0 ? ", " : "", method->name);
	out->text(out, text);
}

void config_print_user(const struct config *config, unsigned item, struct config_printer *out)
{
	const struct config_user *user = &config->turn.users[item];

	out->secret(out, user->name, user->hashed ? 0 : strlen(user->password));
}

void config_walk_realm(const struct config *config, struct config_feed *feed)
{
	config_feed_text(feed, config->turn.realm, sizeof(config->turn.realm));
}

void config_walk_secrets(const struct config *config, struct config_feed *feed)
{
	const unsigned count =
		config_feed_count(feed, config->turn.secret_count, CONFIG_SECRETS_MAX);

	for (unsigned i = 0; i < count; i++)
		config_feed_text(feed, config->turn.secrets[i], sizeof(config->turn.secrets[i]));
}

void config_walk_users(const struct config *config, struct config_feed *feed)
{
	const unsigned count = config_feed_count(
		feed, config->turn.users != NULL ? config->turn.user_count : 0, CONFIG_USERS_MAX);

	for (unsigned i = 0; i < count; i++) {
		const struct config_user *user = &config->turn.users[i];
		config_feed_text(feed, user->name, sizeof(user->name));
		config_feed_text(feed, user->password, sizeof(user->password));
		config_feed_bytes(feed, &user->hashed, sizeof(user->hashed));
		config_feed_bytes(feed, user->key, sizeof(user->key));
	}
}
