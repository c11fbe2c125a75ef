// SPDX-License-Identifier: BSD-3-Clause
// Requests about leases, handles and the native protocol's settings; see native_requests.h.

#include "dataplane/server/mesh/native_requests.h"

#include "dataplane/server/command_all.h"
#include "dataplane/server/dataplane.h"
#include "dataplane/table/circuits.h"
#include "dataplane/table/handles.h"
#include "dataplane/table/leases.h"
#include "dataplane/table/prefix_shares.h"
#include "dataplane/table/rooms.h"
#include "dataplane/table/trunks.h"
#include "lib/wire/native.h"

#include <rte_memory.h>

#include <sys/random.h>

#include <errno.h>
#include <string.h>

enum {
	LEASES_OF_CLIENT = 3, // endpoint/core/epochs.c
	RATE_MAX = 1000000000,
	DIFFICULTY_MAX = 64, // of a hash of 256 bits; whoever asks for more serves nobody
};

#define NATIVE_COUNTER_NAME(name) #name,

const char *native_counter_name(enum native_counter counter)
{
	static const char *const names[] = {NATIVE_COUNTERS(NATIVE_COUNTER_NAME)};
	return names[counter];
}

static void count(struct dataplane *dataplane, enum native_counter counter)
{
	dataplane->native.counters[counter]++;
}

// ---- life ----

// Room for the leases of so many clients. Each has one for the last epoch and one for this; in the
// last quarter of an epoch a third one is for the next. Where memory does not hold three for each,
// fewer do.
static struct leases *make_leases(uint32_t clients)
{
	struct leases *leases = NULL;
	for (uint32_t each = LEASES_OF_CLIENT; each > 0 && leases == NULL; each--) {
		uint64_t wanted = (uint64_t)clients * each;
		leases = leases_create(
			wanted < LEASES_MAX ? (uint32_t)wanted : LEASES_MAX, SOCKET_ID_ANY);
	}
	return leases;
}

int native_tables_open(struct dataplane *dataplane, const struct config *config)
{
	struct native_settings *slot = &dataplane->publish.slots[dataplane->publish.current].native;
	dataplane->handles = handles_create(config->registration.handles, SOCKET_ID_ANY);
	dataplane->leases = make_leases(config->registration.leases);
	if (dataplane->leases == NULL || dataplane->handles == NULL)
		return -ENOMEM;
	leases_share_set(dataplane->leases, prefix_shares_of(dataplane->leases->capacity));
	handles_share_set(dataplane->handles, prefix_shares_of(config->registration.handles));
	if (getrandom(slot->cookie_key, sizeof(slot->cookie_key), 0) != sizeof(slot->cookie_key) ||
		getrandom(slot->path_key, sizeof(slot->path_key), 0) != sizeof(slot->path_key) ||
		getrandom(slot->proof_key, sizeof(slot->proof_key), 0) != sizeof(slot->proof_key) ||
		getrandom(&slot->tick_offset, sizeof(slot->tick_offset), 0) !=
			sizeof(slot->tick_offset))
		return -EIO;
	return 0;
}

void native_tables_close(struct dataplane *dataplane)
{
	leases_free(dataplane->leases);
	handles_free(dataplane->handles);
	trunk_server_close(dataplane);
	circuit_server_close(dataplane);
	dataplane->leases = NULL;
	dataplane->handles = NULL;
	explicit_bzero(&dataplane->native, sizeof(dataplane->native));
	for (unsigned i = 0; i < 2; i++)
		explicit_bzero(&dataplane->publish.slots[i].native,
			sizeof(dataplane->publish.slots[i].native));
}

// ---- leases and handles ----

int native_lease(struct dataplane *dataplane, uint32_t type, const struct api_lease *lease)
{
	struct leases *leases = dataplane->leases;
	uint64_t before = leases->used, now = dataplane_now_tsc();
	int result;
	if (type == API_LEASE_REMOVE)
		result = leases_remove(leases, lease, now);
	else
		result = leases_set(leases, &publish_current(dataplane)->addresses, lease,
			dataplane->drain.on, now);
	if (result < 0)
		count(dataplane, NATIVE_leases_refused);
	else if (leases->used > before)
		count(dataplane, NATIVE_leases_made);
	else if (leases->used < before)
		count(dataplane, NATIVE_leases_removed);
	else if (type == API_LEASE_SET)
		count(dataplane, NATIVE_leases_changed);
	return result;
}

