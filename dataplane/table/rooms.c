// SPDX-License-Identifier: BSD-3-Clause
// See rooms.h.
#include "dataplane/table/rooms.h"

#include "dataplane/table/handles_pair.h"
#include "dataplane/table/memory.h"
#include "dataplane/table/next_hops.h"
#include "dataplane/table/prefix_shares.h"

#include <errno.h>

// ---- any worker ----

// Writes only a change, so that the line stays in the other workers' caches.
static void set_bit(_Atomic uint32_t *set, unsigned seat, bool on)
{
	if ((*set >> seat & 1) == on)
		return;
	if (on)
		*set |= 1u << seat;
	else
		*set &= ~(1u << seat);
}

// layer: ROOM_LAYERS for none.
static void subscribe(struct room *room, unsigned seat, uint32_t want, unsigned layer)
{
	for (unsigned i = 0; i < ROOM_MEMBERS; i++)
		set_bit(&room->listeners[i], seat, want >> i & 1);
	for (unsigned i = 0; i < ROOM_LAYERS; i++)
		set_bit(&room->takers[i], seat, i == layer);
}

void rooms_measure(struct handles *handles, const struct handle_fields *line,
	const struct room_measure *asked, uint64_t now, struct room_measured *out)
{
	const struct room_place place = room_place_of(line);
	struct room *room = &handles->rooms->all[place.room];
	const uint64_t since = room->since;
	subscribe(room, place.seat, asked->want, asked->layer);
	out->time = now > since ? (uint32_t)((now - since) / (handles->hz / 1000)) : 0;
	out->present = room->present;
	out->in = room->rows[place.seat].came;
	out->out = out->layers = 0;
	for (unsigned i = 0; i < ROOM_MEMBERS; i++)
		out->out += room->rows[i].copies[place.seat];
	for (unsigned i = 0; i < ROOM_LAYERS; i++)
		if (room->takers[i] & out->present & ~(1u << place.seat))
			out->layers |= (uint8_t)(1u << i);
}

// Writes an exit. line NULL: wipes its address. The taken line excludes other writers.
static void exit_write(struct room_exit *exit, uint64_t handle, const struct handle_fields *line)
{
	(void)sequence_take_at(&exit->sequence, exit->sequence);
	exit->handle = handle;
	exit->address = exit->epoch = exit->port = 0;
	exit->route = ROOM_NO_ROUTE;
	if (line != NULL && !(line->flags & HANDLE_PEER_IPV6) && line->to_peer != NEXT_HOP_NONE) {
		memcpy(&exit->address, line->peer, sizeof(exit->address));
		exit->route = room_route(line->to_peer, line->peer_server);
		exit->epoch = line->hop_epoch;
		exit->port = line->peer_port;
	}
	sequence_give(&exit->sequence);
}

void rooms_exit_update(struct handles *handles, uint32_t index)
{
	const struct room_place place = room_place_of(&handles->lines[index & ~1u].fields);
	struct room_exit *exit = &handles->rooms->all[place.room].exits[place.seat];
	exit_write(exit, exit->handle, &handles->lines[index | 1].fields);
}

void rooms_leave(struct handles *handles, const struct handle_fields *line)
{
	const struct room_place place = room_place_of(line);
	struct room *room = &handles->rooms->all[place.room];
	exit_write(&room->exits[place.seat], room->exits[place.seat].handle, NULL);
	set_bit(&room->present, place.seat, false);
}

// ---- names ----

static uint64_t name_of(const struct handles *handles, const uint8_t key[static NATIVE_KEY_SIZE])
{
	uint64_t words[NATIVE_KEY_SIZE / 8];
	memcpy(words, key, sizeof(words));
	const uint64_t name = keyed_hash(&handles->key, words, NATIVE_KEY_SIZE / 8) | 1;
	table_memory_wipe(words, sizeof(words));
	return name;
}

// Returns the link to a name, or the end of its chain.
static uint16_t *link_to(struct rooms *rooms, uint64_t name)
{
	uint16_t *link = &rooms->name_chains[(uint32_t)(name >> 32) % (ROOMS_MAX * ROOM_NAMES)];
	while (*link != 0 &&
		rooms->entries[(*link - 1) / ROOM_NAMES].names[(*link - 1) % ROOM_NAMES] != name)
		link = &rooms->name_links[*link - 1];
	return link;
}

// Returns the room with this name, or -ENOENT.
static int find(struct rooms *rooms, uint64_t name)
{
	const uint16_t link = *link_to(rooms, name);
	return link != 0 ? (link - 1) / ROOM_NAMES : -ENOENT;
}

