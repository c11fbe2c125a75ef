// SPDX-License-Identifier: BSD-3-Clause
// The flow cache changes nothing but speed. Six clients at two workers send to each other and to
// peers, while all that an entry depends on changes at random. Each burst goes through the stages
// twice, with the cache and without. The same bytes must leave, with the same drops and bills.
//
// wrap: stage_parse
// wrap: stage_flows
#include "tests/unit/fixtures/sized.h"
#include "tests/unit/fixtures/too_big.h"
#include "tests/unit/fixtures/turn_traffic.h"

#include "dataplane/api/guard_table.h"
#include "dataplane/stage/expiry.h"
#include "dataplane/stage/fragment.h"
#include "dataplane/stage/pass.h"
#include "dataplane/stage/revoke.h"
#include "dataplane/table/narrow.h"
#include "dataplane/worker/front.h"
#include "lib/net/peer_lists.h"

enum { CLIENTS = 6, BURST = 4, CHANNELS = 4, PEER_PORT = 5000, WAY_TLS = 1, DATA_MAX = 1400 };
enum { FIRST_BY_TLS = 4, BY_ALTERNATE_PORT = 2 }; // which clients

static bool uses_cache;
static uint64_t hits, pair_hits;
static struct meter_limits limits;
static struct guard_table *rules;
static uint16_t client_port[CLIENTS];
static struct world_frame last_sent; // by the network, and without a tag

void __real_stage_parse(struct pass *pass, bool early);
void __wrap_stage_parse(struct pass *pass, bool early)
{
	__real_stage_parse(pass, early && uses_cache);
}

uint64_t __real_stage_flows(struct pass *pass, uint64_t start);
uint64_t __wrap_stage_flows(struct pass *pass, uint64_t start);
uint64_t __wrap_stage_flows(struct pass *pass, uint64_t start)
{
	start = __real_stage_flows(pass, start);
	hits += pass->flows.search.count - (unsigned)__builtin_popcountll(pass->flows.left);
	pair_hits += (unsigned)__builtin_popcountll(pass->flows.search.pairs);
	return start;
}

// ---- who is where ----

static unsigned worker_of(unsigned client)
{
	return client / 2 % 2;
}

static struct net_endpoint client_of(unsigned client)
{
	return endpoint(world_client[client % 2], client_port[client]);
}

static struct net_endpoint server_of(unsigned client)
{
	return endpoint(world_server[client % 2], client == BY_ALTERNATE_PORT ? 3479 : 3478);
}

static struct net_endpoint relayed_of(unsigned client, unsigned family)
{
	return relayed_of_id(family, client + 1);
}

// Draws a peer outside, or a client's relayed address. Each client has few, so that they recur.
static struct net_endpoint draw_peer(unsigned client)
{
	const unsigned family = below(4) == 0;
	if (below(2))
		return endpoint(world_peer[family], (uint16_t)(PEER_PORT + below(2)));
	return relayed_of(
		(client + (below(2) ? 1 + below(2) : CLIENTS - 1 - below(2))) % CLIENTS, family);
}

// ---- changes; the relay may refuse any of them ----

static uint32_t draw_lifetime(void)
{
	return 1000 * (below(4) ? 600 : 1 + below(20));
}

// The channels of every third client outlive their permissions.
static uint32_t draw_permission_lifetime(unsigned client)
{
	return client % 3 == 0 ? 1000 * (1 + below(10)) : draw_lifetime();
}

static void allocate(unsigned client)
{
	struct api_allocation_install a = allocation_for(client % 2, client + 1);
	const uint16_t before = client_port[client];
	client_port[client] = (uint16_t)(40000 + 2 * client + below(2));
	a.client = client_of(client);
	a.server = server_of(client);
	a.server.reserved = client >= FIRST_BY_TLS ? WAY_TLS : WAY_UDP;
	a.worker = (uint16_t)worker_of(client);
	a.flags = (uint16_t)(client % 3 << API_TENANT_SHIFT);
	if (install(a.worker, API_ALLOCATION_INSTALL, &a, sizeof(a)) != 0)
		client_port[client] = before;
}

static void change_allocation(unsigned client, uint32_t type, uint16_t family)
{
	const struct api_allocation_change change = {
		.allocation_id = client + 1, .lifetime_ms = draw_lifetime(), .family = family};
	install(worker_of(client), type, &change, sizeof(change));
}

