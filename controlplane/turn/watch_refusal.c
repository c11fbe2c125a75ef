// SPDX-License-Identifier: BSD-3-Clause
// See watch_refusal.h. The counters that a request has raised give its error code, and mostly its
// cause. Where several causes share a code and have no counter, the request is read again.
#include "controlplane/turn/watch_refusal.h"

#include "controlplane/turn/external_address.h"
#include "controlplane/turn/rest_name.h"
#include "dataplane/api/drops.h"
#include "lib/net/address_text.h"
#include "lib/net/special_ranges.h"

#include <sodium.h>
#include <stdio.h>

struct refusal {
	const char *reason, *cause;
	const char *rule, *remedy; // may be nullptr
};

struct explanation {
	struct watch_event *event;
	char *cause;
};

static void say(const struct explanation *out, const struct refusal *refusal)
{
	out->event->reason = refusal->reason;
	out->event->remedy = refusal->remedy;
	snprintf(out->event->rule, WATCH_RULE_SIZE, "%s", refusal->rule ? refusal->rule : "");
	snprintf(out->cause, WATCH_CAUSE_SIZE, "%s", refusal->cause);
}
#define SAY(out, ...) say(out, &(struct refusal){.reason = __VA_ARGS__})

// ---- by counter ----

#define RAISE "raise that limit" REMEDY_RELOAD
#define CAUSE(name, ...)                                                                           \
	{                                                                                          \
		TURN_COUNTER_##name,                                                               \
		{                                                                                  \
			.reason = #name, __VA_ARGS__                                               \
		}                                                                                  \
	}

// The first row whose counter has risen applies.
static const struct {
	enum turn_counter counter;
	struct refusal refusal;
} causes[] = {
	CAUSE(amplification_refused, "the answer was too long for so short a request",
		"[turn] realm", "choose a shorter realm" REMEDY_RELOAD),
	CAUSE(udp_off, "the relay serves no client by UDP", "[turn] udp",
		"give the client a URL for TCP or TLS"),
	CAUSE(allocate_delayed, "the relay was starting or draining", nullptr,
		REMEDY_NOTHING ", because the client asks again"),
	CAUSE(first_challenges, "the request was not signed", nullptr, REMEDY_CLIENT_FAULT),
	CAUSE(unknown_names, "the relay has no such user, or takes no credential of this kind",
		"[turn] auth", "compare [turn] auth, user and user-file with the client's name"),
	CAUSE(wrong_passwords, "the password was wrong", nullptr,
		"compare the user's password, or the application's secret, with the relay's"),
	CAUSE(expired_credentials, "the credential had expired", nullptr,
		"have the client fetch a new credential, and compare the application server's "
		"clock with the relay's"),
	CAUSE(tenant_search_rationed, "trying each tenant's secret took too much work", nullptr,
		"have the application write user names as EXPIRY:USER@TENANT"),
	CAUSE(token_rationed, "too many tokens had to be checked", nullptr, REMEDY_ADD_RELAY),
	CAUSE(over_quota, "the user had too many allocations", "[turn] quota", RAISE),
	CAUSE(over_prefix_quota, "the client's network had too many allocations",
		"[turn] prefix-quota", RAISE),
	CAUSE(over_tenant_quota, "the user's tenant had too many allocations", "[turn] tenant",
		"raise the tenant's quota" REMEDY_RELOAD),
	CAUSE(over_total_quota, "the relay had too many allocations", "[turn] total-quota", RAISE),
	CAUSE(over_new_allocations, "too many allocations were requested in one second",
		"[guard] new-allocations", RAISE),
	CAUSE(no_port_ipv4, "no relayed port was free for IPv4", "[address] relay-ports",
		"widen that range" REMEDY_RELOAD),
	CAUSE(no_port_ipv6, "no relayed port was free for IPv6", "[address] relay-ports",
		"widen that range" REMEDY_RELOAD),
	CAUSE(too_many_peers, "the request named too many peers", nullptr,
		"have the client split its CreatePermission"),
	CAUSE(no_descriptor, "relay-dataplane could open no more sockets", nullptr,
		"read the warnings of \"relayctl status\""),
	CAUSE(no_room_in_dataplane,
		"the allocation had too many peers, or the tables of relay-dataplane were full",
		nullptr, "read the warnings of \"relayctl status\""),
	CAUSE(in_flight_full, "too many requests were waiting for relay-dataplane", nullptr,
		REMEDY_ADD_RELAY),
};

// ---- by error code ----

#define CODE(code, ...)                                                                            \
	{                                                                                          \
		TURN_COUNTER_error_##code, code,                                                   \
		{                                                                                  \
			__VA_ARGS__                                                                \
		}                                                                                  \
	}

