// SPDX-License-Identifier: BSD-3-Clause
// Settings on their way to the workers and to the steering programs; see settings.h.

#include "dataplane/server/requests/settings.h"

#include "dataplane/server/command_all.h"
#include "dataplane/server/dataplane.h"
#include "dataplane/server/requests/guard_requests.h"
#include "dataplane/server/host/host.h"
#include "dataplane/server/host/sink_sockets.h"
#include "dataplane/server/requests/summary.h"
#include "dataplane/server/ports/ports.h"
#include "dataplane/table/own_addresses.h"
#include "dataplane/table/relay_ports.h"
#include "ebpf/load.h"
#include "lib/config/last_good.h"
#include "lib/wire/stun_ports.h"

#include <errno.h>
#include <string.h>

// What is relayed: the configured range, and an earlier one (the same when there is none).
struct ranges {
	struct relay_range now, earlier;
};

static bool same(const struct relay_range *a, const struct relay_range *b)
{
	return a->first == b->first && a->last == b->last;
}

static bool covers(const struct relay_range *outer, const struct relay_range *inner)
{
	return outer->first <= inner->first && outer->last >= inner->last;
}

static struct relay_range hull(const struct relay_range *a, const struct relay_range *b)
{
	return (struct relay_range){
		a->first < b->first ? a->first : b->first,
		a->last > b->last ? a->last : b->last,
	};
}

static bool holds(const struct relay_range *range, uint16_t port)
{
	return port >= range->first && port <= range->last;
}

// Clients' packets to these would be taken for peers'.
static bool clear_of_own(const struct relay_range *range, const struct node_addresses *addresses)
{
	return !holds(range, addresses->port) && !holds(range, addresses->alternate_port) &&
	       !stun_ports_meet(addresses->port, addresses->stun_ports, range->first, range->last);
}

// Which earlier range has to stay when `wanted` comes. 0, or -EADDRINUSE.
static int keep_earlier(const struct dataplane *dataplane, const struct relay_range *wanted,
	const struct ranges *before, struct relay_range *out)
{
	const struct node_addresses *addresses = &publish_current(dataplane)->addresses;
	*out = *wanted;
	if (covers(wanted, &before->now))
		*out = covers(wanted, &before->earlier) ? *wanted : before->earlier;
	else if (covers(wanted, &before->earlier) ||
		 !relay_ports_owned(dataplane->relay_ports, &before->earlier, &before->now))
		*out = before->now;
	else
		*out = hull(&before->now, &before->earlier);
	return clear_of_own(out, addresses) ? 0 : -EADDRINUSE;
}

static int steer_one(const struct steer_handles *steering, const struct ranges *ranges)
{
	if (steering->settings < 0)
		return 0;
	return steer_relay_ports(steering, ranges->now.first, ranges->now.last,
		ranges->earlier.first, ranges->earlier.last);
}

// All ports or, as far as the kernel lets us, none.
static int steer(
	const struct dataplane *dataplane, const struct ranges *wanted, const struct ranges *before)
{
	for (unsigned p = 0; p <= dataplane->port_count; p++) {
		int result = steer_one(host_steering(dataplane, p), wanted);
		if (result == 0)
			continue;
		for (unsigned back = 0; back <= p; back++)
			steer_one(host_steering(dataplane, back), before);
		return result;
	}
	return 0;
}

static void tell_steering(struct dataplane *dataplane)
{
	const struct steering_relay relay = ports_steering(dataplane);
	steering_range_changed(&relay);
}

static int change_range(struct dataplane *dataplane, const struct relay_range *wanted)
{
	struct ranges before, after = {.now = *wanted};
	relay_ports_ranges(dataplane->relay_ports, &before.now, &before.earlier);
	if (same(&before.now, wanted))
		return 0;
	if (!sink_sockets_have_port(wanted->first, wanted->last))
		return -ERANGE;
	int result = keep_earlier(dataplane, wanted, &before, &after.earlier);
	if (result == 0)
		result = steer(dataplane, &after, &before);
	if (result)
		return result;
	relay_ports_set(dataplane->relay_ports, &after.now, &after.earlier);
	tell_steering(dataplane);
	dataplane->settings.changed_ms = dataplane_now_ms();
	return 0;
}

