// SPDX-License-Identifier: BSD-3-Clause
// The configuration that a machine gets: always one that the programs take, and that the machine's
// own checks have nothing against.
#include "controlplane/machine/checks.h"
#include "controlplane/machine/proposal.h"
#include "dataplane/steering/rss_plan.h"
#include "lib/crypto/cpu.h"
#include "tests/unit/fixtures/machine_facts.h"

#include <errno.h>
#include <stdlib.h>

static char *text;
static struct config *config;
static struct proposal_wish wish;

static int begin(void **state)
{
	wish = (struct proposal_wish){0};
	return machine_begin(state);
}

static int end(void **state)
{
	(void)state;
	free(text);
	text = NULL;
	config_free(config);
	config = NULL;
	return 0;
}

static void propose(void)
{
	char error[CONFIG_ERROR_SIZE + PROPOSAL_ERROR_SIZE];
	size_t length;
	end(NULL);
	FILE *out = open_memstream(&text, &length);
	if (proposal_write(&machine, &wish, out, error))
		fail_msg("%s", error);
	fputs("[turn]\n# Not about the machine.\nauth = open\n", out);
	fclose(out);
	if (config_parse(text, "proposal", &config, error))
		fail_msg("%s\n%s", error, text);
}

static void assert_no_warning(void)
{
	struct warnings warnings = {0};
	machine_check(&machine, config, &warnings);
	machine_check_start(&machine, config, &warnings);
	if (warnings.count)
		fail_msg("%s\n%s", warnings.list[0].text, text);
}

static void assert_listens(const char *first, const char *second)
{
	assert_int_equal(config->address.listen_count, second ? 2 : 1);
	struct net_address address = address_of(first);
	assert_true(net_address_equal(&config->address.listen[0], &address));
	if (second)
		address = address_of(second);
	assert_true(net_address_equal(&config->address.listen[second ? 1 : 0], &address));
}

static void assert_lacks(enum proposal_lack ipv4, enum proposal_lack ipv6)
{
	assert_int_equal(proposal_lacks_external(&machine, &wish, NET_IPV4), ipv4);
	assert_int_equal(proposal_lacks_external(&machine, &wish, NET_IPV6), ipv6);
}

static void assert_refused(const char *why)
{
	char error[PROPOSAL_ERROR_SIZE], *unused;
	size_t length;
	FILE *out = open_memstream(&unused, &length);
	assert_int_equal(proposal_write(&machine, &wish, out, error), -ENODEV);
	fclose(out);
	free(unused);
	if (!strstr(error, why))
		fail_msg("\"%s\" does not say \"%s\"", error, why);
}

static void a_server_with_public_addresses(void **state)
{
	(void)state;
	strcpy(machine_add("eth0", "")->facts.driver, "virtio_net");
	facts_interfaces[0].facts.combined_queues = 2;
	machine_add_address("185.1.1.1", "eth0", "eth0");
	machine_add_address("2a00:b10c::1", "eth0", "eth0");
	// What else such machines have: containers, and a network for the administrator.
	machine_add("docker0", "bridge");
	machine_add_address("172.17.0.1", "docker0", "eth0");
	machine_add("eth1", "");
	machine_add_address("10.1.1.1", "eth1", "eth0");
	propose();
	assert_no_warning();
	assert_listens("185.1.1.1", "2a00:b10c::1");
	assert_int_equal(config->dataplane.port_count, 1);
	assert_string_equal(config->dataplane.ports[0].target, "eth0");
	assert_int_equal(config->dataplane.ports[0].type, CONFIG_PORT_AF_XDP);
	assert_int_equal(config->dataplane.workers, 2);
	assert_lacks(PROPOSAL_LACKS_NOTHING, PROPOSAL_LACKS_NOTHING);
	// A reason for each line that sets something.
	bool reason = false;
	for (char *line = strtok(text, "\n"); line; line = strtok(NULL, "\n")) {
		bool sets = strstr(line, " = ") && line[0] != '#';
		if (sets && !reason)
			fail_msg("no reason for \"%s\"", line);
		reason = line[0] == '#';
	}
}

