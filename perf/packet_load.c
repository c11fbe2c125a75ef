// SPDX-License-Identifier: BSD-3-Clause
// Packet generator over memif: the clients' and the peers' network behind one port of the relay, on
// one lcore.
//
//   clients 11.64.0.0/10 ---+
//                           +-- memif == the relay, or a reflector that swaps addresses and ports
//   peers   12.0.0.0/10  ---+
//
// Calls are set up through the relay's control plane (generator/turn_calls.h). Then packets of N
// flows go from clients to peers, from peers to clients, or both, step by step:
//
//   verify       each flow once, every byte of what comes back looked at
//   capacity     packets/s with a fixed number under way: how fast the device is, whatever the ring
//   rate=R       one trial; rate=R,seconds=S
//   flows=N      from here on only the first N flows
//   frames=N,... from here on frames of these sizes
//   flood=F      from here on F spoofed packets/s beside what the steps send
//   -            the steps on standard input, one a line, until its end
//
// Each trial prints a JSON line. Frame sizes are the clients' frames without FCS; a peer's frame is
// the same payload, so 4 bytes less.
#include "lib/net/address_text.h"
#include "perf/generator/flow_check.h"
#include "perf/generator/load.h"

#include <rte_cycles.h>
#include <rte_ethdev.h>
#include <rte_ether.h>

#include <assert.h>
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>

enum {
	LIST_MAX = 16,
	WINDOW = MEMIF_PORT_RING / 2,
	VERIFY_RATE = 200000,
	REFLECTOR_TRIES = 50,
	REFLECTOR_WAIT_US = 100000,
	FLOWS_MAX = 4 * 1024 * 1024,
};

struct list {
	unsigned count;
	unsigned values[LIST_MAX];
};

enum direction { TO_PEERS = 1, TO_CLIENTS = 2, BOTH = 3 };

struct options {
	struct memif_port_options port;
	const char *relay_mac, *user, *password;
	struct net_endpoint server;
	struct list frames;
	unsigned flows, channels, bindings;
	enum direction direction;
	bool reflector;
	double seconds;
	unsigned nap_us;
};

struct generator {
	struct options options;
	struct memif_port port;
	struct turn_calls calls;
	struct flow_path path;
	struct load load;
	struct flood flood;
	struct trial trial;
	unsigned flows; // in use, of those that are set up
	struct list frames;
	char extra[64]; // what is measured now, as JSON members
};

static void fail(const char *what, const char *detail)
{
	fprintf(stderr, "packet_load: %s%s%s\n", what, detail ? ": " : "", detail ? detail : "");
	exit(1);
}

// ---- flows ----

static struct flow_set *set_of(struct generator *g, unsigned call)
{
	assert(g->port.queues > 0);
	return &g->load.sets[call % g->port.queues];
}

static void add_flow(struct generator *g, unsigned i, uint16_t frame)
{
	const struct options *o = &g->options;
	unsigned call = i / o->channels, channel = i % o->channels;
	struct net_endpoint client = turn_calls_client(call), peer = turn_calls_peer(call, channel),
			    relayed = {.address = o->server.address,
				    .port = (uint16_t)(49152 + call % 16384)};
	if (!o->reflector)
		relayed = g->calls.calls[call].relayed;
	if (o->direction & TO_PEERS)
		flow_add_data(set_of(g, call), &g->path, &client, &o->server,
			(uint16_t)(TURN_CALLS_CHANNEL + channel), frame);
	if (o->direction & TO_CLIENTS)
		flow_add_data(set_of(g, call), &g->path, &peer, &relayed, 0, (uint16_t)(frame - 4));
}

static void close_sets(struct generator *g)
{
	for (unsigned q = 0; q < g->port.queues; q++)
		flow_set_close(&g->load.sets[q]);
}

static void make_flows(struct generator *g)
{
	const struct options *o = &g->options;
	// Few flows have all the sizes in turns, many have one each.
	const unsigned sizes = g->frames.count, packets = (g->flows + sizes - 1) / sizes * sizes;
	snprintf(g->extra, sizeof(g->extra), "\"flows\":%u,", o->bindings ? o->bindings : g->flows);
	close_sets(g);
	for (unsigned q = 0; q < g->port.queues; q++)
		if (flow_set_open(&g->load.sets[q], 2 * (o->bindings ? o->bindings : packets)))
			fail("no memory for so many flows", NULL);
	for (unsigned i = 0; i < o->bindings; i++) {
		struct net_endpoint source = turn_calls_client(i);
		flow_add_binding(set_of(g, i), &g->path, &source, &o->server);
	}
	for (unsigned i = 0; o->bindings == 0 && i < packets; i++)
		add_flow(g, i % g->flows, (uint16_t)g->frames.values[i % sizes]);
	for (unsigned q = 0; q < g->port.queues; q++)
		flow_set_shuffle(&g->load.sets[q], 88172645463325252ull + q);
}

