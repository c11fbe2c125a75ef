// SPDX-License-Identifier: BSD-3-Clause
// Single questions. Each is a Binding request that is repeated some times; what counts as its
// answer is a matter of its kind.
#include "endpoint/netcheck/private.h"

#include <sodium.h>

#include <errno.h>

enum { LARGEST = 1500, HEADER_V4 = 28, HEADER_V6 = 48 }; // IP and UDP

struct probe *probe_add(struct netcheck *netcheck, enum probe_kind kind, unsigned socket,
	const struct endpoint_transport *destination)
{
	// Sent at most so often, so long apart.
	static const struct {
		uint8_t most, wait_ms, again;
	} kinds[] = {
		[PROBE_ROUND_TRIP] = {4, 200, 2},
		[PROBE_SIZE] = {3, 200, 0},
		[PROBE_NAT64] = {3, 200, 0},
		[PROBE_HAIRPIN] = {4, 50, 0},
		[PROBE_HOP] = {2, 100, 0},
		[PROBE_ELSEWHERE] = {3, 80, 0},
	};
	if (netcheck->count == PROBES_MAX)
		return NULL;
	struct probe *probe = &netcheck->probes[netcheck->count++];
	*probe = (struct probe){.kind = (uint8_t)kind,
		.most = kinds[kind].most,
		.wait_ms = kinds[kind].wait_ms,
		.again = kinds[kind].again,
		.socket = (uint8_t)socket,
		.destination = *destination,
		.due = netcheck->now};
	if (netcheck->config.random != NULL)
		netcheck->config.random(netcheck->config.random_context, probe->transaction,
			sizeof(probe->transaction));
	else
		randombytes_buf(probe->transaction, sizeof(probe->transaction));
	return probe;
}

static void probe_send(struct netcheck *netcheck, struct probe *probe)
{
	static const uint8_t padding[LARGEST];
	uint8_t message[LARGEST], transaction[STUN_TRANSACTION_LENGTH];
	memcpy(transaction, probe->transaction, sizeof(probe->transaction));
	transaction[STUN_TRANSACTION_LENGTH - 1] = probe->tries;
	struct stun_builder b =
		stun_begin(message, sizeof(message), STUN_BINDING, STUN_REQUEST, transaction);
	// RFC 5780 7.6. A server that does not know it says so, which is an answer.
	if (probe->size > 0)
		stun_add(&b, STUN_PADDING, padding,
			(size_t)probe->size - STUN_HEADER_LENGTH - 4 -
				(probe->destination.family == 4 ? HEADER_V4 : HEADER_V6));
	const struct netcheck_packet packet = {.socket = probe->socket,
		.destination = probe->destination,
		.data = message,
		.size = stun_finish(&b),
		.ttl = probe->ttl};
	probe->sent_at[probe->tries++] = netcheck->now;
	probe->due = netcheck->now + probe->wait_ms;
	if (netcheck->output.send(netcheck->output.context, &packet) == -EMSGSIZE)
		probe->state = PROBE_REFUSED;
}

uint64_t probe_tick(struct netcheck *netcheck)
{
	uint64_t next = ENDPOINT_NEVER;
	for (unsigned i = 0; i < netcheck->count; i++) {
		struct probe *probe = &netcheck->probes[i];
		if (probe->state == PROBE_PENDING && probe->due <= netcheck->now) {
			if (probe->tries < probe->most)
				probe_send(netcheck, probe);
			else
				probe->state = probe->rtt_known ? PROBE_ANSWERED : PROBE_SILENT;
		}
		if (probe->state == PROBE_PENDING && probe->due < next)
			next = probe->due;
	}
	return next;
}

// Smaller ones get through where this one did.
static void size_answered(struct netcheck *netcheck, const struct probe *answered)
{
	for (unsigned i = 0; i < netcheck->count; i++) {
		struct probe *probe = &netcheck->probes[i];
		if (probe->kind == PROBE_SIZE && probe->socket == answered->socket &&
			probe->size < answered->size && probe->state == PROBE_PENDING)
			probe->state = PROBE_SILENT;
	}
}

static void take(struct netcheck *netcheck, struct probe *probe, const struct stun_message *message,
	unsigned try)
{
	struct stun_attribute attribute;
	struct net_endpoint mapped;
	uint32_t took = (uint32_t)(netcheck->now - probe->sent_at[try]);
	if (!probe->rtt_known || took < probe->rtt)
		probe->rtt = took;
	probe->rtt_known = true;
	if (took > netcheck->slowest_ms)
		netcheck->slowest_ms = took;
	if (probe->kind == PROBE_ROUND_TRIP)
		others_begin(netcheck, probe);
	if (message->class == STUN_SUCCESS &&
		stun_find(message, STUN_XOR_MAPPED_ADDRESS, &attribute) &&
		stun_read_xor_address(message, &attribute, &mapped) == 0) {
		probe->seen = (struct endpoint_transport){
			.family = mapped.address.family, .port = mapped.port};
		memcpy(probe->seen.address, mapped.address.bytes, sizeof(probe->seen.address));
	}
	if (probe->again > 0 && probe->tries < probe->most) {
		probe->again--;
		probe->due = netcheck->now;
		return;
	}
	probe->state = PROBE_ANSWERED;
	if (probe->kind == PROBE_SIZE)
		size_answered(netcheck, probe);
}

void probe_receive(struct netcheck *netcheck, unsigned socket,
	const struct endpoint_transport *source, const struct stun_message *message)
{
	const uint8_t *transaction = stun_transaction(message);
	const unsigned try = transaction[STUN_TRANSACTION_LENGTH - 1];
	bool request = message->class == STUN_REQUEST;
	for (unsigned i = 0; i < netcheck->count; i++) {
		struct probe *probe = &netcheck->probes[i];
		if (memcmp(probe->transaction, transaction, sizeof(probe->transaction)) != 0 ||
			try >= probe->tries || probe->state == PROBE_ANSWERED)
			continue;
		// Our own request, at another socket of ours.
		if (probe->kind == PROBE_HAIRPIN) {
			if (request && socket != probe->socket)
				probe->state = PROBE_ANSWERED;
		} else if (!request && socket == probe->socket &&
			   transport_same(source, &probe->destination)) {
			if (probe->kind >= PROBE_HOP) // it was farther than the way is long
				probe->state = PROBE_REFUSED;
			else
				take(netcheck, probe, message, try);
		}
		return;
	}
}
