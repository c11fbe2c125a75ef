// SPDX-License-Identifier: BSD-3-Clause
// Forwarding between a site's machines: whom a worker asks, whom it believes, and what that may
// cost. This machine is 192.0.2.1, the others are .11 and .12, and the entrance is 192.0.2.100.
#include "lib/wire/site_datagram.h"
#include "tests/unit/fixtures/voice_frames.h"

static const char *const machines[] = {"192.0.2.11", "192.0.2.12"};
static const char entrance[] = "192.0.2.100";
static const uint8_t allocate[20] = {0, 3, 0, 0, 0x21, 0x12, 0xA4, 0x42};
static const uint8_t refresh[20] = {0, 4, 0, 0, 0x21, 0x12, 0xA4, 0x42};

static int site_open(void **state)
{
	(void)state;
	world_open();
	struct node_addresses *a = &world.addresses;
	a->listen[a->listen_count++] = address(entrance);
	a->shared_count = a->entrance_count = 1;
	a->site = (struct site_machines){.clients = site_clients_create(2, tsc_hz()), // one bucket
		.of_family = {3, 0},
		.list = {address(machines[0]), address(machines[1])}};
	return a->site.clients != nullptr ? 0 : -1;
}

static int site_close(void **state)
{
	(void)state;
	site_clients_free(world.addresses.site.clients);
	world_close();
	return 0;
}

static struct frame at_entrance(struct frame f)
{
	f.destination = endpoint(entrance, 3478);
	return f;
}

// Runs a frame, and returns the number of frames that come out.
static unsigned sent_for(struct frame f)
{
	world_clear();
	run(&f);
	return world.frame_count;
}

// Returns the header of a frame that has gone to the machine.
static struct site_datagram sent_to(unsigned index, unsigned machine)
{
	const struct seen seen = seen_at(index);
	const struct net_endpoint to = endpoint(machines[machine], 3478);
	struct site_datagram header = {};
	assert_endpoint(&seen.destination, &to);
	assert_int_equal(seen.checksum, SEEN_RIGHT);
	assert_int_equal(site_datagram_parse(seen.payload, seen.h.payload_length, &header), 0);
	return header;
}

// Returns a machine's datagram. inner: nullptr for a claim.
static struct frame from_machine(
	unsigned machine, struct site_datagram header, const struct frame *inner)
{
	static uint8_t bytes[2048];
	struct frame f = from_client(0, bytes, SITE_DATAGRAM_HEADER);
	f.source = endpoint(machines[machine], 3481);
	site_datagram_write(bytes, header);
	if (inner != nullptr) {
		struct rte_mbuf *mbuf = frame_make(inner);
		const char *ip = rte_pktmbuf_adj(mbuf, HEADERS_ETHERNET_LENGTH);
		memcpy(bytes + f.length, ip, mbuf->data_len);
		f.length = (uint16_t)(f.length + mbuf->data_len);
		rte_pktmbuf_free(mbuf);
	}
	return f;
}

// Lets machine 1 claim the client, and returns the tag.
static uint64_t claim_client(void)
{
	assert_int_equal(sent_for(at_entrance(channel_data(0))), 2);
	assert_int_equal(sent_to(1, 0).kind, SITE_QUESTION);
	const uint64_t tag = sent_to(0, 1).tag;
	assert_int_equal(
		sent_for(from_machine(1, (struct site_datagram){SITE_CLAIM, tag}, nullptr)), 0);
	return tag;
}

static void install_call(uint16_t worker)
{
	struct api_allocation_install a = allocation_for(0, 1);
	a.server = endpoint(entrance, 3478);
	a.worker = worker;
	assert_int_equal(install(worker, API_ALLOCATION_INSTALL, &a, sizeof(a)), 0);
	assert_int_equal(install_channel(worker, 1, 0x4001, world_peer[0], 5000), 0);
}

static void a_claim_ends_the_search_until_it_expires(void **state)
{
	(void)state;
	claim_client();
	assert_int_equal(sent_for(at_entrance(from_client(0, refresh, sizeof(refresh)))), 1);
	assert_int_equal(sent_to(0, 1).kind, SITE_PACKET);
	assert_int_equal(world.punt_count, 0);
	world.now += seconds(6);
	assert_int_equal(sent_for(at_entrance(channel_data(0))), 1);
	assert_int_equal(sent_to(0, 1).kind, SITE_QUESTION);
	world.now += seconds(5);
	assert_int_equal(sent_for(at_entrance(channel_data(0))), 2);
}

static void own_addresses_and_new_clients_stay_here(void **state)
{
	(void)state;
	assert_int_equal(sent_for(channel_data(0)), 0);
	assert_dropped(no_allocation);
	assert_int_equal(sent_for(at_entrance(from_client(0, allocate, sizeof(allocate)))), 0);
	assert_int_equal(world.punt_count, 1);
}

static void a_dead_machines_client_costs_a_search_a_second(void **state)
{
	(void)state;
	unsigned searches = 0;
	for (unsigned i = 0; i < 30 * 50; i++, world.now += seconds(1) / 50)
		searches += sent_for(at_entrance(channel_data(0))) / 2;
	assert_in_range(searches, 30, 40);
}