// Replaces one of a room's names. name 0: by none.
static void set_name(struct rooms *rooms, unsigned room, unsigned place, uint64_t name)
{
	const unsigned at = room * ROOM_NAMES + place;
	uint64_t *stored = &rooms->entries[room].names[place];
	if (*stored != 0)
		*link_to(rooms, *stored) = rooms->name_links[at];
	rooms->name_links[at] = 0;
	*stored = name;
	if (name != 0)
		*link_to(rooms, name) = (uint16_t)(at + 1);
}

// Puts a new name in the place of the room's oldest.
static void add_name(struct rooms *rooms, unsigned room, uint64_t name)
{
	if (find(rooms, name) < 0)
		set_name(rooms, room, rooms->entries[room].next_name++ % ROOM_NAMES, name);
}

// ---- holders ----

static uint32_t *chain_of(struct rooms *rooms, uint64_t holder)
{
	return &rooms->chains[(holder >> 32) % ROOM_HOLDER_CHAINS];
}

// Counts a holder's seats. A seat that was left counts no more, also before the sweep.
static uint32_t seats_of(struct rooms *rooms, uint64_t holder)
{
	uint32_t count = 0;
	for (uint32_t link = *chain_of(rooms, holder); link != 0;) {
		const uint32_t at = link - 1;
		if (rooms->holders[at].name == holder)
			count += rooms->all[at / ROOM_MEMBERS].present >> at % ROOM_MEMBERS & 1;
		link = rooms->holders[at].next;
	}
	return count;
}

// Forgets the holders of a set of seats.
static void release(struct rooms *rooms, uint32_t room, uint32_t seats)
{
	seats &= rooms->entries[room].held;
	rooms->entries[room].held &= ~seats;
	for (; seats != 0; seats &= seats - 1) {
		const uint32_t at = room * ROOM_MEMBERS + (uint32_t)__builtin_ctz(seats);
		struct room_holder *holder = &rooms->holders[at];
		rooms->seats--;
		if (holder->name == 0)
			continue;
		uint32_t *link = chain_of(rooms, holder->name);
		while (*link != at + 1)
			link = &rooms->holders[*link - 1].next;
		*link = holder->next;
		table_memory_wipe(holder, sizeof(*holder));
	}
}

static void hold(struct rooms *rooms, struct room_place place, uint64_t holder)
{
	const uint32_t at = (uint32_t)place.room * ROOM_MEMBERS + place.seat;
	release(rooms, place.room, 1u << place.seat);
	rooms->entries[place.room].held |= 1u << place.seat;
	rooms->seats++;
	if (holder == 0)
		return;
	rooms->holders[at] = (struct room_holder){holder, *chain_of(rooms, holder)};
	*chain_of(rooms, holder) = at + 1;
}

// ---- entering ----

// Returns an unused room, or -EDQUOT.
static int find_unused(const struct rooms *rooms, uint32_t most, uint16_t network)
{
	const uint32_t unused = rooms->touched - rooms->used;
	if (rooms->used >= most || rooms->used == ROOMS_MAX ||
		rooms->of_network[network] >= prefix_shares_of(most))
		return -EDQUOT;
	return unused > 0 ? rooms->unused[unused - 1] : (int)rooms->touched;
}

// Returns the room for a new member, or why there is none.
static int choose(struct rooms *rooms, const uint64_t names[static ROOM_KEYS], uint32_t most,
	uint16_t network)
{
	for (unsigned i = 0; i < ROOM_KEYS; i++) {
		const int found = find(rooms, names[i]);
		if (found >= 0)
			return rooms->all[found].present == UINT32_MAX ? -EUSERS : found;
	}
	return find_unused(rooms, most, network);
}

static void begin(struct rooms *rooms, unsigned room, uint16_t network, uint64_t now)
{
	rooms->entries[room].network = network;
	rooms->all[room].since = now;
	rooms->of_network[network]++;
	rooms->used++;
	if (room == rooms->touched)
		rooms->touched++;
}

// Turns a new pair into a member. Seats go round, so that a freed one stays empty for long.
static void seat(struct handles *handles, uint32_t index, unsigned number)
{
	struct handle_fields *even = &handles->lines[index].fields;
	struct handle_fields *odd = &handles->lines[index + 1].fields;
	struct room_entry *entry = &handles->rooms->entries[number];
	struct room *room = &handles->rooms->all[number];
	struct room_place place = {.room = (uint16_t)number};
	uint64_t handle;
	do
		place.seat = entry->next_seat++ % ROOM_MEMBERS;
	while (room->present >> place.seat & 1);
	memcpy(even->peer, &place, sizeof(place));
	even->flags |= HANDLE_ROOM | HANDLE_COUNTED;
	odd->flags |= HANDLE_ROOM | HANDLE_COUNTED;
	native_handle_write((uint8_t *)&handle, &(struct native_handle){even->generation, index});
	exit_write(&room->exits[place.seat], handle, NULL);
	room->rows[place.seat].came = 0;
	room->rows[place.seat].full_at[0] = room->rows[place.seat].full_at[1] = 0;
	subscribe(room, place.seat, 0, ROOM_LAYERS);
	set_bit(&room->present, place.seat, true);
}

