// SPDX-License-Identifier: BSD-3-Clause
// When a pci port counts as dead, look by look. system/port/test_nic_recovery.py runs the daemons.
// wrap: rte_eth_link_get
// wrap: rte_eth_stats_get
// wrap: rte_eth_link_get_nowait
// wrap: rte_eth_xstats_get_id_by_name
// wrap: rte_eth_xstats_get_by_id
#include "dataplane/port/nic_stall.h"

#include <rte_ethdev.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { ID = 3, QUEUES = 4, LONG = 2000, BMC_ID = 57 };

static struct nic_stall stall;
static uint64_t sent, of_bmc, missed;
static uint32_t runs[QUEUES];
static bool is_unreadable, firmware_sees_link;
static unsigned reads, questions;
static struct rte_eth_link nic_link;
static const char *driver;

__typeof__(rte_eth_link_get) __wrap_rte_eth_link_get;
int __wrap_rte_eth_link_get(uint16_t id, struct rte_eth_link *out)
{
	assert_int_equal(id, ID);
	*out = (struct rte_eth_link){.link_status = firmware_sees_link};
	questions++;
	return 0;
}

__typeof__(rte_eth_stats_get) __wrap_rte_eth_stats_get;
int __wrap_rte_eth_stats_get(uint16_t id, struct rte_eth_stats *out)
{
	assert_int_equal(id, ID);
	*out = (struct rte_eth_stats){.opackets = sent + of_bmc, .imissed = missed};
	reads++;
	return is_unreadable ? -EIO : 0;
}

__typeof__(rte_eth_link_get_nowait) __wrap_rte_eth_link_get_nowait;
int __wrap_rte_eth_link_get_nowait(uint16_t id, struct rte_eth_link *out)
{
	assert_int_equal(id, ID);
	*out = nic_link;
	return 0;
}

__typeof__(rte_eth_xstats_get_id_by_name) __wrap_rte_eth_xstats_get_id_by_name;
int __wrap_rte_eth_xstats_get_id_by_name(uint16_t id, const char *name, uint64_t *out)
{
	assert_int_equal(id, ID);
	assert_string_equal(name, "tx_management_packets");
	*out = BMC_ID;
	return 0;
}

__typeof__(rte_eth_xstats_get_by_id) __wrap_rte_eth_xstats_get_by_id;
int __wrap_rte_eth_xstats_get_by_id(uint16_t id, const uint64_t *ids, uint64_t *out, unsigned count)
{
	assert_true(id == ID && count == 1 && ids[0] == BMC_ID);
	*out = of_bmc;
	return 1;
}

// SENT: the port receives and sends.
enum traffic { IDLE, STUCK, SENT };

static bool has_bmc;

// Returns the number of the look that gives a verdict, or 0.
static unsigned look(unsigned count, enum traffic traffic)
{
	for (unsigned i = 1; i <= count; i++) {
		if (traffic != IDLE)
			nic_stall_note(ID, 0, 7);
		if (traffic == SENT)
			nic_stall_note_received(ID, 0, 1, &runs[0]);
		sent += traffic == SENT;
		of_bmc += has_bmc;
		if (nic_stall_look(&stall, ID, driver) != NIC_STALL_NONE)
			return i;
	}
	return 0;
}

static void reopen(void)
{
	nic_stall_begin(&stall, ID, driver, QUEUES);
}

static int open_port(void **state)
{
	(void)state;
	stall.history = (struct nic_stall_history){0};
	driver = "net_i40e";
	sent = 1000;
	has_bmc = false;
	firmware_sees_link = true;
	questions = 0;
	nic_link = (struct rte_eth_link){
		.link_status = RTE_ETH_LINK_UP, .link_duplex = RTE_ETH_LINK_FULL_DUPLEX};
	reopen();
	return 0;
}

static void a_few_stuck_packets_are_enough_but_one_is_not(void **state)
{
	(void)state;
	assert_int_equal(
		look(LONG, SENT) + look(LONG, IDLE) + look(1, STUCK) + look(LONG, IDLE), 0);
	assert_int_equal(look(1, STUCK), 0);
	assert_int_equal(look(LONG, IDLE), 4);
}

static void short_pauses_do_not_add_up(void **state)
{
	(void)state;
	for (unsigned i = 0; i < LONG; i++)
		assert_int_equal(look(1, SENT) + look(5, STUCK), 0);
}

static void a_link_that_is_down_is_no_stall(void **state)
{
	(void)state;
	look(1, SENT);
	nic_link.link_status = RTE_ETH_LINK_DOWN;
	assert_int_equal(look(LONG, STUCK), 0);
	nic_link.link_status = RTE_ETH_LINK_UP;
	assert_int_equal(look(LONG, IDLE), 0);
}

