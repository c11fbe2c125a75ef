// SPDX-License-Identifier: BSD-3-Clause
// An af_xdp port on large NICs: its queues, its steering, and the NIC's settings afterwards.
// wrap: ioctl
#include "lib/host/interface.h"
#include "dataplane/port/nic_queues.h"
#include "dataplane/steering/homes.h"
#include "dataplane/steering/rss_kernel.h"
#include "dataplane/steering/steering.h"
#include "dataplane/table/own_addresses.h"
#include "dataplane/table/relay_ports.h"
#include "lib/config/config.h"
#include "lib/host/ethtool.h"
#include "tests/unit/fixtures/dpdk_env.h"
#include "tests/unit/fixtures/kernel_nic.h"

#include <rte_thash.h>

#include <setjmp.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#include "tests/unit/fixtures/released.h"

#define USUAL(count) .now = {{NIC_PORTS, NIC_PORTS}, count, .function = NIC_TOEPLITZ}

static const struct kernel_nic e810 = {
	"ice", 128, 2048, 52, .channels_busy = true, .key_refills = true, USUAL(128)};
static const struct kernel_nic connectx = {"mlx5_core", 63, 256, 40, USUAL(63)};
static const struct kernel_nic broadcom = {"bnxt_en", 74, 128, 40, .fixed_key = true, USUAL(8)};
static const struct kernel_nic x550 = {"ixgbe", 63, 512, 40, .no_function = true,
	.now = {{NIC_ADDRESSES, NIC_ADDRESSES}, 32, .function = NIC_TOEPLITZ}};
static const struct kernel_nic virtio = {"virtio_net", 8, .now = {.channels = 8}};
// As AWS and Google hand them out, with 8 vCPUs and after DHCP.
static const struct kernel_nic ena = {"ena", 8, 128, 40, .ring_max = 16384,
	.now = {.channels = 8,
		.mtu = 9001,
		.rx_ring = 1024,
		.tx_ring = 1024,
		.function = NIC_TOEPLITZ}};
static const struct kernel_nic gve = {"gve", 4, .ring_max = 2048, .split_channels = true,
	.now = {.channels = 4,
		.tx_channels = 4,
		.mtu = 8896,
		.rx_ring = 1024,
		.tx_ring = 512,
		.features = NIC_GRO_HW}};

static char folder[] = "/tmp/nic-queues.XXXXXX", file[64], warning[INTERFACE_TEXT_SIZE];
static struct nic_settings own;
static struct port_steering ways;
static struct steering_homes homes[2];

static void plug(const struct kernel_nic *model)
{
	nic = *model;
	nic.index = 2;
	srandom(1);
	for (unsigned i = 0; i < nic.key_size; i++)
		nic.now.key[i] = (uint8_t)random();
	nic_default_table();
	own = nic.now;
	nic_queues_begin(folder);
}

// Opens the port with the plan of `lender`, or with its own if that is NULL. Returns its queues.
static unsigned open_port(unsigned workers, const struct port_steering *lender)
{
	static const struct config_port port = {.type = CONFIG_PORT_AF_XDP, .target = "eth0"};
	static const struct config config = {.front = {.enabled = 1, .ports = {443, 5349, 3478}}};
	static const struct node_addresses addresses = {.listen = {{.family = NET_IPV4}},
		.listen_count = 1,
		.port = 3478,
		.relay_first = 49152,
		.relay_last = 65535};
	uint16_t owners[128];
	struct interface_facts facts = {.name = "eth0", .index = nic.index, .mtu = nic.now.mtu};
	ethtool_read(&facts);
	warning[0] = '\0';
	const uint16_t queues = (uint16_t)nic_queues_arrange(&facts, workers, warning);
	assert_true(nic_takes_xdp());
	nic_queues_restore_unused();
	for (uint16_t q = 0; q < queues; q++)
		owners[q] = (uint16_t)(q % workers);
	struct relay_ports *relay_ports = relay_ports_create(&addresses);
	const struct steering_relay relay = {&config, &addresses, relay_ports, homes, workers, 1,
		.ports = {{.queues = queues,
			.made = true,
			.started = true,
			.queue_owner = owners,
			.means = STEERING_BY_ETHTOOL,
			.interface = port.target,
			.ways = &ways}}};
	ways = (struct port_steering){0};
	if (lender)
		steering_copy_plan(&ways, lender);
	else
		steering_plan(&relay);
	steering_apply(&relay);
	relay_ports_free(relay_ports);
	assert_int_equal(nic_queues_keep("eth0", queues, ways.way[0] == API_STEERING_RSS), 0);
	return queues;
}