// What is sent to the address of the second way in comes by an interface that is no port.
static void a_second_uplink_in_reserve(void **state)
{
	(void)state;
	machine_add("eth0", "");
	machine_add_address("185.1.1.1", "eth0", "eth0");
	machine_add("eth1", "");
	machine_add_address("185.2.2.2", "eth1", "eth0");
	propose();
	assert_no_warning();
	assert_listens("185.1.1.1", NULL);
	// If the operator names a port, its private address is meant.
	machine_add("eth2", "");
	machine_add_address("10.2.2.2", "eth2", "eth2");
	machine_add_address("185.3.3.3", "eth1", "eth2");
	wish.interfaces = (const char *const[]){"eth2"};
	wish.interface_count = 1;
	propose();
	assert_listens("10.2.2.2", NULL);
}

static void a_cloud_machine_behind_one_to_one_nat(void **state)
{
	(void)state;
	machine_add("ens5", "");
	machine_add_address("10.0.0.5", "ens5", "ens5");
	machine_add_address("10.0.0.6", "ens5", "ens5");
	assert_lacks(PROPOSAL_LACKS_ALL, PROPOSAL_LACKS_NOTHING);
	strcpy(wish.external[0], "185.1.1.1");
	assert_lacks(PROPOSAL_LACKS_NOTHING, PROPOSAL_LACKS_NOTHING);
	propose();
	assert_no_warning();
	assert_listens("10.0.0.5", NULL);
	const struct net_address external = address_of("185.1.1.1");
	assert_true(net_address_equal(&config->address.external[0], &external));
}

static void a_cloud_machine_with_public_ipv6(void **state)
{
	(void)state;
	machine_add("ens5", "");
	machine_add_address("172.31.5.9", "ens5", "ens5");
	machine_add_address("2a00:b10c::1", "ens5", "ens5");
	assert_lacks(PROPOSAL_LACKS_FAMILY, PROPOSAL_LACKS_NOTHING);
	strcpy(wish.external[0], "185.1.1.1");
	assert_lacks(PROPOSAL_LACKS_NOTHING, PROPOSAL_LACKS_NOTHING);
	propose();
	assert_no_warning();
	assert_listens("2a00:b10c::1", "172.31.5.9");
}

static void local_ipv6_without_a_way_out_is_not_asked_for(void **state)
{
	(void)state;
	machine_add("eth0", "");
	machine_add_address("185.1.1.1", "eth0", "eth0");
	machine_add_address("fd00::1", "eth0", "none");
	assert_lacks(PROPOSAL_LACKS_NOTHING, PROPOSAL_LACKS_NOTHING);
}

static void drivers_that_refuse_xdp_get_af_packet(void **state)
{
	(void)state;
	struct interface_facts *facts = &machine_add("eth0", "")->facts;
	machine_add_address("185.1.1.1", "eth0", "eth0");
	strcpy(facts->driver, "ena");
	facts->combined_queues = facts->combined_queues_max = 4;
	facts->mtu = 9001;
	propose();
	assert_no_warning();
	assert_int_equal(config->dataplane.ports[0].type, CONFIG_PORT_AF_XDP);
	assert_non_null(strstr(text, "lowers the MTU of eth0 from 9001 to 1500"));
	facts->combined_queues = facts->combined_queues_max = 1;
	propose();
	assert_int_equal(config->dataplane.ports[0].type, CONFIG_PORT_AF_PACKET);
	facts->mtu = 1500;
	strcpy(facts->driver, "hv_netvsc");
	propose();
	assert_int_equal(config->dataplane.ports[0].type, CONFIG_PORT_AF_PACKET);
}