static const struct {
	enum turn_counter counter;
	unsigned code;
	struct refusal refusal; // if nothing more is known
} codes[] = {
	CODE(300, "redirected", "another address is to serve the client", nullptr,
		"if the client does not follow, see [turn] redirect and alternate-server"),
	CODE(400, "bad_request", "the request was malformed, or contradicted a bound channel",
		nullptr, REMEDY_CLIENT_FAULT),
	CODE(401, "unauthenticated", "the credential was no longer valid", nullptr,
		"have the client fetch a new credential"),
	CODE(403, "forbidden", "the relay does not permit the request", nullptr, nullptr),
	CODE(420, "unknown_attribute", "the request needed an attribute that the relay lacks",
		nullptr, "switch mobility and TCP allocations off in the client"),
	CODE(437, "allocation_mismatch", "the client had no allocation at its address and port",
		nullptr,
		REMEDY_NOTHING " after a call; in a call, a NAT may have moved the client"),
	CODE(438, "stale_nonce", "the nonce was old, or was made for another address", nullptr,
		REMEDY_NOTHING " if the client repeats the request"),
	CODE(440, "no_such_family", "the relay has no address of the requested family",
		"[address] listen", REMEDY_NOTHING " if the client also asks for the other family"),
	CODE(441, "other_credential", "another credential had made the allocation", nullptr,
		"have the client keep its credential for as long as its allocation"),
	CODE(442, "tcp_allocation", "the client asked for a relayed address that is not UDP",
		nullptr, "switch TCP allocations off in the client"),
	CODE(443, "peer_family", "the allocation lacks the peer's address family", nullptr,
		REMEDY_NOTHING " while ICE tries candidates; else see [turn] default-family"),
	CODE(486, "token_spent", "the token had been spent", nullptr,
		"have the client use a new token"),
	CODE(500, "server_error", "relay-dataplane refused the change", nullptr,
		"report a bug with \"relayctl report\""),
	CODE(508, "no_capacity", "the relay lacked a port, a reservation or memory", nullptr,
		"read the warnings of \"relayctl status\""),
};

// ---- peers ----

// Writes a line of [peers] deny, as a prefix if the range is one.
static void write_deny_line(const struct net_range *range, char out[static WATCH_RULE_SIZE])
{
	char first[NET_ADDRESS_TEXT_SIZE], last[NET_ADDRESS_TEXT_SIZE];
	const unsigned bits = range->first.family == NET_IPV4 ? 32 : 128;
	unsigned length = bits;

	for (; length > 0; length--) {
		const unsigned at = (length - 1) / 8, bit = 0x80u >> (length - 1) % 8;
		if (range->first.bytes[at] & bit || !(range->last.bytes[at] & bit))
			break;
	}
	const struct net_prefix prefix = net_prefix_of(&range->first, length);
	net_address_format(&range->first, first);
	if (!net_prefix_contains(&prefix, &range->last))
		snprintf(out, WATCH_RULE_SIZE, "[peers] deny = %s-%s", first,
			net_address_format(&range->last, last));
	else if (length < bits)
		snprintf(out, WATCH_RULE_SIZE, "[peers] deny = %s/%u", first, length);
	else
		snprintf(out, WATCH_RULE_SIZE, "[peers] deny = %s", first);
}

static const struct net_range *deny_line_of(
	const struct config *config, const struct net_address *peer)
{
	struct net_address canonical = net_address_canonical(peer);
	const struct net_range *line = nullptr;

	for (unsigned i = 0; i < config->peers.deny_count && line == nullptr; i++)
		if (net_range_contains(&config->peers.deny[i], peer) ||
			net_range_contains(&config->peers.deny[i], &canonical))
			line = &config->peers.deny[i];
	sodium_memzero(&canonical, sizeof(canonical));
	return line;
}

// Explains a peer's address that the rules forbid.
static void explain_peer(
	const struct turn_core *core, const struct net_address *peer, const struct explanation *out)
{
	const struct net_range *line = deny_line_of(core->config, peer);
	const char *range;

	if (line != nullptr) {
		SAY(out, "peer_denied", "the peer is denied", nullptr,
			"if that is not intended, change the line" REMEDY_RELOAD);
		write_deny_line(line, out->event->rule);
	} else if (!peer_lists_allow(&core->peers.lists, peer) &&
		   special_range_denied(peer, &range)) {
		SAY(out, "peer_not_public", "", "[peers] allow",
			REMEDY_NOTHING " while ICE tries candidates; for a media server there, "
				       "allow its address" REMEDY_RELOAD);
		// The name ends with the range's prefix, which may be a single address.
		snprintf(out->cause, WATCH_CAUSE_SIZE,
			"the peer is in a special range (%.*s) that no line allows",
			(int)(strcspn(range, "(") - (strchr(range, '(') != nullptr)), range);
	} else {
		SAY(out, "peer_on_this_machine", "the peer is on this machine", "[peers] allow",
			"for a media server here, allow its address alone" REMEDY_RELOAD);
	}
}

