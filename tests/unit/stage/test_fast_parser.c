// SPDX-License-Identifier: BSD-3-Clause
// The fast parser changes nothing but speed. Random bursts go through the stages twice, with it and
// without it. The same frames must leave, and the same bytes and drops must be counted.
//
// wrap: stage_parse
#include "tests/unit/fixtures/native_world.h"
#include "tests/unit/fixtures/sized.h"
#include "tests/unit/fixtures/turn_traffic.h"

#include "dataplane/stage/pass.h"
#include "dataplane/api/guard_table.h"
#include "dataplane/table/meters.h"

enum { BURST = 6, VLAN = 100, CHANNEL = 0x4000, PEER_PORT = 5000, DATA_MAX = 40 };
enum kind { CHANNEL_DATA, FROM_PEER, SEND, UNBOUND, HAIRPIN, BY_HANDLE, BY_ADDRESS, KINDS };
// Ids of allocations; the client's family is added. The last ones are the second worker's.
enum { WITH_CHANNELS = 1, WITH_PERMISSIONS = 3, ELSEWHERE = 5, IDS_END = 7 };

static struct meter_limits limits;
static bool is_fast;
static unsigned left_to_classify;
static struct pair pairs[2][2];
static struct guard_table *rules[2]; // that block the IPv4 client and the IPv6 peer; near misses

void __real_stage_parse(struct pass *pass, bool early);
void __wrap_stage_parse(struct pass *pass, bool early)
{
	__real_stage_parse(pass, early && is_fast);
	left_to_classify += pass->later.count;
}

static struct guard_table *block(const char *ipv4, const char *ipv6)
{
	const struct api_guard_rule both[] = {
		{.prefix = {.address = address(ipv4), .length = 32}, .action = API_GUARD_BLOCK},
		{.prefix = {.address = address(ipv6), .length = 128}, .action = API_GUARD_BLOCK}};
	return guard_table_create(both, 2);
}

// Does what a reload does.
static void apply(const struct guard_table *blocked)
{
	if (world.workers[0].blocked == blocked)
		return;
	for (unsigned w = 0; w < WORLD_WORKERS; w++) {
		world.workers[w].blocked = blocked;
		install_addresses(&world.workers[w], &world.addresses);
	}
	next_hops_invalidate(world.next_hops);
}

static struct net_endpoint client_of(unsigned id)
{
	return endpoint(world_client[(id - 1) % 2], (uint16_t)(40000 + id));
}

static void install_client(unsigned id)
{
	struct api_allocation_install a = allocation_for((id - 1) % 2, id);
	a.client = client_of(id);
	a.worker = id >= ELSEWHERE;
	assert_int_equal(install(a.worker, API_ALLOCATION_INSTALL, &a, sizeof(a)), 0);
	for (unsigned to = 0; to < 2; to++) {
		assert_int_equal(install_permission(a.worker, id, world_peer[to]), 0);
		assert_int_equal(install_permission(a.worker, id, world_server[to]), 0);
		if (id >= WITH_PERMISSIONS)
			continue;
		assert_int_equal(
			install_channel(0, id, (uint16_t)(CHANNEL + to), world_peer[to], PEER_PORT),
			0);
		assert_int_equal(install_channel(0, id, (uint16_t)(CHANNEL + 2 + to),
					 world_server[to], relayed_of_id(to, ELSEWHERE + to).port),
			0);
	}
}

static int open_relay(void **state)
{
	(void)state;
	native_open();
	world.workers[0].limits = world.workers[1].limits = &limits;
	own_addresses_index(&world.addresses);
	for (unsigned id = WITH_CHANNELS; id < IDS_END; id++)
		install_client(id);
	for (unsigned to = 0; to < 2; to++) {
		const struct net_endpoint callee = party(CALLEE, to);
		lease(to, 0, &callee);
		for (unsigned from = 0; from < 2; from++) {
			const struct net_endpoint caller = client_of(WITH_CHANNELS + from);
			pairs[from][to] = pair_open(&caller, &callee);
		}
	}
	rules[0] = block(world_client[0], world_peer[1]);
	rules[1] = block("198.51.100.11", "2001:db8:d::21");
	return 0;
}

static int close_relay(void **state)
{
	(void)state;
	guard_table_free(rules[0]);
	guard_table_free(rules[1]);
	world_close();
	return 0;
}

