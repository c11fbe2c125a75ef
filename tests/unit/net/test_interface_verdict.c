// SPDX-License-Identifier: BSD-3-Clause
// What the relay says of each kind of network interface, for both port types that sit on one.
#include "lib/net/interface_verdict.h"

#include <linux/if_arp.h>
#include <linux/if_bonding.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define CARD .name = "eth0", .up = true, .mtu = 1500, .hardware = ARPHRD_ETHER

static void expect(const struct interface_facts *facts, enum interface_use use, unsigned queues,
	enum interface_judgement judgement, const char *text, const char *command)
{
	struct interface_verdict verdict = interface_verdict(facts, use, queues);

	if (verdict.judgement != judgement || !strstr(verdict.text, text) ||
		strcmp(verdict.command, command) != 0)
		fail_msg("judgement %d, \"%s\", command \"%s\"; expected %d, \"%s\", \"%s\"",
			verdict.judgement, verdict.text, verdict.command, judgement, text, command);
	if (command[0])
		assert_non_null(strstr(verdict.text, command));
}

static void expect_both(const struct interface_facts *facts, enum interface_judgement judgement,
	const char *text, const char *command)
{
	expect(facts, INTERFACE_AF_XDP, 0, judgement, text, command);
	expect(facts, INTERFACE_AF_PACKET, 0, judgement, text, command);
}

static void ordinary_interfaces_are_fine(void **state)
{
	(void)state;
	static const char *const kinds[] = {
		"", "veth", "vlan", "macvlan", "bridge", "vxlan", "tun"};

	for (size_t i = 0; i < sizeof(kinds) / sizeof(*kinds); i++) {
		struct interface_facts facts = {CARD};
		snprintf(facts.kind, sizeof(facts.kind), "%s", kinds[i]);
		expect_both(&facts, INTERFACE_FINE, "", "");
	}
	expect_both(&(struct interface_facts){CARD, .master = "red", .master_kind = "vrf"},
		INTERFACE_FINE, "", "");
}

static void a_command_quotes_the_name(void **state)
{
	(void)state;
	expect_both(&(struct interface_facts){.name = "a$b", .mtu = 1500, .hardware = ARPHRD_ETHER},
		INTERFACE_DOWN, "is down", "ip link set 'a$b' up");
}

static void an_interface_without_ethernet_frames_is_refused(void **state)
{
	(void)state;
	static const uint16_t hardware[] = {ARPHRD_NONE, ARPHRD_PPP, ARPHRD_TUNNEL, ARPHRD_TUNNEL6,
		ARPHRD_SIT, ARPHRD_IPGRE, ARPHRD_IP6GRE, ARPHRD_RAWIP, ARPHRD_INFINIBAND};

	for (size_t i = 0; i < sizeof(hardware) / sizeof(*hardware); i++) {
		struct interface_facts facts = {CARD};
		facts.hardware = hardware[i];
		expect_both(&facts, INTERFACE_REFUSED, "it has no Ethernet frames", "");
	}
	expect_both(
		&(struct interface_facts){
			.name = "lo", .up = true, .mtu = 65536, .hardware = ARPHRD_LOOPBACK},
		INTERFACE_REFUSED, "name the Ethernet interface", "");
}

static void a_bond_is_served_by_af_packet_only(void **state)
{
	(void)state;
	struct interface_facts bond = {CARD, .kind = "bond"}, team = {CARD, .kind = "team"};

	expect(&bond, INTERFACE_AF_XDP, 0, INTERFACE_REFUSED, "port = af_packet:eth0", "");
	expect(&team, INTERFACE_AF_XDP, 0, INTERFACE_REFUSED, "port = af_packet:eth0", "");
	expect(&bond, INTERFACE_AF_PACKET, 0, INTERFACE_FINE, "", "");
	expect(&team, INTERFACE_AF_PACKET, 0, INTERFACE_FINE, "", "");
}