// test_footprint.c shows that the dataplane's tables and buffers fit into ample_mib.
static void memory_fits_any_cpus_queues_and_mtu(void **state)
{
	(void)state;
	static const unsigned counts[] = {1, 2, 3, 8, 16, 17, 32, 64, 65, 128};
	static const uint32_t mtus[] = {1280, 1460, 1500, 3400, 3401, 9001, 65000};
	struct interface_facts *facts = &machine_add("eth0", "")->facts;
	machine_add_address("185.1.1.1", "eth0", "eth0");
	machine.memory_mib = 16384;
	for (unsigned c = 0; c < sizeof(counts) / sizeof(*counts); c++)
		for (unsigned q = 0; q < sizeof(counts) / sizeof(*counts); q++)
			for (unsigned m = 0; m < sizeof(mtus) / sizeof(*mtus); m++) {
				machine.cpus = counts[c];
				facts->combined_queues = facts->combined_queues_max = counts[q];
				facts->mtu = mtus[m];
				propose();
				assert_no_warning();
				assert_true(config->dataplane.memory >=
					    machine_footprint(&machine, config).ample_mib);
				assert_int_equal(config->dataplane.ports[0].type,
					mtus[m] <= 3400 ? CONFIG_PORT_AF_XDP
							: CONFIG_PORT_AF_PACKET);
			}
}

static void a_cpu_without_clmul_is_named(void **state)
{
	(void)state;
	machine_add("eth0", "");
	machine_add_address("185.1.1.1", "eth0", "eth0");
	machine.lacks_clmul = true;
	propose();
	assert_non_null(strstr(text, CPU_CLMUL));
}

static void a_network_of_its_own(void **state)
{
	(void)state;
	machine_add("eth0", "");
	machine_add("eth1", "");
	machine_add_address("10.0.0.5", "eth0", "none");
	machine_add_address("10.1.0.5", "eth1", "none");
	propose();
	assert_int_equal(config->dataplane.port_count, 2);
	assert_listens("10.0.0.5", "10.1.0.5");
}

static void what_af_xdp_cannot_serve_gets_af_packet(void **state)
{
	(void)state;
	machine_add("bond0", "bond");
	machine_add_address("185.1.1.1", "bond0", "bond0");
	propose();
	assert_no_warning();
	assert_int_equal(config->dataplane.ports[0].type, CONFIG_PORT_AF_PACKET);
	assert_int_equal(config->dataplane.workers, 3);
}

static void what_nothing_can_serve_is_said(void **state)
{
	(void)state;
	assert_refused("ip address");
	machine_add("eth0", "");
	wish.interfaces = (const char *const[]){"eth7"};
	wish.interface_count = 1;
	assert_refused("there is no interface eth7");
	wish.interfaces = (const char *const[]){"eth0"};
	assert_refused("ip address add");
	wish.interface_count = 0;
	machine_add("wg0", "wireguard")->facts.hardware = ARPHRD_NONE;
	machine_add_address("185.1.1.1", "wg0", "wg0");
	assert_refused("no Ethernet frames");
}

static void the_interface_that_was_named(void **state)
{
	(void)state;
	machine_add("eth0", "");
	machine_add("eth1", "");
	machine_add_address("185.1.1.1", "eth0", "eth0");
	machine_add_address("185.1.2.1", "eth1", "eth1");
	wish.interfaces = (const char *const[]){"eth1"};
	wish.interface_count = 1;
	propose();
	assert_no_warning();
	assert_listens("185.1.2.1", NULL);
}

static void a_range_beside_other_servers(void **state)
{
	(void)state;
	machine_add("eth0", "");
	machine_add_address("185.1.1.1", "eth0", "eth0");
	machine_add_socket("0.0.0.0", 51820);
	propose();
	assert_no_warning();
	assert_int_equal(config->address.relay_first, 49152);
	assert_int_equal(config->address.relay_last, 65535);
}

static void a_small_machine(void **state)
{
	(void)state;
	machine_add("eth0", "");
	machine_add_address("185.1.1.1", "eth0", "eth0");
	machine.cpus = 1;
	machine.memory_mib = 400;
	propose();
	assert_no_warning();
	assert_int_equal(config->dataplane.workers, 1);
	assert_int_equal(config->dataplane.memory, 256);
}

