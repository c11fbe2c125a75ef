// SPDX-License-Identifier: BSD-3-Clause
// Bandwidth limits and the sums of tenants on a virtual clock, for each kind of TURN data.
#define WORLD_WORKERS 16
#include "dataplane/table/meters.h"
#include "tests/unit/fixtures/relay_world.h"

enum {
	RATE = 1000000,
	SIZE = 972,
	EACH_SECOND = RATE / 8 / (SIZE + METER_HEADERS),
	ACME = 7,
	OTHER = 8
};

static struct meter_limits limits;
static unsigned workers = 2; // that have calls

// An allocation with a channel to the peer's port 5000, and none to higher ones. Its id chooses the
// worker.
struct call {
	unsigned id, tenant, family;
	bool by_indication;
	enum api_direction direction;
	unsigned every_ms, size;
	unsigned relayed; // packets
};

static void open_calls(const struct call *calls, unsigned count)
{
	world_open();
	memset(&limits, 0, sizeof(limits));
	limits.on = true;
	for (unsigned w = 0; w < WORLD_WORKERS; w++)
		world.workers[w].limits = &limits;
	for (const struct call *call = calls; call < calls + count; call++) {
		struct api_allocation_install a = allocation_for(call->family, call->id);
		a.worker = (uint16_t)(call->id % workers);
		a.client.port = (uint16_t)(40000 + call->id);
		a.flags = (uint16_t)(call->tenant << API_TENANT_SHIFT);
		assert_int_equal(install(a.worker, API_ALLOCATION_INSTALL, &a, sizeof(a)), 0);
		assert_int_equal(
			install_channel(a.worker, call->id, 0x4001, world_peer[call->family], 5000),
			0);
	}
}

static void send_burst(struct call *call, uint16_t count)
{
	static const uint8_t data[SIZE];
	uint8_t message[SIZE + 100] = {0};
	struct frame f = {.source = endpoint(world_peer[call->family],
				  call->by_indication ? (uint16_t)(5001 + call->relayed) : 5000),
		.destination = relayed_of_id(call->family, call->id),
		.payload = message,
		.length = (uint16_t)call->size};

	if (call->direction == API_TO_PEER) {
		if (call->by_indication) {
			struct stun_builder b = stun_begin(
				message, sizeof(message), STUN_SEND, STUN_INDICATION, data);
			stun_add_xor_address(&b, STUN_XOR_PEER_ADDRESS, &f.source);
			stun_add(&b, STUN_DATA_ATTRIBUTE, data, f.length);
			f.length = (uint16_t)stun_finish(&b);
		} else {
			channel_data_write_header(message, 0x4001, f.length);
			f.length += CHANNEL_DATA_HEADER_LENGTH;
		}
		f.source = endpoint(world_client[call->family], (uint16_t)(40000 + call->id));
		f.destination = endpoint(world_server[call->family], 3478);
	}
	world.frame_count = 0;
	struct rte_mbuf *mbufs[BURST_MAX];
	for (unsigned i = 0; i < count; i++)
		mbufs[i] = frame_make(&f);
	pipeline_run(&world.workers[call->id % workers], 0, mbufs, count, world.now);
	call->relayed += world.frame_count;
}

static void send_one(struct call *call)
{
	send_burst(call, 1);
}

// Sends for three seconds. A full bucket makes that four seconds' worth.
static void offer(struct call *calls, unsigned count)
{
	for (unsigned ms = 0; ms < 3000; ms++, world.now += seconds(1) / 1000)
		for (unsigned i = 0; i < count; i++)
			if (ms % calls[i].every_ms == 0)
				send_one(&calls[i]);
}

static void assert_limited(unsigned packets)
{
	assert_in_range(packets, 4 * EACH_SECOND - 2, 4 * EACH_SECOND + 4);
}

// Counts the reserve, too, which heavy flows leave in a shared bucket.
static void assert_shared(unsigned packets, const struct meter_limit *limit)
{
	const uint64_t reserve = world.now + seconds(1) - limit->full_at[0];
	assert_in_range(reserve, 0, seconds(1) / 5);
	assert_limited(packets + (unsigned)(reserve * EACH_SECOND / seconds(1)));
}

static struct api_tenant_sums sums_of(unsigned tenant)
{
	struct api_tenant_sums sums = {0};
	for (unsigned w = 0; w < WORLD_WORKERS; w++)
		mappings_add_tenant_sums(world.workers[w].mappings, tenant, &sums);
	return sums;
}

