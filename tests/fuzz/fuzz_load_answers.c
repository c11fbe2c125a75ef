// SPDX-License-Identifier: BSD-3-Clause
// A server that answers relayload's engine with anything, at any time. The engine sends only from
// open ports, counts no more packets than it has sent, and closes all ports at the end.
//
// The input is a list of an action, a length, and so many bytes.
//
// topic: load
#include "perf/relayload/private.h"
#include "tests/fuzz/demand.h"

#include <sodium.h>
#include <sys/param.h>

enum { CALLS = 2, ENDS = 2 * CALLS };
enum { WAIT, SUCCEED, REFUSE, ARRIVE, RELAY, SPEAK, ACTIONS };

static struct {
	bool open;
	uint8_t last[DATAGRAM_MAX];
	size_t length;
} ports[ENDS];

static int open_port(void *context, unsigned end, bool ipv6, struct net_endpoint *local)
{
	(void)context;
	DEMAND(!ports[end].open);
	ports[end].open = true;
	*local = (struct net_endpoint){.address.family = ipv6 ? NET_IPV6 : NET_IPV4, .port = 1};
	return 0;
}

static void close_port(void *context, unsigned end)
{
	(void)context;
	DEMAND(ports[end].open);
	ports[end].open = false;
}

static void keep(void *context, unsigned end, const struct net_endpoint *to, const uint8_t *data,
	size_t length)
{
	(void)context, (void)to;
	DEMAND(ports[end].open && length > 0 && length <= DATAGRAM_MAX);
	memcpy(ports[end].last, data, length);
	ports[end].length = length;
}

static void run_for(struct engine *engine, uint64_t *now, unsigned seconds)
{
	*now += seconds * ENGINE_SECOND;
	for (unsigned call = 0; call < CALLS; call++)
		signalling_check(engine, call, *now);
}

static void act(
	struct engine *engine, uint8_t choice, const uint8_t *data, size_t length, uint64_t *now)
{
	const unsigned end = choice % ENDS, action = choice / ENDS % ACTIONS;
	uint8_t answer[DATAGRAM_MAX];
	if (action == WAIT) {
		run_for(engine, now, 1 + 60 * end);
	} else if (action == SUCCEED || action == REFUSE) {
		struct stun_builder b = stun_begin(answer, sizeof(answer), STUN_ALLOCATE,
			action == SUCCEED ? STUN_SUCCESS : STUN_ERROR,
			engine->ends[end].transaction);
		memcpy(answer + b.length, data, length);
		b.length += length;
		engine_receive(engine, end, answer, stun_finish(&b), *now);
	} else if (action == ARRIVE) {
		engine_receive(engine, end, data, length, *now);
	} else if (action == RELAY) {
		engine_receive(engine, end, ports[end ^ 1].last, ports[end ^ 1].length, *now);
	} else if (engine->live) {
		media_send(engine, *now);
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct engine_transport transport = {
		.open = open_port, .close = close_port, .send = keep};
	struct engine_plan plan = {.server = {{.port = 3478}},
		.user = "u",
		.secret = "s",
		.mix.paired = 50,
		.engines = 1,
		.setup_rate = 1000};
	uint64_t now = 0;
	DEMAND(sodium_init() >= 0);
	memset(ports, 0, sizeof(ports));
	struct engine *engine = engine_open(&plan, 0, CALLS, &transport);
	engine->wanted = engine->used = CALLS;
	run_for(engine, &now, 1);
	for (size_t at = 0; at + 2 <= size; at += 2u + data[at + 1])
		act(engine, data[at], data + at + 2, MIN(data[at + 1], size - at - 2), &now);
	DEMAND(engine->trial.received <= engine->trial.sent);

	engine->wanted = 0;
	for (unsigned i = 0; i < 30; i++)
		run_for(engine, &now, 1);
	DEMAND(engine->active == 0 && engine->busy == 0 && plan.calls == 0);
	for (unsigned end = 0; end < ENDS; end++)
		DEMAND(!ports[end].open);
	engine_close(engine);
	return 0;
}
