// SPDX-License-Identifier: BSD-3-Clause
// Circuits as a relay's dataplane keeps them, played from dataplane/api/circuit_messages.h: it
// opens cells away from the client, enciphers those towards it, and passes them on. See
// mesh_onion.h.
#include "tests/sim/mesh_onion.h"

#include "tests/unit/fixtures/cell_relay.h"

#include <errno.h>
#include <string.h>

static void write_handle(uint8_t *cell, const uint8_t *handle)
{
	memcpy(cell + 2, handle + 2, NATIVE_HANDLE_SIZE - 2);
}

static void name_part(const struct onion *onion, const struct part *part, bool next,
	uint8_t out[static NATIVE_HANDLE_SIZE])
{
	const uint32_t index = (uint32_t)(part - onion->parts) * 2 + next;
	const struct native_handle handle = {part->generation, CELL_INDEX_BIT | index};
	native_handle_write(out, &handle);
}

static uint32_t read_number(const uint8_t *in)
{
	return (uint32_t)in[0] << 24 | (uint32_t)in[1] << 16 | (uint32_t)in[2] << 8 | in[3];
}

static void into_trunk(
	struct node *node, uint32_t slot, uint16_t generation, uint8_t *cell, size_t size)
{
	struct played_trunk *trunk = played_find(&node->plane, slot, generation);
	if (!trunk || trunk->set.flags & API_TRUNK_WAIT || node->lie == DROPS)
		return;
	if (node->lie == FORGES)
		cell[dice_between(&chance, CELL_NUMBER, size - 1)] ^= 1;
	trunk->used_ms = clock_monotonic_ms();
	for (unsigned i = 0; i < (node->lie == REPEATS ? 2u : 1u); i++)
		played_send_frame(&node->plane, trunk, NULL, cell, size);
}

static void go_back(struct onion *onion, const struct part *part, uint8_t *cell, size_t size)
{
	struct api_trunk_place place;
	uint8_t handle[NATIVE_HANDLE_SIZE];
	if (part->set.client.address.family != NET_TRUNK) {
		name_part(onion, part, false, handle);
		write_handle(cell, handle);
		line_answer(onion, &part->set.client, cell, size);
		return;
	}
	memcpy(&place, part->set.client.address.bytes, sizeof(place));
	write_handle(cell, place.far_handle);
	into_trunk(onion->node, place.slot, place.generation, cell, size);
}

static void say_back(struct onion *onion, struct part *part, const void *data, size_t size)
{
	uint8_t cell[CELL_SIZE_MAX] = {CELL_FIRST, part->set.class};
	struct aes256gcm key;
	(void)aes256gcm_begin(&key, part->set.key_back);
	const int length = cell_relay_seal(&key, part->set.class, ++part->number, data, size, cell);
	aes256gcm_end(&key);
	if (length > 0)
		go_back(onion, part, cell, (size_t)length);
}

static struct net_endpoint place_behind(const struct onion *onion, const struct part *part)
{
	const uint8_t at[4] = {0, 1, (uint8_t)(part->generation >> 8), (uint8_t)part->generation};
	return (struct net_endpoint){
		.address = net_address_v4(at), .port = (uint16_t)(part - onion->parts + 1)};
}

void cells_answer(
	struct onion *onion, const struct net_endpoint *to, const uint8_t *message, size_t size)
{
	if (!api_circuit_place(&to->address)) {
		line_answer(onion, to, message, size);
		return;
	}
	struct part *part = &onion->parts[(to->port - 1u) % PARTS];
	const struct net_endpoint place = place_behind(onion, part);
	if (part->live && net_endpoint_equal(&place, to))
		say_back(onion, part, message, size);
}

static void end_part(struct onion *onion, struct part *part)
{
	struct api_circuit_name name;
	name_part(onion, part, false, name.handle);
	part->live = false;
	if (onion->core)
		onion_core_ended(onion->core, &name);
}

// A handle acts only from where its end is.
void cells_take(struct onion *onion, uint32_t slot, uint8_t *cell, size_t size)
{
	const uint32_t index = read_number(cell + 4);
	struct part *part = &onion->parts[(index & ~CELL_INDEX_BIT) / 2 % PARTS];
	struct api_trunk_place place;
	struct aes256gcm key;
	memcpy(&place, part->set.client.address.bytes, sizeof(place));
	const uint32_t near =
		part->set.client.address.family == NET_TRUNK ? place.slot : API_TRUNK_NEW;
	if (!part->live || part->generation != (cell[2] << 8 | cell[3]) ||
		size != CELL_TEXT + cell_text(part->set.class) ||
		slot != (index & 1 ? part->ahead.slot : near))
		return;
	if (index & 1) {
		(void)aes256gcm_begin(&key, part->set.key_back);
		cell_relay_wrap(&key, ++part->number, cell, size);
		aes256gcm_end(&key);
		go_back(onion, part, cell, size);
		return;
	}
	const uint64_t number = read_number(cell + CELL_NUMBER) & ~CELL_NUMBER_BIT;
	if (replay_window_seen(&part->window, number))
		return;
	(void)aes256gcm_begin(&key, part->set.key_away);
	const int length = cell_relay_open(&key, cell, size);
	aes256gcm_end(&key);
	if (length < 0)
		return;
	replay_window_mark(&part->window, number);
	part->heard_ms = clock_monotonic_ms();
	const struct net_endpoint source = place_behind(onion, part);
	if ((size_t)length == size) {
		write_handle(cell, part->far);
		into_trunk(onion->node, part->ahead.slot, part->ahead.generation, cell, size);
	} else if (length == 0) {
		say_back(onion, part, NULL, 0);
	} else {
		onions_take_message(onion, &source, cell + CELL_TEXT + CELL_LENGTH, (size_t)length);
	}
}

// ---- what the control plane asks for ----

int cells_make(
	struct onion *onion, const struct api_circuit_set *set, struct api_circuit_made *made)
{
	struct part *part = onion->parts;
	while (part < onion->parts + PARTS && part->live)
		part++;
	if (part == onion->parts + PARTS)
		return -ENOSPC;
	*part = (struct part){.live = true,
		.generation = (uint16_t)(part->generation + 1),
		.set = *set,
		.ahead.slot = API_TRUNK_NEW,
		.heard_ms = clock_monotonic_ms()};
	name_part(onion, part, false, made->handle);
	name_part(onion, part, true, made->next);
	made->place = place_behind(onion, part);
	return 0;
}

void cells_join(struct onion *onion, const struct api_handles_join *join)
{
	struct part *part =
		&onion->parts[(read_number(join->handle + 4) & ~CELL_INDEX_BIT) / 2 % PARTS];
	part->ahead = (struct api_trunk_name){join->slot, join->generation, 0};
	memcpy(part->far, join->far_handle, sizeof(part->far));
}

void cells_close(struct onion *onion, const struct native_handle *handle)
{
	struct part *part = &onion->parts[(handle->index & ~CELL_INDEX_BIT) / 2 % PARTS];
	if (part->live && part->generation == handle->generation)
		end_part(onion, part);
}

void cells_look(struct onion *onion)
{
	for (unsigned i = 0; i < PARTS; i++)
		if (onion->parts[i].live &&
			onion->parts[i].heard_ms + CELL_SILENT_S * 1000 < clock_monotonic_ms())
			end_part(onion, &onion->parts[i]);
}