static void a_flood_is_limited_and_spares_a_claimed_client(void **state)
{
	(void)state;
	unsigned searches = 0;
	claim_client();
	for (uint16_t port = 1; port <= 2 * GUARD_PUNTS; port++) {
		struct frame f = at_entrance(channel_data(0));
		f.source.port = port;
		searches += sent_for(f) / 2;
	}
	assert_in_range(searches, GUARD_PUNTS / 2, GUARD_PUNTS + GUARD_PUNTS / 10);
	assert_int_equal(sent_for(at_entrance(channel_data(0))), 1);
	assert_int_equal(sent_to(0, 1).kind, SITE_PACKET);
}

static void a_full_machine_sends_both_allocates_to_one_machine(void **state)
{
	(void)state;
	const struct frame f = at_entrance(from_client(0, allocate, sizeof(allocate)));
	for (uint32_t overflow = 2; overflow <= 2; overflow--) {
		world.addresses.site.overflow = overflow;
		assert_int_equal(sent_for(f), 1);
		assert_int_equal(sent_to(0, 1).kind, SITE_PACKET);
	}
	// Forwarded once, it stays.
	world.addresses.site.overflow = 3;
	assert_int_equal(sent_for(from_machine(0, (struct site_datagram){SITE_PACKET, 7}, &f)), 0);
	assert_int_equal(world.punt_count, 1);
}

static void only_the_owner_relays_and_claims(void **state)
{
	(void)state;
	const struct frame inner = at_entrance(channel_data(0));
	const struct frame f = from_machine(1, (struct site_datagram){SITE_QUESTION, 7}, &inner);
	assert_int_equal(sent_for(f), 0);
	assert_dropped(no_allocation);
	install_call(0);
	assert_int_equal(sent_for(f), 2);
	assert_int_equal(sent_to(0, 1).kind, SITE_CLAIM);
	assert_int_equal(sent_to(0, 1).tag, 7);
	assert_memory_equal(seen_at(1).payload, voice, sizeof(voice));
	assert_int_equal(seen_at(1).checksum, SEEN_RIGHT);
	// Another worker claims, too, and hands the packet over.
	world_clear();
	run_on(1, frame_make(&f));
	assert_int_equal(sent_to(0, 1).kind, SITE_CLAIM);
	assert_int_equal(world.handed_count, 1);
	pipeline_handed(&world.workers[world.handed_to], world.handed, 1, world.now);
	assert_memory_equal(seen_at(1).payload, voice, sizeof(voice));
}

static void assert_refused(struct frame f)
{
	sent_for(f);
	assert_int_equal(world.punt_count, 0);
	assert_dropped(site_refused);
}

static void strangers_and_relayed_ports_are_not_believed(void **state)
{
	(void)state;
	const struct site_datagram header = {SITE_PACKET, 7};
	struct frame inner = at_entrance(from_client(0, allocate, sizeof(allocate)));
	struct frame f = from_machine(0, header, &inner);
	f.source.port = WORLD_RELAY_PORT;
	assert_refused(f);
	f.source = endpoint("192.0.2.13", 3478);
	assert_refused(f);
	// The relay's own addresses have the rights of its probe.
	inner.source = endpoint(world_server[0], 40000);
	assert_refused(from_machine(0, header, &inner));
	inner = from_client(0, allocate, sizeof(allocate));
	assert_refused(from_machine(0, header, &inner));
	inner = at_entrance(from_machine(1, header, &inner));
	assert_refused(from_machine(0, header, &inner));
}

static void each_shortened_or_damaged_datagram_ends_somewhere(void **state)
{
	(void)state;
	const struct frame inner = at_entrance(channel_data(0));
	const struct site_datagram header = {SITE_PACKET, 7};
	install_call(0);
	struct frame f = from_machine(0, header, &inner);
	while (--f.length >= 4)
		assert_refused(f);
	for (unsigned bit = 0; bit < 8 * (SITE_DATAGRAM_HEADER + 32); bit++) {
		f = from_machine(0, header, &inner);
		((uint8_t *)(uintptr_t)f.payload)[bit / 8] ^= (uint8_t)(1u << bit % 8);
		assert_in_range(sent_for(f) + world.dropped, 1, 1);
	}
}

static void the_sweep_leaves_no_trace_of_a_client(void **state)
{
	(void)state;
	struct site_clients *table = world.addresses.site.clients;
	const uint64_t tag = claim_client();
	const uint32_t then = ticks_of(world.now);
	for (unsigned second = 1; second <= 15; second++) {
		site_clients_sweep(table, ticks_of(world.now + seconds(second)));
		// A look at the earlier time finds an entry as long as it is in memory.
		if (second < 10 || second == 15)
			assert_int_equal(
				site_clients_machine(table, tag, then), second < 10 ? 1 : -1);
	}
}

#define IN_SITE(test) cmocka_unit_test_setup_teardown(test, site_open, site_close)

int main(void)
{
	const struct CMUnitTest tests[] = {
		IN_SITE(a_claim_ends_the_search_until_it_expires),
		IN_SITE(own_addresses_and_new_clients_stay_here),
		IN_SITE(a_dead_machines_client_costs_a_search_a_second),
		IN_SITE(a_flood_is_limited_and_spares_a_claimed_client),
		IN_SITE(a_full_machine_sends_both_allocates_to_one_machine),
		IN_SITE(only_the_owner_relays_and_claims),
		IN_SITE(strangers_and_relayed_ports_are_not_believed),
		IN_SITE(each_shortened_or_damaged_datagram_ends_somewhere),
		IN_SITE(the_sweep_leaves_no_trace_of_a_client),
	};
	return cmocka_run_group_tests(tests, world_setup, nullptr);
}