// Does what the dataplane does at its start.
static unsigned start(unsigned workers)
{
	return open_port(workers, NULL);
}

static void stop(void)
{
	nic_queues_restore_all();
	assert_memory_equal(&nic.now, &own, sizeof(own));
	assert_int_equal(access(file, F_OK), -1);
}

// Returns the queue of a packet from a random host.
static unsigned queue_of(uint16_t port)
{
	_Alignas(4) uint8_t key[sizeof(nic.now.key)];
	uint32_t words[] = {(uint32_t)random(), 0x0B000001, (uint32_t)random() << 16 | port};
	memcpy(key, nic.now.key, sizeof(key));
	const unsigned count = nic.now.udp_fields[0] == NIC_PORTS ? 3 : 2;
	return nic.now.table[rte_softrss(words, count, key) % nic.entries];
}

static void expect_spread(uint16_t port, unsigned workers)
{
	enum { EACH = 500 };
	unsigned clients[128] = {0};
	for (unsigned i = 0; i < EACH * workers; i++)
		clients[queue_of(port)]++;
	for (unsigned q = 0; q < 128; q++)
		assert_in_range(clients[q], q < workers, q < workers ? EACH * 13 / 10 : 0);
}

static void expect_steered(unsigned workers)
{
	assert_int_equal(ways.way[0], API_STEERING_RSS);
	for (unsigned port = 49152; port <= 65535; port++)
		if (homes[0].worker[port / 2] != STEERING_NOBODY)
			assert_int_equal(queue_of((uint16_t)port), homes[0].worker[port / 2]);
	expect_spread(3478, workers);
	expect_spread(443, workers);
	expect_spread(5349, workers);
}

static void an_e810_is_steered_and_its_link_stays_up(void **state)
{
	(void)state;
	static const unsigned counts[] = {4, 11, 16, 32};
	for (unsigned i = 0; i < sizeof(counts) / sizeof(*counts); i++) {
		plug(&e810);
		assert_int_equal(start(counts[i]), counts[i]);
		assert_string_equal(warning, "");
		expect_steered(counts[i]);
		stop();
		assert_int_equal(nic.link_drops, 0);
	}
}

static void a_late_nic_with_another_table_gets_the_same_homes(void **state)
{
	(void)state;
	static const struct {
		const struct kernel_nic *first, *late;
		unsigned workers;
		bool fits;
	} rows[] = {{&x550, &e810, 8, true}, {&e810, &x550, 4, true}, {&e810, &x550, 16, false}};
	static struct port_steering first;
	static struct steering_homes before;
	for (unsigned i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
		plug(rows[i].first);
		start(rows[i].workers);
		stop();
		first = ways;
		before = homes[0];
		plug(rows[i].late);
		open_port(rows[i].workers, &first);
		if (rows[i].fits) {
			expect_steered(rows[i].workers);
			assert_memory_equal(homes[0].worker, before.worker, sizeof(before.worker));
		} else {
			assert_int_equal(ways.way[0], API_STEERING_HANDOFF);
			expect_spread(3478, rows[i].workers);
		}
		stop();
	}
}

static void a_nic_that_hashed_addresses_hashes_ports(void **state)
{
	(void)state;
	plug(&x550);
	assert_int_equal(start(8), 8);
	expect_steered(8);
	stop();
}