static unsigned flow_count(const struct generator *g)
{
	unsigned count = 0;
	for (unsigned q = 0; q < g->port.queues; q++)
		count += g->load.sets[q].count;
	return count;
}

// ---- steps ----

static void run(struct generator *g, double rate, double seconds)
{
	const struct load_plan plan = {.rate = rate, .seconds = seconds, .window = WINDOW};
	load_run(&g->load, &plan, &g->trial);
}

static void print(const struct generator *g, const char *kind, const struct trial *trial)
{
	trial_print(kind, g->extra, trial, g->load.hz);
}

static bool check_relayed(void *context, const uint8_t *frame, size_t length)
{
	const struct generator *g = context;
	return g->options.bindings ? flow_check_binding(&g->options.server, frame, length)
				   : flow_check_relayed(&g->calls, frame, length);
}

static void verify(struct generator *g)
{
	const struct load_plan plan = {
		.rate = VERIFY_RATE, .seconds = 60, .packets = flow_count(g)};
	g->load.check = g->options.reflector ? NULL : check_relayed;
	g->load.check_context = g;
	// testpmd looks at its links before it forwards, which may take a moment longer than ours.
	for (unsigned tries = g->options.reflector ? REFLECTOR_TRIES : 1; tries > 0; tries--) {
		load_run(&g->load, &plan, &g->trial);
		if (g->trial.received > 0)
			break;
		rte_delay_us_sleep(REFLECTOR_WAIT_US);
	}
	g->load.check = NULL;
	print(g, "verify", &g->trial);
	if (g->trial.received == 0)
		fail("nothing comes back", NULL);
	if (g->trial.foul)
		fail("packets came back other than they should", g->extra);
}

static void capacity(struct generator *g)
{
	run(g, 0, 2 * g->options.seconds);
	print(g, "capacity", &g->trial);
}

static bool rate_step(struct generator *g, const char *step)
{
	char *end;
	double rate = strtod(step, &end), seconds = g->options.seconds;
	if (strncmp(end, ",seconds=", 9) == 0)
		seconds = strtod(end + 9, &end);
	if (*end || rate <= 0 || seconds <= 0)
		return false;
	run(g, rate, seconds);
	print(g, "rate", &g->trial);
	return true;
}

static bool parse_frames(char *text, struct list *out)
{
	char *save;
	out->count = 0;
	for (char *part = strtok_r(text, ",", &save); part; part = strtok_r(NULL, ",", &save)) {
		const unsigned long size = strtoul(part, NULL, 10);
		if (out->count == LIST_MAX || size < FLOW_FRAME_MIN || size > FLOW_FRAME_MAX)
			return false;
		out->values[out->count++] = (unsigned)size;
	}
	return out->count > 0;
}

static void use_flows(struct generator *g, const char *text)
{
	const unsigned long flows = strtoul(text, NULL, 10);
	if (flows == 0 || flows > g->options.flows)
		fail("expected a number of flows from 1 to that of --flows", text);
	g->flows = (unsigned)flows;
	make_flows(g);
}

static void use_frames(struct generator *g, char *text)
{
	if (!parse_frames(text, &g->frames))
		fail("expected frames of 62 to 1514 bytes", NULL);
	make_flows(g);
}

static void do_step(struct generator *g, char *step)
{
	if (strcmp(step, "verify") == 0)
		verify(g);
	else if (strcmp(step, "capacity") == 0)
		capacity(g);
	else if (strncmp(step, "flows=", 6) == 0)
		use_flows(g, step + 6);
	else if (strncmp(step, "frames=", 7) == 0)
		use_frames(g, step + 7);
	else if (strncmp(step, "flood=", 6) == 0)
		g->load.flood_rate = strtod(step + 6, NULL);
	else if (strncmp(step, "rate=", 5) != 0 || !rate_step(g, step + 5))
		fail("expected a step that --help lists", step);
}

static void read_steps(struct generator *g)
{
	char step[64];
	while (fgets(step, sizeof(step), stdin) != NULL) {
		step[strcspn(step, "\n")] = 0;
		do_step(g, step);
	}
}

// ---- options ----