static void the_members_of_a_bond_are_ports_in_the_modes_that_the_relay_follows(void **state)
{
	(void)state;
	struct interface_facts bond = {CARD, .kind = "bond", .bond.mode = BOND_MODE_8023AD};
	struct interface_facts member = {
		CARD, .master = "bond7", .master_kind = "bond", .bond = bond.bond};

	expect(&bond, INTERFACE_AF_XDP, 0, INTERFACE_REFUSED, "port = af_xdp:MEMBER", "");
	expect_both(&member, INTERFACE_FINE, "", "");
	member.bond.mode = BOND_MODE_ACTIVEBACKUP;
	expect(&member, INTERFACE_AF_XDP, 0, INTERFACE_FINE, "", "");
	expect(&member, INTERFACE_AF_PACKET, 0, INTERFACE_REFUSED, "port = af_packet:bond7", "");
	member.mtu = 9000;
	expect(&member, INTERFACE_AF_XDP, 0, INTERFACE_REFUSED, "port = af_packet:bond7",
		"ip link set bond7 mtu 1500");
	member.bond.mode = BOND_MODE_TLB;
	expect_both(&member, INTERFACE_REFUSED,
		"rewrites MAC addresses; set port = af_packet:bond7", "");
	member.bond.mode = BOND_MODE_BROADCAST;
	expect_both(&member, INTERFACE_REFUSED, "by all members", "");
	interface_set_master(
		&member, &bond, &(struct interface_facts){.name = "br3", .kind = "bridge"});
	expect_both(&member, INTERFACE_REFUSED, "a port of the bridge br3", "");
}

static void a_member_is_refused_and_its_master_named(void **state)
{
	(void)state;
	struct interface_facts facts = {CARD, .master = "team7", .master_kind = "team"};

	expect_both(&facts, INTERFACE_REFUSED, "port = af_packet:team7", "");
	facts = (struct interface_facts){CARD, .master = "br3", .master_kind = "bridge"};
	expect(&facts, INTERFACE_AF_XDP, 0, INTERFACE_REFUSED, "port = af_xdp:br3", "");
	expect(&facts, INTERFACE_AF_PACKET, 0, INTERFACE_REFUSED, "port = af_packet:br3", "");
	facts = (struct interface_facts){
		CARD, .master = "ovs-system", .master_kind = "openvswitch"};
	expect_both(&facts, INTERFACE_REFUSED, "Open vSwitch", "");
}

static void queues_that_cannot_answer_are_refused_with_the_command(void **state)
{
	(void)state;
	// gve, mlx4, hns3, veth: as good as combined ones
	struct interface_facts alike = {CARD, .rx_queues = 4, .tx_queues = 4};
	expect(&alike, INTERFACE_AF_XDP, 0, INTERFACE_FINE, "", "");
	expect(&alike, INTERFACE_AF_XDP, 2, INTERFACE_REFUSED, "queues=2",
		"ethtool -L eth0 rx 2 tx 2");
	assert_int_equal(interface_receive_queues(&alike), 4);
	struct interface_facts more_tx = {CARD, .rx_queues = 8, .tx_queues = 64};
	expect(&more_tx, INTERFACE_AF_XDP, 0, INTERFACE_FINE, "", "");

	// tg3
	struct interface_facts apart = {CARD, .rx_queues = 4, .tx_queues = 1};
	expect(&apart, INTERFACE_AF_XDP, 0, INTERFACE_REFUSED, "3 of its receive queues",
		"ethtool -L eth0 rx 1");
	expect(&apart, INTERFACE_AF_PACKET, 0, INTERFACE_FINE, "", "");
	struct interface_facts mixed = {
		CARD, .rx_queues = 2, .combined_queues = 4, .combined_queues_max = 8};
	expect(&mixed, INTERFACE_AF_XDP, 0, INTERFACE_REFUSED, "2 of its receive queues",
		"ethtool -L eth0 rx 0 tx 0");

	struct interface_facts silent = {CARD};
	expect(&silent, INTERFACE_AF_XDP, 1, INTERFACE_FINE, "", "");
	assert_int_equal(interface_receive_queues(&silent), 1);
}

static void a_tap_without_its_program_is_waited_for(void **state)
{
	(void)state;
	struct interface_facts facts = {CARD, .kind = "tun", .combined_queues_max = 1};

	expect(&facts, INTERFACE_AF_XDP, 0, INTERFACE_DOWN, "has no queue yet", "");
	expect(&facts, INTERFACE_AF_PACKET, 0, INTERFACE_FINE, "", "");
}

