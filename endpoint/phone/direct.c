// SPDX-License-Identifier: BSD-3-Clause
// The search for direct paths: what the agent is given (sockets, addresses, what relays see, the
// peer's list, datagrams, the time), and what it tells.
#include "endpoint/phone/private.h"

#include <sodium.h>

#include <string.h>

enum {
	// Behind some pairs of NATs only a second check gets in, the first one opens the way for
	// it.
	FIRST_RTO_MS = 25,
	RETRY_FIRST_MS = 2000, // after the search has found nothing; then twice as long each time
	RETRY_LONGEST_MS = 60 * 1000,
	STUN_FIRST_BYTE_MAX = 3,
};

static const enum agent_class classes[] = {
	[PHONE_HOST_NORMAL] = AGENT_NORMAL,
	[PHONE_HOST_METERED] = AGENT_METERED,
	[PHONE_HOST_VPN] = AGENT_VPN,
	[PHONE_HOST_VIRTUAL] = AGENT_VIRTUAL,
};

// ---- out of the agent ----

static void agent_send(void *context, unsigned base, const struct endpoint_transport *destination,
	const uint8_t *data, size_t size)
{
	struct talk *talk = context;
	struct phone *phone = talk->phone;

	if (size > 0 && data[0] <= STUN_FIRST_BYTE_MAX) // else a frame
		levels_other(talk, size);
	phone->output.send(phone->output.context, base, destination, data, size);
}

static void tell_candidates(struct talk *talk)
{
	struct agent_candidate candidates[AGENT_LOCAL_MAX];
	uint8_t list[AGENT_CANDIDATES_SIZE];
	uint32_t generation;

	size_t count = agent_local(talk->agent, candidates, &generation);
	if (generation == talk->told_generation)
		return;
	int size = agent_candidates_write(generation, candidates, count, list, sizeof(list));
	if (size < 0)
		return;
	talk->told_generation = generation;
	words_say(talk, WORD_CANDIDATES, list, (size_t)size);
}

// The network may be another one later: a call that needs the relay goes on searching, ever more
// seldom.
static void search_again(struct talk *talk)
{
	uint64_t wait = (uint64_t)RETRY_FIRST_MS << (talk->searches < 5 ? talk->searches : 5);

	talk->searches++;
	talk->search_at =
		talk->phone->now.monotonic_ms + (wait < RETRY_LONGEST_MS ? wait : RETRY_LONGEST_MS);
}

static void on_event(void *context, const struct agent_event *event)
{
	struct talk *talk = context;

	switch (event->type) {
	case AGENT_LOCAL_CHANGED:
		if (talk->disclosed && talk->has_session)
			tell_candidates(talk);
		break;
	case AGENT_PAIR_VALID:
		talk->pairs_changed = true;
		if (talk->has_session)
			pairs_consider(talk, event->pair);
		break;
	case AGENT_PAIR_CONFIRMED:
		talk->pairs_changed = true;
		if (talk->has_session)
			pairs_confirmed(talk, event->pair);
		break;
	case AGENT_PAIR_SILENT:
		talk->pairs_changed = true;
		if (talk->has_session)
			pairs_again(talk);
		break;
	case AGENT_PAIR_LOST:
		talk->pairs_changed = true;
		pairs_lost(talk, event->pair);
		break;
	case AGENT_EXHAUSTED:
		waterfall_exhausted(talk);
		search_again(talk);
		break;
	default:
		break;
	}
}

// ---- into the agent ----

static void add_hosts(struct talk *talk)
{
	const struct phone *phone = talk->phone;

	for (size_t i = 0; i < phone->host_count; i++) {
		struct endpoint_transport at = phone->hosts[i].transport;
		int base = bases_first(phone, at.family);
		if (base < 0 || phone->bases[base].port == 0)
			continue;
		at.port = phone->bases[base].port;
		// What finds no room is no failure: the best are there.
		(void)agent_candidate_add(talk->agent, (unsigned)base, AGENT_HOST,
			classes[phone->hosts[i].kind], &at, phone->now.monotonic_ms);
	}
}

void direct_add_observed(struct talk *talk)
{
	struct phone *phone = talk->phone;

	for (unsigned i = 0; i < PHONE_CORES_MAX; i++) {
		const struct known_relay *relay = &phone->relays[i];
		if (relay->core == NULL || relay->observed.family == 0)
			continue;
		int base = bases_first(phone, relay->observed.family);
		if (base >= 0)
			(void)agent_candidate_add(talk->agent, (unsigned)base,
				AGENT_SERVER_REFLEXIVE, AGENT_NORMAL, &relay->observed,
				phone->now.monotonic_ms);
	}
}