static void permit(unsigned client)
{
	const struct {
		struct api_permissions_install head;
		struct net_address peer;
	} p = {{.allocation_id = client + 1,
		       .lifetime_ms = draw_permission_lifetime(client),
		       .count = 1},
		draw_peer(client).address};
	install(worker_of(client), API_PERMISSIONS_INSTALL, &p, sizeof(p.head) + sizeof(p.peer));
}

// Binds a channel, or binds one of the client's again.
static void bind_channel(unsigned client)
{
	struct api_channel_bind bind = {.allocation_id = client + 1,
		.lifetime_ms = draw_lifetime(),
		.permission_lifetime_ms = draw_permission_lifetime(client),
		.channel = (uint16_t)(0x4000 + 0x400 * below(CHANNELS))};
	for (unsigned tries = below(2) ? 1 : 30; tries > 0; tries--) {
		bind.peer = draw_peer(client);
		if (install(worker_of(client), API_CHANNEL_BIND, &bind, sizeof(bind)) == 0)
			return;
	}
}

// Does what a client does at the beginning of a call.
static void begin_call(unsigned client)
{
	allocate(client);
	for (unsigned i = 0; i < CHANNELS; i++) {
		permit(client);
		bind_channel(client);
	}
}

static void revoke_peer(unsigned client)
{
	static struct peer_lists lists = {.count = {[PEER_LIST_DENY] = 1, [PEER_LIST_ALLOW] = 2}};
	const struct net_address denied = draw_peer(client).address;
	lists.ranges[PEER_LIST_DENY][0] = (struct net_range){denied, denied};
	for (unsigned family = 0; family < 2; family++) {
		const struct net_address peer = address(world_peer[family]);
		lists.ranges[PEER_LIST_ALLOW][family] = (struct net_range){peer, peer};
	}
	for (uint32_t position = 0;
		!revoke_some(&world.workers[worker_of(client)], &lists, &position);)
		;
}

static const char *draw_host(void)
{
	return below(2) ? world_client[below(2)] : world_peer[below(2)];
}

static struct net_prefix prefix_of(const char *host)
{
	const struct net_address a = address(host);
	return (struct net_prefix){.address = a, .length = a.family == NET_IPV4 ? 32 : 128};
}

// Changes the workers' settings, and then the block rules, as server/publish.c does.
static void reload(void)
{
	struct guard_table *before = rules;
	const bool blocks = below(3) == 0;
	if (blocks || rules != NULL) {
		const struct api_guard_rule rule = {
			.prefix = prefix_of(draw_host()), .action = API_GUARD_BLOCK};
		rules = blocks ? guard_table_create(&rule, 1) : NULL;
		next_hops_invalidate(world.next_hops);
	}
	world.addresses.channel_last = below(3) ? 0x4FFF : 0x47FF;
	world.addresses.translated = below(3) == 0;
	world.addresses.external[0] =
		world.addresses.translated ? address("203.0.113.1") : (struct net_address){0};
	for (unsigned w = 0; w < WORLD_WORKERS; w++) {
		world.workers[w].blocked = rules;
		install_addresses(&world.workers[w], &world.addresses);
	}
	guard_table_free(before);
}

static void change_route(void)
{
	struct api_route route = {.prefix = prefix_of(draw_host()), .count = below(4) != 0};
	route.hops[0].ifindex = WORLD_IFINDEX;
	route.hops[0].gateway =
		address(route.prefix.address.family == NET_IPV4 ? "192.0.2.253" : "fe80::fd");
	if (below(2))
		next_hops_route_delete(world.next_hops, &route.prefix);
	else
		assert_int_equal(next_hops_route_set(world.next_hops, &route), 0);
}

static void change_neighbours(void)
{
	const uint8_t mac[6] = {2, 0, 0, 0, 1, (uint8_t)below(256)};
	world_neighbour("192.0.2.253", mac);
	world_neighbour("fe80::fd", mac);
}

static void report_too_big(void)
{
	if (last_sent.length == 0)
		return;
	world_clear();
	run_on(below(2), too_big_make(&last_sent, 1280 + below(100), 100));
	run_handed();
}

static void pass_time(unsigned s)
{
	world.now += seconds(s);
	narrow_tick(world.next_hops, world.now / (tsc_hz() / 1000));
}

// The allocations' limit of 8 kbit/s has no room for a burst, so each packet is judged.
static void change_limits(void)
{
	limits.on = below(2);
	meter_limit_set(&limits.allocation, below(2) ? 0 : 8000, tsc_hz());
}

