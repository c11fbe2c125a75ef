// SPDX-License-Identifier: BSD-3-Clause
// The workers, cores and hugepages that servers of several shapes get, from the text of their sysfs
// to the proposed file.
#include "controlplane/machine/proposal.h"
#include "tests/unit/fixtures/machine_sysfs.h"

#include <sodium.h>

#include <stdlib.h>

#define TWO_SOCKETS .nodes = 2, .cores = 16, .threads = 2

static char *text;
static struct config *config, *kept;
static struct proposal_wish wish;
static struct machine_interface *eth0;

static struct machine_interface *add_nic(const char *name, int node)
{
	struct machine_interface *nic = machine_add(name, "");
	nic->facts.combined_queues = 64;
	nic->numa_node = node;
	return nic;
}

static int begin(void **state)
{
	machine_begin(state);
	kept = config_usual();
	kept->front.enabled = false;
	wish = (struct proposal_wish){.kept = kept};
	eth0 = add_nic("eth0", 1);
	machine_add_address("185.1.1.1", "eth0", "eth0");
	return 0;
}

static void forget(void)
{
	free(text);
	text = NULL;
	config_free(config);
	config = NULL;
}

static int end(void **state)
{
	(void)state;
	forget();
	config_free(kept);
	return 0;
}

// `setup --replace` would repeat a comment that it does not recognise.
static void assert_reasons_are_recognised(void)
{
	for (const char *line = strstr(text, "[dataplane]"); line < strstr(text, "# An idle");) {
		const size_t length = strcspn(line, "\n") + 1;
		if (line[0] == '#' && !proposal_is_reason(line, length))
			fail_msg("not recognised: %.*s", (int)length, line);
		line += length;
	}
}

static void propose(void)
{
	char error[CONFIG_ERROR_SIZE + PROPOSAL_ERROR_SIZE];
	size_t length;
	forget();
	FILE *out = open_memstream(&text, &length);
	if (proposal_write(&machine, &wish, out, error))
		fail_msg("%s", error);
	fputs("[turn]\nauth = open\n", out);
	fclose(out);
	if (config_parse(text, "proposal", &config, error))
		fail_msg("%s\n%s", error, text);
	assert_reasons_are_recognised();
}

static void assert_says(const char *part)
{
	if (!strstr(text, part))
		fail_msg("\"%s\" is missing in:\n%s", part, text);
}

// Proposes, and compares the CPU of the main thread and the set of the workers' CPUs.
static void assert_places(unsigned main_cpu, const char *workers)
{
	struct port_set set = {0};
	char list[512];
	propose();
	for (unsigned i = 1; i < config->dataplane.core_count; i++)
		port_set_add(&set, config->dataplane.cores[i], config->dataplane.cores[i]);
	port_set_format(&set, list, sizeof(list));
	if (strcmp(list, workers) != 0 || config->dataplane.cores[0] != main_cpu)
		fail_msg("expected %u and %s in:\n%s", main_cpu, workers, text);
}

static void assert_advises(unsigned node, unsigned pages)
{
	char command[96];
	snprintf(command, sizeof(command), "\"echo %u >/sys/devices/system/node/node%u/hugepages/",
		pages, node);
	assert_says(command);
}

static void two_sockets_with_the_nic_on_the_second(void **state)
{
	(void)state;
	machine_be((struct server){TWO_SOCKETS, .pages = {9000, 30}, .free_pages = {9000, 10}});
	assert_places(16, "17-31,48");
	assert_says("eth0 is attached to NUMA node 1.");
	assert_says("on NUMA node 1. 10 are free there now, and 20 are in use");
	assert_advises(1, 20 + config->dataplane.memory / 2);
	// With fewer workers, the main thread has a core to itself.
	eth0->facts.combined_queues = 4;
	assert_places(16, "17-20");
	machine_be((struct server){TWO_SOCKETS, .pages = {0, 9000}, .free_pages = {0, 9000}});
	propose();
	assert_says("9000 are free there now.\n");
}