static void choose_servers(const struct talk *talk, struct agent_config *config)
{
	const struct phone_relay *named = &talk->phone->gate.stun;

	// They come first, because a lease shows how its relay sees us anyway.
	for (size_t i = 0; i < named->address_count && i < AGENT_SERVERS_MAX; i++)
		config->servers[config->server_count++] = named->addresses[i];
	for (unsigned i = 0; i < PHONE_LEGS && !talk->phone->gate.borrows; i++) {
		const struct known_relay *relay = talk->legs[i].relay;
		for (size_t j = 0; relay != NULL && j < relay->is.address_count; j++)
			if (config->server_count < AGENT_SERVERS_MAX)
				config->servers[config->server_count++] = relay->is.addresses[j];
	}
}

static int make_agent(struct talk *talk)
{
	struct phone *phone = talk->phone;
	uint64_t now = phone->now.monotonic_ms;
	struct agent_config config = {
		.selection = AGENT_NATIVE,
		.controlling = talk->caller,
		.first_rto_ms = FIRST_RTO_MS,
		.allow_loopback = phone->config.allow_loopback,
		.probe_rate = phone->config.probe_rate,
		.probe_budget = phone->config.probe_budget,
		.random = inside_random,
		.random_context = phone,
	};
	const struct agent_output output = {.context = talk, .send = agent_send, .event = on_event};

	config.local = talk->credentials;
	choose_servers(talk, &config);
	int result = agent_create(&talk->agent, &config, &output);
	sodium_memzero(&config, sizeof(config));
	if (result != 0)
		return result;
	for (unsigned i = 0; i < PHONE_BASES_MAX; i++)
		if (phone->bases[i].up && phone->bases[i].call == 0)
			(void)agent_base_add(
				talk->agent, i, phone->bases[i].family, AGENT_SOCKET, now);
	add_hosts(talk);
	mapped_add(talk);
	direct_add_observed(talk);
	search_make(talk);
	return 0;
}

int direct_begin(struct talk *talk)
{
	uint8_t secret[32];

	if (talk->relay_only || talk->agent != NULL)
		return 0;
	inside_random(talk->phone, secret, sizeof(secret));
	agent_credentials_make(&talk->credentials, secret);
	sodium_memzero(secret, sizeof(secret));
	return make_agent(talk);
}

void direct_anew(struct talk *talk)
{
	struct agent_credentials credentials = talk->credentials;

	if (talk->agent != NULL) {
		direct_end(talk);
		talk->credentials = credentials;
		talk->told_generation = talk->searches = 0;
		talk->search_at = ENDPOINT_NEVER;
		talk->found = talk->pairs_changed = false;
		(void)make_agent(talk); // without one, the relay carries the call
	}
	sodium_memzero(&credentials, sizeof(credentials));
}

void direct_remote(struct talk *talk, const struct payload *payload)
{
	uint64_t now = talk->phone->now.monotonic_ms;

	if (payload->credentials.fragment[0] == 0)
		talk->paths.config.relay_after_ms = 0; // no direct path is worth waiting for
	if (talk->agent == NULL || payload->credentials.fragment[0] == 0)
		return; // one of us wants the relay only
	if (!talk->disclosed) {
		// A check would tell a stranger where we are.
		if (&talk->held != payload)
			talk->held = *payload;
		return;
	}
	if (talk->lan.phone.family != 0)
		agent_neighbour(talk->agent, &talk->lan.phone, now);
	if (payload->has_candidates)
		(void)agent_remote_set(talk->agent, payload->generation, payload->candidates,
			payload->candidate_count, now);
	waterfall_candidates(talk, payload->candidates, payload->candidate_count);
	(void)agent_remote_credentials(talk->agent, &payload->credentials, now);
	tell_candidates(talk); // what has changed since our list was written
}

void direct_candidates(struct talk *talk, const uint8_t *data, size_t size)
{
	struct agent_candidate candidates[AGENT_REMOTE_MAX];
	uint32_t generation;
	int count = agent_candidates_read(data, size, candidates, &generation);

	if (count < 0)
		inside_count(talk->phone, PHONE_COUNTER_ignored_frame);
	else if (talk->agent != NULL && agent_remote_set(talk->agent, generation, candidates,
						(size_t)count, talk->phone->now.monotonic_ms) == 0)
		waterfall_candidates(talk, candidates, (size_t)count);
}

void direct_disclose(struct talk *talk)
{
	if (talk->agent == NULL || talk->disclosed)
		return;
	talk->disclosed = true;
	direct_remote(talk, &talk->held);
	tell_candidates(talk);
	search_begin(talk);
	sodium_memzero(&talk->held, sizeof(talk->held));
}

// Unless it is known as something better, or servers see us there, too: then they say so again.
void direct_forget(struct talk *talk, unsigned base, enum agent_candidate_type type,
	const struct endpoint_transport *old)
{
	struct agent_candidate candidates[AGENT_LOCAL_MAX];
	uint32_t generation;

	size_t count = agent_local(talk->agent, candidates, &generation);
	for (size_t i = 0; i < count; i++)
		if (candidates[i].type == type && transport_same(&candidates[i].transport, old))
			(void)agent_candidate_remove(
				talk->agent, base, old, talk->phone->now.monotonic_ms);
}

