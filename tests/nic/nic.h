// SPDX-License-Identifier: BSD-3-Clause
// A model of a NIC and its DPDK driver: the settings that it takes, the frames that it accepts, and
// the queue that it chooses for a UDP datagram. See README.md. The caller serialises the calls on
// one NIC. Functions that can fail return 0 or a negative errno.
#pragma once

#include <rte_ethdev.h>
#include <rte_flow.h>

#include <stdint.h>

enum { NIC_TABLE_MAX = 2048, NIC_KEY_MAX = 52, NIC_RULES_MAX = 256, NIC_MACS_MAX = 16 };

// How many entries the redirection table has.
enum nic_sizing {
	NIC_TABLE_FIXED,
	NIC_TABLE_SHRINKS, // at the start, to the number of queues if that is a power of two
	NIC_TABLE_GROWS,   // none until configured; then the queues, rounded up to a multiple of 64
};

// Which sizes an update of the table may have. The table gets the size of the update.
enum nic_resizing { NIC_SIZE_SAME, NIC_SIZE_UP_TO_FIRST, NIC_SIZE_128_512_2048 };

// When a new key takes effect.
enum nic_keying {
	NIC_KEY_AT_ONCE,
	NIC_KEY_WITH_TABLE, // with the next update of the table
	NIC_KEY_NEVER,      // silently ignored in the configuration; later calls return -ENOTSUP
};

// What becomes of a flow rule with a partial mask on the UDP port.
enum nic_masking {
	NIC_MASK_WORKS,
	NIC_MASK_MATCHES_ALL,
	NIC_MASK_REFUSED,
	NIC_NO_FLOW_API,
};

// What becomes of frames for other MAC addresses than the NIC's own.
enum nic_unicast {
	NIC_UNICAST_OPEN,      // it takes further addresses and promiscuous mode
	NIC_UNICAST_UNTRUSTED, // promiscuous mode is confirmed and ignored; the host limits
			       // addresses
	NIC_UNICAST_FIXED,     // it takes neither
};

// How the driver tells of a reset. In each case, the NIC receives and sends nothing afterwards.
enum nic_resetting {
	NIC_RESET_EVENT,
	NIC_RESET_BY_TIMER, // an rte_timer raises the event, once the keep-alive messages stop
	NIC_RESET_UNTOLD,   // no event, and the link stays up
	NIC_RESET_NO_LINK,  // no event, and each query of the link fails
};

struct nic_profile {
	const char *name, *driver;
	uint16_t reported_queues;
	uint16_t granted_queues; // the configuration refuses more; 0: all that it reports
	uint8_t key_size;
	uint16_t entries; // of the table, before the configuration
	enum nic_sizing sizing;
	enum nic_resizing resizing;
	enum nic_keying keying;
	enum nic_masking masking;
	bool no_rule_to_queue_0;
	uint16_t mtu_max;     // as reported
	uint16_t mtu_granted; // the configuration refuses more; 0: all that it reports
	bool mtu_by_call;     // the configuration's MTU does not reach the NIC
	enum nic_unicast unicast;
	enum nic_resetting resetting;
	uint16_t vlans_max; // it passes only the VLANs that were added; 0: it passes all
	bool bifurcated;    // the kernel keeps an interface, which gets what the port does not take
	bool deaf;          // no RSS setting has an effect
};

struct nic_hash {
	_Alignas(4) uint8_t key[NIC_KEY_MAX];
	uint64_t types;
};

struct nic_rule {
	bool used, ipv6;
	uint16_t value, mask, queue;
};

// The fields of a frame that a rule with an RSS action can compare.
struct nic_fields {
	uint8_t mac[6], address[16], port[2], fragment;
};

struct nic_rss_rule {
	bool used, ipv6; // nic_rule_destroy needs `used` first
	struct nic_fields spec, mask;
	struct nic_hash hash;
	uint32_t entries;
	uint16_t table[512];
};

struct nic {
	const struct nic_profile *profile;
	uint16_t queues, entries, table[NIC_TABLE_MAX];
	struct nic_hash stored, active; // in the driver; in the NIC
	struct nic_rule rules[NIC_RULES_MAX];
	struct nic_rss_rule rss_rules[NIC_RULES_MAX];
	uint8_t default_key[NIC_KEY_MAX];
	bool isolated;
	uint16_t mtu;
	struct rte_ether_addr macs[NIC_MACS_MAX]; // its own is the first; zero: unused
	bool promiscuous;
	bool mailbox_dead; // the host did not answer at the probe
	int vlan_offloads;
	uint16_t vlan_count;
	bool vlans[RTE_ETHER_MAX_VLAN_ID + 1];
};

// nic_profiles.c. Returns NULL if no profile has this name.
const struct nic_profile *nic_profile_find(const char *name);

// nic_rss.c. The calls mirror those of rte_ethdev.h.
void nic_probe(struct nic *nic, const struct nic_profile *profile);
void nic_describe(const struct nic *nic, struct rte_eth_dev_info *info);
int nic_configure(struct nic *nic, uint16_t queues, const struct rte_eth_conf *configuration);
void nic_start(struct nic *nic);
int nic_hash_update(struct nic *nic, const struct rte_eth_rss_conf *hash);
int nic_hash_query(const struct nic *nic, struct rte_eth_rss_conf *hash);
int nic_table_update(struct nic *nic, const struct rte_eth_rss_reta_entry64 *table, uint16_t size);
int nic_table_query(const struct nic *nic, struct rte_eth_rss_reta_entry64 *table, uint16_t size);

// Returns the queue of UDP or TCP. `words` has the addresses and ports, as for rte_softrss.
uint16_t nic_queue(const struct nic *nic, bool ipv6, bool tcp, uint32_t *words);

// nic_frames.c. The calls mirror those of rte_ethdev.h.
int nic_mac_add(struct nic *nic, const struct rte_ether_addr *mac);
int nic_mac_remove(struct nic *nic, const struct rte_ether_addr *mac);
int nic_set_promiscuous(struct nic *nic, bool on);
int nic_vlan_filter(struct nic *nic, uint16_t vlan, bool on);

// Return whether the MTU lets a frame pass, and whether a frame also passes the receive filters.
bool nic_carries(const struct nic *nic, size_t length);
bool nic_accepts(const struct nic *nic, const uint8_t *frame, size_t length);

// nic_rules.c. The calls mirror those of rte_flow.h, for eth / ipv4 or ipv6 / udp to a queue.
int nic_rule_validate(const struct nic *nic, const struct rte_flow_item *pattern,
	const struct rte_flow_action *actions);
struct rte_flow *nic_rule_create(struct nic *nic, const struct rte_flow_item *pattern,
	const struct rte_flow_action *actions);
void nic_rule_destroy(struct rte_flow *flow);

// Returns the first rule that matches a destination port, or NULL.
const struct nic_rule *nic_rule_match(const struct nic *nic, bool ipv6, uint16_t port);

// nic_isolated.c. The calls mirror those of rte_flow.h, for a bifurcated NIC and an RSS action.
int nic_isolate(struct nic *nic, bool started, bool on);
struct rte_flow *nic_rss_rule_create(struct nic *nic, const struct rte_flow_item *pattern,
	const struct rte_flow_action *actions);

// Returns the queue to which such a rule sends a frame of at least 14 bytes, or -1.
int nic_rss_rule_queue(const struct nic *nic, const uint8_t *frame, size_t length);