static void without_smt_the_main_thread_takes_a_core(void **state)
{
	(void)state;
	machine_be((struct server){.nodes = 2, .cores = 12, .threads = 1});
	assert_places(12, "13-23");
}

static void nodes_that_alternate_have_long_lists(void **state)
{
	(void)state;
	machine_be((struct server){
		.nodes = 2, .cores = 32, .threads = 2, .numbering = NODES_ALTERNATE});
	assert_places(1, "3,5,7,9,11,13,15,17,19,21,23,25,27,29,31,33,35,37,39,41,43,45,47,49,51,"
			 "53,55,57,59,61,63,65");
	assert_int_equal(machine.topology.cpus[127].node, 1);
}

static void eight_small_nodes(void **state)
{
	(void)state;
	machine_be((struct server){.nodes = 8, .cores = 4, .threads = 2});
	eth0->numa_node = 6;
	assert_places(24, "25-27,56");
	assert_advises(6, config->dataplane.memory / 2);
	wish.workers = 6; // the other two stay in the NIC's socket
	assert_places(24, "16-17,25-27,56");
	assert_says("Node 6 has too few cores, so other nodes run 2 slower workers.");
	assert_advises(4, config->dataplane.memory / 2 * 2 / 6 + 8);
}

static void node_numbers_with_gaps(void **state)
{
	(void)state;
	machine_be((struct server){
		.nodes = 4, .cores = 2, .threads = 1, .node_step = 8, .without_memory = "24"});
	eth0->numa_node = 24;
	assert_places(4, "5");
	assert_advises(16, config->dataplane.memory / 2);
}

static void one_socket_needs_cores_only_if_siblings_are_adjacent(void **state)
{
	(void)state;
	eth0->numa_node = 0;
	machine_be(
		(struct server){.nodes = 1, .cores = 8, .threads = 2, .numbering = SIBLINGS_LAST});
	propose();
	assert_int_equal(config->dataplane.workers, 8);
	assert_int_equal(config->dataplane.core_count, 0);
	machine_be((struct server){
		.nodes = 1, .cores = 4, .threads = 2, .numbering = SIBLINGS_ADJACENT});
	assert_places(0, "1-2,4,6");
	assert_null(strstr(text, "NUMA"));
}

static void a_vlan_over_a_bond_follows_its_nics(void **state)
{
	(void)state;
	machine_be((struct server){TWO_SOCKETS});
	add_nic("unused", 0);
	eth0->master = add_nic("eth1", 1)->master = 4;
	machine_add("bond0", "bond");
	machine_add("bond0.7", "vlan")->lower = 4;
	machine.address_count = 0;
	machine_add_address("185.1.1.1", "bond0.7", "bond0.7");
	wish.fastest = MACHINE_MAY_PACKET;
	assert_places(16, "17-31,48");
	assert_says("eth1 is attached to NUMA node 1.");
}

static void nics_on_two_nodes(void **state)
{
	(void)state;
	machine_be((struct server){TWO_SOCKETS});
	struct machine_interface *eth1 = add_nic("eth1", 0);
	machine_add_address("185.2.2.2", "eth1", "eth1");
	assert_places(0, "1-32");
	assert_says("the packets of a NIC on another node cross between nodes");
	assert_advises(1, config->dataplane.memory / 2 / 2 + 8);
	// Two more workers would not make up for the distance.
	machine_be((struct server){.nodes = 2, .cores = 8, .threads = 2});
	eth0->facts.combined_queues = eth1->facts.combined_queues = 10;
	assert_places(0, "1-7,16");
	// DPDK's driver keeps its rings on the NIC's node.
	strcpy(eth0->bus, "0000:81:00.0");
	eth0->whole = wish.cards = true;
	propose();
	assert_advises(0, config->dataplane.memory / 2);
	assert_advises(1, 8);
}

static void rounding_down_gives_up_the_second_node(void **state)
{
	(void)state;
	machine_be((struct server){.nodes = 2, .cores = 14, .threads = 2});
	add_nic("eth1", 0);
	machine_add_address("185.2.2.2", "eth1", "eth1");
	assert_places(0, "1-13,28");
}

