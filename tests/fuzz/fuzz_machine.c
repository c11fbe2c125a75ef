// SPDX-License-Identifier: BSD-3-Clause
// What the kernel tells about a machine as text: the files of sysfs about CPUs and nodes. Held:
// whatever those files say, the proposal is a configuration that the programs take, and names only
// allowed CPUs.
//
// topic: machine
#include "controlplane/machine/proposal.h"
#include "lib/config/config.h"

#include <linux/if_arp.h>
#include <stdlib.h>
#include <string.h>

static void require(bool condition)
{
	if (!condition)
		abort();
}

static const char *unread;

// Each file that is read gets the next line of the input.
static void read_line(const char *path, char *text, int size)
{
	const size_t length = strcspn(unread, "\n");

	(void)path;
	snprintf(text, (size_t)size, "%.*s", (int)length, unread);
	unread += length + (unread[length] != 0);
}

// The first byte is the affinity mask, and the second one the operator's number of workers.
static void propose(const char *input)
{
	cpu_set_t allowed;
	struct machine_interface card = {.numa_node = 1,
		.facts = {.name = "eth0",
			.index = 1,
			.up = true,
			.mtu = 1500,
			.hardware = ARPHRD_ETHER,
			.combined_queues = 3}};
	struct machine_address address = {.address = {.bytes = {185, 1, 1, 1}, .family = NET_IPV4},
		.interface = 1,
		.lasting = true,
		.way_out = 1};
	struct machine machine = {.interfaces = &card,
		.interface_count = 1,
		.addresses = &address,
		.address_count = 1};
	struct proposal_wish wish = {0};
	char error[PROPOSAL_ERROR_SIZE > CONFIG_ERROR_SIZE ? PROPOSAL_ERROR_SIZE
							   : CONFIG_ERROR_SIZE];
	struct config *config = NULL;
	char *text;
	size_t length;

	if (strlen(input) < 2)
		return;
	CPU_ZERO(&allowed);
	for (unsigned cpu = 0; cpu < 8; cpu++)
		if ((uint8_t)input[0] >> cpu & 1)
			CPU_SET(cpu, &allowed);
	machine.cpus = (unsigned)CPU_COUNT(&allowed);
	wish.workers = (uint8_t)input[1] % 16;
	unread = input + 2;
	topology_read(&machine.topology, &allowed, read_line);
	FILE *out = open_memstream(&text, &length);
	require(out && proposal_write(&machine, &wish, out, error) == 0);
	fputs("[turn]\nauth = open\n", out);
	fclose(out);
	require(config_parse(text, "proposal", &config, error) == 0);
	for (unsigned i = 0; i < config->dataplane.core_count; i++)
		require(CPU_ISSET(config->dataplane.cores[i], &allowed));
	config_free(config);
	free(text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	char *text = malloc(size + 1);

	require(text != NULL);
	memcpy(text, data, size);
	text[size] = 0;
	propose(text);
	free(text);
	return 0;
}
