// SPDX-License-Identifier: BSD-3-Clause
// Whether our relay reaches others, so that calls to clients of those need not leave it: REACH for
// any relay (docs/protocol/native.md), with the cookie that CHALLENGE brings. A relay without calls
// through other relays does not answer, and nothing is known then.
#include "endpoint/netcheck/private.h"

#include <sodium.h>

enum { TRIES = 4, AGAIN_MS = 60 }; // and a round trip

void others_begin(struct netcheck *netcheck, const struct probe *answered)
{
	struct others *others = &netcheck->others;
	if (others->begun)
		return;
	*others = (struct others){.begun = true,
		.pending = true,
		.socket = answered->socket,
		.relay = answered->destination,
		.wait_ms = AGAIN_MS + answered->rtt,
		.due = netcheck->now};
	if (netcheck->config.random != NULL)
		netcheck->config.random(netcheck->config.random_context, others->transaction,
			sizeof(others->transaction));
	else
		randombytes_buf(others->transaction, sizeof(others->transaction));
}

static void ask(struct netcheck *netcheck)
{
	static const uint8_t any[NATIVE_RELAY_ID_SIZE];
	struct others *others = &netcheck->others;
	uint8_t message[NATIVE_REQUEST_MIN];
	const struct native_reach reach = {others->transaction, others->cookie, any};
	const struct netcheck_packet packet = {.socket = others->socket,
		.destination = others->relay,
		.data = message,
		.size = native_reach_build(message, sizeof(message), &reach)};
	others->tries++;
	others->due = netcheck->now + others->wait_ms;
	netcheck->output.send(netcheck->output.context, &packet);
}

uint64_t others_tick(struct netcheck *netcheck)
{
	struct others *others = &netcheck->others;
	if (others->pending && others->due <= netcheck->now) {
		others->pending = others->tries < TRIES;
		if (others->pending)
			ask(netcheck);
	}
	return others->pending ? others->due : ENDPOINT_NEVER;
}

void others_receive(struct netcheck *netcheck, unsigned socket,
	const struct endpoint_transport *source, const uint8_t *data, size_t size)
{
	struct others *others = &netcheck->others;
	struct native_challenge challenge;
	struct native_reached reached;
	struct native_header header;
	if (!others->pending || socket != others->socket ||
		!transport_same(source, &others->relay) ||
		native_header_parse(data, size, &header) != 0 ||
		memcmp(header.transaction, others->transaction, sizeof(others->transaction)) != 0)
		return;
	if (native_challenge_parse(data, size, &challenge) == 0) {
		memcpy(others->cookie, challenge.cookie, sizeof(others->cookie));
		others->due = netcheck->now;
	} else if (native_reached_parse(data, size, &reached) == 0) {
		others->pending = false;
		others->reached = reached.reason == 0 ? NETCHECK_YES : NETCHECK_NO;
	}
}