static void a_whole_nic_gets_evenly_loaded_workers(void **state)
{
	(void)state;
	machine_be((struct server){.nodes = 2, .cores = 12, .threads = 2});
	strcpy(eth0->bus, "0000:81:00.0");
	eth0->whole = wish.cards = true;
	assert_places(12, "13-23");
	assert_says("12 workers would carry no more");
}

static void an_unknown_node(void **state)
{
	(void)state;
	eth0->numa_node = -1;
	eth0->facts.combined_queues = 4;
	machine_be((struct server){TWO_SOCKETS, .forbidden = "0,32"});
	assert_places(16, "17-20");
	assert_says("The kernel does not tell the NUMA node of eth0.");
	assert_advises(1, config->dataplane.memory / 2);
}

static void a_node_without_memory(void **state)
{
	(void)state;
	machine_be((struct server){.nodes = 4, .cores = 4, .threads = 2, .without_memory = "1,3"});
	eth0->numa_node = 3;
	assert_places(8, "9-11,24");
	assert_says("node 3. That node has no memory");
	assert_advises(2, config->dataplane.memory / 2);
	machine_be((struct server){
		.nodes = 2, .cores = 4, .threads = 1, .without_memory = "1", .forbidden = "0-3"});
	propose();
	assert_says("NUMA node 1 of the main thread has no memory");
}

static void only_cpus_that_the_dataplane_may_use(void **state)
{
	(void)state;
	machine_be((struct server){TWO_SOCKETS, .offline = "20-31,48,52-63"});
	assert_places(17, "16,18-19,49");
	machine_be((struct server){TWO_SOCKETS, .isolated = "20-31,52-63"});
	assert_places(16, "17-19,48");
	assert_says("allows 40 of 64 CPUs. It leaves out isolated CPUs");
	machine_be((struct server){TWO_SOCKETS, .forbidden = "4-63"});
	assert_places(0, "1-3");
	assert_says("node 1. The relay may use no CPU there");
	assert_advises(0, config->dataplane.memory / 2);
	machine_be((struct server){TWO_SOCKETS, .forbidden = "0-19,21-63"});
	propose();
	assert_int_equal(config->dataplane.core_count, 0);
	assert_says("The CPUs are too few for the main thread and 1 worker.");
	assert_advises(1, config->dataplane.memory / 2);
}

static void the_operator_wants_more_workers_than_the_node_has_cores(void **state)
{
	(void)state;
	machine_be((struct server){.nodes = 2, .cores = 4, .threads = 2});
	wish.workers = 6;
	assert_places(4, "0-1,5-7,12");
	assert_advises(1, config->dataplane.memory / 2);
	wish.workers = 10;
	assert_places(4, "0-3,5-7,12-14");
	assert_says("too few physical cores, so SMT siblings run 2 workers");
	wish.workers = 16;
	propose();
	assert_int_equal(config->dataplane.core_count, 0);
	assert_says("threads share CPUs");
	assert_advises(0, config->dataplane.memory / 2);
}

static void hugepages_follow_the_lines_that_stay(void **state)
{
	(void)state;
	machine_be((struct server){TWO_SOCKETS});
	wish.workers = 1;
	wish.keeps_memory = true;
	kept->dataplane.memory = 201;
	kept->dataplane.core_count = 2;
	kept->dataplane.cores[0] = 3;
	kept->dataplane.cores[1] = 4;
	propose();
	assert_advises(0, 101);
}

static void the_front_gets_the_other_cores(void **state)
{
	(void)state;
	kept->front.enabled = true;
	machine_be((struct server){TWO_SOCKETS});
	assert_places(16, "17-31,48");
	assert_int_equal(config->front.threads, 32);
	assert_null(strstr(text, "msi_irqs")); // the dataplane moves those of af_xdp
	machine.interfaces[0].facts.mtu = 9000;
	propose();
	assert_says(
		"\"cd /sys/class/net/eth0/device; for i in $(ls msi_irqs); do cat local_cpulist >");
	const char *advice = strstr(text, "# The workers run on the NUMA node of eth0.");
	assert_true(advice && proposal_is_reason(advice, strcspn(advice, "\n")));
	machine_be((struct server){.nodes = 1, .cores = 8, .threads = 2});
	propose();
	assert_int_equal(config->dataplane.workers, 8);
	assert_int_equal(config->front.threads, 7);
}

