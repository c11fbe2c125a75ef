// SPDX-License-Identifier: BSD-3-Clause
// A pci port on mock NICs with the limits of DPDK's drivers.
// wrap: eal_read_log_tail
// wrap: descriptors_is_event
// wrap: rte_eal_hotplug_add
// wrap: rte_eal_hotplug_remove
// wrap: rte_eth_dev_get_port_by_name
// wrap: rte_eth_dev_info_get
// wrap: rte_eth_macaddr_get
// wrap: rte_eth_dev_configure
// wrap: rte_eth_dev_adjust_nb_rx_tx_desc
// wrap: rte_eth_dev_socket_id
// wrap: rte_eth_rx_queue_setup
// wrap: rte_eth_tx_queue_setup
// wrap: rte_eth_dev_start
// wrap: rte_eth_dev_stop
// wrap: rte_eth_dev_close
// wrap: rte_eth_dev_callback_register
// wrap: rte_eth_dev_rx_intr_ctl_q_get_fd
// wrap: rte_eth_dev_rx_intr_enable
// wrap: rte_eth_dev_rx_intr_disable
// wrap: rte_eth_allmulticast_enable
// wrap: rte_eth_dev_set_mc_addr_list
// wrap: fopen
#include "dataplane/port/kinds/pci.h"
#include "tests/unit/fixtures/mock_nic.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static const struct nic_model i40e = {.driver = "net_i40e", .reported_queues = 64};
static const struct nic_model ice = {.driver = "net_ice", .reported_queues = 64};
static const struct nic_model ixgbe = {
	.driver = "net_ixgbe", .reported_queues = 64, .interrupt_queues = 15, .groups = 64};
static const struct nic_model ixgbevf = {.driver = "net_ixgbe_vf",
	.reported_queues = 4,
	.vectors = 1,
	.powers_of_two = true,
	.untrusted = true,
	.groups = 30};
static const struct nic_model iavf = {.driver = "net_iavf",
	.reported_queues = 256,
	.granted_queues = 16,
	.vectors = 4,
	.resets_in_configure = true,
	.untrusted = true,
	.groups = 64};
static const struct nic_model bnxt = {
	.driver = "net_bnxt", .reported_queues = 16, .granted_queues = 8, .groups = 64};
static const struct nic_model mlx5 = {
	.driver = "mlx5_pci", .reported_queues = 1024, .no_eventfd = true, .groups = 64};
static const struct nic_model virtio = {
	.driver = "net_virtio", .reported_queues = 4, .no_rss = true};
static const struct nic_model e1000 = {
	.driver = "net_e1000_em", .reported_queues = 2, .no_rss = true, .groups = 64};

static struct config_port config = {.type = CONFIG_PORT_PCI, .target = "0000:01:00.0"};
static struct port port;
static char error[PORT_ERROR_SIZE], kernel_groups[4096];

FILE *__real_fopen(const char *path, const char *mode);
MOCK(FILE *, fopen, const char *path, const char *mode)
{
	return strcmp(path, "/proc/net/dev_mcast") == 0
		       ? fmemopen(kernel_groups, strlen(kernel_groups), "r")
		       : __real_fopen(path, mode);
}

// Lets the kernel have `count` groups on eth0, and updates the NIC.
static int join(unsigned count)
{
	int length = sprintf(kernel_groups, "2    eth01           1     0     3333ffeeeeee\n");
	for (unsigned i = 1; i <= count; i++)
		length += sprintf(kernel_groups + length,
			"3    eth0            1     0     3333ff0000%02x\n", i);
	return multicast_follow(&port.multicast, port.id, "eth0");
}

static int open_port(const struct nic_model *model, unsigned workers, uint16_t queues)
{
	port_end(&port, false);
	nic.model = *model;
	config.queues = queues;
	port_init(&port, &config, 0, workers);
	port.sleeps = true;
	const int result = port_make(&port, error);
	port.ways.planned = !model->no_rss && workers > 1 && port.queues >= workers;
	return result ? result : port_start(&port, error);
}