int settings_set(struct dataplane *dataplane, const struct api_settings *in,
	const struct command_request *from)
{
	const struct worker_settings *now = publish_current(dataplane);
	const struct relay_range wanted = {in->relay_first, in->relay_last};
	bool may_rest = in->idle == CONFIG_IDLE_SLEEP;
	// ChannelData on a number that no longer may be bound is served while it is: only upwards.
	uint16_t channel_last = in->channel_last > now->addresses.channel_last
					? in->channel_last
					: now->addresses.channel_last;
	if (wanted.first == 0 || wanted.first > wanted.last ||
		!clear_of_own(&wanted, &now->addresses) || in->idle > CONFIG_IDLE_SLEEP ||
		in->channel_last < 0x4000 || in->channel_last > 0x7FFF)
		return -EINVAL;
	struct worker_settings *next = publish_next(dataplane);
	if (next == NULL)
		return -EAGAIN;
	if (wanted.first == now->addresses.relay_first &&
		wanted.last == now->addresses.relay_last &&
		channel_last == now->addresses.channel_last && may_rest == now->may_rest)
		return 0;
	int result = change_range(dataplane, &wanted);
	if (result)
		return result;
	next->addresses.relay_first = wanted.first;
	next->addresses.relay_last = wanted.last;
	next->addresses.channel_last = channel_last;
	next->may_rest = may_rest;
	publish_all(dataplane, from);
	guard_settings_changed(dataplane);
	summary_save(dataplane);
	return 1;
}

void settings_restore(struct dataplane *dataplane, const struct ledger_summary *summary)
{
	struct node_addresses *addresses = &dataplane->publish.slots[0].addresses;
	struct ranges before;
	if (summary->channel_last > addresses->channel_last && summary->channel_last <= 0x7FFF)
		addresses->channel_last = (uint16_t)summary->channel_last;
	relay_ports_ranges(dataplane->relay_ports, &before.now, &before.earlier);
	struct ranges after = before;
	for (unsigned i = 0; i < 2; i++) {
		struct relay_range old = summary->relay_ports[i];
		if (old.first == 0 || old.first > old.last || covers(&after.now, &old))
			continue;
		if (!same(&after.now, &after.earlier))
			old = hull(&after.earlier, &old);
		if (clear_of_own(&old, addresses))
			after.earlier = old;
	}
	if (same(&after.now, &after.earlier) || steer(dataplane, &after, &before) != 0)
		return;
	relay_ports_set(dataplane->relay_ports, &after.now, &after.earlier);
	tell_steering(dataplane);
	dataplane->settings.changed_ms = dataplane_now_ms();
}

// Puts each into the place of its listen address.
static int take_external(
	struct node_addresses *to, const struct api_external external[API_EXTERNAL_MAX])
{
	memset(to->external, 0, sizeof(to->external));
	to->translated = false;
	for (unsigned i = 0; i < API_EXTERNAL_MAX; i++) {
		const struct net_address *listen = &external[i].listen;
		if (listen->family == NET_UNSPECIFIED)
			break;
		unsigned own = own_address_find(to, listen->family, listen->bytes);
		if (own == OWN_ADDRESS_NONE || external[i].external.family != listen->family)
			return -EINVAL;
		to->external[own] = external[i].external;
		to->translated = true;
	}
	return 0;
}

int settings_external(struct dataplane *dataplane,
	const struct api_external external[API_EXTERNAL_MAX], const struct command_request *from)
{
	const struct worker_settings *now = publish_current(dataplane);
	struct worker_settings *next = publish_next(dataplane);
	if (next == NULL)
		return -EAGAIN;
	int result = take_external(&next->addresses, external);
	if (result || memcmp(next->addresses.external, now->addresses.external,
			      sizeof(now->addresses.external)) == 0)
		return result;
	publish_all(dataplane, from);
	return 1;
}

int settings_stun(struct dataplane *dataplane, const struct api_stun *stun,
	const struct command_request *from)
{
	const struct node_addresses *now = &publish_current(dataplane)->addresses;
	const bool by_udp = stun->off_by_udp != 0, by_front = stun->off_by_front != 0;
	struct worker_settings *next = publish_next(dataplane);
	if (next == NULL)
		return -EAGAIN;
	if (by_udp == now->no_stun_by_udp && by_front == now->no_stun_by_front)
		return 0;
	next->addresses.no_stun_by_udp = by_udp;
	next->addresses.no_stun_by_front = by_front;
	// stun = no covers both transports, so udp = no is needed only without it.
	if (dataplane->last_good != NULL)
		last_good_set_stun(dataplane->last_good, by_front || !by_udp, !by_front);
	publish_all(dataplane, from);
	return 1;
}

void settings_tick(struct dataplane *dataplane)
{
	struct settings *settings = &dataplane->settings;
	struct ranges before, after;
	if (settings->changed_ms == 0 || dataplane->publish.pending)
		return;
	uint64_t now = dataplane_now_ms();
	if (now < settings->changed_ms + SETTINGS_EARLIER_MS ||
		now < settings->looked_ms + SETTINGS_LOOK_MS)
		return;
	settings->looked_ms = now;
	relay_ports_ranges(dataplane->relay_ports, &before.now, &before.earlier);
	if (!same(&before.now, &before.earlier)) {
		if (relay_ports_owned(dataplane->relay_ports, &before.earlier, &before.now))
			return;
		after.now = after.earlier = before.now;
		if (steer(dataplane, &after, &before))
			return; // later
		relay_ports_set(dataplane->relay_ports, &after.now, &after.earlier);
		tell_steering(dataplane);
	}
	settings->changed_ms = 0;
}