static void change_something(void)
{
	const unsigned client = below(CLIENTS), which = below(100);
	if (which < 20)
		begin_call(client);
	else if (which < 42)
		permit(client);
	else if (which < 62)
		bind_channel(client);
	else if (which < 67)
		change_allocation(client, API_ALLOCATION_REFRESH, 0);
	else if (which < 69)
		change_allocation(client, API_ALLOCATION_REMOVE, below(3) ? 0 : NET_IPV6);
	else if (which < 71)
		revoke_peer(client);
	else if (which < 75)
		reload();
	else if (which < 78)
		change_route();
	else if (which < 80)
		change_neighbours();
	else if (which < 82)
		world_link(below(3) ? 0 : 100, below(3) ? 1500 : 1300, below(8));
	else if (which < 88)
		report_too_big();
	else if (which < 91)
		change_limits();
	else if (which < 94)
		expiry_scan(&world.workers[below(2)], world.now, 1024);
	else
		pass_time(below(8) ? below(10) : 100);
}

// ---- packets ----

// `may_be_wrong`: its FINGERPRINT. The cache skips that in a packet with a UDP checksum.
static size_t write_send(
	uint8_t *message, unsigned client, const uint8_t *data, unsigned size, bool may_be_wrong)
{
	struct net_endpoint peer = draw_peer(client);
	if (below(2))
		own_address_tell(&world.addresses, &peer.address);
	struct stun_builder b =
		stun_begin(message, DATA_MAX + 100, STUN_SEND, STUN_INDICATION, data);
	stun_add_xor_address(&b, STUN_XOR_PEER_ADDRESS, &peer);
	stun_add(&b, STUN_DATA_ATTRIBUTE, data, size);
	const bool has_fingerprint = below(2);
	if (has_fingerprint)
		stun_add_fingerprint(&b);
	const size_t length = (size_t)stun_finish(&b);
	message[length - 1] ^= has_fingerprint && may_be_wrong && below(2);
	return length;
}

// Makes a frame from the client, or to its relayed address. Some of those claim to be another
// client's, and nothing from a port may pass as that.
static struct rte_mbuf *draw_frame(unsigned client, bool from_client, bool by_front)
{
	static uint8_t message[DATA_MAX + 100], data[DATA_MAX];
	const unsigned size = below(3) ? below(40) : DATA_MAX - below(260);
	randombytes_buf(data, 12);
	struct frame f = {.source = client_of(client),
		.destination = server_of(client),
		.payload = message,
		.ttl = (uint8_t)(below(20) ? 64 : 1 + below(3)),
		.tos = (uint8_t)below(256),
		.dont_fragment = below(2),
		.vlan = below(4) ? 0 : 100,
		.checksum = below(4) ? FRAME_WHOLE : below(FRAME_WRONG + 1)};
	if (!from_client) {
		f.source = draw_peer(client);
		f.destination = relayed_of(client, f.source.address.family == NET_IPV6);
		f.payload = data;
		f.length = (uint16_t)size;
	} else if (below(2)) {
		f.length = (uint16_t)write_send(
			message, client, data, size, f.checksum == FRAME_ABSENT);
	} else {
		channel_data_write_header(
			message, (uint16_t)(0x4000 + 0x400 * below(CHANNELS)), (uint16_t)size);
		memcpy(message + 4, data, size);
		f.length = (uint16_t)(4 + size + below(2) * (-size & 3));
	}
	f.dont_fragment &= !by_front;
	struct rte_mbuf *mbuf = frame_make(&f);
	if (by_front && f.length > FRONT_USUAL)
		mbuf->port = FRAGMENT_FROM_SOCKET; // counts as a front's large buffer does
	return mbuf;
}

// ---- the comparison ----

struct outcome {
	uint64_t frames; // the sum of their digests, because different flows may change places
	uint64_t relayed[5], drops[STATS_DROP_COUNT], billed[3][API_DIRECTIONS];
	uint64_t full_at[WORLD_WORKERS][CLIENTS][API_DIRECTIONS];
};