static void configured_queues_must_be_those_of_the_interface(void **state)
{
	(void)state;
	struct interface_facts facts = {
		CARD, .kind = "tun", .combined_queues = 4, .combined_queues_max = 8};

	expect(&facts, INTERFACE_AF_XDP, 0, INTERFACE_FINE, "", "");
	expect(&facts, INTERFACE_AF_XDP, 4, INTERFACE_FINE, "", "");
	expect(&facts, INTERFACE_AF_XDP, 2, INTERFACE_REFUSED, "queues=2",
		"ethtool -L eth0 combined 2");
	expect(&facts, INTERFACE_AF_XDP, 5, INTERFACE_REFUSED, "the interface has 4", "");
	expect(&facts, INTERFACE_AF_PACKET, 2, INTERFACE_FINE, "", "");
}

static void a_nic_takes_any_number_of_queues_that_it_can_have(void **state)
{
	(void)state;
	struct interface_facts facts = {CARD, .combined_queues = 128, .combined_queues_max = 128};
	expect(&facts, INTERFACE_AF_XDP, 0, INTERFACE_FINE, "", "");
	expect(&facts, INTERFACE_AF_XDP, 2, INTERFACE_FINE, "", "");
	facts = (struct interface_facts){CARD, .combined_queues = 4, .combined_queues_max = 8};
	expect(&facts, INTERFACE_AF_XDP, 8, INTERFACE_FINE, "", "");
	expect(&facts, INTERFACE_AF_XDP, 9, INTERFACE_REFUSED, "the interface has 8", "");
}

static void a_large_mtu_is_af_packets(void **state)
{
	(void)state;
	struct interface_facts facts = {CARD};

	facts.mtu = INTERFACE_XDP_MTU_MAX;
	expect_both(&facts, INTERFACE_FINE, "", "");
	facts.mtu = 9000;
	expect(&facts, INTERFACE_AF_XDP, 0, INTERFACE_REFUSED, "port = af_packet:eth0",
		"ip link set eth0 mtu 1500");
	expect(&facts, INTERFACE_AF_PACKET, 0, INTERFACE_FINE, "", "");
}

static void merged_datagrams_are_warned_of_with_the_command(void **state)
{
	(void)state;
	static const char off[] = "ethtool -K eth0 rx-udp-gro-forwarding off rx-gro-list off";
	struct interface_facts forwarding = {CARD, .rx_udp_gro_forwarding = true};
	struct interface_facts list = {CARD, .rx_gro_list = true};

	expect(&forwarding, INTERFACE_AF_PACKET, 0, INTERFACE_WARNING,
		"rx-udp-gro-forwarding is on", off);
	expect(&list, INTERFACE_AF_PACKET, 0, INTERFACE_WARNING, "rx-gro-list is on", off);
	expect(&forwarding, INTERFACE_AF_XDP, 0, INTERFACE_FINE, "", "");
}

static void an_interface_that_is_down_is_named_only_when_it_would_serve(void **state)
{
	(void)state;
	struct interface_facts facts = {CARD};

	facts.up = false;
	expect_both(&facts, INTERFACE_DOWN, "bring it up", "ip link set eth0 up");
	facts.hardware = ARPHRD_PPP;
	expect_both(&facts, INTERFACE_REFUSED, "no Ethernet frames", "");
}

static void expect_doubt(const struct interface_facts *facts, enum interface_judgement judgement,
	const char *command)
{
	struct interface_verdict doubt = interface_predict_xdp(facts);

	assert_int_equal(doubt.judgement, judgement);
	assert_string_equal(doubt.command, command);
	if (judgement != INTERFACE_FINE)
		assert_non_null(strstr(doubt.text, "port = af_packet:eth0"));
}

