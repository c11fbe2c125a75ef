// SPDX-License-Identifier: BSD-3-Clause
// What the kernel tells about a machine as text: a line of /proc/net/udp, a list of CPUs. Held: a
// socket that is found has a port and a family; and whatever the CPUs are called, the proposal for
// such a machine is a configuration that the programs take.
//
// topic: machine
#include "controlplane/machine/proposal.h"
#include "controlplane/machine/sockets.h"
#include "lib/config/config.h"

#include <linux/if_arp.h>
#include <stdlib.h>
#include <string.h>

static void require(bool condition)
{
	if (!condition)
		abort();
}

static void propose(const char *cpus)
{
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
		.address_count = 1,
		.cpus = 8};
	struct proposal_wish wish = {0};
	char error[PROPOSAL_ERROR_SIZE > CONFIG_ERROR_SIZE ? PROPOSAL_ERROR_SIZE
							   : CONFIG_ERROR_SIZE];
	struct config *config = NULL;
	char *text;
	size_t length;

	strncpy(card.cpus, cpus, sizeof(card.cpus) - 1);
	FILE *out = open_memstream(&text, &length);
	require(out && proposal_write(&machine, &wish, out, error) == 0);
	fputs("[turn]\nauth = open\n", out);
	fclose(out);
	require(config_parse(text, "proposal", &config, error) == 0);
	config_free(config);
	free(text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct net_endpoint socket;
	char *text = malloc(size + 1);

	require(text != NULL);
	memcpy(text, data, size);
	text[size] = 0;
	if (sockets_parse_line(text, true, &socket))
		require(socket.port && socket.address.family);
	propose(text);
	free(text);
	return 0;
}