static void comments_of_released_versions_are_recognised(void **state)
{
	(void)state;
	static const char *const comments[] = {
		"# This machine has 64 CPUs. The number of workers is also limited by the ports' "
		"queues.",
		"# CPUs of NUMA node 1, to which eth0 is attached: one for the main thread, then "
		"one for each worker.",
		"# The relay uses hugepages, which are faster, if 256 pages are free on NUMA node "
		"0.",
		"# Clients by TCP and TLS get the CPUs that the dataplane leaves."};
	for (size_t i = 0; i < sizeof(comments) / sizeof(*comments); i++)
		assert_true(proposal_is_reason(comments[i], strlen(comments[i])));
}

static void any_server_gets_allowed_cpus_and_a_core_for_each_worker(void **state)
{
	(void)state;
	for (int round = 0; round < 100; round++) {
		char forbidden[32];
		struct server kind = {
			.nodes = 1u << randombytes_uniform(4), .forbidden = forbidden};
		kind.cores = 3 + randombytes_uniform(6);
		kind.threads = 1 + randombytes_uniform(2);
		kind.numbering = (enum numbering)randombytes_uniform(3);
		const unsigned cpus = kind.nodes * kind.cores * kind.threads;
		const unsigned first = randombytes_uniform(cpus);
		snprintf(forbidden, sizeof(forbidden), "%u-%u", first,
			first + randombytes_uniform(cpus - 2));
		eth0->numa_node = (int)randombytes_uniform(kind.nodes + 1) - 1;
		machine_be(kind);
		propose();
		const unsigned *cores = config->dataplane.cores;
		assert_true(config->dataplane.core_count > 0 || kind.nodes == 1);
		for (unsigned i = 0; i < config->dataplane.core_count; i++) {
			assert_true(server_allows(cores[i]));
			for (unsigned j = 1; j < i; j++)
				assert_int_not_equal(
					server_core_of(cores[i]), server_core_of(cores[j]));
		}
		if (kind.nodes > 1)
			assert_advises(server_node_of(cores[0]), config->dataplane.memory / 2);
	}
}

int main(void)
{
#define ON_A_SERVER(test) cmocka_unit_test_setup_teardown(test, begin, end)
	const struct CMUnitTest tests[] = {
		ON_A_SERVER(two_sockets_with_the_nic_on_the_second),
		ON_A_SERVER(without_smt_the_main_thread_takes_a_core),
		ON_A_SERVER(nodes_that_alternate_have_long_lists),
		ON_A_SERVER(eight_small_nodes),
		ON_A_SERVER(node_numbers_with_gaps),
		ON_A_SERVER(one_socket_needs_cores_only_if_siblings_are_adjacent),
		ON_A_SERVER(a_vlan_over_a_bond_follows_its_nics),
		ON_A_SERVER(nics_on_two_nodes),
		ON_A_SERVER(rounding_down_gives_up_the_second_node),
		ON_A_SERVER(a_whole_nic_gets_evenly_loaded_workers),
		ON_A_SERVER(an_unknown_node),
		ON_A_SERVER(a_node_without_memory),
		ON_A_SERVER(only_cpus_that_the_dataplane_may_use),
		ON_A_SERVER(the_operator_wants_more_workers_than_the_node_has_cores),
		ON_A_SERVER(hugepages_follow_the_lines_that_stay),
		ON_A_SERVER(the_front_gets_the_other_cores),
		ON_A_SERVER(comments_of_released_versions_are_recognised),
		ON_A_SERVER(any_server_gets_allowed_cpus_and_a_core_for_each_worker),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