// 0, also if no end is at another relay.
static int far_end_lives(
	const struct dataplane *dataplane, const struct api_handle_end *ends, unsigned sides)
{
	for (unsigned side = 0; side < sides; side++) {
		const struct net_address *client = &ends[side].client.address;
		struct api_trunk_place place;
		memcpy(&place, client->bytes, sizeof(place));
		if (client->family != NET_TRUNK)
			continue;
		if (dataplane->trunk.table == NULL)
			return -EOPNOTSUPP;
		if (trunks_named(dataplane->trunk.table, place.slot, place.generation) == NULL)
			return -ENOENT;
	}
	return 0;
}

int native_install(struct dataplane *dataplane, const struct api_handles_install *install,
	struct api_handles_installed *out)
{
	int result = far_end_lives(dataplane, install->end, 2);
	if (result == 0)
		result = handles_install(dataplane->handles, &publish_current(dataplane)->addresses,
			install, dataplane->drain.on, dataplane_now_tsc(), out);
	count(dataplane, result < 0   ? NATIVE_handles_refused
			 : out->again ? NATIVE_handles_repeated
				      : NATIVE_handles_installed);
	return result;
}

// A paced circuit answers each cell with one, so it cannot carry the copies of several members.
static bool is_paced(const struct dataplane *dataplane, const struct net_endpoint *client)
{
	const struct circuits *circuits = dataplane->circuit.table;
	const struct net_address *address = &client->address;
	if (circuits == NULL || !circuit_is_placeholder(address->family, address->bytes))
		return false;
	const struct circuit *circuit =
		circuits_find_by_place(circuits, address->family, address->bytes, client->port);
	return circuit != NULL && circuit->paced;
}

int native_enter(
	struct dataplane *dataplane, const struct api_room_seat *seat, struct api_room_entered *out)
{
	const uint32_t before = rooms_used(dataplane->handles);
	int result = is_paced(dataplane, &seat->enter.member.client)
			     ? -EINVAL
			     : far_end_lives(dataplane, &seat->enter.member, 1);
	if (result == 0)
		result = rooms_enter(dataplane->handles, &publish_current(dataplane)->addresses,
			seat, dataplane->drain.on, dataplane_now_tsc(), out);
	if (rooms_used(dataplane->handles) > before)
		count(dataplane, NATIVE_rooms_begun);
	if (result == 0 && !out->again)
		count(dataplane, NATIVE_seats_taken);
	count(dataplane, result < 0   ? NATIVE_handles_refused
			 : out->again ? NATIVE_handles_repeated
				      : NATIVE_handles_installed);
	return result;
}

// ---- settings ----

static bool valid(const struct api_native_settings *in)
{
	return in->epoch_seconds >= 1 && in->sender_bytes >= 1 && in->sender_bytes <= RATE_MAX &&
	       in->address_bytes >= 1 && in->address_bytes <= RATE_MAX && in->new_leases >= 1 &&
	       in->new_leases <= RATE_MAX && in->difficulty <= DIFFICULTY_MAX &&
	       in->admission <= NATIVE_ADMISSION_TOKEN &&
	       (in->flags & ~(API_NATIVE_SERVED | API_NATIVE_TELL_UNKNOWN)) == 0;
}

static bool same(const struct native_settings *a, const struct native_settings *b)
{
	return a->served == b->served && a->tell_unknown == b->tell_unknown &&
	       a->difficulty == b->difficulty && a->admission == b->admission &&
	       a->epoch == b->epoch && a->epoch_seconds == b->epoch_seconds &&
	       a->sender_bytes == b->sender_bytes && a->address_bytes == b->address_bytes;
}

int native_settings_set(struct dataplane *dataplane, const struct api_native_settings *in,
	const struct command_request *from)
{
	if (!valid(in))
		return -EINVAL;
	struct worker_settings *next = publish_next(dataplane);
	if (next == NULL)
		return -EAGAIN;
	leases_rate_set(dataplane->leases, in->new_leases);
	next->native.served = in->flags & API_NATIVE_SERVED;
	next->native.tell_unknown = in->flags & API_NATIVE_TELL_UNKNOWN;
	next->native.difficulty = in->difficulty;
	next->native.admission = in->admission;
	next->native.epoch = in->epoch;
	next->native.epoch_seconds = in->epoch_seconds;
	next->native.sender_bytes = in->sender_bytes;
	next->native.address_bytes = in->address_bytes;
	if (same(&next->native, &publish_current(dataplane)->native))
		return 0;
	publish_all(dataplane, from);
	return 1;
}