static void a_symmetric_hash_is_switched_off_or_gets_no_plan(void **state)
{
	(void)state;
	plug(&connectx);
	assert_int_equal(start(4), 4);
	assert_int_equal(ways.way[0], API_STEERING_HANDOFF);
	assert_memory_equal(nic.now.key, own.key, sizeof(own.key));
	expect_spread(3478, 4);
	stop();
	nic.has_transform = true;
	nic.now.transform = own.transform = 2;
	nic.now.function = own.function = NIC_XOR;
	assert_int_equal(start(4), 4);
	assert_true(nic.now.transform == 0 && nic.now.function == NIC_TOEPLITZ);
	expect_steered(4);
	stop();
}

static void a_nic_with_few_channels_and_a_fixed_key_gets_more_and_plain_rss(void **state)
{
	(void)state;
	plug(&broadcom);
	nic.now.channels = own.channels = 2;
	nic_default_table();
	own = nic.now;
	assert_int_equal(start(4), 4);
	assert_int_equal(ways.way[0], API_STEERING_HANDOFF);
	expect_spread(3478, 4);
	stop();
}

static void without_a_table_the_channels_change(void **state)
{
	(void)state;
	struct kernel_nic deaf = x550;
	deaf.ignores_table = true;
	const struct kernel_nic *const models[] = {&virtio, &deaf};
	for (unsigned i = 0; i < 2; i++) {
		plug(models[i]);
		assert_int_equal(start(3), 3);
		assert_int_equal(nic.now.channels, 3);
		assert_int_equal(ways.way[0], API_STEERING_HANDOFF);
		stop();
	}
}

static void a_nic_that_refuses_all_is_served_on_all_queues(void **state)
{
	(void)state;
	plug(&virtio);
	nic.channels_busy = true;
	assert_int_equal(start(3), 8);
	assert_non_null(strstr(warning, "keeps 8 queues"));
	stop();
}

static void plug_with_operators_table(void)
{
	plug(&e810);
	nic.now.table[5] = nic.now.table[6] = 0;
	nic.now.table_configured = true;
	own = nic.now;
}

static void the_operators_table_comes_back_also_after_a_crash(void **state)
{
	(void)state;
	plug_with_operators_table();
	start(16);
	nic_queues_begin(folder);
	start(1);
	assert_memory_equal(nic.now.key, own.key, sizeof(own.key));
	stop();
	// The next configuration lacks the port.
	start(16);
	nic_queues_begin(folder);
	nic_queues_restore_unused();
	assert_memory_equal(&nic.now, &own, sizeof(own));
	assert_int_equal(access(file, F_OK), -1);
}

static void restore_from_released(const char *sample)
{
	plug_with_operators_table();
	start(16);
	released_copy(sample, file);
	nic_queues_begin(folder);
	stop();
}

// A dataplane may crash after an upgrade has replaced its program.
static void the_table_comes_back_from_the_file_of_a_release(void **)
{
	char sample[256];

	if (released_wants("relay-dataplane.nics", sample)) {
		plug_with_operators_table();
		start(16);
		released_copy(file, sample);
		stop();
	}
	released_each("relay-dataplane.nics", restore_from_released);
}

// igb_setup_mrqc gives each queue a run of entries, and the kernel's default goes round them.
static void a_drivers_own_table_does_not_become_a_configured_one(void **state)
{
	(void)state;
	plug(&x550);
	for (unsigned i = 0; i < nic.entries; i++)
		nic.now.table[i] = i * nic.now.channels / nic.entries;
	start(4);
	stop();
}

static void a_port_opens_again_after_a_failed_audit(void **state)
{
	(void)state;
	plug(&e810);
	start(16);
	rss_kernel_make_plain("eth0", 16);
	assert_int_equal(start(16), 16);
	stop();
}

