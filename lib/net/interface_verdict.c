// SPDX-License-Identifier: BSD-3-Clause
// The rules, gravest first; see interface_verdict.h.
//
// The relay reads and writes Ethernet frames. It answers by the interface that the kernel's routes
// name, so the port has to be the interface that has the addresses, and not one below it. Only the
// members of a bond are an exception.

#include "lib/net/interface_verdict.h"

#include "lib/log/shell_word.h"
#include "lib/net/interface_queues.h"

#include <linux/if_arp.h>
#include <linux/if_bonding.h>
#include <linux/if_ether.h>

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

static void judge(struct interface_verdict *verdict, enum interface_judgement judgement,
	const char *format, ...) __attribute__((format(printf, 3, 4)));

// The first finding stands.
static void judge(struct interface_verdict *verdict, enum interface_judgement judgement,
	const char *format, ...)
{
	va_list arguments;

	if (verdict->judgement != INTERFACE_FINE)
		return;
	verdict->judgement = judgement;
	va_start(arguments, format);
	vsnprintf(verdict->text, sizeof(verdict->text), format, arguments);
	va_end(arguments);
}

static void command(struct interface_verdict *verdict, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

// The command of the finding that comes next. It is written first because the text quotes it.
static void command(struct interface_verdict *verdict, const char *format, ...)
{
	va_list arguments;

	if (verdict->judgement != INTERFACE_FINE)
		return;
	va_start(arguments, format);
	vsnprintf(verdict->command, sizeof(verdict->command), format, arguments);
	va_end(arguments);
}

static void judge_frames(const struct interface_facts *facts, struct interface_verdict *verdict)
{
	if (facts->hardware == ARPHRD_LOOPBACK)
		judge(verdict, INTERFACE_REFUSED,
			"the loopback interface leads to no network; name the Ethernet interface "
			"on which clients reach the relay");
	else if (facts->hardware != ARPHRD_ETHER)
		judge(verdict, INTERFACE_REFUSED,
			"it has no Ethernet frames (tun, WireGuard, PPP and IP tunnels have none), "
			"so neither af_xdp nor af_packet can use it; name an Ethernet interface, "
			"or set "
			"port = socket");
}

// Returns why the relay cannot send by the members of a bond in this mode, or NULL.
static const char *why_not_mode(uint8_t mode)
{
	switch (mode) {
	case BOND_MODE_ROUNDROBIN:
	case BOND_MODE_ACTIVEBACKUP:
	case BOND_MODE_XOR:
	case BOND_MODE_8023AD:
		return NULL;
	case BOND_MODE_BROADCAST:
		return "whose mode broadcast sends each frame by all members";
	case BOND_MODE_TLB:
		return "whose mode balance-tlb rewrites MAC addresses";
	case BOND_MODE_ALB:
		return "whose mode balance-alb rewrites MAC addresses";
	default:
		return "whose mode the relay does not know";
	}
}

// An XDP program on a bond runs on its members, and an AF_XDP socket takes packets of its own
// interface only. A packet socket sits above the members.
static void judge_master(const struct interface_facts *facts, enum interface_use use,
	struct interface_verdict *verdict)
{
	if (use != INTERFACE_AF_XDP)
		return;
	if (strcmp(facts->kind, "bond") == 0 && !why_not_mode(facts->bond.mode))
		judge(verdict, INTERFACE_REFUSED,
			"it is a bond, whose members receive the packets; write one line \"port = "
			"af_xdp:MEMBER\" for each member, or set port = af_packet:%s",
			facts->name);
	else if (strcmp(facts->kind, "bond") == 0 || strcmp(facts->kind, "team") == 0)
		judge(verdict, INTERFACE_REFUSED,
			"it is a %s, whose members receive the packets, so af_xdp would get none; "
			"set port = af_packet:%s",
			facts->kind, facts->name);
}

static void judge_bond(const struct interface_facts *facts, enum interface_use use,
	struct interface_verdict *verdict)
{
	const char *why = why_not_mode(facts->bond.mode);

	if (facts->master_bridge[0])
		judge(verdict, INTERFACE_REFUSED,
			"its bond %s is a port of the bridge %s, which has the addresses and "
			"routes; name the bridge's interface",
			facts->master, facts->master_bridge);
	else if (why)
		judge(verdict, INTERFACE_REFUSED,
			"it is a member of the bond %s, %s; set port = af_packet:%s, or give the "
			"bond the mode 802.3ad or active-backup",
			facts->master, why, facts->master);
	else if (use == INTERFACE_AF_PACKET && facts->bond.mode == BOND_MODE_ACTIVEBACKUP)
		judge(verdict, INTERFACE_REFUSED,
			"it is a member of the bond %s, and af_packet would also take the frames "
			"of a backup member; set port = af_packet:%s",
			facts->master, facts->master);
}

// The kernel gives what a member receives to its master, which has the addresses and routes. The
// relay would take requests out of the member and find no port for the answers.
static void judge_member(const struct interface_facts *facts, enum interface_use use,
	struct interface_verdict *verdict)
{
	if (interface_is_bonded(facts))
		judge_bond(facts, use, verdict);
	else if (strcmp(facts->master_kind, "team") == 0)
		judge(verdict, INTERFACE_REFUSED,
			"it is a member of the team %s, which has the addresses and routes; set "
			"port = af_packet:%s",
			facts->master, facts->master);
	else if (strcmp(facts->master_kind, "bridge") == 0)
		judge(verdict, INTERFACE_REFUSED,
			"it is a port of the bridge %s, which has the addresses and routes; set "
			"port = "
			"%s:%s",
			facts->master, use == INTERFACE_AF_XDP ? "af_xdp" : "af_packet",
			facts->master);
	else if (strcmp(facts->master_kind, "openvswitch") == 0)
		judge(verdict, INTERFACE_REFUSED,
			"it is a port of an Open vSwitch bridge; name the bridge's own interface, "
			"which "
			"has the addresses and routes");
	else if (facts->master[0] && strcmp(facts->master_driver, "hv_netvsc") == 0)
		judge(verdict, INTERFACE_REFUSED,
			"it is the virtual function of %s, which has the addresses and routes; set "
			"port = af_packet:%s",
			facts->master, facts->master);
}

static void judge_mtu(const struct interface_facts *facts, enum interface_use use,
	struct interface_verdict *verdict)
{
	const uint32_t most = use == INTERFACE_AF_XDP ? interface_xdp_rules(facts)->mtu_max
						      : INTERFACE_PACKET_MTU_MAX;

	if ((use == INTERFACE_AF_XDP ? interface_xdp_mtu(facts) : facts->mtu) <= most)
		return;
	if (use == INTERFACE_AF_XDP && facts->needs_jumbo && interface_xdp_rules(facts)->lowers_mtu)
		judge(verdict, INTERFACE_REFUSED,
			"af_xdp would lower its MTU to 1500, and containers or tunnels on this "
			"machine may need %u; set port = af_packet:%s",
			facts->mtu, facts->name);
	// A bond sets the MTU of its members.
	const char *name = interface_is_bonded(facts) ? facts->master : facts->name;
	command(verdict, "ip link set %s mtu 1500", SHELL_WORD(name));
	judge(verdict, INTERFACE_REFUSED,
		"its MTU %u is more than %s's %u; lower it with \"%s\"%s%s", facts->mtu,
		use == INTERFACE_AF_XDP ? "AF_XDP" : "AF_PACKET", most, verdict->command,
		use == INTERFACE_AF_XDP ? ", or set port = af_packet:" : "",
		use == INTERFACE_AF_XDP ? name : "");
}

unsigned interface_receive_queues(const struct interface_facts *facts)
{
	unsigned queues = facts->combined_queues + facts->rx_queues;

	return queues ? queues : 1;
}

static void command_queues(
	const struct interface_facts *facts, unsigned count, struct interface_verdict *verdict)
{
	if (facts->combined_queues > 0)
		command(verdict, "ethtool -L %s combined %u", SHELL_WORD(facts->name), count);
	else
		command(verdict, "ethtool -L %s rx %u tx %u", SHELL_WORD(facts->name), count,
			count);
}

// An AF_XDP socket receives from one queue and sends by the queue of the same number, whether the
// card calls them combined or has as many of each.
static void judge_queues(
	const struct interface_facts *facts, unsigned wanted, struct interface_verdict *verdict)
{
	const unsigned there = interface_receive_queues(facts), most = interface_queues_most(facts);
	const bool fixed = !interface_queues_adjustable(facts);
	const bool halves = !fixed && interface_xdp_rules(facts)->half_queues;

	// A TAP has as many as its program has opened.
	if (facts->combined_queues_max > 0 && facts->combined_queues + facts->rx_queues == 0)
		judge(verdict, INTERFACE_DOWN,
			"it has no queue yet; start the program at its other end (a virtual "
			"machine, a "
			"VPN) first");
	if (wanted > most && !halves) // such a port takes the half that XDP leaves
		judge(verdict, INTERFACE_REFUSED,
			"queues=%u, but the interface has %u; see \"ethtool -l %s\"", wanted, most,
			SHELL_WORD(facts->name));
	if (fixed && there > INTERFACE_XDP_QUEUES_MAX) {
		command_queues(facts, INTERFACE_XDP_QUEUES_MAX, verdict);
		judge(verdict, INTERFACE_REFUSED,
			"it has %u queues, and af_xdp serves up to %d; run \"%s\"", there,
			INTERFACE_XDP_QUEUES_MAX, verdict->command);
	}
	if (facts->rx_queues > 0 && facts->combined_queues > 0)
		command(verdict, "ethtool -L %s rx 0 tx 0", SHELL_WORD(facts->name));
	else if (facts->rx_queues > facts->tx_queues && !halves)
		command(verdict, "ethtool -L %s rx %u", SHELL_WORD(facts->name),
			facts->tx_queues ? facts->tx_queues : 1);
	if (verdict->command[0])
		judge(verdict, INTERFACE_REFUSED,
			"%u of its receive queues have no transmit queue, and clients on those "
			"queues would get no answer; run \"%s\", or set port = af_packet:%s",
			facts->combined_queues ? facts->rx_queues
					       : facts->rx_queues - facts->tx_queues,
			verdict->command, facts->name);
	if (fixed && wanted > 0 && wanted < there) {
		command_queues(facts, wanted, verdict);
		judge(verdict, INTERFACE_REFUSED,
			"queues=%u, but the interface spreads packets over %u queues; make the "
			"numbers equal with \"%s\"",
			wanted, there, verdict->command);
	}
}

static void judge_merging(const struct interface_facts *facts, struct interface_verdict *verdict)
{
	if (!facts->rx_udp_gro_forwarding && !facts->rx_gro_list)
		return;
	command(verdict, "ethtool -K %s rx-udp-gro-forwarding off rx-gro-list off",
		SHELL_WORD(facts->name));
	judge(verdict, INTERFACE_WARNING,
		"the kernel merges datagrams that arrive close together (%s is on), and merged "
		"datagrams take a slower path into the relay; run \"%s\"",
		facts->rx_gro_list ? "rx-gro-list" : "rx-udp-gro-forwarding", verdict->command);
}

struct interface_verdict interface_verdict(
	const struct interface_facts *facts, enum interface_use use, unsigned queues)
{
	struct interface_verdict verdict = {0};

	judge_frames(facts, &verdict);
	judge_master(facts, use, &verdict);
	judge_member(facts, use, &verdict);
	judge_mtu(facts, use, &verdict);
	if (use == INTERFACE_AF_XDP)
		judge_queues(facts, queues, &verdict);
	if (!facts->up) {
		command(&verdict, "ip link set %s up", SHELL_WORD(facts->name));
		judge(&verdict, INTERFACE_DOWN, "the interface is down; bring it up with \"%s\"",
			verdict.command);
	}
	if (use == INTERFACE_AF_PACKET)
		judge_merging(facts, &verdict);
	return verdict;
}

bool interface_is_nic(const struct interface_facts *facts)
{
	return facts->kind[0] == 0;
}

// ---- bonds ----

void interface_set_master(struct interface_facts *facts, const struct interface_facts *master,
	const struct interface_facts *above)
{
	memcpy(facts->master, master->name, sizeof(facts->master));
	memcpy(facts->master_kind, master->kind, sizeof(facts->master_kind));
	if (interface_is_bonded(facts))
		facts->bond = master->bond;
	if (above &&
		(strcmp(above->kind, "bridge") == 0 || strcmp(above->kind, "openvswitch") == 0))
		memcpy(facts->master_bridge, above->name, sizeof(facts->master_bridge));
}

bool interface_is_bonded(const struct interface_facts *facts)
{
	return strcmp(facts->master_kind, "bond") == 0;
}

// The conditions of Linux's bond_update_slave_arr and bond_slave_can_tx. LACP makes a member active
// while it distributes. Outside 802.3ad, both aggregators are 0.
bool interface_bond_sends(const struct interface_facts *facts)
{
	return interface_is_bonded(facts) && !why_not_mode(facts->bond.mode) && facts->up &&
	       facts->carrier && facts->member.link_up && facts->member.active &&
	       facts->member.aggregator == facts->bond.aggregator;
}

// ---- what drivers ask of XDP ----

static const struct interface_xdp_rules xdp_rules[] = {
	// ena_xdp_allowed. Its own limit for the MTU, 3498, is above the relay's.
	{"ena", INTERFACE_XDP_MTU_MAX, .lowers_mtu = true, .half_queues = true},
	// gve_verify_xdp_configuration: a buffer of 2 KiB, less the Ethernet header and a pad. The
	// facts do not show its other reasons: header split, and a queue format without XDP.
	{"gve", 2048 - 14 - 2, .lowers_mtu = true, .half_queues = true, .no_merging = true},
	// ice_xdp_setup_prog: a buffer of 3 KiB, less the Ethernet header, two tags and the FCS.
	// The facts do not show its other reasons: legacy-rx, and too few free transmit queues.
	{.driver = "ice", .mtu_max = 3072 - 14 - 8 - 4},
	{.mtu_max = INTERFACE_XDP_MTU_MAX},
};

const struct interface_xdp_rules *interface_xdp_rules(const struct interface_facts *facts)
{
	const struct interface_xdp_rules *rules = xdp_rules;

	while (rules->driver && strcmp(rules->driver, facts->driver) != 0)
		rules++;
	return rules;
}

// The clouds' ways to the Internet carry no more than 1500 bytes. A bond sets the MTU of its
// members.
uint32_t interface_xdp_mtu(const struct interface_facts *facts)
{
	const struct interface_xdp_rules *rules = interface_xdp_rules(facts);
	const bool may_lower = rules->lowers_mtu && !facts->master[0] && !facts->needs_jumbo;

	return may_lower && facts->mtu > rules->mtu_max ? ETH_DATA_LEN : facts->mtu;
}

static void refuse_xdp(
	const struct interface_facts *facts, const char *why, struct interface_verdict *verdict)
{
	judge(verdict, INTERFACE_REFUSED, "%s refuses XDP %s; set port = af_packet:%s",
		facts->driver, why, facts->name);
}

struct interface_verdict interface_predict_xdp(const struct interface_facts *facts)
{
	struct interface_verdict verdict = {0};

	if (interface_xdp_rules(facts)->half_queues) {
		if (facts->combined_queues_max + facts->tx_queues_max == 1)
			refuse_xdp(facts, "on a NIC with a single queue", &verdict);
	} else if (strcmp(facts->driver, "ice") == 0) {
		// In its safe mode, the driver has one queue and no RSS (ice_xdp_safe_mode).
		if (facts->combined_queues == 1 && facts->rss_entries == 0)
			refuse_xdp(facts, "without its DDP package, ice.pkg", &verdict);
	} else if (strcmp(facts->driver, "hv_netvsc") == 0) {
		// The program would run on the virtual function, where no socket takes its packets.
		// The host may add that function at any time.
		if (facts->rx_lro)
			refuse_xdp(facts, "with LRO", &verdict);
		judge(&verdict, INTERFACE_WARNING,
			"with accelerated networking, hv_netvsc receives packets through a virtual "
			"function, and af_xdp gets none of them; set port = af_packet:%s",
			facts->name);
	} else if (facts->fixed_offloads) {
		refuse_xdp(facts, "because the host's offloads cannot be switched off", &verdict);
	}
	return verdict;
}
