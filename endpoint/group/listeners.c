// SPDX-License-Identifier: BSD-3-Clause
// Makes the 32 bits of each frame by which members compare who hears them.
//
// They are a hash of the frame's number and of the roster's 256-bit hash. So two rosters that agree
// in one frame differ in the next.
#include "endpoint/group/private.h"

#include "lib/crypto/derive.h"

static void add(struct listeners *listeners, unsigned seat, const uint8_t *identity)
{
	uint8_t in[1 + GROUP_KEY_SIZE] = {(uint8_t)seat}, term[GROUP_KEY_SIZE];

	memcpy(in + 1, identity, GROUP_KEY_SIZE);
	group_derive("Blindrelay 2026-12 room roster", in, sizeof(in), term);
	DERIVE(listeners->hash, GROUP_KEY_SIZE, "Blindrelay 2027-01 room roster",
		{listeners->hash, GROUP_KEY_SIZE}, {term, sizeof(term)});
}

void listeners_review(struct group *g)
{
	g->listeners = (struct listeners){0};
	for (unsigned seat = 0; seat < ROOM_MEMBERS; seat++) {
		const struct member *m = g->members[seat];
		if (seat == g->seat)
			add(&g->listeners, seat, g->self.public_key);
		else if (m != NULL && m->standing == GROUP_IN)
			add(&g->listeners, seat, m->identity);
	}
}

uint32_t listeners_check(const struct listeners *listeners, uint32_t number)
{
	const uint8_t bytes[] = {(uint8_t)(number >> 24), (uint8_t)(number >> 16),
		(uint8_t)(number >> 8), (uint8_t)number};
	uint8_t check[sizeof(number)];
	struct blake3 hash;

	blake3_begin_keyed(&hash, listeners->hash);
	blake3_add(&hash, bytes, sizeof(bytes));
	blake3_finish(&hash, check, sizeof(check));
	return (uint32_t)check[0] << 24 | (uint32_t)check[1] << 16 | (uint32_t)check[2] << 8 |
	       check[3];
}
