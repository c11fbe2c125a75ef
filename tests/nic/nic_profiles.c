// SPDX-License-Identifier: BSD-3-Clause
// The modelled NICs. Each comment names the function of DPDK 22.11 that shows the behaviour.
// "Assumed" marks a figure that the driver gets from the firmware or the host.
#include "tests/nic/nic.h"

#include <string.h>

static const struct nic_profile profiles[] = {
	{
		.name = "mlx5", // ConnectX-4 and newer
		.driver = "mlx5_pci",
		// mlx5_dev_infos_get reports the largest table until there is one. Assumed: 1,024
		// queues and 512 entries.
		.reported_queues = 1024,
		.key_size = 40,
		.entries = 512,
		.sizing = NIC_TABLE_SHRINKS,      // mlx5_dev_configure_rss_reta
		.resizing = NIC_SIZE_UP_TO_FIRST, // mlx5_dev_rss_reta_update
		// mlx5_rss_hash_update only stores the key. mlx5_dev_rss_reta_update restarts the
		// traffic, which applies it.
		.keying = NIC_KEY_WITH_TABLE,
		.masking = NIC_MASK_WORKS, // mlx5_flow_validate_item_udp
		.mtu_max = UINT16_MAX,     // mlx5_dev_infos_get leaves the default
		// mlx5_traffic_enable takes the interface's traffic, unless the port is isolated.
		.bifurcated = true,
	},
	{
		.name = "ice", // E810, with its DDP package
		.driver = "net_ice",
		.reported_queues = 256, // ice_dev_info_get; assumed: the limit of a traffic class
		.key_size = 52,         // ice_set_rss_key
		.entries = 512,         // ice_pf_sw_init takes no more
		.resizing = NIC_SIZE_128_512_2048, // ice_rss_reta_update
		// The flow director refuses a partial mask, but ice_register_parser puts the switch
		// first, and ice_switch_parse_pattern keeps the mask.
		.masking = NIC_MASK_WORKS,
		.mtu_max = 9702, // ice_dev_info_get
		// ice_interrupt_handler ignores a reset. ice_link_update asks through the admin
		// queue. Assumed: the reset disables that queue.
		.resetting = NIC_RESET_NO_LINK,
	},
	{
		.name = "i40e", // X710
		.driver = "net_i40e",
		.reported_queues = 64,     // i40e_pf_parameter_init, without VMDq
		.key_size = 52,            // i40e_set_rss_key
		.entries = 512,            // i40e_dev_info_get; assumed
		.resizing = NIC_SIZE_SAME, // i40e_dev_rss_reta_update
		// i40e_flow_parse_fdir_pattern adds the port to the input set only for a full mask,
		// and i40e_validate_input_set accepts an empty set.
		.masking = NIC_MASK_MATCHES_ALL,
		.mtu_max = 9702, // i40e_dev_info_get
		// i40e_dev_interrupt_handler only logs a reset. update_link_reg reads a register.
		// update_link_aq asks through the admin queue. Assumed: the reset disables that
		// queue.
		.resetting = NIC_RESET_UNTOLD,
	},
	{
		.name = "iavf", // a virtual function of an X710 or E810
		.driver = "net_iavf",
		.reported_queues = 256,    // iavf_dev_info_get, whatever the host grants
		.granted_queues = 16,      // iavf_dev_configure, if the host offers no "large VF"
		.key_size = 52,            // iavf_set_rss_key; assumed
		.entries = 64,             // iavf_dev_info_get; assumed
		.resizing = NIC_SIZE_SAME, // iavf_dev_rss_reta_update
		// iavf_fdir_parse_pattern refuses a partial mask. iavf_fsub_check_action refuses a
		// rule that names only a queue.
		.masking = NIC_MASK_REFUSED,
		.mtu_max = 9702,     // iavf_dev_info_get
		.mtu_granted = 9000, // assumed: the MTU of the host's port
		// iavf_config_promisc, iavf_dev_add_mac_addr and iavf_dev_vlan_filter_set ask the
		// host. Assumed: it does not trust the function, and grants 8 VLANs.
		.unicast = NIC_UNICAST_UNTRUSTED,
		.vlans_max = 8,
	},
	{
		.name = "bnxt", // BCM575xx, without TruFlow
		.driver = "net_bnxt",
		.reported_queues = 128, // bnxt_dev_info_get_op; assumed
		.key_size = 40,         // bnxt_rss_hash_update_op
		// bnxt_rss_hash_tbl_size counts the rings, which bnxt_dev_configure_op sets.
		.entries = 0,
		.sizing = NIC_TABLE_GROWS,
		.resizing = NIC_SIZE_SAME,  // bnxt_reta_update_op
		.masking = NIC_MASK_WORKS,  // bnxt_validate_and_parse_flow_type
		.no_rule_to_queue_0 = true, // bnxt_validate_and_parse_flow
		.mtu_max = 9574,            // bnxt_dev_info_get_op
	},
	{
		.name = "ena", // an Elastic Network Adapter whose key is fixed
		.driver = "net_ena",
		.reported_queues = 32, // ena_infos_get; assumed
		.key_size = 40,        // ena_infos_get
		.entries = 128,        // ena_infos_get
		// ena_rss_reta_update also takes a part of the table. The model does not.
		.resizing = NIC_SIZE_SAME,
		// ena_rss_hash_set hides the refusal at the start, and returns it for an update.
		// ena_get_rss_hash_key cannot read the device's own key.
		.keying = NIC_KEY_NEVER,
		.masking = NIC_NO_FLOW_API,      // ena_dev_ops has no flow_ops_get
		.mtu_max = 9216,                 // ena_infos_get; assumed
		.mtu_by_call = true,             // only ena_mtu_set sets it
		.unicast = NIC_UNICAST_FIXED,    // ena_dev_ops has no mac_addr_add
		.resetting = NIC_RESET_BY_TIMER, // ena_timer_wd_callback
	},
	{
		.name = "igbvf", // a virtual function of an 82576; only its mailbox is modelled
		.driver = "net_e1000_igb_vf",
		.reported_queues = 1,
		.entries = 1,
		.mtu_max = UINT16_MAX, // eth_igbvf_infos_get leaves the default
	},
	{
		.name = "iavf-2", // a virtual function whose host has only two queues left
		.driver = "net_iavf",
		.reported_queues = 256,
		.granted_queues = 2,
		.key_size = 52,
		.entries = 64,
		.masking = NIC_MASK_REFUSED,
		.mtu_max = 9702,
	},
	{
		.name = "mlx5-deaf", // a ConnectX that ignores the key of a flow rule
		.driver = "mlx5_pci",
		.reported_queues = 1024,
		.key_size = 40,
		.entries = 512,
		.mtu_max = UINT16_MAX,
		.bifurcated = true,
		.deaf = true,
	},
	{
		.name = "deaf", // stands for a driver that has not been read
		.driver = "net_deaf",
		.reported_queues = 64,
		.key_size = 40,
		.entries = 512,
		.mtu_max = RTE_ETHER_MTU,
		.resetting = NIC_RESET_UNTOLD,
		.deaf = true,
	},
};

const struct nic_profile *nic_profile_find(const char *name)
{
	for (size_t i = 0; i < RTE_DIM(profiles); i++)
		if (strcmp(profiles[i].name, name) == 0)
			return &profiles[i];
	return NULL;
}
