// SPDX-License-Identifier: BSD-3-Clause
// [turn]: who may allocate, and how much. No error text here holds a secret or a password.

#include "lib/config/parser.h"
#include "lib/config/typed.h"

#include <sodium.h>

#include <stdlib.h>

// Free text as it was typed. False, with the error noted; out is wiped then.
static bool take_text(
	struct config_parser *parser, const char *value, size_t length, struct typed_text *out)
{
	bool taken = typed_text(parser, value, length, out);

	if (taken && out->text[0] == 0) {
		config_fail(parser, "empty; expected a value, or no such line");
		taken = false;
	}
	if (!taken)
		sodium_memzero(out, sizeof(*out));
	return taken;
}

// RFC 8489, section 14.9: what a REALM holds is a quoted-string's inside, below 128 characters.
static void parse_realm(struct config_parser *parser, const char *value)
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

static void parse_auth(struct config_parser *parser, const char *value)
{
	static const char *const names[] = {"open", "static", "rest", "token", NULL};
	static const unsigned bits[] = {
		CONFIG_AUTH_OPEN, CONFIG_AUTH_STATIC, CONFIG_AUTH_REST, CONFIG_AUTH_TOKEN};
	static const char blanks[] = " \t,";
	unsigned set = 0;

	for (const char *c = value + strspn(value, blanks); *c != 0; c += strspn(c, blanks)) {
		char word[16] = "";
		size_t length = strcspn(c, blanks);
		if (length < sizeof(word))
			memcpy(word, c, length);
		int choice = config_choice(word, names);
		if (choice < 0) {
			config_fail(parser,
				"\"%.*s\" is not known; expected open, or static, rest, token or "
				"several",
				(int)(length < 40 ? length : 40), c);
			return;
		}
		if (set & bits[choice]) {
			config_fail(parser, "%s listed twice; expected once", word);
			return;
		}
		set |= bits[choice];
		c += length;
	}
	if (set == 0) {
		config_fail(parser, "empty; expected open, or static, rest, token or several");
		return;
	}
	if ((set & CONFIG_AUTH_OPEN) && set != CONFIG_AUTH_OPEN) {
		config_fail(parser, "open with others; expected open alone: it lets everybody in");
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
	struct config *config = parser->config;

	if (is_sample_secret(parser, secret))
		return;
	for (unsigned i = 0; i < config->turn.secret_count; i++)
		if (strcmp(config->turn.secrets[i], secret) == 0) {
			config_fail(parser, "the same secret twice; expected each once");
			return;
		}
	if (config->turn.secret_count == CONFIG_SECRETS_MAX) {
		config_fail(parser, "too many; expected at most %d secrets", CONFIG_SECRETS_MAX);
		return;
	}
	if (config_copy(parser, secret, config->turn.secrets[config->turn.secret_count],
		    CONFIG_SECRET_SIZE, "secret"))
		config->turn.secret_count++;
}

static void parse_secret(struct config_parser *parser, const char *value)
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
		config_fail(parser, "too many; expected at most %d users, or auth = rest",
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

static void parse_user(struct config_parser *parser, const char *value)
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

// RFC 8656 12 reserves 0x5000-0x7FFF, which RFC 5766 11 had given to clients.
static void parse_channels(struct config_parser *parser, const char *value)
{
	static const char *const choices[] = {"rfc8656", "rfc5766", NULL};
	int choice = config_choice(value, choices);

	if (choice >= 0)
		parser->config->turn.channel_last = choice == 0 ? 0x4FFF : 0x7FFF;
	else
		config_fail(parser,
			"\"%.40s\" is not known; expected rfc8656 (0x4000-0x4FFF) or rfc5766 "
			"(0x4000-0x7FFF)",
			value);
}

static void parse_max_lifetime(struct config_parser *parser, const char *value)
{
	config_seconds(parser, value, 600, 86400, &parser->config->turn.max_lifetime);
}

static void parse_quota(struct config_parser *parser, const char *value)
{
	config_number(parser, value, 0, 1000000, &parser->config->turn.quota);
}

static void parse_prefix_quota(struct config_parser *parser, const char *value)
{
	config_number(parser, value, 0, 1000000, &parser->config->turn.prefix_quota);
}

static void parse_default_family(struct config_parser *parser, const char *value)
{
	static const char *const choices[] = {"auto", "ipv4", "ipv6", NULL};
	static const enum net_family families[] = {NET_UNSPECIFIED, NET_IPV4, NET_IPV6};
	int choice = config_choose(parser, value, choices);

	if (choice >= 0)
		parser->config->turn.default_family = families[choice];
}

static const struct config_key keys[] = {
	{"realm", CONFIG_KEY_TURN_REALM, false, parse_realm},
	{"auth", CONFIG_KEY_TURN_AUTH, false, parse_auth},
	{"secret", CONFIG_KEY_TURN_SECRET, true, parse_secret},
	{"user", CONFIG_KEY_TURN_USER, true, parse_user},
	{"channels", CONFIG_KEY_TURN_CHANNELS, false, parse_channels},
	{"max-lifetime", CONFIG_KEY_TURN_MAX_LIFETIME, false, parse_max_lifetime},
	{"quota", CONFIG_KEY_TURN_QUOTA, false, parse_quota},
	{"prefix-quota", CONFIG_KEY_TURN_PREFIX_QUOTA, false, parse_prefix_quota},
	{"default-family", CONFIG_KEY_TURN_DEFAULT_FAMILY, false, parse_default_family},
};

const struct config_section config_section_turn = {"turn", keys, sizeof(keys) / sizeof(keys[0])};