static void add_counters(struct outcome *out, const struct worker *worker)
{
	static const enum stats_event events[] = {EVENT_relayed_to_peer_packets,
		EVENT_relayed_to_peer_bytes, EVENT_relayed_to_client_packets,
		EVENT_relayed_to_client_bytes, EVENT_hairpin};
	struct meters *meters = worker->mappings->meters;
	for (unsigned i = 0; i < RTE_DIM(events); i++)
		out->relayed[i] += worker->stats.event[events[i]];
	for (unsigned reason = 0; reason < STATS_DROP_COUNT; reason++)
		out->drops[reason] += reason == DROP_reply_budget ? 0 : worker->stats.drop[reason];
	for (unsigned d = 0; d < API_DIRECTIONS; d++) {
		for (unsigned tenant = 0; tenant < RTE_DIM(out->billed); tenant++) {
			out->billed[tenant][d] += meters->tenants[tenant][d].bytes;
			meters->tenants[tenant][d].bytes = 0;
		}
		for (unsigned slot = 0; slot < CLIENTS; slot++)
			out->full_at[worker->id][slot][d] =
				meters->allocations[slot].bucket[d].full_at;
	}
}

// Runs a burst. ICMP errors do not count: only the general path sends them, and within a budget.
static struct outcome outcome_of(
	unsigned worker, bool by_front, struct rte_mbuf **mbufs, uint16_t count, bool with_cache)
{
	struct outcome out = {0};
	uses_cache = with_cache;
	world_clear();
	if (by_front)
		pipeline_front(&world.workers[worker], WAY_TLS, mbufs, count, world.now);
	else
		pipeline_run(&world.workers[worker], 0, mbufs, count, world.now);
	run_handed();
	for (unsigned i = 0; i < world.frame_count; i++) {
		struct headers h;
		const struct world_frame *f = &world.frames[i];
		const enum headers_verdict verdict = headers_parse(f->bytes, f->length, &h);
		out.frames += verdict == HEADERS_ICMP_ERROR ? 0 : digest_of(i);
		if (verdict == HEADERS_UDP && f->port == 0 && h.vlan_count == 0)
			last_sent = *f;
	}
	for (unsigned w = 0; w < WORLD_WORKERS; w++)
		add_counters(&out, &world.workers[w]);
	return out;
}

static void set_buckets(const struct outcome *to)
{
	for (unsigned n = 0; n < WORLD_WORKERS * CLIENTS * API_DIRECTIONS; n++) {
		const unsigned w = n % 2, d = n / 2 % 2, slot = n / 4;
		world.workers[w].mappings->meters->allocations[slot].bucket[d].full_at =
			to->full_at[w][slot][d];
	}
}

static void compare_a_burst(void)
{
	struct rte_mbuf *mbufs[BURST], *copies[BURST];
	struct outcome before = {0};
	const unsigned client = below(CLIENTS);
	const bool from_client = below(3), by_front = from_client && client >= FIRST_BY_TLS;
	// Under a limit, the order of a burst's flows decides which packet is dropped.
	const uint16_t count = limits.on && limits.allocation.pace != 0 ? 1 : BURST;
	const unsigned worker = by_front || below(8) ? worker_of(client) : !worker_of(client);
	for (unsigned i = 0; i < count; i++) {
		mbufs[i] =
			draw_frame(client, by_front || (i == 0 ? from_client : below(3)), by_front);
		copies[i] = rte_pktmbuf_copy(mbufs[i], world.pool, 0, UINT32_MAX);
	}
	for (unsigned w = 0; w < WORLD_WORKERS; w++)
		add_counters(&before, &world.workers[w]);
	const struct outcome cached = outcome_of(worker, by_front, mbufs, count, true);
	set_buckets(&before);
	const struct outcome general = outcome_of(worker, by_front, copies, count, false);
	assert_memory_equal(&cached, &general, sizeof(cached));
}

static int open_relay(void **state)
{
	(void)state;
	world_open();
	world.addresses.second_port = true;
	world.workers[0].limits = world.workers[1].limits = &limits;
	change_neighbours();
	for (unsigned client = 0; client < CLIENTS; client++)
		begin_call(client);
	return 0;
}

static int close_relay(void **state)
{
	(void)state;
	guard_table_free(rules);
	world_close();
	return 0;
}

static void the_cache_and_the_general_path_agree(void **state)
{
	(void)state;
	const unsigned rounds = sized(10000, 100000);
	for (unsigned round = 0; round < rounds; round++) {
		if (below(16) == 0)
			change_something();
		world.now += seconds(1) / 1000;
		compare_a_burst();
	}
	print_message("%lu packets found an entry, %lu of them a pair's\n", hits, pair_hits);
	assert_true(hits > rounds / 4 && pair_hits > rounds / 20);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(
			the_cache_and_the_general_path_agree, open_relay, close_relay),
	};
	return cmocka_run_group_tests(tests, world_setup, NULL);
}
