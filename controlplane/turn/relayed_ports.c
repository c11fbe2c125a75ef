// SPDX-License-Identifier: BSD-3-Clause
// The ports of an Allocate: taken from the pools, held in pairs for a token, claimed by one, and
// given back when nothing comes of it (RFC 8656 7.2). Quotas of reservations move with them.
#include "controlplane/turn/private.h"

#include "controlplane/turn/external_address.h"
#include "lib/net/special_ranges.h"

#include <errno.h>

enum { BUSY_DRAWS_MAX = 256 };

static const uint8_t slot_family[2] = {NET_IPV4, NET_IPV6};
const uint8_t turn_slot_stun_family[2] = {STUN_FAMILY_IPV4, STUN_FAMILY_IPV6};

static bool pool_serves(const struct turn_core *core, unsigned pool, unsigned slot)
{
	return core->pools[pool].address.family == slot_family[slot] &&
	       config_relays_from(core->config, pool);
}

bool turn_family_configured(const struct turn_core *core, unsigned slot)
{
	for (unsigned i = 0; i < core->pool_count; i++) {
		if (pool_serves(core, i, slot))
			return true;
	}
	return false;
}

void turn_core_add_held_ports(const struct turn_core *core, struct port_set *ports)
{
	for (unsigned i = 0; i < core->pool_count; i++)
		for (unsigned port = core->pools[i].first; port <= core->pools[i].last; port++)
			if (relay_pool_state(&core->pools[i], (uint16_t)port) != RELAY_PORT_FREE)
				port_set_add(ports, port, port);
}

uint64_t turn_reservation_token(const struct turn_core *core, uint64_t allocation_id)
{
	return turn_tag(core, TURN_TAG_RESERVATION, &allocation_id, sizeof(allocation_id));
}

// Draws as relay_pool_take or relay_pool_take_pair does, until the kernel does not use the port.
// Busy ones stay taken meanwhile, so that none is drawn twice.
static int draw_unused(const struct turn_core *core, struct relay_pool *pool,
	const struct turn_request *request, bool may_stray, uint16_t *port)
{
	const struct busy_ports *busy = core->output.busy_ports;
	const bool pair = request->reserve_next;
	uint16_t passed[BUSY_DRAWS_MAX];
	unsigned count = 0;
	int result = -ENOSPC;

	if (busy != NULL)
		relay_pool_avoid(pool, &busy->avoided, busy->version);
	while (count < BUSY_DRAWS_MAX && (may_stray || relay_pool_has_home(pool, request->even_port,
							       pair, request->worker))) {
		result = pair ? relay_pool_take_pair(pool, request->worker, port)
			      : relay_pool_take(pool, request->even_port, request->worker, port);
		if (result < 0 || busy == NULL ||
			!(port_set_has(&busy->used, *port) ||
				(pair && port_set_has(&busy->used, *port + 1u))))
			break;
		passed[count++] = *port;
		result = -ENOSPC;
	}
	for (unsigned i = 0; i < count; i++) {
		relay_pool_change(pool, passed[i], RELAY_PORT_ALLOCATED, RELAY_PORT_FREE);
		if (pair)
			relay_pool_change(pool, (uint16_t)(passed[i] + 1), RELAY_PORT_RESERVED,
				RELAY_PORT_FREE);
	}
	return result;
}

static bool is_public(const struct turn_core *core, unsigned pool)
{
	struct net_address told = core->pools[pool].address;
	external_tell(core->config, &told);
	return !special_range_denied(&told, NULL);
}

// Lists the pools of a family, that of the address which the client talks to first. Returns how
// many.
static unsigned list_pools(const struct turn_core *core, const struct turn_request *request,
	unsigned slot, uint8_t pools[static CONFIG_LISTEN_MAX])
{
	unsigned count = 0;
	for (unsigned pass = 0; pass < 2; pass++) {
		for (unsigned i = 0; i < core->pool_count; i++) {
			const struct net_address *address = &core->pools[i].address;
			if (pool_serves(core, i, slot) &&
				net_address_equal(address, &request->server.address) == (pass == 0))
				pools[count++] = (uint8_t)i;
		}
	}
	return count;
}

// Takes a port of one family. Returns 0 or an error code. The first pass looks for a port that
// steers to the worker. It changes only between public addresses, because the same peers reach
// those. The second pass takes any port, and a resting one last.
static unsigned take_port(struct turn_core *core, const struct turn_request *request, unsigned slot,
	struct turn_allocation *allocation)
{
	uint8_t pools[CONFIG_LISTEN_MAX];
	const unsigned count = list_pools(core, request, slot, pools);
	if (count == 0)
		return 440;
	const bool may_change = count > 1 && is_public(core, pools[0]);
	for (unsigned pass = 0; pass < 2; pass++) {
		for (unsigned i = 0; i < count; i++) {
			if (pass == 0 && i > 0 && !(may_change && is_public(core, pools[i])))
				continue;
			struct relay_pool *pool = &core->pools[pools[i]];
			int result;
			do
				result = draw_unused(
					core, pool, request, pass > 0, &allocation->port[slot]);
			while (result < 0 && pass > 0 && relay_pool_wake(pool));
			if (result < 0)
				continue;
			if (result > 0)
				turn_count(core, TURN_COUNTER_ports_astray);
			allocation->pool[slot] = pools[i];
			return 0;
		}
	}
	turn_count(core, slot == 0 ? TURN_COUNTER_no_port_ipv4 : TURN_COUNTER_no_port_ipv6);
	return 508;
}

