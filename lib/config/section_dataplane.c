// SPDX-License-Identifier: BSD-3-Clause
// [dataplane]: ports, workers, cores and memory of relay-dataplane.

#include "lib/config/parser.h"
#include "lib/config/printer.h"

enum {
	WORKERS_MAX = 64,
	CORE_MAX = 1023, // what a kernel CPU mask holds
};

static bool add_core(struct config_parser *parser, unsigned core)
{
	struct config *config = parser->config;

	for (unsigned i = 0; i < config->dataplane.core_count; i++)
		if (config->dataplane.cores[i] == core) {
			config_fail(
				parser, "core %u is listed twice; expected each core once", core);
			return false;
		}
	if (config->dataplane.core_count == CONFIG_CORES_MAX) {
		config_fail(parser, "more than %d cores; expected one per worker and one more",
			CONFIG_CORES_MAX);
		return false;
	}
	config->dataplane.cores[config->dataplane.core_count++] = core;
	return true;
}

// Digits at *text, which is moved behind them.
static bool read_core(const char **text, unsigned *core)
{
	const char *c = *text;
	unsigned number = 0;

	for (; *c >= '0' && *c <= '9' && number <= CORE_MAX; c++)
		number = number * 10 + (unsigned)(*c - '0');
	if (c == *text || number > CORE_MAX)
		return false;
	*text = c;
	*core = number;
	return true;
}

static void parse_cores(struct config_parser *parser, const char *value)
{
	for (const char *c = value;;) {
		unsigned first, last;

		c += strspn(c, " \t");
		if (!read_core(&c, &first))
			break;
		last = first;
		if (*c == '-') {
			c++;
			if (!read_core(&c, &last) || last < first)
				break;
		}
		for (unsigned core = first; core <= last; core++)
			if (!add_core(parser, core))
				return;
		c += strspn(c, " \t");
		if (*c == 0)
			return;
		if (*c++ != ',')
			break;
	}
	config_fail(parser,
		"\"%.64s\" is not a list of cores; expected something like 0,2-5 (0 to %d)", value,
		CORE_MAX);
}

static void print_cores(const struct config *config, unsigned item, struct config_printer *out)
{
	char text[CONFIG_PRINTED_SIZE] = "";

	(void)item;
	for (unsigned i = 0; i < config->dataplane.core_count; i++)
		config_append(text, "%s%u", i > 0 ? "," : "", config->dataplane.cores[i]);
	out->text(out, text);
}

static const struct config_choice switches[] = {
	{.name = "auto", .value = CONFIG_AUTO},
	{.name = "yes", .value = CONFIG_YES},
	{.name = "no", .value = CONFIG_NO},
	{.name = "true", .value = CONFIG_YES},
	{.name = "false", .value = CONFIG_NO},
	{.name = "on", .value = CONFIG_YES},
	{.name = "off", .value = CONFIG_NO},
	{0},
};

static const struct config_choice idle_modes[] = {
	{.name = "poll", .value = CONFIG_IDLE_POLL},
	{.name = "sleep", .value = CONFIG_IDLE_SLEEP},
	{0},
};