static void a_card_to_spare(void **state)
{
	(void)state;
	strcpy(machine_add("eth0", "")->bus, "0000:01:00.0");
	strcpy(machine_add("eth1", "")->bus, "0000:01:00.1");
	strcpy(machine_add("eth2", "")->bus, "0000:01:00.2");
	machine_add_address("185.1.1.1", "eth0", "eth0");
	machine_add_address("10.0.0.1", "eth1", "eth0"); // perhaps the administrator's way in
	propose();
	assert_null(strstr(text, "pci:"));
	machine.iommu = true;
	propose();
	assert_no_warning();
	assert_non_null(strstr(text, "\n#port = pci:0000:01:00.2\n"));
	assert_null(strstr(text, "01:00.0"));
	assert_null(strstr(text, "01:00.1"));
}

static void workers_and_front_divide_the_cpus(void **state)
{
	(void)state;
	static const struct {
		unsigned cpus, gib, kept, workers, threads;
	} rows[] = {{1, 1, 0, 1, 1}, {2, 4, 0, 1, 1}, {8, 16, 0, 4, 3}, {32, 64, 0, 16, 15},
		{128, 256, 0, 32, 64}, {8, 2, 0, 5, 2}, {8, 16, 2, 5, 1}, {8, 16, 64, 4, 1}};
	struct config *kept = config_usual();
	kept->front.enabled = true;
	wish.kept = kept;
	machine_add("eth0", "")->facts.combined_queues = 64;
	machine_add_address("185.1.1.1", "eth0", "eth0");
	for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
		machine.cpus = rows[i].cpus;
		machine.memory_mib = rows[i].gib * 1024;
		kept->front.threads = rows[i].kept;
		wish.keeps_threads = rows[i].kept > 0; // the proposal then has no such line
		propose();
		assert_int_equal(config->dataplane.workers, rows[i].workers);
		assert_int_equal(config->front.threads, rows[i].threads);
	}
	config_free(kept);
}

static unsigned workers_beside_the_front(void)
{
	propose();
	assert_int_equal(config->dataplane.workers + config->front.threads, machine.cpus - 1);
	return config->dataplane.workers;
}

static void the_port_type_decides_the_share_of_the_workers(void **state)
{
	(void)state;
	struct config *kept = config_usual();
	struct machine_interface *card = machine_add("eth0", "");
	kept->front.enabled = true;
	wish.kept = kept;
	strcpy(card->bus, "0000:01:00.0");
	card->facts.combined_queues = 64;
	machine_add_address("185.1.1.1", "eth0", "eth0");
	machine.cpus = 24;
	machine.memory_mib = 65536;
	// By costs.h, the workers' shares of 23 CPUs are 14.0, 11.6 and 4.4. RSS does not load 12
	// workers of a whole NIC evenly.
	assert_int_equal(workers_beside_the_front(), 14);
	wish.cards = card->whole = true;
	assert_int_equal(workers_beside_the_front(), 11);
	card->bifurcated = true;
	assert_int_equal(workers_beside_the_front(), 4);
	config_free(kept);
}

static void whole_cards(void **state)
{
	(void)state;
	struct machine_interface *card = machine_add("eth0", "");
	strcpy(card->bus, "0000:01:00.0");
	card->facts.combined_queues = 3;
	machine_add("eth1", "");
	machine_add_address("185.1.1.1", "eth0", "eth0");
	machine_add_address("185.2.1.1", "eth1", "eth1");
	machine.cpus = 8;
	wish.cards = true;
	propose(); // DPDK has no driver for either
	assert_null(strstr(text, "pci:"));
	machine.interfaces[0].whole = true;
	propose();
	assert_no_warning();
	assert_non_null(strstr(text, "\nport = pci:0000:01:00.0,kernel=eth0\n"));
	assert_non_null(strstr(text, "\nport = af_xdp:eth1\n"));
	assert_int_equal(config->dataplane.workers, 3);
	assert_listens("185.1.1.1", "185.2.1.1");
}

