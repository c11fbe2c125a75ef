// SPDX-License-Identifier: BSD-3-Clause
// [turn]: who may allocate, and how much.

#include "lib/config/parser.h"
#include "lib/config/printer.h"
#include "lib/config/turn_values.h"
#include "lib/config/typed.h"

#include <string.h>

static void parse_quota(struct config_parser *parser, const char *value)
{
	if (typed_same_name("auto", value, strlen(value)))
		parser->config->turn.quota = CONFIG_QUOTA_AUTO;
	else
		config_parse_plain(parser, value);
}

static void print_quota(const struct config *config, unsigned item, struct config_printer *out)
{
	(void)item;
	if (config->turn.quota == CONFIG_QUOTA_AUTO)
		out->text(out, "auto");
	else
		out->number(out, config->turn.quota);
}

static void parse_allocation_bandwidth(struct config_parser *parser, const char *value)
{
	config_rate_parse(parser, value, &parser->config->turn.allocation_bandwidth);
}

static void parse_bandwidth(struct config_parser *parser, const char *value)
{
	config_rate_parse(parser, value, &parser->config->turn.bandwidth);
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
		.parse = config_parse_realm,
		.print = config_print_realm,
		.walk = config_walk_realm,
		.values = "at most 44 bytes, or 127 with `auth = open`",
		.example = "example.org",
		.help = "The realm that the relay sends to clients.",
		.details = "The length is limited, because a longer challenge would exceed the "
			   "size that the relay may send to an unauthenticated client.",
	},
	{
		.name = "auth",
		CONFIG_OWN(turn.auth),
		.choices = config_auth_methods,
		.required = true,
		.parse = config_parse_auth,
		.print = config_print_auth,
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
			   "`EXPIRY`. The expiry is UNIX time in seconds, or in milliseconds if it "
			   "has 13 digits, or in microseconds with 16. The password is the "
			   "base64 text of HMAC-SHA1 over the user name, keyed with a `secret`. If "
			   "`NAME` can consist of ten digits, use `EXPIRY:NAME`, "
			   "because the relay takes a first field of ten digits for the expiry.\n\n"
			   "With `token`, the user name is `t.` and the base64url text of key id "
			   "and nonce. The password is the base64url text of the token's key. A "
			   "second Allocate with the same token gets error 486.",
	},
	{
		.name = "secret",
		CONFIG_LIST(turn.secrets, turn.secret_count),
		.repeatable = true,
		.free_text = true,
		.secret = true,
		.parse = config_parse_secret,
		.walk = config_walk_secrets,
		.values = "text of up to 255 bytes",
		.example = "change-me",
		.sample_sets = true,
		.help = "A secret for `auth = rest`. Generate one with `openssl rand -hex 32`.\n\n"
			"While you change the secret, list both the new and the old one.",
	},
	{
		.name = "secret-file",
		CONFIG_OWN(turn.secret_file),
		.parse = config_parse_secret_file,
		.print = config_print_secret_file,
		.values = "an absolute path, or the name of a systemd credential",
		.example = "/etc/blindrelay/secret",
		.help = "A [file with secrets](tenants.md#keep-secrets-in-files) for `auth = "
			"rest`, one per line.",
	},
	{
		.name = "tenant",
		CONFIG_HEAP_LIST(turn.tenants, turn.tenant_count, CONFIG_TENANTS_MAX),
		.repeatable = true,
		.free_text = true,
		.secret = true,
		.parse = config_tenant_parse,
		.print = config_tenant_print,
		.walk = config_tenant_walk,
		.values = "`NAME OPTION...`",
		.example = "acme secret-file=/etc/blindrelay/acme quota=500 bandwidth=200Mbit",
		.help = "A [customer](tenants.md#add-a-tenant) with its own secret for `auth = "
			"rest`, its own limits, and its own traffic totals.",
		.details = "The options are `secret=TEXT`, `secret-file=FILE`, "
			   "[`api-key=KEY`](#credentials), `quota=NUMBER` and `bandwidth=RATE`.",
	},
	{
		.name = "user",
		CONFIG_HEAP_LIST(turn.users, turn.user_count, CONFIG_USERS_MAX),
		.repeatable = true,
		.free_text = true,
		.secret = true,
		.parse = config_parse_user,
		.print = config_print_user,
		.walk = config_walk_users,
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
			"reads it again when it changes.",
	},
	{
		.name = "block-user",
		CONFIG_LIST(turn.blocked, turn.blocked_count),
		.repeatable = true,
		.free_text = true,
		.parse = config_parse_blocked,
		.print = config_print_blocked,
		.values = "`NAME` or `NAME@TENANT`",
		.example = "mallory",
		.help = "A user whose allocations the relay ends and refuses.",
	},
	{
		.name = "watch",
		CONFIG_CHOICE(turn.watch, config_yes_no),
		.usual = "yes",
		.help = "Whether `relayctl watch` may show the requests, rates and drops of one "
			"user.",
		.details = "A change to `no` ends the running watches.",
	},
	{
		.name = "channels",
		CONFIG_CHOICE(turn.channel_last, channel_ranges),
		.usual = "rfc5766",
		.help = "Channel numbers that clients may bind.\n\n"
			"`rfc8656` refuses clients of RFC 5766 that choose higher numbers, such as "
			"coturn's `turnutils_uclient`.",
	},
	{
		.name = "max-lifetime",
		CONFIG_NUMBER(turn.max_lifetime, 600, CONFIG_LIFETIME_MAX),
		.unit = &config_seconds,
		.usual = "3600",
		.help = "Longest lifetime of an allocation.",
	},
	{
		.name = "credential-grace",
		CONFIG_NUMBER(turn.credential_grace, 0, 3650 * 86400),
		.unit = &config_seconds,
		.usual = "86400",
		.help = "How long an allocation can go on after its `rest` credential has expired.",
		.details =
			"An expired credential never gets a new allocation. For a stream that "
			"runs for weeks, give its credential a later expiry, or raise this value.",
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
		.usual = "0",
		.help = "How long a client may use a nonce before it gets error 438 and a new one. "
			"0: as long as its allocation lives, and an hour without one.",
		.details = "A captured request can be replayed until its nonce ends. RFC 8656 "
			   "advises 3600, but werift 0.24 ends its call at error 438.",
	},
	{
		.name = "security-features",
		CONFIG_CHOICE(turn.security_features, config_yes_no),
		.usual = "no",
		.help = "Whether the relay offers clients the SHA-256 keys and hashed user names "
			"of "
			"RFC 8489.",
		.details =
			"Clients that lack them should ignore the offer, but werift 0.29 gives "
			"up. Without the offer, all clients use MD5 keys and plain names, as with "
			"coturn.",
	},
	{
		.name = "icmp-errors",
		CONFIG_CHOICE(turn.icmp_errors, config_yes_no),
		.usual = "no",
		.help = "Whether a client gets a Data indication for each ICMP error about its "
			"packets to a peer.",
		.details = "RFC 8656 asks for these indications, but pion stops reading at the "
			   "first one. The relay learns path MTUs with either value. A change "
			   "applies to new allocations.",
	},
	{
		.name = "quota",
		CONFIG_NUMBER(turn.quota, 0, CONFIG_QUOTA_MAX),
		.parse = parse_quota,
		.print = print_quota,
		.usual = "auto",
		.values = "`auto`, or 0 to 1000000",
		.help = "Maximum number of allocations of one user. 0: no limit.\n\n"
			"With `auto`, a name that stands for one person has 64. That is the `NAME` "
			"of a `rest` credential, or a user of `user-file`. A `user` line and a "
			"`rest` credential without a name have no limit, because many clients may "
			"share them.",
		.details = "A number applies to each user. All `rest` credentials with the same "
			   "name count as one user. Each credential without a name counts as a "
			   "separate user.",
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
		.usual = "no",
		.help = "In a site: which clients the relay redirects from an entrance or home "
			"address to this machine's own address, with error 300. `both` means UDP "
			"and TCP.",
		.details =
			"A client that does not [follow error 300](sites.md#redirects) is then not "
			"served.",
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