// Makes a frame that is relayed. from, to: 1 for IPv6. Its payload lasts until the next call.
static struct frame good_frame(enum kind kind, unsigned from, unsigned to, unsigned size)
{
	static uint8_t message[256];
	uint8_t data[DATA_MAX], cookie[12], receiver[32];
	const struct net_endpoint client = client_of(WITH_CHANNELS + from),
				  peer = endpoint(world_peer[to], PEER_PORT);
	randombytes_buf(message, sizeof(message));
	randombytes_buf(data, sizeof(data));
	switch (kind) {
	case CHANNEL_DATA:
	case HAIRPIN:
		channel_data_write_header(message,
			(uint16_t)(CHANNEL + to + (kind == HAIRPIN ? 2 : 0)), (uint16_t)size);
		return native_frame(&client, message, 4 + size + below(2) * (-size & 3));
	case SEND: {
		struct stun_builder b =
			stun_begin(message, sizeof(message), STUN_SEND, STUN_INDICATION, data);
		stun_add_xor_address(&b, STUN_XOR_PEER_ADDRESS, &peer);
		stun_add(&b, STUN_DATA_ATTRIBUTE, data, size);
		if (below(2))
			stun_add_fingerprint(&b);
		return native_frame(&client, message, (size_t)stun_finish(&b));
	}
	case BY_HANDLE:
		return native_frame(&client, message,
			data_make(message, &pairs[from][to].handle[CALLER], data, size));
	case BY_ADDRESS:
		cookie_of(&client, cookie);
		address_of(to, receiver);
		return native_frame(&client, message,
			native_by_address_build(message, sizeof(message),
				&(struct native_by_address){4, cookie, receiver, data, size}));
	default:
		return (struct frame){.source = endpoint(world_peer[from], PEER_PORT),
			.destination = relayed_of_id(
				from, to + (kind == UNBOUND ? WITH_PERMISSIONS : WITH_CHANNELS)),
			.payload = message,
			.length = (uint16_t)size};
	}
}

// Flips a bit of the headers, or cuts or pads the frame. Mostly keeps IPv4's checksum right.
static void damage(struct rte_mbuf *mbuf, const struct frame *f)
{
	uint8_t *frame = rte_pktmbuf_mtod(mbuf, uint8_t *), *ip = frame + (f->vlan ? 18 : 14);
	if (below(8) == 0)
		mbuf->pkt_len = mbuf->data_len = (uint16_t)(1 + below(mbuf->data_len + 20u));
	else
		frame[below(mbuf->data_len + 4u - f->length)] ^= (uint8_t)(1 << below(8));
	if (f->source.address.family == NET_IPV4 && below(4)) {
		memset(ip + 10, 0, 2);
		memcpy(ip + 10, &(uint16_t){(uint16_t)~checksum_fold(checksum_sum(ip, 20))}, 2);
	}
}

static struct rte_mbuf *random_frame(void)
{
	static const char *const bad_sources[][4] = {
		{"0.1.2.3", "127.0.0.1", "224.0.0.1", "192.0.2.1"},
		{"::1", "::ffff:1.2.3.4", "ff02::1", "2001:db8::1"}};
	const unsigned from = below(2);
	struct frame f = good_frame(below(KINDS), from, below(4) ? from : !from, below(DATA_MAX));
	f.vlan = below(2) ? VLAN : 0;
	f.ttl = (uint8_t)below(256);
	f.tos = (uint8_t)below(256);
	f.flow_label = below(1 << 20);
	f.dont_fragment = below(2);
	f.checksum = below(4) ? FRAME_WHOLE : below(FRAME_WRONG + 1);
	f.udp_options = below(30) ? 0 : 4;
	if (below(20) == 0)
		f.source.address = address(bad_sources[from][below(4)]);
	if (below(40) == 0)
		f.source.port = 0;
	struct rte_mbuf *mbuf = frame_make(&f);
	if (below(3) == 0)
		damage(mbuf, &f);
	return mbuf;
}

// Runs a burst at one worker, and then all that is handed over.
static void run_burst(unsigned worker, struct rte_mbuf **mbufs, uint16_t count)
{
	world_clear();
	left_to_classify = 0;
	pipeline_run(&world.workers[worker], 0, mbufs, count, world.now);
	run_handed();
}

struct outcome {
	uint64_t frames; // sum of digests, because different flows may change places
	uint64_t billed[API_DIRECTIONS];
	uint64_t punted, drops[STATS_DROP_COUNT];
};

static struct outcome outcome_of(unsigned worker, struct rte_mbuf **mbufs, bool fast)
{
	is_fast = fast;
	run_burst(worker, mbufs, BURST);
	struct outcome out = {.punted = world.punt_count + world.native_punt_count};
	for (unsigned i = 0; i < world.frame_count; i++)
		out.frames += digest_of(i);
	for (unsigned w = 0; w < WORLD_WORKERS; w++) {
		struct meters *meters = world.workers[w].mappings->meters;
		for (unsigned d = 0; d < API_DIRECTIONS; d++) {
			out.billed[d] += meters->tenants[0][d].bytes;
			meters->tenants[0][d].bytes = 0;
		}
		for (unsigned reason = 0; reason < STATS_DROP_COUNT; reason++)
			out.drops[reason] += world.workers[w].stats.drop[reason];
	}
	return out;
}