// Takes ports for all families asked for; of two, one is enough (check 9). 0 or an error code.
unsigned turn_ports_take(
	struct turn_core *core, struct turn_request *request, struct turn_allocation *allocation)
{
	uint8_t wanted = request->families;
	unsigned code = 508;
	for (unsigned slot = 0; slot < 2; slot++) {
		if ((wanted & 1u << slot) == 0)
			continue;
		unsigned failed = take_port(core, request, slot, allocation);
		if (failed == 0)
			continue;
		code = failed;
		request->families &= (uint8_t) ~(1u << slot);
		request->failed_family = turn_slot_stun_family[slot];
		request->failed_code = (uint16_t)failed;
	}
	return request->families == 0 ? code : 0;
}

// Puts the upper port of the pair that turn_ports_take took under the allocation's token.
bool turn_pair_hold(struct turn_core *core, const struct turn_request *request,
	const struct turn_allocation *allocation)
{
	unsigned slot = request->families == 1 ? 0 : 1;
	uint64_t token = turn_reservation_token(core, request->allocation_id);
	struct reservation *reservation = reservations_add(&core->reservations, token);
	if (reservation == NULL ||
		!quota_take_both(&core->credential_quota, allocation->credential_tag,
			&core->prefix_quota, allocation->prefix_tag)) {
		if (reservation != NULL)
			reservations_remove(&core->reservations, token);
		relay_pool_change(&core->pools[allocation->pool[slot]],
			(uint16_t)(allocation->port[slot] + 1), RELAY_PORT_RESERVED,
			RELAY_PORT_FREE);
		return false;
	}
	reservation->credential_tag = allocation->credential_tag;
	reservation->prefix_tag = allocation->prefix_tag;
	reservation->pool = allocation->pool[slot];
	reservation->port = (uint16_t)(allocation->port[slot] + 1);
	return true;
}

void turn_pair_drop(struct turn_core *core, const struct turn_request *request)
{
	uint64_t token = turn_reservation_token(core, request->allocation_id);
	struct reservation *reservation = reservations_find(&core->reservations, token);
	if (reservation == NULL)
		return;
	struct reservation copy = *reservation;
	reservations_remove(&core->reservations, token);
	turn_reservation_release(core, &copy);
}

// 0 or an error code. The reserved port becomes this allocation's.
unsigned turn_reservation_claim(struct turn_core *core, struct turn_request *request,
	struct turn_allocation *allocation, uint64_t now_ms)
{
	struct reservation *reservation = reservations_find(&core->reservations, request->token);
	if (reservation == NULL || reservation->claimed || reservation->expires_ms == UINT64_MAX ||
		reservation->expires_ms <= now_ms)
		return 508;
	unsigned slot = core->pools[reservation->pool].address.family == NET_IPV4 ? 0 : 1;
	relay_pool_change(&core->pools[reservation->pool], reservation->port, RELAY_PORT_RESERVED,
		RELAY_PORT_ALLOCATED);
	// The pair was drawn for the worker that received the first Allocate.
	if (!relay_pool_is_home(
		    &core->pools[reservation->pool], reservation->port, request->worker))
		turn_count(core, TURN_COUNTER_ports_astray);
	reservation->claimed = true;
	request->families = (uint8_t)(1u << slot);
	allocation->pool[slot] = reservation->pool;
	allocation->port[slot] = reservation->port;
	return 0;
}

// The allocation did not come about: the port is reserved again.
void turn_reservation_unclaim(struct turn_core *core, const struct turn_request *request,
	struct turn_allocation *allocation)
{
	struct reservation *reservation = reservations_find(&core->reservations, request->token);
	if (reservation == NULL)
		return;
	relay_pool_change(&core->pools[reservation->pool], reservation->port, RELAY_PORT_ALLOCATED,
		RELAY_PORT_RESERVED);
	allocation->pool[0] = allocation->pool[1] = TURN_NO_POOL;
	reservations_unclaim(&core->reservations, reservation);
}

void turn_pair_made(struct turn_core *core, uint64_t allocation_id, uint64_t now_ms)
{
	struct reservation *reservation =
		reservations_find(&core->reservations, turn_reservation_token(core, allocation_id));
	if (reservation != NULL)
		reservations_start(&core->reservations, reservation, now_ms);
}

// The claimed port is the allocation's now, and counts there.
void turn_reservation_used(struct turn_core *core, uint64_t token)
{
	struct reservation *reservation = reservations_find(&core->reservations, token);
	if (reservation == NULL)
		return;
	quota_give(&core->credential_quota, reservation->credential_tag);
	quota_give(&core->prefix_quota, reservation->prefix_tag);
	reservations_remove(&core->reservations, token);
}