// The conditions are those of ena_xdp_allowed, gve_verify_xdp_configuration, ice_xdp_setup_prog,
// netvsc_xdp_set and virtnet_xdp_set in Linux.
static void the_dataplane_meets_the_conditions_of_ena_and_gve(void **)
{
	struct interface_facts ena = {
		CARD, .driver = "ena", .combined_queues = 5, .combined_queues_max = 5};
	ena.mtu = 9001;
	expect(&ena, INTERFACE_AF_XDP, 5, INTERFACE_FINE, "", "");
	expect_doubt(&ena, INTERFACE_FINE, "");
	assert_int_equal(interface_xdp_mtu(&ena), 1500);
	ena.needs_jumbo = true;
	expect(&ena, INTERFACE_AF_XDP, 0, INTERFACE_REFUSED, "containers or tunnels", "");
	ena.mtu = 3000;
	ena.needs_jumbo = false;
	assert_int_equal(interface_xdp_mtu(&ena), 3000);
	ena.combined_queues = ena.combined_queues_max = 1;
	expect_doubt(&ena, INTERFACE_REFUSED, "");

	struct interface_facts gve = {CARD, .driver = "gve", .rx_queues = 4, .tx_queues = 2,
		.rx_queues_max = 4, .tx_queues_max = 4, .rx_gro_hw = true};
	gve.mtu = 2032;
	assert_int_equal(interface_xdp_mtu(&gve), 2032);
	gve.mtu = 2033;
	assert_int_equal(interface_xdp_mtu(&gve), 1500);
	expect(&gve, INTERFACE_AF_XDP, 0, INTERFACE_FINE, "", "");
	expect_doubt(&gve, INTERFACE_FINE, "");
	strcpy(gve.master, "bond0");
	strcpy(gve.master_kind, "bond");
	expect(&gve, INTERFACE_AF_XDP, 0, INTERFACE_REFUSED, "2032", "ip link set bond0 mtu 1500");
}

static void other_drivers_are_refused(void **)
{
	struct interface_facts ice = {CARD, .driver = "ice", .combined_queues = 1,
		.combined_queues_max = 8, .rss_entries = 2048};
	ice.mtu = 3046;
	expect(&ice, INTERFACE_AF_XDP, 0, INTERFACE_FINE, "", "");
	expect_doubt(&ice, INTERFACE_FINE, "");
	ice.mtu = 3047;
	expect(&ice, INTERFACE_AF_XDP, 0, INTERFACE_REFUSED, "3046", "ip link set eth0 mtu 1500");
	ice.rss_entries = 0;
	expect_doubt(&ice, INTERFACE_REFUSED, "");

	struct interface_facts netvsc = {CARD, .driver = "hv_netvsc", .rx_lro = true};
	expect_doubt(&netvsc, INTERFACE_REFUSED, "");
	netvsc.rx_lro = false;
	expect_doubt(&netvsc, INTERFACE_WARNING, "");
	const struct interface_facts function = {
		CARD, .master = "eth1", .master_driver = "hv_netvsc"};
	expect_both(&function, INTERFACE_REFUSED, "port = af_packet:eth1", "");

	struct interface_facts virtio = {CARD, .driver = "virtio_net", .rx_gro_hw = true};
	expect_doubt(&virtio, INTERFACE_FINE, ""); // the driver switches it off
	virtio.fixed_offloads = true;
	expect_doubt(&virtio, INTERFACE_REFUSED, "");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(ordinary_interfaces_are_fine),
		cmocka_unit_test(a_command_quotes_the_name),
		cmocka_unit_test(the_dataplane_meets_the_conditions_of_ena_and_gve),
		cmocka_unit_test(other_drivers_are_refused),
		cmocka_unit_test(an_interface_without_ethernet_frames_is_refused),
		cmocka_unit_test(a_bond_is_served_by_af_packet_only),
		cmocka_unit_test(
			the_members_of_a_bond_are_ports_in_the_modes_that_the_relay_follows),
		cmocka_unit_test(a_member_is_refused_and_its_master_named),
		cmocka_unit_test(queues_that_cannot_answer_are_refused_with_the_command),
		cmocka_unit_test(a_tap_without_its_program_is_waited_for),
		cmocka_unit_test(configured_queues_must_be_those_of_the_interface),
		cmocka_unit_test(a_nic_takes_any_number_of_queues_that_it_can_have),
		cmocka_unit_test(a_large_mtu_is_af_packets),
		cmocka_unit_test(merged_datagrams_are_warned_of_with_the_command),
		cmocka_unit_test(an_interface_that_is_down_is_named_only_when_it_would_serve),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