static const struct config_key keys[] = {
	{
		.name = "port",
		CONFIG_LIST(dataplane.ports, dataplane.port_count),
		.repeatable = true,
		.required = true,
		.restart = CONFIG_RESTART_DATAPLANE,
		.parse = config_port_parse,
		.print = config_port_print,
		.walk = config_port_walk,
		.values = "`TYPE:TARGET,OPTION...`",
		.example = "af_xdp:eth0",
		.help = "A network port of the relay.\n\n"
			"The value begins with a type and its target:\n\n"
			"- `af_xdp:INTERFACE`: an AF_XDP socket. The kernel keeps the interface, "
			"and the relay takes only its own UDP traffic.\n"
			"- `af_packet:INTERFACE`: like `af_xdp`, but through a slower packet "
			"socket.\n"
			"- `socket`: ordinary UDP sockets on all interfaces, loopback included. "
			"This type is the slowest, and needs no capability. It has no options, and "
			"must be the only port.\n"
			"- `pci:ADDRESS`: a NIC bound to vfio-pci, such as `pci:0000:01:00.0`. If "
			"the kernel still drives the NIC, the port falls back to `af_xdp`. The "
			"exception is a [ConnectX](nics.md#connectx), which keeps its kernel "
			"driver.\n"
			"- `tap:NAME`: a TAP interface that the relay creates.\n"
			"- `memif:PATH`: shared memory with another DPDK program.\n"
			"- `ring` or `ring:NAME`: for tests.\n\n"
			"Options follow, separated by commas, as in "
			"`memif:/run/other.sock,id=1,role=server,queues=2`:\n\n"
			"- `queues=`: 1 to 64 queues. By default, a port uses one queue for each "
			"worker. With `af_xdp`, a veth or TAP keeps the number that it has.\n"
			"- `kernel=`: name of the TAP by which the kernel gets its own packets, "
			"for `pci`, `tap`, `memif` and `ring`. The default is `relayN`.\n"
			"- `id=`: number of a `memif` connection. The default is 0.\n"
			"- `role=`: `client` or `server`, for `memif`. The default is `client`.",
	},
	{
		.name = "workers",
		CONFIG_NUMBER(dataplane.workers, 1, WORKERS_MAX),
		.usual = "1",
		.restart = CONFIG_RESTART_DATAPLANE,
		.help = "Threads that forward packets.",
	},
	{
		.name = "cores",
		CONFIG_LIST(dataplane.cores, dataplane.core_count),
		.without = "the first CPUs that the process may use",
		.restart = CONFIG_RESTART_DATAPLANE,
		.parse = parse_cores,
		.print = print_cores,
		.values = "list such as `0,2-5`",
		.example = "0,1",
		.help = "The CPUs to use: first one for the main thread, then exactly one for each "
			"worker.",
	},
	{
		.name = "hugepages",
		CONFIG_CHOICE(dataplane.hugepages, switches),
		.usual = "auto",
		.restart = CONFIG_RESTART_DATAPLANE,
		.help = "Whether the dataplane uses 2 MiB hugepages.\n\n"
			"With `auto` the relay uses hugepages if enough are free (sysctl "
			"`vm.nr_hugepages`). Reserve them on [the right NUMA "
			"node](nics.md#hugepages-and-numa-nodes). With `yes` the relay does not "
			"start without hugepages.",
	},
	{
		.name = "memory",
		CONFIG_NUMBER(dataplane.memory, 64, 1024 * 1024),
		.unit = &config_mebibytes,
		.usual = "512",
		.restart = CONFIG_RESTART_DATAPLANE,
		.help = "Memory for packets and tables.",
	},
	{
		.name = "routes",
		CONFIG_NUMBER(dataplane.routes, 1024, 16 * 1024 * 1024),
		.usual = "131072",
		.restart = CONFIG_RESTART_DATAPLANE,
		.shown_behind = "allocations",
		.help = "How many prefixes of the kernel's routing tables the relay can hold, at "
			"about 50 bytes each.\n\n"
			"A full Internet routing table has more than a million prefixes: set "
			"2000000 for it.",
		.details = "If the kernel has more IPv4 and IPv6 prefixes than `routes`, the rest "
			   "is not routed.",
	},
	{
		.name = "mappings",
		CONFIG_NUMBER(dataplane.mappings, 16, 16 * 1024 * 1024),
		.usual = "65536",
		.restart = CONFIG_RESTART_DATAPLANE,
		.help = "How many channels each worker can hold, and as many permissions. Each "
			"takes about 150 bytes of `memory`.",
		.details =
			"A channel or permission that carries packets takes about 250 bytes more. "
			"Those are ordinary memory, and no part of `memory`.",
	},
	{
		.name = "allocations",
		CONFIG_NUMBER(dataplane.allocations, 16, 4 * 1024 * 1024),
		.without = "a quarter of `mappings`",
		.restart = CONFIG_RESTART_DATAPLANE,
		.example = "16384",
		.help = "How many TURN allocations each worker can hold, at about 170 bytes each.",
	},
	{
		.name = "idle",
		CONFIG_CHOICE(dataplane.idle, idle_modes),
		.usual = "poll",
		.help = "What a worker does while no packets arrive.\n\n"
			"With `poll` a worker uses its whole CPU, and has the lowest latency. With "
			"`sleep` it sleeps until a packet comes, which suits machines with other "
			"work.",
		.details = "With a `ring` port, or a NIC without an interrupt for each queue, a "
			   "worker sleeps only up to 40 us at a time. With a `pci` or `memif` "
			   "port, a change to `sleep` takes full effect only after a restart of "
			   "the dataplane.",
	},
	{
		.name = "latency",
		CONFIG_NUMBER(dataplane.latency, 0, 1000),
		.unit = &config_microseconds,
		.usual = "200",
		.restart = CONFIG_RESTART_DATAPLANE,
		.help = "With `idle = sleep`: how long packets may wait under load, to be relayed "
			"in a batch.\n\n"
			"A higher `latency` saves CPU time.",
		.details = "The time to relay the batch adds to the delay. A lone packet leaves at "
			   "once. `relay-front` also batches packets, so a packet to a client by "
			   "TCP or TLS can wait twice.",
	},
	{
		.name = "real-time",
		CONFIG_CHOICE(dataplane.real_time, config_yes_no),
		.usual = "no",
		.restart = CONFIG_RESTART_DATAPLANE,
		.help = "With `idle = sleep`: whether a worker that wakes gets its CPU at once.\n\n"
			"Set `yes` only where nothing else needs the workers' CPUs.",
		.details =
			"With `no`, a worker may get its CPU up to 4 ms later. With `yes`, busy "
			"programs on the same CPU may get little more than a quarter of its time.",
	},
	{
		.name = "keep-calls",
		CONFIG_CHOICE(dataplane.keep_calls, config_yes_no),
		.usual = "yes",
		.restart = CONFIG_RESTART_DATAPLANE,
		.help = "Whether TURN calls [survive a crash or "
			"restart](maintenance.md#calls-survive-the-dataplane) of the dataplane.",
		.details = "With `yes`, a client with one channel takes 256 bytes, in addition to "
			   "`memory`.",
	},
	{
		.name = "channel-cache",
		CONFIG_CHOICE(dataplane.channel_cache, switches),
		.usual = "auto",
		.restart = CONFIG_RESTART_DATAPLANE,
		.help = "Whether the XDP program of an `af_xdp` port [relays channels "
			"itself](interfaces.md#the-channel-cache), if the driver has XDP and "
			"copies packets.\n\n"
			"With `auto` the cache works on NICs, for packets that leave by the same "
			"NIC. With `yes` the cache also works on virtual interfaces, and between "
			"ports.",
		.details = "Set `yes` only if each interface of the relay can send the frames of "
			   "an XDP program. Otherwise the calls through that interface go silent.",
	},
};

const struct config_section config_section_dataplane = CONFIG_SECTION("dataplane", keys);