static void an_allocation_gets_its_rate_and_its_neighbour_all(void **state)
{
	(void)state;
	for (unsigned kind = 0; kind < 8; kind++) {
		const enum api_direction direction = (enum api_direction)(kind >> 2);
		struct call calls[] = {{2, ACME, kind & 1, kind & 2, direction, 1, SIZE, 0},
			{4, OTHER, 0, false, direction, 10, SIZE, 0},
			{2, ACME, kind & 1, false, !direction, 10, SIZE, 0}};
		open_calls(calls, 2);
		meter_limit_set(&limits.allocation, RATE, seconds(1));
		offer(calls, 3);
		assert_limited(calls[0].relayed);
		assert_int_equal(calls[1].relayed, 300);
		assert_int_equal(calls[2].relayed, 300);
		assert_int_equal(sums_of(ACME).bytes[direction], calls[0].relayed * SIZE);
		assert_int_equal(sums_of(ACME).dropped, 3000 - calls[0].relayed);
		const struct stats *stats = &world.workers[0].stats;
		assert_int_equal(stats->drop[DROP_allocation_bandwidth], 3000 - calls[0].relayed);
		assert_int_equal(stats->event[EVENT_relayed_to_peer_packets] +
					 stats->event[EVENT_relayed_to_client_packets],
			calls[0].relayed + 600);
		world_close();
	}
}

static void workers_share_the_rate_of_a_tenant(void **state)
{
	(void)state;
	struct call calls[] = {{.id = 1, .tenant = ACME, .every_ms = 1, .size = SIZE},
		{.id = 2, .tenant = ACME, .every_ms = 3, .size = SIZE},
		{.id = 3, .tenant = OTHER, .every_ms = 1, .size = SIZE}};
	open_calls(calls, 3);
	meter_limit_set(&limits.tenants[ACME], RATE, seconds(1));
	offer(calls, 3);
	assert_shared(calls[0].relayed + calls[1].relayed, &limits.tenants[ACME]);
	assert_int_equal(calls[2].relayed, 3000);
	assert_int_equal(
		world.workers[1].stats.drop[DROP_tenant_bandwidth], 3000 - calls[0].relayed);
	world_close();
}

static void the_relay_limits_all_but_its_probe(void **state)
{
	(void)state;
	struct call calls[] = {{.id = 1, .tenant = ACME, .every_ms = 1, .size = SIZE},
		{.id = 2, .every_ms = 1, .size = SIZE},
		{.id = 3, .tenant = API_TENANT_PROBE, .every_ms = 100}};
	open_calls(calls, 3);
	meter_limit_set(&limits.relay, RATE, seconds(1));
	offer(calls, 3);
	assert_shared(calls[0].relayed + calls[1].relayed, &limits.relay);
	assert_int_equal(calls[2].relayed, 30);
	world_close();
}

static void empty_packets_cost_their_headers(void **state)
{
	(void)state;
	struct call call = {.id = 1, .every_ms = 1};
	open_calls(&call, 1);
	meter_limit_set(&limits.allocation, (uint64_t)EACH_SECOND * METER_HEADERS * 8, seconds(1));
	offer(&call, 1);
	assert_limited(call.relayed);

	// A pause fills the bucket, and no more.
	world.now += seconds(60);
	call.relayed = 0;
	offer(&call, 1);
	assert_limited(call.relayed);

	const struct api_allocation_change end = {.allocation_id = 1, .worker = 1};
	static const struct allocation_meter wiped;
	assert_int_equal(install(1, API_ALLOCATION_REMOVE, &end, sizeof(end)), 0);
	assert_memory_equal(world.workers[1].mappings->meters->allocations, &wiped, sizeof(wiped));
	world_close();
}

static void workers_and_directions_share_the_rate_of_the_node(void **state)
{
	(void)state;
	const unsigned size = SIZE - HEADERS_ETHERNET_LENGTH;
	struct call calls[] = {{.id = 1, .every_ms = 1, .size = size - CHANNEL_DATA_HEADER_LENGTH},
		{.id = 2,
			.direction = API_TO_PEER,
			.by_indication = true,
			.every_ms = 1,
			.size = size}};
	open_calls(calls, 2);
	limits.on = false;
	meter_limit_set(&limits.node, RATE, seconds(1));
	offer(calls, 2);
	const unsigned relayed = calls[0].relayed + calls[1].relayed;
	assert_shared(relayed, &limits.node);
	assert_int_equal(world.workers[0].stats.drop[DROP_node_bandwidth] +
				 world.workers[1].stats.drop[DROP_node_bandwidth],
		6000 - relayed);
	world_close();
}

static void a_tenant_is_not_billed_for_what_the_node_drops(void **state)
{
	(void)state;
	struct call call = {.id = 1,
		.tenant = ACME,
		.direction = API_TO_PEER,
		.every_ms = 1,
		.size = SIZE - HEADERS_ETHERNET_LENGTH};
	open_calls(&call, 1);
	meter_limit_set(&limits.node, RATE, seconds(1));
	offer(&call, 1);
	assert_shared(call.relayed, &limits.node);
	assert_int_equal(sums_of(ACME).bytes[API_TO_PEER], call.relayed * call.size);
	assert_int_equal(sums_of(ACME).dropped, 3000 - call.relayed);
	world_close();
}

