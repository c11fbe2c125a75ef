// SPDX-License-Identifier: BSD-3-Clause
// The queue of each interrupt. The names are those that the drivers of Linux 6.1 and 6.12 give.
#include "lib/net/queue_interrupts.h"

#include <setjmp.h>
#include <stdio.h>

#include <cmocka.h>

static constexpr unsigned NONE = QUEUE_INTERRUPTS_NONE;

static void the_drivers_names_tell_the_queue(void **)
{
	static const struct {
		const char *name;
		unsigned queue;
	} rows[] = {
		{"ice-eth0-TxRx-12", 12},
		{"ice-0000:3b:00.0:ctrl-TxRx-0", NONE},
		{"ice-0000:3b:00.0:misc", NONE},
		{"i40e-eth0-TxRx-3", 3},
		{"i40e-0000:3b:00.0:fdir-TxRx-0", NONE},
		{"eth0-rx-1", 1}, // igb
		{"eth0-tx-1", 1},
		{"eth0", NONE},
		{"eth1-TxRx-0", NONE},
		{"eth0-Tx-Rx-3", 3}, // ena
		{"eth0-Tx-Rx-5", 1},
		{"ena-mgmnt@pci:0000:00:05.0", NONE},
		{"mlx5_comp0@pci:0000:3b:00.0", 0},
		{"mlx5_comp17@pci:0000:3b:00.0", 17},
		{"mlx5_async0@pci:0000:3b:00.0", NONE},
		{"virtio2-input.2", 2},
		{"virtio2-output.0", 0},
		{"virtio2-config", NONE},
		{"eth0-TxRx-", NONE},
		{"eth0-TxRx--1", NONE},
		{"eth0-TxRx-4294967297", NONE},
	};
	for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
		struct interface_interrupt one = {};
		const struct interface_interrupts all = {&one, 1};
		snprintf(one.name, sizeof(one.name), "%s", rows[i].name);
		if (queue_interrupts_queue(&all, 0, "eth0", 4) != rows[i].queue)
			fail_msg("%s", rows[i].name);
	}
}

static void gve_has_blocks_for_sending_for_xdp_and_for_receiving(void **)
{
	static const unsigned queues[] = {0, 1, 0, 1, NONE, NONE, 0, 1, 2, 3, 4, 5, NONE};
	struct interface_interrupt items[13] = {[12] = {.name = "gve-mgmnt@pci:0000:00:04.0"}};
	const struct interface_interrupts all = {items, 13};
	for (unsigned i = 0; i < 12; i++)
		snprintf(
			items[i].name, sizeof(items[i].name), "gve-ntfy-blk%u@pci:0000:00:04.0", i);
	for (unsigned i = 0; i < 13; i++)
		assert_int_equal(queue_interrupts_queue(&all, i, "eth0", 2), queues[i]);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_drivers_names_tell_the_queue),
		cmocka_unit_test(gve_has_blocks_for_sending_for_xdp_and_for_receiving),
	};
	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