static void a_whole_ixgbe_keeps_interrupts_and_can_fall_back(void **state)
{
	(void)state;
	struct machine_interface *card = machine_add("eth0", "");
	strcpy(card->bus, "0000:01:00.0");
	strcpy(card->facts.driver, "ixgbe");
	card->facts.combined_queues = 63;
	card->whole = wish.cards = true;
	machine_add_address("185.1.1.1", "eth0", "eth0");
	machine.cpus = 64;
	machine.memory_mib = 65536;
	propose();
	assert_int_equal(config->dataplane.workers, 11);
	config->dataplane.ports[0] =
		(struct config_port){.type = CONFIG_PORT_AF_XDP, .target = "eth0"};
	assert_true(config->dataplane.memory >= machine_footprint(&machine, config).least_mib);
}

// Counts the entries of a listen port's row that lead to the first worker, which has the most.
static void the_rss_plan_loads_the_workers_of_a_whole_nic_evenly(void **state)
{
	(void)state;
	struct machine_interface *card = machine_add("eth0", "");
	strcpy(card->bus, "0000:01:00.0");
	card->facts.combined_queues = 64;
	card->whole = wish.cards = true;
	machine_add_address("185.1.1.1", "eth0", "eth0");
	machine.memory_mib = 65536;
	for (machine.cpus = 3; machine.cpus <= 20; machine.cpus++) {
		propose();
		const uint16_t port = 3478;
		const unsigned workers = config->dataplane.workers;
		const unsigned bits = rss_class_bits(512, workers, &port, 1), row = 512u >> bits;
		struct rss_plan plan;
		rss_plan_make(&plan, NET_IPV4, 512, bits, workers, &port, 1);
		unsigned entries = 0;
		for (unsigned i = 0; i < 512; i++)
			entries += rss_plan_entry(&plan, i) == 0;
		for (unsigned other = 0; other < 1u << bits; other++)
			entries -= plan.home[other] == 0 ? row : 0;
		assert_in_range(entries * workers * 10, row * 10, row * 11);
		assert_true(workers * 3 >= machine.cpus * 2);
	}
}

static void a_large_server_gets_more_than_16_workers(void **state)
{
	(void)state;
	struct machine_interface *card = machine_add("eth0", "");
	strcpy(card->bus, "0000:01:00.0");
	card->facts.combined_queues = 64;
	card->whole = true;
	machine_add_address("185.1.1.1", "eth0", "eth0");
	machine.memory_mib = 65536;
	for (unsigned i = 0; i < 4; i++) {
		wish.cards = i % 2;
		machine.cpus = i < 2 ? 28 : 64;
		propose();
		assert_int_equal(config->dataplane.workers, i < 2 ? 16 : 32);
		assert_true(
			config->dataplane.memory >= machine_footprint(&machine, config).least_mib);
	}
}

// Checks that the comment above the port has the reason, and that a later setup recognises it.
static void assert_falls_back(const char *port, const char *reason)
{
	propose();
	const char *line = strstr(text, reason), *setting = strstr(text, port);
	if (!line || !setting || line > setting)
		fail_msg("expected \"%s\" above \"%s\" in:\n%s", reason, port, text);
	while (line[-1] != '\n')
		line--;
	assert_true(proposal_is_reason(line, strcspn(line, "\n")));
}

static void each_slower_port_type_has_its_reason(void **state)
{
	(void)state;
	struct machine_interface *nic = machine_add("eth0", "");
	machine_add_address("185.1.1.1", "eth0", "eth0");
	wish.cards = true;
	assert_falls_back("\nport = af_xdp:", "not a PCI device");
	nic->not_whole = "no IOMMU covers the NIC";
	assert_falls_back("\nport = af_xdp:", "no IOMMU");
	nic->not_whole = NULL;
	nic->whole = true;
	nic->master = machine_add("blue", "vrf")->facts.index;
	assert_falls_back("\nport = af_xdp:", "a member of another interface");
	wish.cards = false;
	nic->facts.mtu = 9000;
	assert_falls_back("\nport = af_packet:", "its MTU 9000");
	machine.rights = MACHINE_MAY_PACKET;
	assert_falls_back("\nport = af_packet:", "it needs NET_ADMIN");
	wish.fastest = MACHINE_MAY_SOCKET;
	assert_falls_back("\nport = socket", "your choice");
	machine.rights = MACHINE_MAY_SOCKET;
	assert_falls_back("\nport = socket", "NET_RAW");
	assert_null(strstr(text, "reserves enough")); // the dataplane would not take the hugepages
	machine_add("lo", "")->facts.hardware = ARPHRD_LOOPBACK;
	machine_add_address("127.0.0.1", "lo", "none");
	wish.interfaces = (const char *const[]){"lo"};
	wish.interface_count = 1;
	assert_falls_back("\nport = socket", "the loopback interface");
}

