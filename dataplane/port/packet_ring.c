// SPDX-License-Identifier: BSD-3-Clause
// See packet_ring.h.

#include "dataplane/port/packet_ring.h"

#include "dataplane/port/descriptors.h"

#include <linux/if_packet.h>

#include <errno.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/socket.h>

enum {
	FRAMES_LEAST = 128,
	FRAMES_USUAL = 1024,
	RING_BYTES = 8 << 20,
	LOOKS = 4 *
		PACKET_RING_BATCH, // in one call, so that a walk over clean rings takes 32 calls
	HEADERS_AHEAD = 4,
	LINE = 64,
};

// Tells if the process may lock so many further bytes. It tries that, because CAP_IPC_LOCK does not
// count in a user namespace.
static bool may_lock(size_t size)
{
	void *probe = mmap(NULL, size, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_LOCKED, -1, 0);
	return probe != MAP_FAILED && munmap(probe, size) == 0;
}

uint32_t packet_ring_frames(uint32_t frame_size, unsigned queues)
{
	uint32_t frames = FRAMES_USUAL;
	struct rlimit limit = {0};
	getrlimit(RLIMIT_MEMLOCK, &limit);
	if (limit.rlim_cur == RLIM_INFINITY || may_lock(limit.rlim_cur + RING_BYTES)) {
		while (2 * frames * frame_size <= RING_BYTES)
			frames *= 2;
		return frames;
	}
	// The driver locks its rings, and a container may lock only 8 MiB by default.
	for (; frames >= FRAMES_LEAST; frames /= 2)
		if (may_lock((size_t)2 * queues * frames * frame_size))
			return frames;
	return 0;
}

int packet_ring_find(struct packet_ring *ring, int socket, uint32_t frame_size)
{
	size_t length;
	memset(ring, 0, sizeof(*ring));
	uint8_t *mapping = descriptors_mapping(socket, 0, &length);
	if (!mapping || length < 2 * (size_t)FRAMES_LEAST * frame_size)
		return -ENOENT;
	const uint32_t frames = (uint32_t)(length / 2 / frame_size);
	ring->receive = mapping;
	ring->transmit = mapping + (size_t)frames * frame_size;
	ring->frame_size = frame_size;
	ring->frames = frames;
	ring->looked_at = 2 * frames;
	return 0;
}

static struct tpacket2_hdr *frame(const struct packet_ring *ring, uint8_t *base, uint32_t index)
{
	return (struct tpacket2_hdr *)(void *)(base + (size_t)(index & (ring->frames - 1)) *
							      ring->frame_size);
}

static bool holds_packet(const struct tpacket2_hdr *header)
{
	return __atomic_load_n(&header->tp_status, __ATOMIC_ACQUIRE) & TP_STATUS_USER;
}

unsigned packet_ring_prefetch(const struct packet_ring *ring, unsigned most)
{
	for (uint32_t i = ring->taken; i != ring->taken + most; i++) {
		const struct tpacket2_hdr *header = frame(ring, ring->receive, i);
		if (!holds_packet(header))
			return i - ring->taken;
		__builtin_prefetch(frame(ring, ring->receive, i + HEADERS_AHEAD));
		for (unsigned at = LINE; at < header->tp_mac + header->tp_snaplen; at += LINE)
			__builtin_prefetch((const uint8_t *)header + at, 0, 2);
	}
	return most;
}

unsigned packet_ring_count_drops(int socket)
{
	struct tpacket_stats stats;
	socklen_t size = sizeof(stats);
	return getsockopt(socket, SOL_PACKET, PACKET_STATISTICS, &stats, &size) ? 0
										: stats.tp_drops;
}

void packet_ring_begin(struct packet_ring *ring)
{
	uint32_t waiting = 0;
	if (!ring->receive)
		return;
	while (waiting < ring->frames &&
		holds_packet(frame(ring, ring->receive, ring->taken + waiting)))
		waiting++;
	ring->newest = ring->taken + waiting - 1;
	ring->looked_at = 0;
}

bool packet_ring_is_wiping(const struct packet_ring *ring)
{
	return ring->receive && ring->looked_at < 2 * ring->frames;
}

// A length of 0 marks a wiped frame.
static unsigned wipe(const struct packet_ring *ring, struct tpacket2_hdr *header)
{
	if (header->tp_status != TP_STATUS_KERNEL || header->tp_len == 0)
		return 0;
	explicit_bzero(header + 1, ring->frame_size - sizeof(*header));
	header->tp_len = 0;
	return 1;
}

unsigned packet_ring_launder(struct packet_ring *ring, bool silent)
{
	unsigned wiped = 0;
	for (unsigned i = 0; i < LOOKS && wiped < PACKET_RING_BATCH && packet_ring_is_wiping(ring);
		i++) {
		uint32_t step = ring->looked_at++;
		if (step >= ring->frames)
			wiped += wipe(ring, frame(ring, ring->transmit, step));
		// From the newest backwards: those that come next are looked at last.
		else if (silent || step < ring->frames - PACKET_RING_DISTANCE)
			wiped += wipe(ring,
				frame(ring, ring->receive, ring->newest + ring->frames - step));
	}
	return wiped;
}