static void the_nic_removes_vlan_tags_again(void **state)
{
	(void)state;
	plug(&virtio);
	nic.channels_max = 0; // as e1000e
	nic.now.channels = own.channels = 0;
	nic.now.flags = own.flags = ETH_FLAG_RXVLAN | ETH_FLAG_TXVLAN;
	assert_int_equal(start(2), 1);
	nic_queues_save(&(struct interface_facts){.name = "eth0", .index = nic.index});
	assert_int_equal(interface_keep_vlan_tags("eth0"), 0);
	assert_int_equal(nic.now.flags, ETH_FLAG_TXVLAN);
	stop();
}

static void a_table_that_a_script_has_changed_is_corrected(void **state)
{
	(void)state;
	plug(&e810);
	start(16);
	nic_default_table();
	assert_int_equal(nic_queues_keep("eth0", 16, true), 1);
	expect_steered(16);
	stop();
}

static void a_clouds_nic_gets_what_xdp_needs(void **)
{
	static const struct {
		const struct kernel_nic *model;
		unsigned workers, queues;
	} rows[] = {{&ena, 8, 4}, {&ena, 3, 3}, {&ena, 1, 1}, {&gve, 4, 2}};
	for (unsigned i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
		plug(rows[i].model);
		assert_false(nic_takes_xdp());
		assert_int_equal(start(rows[i].workers), rows[i].queues);
		assert_string_equal(warning, "");
		assert_int_equal(nic.now.mtu, 1500);
		nic_queues_begin(folder); // a crash
		start(rows[i].workers);
		stop();
	}
	plug(&gve);
	nic.now.channels = own.channels = 2; // fewer than its transmit queues
	assert_int_equal(start(2), 2);
	stop();
}

// The audit would find that ena does not steer by the plan, and warn.
static void ena_gets_no_plan(void **)
{
	plug(&ena);
	start(4);
	assert_int_equal(ways.way[0], API_STEERING_HANDOFF);
	assert_memory_equal(nic.now.key, own.key, sizeof(own.key));
	stop();
}

static void the_mtu_stays_low_and_the_last_one_comes_back(void **)
{
	plug(&gve);
	nic.now.mtu = 1460; // before DHCP
	start(2);
	assert_false(nic_queues_keep_mtu("eth0"));
	nic.now.mtu = 8896;
	assert_int_equal(nic_queues_keep_mtu("eth0"), 8896);
	assert_int_equal(nic.now.mtu, 1500);
	stop();
	start(2);
	assert_int_equal(nic_queues_keep_mtu("eth0"), 8896);
	nic.now.mtu = own.mtu = 1400; // the operator's
	assert_false(nic_queues_keep_mtu("eth0"));
	stop();
	plug(&e810);
	start(2);
	nic.now.mtu = own.mtu = 9000;
	assert_false(nic_queues_keep_mtu("eth0"));
	stop();
}

static void small_rings_are_raised(void **)
{
	static const struct {
		uint32_t most, rx, tx, raised_rx, raised_tx;
	} rows[] = {{8160, 2048, 256, 2048, 1024}, {4096, 512, 512, 1024, 1024},
		{512, 256, 512, 512, 512}, {256, 256, 256, 256, 256}};
	for (unsigned i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
		plug(&e810);
		nic.ring_max = rows[i].most;
		nic.now.rx_ring = own.rx_ring = rows[i].rx;
		nic.now.tx_ring = own.tx_ring = rows[i].tx;
		start(4);
		assert_int_equal(nic.now.rx_ring, rows[i].raised_rx);
		assert_int_equal(nic.now.tx_ring, rows[i].raised_tx);
		nic.busy_rings = 1;
		stop();
	}
}