static int make_pair(struct handles *handles, const struct node_addresses *addresses,
	const struct api_room_enter *in, bool only_again, uint64_t now,
	struct api_handles_installed *out)
{
	struct api_handles_install install = {.end = {in->member}, .lifetime_ms = in->lifetime_ms};
	memcpy(install.open_id, in->open_id, sizeof(install.open_id));
	const int result =
		handle_pair_make(handles, addresses, &install, true, only_again, now, out);
	table_memory_wipe(&install, sizeof(install));
	return result;
}

int rooms_enter(struct handles *handles, const struct node_addresses *addresses,
	const struct api_room_seat *request, bool draining, uint64_t now,
	struct api_room_entered *out)
{
	const struct api_room_enter *in = &request->enter;
	struct api_handles_installed made;
	if (handles->rooms == NULL)
		handles->rooms = table_pages_take(1, sizeof(*handles->rooms));
	struct rooms *rooms = handles->rooms;
	if (rooms == NULL)
		return -ENOSPC;
	const uint64_t names[] = {name_of(handles, in->key[0]), name_of(handles, in->key[1])};
	const uint16_t network = handles_network_of(handles, &in->member.client.address);
	const uint64_t holder = request->seats_max != 0 ? name_of(handles, request->holder) : 0;
	const bool has_all = holder != 0 && seats_of(rooms, holder) >= request->seats_max;
	const int room = in->again  ? -ESTALE
			 : draining ? -ESHUTDOWN
			 : has_all  ? -ETOOMANYREFS
				    : choose(rooms, names, in->rooms_max, network);
	const int result = make_pair(handles, addresses, in, room < 0, now, &made);
	if (result != 0)
		return result == -ESHUTDOWN ? room : result;

	const uint32_t index = made.index[0];
	const struct handle_fields *line = &handles->lines[index].fields;
	handle_pair_take(handles, index / 2);
	// The client knows the path key, so it may have closed the pair already.
	if (room >= 0 && !made.again && line->generation != 0) {
		if (rooms->entries[room].names[0] == 0)
			begin(rooms, (unsigned)room, network, now);
		seat(handles, index, (unsigned)room);
		hold(rooms, room_place_of(line), holder);
	}
	const bool seated = line->flags & HANDLE_ROOM;
	const struct room_place place = room_place_of(line);
	handle_pair_give(handles, index / 2);
	if (!seated)
		return -EEXIST;
	for (unsigned i = 0; i < ROOM_KEYS; i++)
		add_name(rooms, place.room, names[i]);
	*out = (struct api_room_entered){
		index, made.generation[0], (uint8_t)place.seat, (uint8_t)made.again};
	return 0;
}

// ---- ending ----

static void wipe(struct rooms *rooms, uint32_t room)
{
	release(rooms, room, UINT32_MAX);
	for (unsigned i = 0; i < ROOM_NAMES; i++)
		set_name(rooms, room, i, 0);
	table_memory_wipe(&rooms->entries[room], sizeof(rooms->entries[room]));
	table_memory_wipe(&rooms->all[room], sizeof(rooms->all[room]));
}

unsigned rooms_sweep(struct handles *handles, uint64_t now)
{
	struct rooms *rooms = handles->rooms;
	unsigned ended = 0;
	if (rooms_used(handles) == 0 || now - rooms->swept < handles->hz / 2)
		return 0;
	rooms->swept = now;
	for (uint32_t i = 0; i < rooms->touched; i++) {
		if (rooms->entries[i].names[0] == 0)
			continue;
		release(rooms, i, ~rooms->all[i].present);
		if (rooms->all[i].present == 0) {
			rooms->of_network[rooms->entries[i].network]--;
			rooms->unused[rooms->touched - rooms->used--] = (uint16_t)i;
			wipe(rooms, i);
			ended++;
		}
	}
	return ended;
}

void rooms_free(struct handles *handles)
{
	for (uint32_t i = 0; handles->rooms != NULL && i < handles->rooms->touched; i++)
		wipe(handles->rooms, i);
	table_pages_drop(handles->rooms, 1, sizeof(*handles->rooms));
}
