// SPDX-License-Identifier: BSD-3-Clause
// UDP flows through a relay, a NAT or a reflector over two memif ports, for scenarios/vpp.
//
//   flow_replay SOCKET MAC SOCKET MAC IPV4:PORT USER PASSWORD relay|nat|reflector FLOWS FRAME
//
//   clients 11.64.0.0/10 == port 0 == the device == port 1 == peers 12.0.0.0/10
//
// Each flow has packets both ways, in random order. To the relay at IPV4:PORT a flow is a channel,
// and to a NAT a session. FRAME is the length of a frame with a ChannelData header. All other
// frames have the same payload, and so are 4 bytes shorter.
//
// Each line of input is a step, and prints a line of JSON: `verify`, or a trial of replay_step().
#include "lib/net/address_text.h"
#include "lib/wire/channel_data.h"
#include "perf/generator/fail.h"
#include "perf/generator/flow_check.h"
#include "perf/generator/replay.h"

#include <sys/param.h>

enum { SLOTS = 1024, PACKETS_LEAST = 1 << 16, CHANNELS = TURN_CALLS_CHANNELS_MAX, SEED = 1 };
enum { TO_PEER, TO_CLIENT }; // also the port that such a packet enters
enum device { RELAY, NAT, REFLECTOR };

struct generator {
	struct replay replay;
	struct turn_calls calls;
	enum device device;
	unsigned flows, payload_length;
	struct net_endpoint
		*outside; // of each flow: the source that its peer sees; port 0: unknown
	uint64_t right;   // packets that came back as they should
};

// A packet's payload begins with its id, which is twice its flow plus its direction.
struct packet {
	struct net_endpoint source, destination;
	size_t length;
	uint8_t data[FLOW_FRAME_MAX];
};

// ---- packets ----

// Makes the packet with this id as it is between the client and the device, or the device and the
// peer.
static void make_packet(const struct generator *g, uint32_t id, bool at_client, struct packet *p)
{
	const unsigned flow = id / 2, call = flow / CHANNELS, channel = flow % CHANNELS;
	struct net_endpoint near = g->outside[flow], far = turn_calls_peer(call, channel);
	const size_t header = at_client && g->device == RELAY ? CHANNEL_DATA_HEADER_LENGTH : 0;
	if (at_client)
		near = turn_calls_client(call);
	if (header) {
		far = g->calls.server;
		channel_data_write_header(p->data, (uint16_t)(TURN_CALLS_CHANNEL + channel),
			(uint16_t)g->payload_length);
	}
	p->source = id % 2 == TO_PEER ? near : far;
	p->destination = id % 2 == TO_PEER ? far : near;
	p->length = header + g->payload_length;
	memset(p->data + header, 0, g->payload_length);
	memcpy(p->data + header, &id, sizeof(id));
}

// Makes what the device should send for the packet with this id.
static void make_expected(const struct generator *g, uint32_t id, struct packet *p)
{
	const bool from_client = id % 2 == TO_PEER;
	make_packet(g, id, g->device == REFLECTOR ? from_client : !from_client, p);
	if (g->device == REFLECTOR) {
		const struct net_endpoint source = p->source;
		p->source = p->destination;
		p->destination = source;
	}
}

static void check_frame(void *context, const uint8_t *frame, size_t length)
{
	struct generator *g = context;
	struct headers h;
	struct net_endpoint source, destination;
	struct packet expected;
	uint32_t id;
	if (!flow_check_ipv4(frame, length, &h, &source, &destination) ||
		h.payload_length < g->payload_length)
		return;
	const uint8_t *data = frame + h.payload_offset;
	memcpy(&id, data + h.payload_length - g->payload_length, sizeof(id));
	if (id / 2 >= g->flows)
		return;
	const struct net_endpoint client = turn_calls_client(id / 2 / CHANNELS);
	// A NAT chooses the outside endpoint with a flow's first packet, and must keep it.
	if (g->outside[id / 2].port == 0 && !net_address_equal(&source.address, &client.address))
		g->outside[id / 2] = source;
	make_expected(g, id, &expected);
	g->right += net_endpoint_equal(&source, &expected.source) &&
		    net_endpoint_equal(&destination, &expected.destination) &&
		    h.payload_length == expected.length &&
		    memcmp(data, expected.data, expected.length) == 0;
}

