// SPDX-License-Identifier: BSD-3-Clause
// What is said of a configuration that does not fit the machine.
#include "controlplane/machine/checks.h"
#include "lib/crypto/cpu.h"
#include "lib/host/architecture.h"
#include "tests/unit/fixtures/machine_facts.h"

#include <stdlib.h>

#define REST "auth = rest\nsecret = a secret that is long enough\n"

static char said[8192];

// All warnings of both kinds, one a line.
static const char *say(const char *dataplane, const char *address)
{
	char text[1024], error[CONFIG_ERROR_SIZE];
	struct config *config;
	struct warnings warnings = {0};
	size_t length = 0;
	snprintf(text, sizeof(text), "[dataplane]\n%s[address]\n%s[turn]\n" REST, dataplane,
		address);
	if (config_parse(text, "test", &config, error))
		fail_msg("%s", error);
	machine_check(&machine, config, &warnings);
	machine_check_start(&machine, config, &warnings);
	said[0] = 0;
	for (unsigned i = 0; i < warnings.count; i++)
		length += (size_t)snprintf(said + length, sizeof(said) - length, "%u %s\n",
			warnings.list[i].priority, warnings.list[i].text);
	warnings_clear(&warnings);
	config_free(config);
	return said;
}

// One warning alone, with this priority and these parts.
static void expect(const char *text, char priority, const char *what, const char *command)
{
	const char *end = strchr(text, '\n');
	if (text[0] != priority || !strstr(text, what) || !strstr(text, command) || !end || end[1])
		fail_msg(
			"expected \"%c ...%s...%s\" alone, not\n%s", priority, what, command, text);
}

static void a_machine_that_serves_gets_no_warning(void **state)
{
	(void)state;
	machine_add("eth0", "");
	machine_add_address("185.1.1.9", "eth0", "eth0");
	machine_add_address("2a00:b10c::1", "eth0", "eth0");
	assert_string_equal(
		say("port = af_xdp:eth0\n", "listen = 185.1.1.9\nlisten = 2a00:b10c::1\n"), "");
	// A VLAN on a port is served by it.
	machine_add("eth0.7", "vlan")->lower = 1;
	machine_add_address("185.1.1.10", "eth0.7", "eth0.7");
	assert_string_equal(say("port = af_xdp:eth0\n", "listen = 185.1.1.10\n"), "");
	// A public address on a dummy interface, which routes lead to.
	machine_add("dummy0", "dummy");
	machine_add_address("185.1.1.1", "dummy0", "eth0");
	assert_string_equal(say("port = af_xdp:eth0\n", "listen = 185.1.1.1\n"), "");
	// The kernel's side of a port that is not the kernel's.
	machine_add("relay1", "tun");
	machine_add_address("185.1.1.2", "relay1", "relay1");
	assert_string_equal(
		say("port = af_xdp:eth0\nport = pci:0000:01:00.0\n", "listen = 185.1.1.2\n"), "");
}

static void each_member_of_a_bond_needs_a_port_and_a_partner(void **state)
{
	(void)state;
	static const char *const both = "port = af_xdp:eth0\nport = af_xdp:eth1\n",
				 *const listen = "listen = 185.1.1.9\n";
	struct machine_interface *members = machine_add_bond(BOND_MODE_8023AD);
	machine_add_address("185.1.1.9", "bond0.7", "bond0.7");
	assert_string_equal(say(both, listen), "");
	assert_string_equal(say("port = af_packet:bond0\n", listen), "");
	expect(say("port = af_xdp:eth0\n", listen), '4', "eth1 is a member of the bond bond0",
		"port = af_xdp:eth1");
	machine_add("eth2", "");
	expect(say("port = af_xdp:eth2\n", listen), '4', "leave by bond0.7", "port = af_xdp:eth0");
	members[1].facts.member.active = false;
	expect(say(both, listen), '4', "eth1 has a link, but LACP", "/proc/net/bonding/bond0");
}

static void an_interface_that_cannot_serve_is_named_with_its_command(void **state)
{
	(void)state;
	struct interface_facts *facts = &machine_add("eth0", "")->facts;
	machine_add_address("185.1.1.1", "eth0", "eth0");
	facts->up = false;
	expect(say("port = af_xdp:eth0\n", "listen = 185.1.1.1\n"), '3',
		"port af_xdp:eth0: ", "ip link set eth0 up");
	facts->up = facts->rx_gro_list = true;
	expect(say("port = af_packet:eth0\n", "listen = 185.1.1.1\n"), '4',
		"port af_packet:eth0: ", "ethtool -K eth0");
	facts->mtu = 9000;
	expect(say("port = af_xdp:eth0\n", "listen = 185.1.1.1\n"), '3',
		"port af_xdp:eth0: ", "ip link set eth0 mtu");
	facts->mtu = 1500;
	expect(say("port = af_xdp:eth0\nport = af_xdp:eth7\n", "listen = 185.1.1.1\n"), '3',
		"port af_xdp:eth7: there is no such interface", "ip -br link");
}