// Checks all port lines, which `expected` has with a space behind each.
static void assert_ports(const char *expected)
{
	char ports[256] = "";
	size_t length = 0;
	propose();
	assert_no_warning();
	for (const char *at = text; (at = strstr(at, "\nport = ")) != NULL;) {
		at += strlen("\nport = ");
		length += (size_t)snprintf(ports + length, sizeof(ports) - length, "%.*s ",
			(int)strcspn(at, "\n"), at);
	}
	assert_string_equal(ports, expected);
}

static void the_members_of_a_bond_become_ports(void **state)
{
	(void)state;
	struct machine_interface *members = machine_add_bond(BOND_MODE_8023AD);
	members[0].facts.combined_queues = members[1].facts.combined_queues = 2;
	machine_add_address("185.1.1.1", "bond0.7", "bond0.7");
	machine_add_address("2a00:b10c::1", "bond0", "bond0");
	assert_ports("af_xdp:eth0 af_xdp:eth1 ");
	assert_listens("185.1.1.1", "2a00:b10c::1");
	assert_int_equal(config->dataplane.workers, 2);
	assert_falls_back("\nport = af_xdp:eth1", "eth1 (unknown driver) is a member of bond0");
	// `setup --replace` names the old ports.
	wish.interfaces = (const char *const[]){"eth0", "eth1"};
	wish.interface_count = 2;
	assert_ports("af_xdp:eth0 af_xdp:eth1 ");
	assert_listens("185.1.1.1", "2a00:b10c::1");
	machine.rights = MACHINE_MAY_PACKET;
	assert_ports("af_packet:bond0 ");
	assert_listens("185.1.1.1", "2a00:b10c::1");
}

static void a_bond_whose_members_cannot_serve_says_why(void **state)
{
	(void)state;
	struct machine_interface *members = machine_add_bond(BOND_MODE_8023AD);
	machine_add_address("185.1.1.1", "bond0", "bond0");
	members[1].facts.mtu = 9000;
	assert_ports("af_packet:bond0 ");
	assert_falls_back("\nport = af_packet:bond0", "eth1: its MTU 9000");
	members[0].facts.bond.mode = BOND_MODE_ALB;
	assert_falls_back("\nport = af_packet:bond0", "balance-alb");
	machine.address_count = 0;
	machine_add_address("185.1.1.1", "bond0.7", "bond0.7");
	assert_ports("af_xdp:bond0.7 ");
	assert_falls_back("\nport = af_xdp:bond0.7", "balance-alb");
}

static void be_connectx(struct machine_interface *nic, const char *bus)
{
	snprintf(nic->bus, sizeof(nic->bus), "%s", bus);
	strcpy(nic->facts.driver, "mlx5_core");
	nic->whole = nic->bifurcated = true;
}

static void a_connectx_keeps_its_interface_and_vlans(void **state)
{
	(void)state;
	be_connectx(machine_add("eth0", ""), "0000:01:00.0");
	be_connectx(machine_add("eth1", ""), "0000:01:00.1");
	machine_add("eth0.7", "vlan")->lower = 1;
	machine_add_address("185.1.1.1", "eth0.7", "eth0.7");
	machine_add_address("2a00:b10c::1", "eth0", "eth0");
	machine.iommu = wish.cards = true;
	assert_ports("pci:0000:01:00.0 ");
	assert_listens("185.1.1.1", "2a00:b10c::1");
	assert_null(strstr(text, "vfio"));
}

