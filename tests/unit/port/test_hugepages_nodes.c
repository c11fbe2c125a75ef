// SPDX-License-Identifier: BSD-3-Clause
// The choice of hugepages on a machine with two NUMA nodes. CPU n is on node n, the NIC on node 1.
// wrap: fopen
// wrap: access
#include "dataplane/port/hugepages.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

enum { USED = 1000 }; // pages that other programs have taken on each node

static const unsigned *pages; // free ones

FILE *__wrap_fopen(const char *path, const char *mode);
FILE *__wrap_fopen(const char *path, const char *mode)
{
	static char text[16];
	unsigned node, number = strstr(path, "/numa_node") ? 1 : pages[0] + pages[1];
	if (sscanf(path, "/sys/devices/system/node/node%u/", &node) == 1)
		number = pages[node];
	if (strstr(path, "/nr_hugepages"))
		number += strstr(path, "/node/") ? USED : 2 * USED;
	return fmemopen(text, (size_t)sprintf(text, "%u\n", number), mode);
}

int __wrap_access(const char *path, int mode);
int __wrap_access(const char *path, int mode)
{
	(void)mode;
	return strstr(path, "node0/cpu0") || strstr(path, "node1/cpu1") ? 0 : -1;
}

static void pages_count_where_they_are_needed(void **state)
{
	(void)state;
	static const struct {
		enum config_port_type type;
		unsigned cpu, pages[2];
		bool demanded, used;
		int node;
		const char *warning;
	} rows[] = {
		{CONFIG_PORT_AF_XDP, 0, {0, 0}, false, false, -1, ""},
		{CONFIG_PORT_AF_XDP, 0, {256, 0}, false, true, 0, ""},
		{CONFIG_PORT_AF_XDP, 1, {256, 256}, false, true, 1, ""},
		{CONFIG_PORT_AF_XDP, 1, {128, 128}, false, false, -1, "node1/hugepages"},
		{CONFIG_PORT_AF_XDP, 0, {128, 128}, true, true, -1, "echo 1256 >"},
		{CONFIG_PORT_PCI, 1, {0, 256}, false, true, 1, ""},
		{CONFIG_PORT_PCI, 1, {128, 128}, false, true, -1, "other nodes"},
		{CONFIG_PORT_PCI, 0, {256, 0}, false, false, -1, "node1/hugepages"},
		{CONFIG_PORT_PCI, 0, {0, 256}, false, false, -1, "node0/hugepages"},
	};
	static struct config config = {.dataplane = {.memory = 512, .port_count = 1}};
	for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
		char error[EAL_ERROR_SIZE];
		struct eal eal = {.main_core = rows[i].cpu};
		pages = rows[i].pages;
		config.dataplane.ports[0].type = rows[i].type;
		config.dataplane.hugepages = rows[i].demanded ? CONFIG_YES : CONFIG_AUTO;
		assert_int_equal(hugepages_choose(&config, &eal, error), 0);
		assert_int_equal(eal.hugepages, rows[i].used);
		assert_int_equal(eal.node, rows[i].node);
		assert_int_equal(!eal.warning[0], !rows[i].warning[0]);
		assert_non_null(strstr(eal.warning, rows[i].warning));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(pages_count_where_they_are_needed),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
