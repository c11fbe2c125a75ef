// SPDX-License-Identifier: BSD-3-Clause
// The client's end of a memif connection with one ring each way, without DPDK. One thread.
//
// The client owns the buffers, and each slot keeps its buffer for good. So a frame costs no mbuf,
// and its sender may rely on what it wrote there last. The layout is that of memif 2.0.
#pragma once

#include "perf/generator/flow_frames.h"

#include <stdatomic.h>
#include <stdint.h>

// An odd number of cache lines, so that the first lines of the buffers use all cache sets.
enum { MEMIF_CLIENT_BUFFER = 25 * 64 };

struct memif_client_slot {
	uint16_t flags, region;
	uint32_t length, offset, metadata;
};

struct memif_client_ring {
	uint32_t cookie;
	_Atomic uint16_t flags;
	_Atomic uint16_t head;              // the client writes
	_Alignas(64) _Atomic uint16_t tail; // the server writes
	_Alignas(64) struct memif_client_slot slots[];
};

struct memif_client {
	uint8_t *memory, *out_buffers;
	struct memif_client_ring *out, *in;
	unsigned slots;
	int interrupt; // an eventfd that wakes the server
	uint16_t written, read;
};

// Connects to the server at a socket's path, for the rest of the program. slots: a power of two.
// Ends the program if that fails.
void memif_client_open(struct memif_client *client, const char *path, unsigned slots);

// Returns the MAC addresses of frames to a server. Ends the program if `server_mac` is none.
struct flow_path memif_client_path(const char *server_mac);

// Returns the number of frames that can be written.
static inline unsigned memif_client_room(const struct memif_client *client)
{
	return client->slots - (uint16_t)(client->written - client->out->tail);
}

// Returns the slot of the frame that is `ahead` behind the next one to be written.
static inline unsigned memif_client_slot(const struct memif_client *client, unsigned ahead)
{
	return (client->written + ahead) & (client->slots - 1);
}

static inline uint8_t *memif_client_buffer(const struct memif_client *client, unsigned slot)
{
	return client->out_buffers + slot * MEMIF_CLIENT_BUFFER;
}

// Ends the frame in the next slot. The server sees it after memif_client_publish().
static inline void memif_client_write(struct memif_client *client, unsigned length)
{
	client->out->slots[memif_client_slot(client, 0)].length = length;
	client->written++;
}

static inline void memif_client_publish(struct memif_client *client)
{
	atomic_store_explicit(&client->out->head, client->written, memory_order_release);
}

// The same for a server that may sleep.
void memif_client_publish_and_wake(struct memif_client *client);

// Returns the number of frames that have arrived.
static inline unsigned memif_client_arrived(const struct memif_client *client)
{
	return (uint16_t)(client->in->tail - client->read);
}

// Returns the next frame that has arrived. It is valid until memif_client_release().
static inline const uint8_t *memif_client_read(struct memif_client *client, unsigned *length)
{
	struct memif_client_slot *slot = &client->in->slots[client->read++ & (client->slots - 1)];
	*length = slot->length;
	slot->length = MEMIF_CLIENT_BUFFER;
	return client->memory + slot->offset;
}

static inline void memif_client_release(struct memif_client *client)
{
	atomic_store_explicit(
		&client->in->head, (uint16_t)(client->read + client->slots), memory_order_release);
}