static void each_nic_starts_with_what_it_can_do(void **state)
{
	(void)state;
	static const struct {
		const struct nic_model *model;
		unsigned workers, queues, interrupts;
		bool planned;
		const char *warning;
	} rows[] = {
		{&i40e, 16, 16, 16, true, ""},
		{&ice, 7, 7, 7, true, ""},
		{&ixgbe, 15, 15, 15, true, ""},
		{&ixgbe, 16, 16, 0, true, "DPDK says: too many interrupts"},
		{&ixgbevf, 1, 1, 1, false, ""},
		{&ixgbevf, 3, 2, 0, false, "DPDK says: no power of two"},
		{&iavf, 5, 5, 3, true, "lacks an interrupt"},
		{&iavf, 20, 16, 0, false, "DPDK says: too many queues"},
		{&bnxt, 12, 8, 8, false, "queues=8"},
		{&mlx5, 8, 8, 0, true, "lacks an interrupt"},
		{&virtio, 8, 4, 4, false, ""},
		{&e1000, 2, 1, 0, false, "lacks an interrupt"},
	};
	for (size_t i = 0; i < RTE_DIM(rows); i++) {
		if (open_port(rows[i].model, rows[i].workers, 0) != 0)
			fail_msg("row %zu: %s", i, error);
		unsigned interrupts = 0;
		for (unsigned q = 0; q < PORT_QUEUES_MAX; q++)
			interrupts += port.wake[q].kind == WAKE_INTERRUPT;
		assert_int_equal(port.queues, rows[i].queues);
		assert_int_equal(nic.queues, rows[i].queues);
		assert_int_equal(interrupts, rows[i].interrupts);
		assert_int_equal(port.ways.planned, rows[i].planned);
		assert_int_equal(nic.configuration.rxmode.mq_mode == RTE_ETH_MQ_RX_RSS,
			port.queues > 1 && !nic.model.no_rss);
		assert_int_equal(!port.warning[0], !rows[i].warning[0]);
		assert_non_null(strstr(port.warning, rows[i].warning));
		assert_true(port_is_healthy(&port));
		assert_int_equal(join(1), 0);
		assert_true(nic_receives("\x33\x33\xff\0\0\x01"));
	}
}

static void a_virtual_function_follows_the_groups(void **state)
{
	(void)state;
	assert_int_equal(open_port(&iavf, 1, 0), 0);
	nic.lists = 0;
	assert_int_equal(join(2), 0);
	assert_int_equal(join(2), 0);
	assert_int_equal(nic.lists, 1);
	assert_true(nic_receives("\x33\x33\xff\0\0\x02"));
	assert_false(nic_receives("\x33\x33\xff\xee\xee\xee"));
	assert_int_equal(join(65), -E2BIG);
	assert_int_equal(join(65), 0); // one warning is enough
	assert_int_equal(join(1), 0);
	assert_false(nic_receives("\x33\x33\xff\0\0\x02"));
}

static void a_reset_is_noted_until_the_port_is_opened_again(void **state)
{
	(void)state;
	assert_int_equal(open_port(&iavf, 4, 0), 0);
	nic_report(RTE_ETH_EVENT_INTR_RESET);
	nic.spoiled = true;
	assert_int_equal(pci_fault(&port, 0).degree, LIFE_BROKEN);
	assert_int_equal(open_port(&iavf, 4, 0), 0);
	assert_string_equal(port.warning, "");
	assert_true(port_is_healthy(&port));
}

static void a_driver_that_recovers_is_left_alone(void **state)
{
	(void)state;
	for (int fails = 0; fails < 2; fails++) {
		assert_int_equal(open_port(&bnxt, 1, 0), 0);
		nic_report(RTE_ETH_EVENT_ERR_RECOVERING);
		nic.spoiled = true;
		assert_false(port_is_healthy(&port));
		assert_int_equal(pci_fault(&port, PORT_LOOK_DEVICE).degree, LIFE_FINE);
		assert_int_equal(wake_arm(&port.wake[0], 0, 0), -1);
		nic_report(fails ? RTE_ETH_EVENT_RECOVERY_FAILED : RTE_ETH_EVENT_RECOVERY_SUCCESS);
		assert_int_equal(pci_fault(&port, 0).degree, LIFE_BROKEN);
	}
}

static void a_refusal_has_the_drivers_reason(void **state)
{
	(void)state;
	assert_int_equal(open_port(&virtio, 1, 8), -EINVAL);
	assert_non_null(strstr(error, "queues=8, but the device has 4"));
	assert_int_equal(open_port(&bnxt, 1, 12), -ENOSPC);
	assert_non_null(strstr(error, "DPDK says: too many queues"));
	struct nic_model without_firmware = ice;
	without_firmware.probe_error = "no DDP package";
	assert_int_equal(open_port(&without_firmware, 1, 0), -ENODEV);
	assert_non_null(strstr(error, "DPDK says: no DDP package"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_nic_starts_with_what_it_can_do),
		cmocka_unit_test(a_virtual_function_follows_the_groups),
		cmocka_unit_test(a_reset_is_noted_until_the_port_is_opened_again),
		cmocka_unit_test(a_driver_that_recovers_is_left_alone),
		cmocka_unit_test(a_refusal_has_the_drivers_reason),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
