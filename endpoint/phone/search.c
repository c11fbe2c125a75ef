// SPDX-License-Identifier: BSD-3-Clause
// The search through hard NATs (endpoint/punch) of a call: its sockets, its words, and the agent
// that seals its probes. What the agent tells comes from inside of both, so it is noted, and looked
// at when the phone is left.
#include "endpoint/phone/private.h"

#include <errno.h>

// ---- what the search asks for ----

static int open_socket(void *context)
{
	struct talk *talk = context;
	struct phone *phone = talk->phone;
	int base = phone->output.base_open == NULL
			   ? -EMFILE
			   : phone->output.base_open(phone->output.context, 4);

	if (base < 0)
		return base;
	phone->bases[base] = (struct base){.up = true, .call = talk->id, .family = 4};
	(void)agent_base_add(talk->agent, (unsigned)base, 4, AGENT_QUIET, phone->now.monotonic_ms);
	return base;
}

static void close_socket(void *context, unsigned base)
{
	struct talk *talk = context;
	struct phone *phone = talk->phone;

	if (talk->agent != NULL)
		(void)agent_base_remove(talk->agent, base, phone->now.monotonic_ms);
	phone->bases[base] = (struct base){0};
	if (phone->output.base_close != NULL)
		phone->output.base_close(phone->output.context, base);
}

static int probe(
	void *context, unsigned base, const struct endpoint_transport *destination, unsigned hops)
{
	struct talk *talk = context;
	struct phone *phone = talk->phone;
	bool limited = hops > 0 && phone->output.hops != NULL;

	// Hundreds of probes a second would take the place of the voice. A quiet call has none, and
	// every line is full while its file goes by the relay.
	if (!talk->quiet && levels_narrow(talk))
		return -EDQUOT;
	if (limited)
		phone->output.hops(phone->output.context, base, hops);
	int result = agent_probe(talk->agent, base, destination, phone->now.monotonic_ms);
	if (limited)
		phone->output.hops(phone->output.context, base, 0);
	return result;
}

static void ask(void *context, unsigned base, const struct endpoint_transport *destination,
	const uint8_t *data, size_t size)
{
	struct phone *phone = ((struct talk *)context)->phone;
	phone->output.send(phone->output.context, base, destination, data, size);
}

static bool may_prove(void *context, const struct endpoint_transport *witness, bool needed)
{
	const struct talk *talk = context;
	const struct phone *phone = talk->phone;
	const struct phone_relay relay = {.addresses = {*witness}, .address_count = 1};
	bool passed_on = talk->came_by_trunk;

	if (relays_are_at(phone, witness) || ways_is_own(phone, &relay))
		return true;
	for (unsigned i = 0; i < talk->leg_count; i++)
		passed_on = passed_on || talk->legs[i].passed_on;
	if (!needed || (passed_on && !phone->proves_address))
		return false;
	if (phone->gated)
		phone->gate.exposes(phone->gate.context, witness, true);
	return true;
}

static void proven(void *context, const struct endpoint_transport *address)
{
	agent_proven(((struct talk *)context)->agent, address);
}

static void say(void *context, enum punch_word word, const uint8_t *data, size_t size)
{
	words_say(context, (enum word)(WORD_PUNCH + word), data, size);
}

static void on_event(void *context, const struct punch_event *event)
{
	struct talk *talk = context;
	bool many = event->method == PUNCH_BIRTHDAY || event->method == PUNCH_BLOCKS;

	if (many && !event->begins && (event->why == PUNCH_FOUND || event->why == PUNCH_NO_MEETING))
		uplink_searched(talk->phone, event->why == PUNCH_FOUND);
	waterfall_punch(talk, event);
}

// ---- its life ----

bool search_metered(const struct phone *phone)
{
	for (size_t i = 0; i < phone->host_count; i++)
		if (phone->hosts[i].transport.family == 4)
			return phone->hosts[i].kind == PHONE_HOST_METERED;
	return false;
}

void search_make(struct talk *talk)
{
	struct phone *phone = talk->phone;
	int base = bases_first(phone, 4);
	struct punch_config config = {
		.leading = talk->caller,
		.unwanted = phone->config.search == PHONE_SEARCH_LITTLE || search_metered(phone),
		.base = (unsigned)base,
		.rate = phone->config.probe_rate,
		.relay_ports = DISCOVER_PORTS,
		.failures = uplink_failures(phone),
		.random = inside_random,
		.random_context = phone,
	};
	const struct punch_output output = {
		.context = talk,
		.open = open_socket,
		.close = close_socket,
		.probe = probe,
		.ask = ask,
		.proven = proven,
		.say = say,
		.event = on_event,
		.may_prove = may_prove,
	};

	if (phone->config.search == PHONE_SEARCH_OFF || base < 0 || talk->punch != NULL ||
		!uplink_relay(phone, &config.relay))
		return;
	// Without it the call has the ways that the agent finds.
	if (punch_create(&talk->punch, &config, &output) != 0)
		return;
	if (talk->found) // before a relay was known
		punch_found(talk->punch, (unsigned)base, phone->now.monotonic_ms);
	uplink_learn(phone);
	if (phone->uplink.known)
		punch_own(talk->punch, &phone->uplink.is, phone->now.monotonic_ms);
}