static void replies_that_leave_by_no_port(void **state)
{
	(void)state;
	machine_add("eth0", "");
	machine_add("eth1", "");
	machine_add_address("185.1.1.1", "eth0", "eth1");
	expect(say("port = af_xdp:eth0\n", "listen = 185.1.1.1\n"), '4',
		"replies from 185.1.1.1 to the Internet leave by eth1", "port = af_xdp:eth1");
	assert_string_equal(
		say("port = af_xdp:eth0\nport = af_xdp:eth1\n", "listen = 185.1.1.1\n"), "");
}

static void an_address_on_another_interface_than_the_ports(void **state)
{
	(void)state;
	machine_add("eth0", "");
	machine_add("eth1", "");
	machine_add_address("185.1.1.1", "eth1", "eth0");
	expect(say("port = af_xdp:eth0\n", "listen = 185.1.1.1\n"), '4',
		"listen 185.1.1.1 is on eth1", "port = af_xdp:eth1");
}

// One cause, one warning: that of the port says what to do.
static void an_address_on_the_bridge_above_the_port(void **state)
{
	(void)state;
	struct machine_interface *member = machine_add("eth0", "");
	machine_add("br0", "bridge");
	member->master = 2;
	strcpy(member->facts.master, "br0");
	strcpy(member->facts.master_kind, "bridge");
	machine_add_address("185.1.1.1", "br0", "br0");
	expect(say("port = af_xdp:eth0\n", "listen = 185.1.1.1\n"), '3', "port af_xdp:eth0",
		"port = af_xdp:br0");
}

static void a_private_address_without_an_external_one(void **state)
{
	(void)state;
	machine_add("eth0", "");
	machine_add_address("10.0.0.5", "eth0", "eth0");
	expect(say("port = af_xdp:eth0\n", "listen = 10.0.0.5\n"), '4',
		"10.0.0.5 is not reachable from the Internet",
		"listen = 10.0.0.5 external=PUBLIC-ADDRESS");
	assert_string_equal(
		say("port = af_xdp:eth0\n", "listen = 10.0.0.5 external=185.1.1.1\n"), "");
}

static void an_address_that_no_interface_has(void **state)
{
	(void)state;
	machine_add("eth0", "");
	expect(say("port = af_xdp:eth0\n", "listen = 185.1.1.1\n"), '3',
		"185.1.1.1 is on no interface", "ip address add");
}

static void another_server_on_the_relays_ports(void **state)
{
	(void)state;
	static const struct {
		const char *address;
		uint16_t port;
		const char *command; // NULL: it takes nothing of the relay's
	} sockets[] = {
		{"0.0.0.0", 3478, "ss -lunp sport = :3478"},
		{"185.1.1.1", 3479, "ss -lunp sport = :3479"},
		{"::", 3481, "ss -lunp sport = :3481"}, {"185.1.1.2", 3478, NULL},
		{"127.0.0.1", 3478, NULL}, {"0.0.0.0", 53, NULL},
		{"0.0.0.0", 51820, NULL}, // WireGuard's usual port
	};
	machine_add("eth0", "");
	machine_add_address("185.1.1.1", "eth0", "eth0");
	for (size_t i = 0; i < sizeof(sockets) / sizeof(sockets[0]); i++) {
		machine.socket_count = 0;
		machine_add_socket(sockets[i].address, sockets[i].port);
		say("port = af_xdp:eth0\n", "listen = 185.1.1.1\n");
		if (sockets[i].command)
			expect(said, '4', "other", sockets[i].command);
		else
			assert_string_equal(said, "");
	}
	expect(say("port = af_xdp:eth0\n", "listen = 185.1.1.1\n[guard]\nunallocated = drop\n"),
		'4', "other", "ss -lunp sport = :51820");
}

static void ports_that_the_hosts_own_connections_may_take(void **state)
{
	(void)state;
	machine_add("eth0", "");
	machine_add_address("185.1.1.1", "eth0", "eth0");
	strcpy(machine.reserved_ports, "");
	assert_string_equal(say("port = af_xdp:eth0\n", "listen = 185.1.1.1\n"), "");
	expect(say("port = af_xdp:eth0\n", "listen = 185.1.1.1\n[guard]\nunallocated = drop\n"),
		'4', "11848 of the relayed ports",
		"add 49152-65535 to sysctl net.ipv4.ip_local_reserved_ports");
}

