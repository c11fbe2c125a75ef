// SPDX-License-Identifier: BSD-3-Clause
// The port that takes the place of a pci port while the kernel drives its NIC.
// wrap: glob
// wrap: interface_facts
// wrap: interface_link_facts
#include "dataplane/port/kinds/fallback.h"

#include <glob.h>
#include <net/if_arp.h>
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

static struct interface_facts nic;
static struct fallback fallback;
static struct fallback_reasons reasons;

int __real_glob(const char *pattern, int flags, int (*failed)(const char *, int), glob_t *out);
int __wrap_glob(const char *pattern, int flags, int (*failed)(const char *, int), glob_t *out);
int __wrap_glob(const char *pattern, int flags, int (*failed)(const char *, int), glob_t *out)
{
	if (strcmp(pattern, "/sys/module/mlx5_ib") == 0)
		return GLOB_NOMATCH;
	assert_non_null(strstr(pattern, "/0000:01:00.0"));
	if (strcmp(nic.driver, "vfio-pci") == 0 ||
		(strstr(pattern, "/drivers/") && strcmp(nic.driver, "mlx5_core") != 0))
		return GLOB_NOMATCH;
	return __real_glob("net/eth7", flags | GLOB_NOCHECK, failed, out);
}

int __wrap_interface_facts(const char *name, struct interface_facts *out);
int __wrap_interface_facts(const char *name, struct interface_facts *out)
{
	assert_string_equal(name, "eth7");
	*out = nic;
	return 0;
}

int __wrap_interface_link_facts(const char *name, struct interface_facts *out);
int __wrap_interface_link_facts(const char *name, struct interface_facts *out)
{
	return __wrap_interface_facts(name, out);
}

static enum config_port_type choose(const char *driver, unsigned queues, unsigned mtu)
{
	struct config *config = config_usual();
	config->dataplane.ports[config->dataplane.port_count++] = (struct config_port){
		.type = CONFIG_PORT_PCI, .target = "0000:01:00.0", .queues = 3};
	nic = (struct interface_facts){.name = "eth7",
		.index = 7,
		.up = true,
		.mtu = mtu,
		.hardware = ARPHRD_ETHER,
		.combined_queues = queues};
	snprintf(nic.driver, sizeof(nic.driver), "%s", driver);
	fallback_choose(config, &reasons, &fallback);
	config_free(config);
	return fallback.config.dataplane.ports[0].type;
}

static void a_nic_that_dpdk_can_have_stays(void **state)
{
	(void)state;
	assert_int_equal(choose("vfio-pci", 4, 1500), CONFIG_PORT_PCI);
	assert_false(fallback.config.dataplane.ports[0].bifurcated);
	assert_int_equal(choose("mlx5_core", 4, 1500), CONFIG_PORT_PCI);
	assert_true(fallback.config.dataplane.ports[0].bifurcated);
	assert_int_equal(choose("mlx5_core", 4, 9000), CONFIG_PORT_PCI);
	reasons.bifurcated = API_FALLBACK_FAILED;
	assert_int_equal(choose("vfio-pci", 4, 1500), CONFIG_PORT_PCI);
	assert_int_equal(choose("mlx5_core", 4, 1500), CONFIG_PORT_AF_XDP);
	assert_int_equal(choose("mlx5_core", 4, 9000), CONFIG_PORT_AF_PACKET);
	reasons.refuses_xdp[0] = true;
	assert_int_equal(choose("mlx5_core", 4, 1500), CONFIG_PORT_AF_PACKET);
	reasons = (struct fallback_reasons){};
}

static void another_gets_the_fastest_port_that_starts(void **state)
{
	(void)state;
	assert_int_equal(choose("i40e", 4, 9000), CONFIG_PORT_AF_PACKET);
	assert_non_null(strstr(fallback.no_xdp[0], "MTU"));
	assert_int_equal(choose("i40e", 64, 1500), CONFIG_PORT_AF_PACKET);
	assert_non_null(strstr(fallback.no_xdp[0], "memory = "));
	assert_int_equal(choose("i40e", 4, 1500), CONFIG_PORT_AF_XDP);
	assert_string_equal(fallback.config.dataplane.ports[0].target, "eth7");
	assert_int_equal(fallback.config.dataplane.ports[0].queues, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_nic_that_dpdk_can_have_stays),
		cmocka_unit_test(another_gets_the_fastest_port_that_starts),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