void search_begin(struct talk *talk)
{
	if (talk->punch != NULL && talk->has_session && talk->disclosed)
		punch_begin(talk->punch, talk->phone->now.monotonic_ms);
}

void searches_know(struct phone *phone)
{
	for (unsigned i = 0; i < PHONE_CALLS_MAX; i++) {
		struct talk *talk = phone->talks[i];
		if (talk == NULL || talk->agent == NULL)
			continue;
		if (talk->punch != NULL) {
			punch_own(talk->punch, phone->uplink.known ? &phone->uplink.is : NULL,
				phone->now.monotonic_ms);
			continue;
		}
		// No relay was known when the call began.
		search_make(talk);
		search_begin(talk);
	}
}

void search_hear(struct talk *talk, unsigned word, const uint8_t *data, size_t size)
{
	if (talk->punch != NULL && punch_hear(talk->punch, (enum punch_word)word, data, size,
					   talk->phone->now.monotonic_ms) != 0)
		inside_count(talk->phone, PHONE_COUNTER_ignored_frame);
}

bool search_receive(struct talk *talk, unsigned base, const struct endpoint_transport *source,
	const uint8_t *data, size_t size)
{
	return talk->punch != NULL &&
	       punch_receive(talk->punch, base, source, data, size, talk->phone->now.monotonic_ms);
}

struct search_pairs {
	bool found; // `way` is proven, and not silent
	bool heard; // one is not proven yet
	struct agent_pair_info way;
	bool bases[PHONE_BASES_MAX]; // of all
};

static void look_at_pairs(const struct talk *talk, struct search_pairs *out)
{
	uint32_t pairs[AGENT_PAIRS_MAX];
	struct agent_pair_info info;

	*out = (struct search_pairs){0};
	size_t count = agent_pairs(talk->agent, pairs, AGENT_PAIRS_MAX);
	for (size_t i = 0; i < count; i++) {
		if (agent_pair_info(talk->agent, pairs[i], &info) != 0)
			continue;
		out->bases[info.base] = true;
		out->heard |= !info.confirmed;
		if (out->found || !info.confirmed || info.silent)
			continue;
		out->found = true;
		out->way = info;
	}
}

// The sockets of the call that have no pair; its second one is not the search's.
static void close_unused(struct talk *talk, const struct search_pairs *pairs)
{
	for (unsigned i = 0; i < PHONE_BASES_MAX; i++)
		if (talk->phone->bases[i].call == talk->id && (int)i != talk->second_base &&
			!pairs->bases[i])
			close_socket(talk, i);
}

void search_settle(struct talk *talk)
{
	struct search_pairs pairs;
	uint64_t now = talk->phone->now.monotonic_ms;

	if (talk->engaged && !talk->engaged_told) {
		talk->engaged_told = true;
		waterfall_relay(talk);
		if (talk->punch != NULL)
			punch_background(talk->punch, now);
	}
	if (!talk->pairs_changed || talk->agent == NULL)
		return;
	talk->pairs_changed = false;
	look_at_pairs(talk, &pairs);
	if (!pairs.found && pairs.heard && talk->punch != NULL)
		punch_heard(talk->punch, now);
	if (!pairs.found && !talk->found)
		return; // a round may be using its sockets
	const bool changed = pairs.found != talk->found;
	talk->found = pairs.found;
	if (changed && pairs.found)
		waterfall_found(talk, &pairs.way);
	if (changed && pairs.found && talk->punch != NULL)
		punch_found(talk->punch, pairs.way.base, now);
	close_unused(talk, &pairs);
	if (!pairs.found && talk->punch != NULL)
		punch_lost(talk->punch, now);
}

void search_tick(struct talk *talk)
{
	if (talk->punch != NULL)
		punch_tick(talk->punch, talk->phone->now.monotonic_ms);
}

uint64_t search_deadline(const struct talk *talk)
{
	return talk->punch != NULL ? punch_deadline(talk->punch) : ENDPOINT_NEVER;
}

void search_end(struct talk *talk)
{
	punch_free(talk->punch);
	talk->punch = NULL;
	close_unused(talk, &(struct search_pairs){0});
}