static void both_parsers_agree_on_every_frame(void **state)
{
	(void)state;
	const unsigned rounds = sized(4000, 20000);
	unsigned sent = 0;
	for (unsigned round = 0; round < rounds; round++) {
		struct rte_mbuf *mbufs[BURST], *copies[BURST];
		const unsigned worker = below(4) == 0;
		limits.on = below(2);
		if (round == rounds / 2)
			world_link(VLAN, 1500, true);
		world.now += seconds(50) / rounds; // refills the budgets of replies
		if (round % 50 == 0)
			apply(below(2) ? rules[below(2)] : NULL);
		for (unsigned i = 0; i < BURST; i++) {
			mbufs[i] = random_frame();
			copies[i] = rte_pktmbuf_copy(mbufs[i], world.pool, 0, UINT32_MAX);
		}
		const struct outcome fast = outcome_of(worker, mbufs, true);
		const struct outcome general = outcome_of(worker, copies, false);
		assert_memory_equal(&fast, &general, sizeof(fast));
		sent += world.frame_count;
	}
	assert_in_range(sent, rounds * BURST / 2, rounds * BURST * 3 / 4);
}

// Each kind of data, of both families, with and without a tag, at its own worker and at the other.
static void data_takes_the_fast_parser_unless_it_is_blocked(void **state)
{
	(void)state;
	is_fast = true;
	for (unsigned n = 0; n < 16 * KINDS; n++) {
		const unsigned ipv6 = n & 1, worker = n >> 1 & 1, near_miss = n >> 2 & 1;
		const enum kind kind = n / 16;
		const bool is_blocked =
			!near_miss && ipv6 == (kind == FROM_PEER || kind == UNBOUND);
		struct frame f = good_frame(kind, ipv6, ipv6, 20);
		f.vlan = n & 8 ? VLAN : 0;
		apply(rules[near_miss]);
		run_burst(worker, &(struct rte_mbuf *){frame_make(&f)}, 1);
		assert_int_equal(world.workers[worker].stats.drop[DROP_blocked], is_blocked);
		const uint64_t to_blocked = world.workers[0].stats.drop[DROP_to_blocked] +
					    world.workers[1].stats.drop[DROP_to_blocked];
		assert_int_equal(world.frame_count + to_blocked, !is_blocked);
		if (kind < HAIRPIN || near_miss) // the client or the peer is blocked
			assert_int_equal(world.frame_count, near_miss);
		if (!ipv6 || kind < BY_HANDLE) // native data over IPv6 takes the general parser
			assert_int_equal(left_to_classify, 0);
	}
}

static void short_datagrams_keep_their_place(void **state)
{
	(void)state;
	is_fast = true;
	for (unsigned n = 0; n < 8; n++) {
		const unsigned ipv6 = n & 1, worker = n >> 1 & 1;
		struct rte_mbuf *mbufs[2];
		for (unsigned i = 0; i < 2; i++) {
			struct frame f =
				good_frame(n & 4 ? FROM_PEER : UNBOUND, ipv6, ipv6, i ? 60 : n % 4);
			mbufs[i] = frame_make(&f);
		}
		run_burst(worker, mbufs, 2);
		assert_int_equal(world.frame_count, 2);
		assert_true(world.frames[0].length < world.frames[1].length);
	}
}

// Among so many sets, some have addresses with the same hash.
static void the_index_finds_each_own_address_and_no_other(void **state)
{
	(void)state;
	for (unsigned round = 0; round < 1000; round++) {
		struct node_addresses own = {.listen_count = 16};
		uint8_t bytes[16];
		for (unsigned i = 0; i < own.listen_count; i++) {
			randombytes_buf(bytes, sizeof(bytes));
			own.listen[i] = below(2) ? net_address_v4(bytes) : net_address_v6(bytes);
		}
		own_addresses_index(&own);
		for (unsigned i = 0; i < own.listen_count; i++) {
			const struct net_address *a = &own.listen[i];
			assert_int_equal(own_address_find(&own, a->family, a->bytes), i);
			assert_int_equal(
				own_address_find(&own, a->family == NET_IPV4 ? NET_IPV6 : NET_IPV4,
					a->bytes),
				OWN_ADDRESS_NONE);
		}
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(
			both_parsers_agree_on_every_frame, open_relay, close_relay),
		cmocka_unit_test_setup_teardown(
			data_takes_the_fast_parser_unless_it_is_blocked, open_relay, close_relay),
		cmocka_unit_test_setup_teardown(
			short_datagrams_keep_their_place, open_relay, close_relay),
		cmocka_unit_test(the_index_finds_each_own_address_and_no_other),
	};
	return cmocka_run_group_tests(tests, world_setup, NULL);
}
