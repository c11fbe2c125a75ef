// SPDX-License-Identifier: BSD-3-Clause
// Open routers: they take what comes from outside and is for nobody inside for their own, and keep
// that port from that remote. So whoever is knocked at before he has sent anything cannot answer
// from where he was expected, and the usual checks, which knock first, spoil the very ports that
// they are after. The search finds a way through them between all kinds of NATs.
#include "tests/sim/punch_world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

enum { CONE, SEQUENTIAL, BY_ADDRESS, BLOCK, ANY, KINDS, LATE_MS = 300, LIMIT_MS = 40000 };

static const char *const names[KINDS] = {
	"one port", "sequence", "one for each address", "512 ports", "all ports"};

static struct nat_behaviour nat_of(unsigned kind, bool open)
{
	static const enum nat_allocation allocations[KINDS] = {
		NAT_PRESERVE, NAT_SEQUENTIAL, NAT_SEQUENTIAL, NAT_BLOCKS, NAT_RANDOM};
	struct nat_behaviour is = {
		.mapping = NAT_ADDRESS_AND_PORT_DEPENDENT,
		.filtering = NAT_ADDRESS_AND_PORT_DEPENDENT,
		.allocation = allocations[kind],
		.sessions = 65536,
		.poison = open,
		.reuse = kind == BLOCK,
	};
	if (kind == CONE)
		is.mapping = NAT_ENDPOINT_INDEPENDENT;
	if (kind == BY_ADDRESS)
		is.mapping = NAT_ADDRESS_DEPENDENT;
	return is;
}

static struct punch_world w;

// open: bits of the ends with such a router; first: who hears where the other one is LATE_MS before
// that one does, and knocks.
static void search(const unsigned kinds[2], unsigned open, unsigned first, unsigned routers)
{
	const struct nat_behaviour nats[] = {
		nat_of(kinds[0], open & 1), nat_of(kinds[1], open & 2)};
	struct punch_world_setup setup = {.seed = 1 + open};
	for (unsigned i = 0; i < 2; i++)
		setup.ends[i] = (struct punch_world_end){
			.nat = &nats[i], .delay_ms = 25, .routers = routers};
	setup.ends[first].late_ms = LATE_MS;
	punch_world_begin(&w, &setup);
	bool found = punch_world_search(&w, LIMIT_MS);
	bool spoiled =
		(open & 2U >> first) == 0 || nat_counted(w.sides[!first].nat, NAT_DROP_ROUTER) > 0;
	punch_world_end(&w);
	if (!found || !spoiled || w.broken[0] != 0)
		fail_msg("%s x %s, open %u, end %u first: %s %s", names[kinds[0]], names[kinds[1]],
			open, first, found ? "found" : "not found",
			spoiled ? w.broken : "without a port that was spoiled");
}

static void between_all_kinds(void **state)
{
	(void)state;
	for (unsigned a = 0; a < KINDS; a++)
		for (unsigned b = 0; b < KINDS; b++) {
			uint64_t sum = 0, worst = 0;
			// It is not possible (punch.h).
			if ((a == ANY && b != CONE) || (b == ANY && a != CONE))
				continue;
			for (unsigned i = 0; i < 6; i++) {
				search((unsigned[]){a, b}, 1 + i / 2, i % 2, 1);
				uint64_t ms = w.sides[0].found_ms - w.begun_ms;
				sum += ms;
				worst = ms > worst ? ms : worst;
			}
			printf("%-20s x %-20s mean %5llu ms, worst %5llu\n", names[a], names[b],
				(unsigned long long)sum / 6, (unsigned long long)worst);
		}
}

// How far a datagram has to go to open our NATs, and not further, is a guess.
static void behind_two_routers(void **state)
{
	(void)state;
	for (unsigned b = 0; b < ANY; b++)
		search((unsigned[]){CONE, b}, 3, 0, 2);
}

// Both have one port, and no check gets through: that is for FRESH_PORT alone.
static void fresh_ports(void **state)
{
	(void)state;
	for (unsigned first = 0; first < 2; first++) {
		search((unsigned[]){CONE, CONE}, 3, first, 1);
		assert_int_equal(w.sides[0].method, PUNCH_FRESH_PORT);
		assert_int_not_equal(w.sides[0].found_base, 0);
		assert_int_not_equal(w.sides[1].found_base, 0);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(between_all_kinds),
		cmocka_unit_test(behind_two_routers),
		cmocka_unit_test(fresh_ports),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
