// SPDX-License-Identifier: BSD-3-Clause
// What all answers say together.
#include "endpoint/netcheck/private.h"

static enum netcheck_way relay_way(const struct netcheck *netcheck, unsigned family)
{
	for (unsigned i = 0; i < netcheck->count; i++) {
		const struct probe *probe = &netcheck->probes[i];
		if (probe->kind == PROBE_ROUND_TRIP && probe->rtt_known &&
			(probe->destination.family == 6) == family)
			return NETCHECK_OPEN;
	}
	if (netcheck->absent[family])
		return NETCHECK_ABSENT;
	if (netcheck->refused[family])
		return NETCHECK_REFUSED;
	return netcheck->by_tcp[family] ? NETCHECK_DROPPED : NETCHECK_UNSEEN;
}

static void family_result(
	const struct netcheck *netcheck, unsigned family, struct netcheck_family *out)
{
	*out = (struct netcheck_family){.own = netcheck->config.own[family]};
	if (netcheck->discoveries[family] == NULL)
		return;
	out->asked = true;
	out->relay = relay_way(netcheck, family);
	discover_result(netcheck->discoveries[family], &out->behaviour);
	if (out->behaviour.mapped.family != 0)
		out->nat = transport_same(&out->behaviour.mapped, &out->own) ? NETCHECK_NO
									     : NETCHECK_YES;
	for (unsigned i = 0; i < netcheck->count; i++) {
		const struct probe *probe = &netcheck->probes[i];
		if (probe->socket / NETCHECK_FAMILY_SOCKETS != family)
			continue;
		if (probe->kind == PROBE_SIZE && probe->state == PROBE_ANSWERED &&
			probe->size > out->mtu)
			out->mtu = probe->size;
		if (probe->kind == PROBE_HAIRPIN && out->hairpin != NETCHECK_YES)
			out->hairpin = probe->state == PROBE_ANSWERED ? NETCHECK_YES : NETCHECK_NO;
	}
	out->too_narrow = out->relay == NETCHECK_OPEN && out->mtu == 0;
}

// By the address that answers first; an IPv4 one may do so behind NAT64 alone.
static void relay_result(const struct netcheck *netcheck, struct netcheck_result *out)
{
	for (unsigned i = 0; i < netcheck->count; i++) {
		const struct probe *probe = &netcheck->probes[i];
		if ((probe->kind != PROBE_ROUND_TRIP && probe->kind != PROBE_NAT64) ||
			!probe->rtt_known || (out->relay.family != 0 && out->rtt_ms <= probe->rtt))
			continue;
		out->relay = probe->destination;
		out->rtt_ms = probe->rtt;
	}
}

void netcheck_result(const struct netcheck *netcheck, struct netcheck_result *out)
{
	*out = (struct netcheck_result){0};
	family_result(netcheck, 0, &out->families[0]);
	family_result(netcheck, 1, &out->families[1]);
	relay_result(netcheck, out);
	out->other_relays = netcheck->others.reached;
	out->elsewhere = hops_elsewhere(netcheck);
	out->double_nat = out->families[0].nat == NETCHECK_YES ? hops_double_nat(netcheck)
							       : out->families[0].nat;
	for (unsigned i = 0; i < netcheck->count; i++) {
		const struct probe *probe = &netcheck->probes[i];
		// An address of ours that is IPv4 on the other side: it was translated.
		if (probe->kind != PROBE_NAT64 || probe->seen.family != 4 || out->nat64_length != 0)
			continue;
		out->nat64 = probe->destination;
		out->nat64.port = 0;
		out->nat64_length = probe->length;
		memset(out->nat64.address + probe->length / 8, 0,
			sizeof(out->nat64.address) - probe->length / 8);
	}
}

bool netcheck_heard(const struct netcheck *netcheck)
{
	for (unsigned i = 0; i < netcheck->count; i++)
		if (netcheck->probes[i].rtt_known)
			return true;
	return false;
}

uint32_t netcheck_slowest(const struct netcheck *netcheck)
{
	return netcheck->slowest_ms;
}