static void only_a_connectx_is_a_pci_port_in_a_bond(void **state)
{
	(void)state;
	struct machine_interface *members = machine_add_bond(BOND_MODE_8023AD);
	machine_add_address("185.1.1.1", "bond0.7", "bond0.7");
	be_connectx(&members[0], "0000:01:00.0");
	members[1].whole = wish.cards = true;
	assert_ports("pci:0000:01:00.0 af_xdp:eth1 ");
	assert_falls_back("\nport = af_xdp:eth1", "the kernel needs it for the bond");
	members[0].facts.bond.mode = members[1].facts.bond.mode = BOND_MODE_ACTIVEBACKUP;
	assert_ports("af_xdp:eth0 af_xdp:eth1 ");
	assert_falls_back("\nport = af_xdp:eth0", "the frames of a backup member");
}

static void one_line_serves_the_bonded_ports_of_a_connectx(void **state)
{
	(void)state;
	struct machine_interface *members = machine_add_bond(BOND_MODE_8023AD);
	machine_add_address("185.1.1.1", "bond0.7", "bond0.7");
	be_connectx(&members[0], "0000:01:00.1");
	be_connectx(&members[1], "0000:01:00.0");
	wish.cards = true;
	assert_ports("pci:0000:01:00.0 ");
	assert_non_null(strstr(text, "This line also serves eth0"));
	assert_non_null(strstr(text, "xmit_hash_policy layer3+4"));
	be_connectx(&members[0], "0000:02:00.1");
	assert_ports("pci:0000:02:00.1 pci:0000:01:00.0 ");
	assert_null(strstr(text, "xmit_hash_policy"));
}

static void cards_of_a_running_relay(void **state)
{
	(void)state;
	machine_add("eth0", "tun");
	machine_add_address("185.1.1.1", "eth0", "eth0");
	wish.cards = true;
	assert_refused("systemctl stop relay-dataplane");
}

int main(void)
{
#define ON_A_MACHINE(test) cmocka_unit_test_setup_teardown(test, begin, end)
	const struct CMUnitTest tests[] = {
		ON_A_MACHINE(a_server_with_public_addresses),
		ON_A_MACHINE(a_second_uplink_in_reserve),
		ON_A_MACHINE(a_cloud_machine_behind_one_to_one_nat),
		ON_A_MACHINE(a_cloud_machine_with_public_ipv6),
		ON_A_MACHINE(local_ipv6_without_a_way_out_is_not_asked_for),
		ON_A_MACHINE(drivers_that_refuse_xdp_get_af_packet),
		ON_A_MACHINE(memory_fits_any_cpus_queues_and_mtu),
		ON_A_MACHINE(a_cpu_without_clmul_is_named),
		ON_A_MACHINE(a_network_of_its_own),
		ON_A_MACHINE(what_af_xdp_cannot_serve_gets_af_packet),
		ON_A_MACHINE(what_nothing_can_serve_is_said),
		ON_A_MACHINE(the_interface_that_was_named),
		ON_A_MACHINE(a_range_beside_other_servers),
		ON_A_MACHINE(a_small_machine),
		ON_A_MACHINE(a_card_to_spare),
		ON_A_MACHINE(whole_cards),
		ON_A_MACHINE(workers_and_front_divide_the_cpus),
		ON_A_MACHINE(the_port_type_decides_the_share_of_the_workers),
		ON_A_MACHINE(a_whole_ixgbe_keeps_interrupts_and_can_fall_back),
		ON_A_MACHINE(a_large_server_gets_more_than_16_workers),
		ON_A_MACHINE(the_rss_plan_loads_the_workers_of_a_whole_nic_evenly),
		ON_A_MACHINE(each_slower_port_type_has_its_reason),
		ON_A_MACHINE(the_members_of_a_bond_become_ports),
		ON_A_MACHINE(a_bond_whose_members_cannot_serve_says_why),
		ON_A_MACHINE(a_connectx_keeps_its_interface_and_vlans),
		ON_A_MACHINE(only_a_connectx_is_a_pci_port_in_a_bond),
		ON_A_MACHINE(one_line_serves_the_bonded_ports_of_a_connectx),
		ON_A_MACHINE(cards_of_a_running_relay),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
