// SPDX-License-Identifier: BSD-3-Clause
// Browsers' calls over two memif ports, for scenarios/calls. Both ports are uplinks.
//
//   call_replay SOCKET MAC SOCKET MAC IPV4:PORT [IPV6]:PORT SECRET TENANTS
//
// relayload's engine (relayload/engine.h) sets the calls up and makes their packets. It is too slow
// to fill a core of the relay, so its packets are recorded and played in a loop
// (generator/replay.h). Each line of input is a step, and prints a line of JSON:
//
//   calls=N    begins or ends calls until N are up, then records and verifies their packets
//   verify     the same with the calls that are up; at first there are 100
//
// and the trials of replay_step().
#include "lib/net/address_text.h"
#include "lib/wire/channel_data.h"
#include "perf/generator/call_ends.h"
#include "perf/generator/fail.h"
#include "perf/generator/flow_check.h"
#include "perf/generator/replay.h"
#include "perf/relayload/private.h"
#include "perf/relayload/verdict.h"

#include <sodium.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>

enum {
	SLOTS = 4096, // as a queue of a NIC has
	PACKETS_OF_CALL = 32,
	PACKETS_LEAST = 1 << 16, // far more than are in flight, so that a number names one of them
	FIRST_CALLS = 100,
	NAP_US = 100,
};

struct generator {
	struct replay replay;
	struct call_ends ends;
	struct engine *engine;
	bool recording;
};

// ---- the engine's transport ----

static int open_end(void *context, unsigned end, bool ipv6, struct net_endpoint *local)
{
	struct generator *g = context;
	*local = call_ends_open(&g->ends, end, ipv6);
	return 0;
}

static void close_end(void *context, unsigned end)
{
	struct generator *g = context;
	call_ends_close(&g->ends, end);
}

static void send_datagram(void *context, unsigned end, const struct net_endpoint *to,
	const uint8_t *data, size_t length)
{
	struct generator *g = context;
	uint8_t frame[MEMIF_CLIENT_BUFFER];
	const unsigned port = end / 2 % REPLAY_PORTS;
	const struct net_endpoint from =
		call_ends_address(&g->ends, end, to->address.family == NET_IPV6);
	const size_t size =
		flow_write_datagram(frame, &g->replay.ports[port].path, &from, to, data, length);
	if (g->recording)
		replay_record(&g->replay, port, frame, size);
	else
		replay_send(&g->replay, port, frame, size);
}

// The engine counts a packet once, and only with its right length and at its right end.
static void take_frame(void *context, const uint8_t *frame, size_t length)
{
	struct generator *g = context;
	struct headers h;
	const int end = flow_check_datagram(frame, length, &h) ? call_ends_find(&g->ends, &h) : -1;
	if (end >= 0)
		engine_receive(g->engine, (unsigned)end, frame + h.payload_offset, h.payload_length,
			engine_now());
}

static bool poll_ports(void *context, struct engine *engine, bool idle)
{
	struct generator *g = context;
	(void)engine;
	if (replay_receive(&g->replay, take_frame) == 0 && idle)
		usleep(NAP_US);
	return false;
}

static uint64_t count_dropped(void *context)
{
	(void)context;
	return 0; // the engine runs no trial here
}

// ---- steps ----

// Returns which packet of its trial a payload is, from 0, or -1 if it is too short.
static long stamped_number(const uint8_t *payload, size_t length)
{
	struct stamp stamp;
	if (length < sizeof(stamp))
		return -1;
	memcpy(&stamp, payload, sizeof(stamp));
	return (long)stamp.number;
}

static long number_of(const uint8_t *frame, size_t length)
{
	struct headers h;
	struct channel_data channel;
	struct stun_message message;
	struct stun_attribute data;
	if (headers_parse(frame, length, &h) != HEADERS_UDP)
		return -1;
	const uint8_t *payload = frame + h.payload_offset;
	if (channel_data_parse(payload, h.payload_length, CALL_CHANNEL, &channel) == 0)
		return stamped_number(channel.payload, channel.length);
	if (stun_parse(payload, h.payload_length, &message) == 0 &&
		stun_find(&message, STUN_DATA_ATTRIBUTE, &data))
		return stamped_number(data.value, data.length);
	return stamped_number(payload, h.payload_length);
}

static void use_calls(struct generator *g, unsigned calls)
{
	char failure[VERDICT_TEXT_SIZE];
	if (calls == 0 || calls > CALL_ENDS_CALLS_MAX)
		fail("expected 1 to 30000 calls", NULL);
	const struct engine_trial *trial = engine_settle(g->engine, calls);
	if (trial->failure.kind)
		fail("the calls cannot be set up", verdict_explain(&trial->failure, failure));
	replay_erase(&g->replay);
	g->recording = true;
	for (unsigned i = 0; i < MAX(PACKETS_LEAST, calls * PACKETS_OF_CALL); i++)
		media_send(g->engine, 0);
	g->recording = false;
	replay_verify(&g->replay, take_frame, &trial->received);
	snprintf(g->replay.extra, sizeof(g->replay.extra),
		"\"calls\":%u,\"natural_rate\":%lu,\"wire_bytes\":%.1f,", calls,
		trial->natural_rate, (double)trial->wire_bytes / (double)trial->sent);
	replay_print_verified(&g->replay);
}

int main(int argc, char **argv)
{
	static struct generator g = {.replay = {.slots = SLOTS,
					     .head = 2 * REPLAY_LINE,
					     .room = CALL_ENDS_CALLS_MAX * PACKETS_OF_CALL,
					     .context = &g,
					     .number_of = number_of}};
	struct engine_plan plan = {.user = "bench",
		.expiry = time(NULL) + 86400,
		.mix = MIX_BROWSERS,
		.engines = 1,
		.setup_rate = 3000,
		.call_seconds = MIX_CALL_SECONDS};
	if (argc != 9 || net_endpoint_parse(argv[5], &plan.server[0]) ||
		net_endpoint_parse(argv[6], &plan.server[1]) ||
		sscanf(argv[8], "%u", &plan.tenants) != 1)
		fail("expected SOCKET MAC SOCKET MAC IPV4:PORT [IPV6]:PORT SECRET TENANTS", NULL);
	if (sodium_init() < 0)
		fail("libsodium does not start", NULL);
	plan.secret = argv[7];
	replay_open(&g.replay, argv + 1);

	const struct engine_transport transport = {
		&g, open_end, close_end, send_datagram, poll_ports, count_dropped};
	g.engine = engine_open(&plan, 0, CALL_ENDS_CALLS_MAX, &transport);
	unsigned calls = FIRST_CALLS;
	for (char step[64]; fgets(step, sizeof(step), stdin);)
		if (strcmp(step, "verify\n") == 0 || sscanf(step, "calls=%u", &calls) == 1)
			use_calls(&g, calls);
		else if (!replay_step(&g.replay, step))
			fail("expected a step that call_replay.c lists", step);
	return 0;
}