void direct_observed(struct phone *phone, const struct endpoint_transport *old)
{
	int base = bases_first(phone, old->family);

	for (unsigned i = 0; i < PHONE_CALLS_MAX; i++)
		if (phone->talks[i] != NULL && phone->talks[i]->agent != NULL) {
			if (base >= 0)
				direct_forget(phone->talks[i], (unsigned)base,
					AGENT_SERVER_REFLEXIVE, old);
			direct_add_observed(phone->talks[i]);
		}
}

// Addresses that are gone are taken back, new ones added; the agent asks its servers anew, checks
// what it has at once, and what comes of it is told to the peer.
void direct_hosts(struct talk *talk)
{
	struct agent_candidate candidates[AGENT_LOCAL_MAX];
	struct phone *phone = talk->phone;
	uint32_t generation;

	size_t count = agent_local(talk->agent, candidates, &generation);
	for (size_t i = 0; i < count; i++) {
		int base = bases_first(phone, candidates[i].transport.family);
		if (candidates[i].type == AGENT_HOST && base >= 0)
			(void)agent_candidate_remove(talk->agent, (unsigned)base,
				&candidates[i].transport, phone->now.monotonic_ms);
	}
	add_hosts(talk);
	agent_network_changed(talk->agent, phone->now.monotonic_ms);
}

// ---- datagrams ----

bool direct_receive(struct phone *phone, unsigned base, const struct endpoint_transport *source,
	const uint8_t *data, size_t size)
{
	bool from_relay = relays_are_at(phone, source);

	for (size_t i = 0; i < phone->gate.stun.address_count; i++)
		from_relay = from_relay || transport_same(&phone->gate.stun.addresses[i], source);
	for (unsigned i = 0; i < PHONE_CALLS_MAX; i++) {
		struct talk *talk = phone->talks[i];
		if (talk == NULL || talk->agent == NULL)
			continue;
		if (search_receive(talk, base, source, data, size) ||
			((from_relay || direct_wanted(talk)) &&
				agent_receive(talk->agent, base, source, data, size,
					phone->now.monotonic_ms)))
			return true;
	}
	return false;
}

// A peer that may not know where we are could guess, and is not told that the guess is right.
bool direct_wanted(const struct talk *talk)
{
	return talk->agent != NULL && talk->disclosed;
}

// ---- time ----

// Carriers' NATs forget a mapping after a time whatever flows. A second one, from another socket,
// is there before.
static void open_second_base(struct talk *talk)
{
	struct phone *phone = talk->phone;
	struct agent_pair_info info;

	talk->second_base_at = ENDPOINT_NEVER;
	if (talk->state != TALK_TALKING || phone->output.base_open == NULL)
		return;
	for (int i = 0; i < 2 && levels_have_room(talk); i++) {
		if (talk->direct[i] == 0 ||
			agent_pair_info(talk->agent, talk->direct[i], &info) != 0)
			continue;
		int base = phone->output.base_open(phone->output.context, info.remote.family);
		if (base < 0 || base >= PHONE_BASES_MAX)
			return;
		phone->bases[base] = (struct base){
			.up = true,
			.call = talk->id,
			.family = info.remote.family,
		};
		talk->second_base = base;
		(void)agent_base_add(talk->agent, (unsigned)base, info.remote.family, AGENT_SOCKET,
			phone->now.monotonic_ms);
		return;
	}
	// Not direct now, or there is no room for so many checks; perhaps later.
	talk->second_base_at = phone->now.monotonic_ms + phone->config.second_mapping_ms;
}

void direct_tick(struct talk *talk)
{
	if (talk->agent == NULL) {
		talk->second_base_at = talk->search_at = ENDPOINT_NEVER;
		return;
	}
	if (inside_due(talk->phone, talk->search_at)) {
		talk->search_at = ENDPOINT_NEVER;
		if (talk->direct[0] == 0 && talk->direct[1] == 0)
			agent_search_again(talk->agent, talk->phone->now.monotonic_ms);
	}
	agent_tick(talk->agent, talk->phone->now.monotonic_ms);
	search_tick(talk);
	if (inside_due(talk->phone, talk->second_base_at))
		open_second_base(talk);
}

void direct_end(struct talk *talk)
{
	struct phone *phone = talk->phone;

	search_end(talk);
	agent_free(talk->agent);
	talk->agent = NULL;
	sodium_memzero(&talk->held, sizeof(talk->held));
	sodium_memzero(&talk->credentials, sizeof(talk->credentials));
	talk->direct[0] = talk->direct[1] = 0;
	if (talk->second_base < 0)
		return;
	phone->bases[talk->second_base] = (struct base){0};
	if (phone->output.base_close != NULL)
		phone->output.base_close(phone->output.context, (unsigned)talk->second_base);
	talk->second_base = -1;
}
