// SPDX-License-Identifier: BSD-3-Clause
// [turn]: who may allocate, and how much. No error text here holds a secret or a password.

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

static void parse_blocked(struct config_parser *parser, const char *value)
{
	struct config *config = parser->config;
	struct typed_text user;

	if (config->turn.blocked_count == CONFIG_BLOCKED_MAX)
		config_fail(parser, "too many; expected at most %d", CONFIG_BLOCKED_MAX);
	else if (take_text(parser, value, strlen(value), &user))
		config_copy(parser, user.text, config->turn.blocked[config->turn.blocked_count++],
			CONFIG_BLOCKED_SIZE, "name");
}

static const struct config_choice methods[] = {
	{.name = "open", .value = CONFIG_AUTH_OPEN},
	{.name = "static", .value = CONFIG_AUTH_STATIC},
	{.name = "rest", .value = CONFIG_AUTH_REST},
	{.name = "token", .value = CONFIG_AUTH_TOKEN},
	{0},
};

static void parse_auth(struct config_parser *parser, const char *value)
{
	static const char blanks[] = " \t,";
	unsigned set = 0;

	for (const char *c = value + strspn(value, blanks); *c != 0; c += strspn(c, blanks)) {
		char word[16] = "";
		size_t length = strcspn(c, blanks);
		if (length < sizeof(word))
			memcpy(word, c, length);
		const struct config_choice *method = config_choice_find(methods, word);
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

static void parse_secret_file(struct config_parser *parser, const char *value)
{
	config_secret_file_parse(parser, value, parser->config->turn.secret_file);
}

static void parse_allocation_bandwidth(struct config_parser *parser, const char *value)
{
	config_rate_parse(parser, value, &parser->config->turn.allocation_bandwidth);
}

static void parse_bandwidth(struct config_parser *parser, const char *value)
{
	config_rate_parse(parser, value, &parser->config->turn.bandwidth);
}

static void print_secret_file(
	const struct config *config, unsigned item, struct config_printer *out)
{
	(void)item;
	out->text(out, config->turn.secret_file);
}

static void print_rate(uint64_t rate, struct config_printer *out)
{
	char text[CONFIG_PRINTED_SIZE] = "";
	config_rate_append(text, rate);
	out->text(out, text);
}

static void print_allocation_bandwidth(
	const struct config *config, unsigned item, struct config_printer *out)
{
	(void)item;
	print_rate(config->turn.allocation_bandwidth, out);
}

static void print_bandwidth(const struct config *config, unsigned item, struct config_printer *out)
{
	(void)item;
	print_rate(config->turn.bandwidth, out);
}

static void print_realm(const struct config *config, unsigned item, struct config_printer *out)
{
	(void)item;
	out->text(out, config->turn.realm);
}

static void print_blocked(const struct config *config, unsigned item, struct config_printer *out)
{
	out->text(out, config->turn.blocked[item]);
}

static void print_auth(const struct config *config, unsigned item, struct config_printer *out)
{
	char text[CONFIG_PRINTED_SIZE] = "";

	(void)item;
	for (const struct config_choice *method = methods; method->name != NULL; method++)
		if (config->turn.auth & method->value)
			config_append(text, "%s%s", text[0] != 0 ? ", " : "", method->name);
	out->text(out, text);
}

static void print_secret(const struct config *config, unsigned item, struct config_printer *out)
{
	out->secret(out, NULL, strlen(config->turn.secrets[item]));
}

static void print_user(const struct config *config, unsigned item, struct config_printer *out)
{
	const struct config_user *user = &config->turn.users[item];

	out->secret(out, user->name, user->hashed ? 0 : strlen(user->password));
}

static void walk_realm(const struct config *config, struct config_feed *feed)
{
	config_feed_text(feed, config->turn.realm, sizeof(config->turn.realm));
}

static void walk_secrets(const struct config *config, struct config_feed *feed)
{
	const unsigned count =
		config_feed_count(feed, config->turn.secret_count, CONFIG_SECRETS_MAX);

	for (unsigned i = 0; i < count; i++)
		config_feed_text(feed, config->turn.secrets[i], sizeof(config->turn.secrets[i]));
}

static void walk_users(const struct config *config, struct config_feed *feed)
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

// RFC 8656 12 reserves 0x5000-0x7FFF, which RFC 5766 11 had given to clients.
static const struct config_choice channel_ranges[] = {
	{.name = "rfc8656", .value = 0x4FFF, .remark = "0x4000-0x4FFF"},
	{.name = "rfc5766", .value = 0x7FFF, .remark = "0x4000-0x7FFF"},
	{0},
};

static const struct config_choice families[] = {
	{.name = "auto", .value = NET_UNSPECIFIED},
	{.name = "ipv4", .value = NET_IPV4},
	{.name = "ipv6", .value = NET_IPV6},
	{.name = "client", .value = CONFIG_FAMILY_OF_CLIENT},
	{0},
};

static const struct config_choice redirects[] = {
	{.name = "udp", .value = CONFIG_BY_UDP},
	{.name = "both", .value = CONFIG_BY_UDP | CONFIG_BY_TCP},
	{.name = "no", .value = 0},
	{.name = "off", .value = 0},
	{0},
};

static const struct config_key keys[] = {
	{
		.name = "enabled",
		CONFIG_CHOICE(turn.enabled, config_yes_no),
		.usual = "yes",
		.help = "Whether TURN is served. With `no` the relay is a STUN server, and needs "
			"no `auth`.",
		.details = "With `no`, each TURN request gets error 403.",
	},
	{
		.name = "udp",
		CONFIG_CHOICE(turn.udp, config_yes_no),
		.usual = "yes",
		.help = "Whether STUN and TURN clients may use UDP. With `no` they need "
			"[`[front]`](#front).",
		.details =
			"With `no`, their requests by UDP get no answer. Live allocations go on, "
			"and the relay still reaches peers by UDP. Trunks and the native protocol "
			"are not affected.",
	},
	{
		.name = "stun",
		CONFIG_CHOICE(turn.stun, config_yes_no),
		.usual = "yes",
		.help = "Whether the relay answers STUN Binding requests, by any transport.",
		.details =
			"TURN clients need no Binding request. Clients of the native protocol need "
			"them by UDP to find direct paths and the nearest relay. Other relays "
			"need them for their probes.",
	},
	{
		.name = "realm",
		CONFIG_OWN(turn.realm),
		.without = "the node's name",
		.free_text = true,
		.parse = parse_realm,
		.print = print_realm,
		.walk = walk_realm,
		.values = "at most 44 bytes, or 127 with `auth = open`",
		.example = "example.org",
		.help = "The realm that the relay sends to clients.",
		.details = "The length is limited, because a longer challenge would exceed the "
			   "size that the relay may send to an unauthenticated client.",
	},
	{
		.name = "auth",
		CONFIG_OWN(turn.auth),
		.choices = methods,
		.required = true,
		.parse = parse_auth,
		.print = print_auth,
		.values = "`static`, `rest`, `token`, several of them, or `open`",
		.example = "rest",
		.help = "The proof that a client needs to allocate.\n\n"
			"Name one or more methods, separated by blanks:\n\n"
			"- `static`: the name and password of a `user` line, or from `user-file`.\n"
			"- `rest`: time-limited credentials that your application server derives "
			"from a `secret`.\n"
			"- `token`: a [token](#tokens) of this relay for each allocation.\n"
			"- `open`: no proof. Everybody may relay, so use `open` only in closed "
			"networks and tests.",
		.details = "With `rest`, the user name is `EXPIRY:NAME`, `NAME:EXPIRY` or "
			   "`EXPIRY`. The expiry is in seconds of UNIX time. The password is the "
			   "base64 text of HMAC-SHA1 over the user name, keyed with a `secret`. If "
			   "`NAME` can consist of ten digits, use `EXPIRY:NAME`, because the relay "
			   "reads ten leading digits as the expiry. A credential whose expiry is "
			   "in milliseconds stays valid for thousands of years.\n\n"
			   "With `token`, the user name is `t.` and the base64url text of key id "
			   "and nonce. The password is the base64url text of the token's key. A "
			   "second Allocate with the same token gets error 486.",
	},
	{
		.name = "secret",
		CONFIG_LIST(turn.secrets, turn.secret_count),
		.repeatable = true,
		.free_text = true,
		.parse = parse_secret,
		.print = print_secret,
		.walk = walk_secrets,
		.values = "text of up to 255 bytes",
		.example = "change-me",
		.sample_sets = true,
		.help = "A secret for `auth = rest`. Generate one with `openssl rand -hex 32`.\n\n"
			"While you change the secret, list both the new and the old one.",
	},
	{
		.name = "secret-file",
		CONFIG_OWN(turn.secret_file),
		.parse = parse_secret_file,
		.print = print_secret_file,
		.values = "an absolute path, or the name of a systemd credential",
		.example = "/etc/blindrelay/secret",
		.help = "A [file with secrets](tenants.md#keep-secrets-in-files) for `auth = "
			"rest`, one per line.",
	},
	{
		.name = "tenant",
		.type = CONFIG_TYPE_OWN,
		.value = {offsetof(struct config, turn.tenants), sizeof(void *)},
		.count = CONFIG_PART(turn.tenant_count),
		.most = CONFIG_TENANTS_MAX,
		.repeatable = true,
		.free_text = true,
		.parse = config_tenant_parse,
		.print = config_tenant_print,
		.walk = config_tenant_walk,
		.values = "`NAME OPTION...`",
		.example = "acme secret-file=/etc/blindrelay/acme quota=500 bandwidth=200Mbit",
		.help = "A [customer](tenants.md#add-a-tenant) with its own secret for `auth = "
			"rest`, its own limits, and its own traffic totals.",
		.details = "The options are `secret=TEXT`, `secret-file=FILE`, `quota=NUMBER` and "
			   "`bandwidth=RATE`.",
	},
	{
		.name = "user",
		.type = CONFIG_TYPE_OWN,
		.value = {offsetof(struct config, turn.users), sizeof(void *)},
		.count = CONFIG_PART(turn.user_count),
		.most = CONFIG_USERS_MAX,
		.repeatable = true,
		.free_text = true,
		.parse = parse_user,
		.print = print_user,
		.walk = walk_users,
		.values = "`NAME:PASSWORD`",
		.example = "alice:a-long-password",
		.help = "A user for `auth = static`, one per line.",
		.details = "A password may be given as coturn stores it: `0x` and the 32 "
			   "hexadecimal digits of MD5 over `name:realm:password`. Such a password "
			   "hash is valid for one realm only. No SHA-256 key can be derived from "
			   "the hash, so all clients use MD5 keys while any user has a hashed "
			   "password. Put a password that looks like a hash in quotes.",
	},
	{
		.name = "user-file",
		CONFIG_PATH(turn.user_file, 0),
		.example = "/etc/blindrelay/users",
		.help = "A [file with further users](users.md) for `auth = static`. The relay "
			"reads it "
			"again when it changes.",
	},
	{
		.name = "block-user",
		CONFIG_LIST(turn.blocked, turn.blocked_count),
		.repeatable = true,
		.free_text = true,
		.parse = parse_blocked,
		.print = print_blocked,
		.values = "`NAME` or `NAME@TENANT`",
		.example = "mallory",
		.help = "A user whose allocations the relay ends and refuses.",
	},
	{
		.name = "channels",
		CONFIG_CHOICE(turn.channel_last, channel_ranges),
		.usual = "rfc8656",
		.help = "Channel numbers that clients may bind.\n\n"
			"Older clients, such as coturn's `turnutils_uclient`, choose higher "
			"channel numbers and need `rfc5766`.",
	},
	{
		.name = "max-lifetime",
		CONFIG_NUMBER(turn.max_lifetime, 600, CONFIG_LIFETIME_MAX),
		.unit = &config_seconds,
		.usual = "3600",
		.help = "Longest lifetime of an allocation.",
	},
	{
		.name = "permission-lifetime",
		CONFIG_NUMBER(turn.permission_lifetime, 1, CONFIG_LIFETIME_MAX),
		.unit = &config_seconds,
		.usual = "300",
		.help = "How long a permission lasts after CreatePermission.",
		.details = "Clients do not learn this value or `channel-lifetime`. They renew by "
			   "the defaults, so lower values interrupt their calls.",
	},
	{
		.name = "channel-lifetime",
		CONFIG_NUMBER(turn.channel_lifetime, 1, CONFIG_LIFETIME_MAX),
		.unit = &config_seconds,
		.usual = "600",
		.help = "How long a channel and its permission last after ChannelBind.",
	},
	{
		.name = "nonce-lifetime",
		CONFIG_NUMBER(turn.nonce_lifetime, 0, CONFIG_NONCE_LIFETIME_MAX),
		.unit = &config_seconds,
		.usual = "3600",
		.help = "How long a client may use a nonce before it gets error 438 and a new one. "
			"0: as long as its allocation lives.",
		.details = "Set 0 for clients that end their call at error 438. A captured request "
			   "can then be replayed while the allocation lives. The nonces of clients "
			   "with a token still last an hour.",
	},
	{
		.name = "quota",
		CONFIG_NUMBER(turn.quota, 0, 1000000),
		.usual = "64",
		.help = "Maximum number of allocations of one user. 0: no limit.",
		.details = "All `rest` credentials with the same name count as one user. Each "
			   "credential without a name counts as a separate user.",
	},
	{
		.name = "prefix-quota",
		CONFIG_NUMBER(turn.prefix_quota, 0, 1000000),
		.usual = "2048",
		.help = "Maximum number of allocations of one source network (/24, or /56 for "
			"IPv6). 0: no limit.\n\n"
			"A call of 12 people without a media server takes 264 allocations, often "
			"all from one office's address.",
		.details = "On each of its network interfaces, a browser makes one allocation for "
			   "every other participant.",
	},
	{
		.name = "total-quota",
		CONFIG_NUMBER(turn.total_quota, 0, 100000000),
		.usual = "0",
		.help = "Maximum number of allocations of all clients together. 0: no limit.",
	},
	{
		.name = "allocation-bandwidth",
		CONFIG_OWN(turn.allocation_bandwidth),
		.parse = parse_allocation_bandwidth,
		.print = print_allocation_bandwidth,
		.usual = "0",
		.values = "a rate, like `800kbit` or `2.5Mbit`",
		.help = "[Highest rate](tenants.md#limit-bandwidth) of one allocation, in each "
			"direction. 0: no limit.",
	},
	{
		.name = "bandwidth",
		CONFIG_OWN(turn.bandwidth),
		.parse = parse_bandwidth,
		.print = print_bandwidth,
		.usual = "0",
		.values = "a rate, like `400Mbit` or `10Gbit`",
		.help = "Highest rate of all allocations together, in each direction. 0: no limit.",
	},
	{
		.name = "default-family",
		CONFIG_CHOICE(turn.default_family, families),
		.usual = "auto",
		.help = "Family of the relayed address for clients that request no family, as all "
			"browsers do.\n\n"
			"With `auto`, clients get IPv4 if the relay listens on an IPv4 address, "
			"else IPv6. With `client`, each client gets the family by which it reaches "
			"the relay.",
	},
	{
		.name = "redirect",
		CONFIG_CHOICE(turn.redirect, redirects),
		.usual = "udp",
		.help = "In a site: which clients the relay redirects from an entrance or home "
			"address to this machine's own address, with error 300. `both` means UDP "
			"and TCP.",
		.details = "Not every client [follows error 300](sites.md#clients).",
	},
	{
		.name = "alternate-server",
		CONFIG_LIST(turn.alternates, turn.alternate_count),
		.repeatable = true,
		.parse = config_parse_alternate,
		.print = config_print_alternate,
		.values = "`ADDRESS[:PORT]`, then any of `udp`, `tcp`, `tls`",
		.example = "192.0.2.7:3478",
		.help = "Another TURN server. The relay sends new clients there with error 300, "
			"instead of serving them.\n\n"
			"Without a transport, the line applies to UDP and TCP. With several lines, "
			"the relay names the servers in turn. The default port is 3478.",
		.details = "A client is not redirected if no line has its transport and address "
			   "family, or if it already uses such a line's address and port. The "
			   "relay does not check whether the other server works.",
	},
};

const struct config_section config_section_turn = CONFIG_SECTION("turn", keys);
