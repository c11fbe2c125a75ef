// SPDX-License-Identifier: BSD-3-Clause
// Rings in shared memory that carry messages between relay-front and the dataplane. relay-front
// ("the front") is the daemon that accepts clients' TCP and TLS connections. Each worker (a packet
// thread of the dataplane) has one ring to the front and one from it. A ring has one producer and
// one consumer.
//
// The front connects to <run>/rings.sock, which accepts only the front's Unix user. The dataplane
// answers with a struct front_welcome and file descriptors. The rings live as long as this
// connection.
//
// Neither side trusts the other, and each stops using a corrupt ring. A compromised front can only
// drop or forge messages.
#pragma once

#include "dataplane/api/front_losses.h"
#include "lib/host/architecture.h"
#include "lib/net/address.h"

#include <sys/mman.h>

#include <assert.h>
#include <errno.h>
#include <stdatomic.h>
#include <stdint.h>
#include <string.h>
#include <unistd.h>

enum {
	FRONT_VERSION = 1,
	FRONT_RING = 1 << 20, // size of one ring, in bytes
	FRONT_ALIGN = 64,     // each message is padded to a multiple of this many bytes
	// The longest datagram from a client. A message to a client may be longer by TURN's
	// headers.
	FRONT_DATAGRAM_MAX = 9216,
	// Bytes of shared memory before the first ring, which is page-aligned. They hold the rings'
	// positions (struct front_ends).
	FRONT_ENDS = ARCHITECTURE_PAGE_MAX,
	// Bytes of shared memory for one worker. F_SEAL_SHRINK keeps the front from truncating it.
	FRONT_MEMORY = FRONT_ENDS + 2 * FRONT_RING,
	FRONT_WAYS = 3, // maximum number of TCP ports on which one front listens
	FRONT_WORKERS_MAX = 64,
	FRONT_THREADS_MAX = 64,
	// Bytes that a ring's consumer reads at once from the pipe that wakes it.
	FRONT_WAKE_BATCH = 64,
};

// The dataplane's answer to a relay-front process that has just connected. The first attached
// descriptor is the pipe that wakes the front. Two descriptors for each worker follow: its shared
// memory, and the pipe that wakes the worker.
struct front_welcome {
	uint32_t version;
	uint16_t workers; // number of workers; the front pins each connection to one of them
	// The front numbers its TCP listen ports from `ways` + 1 upwards. An old front and its
	// replacement get different values, so the dataplane can tell their clients apart.
	uint8_t ways;
	uint8_t threads; // FRONT_THREADS_MAX; relay-front of 0.5.0 reads it
};
static_assert(sizeof(struct front_welcome) == 8, "crosses a process boundary");

// A multi-threaded front sends this request to get separate rings for one more thread. The
// dataplane answers with a struct front_welcome and the descriptors of the new rings.
struct front_more {
	// The key of the hash that assigns clients to threads (front_thread). It is the same in all
	// requests.
	uint64_t key;
	uint32_t thread; // the thread's index, from 1; thread 0 gets its rings when it connects
	uint32_t reserved;
};
static_assert(sizeof(struct front_more) == 16, "crosses a process boundary");

enum front_kind : uint16_t {
	FRONT_DATAGRAM = 0,
	FRONT_CLOSED = 1, // to the worker: the client's connection has ended
	// To the worker, after a dataplane restart: this client is still connected, so keep its
	// TURN allocation. The worker soon deletes the allocations that the front does not confirm.
	FRONT_KEPT,
	FRONT_LOST,    // to the front: the answer to FRONT_KEPT if the client has no allocation
	FRONT_DROPPED, // to the worker, about once a second while a connection loses datagrams
};

// The header of a message in a ring. `length` bytes of payload follow.
struct front_message {
	struct net_address client;
	uint16_t client_port;
	// Which of the relay's listen IP addresses the client has connected to, counted from 0.
	uint8_t listen;
	// Which of the front's TCP listen ports the client has connected to. The ports are numbered
	// from front_welcome.ways + 1 upwards. 0 is reserved for UDP.
	uint8_t way;
	uint16_t length;
	enum front_kind kind; // the message's type
	// The message's direction decides which member is valid.
	union {
		// In a message to the front: how long the front may delay datagrams to batch them.
		uint32_t latency_us;
		// In a message to the worker: 1 if the client uses TCP without TLS.
		uint32_t is_plain;
	};
};
static_assert(sizeof(struct front_message) == 32, "crosses a process boundary");