static void a_driver_that_never_counts_is_left_alone(void **state)
{
	(void)state;
	assert_int_equal(look(LONG, STUCK), 0);
}

static void a_reopening_that_does_not_help_doubles_the_wait(void **state)
{
	(void)state;
	static const unsigned looks[] = {6, 11, 21, 41, 81, 161, 321, 641, 641};
	look(1, SENT);
	for (size_t i = 0; i < RTE_DIM(looks); i++) {
		assert_int_equal(look(LONG, STUCK), looks[i]);
		reopen();
	}
	look(1, SENT);
	assert_int_equal(look(LONG, STUCK), looks[0]);
}

static void ice_without_firmware_differs_from_ice_without_a_cable(void **state)
{
	(void)state;
	driver = "net_ice";
	nic_link = (struct rte_eth_link){0};
	assert_int_equal(look(LONG, IDLE), 0);
	nic_link.link_duplex = RTE_ETH_LINK_FULL_DUPLEX;
	assert_int_equal(look(LONG, IDLE), 5);
}

static void a_counter_that_cannot_be_read_proves_nothing(void **state)
{
	(void)state;
	assert_int_equal(look(1, SENT), 0);
	is_unreadable = true;
	reads = 0;
	assert_int_equal(look(10 * NIC_STALL_RESTS, STUCK), 0);
	assert_int_equal(reads, 10);
	is_unreadable = false;
	assert_in_range(look(LONG, STUCK), 1, NIC_STALL_RESTS);
}

static void an_idle_i40e_is_dead_if_its_firmware_falls_silent(void **state)
{
	(void)state;
	assert_int_equal(look(LONG, IDLE), 0);
	firmware_sees_link = false;
	assert_int_equal(look(LONG, SENT), 0);
	assert_int_equal(look(LONG, IDLE), 5);
}

static void the_slow_question_is_rare_without_a_link(void **state)
{
	(void)state;
	firmware_sees_link = false;
	assert_int_equal(look(10 * NIC_STALL_RESTS, IDLE), 0);
	assert_int_equal(questions, 10);
	firmware_sees_link = true;
	look(1, IDLE);
	firmware_sees_link = false;
	nic_link.link_status = RTE_ETH_LINK_DOWN;
	assert_int_equal(look(LONG, IDLE), 0);
	assert_int_equal(questions, 11);
}

// The last queue refuses in each look, and takes a packet in every `takes`-th. The NIC sends
// `others` packets a look. Returns the number of the look that finds a hang, or 0.
static unsigned look_at_full_queue(unsigned count, unsigned others, unsigned takes)
{
	for (unsigned i = 1; i <= count; i++) {
		nic_stall_note(ID, QUEUES - 1, 0);
		if (takes && i % takes == 0)
			nic_stall_note(ID, QUEUES - 1, 1);
		sent += others;
		const enum nic_stall_verdict verdict = nic_stall_look(&stall, ID, driver);
		if (verdict != NIC_STALL_NONE) {
			assert_int_equal(verdict, NIC_STALL_QUEUE_HANGS);
			return i;
		}
	}
	return 0;
}

static void a_full_queue_that_takes_some_packets_does_not_hang(void **state)
{
	(void)state;
	assert_int_equal(look_at_full_queue(LONG, 1000000, 10), 0);
	// Pause frames leave 4 packets a second, so each ring gets room for 64 in 64 s.
	assert_int_equal(look_at_full_queue(64 * 30, QUEUES, 64), 0);
	assert_int_equal(look_at_full_queue(9, 1000000, 0) + look(LONG, SENT), 0);
	nic_link.link_status = RTE_ETH_LINK_DOWN;
	assert_int_equal(look_at_full_queue(LONG, 1000000, 0), 0);
}

static void a_queue_that_hangs_again_doubles_the_wait_for_an_hour(void **state)
{
	(void)state;
	static const unsigned looks[] = {10, 18, 34, 66, 130, 258, 514, 1026, 1026};
	for (size_t i = 0; i < RTE_DIM(looks); i++) {
		assert_int_equal(look_at_full_queue(LONG, 1000, 0), looks[i]);
		reopen();
	}
	look(NIC_STALL_PARDON_LOOKS, SENT);
	assert_int_equal(look_at_full_queue(LONG, 1000, 0), looks[0]);
}

static void a_bmc_hides_no_reset(void **state)
{
	(void)state;
	has_bmc = true;
	assert_int_equal(look(LONG, IDLE), 0);
	firmware_sees_link = false;
	assert_int_equal(look(LONG, IDLE), 5);
	static const char *const others[] = {"net_ixgbe", "net_e1000_igb"};
	for (size_t i = 0; i < RTE_DIM(others); i++) {
		driver = others[i];
		reopen();
		assert_int_equal(look(LONG, SENT) + look(LONG, IDLE), 0);
		assert_int_equal(look(LONG, STUCK), 6);
	}
}