static void usage(FILE *out)
{
	fputs("usage: packet_load --socket PATH --relay-mac MAC --server ADDRESS:PORT [OPTION]... "
	      "STEP...\n"
	      "steps: verify capacity rate=R[,seconds=S] flows=N frames=N[,N]... flood=F,\n"
	      "       or - to read them\n"
	      "  --flows N             how many flows (default 100)\n"
	      "  --frames N[,N]...     bytes of a client's frames, in turns, 62 to 1514 (200)\n"
	      "  --channels N          flows of one allocation, at most 64 (64)\n"
	      "  --direction both|to-peers|to-clients\n"
	      "  --bindings N          Binding requests from N /24s instead of flows\n"
	      "  --reflector           the device swaps addresses: nothing is set up\n"
	      "  --login USER:PASSWORD --seconds S (of a trial; 0.25)\n"
	      "  --role client|server --id N --queues N --core N\n"
	      "  --memory MIB          of hugepages (256; 0: ordinary memory)\n"
	      "  --copy                no zero-copy memif\n"
	      "  --deep-rings          memif rings of 4,096 packets, not 1,024\n"
	      "  --nap US              sleep when idle instead of polling\n",
		out);
}

static bool parse_direction(const char *text, enum direction *out)
{
	*out = strcmp(text, "both") == 0         ? BOTH
	       : strcmp(text, "to-peers") == 0   ? TO_PEERS
	       : strcmp(text, "to-clients") == 0 ? TO_CLIENTS
						 : 0;
	return *out != 0;
}

// value: empty for options without one.
static bool parse_option(struct options *o, int c, char *value)
{
	char *colon = strchr(value, ':');
	switch (c) {
	case 's':
		o->port.socket = value;
		return true;
	case 'm':
		o->relay_mac = value;
		return true;
	case 'e':
		return net_endpoint_parse(value, &o->server) == 0 &&
		       o->server.address.family == NET_IPV4;
	case 'f':
		o->flows = (unsigned)strtoul(value, NULL, 10);
		return o->flows > 0 && o->flows <= FLOWS_MAX;
	case 'z':
		return parse_frames(value, &o->frames);
	case 'c':
		o->channels = (unsigned)strtoul(value, NULL, 10);
		return o->channels > 0 && o->channels <= TURN_CALLS_CHANNELS_MAX;
	case 'd':
		return parse_direction(value, &o->direction);
	case 'b':
		o->bindings = (unsigned)strtoul(value, NULL, 10);
		return o->bindings > 0 && o->bindings <= TURN_CALLS_MAX;
	case 'R':
		o->reflector = true;
		return true;
	case 'l':
		if (colon == NULL)
			return false;
		*colon = 0;
		o->user = value;
		o->password = colon + 1;
		return true;
	case 't':
		o->seconds = strtod(value, NULL);
		return o->seconds > 0;
	case 'o':
		o->port.server = strcmp(value, "server") == 0;
		return o->port.server || strcmp(value, "client") == 0;
	case 'i':
		o->port.id = (unsigned)strtoul(value, NULL, 10);
		return true;
	case 'q':
		o->port.queues = (unsigned)strtoul(value, NULL, 10);
		return o->port.queues > 0 && o->port.queues <= MEMIF_PORT_QUEUES_MAX;
	case 'k':
		o->port.core = (unsigned)strtoul(value, NULL, 10);
		return true;
	case 'y':
		o->port.memory = (unsigned)strtoul(value, NULL, 10);
		return true;
	case 'p':
		o->port.zero_copy = false;
		return true;
	case 'D':
		o->port.deep_rings = true;
		return true;
	case 'n':
		o->nap_us = (unsigned)strtoul(value, NULL, 10);
		return o->nap_us < 1000000;
	default:
		return false;
	}
}

static void parse_options(int argc, char **argv, struct options *o)
{
	static const struct option names[] = {{"socket", 1, NULL, 's'}, {"relay-mac", 1, NULL, 'm'},
		{"server", 1, NULL, 'e'}, {"flows", 1, NULL, 'f'}, {"frames", 1, NULL, 'z'},
		{"channels", 1, NULL, 'c'}, {"direction", 1, NULL, 'd'}, {"bindings", 1, NULL, 'b'},
		{"reflector", 0, NULL, 'R'}, {"login", 1, NULL, 'l'}, {"seconds", 1, NULL, 't'},
		{"deep-rings", 0, NULL, 'D'}, {"role", 1, NULL, 'o'}, {"id", 1, NULL, 'i'},
		{"queues", 1, NULL, 'q'}, {"core", 1, NULL, 'k'}, {"memory", 1, NULL, 'y'},
		{"copy", 0, NULL, 'p'}, {"nap", 1, NULL, 'n'}, {"help", 0, NULL, 'h'}, {0}};
	*o = (struct options){.port = {.queues = 1, .memory = 256, .zero_copy = true},
		.flows = 100,
		.frames = {1, {200}},
		.channels = TURN_CALLS_CHANNELS_MAX,
		.direction = BOTH,
		.seconds = 0.25,
		.user = "user",
		.password = "password"};
	char none[] = "";
	for (int c; (c = getopt_long(argc, argv, "h", names, NULL)) != -1;) {
		if (c == 'h') {
			usage(stdout);
			exit(0);
		}
		if (!parse_option(o, c, optarg ? optarg : none)) {
			usage(stderr);
			exit(2);
		}
	}
	if (o->port.socket == NULL || o->relay_mac == NULL || o->server.port == 0 ||
		optind == argc) {
		usage(stderr);
		exit(2);
	}
}