static void memory_and_cpus_that_are_not_there(void **state)
{
	(void)state;
	machine_add("eth0", "");
	machine_add_address("185.1.1.1", "eth0", "eth0");
	machine.memory_mib = 300;
	expect(say("port = af_xdp:eth0\n", "listen = 185.1.1.1\n"), '3', "300 MiB are free",
		"[dataplane] memory");
	machine.hugepages = 256;
	assert_string_equal(
		say("port = af_xdp:eth0\nhugepages = yes\n", "listen = 185.1.1.1\n"), "");
	machine.memory_mib = machine.hugepages = 0; // not known
	assert_string_equal(
		say("port = af_xdp:eth0\nhugepages = yes\n", "listen = 185.1.1.1\n"), "");
	machine.memory_mib = 8000;
	machine.hugepages = 3;
	char command[128];
	snprintf(command, sizeof(command), ARCHITECTURE_RESERVE_HUGEPAGES, 256);
	expect(say("port = af_xdp:eth0\nhugepages = yes\n", "listen = 185.1.1.1\n"), '3',
		"6 MiB of them are free", command);
	machine.hugepages_used = 1000;
	snprintf(command, sizeof(command), ARCHITECTURE_RESERVE_HUGEPAGES, 1257);
	expect(say("port = af_xdp:eth0\nhugepages = yes\nmemory = 513\n", "listen = 185.1.1.1\n"),
		'3', "6 MiB of them are free", command);
	expect(say("port = af_xdp:eth0\nworkers = 4\n", "listen = 185.1.1.1\n"), '4',
		"4 CPUs are too few for 4 workers", "idle = sleep");
	assert_string_equal(
		say("port = af_xdp:eth0\nworkers = 4\nidle = sleep\n", "listen = 185.1.1.1\n"), "");
}

static void a_firewall_that_does_not_see_the_relay(void **state)
{
	(void)state;
	machine_add("eth0", "");
	machine_add_address("185.1.1.1", "eth0", "eth0");
	machine.ruleset.incomplete = true;
	expect(say("port = af_xdp:eth0\n", "listen = 185.1.1.1\n"), '4', "firewall does not see",
		"relayctl guard block");
	assert_string_equal(
		say("port = af_xdp:eth0\n", "listen = 185.1.1.1\n[guard]\nblock = 185.2.0.0/16\n"),
		"");
}

static void memory_that_does_not_hold_the_buffers(void **state)
{
	(void)state;
	struct interface_facts *facts = &machine_add("eth0", "")->facts;
	machine_add_address("185.1.1.1", "eth0", "eth0");
	facts->combined_queues = 32;
	expect(say("port = af_xdp:eth0\n", "listen = 185.1.1.1\n"), '3', "memory is 512 MiB, but",
		"set [dataplane] memory = ");
	expect(say("port = af_xdp:eth0\nmemory = 704\n", "listen = 185.1.1.1\n"), '4',
		"drivers have to copy", "set [dataplane] memory = ");
	strcpy(facts->kind, "veth"); // which copies in any case
	assert_string_equal(say("port = af_xdp:eth0\nmemory = 704\n", "listen = 185.1.1.1\n"), "");
}

static void drivers_that_will_not_serve_af_xdp(void **state)
{
	(void)state;
	struct interface_facts *facts = &machine_add("eth0", "")->facts;
	machine_add_address("185.1.1.1", "eth0", "eth0");
	strcpy(facts->driver, "hv_netvsc");
	assert_string_equal(say("port = af_xdp:eth0\n", "listen = 185.1.1.1\n"), "");
	facts->rx_lro = true;
	expect(say("port = af_xdp:eth0\n", "listen = 185.1.1.1\n"), '3', "LRO", "af_packet:eth0");
	facts->rx_lro = false;
	machine_add("enP1s1", "")->master = facts->index;
	expect(say("port = af_xdp:eth0\n", "listen = 185.1.1.1\n"), '3', "virtual function",
		"af_packet:eth0");
	assert_string_equal(say("port = af_packet:eth0\n", "listen = 185.1.1.1\n"), "");
}

static void a_federation_on_a_cpu_without_clmul(void **state)
{
	(void)state;
	machine_add("eth0", "");
	machine_add_address("185.1.1.1", "eth0", "eth0");
	machine.lacks_clmul = true;
	assert_string_equal(say("port = af_xdp:eth0\n", "listen = 185.1.1.1\n"), "");
	expect(say("port = af_xdp:eth0\n", "listen = 185.1.1.1\n[federation]\nmode = closed\n"),
		'4', CPU_CLMUL, "CPU type");
}

int main(void)
{
#define ON_A_MACHINE(test) cmocka_unit_test_setup(test, machine_begin)
	const struct CMUnitTest tests[] = {
		ON_A_MACHINE(a_machine_that_serves_gets_no_warning),
		ON_A_MACHINE(each_member_of_a_bond_needs_a_port_and_a_partner),
		ON_A_MACHINE(an_interface_that_cannot_serve_is_named_with_its_command),
		ON_A_MACHINE(replies_that_leave_by_no_port),
		ON_A_MACHINE(an_address_on_another_interface_than_the_ports),
		ON_A_MACHINE(an_address_on_the_bridge_above_the_port),
		ON_A_MACHINE(a_private_address_without_an_external_one),
		ON_A_MACHINE(an_address_that_no_interface_has),
		ON_A_MACHINE(another_server_on_the_relays_ports),
		ON_A_MACHINE(ports_that_the_hosts_own_connections_may_take),
		ON_A_MACHINE(memory_and_cpus_that_are_not_there),
		ON_A_MACHINE(memory_that_does_not_hold_the_buffers),
		ON_A_MACHINE(drivers_that_will_not_serve_af_xdp),
		ON_A_MACHINE(a_federation_on_a_cpu_without_clmul),
		ON_A_MACHINE(a_firewall_that_does_not_see_the_relay),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