enum { ALL = (1 << QUEUES) - 1, OTHERS = ALL >> 1, NEVER = 0 };

// Each queue of the bits in `queues` receives 20 bursts of `burst` packets a look. The NIC drops a
// packet in every `drops`-th look. Returns the number of the look that finds a hang, or 0.
static unsigned look_at_receivers(unsigned count, unsigned queues, uint16_t burst, unsigned drops)
{
	for (unsigned i = 1; i <= count; i++) {
		for (uint16_t q = 0; q < QUEUES; q++)
			for (unsigned b = 0; queues >> q & 1 && b < 20; b++)
				nic_stall_note_received(ID, q, burst, &runs[q]);
		missed += drops && i % drops == 0;
		const enum nic_stall_verdict verdict = nic_stall_look(&stall, ID, driver);
		if (verdict != NIC_STALL_NONE) {
			assert_int_equal(verdict, NIC_STALL_RECEIVE_HANGS);
			return i;
		}
	}
	return 0;
}

static void a_silent_queue_hangs_once_the_nic_drops_packets(void **state)
{
	(void)state;
	look_at_receivers(1, 0, 0, NEVER);
	// It stops within the look of its first packets.
	assert_int_equal(look_at_receivers(1, ALL, 31, 1), 0);
	assert_int_equal(look_at_receivers(LONG, OTHERS, 60, 1), 8); // large bursts empty the ring
	// If the drops go on, reopening does not help.
	reopen();
	assert_int_equal(look_at_receivers(100, OTHERS, 31, 1), 0);
	// The drops begin when the ring is full, and ena reports them only in some looks.
	look_at_receivers(1, ALL, 31, NEVER);
	assert_int_equal(look_at_receivers(100, OTHERS, 31, NEVER), 0);
	assert_int_equal(look_at_receivers(LONG, OTHERS, 31, 2), 2 * 16);
}

static void drops_with_another_cause_do_not_count(void **state)
{
	(void)state;
	look_at_receivers(1, ALL, 1, NEVER);
	assert_int_equal(look_at_receivers(LONG, OTHERS, 1, 4), 0); // rare ones
	assert_int_equal(look_at_receivers(LONG, 1, 32, 1), 0);     // a flood on another queue
	// A NIC that always counts something, while the last queue's calls end.
	assert_int_equal(look_at_receivers(10, ALL, 1, 1), 0);
	assert_int_equal(look_at_receivers(LONG, OTHERS, 1, 1), 0);
}

static void a_busy_relay_finds_the_hang_between_its_peaks(void **state)
{
	(void)state;
	look_at_receivers(1, ALL, 64, NEVER);
	assert_int_equal(
		look_at_receivers(1, OTHERS, 64, 1) + look_at_receivers(8, OTHERS, 9, 1), 0);
	assert_int_equal(look_at_receivers(1, OTHERS, 64, 1), 0);
	assert_int_equal(look_at_receivers(LONG, OTHERS, 9, 1), 6);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(a_counter_that_cannot_be_read_proves_nothing, open_port),
		cmocka_unit_test_setup(a_few_stuck_packets_are_enough_but_one_is_not, open_port),
		cmocka_unit_test_setup(short_pauses_do_not_add_up, open_port),
		cmocka_unit_test_setup(a_link_that_is_down_is_no_stall, open_port),
		cmocka_unit_test_setup(a_driver_that_never_counts_is_left_alone, open_port),
		cmocka_unit_test_setup(a_reopening_that_does_not_help_doubles_the_wait, open_port),
		cmocka_unit_test_setup(
			ice_without_firmware_differs_from_ice_without_a_cable, open_port),
		cmocka_unit_test_setup(
			an_idle_i40e_is_dead_if_its_firmware_falls_silent, open_port),
		cmocka_unit_test_setup(the_slow_question_is_rare_without_a_link, open_port),
		cmocka_unit_test_setup(
			a_full_queue_that_takes_some_packets_does_not_hang, open_port),
		cmocka_unit_test_setup(
			a_queue_that_hangs_again_doubles_the_wait_for_an_hour, open_port),
		cmocka_unit_test_setup(a_bmc_hides_no_reset, open_port),
		cmocka_unit_test_setup(a_silent_queue_hangs_once_the_nic_drops_packets, open_port),
		cmocka_unit_test_setup(drops_with_another_cause_do_not_count, open_port),
		cmocka_unit_test_setup(a_busy_relay_finds_the_hang_between_its_peaks, open_port),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
