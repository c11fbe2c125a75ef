// SPDX-License-Identifier: BSD-3-Clause
// The filters of modelled NICs follow what the kernel wants, through random changes.
// wrap: rte_eth_dev_info_get
// wrap: rte_eth_dev_mac_addr_add
// wrap: rte_eth_dev_mac_addr_remove
// wrap: rte_eth_promiscuous_enable
// wrap: rte_eth_promiscuous_disable
// wrap: rte_eth_dev_get_vlan_offload
// wrap: rte_eth_dev_set_vlan_offload
// wrap: rte_eth_dev_vlan_filter
#include "dataplane/port/nic_filters.h"
#include "tests/nic/nic.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

enum { MACS = 24, VLANS = 12, STEPS = 400 };

static struct nic nic;
static unsigned changes;

#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wunused-parameter"
#define MOCK(name, ...)                                                                            \
	int __wrap_##name(__VA_ARGS__);                                                            \
	int __wrap_##name(__VA_ARGS__)

MOCK(rte_eth_dev_info_get, uint16_t id, struct rte_eth_dev_info *info)
{
	*info = (struct rte_eth_dev_info){0};
	nic_describe(&nic, info);
	return 0;
}

MOCK(rte_eth_dev_mac_addr_add, uint16_t id, struct rte_ether_addr *mac, uint32_t pool)
{
	changes++;
	return nic_mac_add(&nic, mac);
}

MOCK(rte_eth_dev_mac_addr_remove, uint16_t id, struct rte_ether_addr *mac)
{
	changes++;
	return nic_mac_remove(&nic, mac);
}

MOCK(rte_eth_promiscuous_enable, uint16_t id)
{
	changes++;
	return nic_set_promiscuous(&nic, true);
}

MOCK(rte_eth_promiscuous_disable, uint16_t id)
{
	changes++;
	return nic_set_promiscuous(&nic, false);
}

MOCK(rte_eth_dev_get_vlan_offload, uint16_t id)
{
	return nic.vlan_offloads;
}

MOCK(rte_eth_dev_set_vlan_offload, uint16_t id, int offloads)
{
	nic.vlan_offloads = offloads;
	return 0;
}

MOCK(rte_eth_dev_vlan_filter, uint16_t id, uint16_t vlan, int on)
{
	changes++;
	return nic_vlan_filter(&nic, vlan, on);
}
#pragma GCC diagnostic pop

// Address 0 is the NIC's own. VLAN 0 means no tag.
static bool arrives(unsigned address, unsigned vlan)
{
	const uint8_t frame[64] = {
		2, 0, 0, 0, (uint8_t)address, 1, [12] = vlan ? 0x81 : 0x08, [15] = (uint8_t)vlan};
	return nic_accepts(&nic, frame, sizeof(frame));
}

static struct interface_filters wish(uint32_t addresses, uint32_t vlans)
{
	struct interface_filters wanted = {.promiscuous = addresses > 1};
	for (unsigned i = 0; i < MACS; i++)
		if (addresses >> i & 1)
			memcpy(wanted.macs[wanted.mac_count++],
				(uint8_t[]){2, 0, 0, 0, (uint8_t)i, 1}, 6);
	for (unsigned i = 1; i <= VLANS && nic_filters_need_vlans(nic.profile->driver); i++)
		wanted.vlans[i] = vlans >> i & 1;
	return wanted;
}

static void walk(const char *profile, bool refuses_macs, bool refuses_vlans)
{
	static const struct rte_eth_conf plain;
	struct nic_filters filters = {0};
	unsigned short seed[3] = {1};
	uint32_t addresses = 1, vlans = 0;
	bool lacked_macs = false, lacked_vlans = false;
	nic_probe(&nic, nic_profile_find(profile));
	assert_int_equal(nic_configure(&nic, 1, &plain), 0);
	const struct rte_ether_addr own = nic.macs[0];
	for (unsigned step = 0; step < STEPS; step++) {
		addresses ^= 2u << nrand48(seed) % (MACS - 1);
		vlans ^= 2u << nrand48(seed) % VLANS;
		if (step % 100 == 99)
			addresses = 1;
		const struct interface_filters wanted = wish(addresses, vlans);
		nic_filters_follow(&filters, 0, own.addr_bytes, &wanted);
		bool all_macs = true, all_vlans = true;
		for (unsigned i = 0; i < MACS; i++)
			if (addresses >> i & 1)
				all_macs &= arrives(i, 0);
			else if (addresses == 1 || nic.profile->unicast != NIC_UNICAST_OPEN)
				assert_false(arrives(i, 0));
		for (unsigned i = 1; i <= VLANS; i++)
			if (vlans >> i & 1)
				all_vlans &= arrives(0, i);
			else
				assert_int_equal(arrives(0, i), nic.profile->vlans_max == 0);
		assert_int_equal(filters.lacks_macs, !all_macs);
		assert_int_equal(filters.lacks_vlans, !all_vlans);
		lacked_macs |= !all_macs;
		lacked_vlans |= !all_vlans;
		changes = 0;
		nic_filters_follow(&filters, 0, own.addr_bytes, &wanted);
		assert_int_equal(changes, 0);
	}
	assert_int_equal(lacked_macs, refuses_macs);
	assert_int_equal(lacked_vlans, refuses_vlans);
}

static void a_frame_that_the_kernel_expects_arrives_or_is_reported(void **state)
{
	(void)state;
	walk("i40e", false, false);
	walk("iavf", true, true);
	walk("ena", true, false);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_frame_that_the_kernel_expects_arrives_or_is_reported),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
