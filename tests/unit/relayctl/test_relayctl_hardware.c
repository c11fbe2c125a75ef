// SPDX-License-Identifier: BSD-3-Clause
// What the report shows of a NIC that has rings, RSS and firmware, as no virtual interface does.
// wrap: ethtool_ask
// wrap: ioctl
#include "controlplane/relayctl/hardware.h"
#include "tests/unit/fixtures/kernel_nic.h"

#include <setjmp.h>
#include <stdlib.h>

#include <cmocka.h>

int __real_ethtool_ask(const char *name, void *command);
int __wrap_ethtool_ask(const char *name, void *command);
int __wrap_ethtool_ask(const char *name, void *command)
{
	switch (*(uint32_t *)command) {
	case ETHTOOL_GDRVINFO:
		*(struct ethtool_drvinfo *)command = (struct ethtool_drvinfo){.driver = "ice",
			.version = "6.1.0",
			.fw_version = "4.40 0x8001c967 1.3534.0",
			.bus_info = "0000:5e:00.0"};
		return 0;
	case ETHTOOL_GRINGPARAM:
		*(struct ethtool_ringparam *)command =
			(struct ethtool_ringparam){.rx_pending = 2048,
				.rx_max_pending = 8160,
				.tx_pending = 256,
				.tx_max_pending = 8160};
		return 0;
	default:
		return __real_ethtool_ask(name, command);
	}
}

static char *print(void)
{
	char *text;
	size_t size;
	FILE *out = open_memstream(&text, &size);
	hardware_print_interface("model0", out);
	fclose(out);
	return text;
}

static void all_facts_but_the_key_are_shown(void **)
{
	nic = (struct kernel_nic){.channels_max = 64,
		.entries = 20,
		.key_size = 52,
		.now = {.channels = 3,
			.function = NIC_TOEPLITZ,
			.udp_fields = {NIC_PORTS, NIC_ADDRESSES}}};
	nic_default_table();
	char *text = print();
	assert_string_equal(text,
		"model0\n"
		"  driver          ice 6.1.0\n"
		"  firmware        4.40 0x8001c967 1.3534.0\n"
		"  bus             0000:5e:00.0\n"
		"  channels        combined 3 of 64, RX 0 of 0, TX 0 of 0, other 1 of 0\n"
		"  rings           RX 2048 of 8160, TX 256 of 8160, RX jumbo 0 of 0\n"
		"  RSS             toeplitz, key of 52 bytes, 20 entries\n"
		"  RSS of UDP      IPv4 by addresses and ports, IPv6 by addresses\n"
		"  RSS table    0  0 1 2 0 1 2 0 1 2 0 1 2 0 1 2 0\n"
		"  RSS table   16  1 2 0 1\n"
		"  counters        not reported\n");
	free(text);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(all_facts_but_the_key_are_shown)};
	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
