// SPDX-License-Identifier: BSD-3-Clause
// Memory that a hijacked front has written, read as the worker reads it. Held: whatever stands
// there, a message lies inside of the ring, the reader never takes more than there is, and it ends.
//
// topic: front
#include "dataplane/api/front.h"

#include <stdlib.h>

static void require(bool condition)
{
	if (!condition)
		abort();
}

static struct front_rings rings;
static volatile uint8_t sum;

static void open_rings(void)
{
	int fd = memfd_create("ring", 0);
	require(fd >= 0 && ftruncate(fd, FRONT_MEMORY) == 0 && front_map(fd, &rings) == 0);
	close(fd);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct front_message message;
	const uint8_t *bytes;
	uint32_t head[2];
	if (!rings.memory)
		open_rings();
	if (size < sizeof(head))
		return 0;
	memcpy(head, data, sizeof(head));
	data += sizeof(head);
	size = size - sizeof(head) < FRONT_RING ? size - sizeof(head) : FRONT_RING;
	// Where the worker is by now, and what the front says of itself.
	struct front_ring ring = rings.ring[FRONT_TO_WORKER];
	ring.own = head[0] & ~(uint32_t)(FRONT_ALIGN - 1);
	memcpy(ring.bytes + ring.own % FRONT_RING, data, size);
	atomic_store(
		&ring.ends->head, head[1] % 4 ? ring.own + head[1] % (2 * FRONT_RING) : head[1]);
	uint32_t left = atomic_load(&ring.ends->head) - ring.own;
	int found;
	while ((found = front_peek(&ring, &message, &bytes)) > 0) {
		require(bytes >= ring.bytes &&
			bytes + message.length <= ring.bytes + 2 * FRONT_RING);
		for (unsigned i = 0; i < message.length; i += 64)
			sum = (uint8_t)(sum + bytes[i]);
		require(front_padded(message.length) <= left);
		left -= front_padded(message.length);
		front_release(&ring, &message);
	}
	require(found == 0 ? left == 0 : found == -EBADMSG);
	// A tail that is none leaves no room.
	atomic_store(&ring.ends->tail, head[1]);
	require(front_room(&ring) <= FRONT_RING);
	memset(ring.bytes + ring.own % FRONT_RING, 0, size);
	return 0;
}