// Records so many packets of one direction. The flows have equal shares, in random order.
static void record(struct generator *g, unsigned direction, unsigned count)
{
	unsigned *order = take(count, sizeof(*order));
	uint8_t frame[MEMIF_CLIENT_BUFFER];
	struct packet p;
	for (unsigned i = 0; i < count; i++) {
		const unsigned other = (unsigned)random() % (i + 1);
		order[i] = order[other];
		order[other] = i % g->flows;
	}
	for (unsigned i = 0; i < count; i++) {
		make_packet(g, 2 * order[i] + direction, direction == TO_PEER, &p);
		replay_record(&g->replay, direction, frame,
			flow_write_datagram(frame, &g->replay.ports[direction].path, &p.source,
				&p.destination, p.data, p.length));
	}
	free(order);
}

// ---- set-up ----

static void send_request(void *context, unsigned call, const uint8_t *frame, uint16_t length)
{
	struct generator *g = context;
	(void)call;
	replay_send(&g->replay, TO_PEER, frame, length);
}

static void take_answer(void *context, const uint8_t *frame, size_t length)
{
	struct generator *g = context;
	turn_calls_take(&g->calls, frame, length);
}

static unsigned receive_answers(void *context)
{
	struct generator *g = context;
	return replay_receive(&g->replay, take_answer);
}

static void bind_channels(struct generator *g)
{
	char error[256];
	g->calls.port = (struct turn_calls_port){g, send_request, receive_answers};
	g->calls.path = g->replay.ports[TO_PEER].path;
	g->calls.count = howmany(g->flows, CHANNELS);
	g->calls.channels = MIN(g->flows, CHANNELS);
	if (turn_calls_open(&g->calls, error, sizeof(error)))
		fail("set-up", error);
	for (unsigned flow = 0; flow < g->flows; flow++)
		g->outside[flow] = g->calls.calls[flow / CHANNELS].relayed;
}

static void open_flows(struct generator *g)
{
	g->outside = take(g->flows, sizeof(*g->outside));
	if (g->device == RELAY)
		bind_channels(g);
	for (unsigned flow = 0; g->device == REFLECTOR && flow < g->flows; flow++)
		g->outside[flow] = g->calls.server;
	srandom(SEED);
	// The trials get another order. Else they would walk through a NAT's sessions as these lie
	// in its memory.
	if (g->device == NAT) {
		record(g, TO_PEER, g->replay.room);
		replay_verify(&g->replay, check_frame, &g->right); // makes the sessions
		replay_erase(&g->replay);
	}
	record(g, TO_PEER, g->replay.room);
	record(g, TO_CLIENT, g->replay.room);
}

static bool parse_arguments(struct generator *g, char **argv)
{
	static const char *const devices[] = {"relay", "nat", "reflector"};
	unsigned frame;
	while (strcmp(argv[8], devices[g->device]) != 0)
		if (g->device++ == REFLECTOR)
			return false;
	if (net_endpoint_parse(argv[5], &g->calls.server) ||
		sscanf(argv[9], "%u", &g->flows) != 1 || g->flows == 0 ||
		g->flows > TURN_CALLS_MAX * CHANNELS || sscanf(argv[10], "%u", &frame) != 1 ||
		frame < FLOW_FRAME_MIN || frame > FLOW_FRAME_MAX)
		return false;
	g->calls.user = argv[6];
	g->calls.password = argv[7];
	g->payload_length = frame - FLOW_STAMP_CHANNEL;
	g->replay.room = roundup(PACKETS_LEAST, g->flows);
	return true;
}

int main(int argc, char **argv)
{
	static struct generator g = {
		.replay = {.slots = SLOTS, .head = REPLAY_LINE, .context = &g}};
	if (argc != 11 || !parse_arguments(&g, argv))
		fail("expected SOCKET MAC SOCKET MAC IPV4:PORT USER PASSWORD relay|nat|reflector "
		     "FLOWS FRAME",
			NULL);
	replay_open(&g.replay, argv + 1);
	open_flows(&g);
	for (char step[64]; fgets(step, sizeof(step), stdin);) {
		if (strcmp(step, "verify\n") == 0) {
			replay_verify(&g.replay, check_frame, &g.right);
			replay_print_verified(&g.replay);
		} else if (!replay_step(&g.replay, step)) {
			fail("expected a step that flow_replay.c lists", step);
		}
	}
	return 0;
}