enum front_direction { FRONT_TO_WORKER, FRONT_TO_CLIENT };

// The write and read positions of a ring, in shared memory. Both count bytes since the ring was
// made, and wrap around at 2^32.
struct front_ends {
	_Alignas(64) _Atomic uint32_t head; // write position; only the producer changes it
	_Alignas(64) _Atomic uint32_t tail; // read position; only the consumer changes it
	// 1 while the consumer sleeps; the producer clears the flag when it wakes the consumer.
	_Atomic uint32_t sleeping;
	// 1: if the dataplane exits, the front must keep its clients connected, because their TURN
	// allocations will survive. The dataplane sets the flag, and only in the ring from the
	// front to worker 0.
	_Atomic uint32_t keeps;
	// 1 + the worker's CPU. The dataplane sets it in each ring to a worker, before the welcome.
	_Atomic uint32_t worker_cpu;
};
static_assert(2 * sizeof(struct front_ends) <= FRONT_ENDS, "before the rings");
static_assert(FRONT_ENDS % ARCHITECTURE_PAGE_MAX == 0 && FRONT_RING % ARCHITECTURE_PAGE_MAX == 0,
	"each ring is mapped twice, so it consists of whole pages");

// The producer's or the consumer's private state of one ring. Each side keeps its own position
// here, where the other side cannot change it.
struct front_ring {
	struct front_ends *ends;
	uint8_t *bytes; // the ring's memory, mapped twice in a row so that no message wraps
	uint32_t own;   // this side's position: the head for a producer, the tail for a consumer
};

struct front_rings {
	void *memory; // one mapping of the positions and both rings; NULL: not mapped
	struct front_ring ring[2];
};

static inline uint32_t front_padded(uint32_t length)
{
	return ((uint32_t)sizeof(struct front_message) + length + FRONT_ALIGN - 1) &
	       ~(uint32_t)(FRONT_ALIGN - 1);
}

// Returns the worker that serves a client after a dataplane restart. `earlier` is the client's
// previous worker, and `workers` is the new number of workers. The client stays with `earlier` if
// that worker still exists.
static inline unsigned front_next_worker(unsigned earlier, unsigned workers, uint16_t client_port)
{
	// Drop the port's lowest bit. Linux prefers even source ports, which would leave half of
	// the workers unused.
	return earlier < workers ? earlier : workers > 1 ? client_port / 2u % workers : 0;
}

// Returns the index of the front's thread that serves this client. A keyed hash spreads clients
// evenly, whichever ports they choose.
static inline unsigned front_thread(
	uint64_t key, unsigned threads, const struct net_address *client, uint16_t port)
{
	uint64_t address[2];
	if (threads <= 1)
		return 0;
	memcpy(address, client->bytes, sizeof(address));
	const unsigned __int128 product = (unsigned __int128)(address[0] + key) *
					  (address[1] + port + (key << 32 | key >> 32));
	const uint64_t mixed = (uint64_t)(product >> 64) ^ (uint64_t)product;
	return (unsigned)((mixed >> 32 ^ (mixed & UINT32_MAX)) * threads >> 32);
}

// ---- mapping the rings into memory: once for each connection, by any thread ----

static inline void front_unmap(struct front_rings *rings)
{
	if (rings->memory)
		munmap(rings->memory, FRONT_ENDS + 4 * (size_t)FRONT_RING);
	*rings = (struct front_rings){0};
}