// ---- main ----

static void send_request(void *context, unsigned call, const uint8_t *frame, uint16_t length)
{
	struct generator *g = context;
	memif_port_send(&g->port, (uint16_t)(call % g->port.queues), frame, length);
}

static unsigned receive_answers(void *context)
{
	struct generator *g = context;
	struct rte_mbuf *mbufs[MEMIF_PORT_BURST];
	unsigned total = 0;
	for (uint16_t q = 0; q < g->port.queues; q++) {
		const uint16_t n = rte_eth_rx_burst(g->port.id, q, mbufs, MEMIF_PORT_BURST);
		for (uint16_t i = 0; i < n; i++)
			turn_calls_take(&g->calls, rte_pktmbuf_mtod(mbufs[i], const uint8_t *),
				mbufs[i]->data_len);
		rte_pktmbuf_free_bulk(mbufs, n);
		total += n;
	}
	return total;
}

static void set_up_calls(struct generator *g)
{
	const struct options *o = &g->options;
	char error[256];
	const unsigned flows = o->flows;
	g->calls = (struct turn_calls){.port = {g, send_request, receive_answers},
		.path = g->path,
		.server = o->server,
		.user = o->user,
		.password = o->password,
		.count = (flows + o->channels - 1) / o->channels,
		.channels = flows < o->channels ? flows : o->channels};
	if (g->calls.count > TURN_CALLS_MAX)
		fail("too many flows for so few channels", NULL);
	uint64_t start = rte_rdtsc();
	if (turn_calls_open(&g->calls, error, sizeof(error)))
		fail("set-up", error);
	double seconds = (double)(rte_rdtsc() - start) / g->load.hz;
	printf("{\"set_up\":%u,\"channels\":%u,\"seconds\":%.3f,\"requests\":%lu,"
	       "\"sent_again\":%lu,\"rate\":%.0f}\n",
		g->calls.count, g->calls.channels, seconds, g->calls.requests, g->calls.sent_again,
		(double)g->calls.requests / seconds);
	fflush(stdout);
}

static void set_up(struct generator *g)
{
	const struct options *o = &g->options;
	const char *what;
	struct rte_ether_addr mac;
	static const uint8_t own[6] = {0x02, 0, 0, 0, 0, 0x02};
	int error = memif_port_open(&g->port, &o->port, &what);
	if (error)
		fail(what, strerror(-error));
	if (rte_ether_unformat_addr(o->relay_mac, &mac))
		fail("not a MAC address", o->relay_mac);
	memcpy(g->path.relay_mac, mac.addr_bytes, 6);
	memcpy(g->path.own_mac, own, 6);
	g->load.port = &g->port;
	g->load.hz = (double)rte_get_tsc_hz();
	g->load.nap_us = o->nap_us;
	g->load.mark = flow_mark;
	if (o->bindings) {
		static const uint8_t cookie[4] = {0x21, 0x12, 0xA4, 0x42};
		memcpy(&g->load.mark, cookie, 4);
		g->load.success_only = !o->reflector;
	} else if (!o->reflector) {
		set_up_calls(g);
	}
	flood_make(&g->flood, &g->path, &o->server);
	g->load.flood = &g->flood;
	g->flows = o->flows;
	g->frames = o->frames;
	make_flows(g);
}

int main(int argc, char **argv)
{
	struct generator *g = calloc(1, sizeof(*g));
	if (g == NULL)
		fail("no memory", NULL);
	parse_options(argc, argv, &g->options);
	set_up(g);
	for (int i = optind; i < argc; i++)
		if (strcmp(argv[i], "-") == 0)
			read_steps(g);
		else
			do_step(g, argv[i]);
	close_sets(g);
	turn_calls_close(&g->calls);
	memif_port_close(&g->port);
	free(g);
	return 0;
}