static void a_restart_under_calls_writes_nothing(void **)
{
	const struct kernel_nic *const models[] = {
		&e810, &x550, &connectx, &virtio, &ena, &gve, &broadcom};
	for (unsigned i = 0; i < sizeof(models) / sizeof(*models); i++) {
		plug(models[i]);
		start(2);
		const uint8_t way = ways.way[0];
		nic.writes = 0;
		assert_true(nic_queues_may_stay());
		nic_queues_begin(folder);
		start(2);
		assert_int_equal(nic.writes, nic.fixed_key ? 1 : 0); // it refuses the key again
		assert_int_equal(ways.way[0], way);
		stop();
	}
}

static void a_restart_keeps_the_steering_right(void **)
{
	plug(&connectx);
	nic.has_transform = true;
	nic.now.transform = own.transform = 2;
	start(4);
	nic_queues_begin(folder);
	start(4);
	expect_steered(4);
	stop();
	// The next configuration has as many queues, but no plan.
	plug(&e810);
	start(4);
	nic_queues_begin(folder);
	open_port(4, &(struct port_steering){});
	assert_memory_equal(nic.now.key, own.key, sizeof(own.key));
	stop();
}

static void settings_that_no_file_holds_may_not_stay(void **)
{
	plug(&e810);
	nic_queues_begin("/nonexistent");
	assert_true(nic_queues_may_stay());
	start(4);
	assert_false(nic_queues_may_stay());
	stop();
}

static void a_damaged_file_changes_no_nic(void **state)
{
	(void)state;
	for (unsigned round = 0; round < 50; round++) {
		plug(&e810);
		start(4);
		const struct nic_settings left = nic.now;
		FILE *out = fopen(file, "r+e");
		srandom(round);
		for (long i = random() % 20000; i >= 0; i--)
			fputc((int)random() & 0xFF, out);
		fclose(out);
		nic_queues_begin(folder);
		nic_queues_restore_all();
		assert_memory_equal(&nic.now, &left, sizeof(left));
		unlink(file);
	}
}

static int make_folder(void **state)
{
	(void)state;
	const bool made = mkdtemp(folder) != NULL;
	snprintf(file, sizeof(file), "%s/relay-dataplane.nics", folder);
	return made ? 0 : -1;
}

static int remove_folder(void **state)
{
	(void)state;
	unlink(file);
	return rmdir(folder);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(an_e810_is_steered_and_its_link_stays_up),
		cmocka_unit_test(a_late_nic_with_another_table_gets_the_same_homes),
		cmocka_unit_test(a_nic_that_hashed_addresses_hashes_ports),
		cmocka_unit_test(a_symmetric_hash_is_switched_off_or_gets_no_plan),
		cmocka_unit_test(a_nic_with_few_channels_and_a_fixed_key_gets_more_and_plain_rss),
		cmocka_unit_test(without_a_table_the_channels_change),
		cmocka_unit_test(a_nic_that_refuses_all_is_served_on_all_queues),
		cmocka_unit_test(the_operators_table_comes_back_also_after_a_crash),
		cmocka_unit_test(the_table_comes_back_from_the_file_of_a_release),
		cmocka_unit_test(a_drivers_own_table_does_not_become_a_configured_one),
		cmocka_unit_test(a_port_opens_again_after_a_failed_audit),
		cmocka_unit_test(the_nic_removes_vlan_tags_again),
		cmocka_unit_test(a_table_that_a_script_has_changed_is_corrected),
		cmocka_unit_test(a_clouds_nic_gets_what_xdp_needs),
		cmocka_unit_test(ena_gets_no_plan),
		cmocka_unit_test(the_mtu_stays_low_and_the_last_one_comes_back),
		cmocka_unit_test(small_rings_are_raised),
		cmocka_unit_test(a_restart_under_calls_writes_nothing),
		cmocka_unit_test(a_restart_keeps_the_steering_right),
		cmocka_unit_test(settings_that_no_file_holds_may_not_stay),
		cmocka_unit_test(a_damaged_file_changes_no_nic),
	};
	dpdk_env_start();
	return cmocka_run_group_tests(tests, make_folder, remove_folder);
}