// Maps the rings. fd: shared memory of FRONT_MEMORY bytes. Returns 0 or a negative errno.
// Each ring is mapped twice in a row, so that no message is split at the ring's end.
static inline int front_map(int fd, struct front_rings *rings)
{
	const size_t all = FRONT_ENDS + 4 * (size_t)FRONT_RING;
	const int protection = PROT_READ | PROT_WRITE, flags = MAP_SHARED | MAP_FIXED;
	uint8_t *at = mmap(NULL, all, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	*rings = (struct front_rings){0};
	if (at == MAP_FAILED)
		return -errno;
	rings->memory = at;
	bool mapped = mmap(at, FRONT_ENDS, protection, flags, fd, 0) != MAP_FAILED;
	for (unsigned i = 0; mapped && i < 4; i++)
		mapped = mmap(at + FRONT_ENDS + i * (size_t)FRONT_RING, FRONT_RING, protection,
				 flags, fd, FRONT_ENDS + i / 2 * (off_t)FRONT_RING) != MAP_FAILED;
	if (!mapped) {
		int result = -errno;
		front_unmap(rings);
		return result;
	}
	for (unsigned i = 0; i < 2; i++) {
		rings->ring[i].ends = (struct front_ends *)(void *)at + i;
		rings->ring[i].bytes = at + FRONT_ENDS + i * 2 * (size_t)FRONT_RING;
	}
	return 0;
}

// ---- the producer ----

// Returns the free bytes of the ring, or 0 if the other side's position is invalid.
static inline uint32_t front_room(const struct front_ring *ring)
{
	uint32_t used = ring->own - atomic_load_explicit(&ring->ends->tail, memory_order_acquire);
	return used <= FRONT_RING ? FRONT_RING - used : 0;
}

// Returns where to write the next message's payload. The caller must first check that front_room
// returns at least front_padded(payload length).
static inline uint8_t *front_next(const struct front_ring *ring)
{
	return ring->bytes + ring->own % FRONT_RING + sizeof(struct front_message);
}

// Writes the header `message`, and makes the message visible to the consumer. The caller has
// already written the payload at front_next().
static inline void front_put(struct front_ring *ring, const struct front_message *message)
{
	memcpy(ring->bytes + ring->own % FRONT_RING, message, sizeof(*message));
	ring->own += front_padded(message->length);
	atomic_store_explicit(&ring->ends->head, ring->own, memory_order_release);
}

// Wakes the consumer if it sleeps. Call it after front_put. `pipe` is the non-blocking write end of
// the pipe that the consumer waits on. An eventfd would be unsafe: the other side could clear
// O_NONBLOCK on it, and so block this side.
static inline void front_ring_bell(struct front_ring *ring, int pipe)
{
	atomic_thread_fence(memory_order_seq_cst);
	if (atomic_load_explicit(&ring->ends->sleeping, memory_order_relaxed) &&
		atomic_exchange(&ring->ends->sleeping, 0) && write(pipe, "", 1) < 0) {
		// Ignore the error: a full pipe wakes the consumer anyway, and a closed pipe means
		// that the consumer is gone.
	}
}

// ---- the consumer ----

static inline bool front_empty(const struct front_ring *ring)
{
	return atomic_load_explicit(&ring->ends->head, memory_order_acquire) == ring->own;
}

// Copies the oldest message's header to *message and points *bytes at its payload, without removing
// the message. The producer can still change the payload. Returns 1 if there is a message, 0 if the
// ring is empty, or -EBADMSG if the ring is corrupt.
static inline int front_peek(
	const struct front_ring *ring, struct front_message *message, const uint8_t **bytes)
{
	uint32_t used = atomic_load_explicit(&ring->ends->head, memory_order_acquire) - ring->own;
	if (used == 0)
		return 0;
	if (used > FRONT_RING || used % FRONT_ALIGN != 0)
		return -EBADMSG;
	const uint8_t *at = ring->bytes + ring->own % FRONT_RING;
	memcpy(message, at, sizeof(*message));
	// Make the compiler use the copied header. It must not read the shared memory again.
	atomic_signal_fence(memory_order_seq_cst);
	*bytes = at + sizeof(*message);
	return front_padded(message->length) <= used ? 1 : -EBADMSG;
}

// Wipes the message that front_peek has returned, and frees its space.
static inline void front_release(struct front_ring *ring, const struct front_message *message)
{
	uint32_t size = front_padded(message->length);
	memset(ring->bytes + ring->own % FRONT_RING, 0, size);
	ring->own += size;
	atomic_store_explicit(&ring->ends->tail, ring->own, memory_order_release);
}

// Marks the consumer as asleep. The consumer must then check the ring once more before it sleeps,
// or it may miss a message.
static inline void front_announce_sleep(struct front_ring *ring)
{
	atomic_store(&ring->ends->sleeping, 1);
	atomic_thread_fence(memory_order_seq_cst);
}

// Marks the consumer as awake. Pass `rung` as true if the wake-up pipe is readable. This function
// then drains the pipe.
static inline void front_awake(struct front_ring *ring, int pipe, bool rung)
{
	char wakes[FRONT_WAKE_BATCH];
	atomic_store_explicit(&ring->ends->sleeping, 0, memory_order_relaxed);
	if (rung && read(pipe, wakes, sizeof(wakes)) < 0) {
		// Ignore the error: the pipe was already empty.
	}
}