static void explain_peers(
	const struct turn_core *core, const struct turn_call *call, const struct explanation *out)
{
	struct stun_attribute attribute;
	struct net_endpoint peer;
	size_t offset = 0;

	SAY(out, "peer_port", "the peer's port is 0, or is no relayed port of this machine",
		"[peers] allow", "for a media server here, allow its address alone" REMEDY_RELOAD);
	while (stun_next(call->message, &offset, &attribute)) {
		if (attribute.type != STUN_XOR_PEER_ADDRESS ||
			stun_read_xor_address(call->message, &attribute, &peer) != 0)
			continue;
		external_take(core->config, &peer.address);
		if (!peer_rules_permit_address(&core->peers, &peer.address)) {
			explain_peer(core, &peer.address, out);
			break;
		}
	}
	sodium_memzero(&peer, sizeof(peer));
}

// ---- what the request itself tells ----

static void explain_forbidden(
	const struct turn_core *core, const struct turn_call *call, const struct explanation *out)
{
	const struct turn_request *request = &call->request;

	if (!core->config->turn.enabled)
		SAY(out, "turn_off", "TURN is switched off", "[turn] enabled", nullptr);
	else if (blocked_users_match(core, request->credential_tag, request->tenant))
		SAY(out, "blocked", "the user or the tenant is blocked", nullptr,
			"\"relayctl guard users\" lists the blocks, also those of [turn] "
			"block-user");
	else if (request->method != STUN_ALLOCATE)
		explain_peers(core, call, out);
	else if (special_range_tunnel(&request->client.address))
		SAY(out, "tunnel", "the client is behind 6to4 or Teredo", nullptr,
			"have the client use IPv4");
}

static void explain_credential(const struct turn_core *core, const struct turn_call *call,
	uint64_t wall_s, const struct explanation *out)
{
	const char *realm = core->config->turn.realm;
	struct stun_attribute a;
	struct rest_name rest;

	if (watch_has_counted(core, TURN_COUNTER_expired_credentials) &&
		stun_find(call->message, STUN_USERNAME, &a) &&
		rest_name_parse((const char *)a.value, a.length, wall_s, &rest))
		snprintf(out->cause, WATCH_CAUSE_SIZE, "the credential had expired %llu s ago",
			(unsigned long long)(wall_s - rest.expiry));
	else if (watch_has_counted(core, TURN_COUNTER_wrong_passwords) &&
		 stun_find(call->message, STUN_REALM, &a) &&
		 (a.length != strlen(realm) || memcmp(a.value, realm, a.length) != 0))
		SAY(out, "wrong_realm", "the client used another realm", "[turn] realm",
			"set the same realm in the client and in the relay");
}

static void explain_channel(
	const struct turn_core *core, const struct turn_call *call, const struct explanation *out)
{
	struct stun_attribute number;
	uint32_t value;

	if (stun_find(call->message, STUN_CHANNEL_NUMBER, &number) &&
		stun_read_u32(&number, &value) == 0 &&
		value >> 16 > core->config->turn.channel_last)
		SAY(out, "channel_number", "the channel number was too high", "[turn] channels",
			"for numbers up to 0x7FFE, set it to rfc5766" REMEDY_RELOAD);
}

bool watch_refusal_explain(const struct turn_core *core, const struct turn_request *request,
	const struct turn_call *call, uint64_t wall_s, struct watch_event *event,
	char cause[static WATCH_CAUSE_SIZE])
{
	const struct explanation out = {event, cause};

	cause[0] = 0;
	for (size_t i = 0; i < sizeof(codes) / sizeof(*codes); i++) {
		if (watch_has_counted(core, codes[i].counter)) {
			event->code = codes[i].code;
			say(&out, &codes[i].refusal);
		}
	}
	if (event->code == 437 && request->method == STUN_ALLOCATE)
		SAY(&out, "allocation_exists", "the client's address and port had an allocation",
			nullptr, "have the client allocate from a new port");
	else if (event->code == 508 && core->draining && request->method == STUN_ALLOCATE)
		SAY(&out, "draining", "the relay is draining", nullptr, "run \"relayctl undrain\"");
	for (size_t i = 0; i < sizeof(causes) / sizeof(*causes); i++) {
		if (watch_has_counted(core, causes[i].counter)) {
			say(&out, &causes[i].refusal);
			break;
		}
	}
	if (watch_has_counted(core, TURN_COUNTER_amplification_refused))
		event->code = 0;
	else if (call != nullptr && event->code == 403)
		explain_forbidden(core, call, &out);
	else if (call != nullptr && event->code == 401)
		explain_credential(core, call, wall_s, &out);
	else if (call != nullptr && event->code == 400)
		explain_channel(core, call, &out);
	return cause[0] != 0;
}