static void answers_have_priority_in_a_quarter_of_the_rate(void **state)
{
	static const uint8_t payload[SIZE];
	(void)state;
	for (unsigned every_ms = 1; every_ms <= 100; every_ms *= 100) {
		struct call call = {
			.id = 2, .direction = API_TO_PEER, .size = SIZE - HEADERS_ETHERNET_LENGTH};
		const struct api_packet_send answer = {.source = endpoint(world_server[0], 3478),
			.destination = endpoint(world_client[0], 40000),
			.length = (uint16_t)call.size};
		unsigned answers = 0;
		open_calls(&call, 1);
		meter_limit_set(&limits.node, RATE, seconds(1));
		for (unsigned ms = 0; ms < 3000; ms++, world.now += seconds(1) / 1000) {
			send_one(&call);
			world.frame_count = 0;
			if (ms % every_ms == 0)
				assert_int_equal(pipeline_send(&world.workers[0], &answer, payload,
							 world.now),
					0);
			answers += world.frame_count;
		}
		assert_shared(call.relayed + answers, &limits.node);
		if (every_ms == 100)
			assert_int_equal(answers, 30);
		else // they also share the upper half of the full bucket
			assert_in_range(answers, EACH_SECOND, EACH_SECOND * 5 / 3);
		world_close();
	}
}

static void downloads_get_what_calls_leave(void **state)
{
	(void)state;
	struct call call = {
		.id = 2, .direction = API_TO_PEER, .size = SIZE - HEADERS_ETHERNET_LENGTH};
	uint64_t spare = 0, downloaded = 0;
	open_calls(&call, 1);
	meter_limit_set(&limits.node, RATE, seconds(1));
	for (unsigned ms = 0; ms < 3750; ms += 10, world.now += seconds(1) / 100) {
		send_one(&call);
		spare = meter_limit_charge_share(&limits.node, spare, world.now, seconds(1));
		downloaded += spare;
	}
	assert_int_equal(call.relayed, 375);
	assert_limited(call.relayed + (unsigned)(downloaded / 1000));
	assert_int_equal(
		meter_limit_charge_share(&limits.node, UINT64_MAX, world.now, seconds(1)), 0);
	send_one(&call);
	assert_int_equal(call.relayed, 376);
	world_close();
}

enum { CROWD_RATE = 20 * RATE, FLOODS = WORLD_WORKERS, CROWD = 2 * FLOODS };

// Gives each worker a flood and a voice call. Floods come in bursts, and indications use a new port
// each time.
static void check_crowd(struct meter_limit *limit, bool is_billed, enum api_direction direction)
{
	struct call calls[CROWD];
	uint64_t bytes = 0;
	for (unsigned i = 0; i < CROWD; i++)
		calls[i] = (struct call){
			i + 1, ACME, i & 1, i & 2, direction, 20, i < FLOODS ? SIZE : 160, 0};
	workers = WORLD_WORKERS;
	open_calls(calls, CROWD);
	limits.on = is_billed;
	meter_limit_set(limit, CROWD_RATE, seconds(1));
	for (unsigned ms = 0; ms < 3000; ms++, world.now += seconds(1) / 1000)
		for (unsigned i = ms % 20; i < CROWD; i += 20)
			send_burst(&calls[i], (uint16_t)(i < FLOODS ? 8 + i : 1));
	for (unsigned i = 0; i < CROWD; i++)
		bytes += (uint64_t)calls[i].relayed * calls[i].size;
	for (unsigned i = 0; i < FLOODS; i++) {
		assert_int_equal(calls[FLOODS + i].relayed, 150);
		assert_in_range(
			calls[i].relayed, calls[0].relayed * 2 / 3, calls[0].relayed * 3 / 2);
	}
	assert_in_range(bytes, CROWD_RATE / 8 * 34 / 10, CROWD_RATE / 8 * 4);
	assert_int_equal(sums_of(ACME).bytes[direction], is_billed ? bytes : 0);
	workers = 2;
	world_close();
}

static void voice_loses_nothing_beside_floods(void **state)
{
	(void)state;
	for (enum api_direction direction = 0; direction < API_DIRECTIONS; direction++) {
		check_crowd(&limits.tenants[ACME], true, direction);
		check_crowd(&limits.relay, true, direction);
		check_crowd(&limits.node, true, direction);
		check_crowd(&limits.node, false, direction);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_allocation_gets_its_rate_and_its_neighbour_all),
		cmocka_unit_test(workers_share_the_rate_of_a_tenant),
		cmocka_unit_test(the_relay_limits_all_but_its_probe),
		cmocka_unit_test(empty_packets_cost_their_headers),
		cmocka_unit_test(workers_and_directions_share_the_rate_of_the_node),
		cmocka_unit_test(a_tenant_is_not_billed_for_what_the_node_drops),
		cmocka_unit_test(answers_have_priority_in_a_quarter_of_the_rate),
		cmocka_unit_test(downloads_get_what_calls_leave),
		cmocka_unit_test(voice_loses_nothing_beside_floods),
	};
	return cmocka_run_group_tests(tests, world_setup, NULL);
}
