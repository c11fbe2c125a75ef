// SPDX-License-Identifier: BSD-3-Clause
// Clients of sim-mesh. Two of different relays call each other, talk for some minutes and hang up.
// A client repeats what is not answered, as endpoint/core does.
#include "lib/crypto/epoch.h"
#include "tests/sim/mesh_registrar.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

enum {
	CALLS = 4096,
	REGISTRARS_MAX = 32,
	RING_S = 30, // until a caller gives up
	TALK_S = 60,
	SAY_S = 5,
	LOST_MOST = 100,  // words, thousandths, while nobody moves
	HARD_LEAST = 800, // calls, thousandths, by way of a relay that only joins both families
	CLIENT_LOSS = 20000,
};

struct person {
	struct registrar *registrar;
	struct net_endpoint at;
	struct blinding_secret secret;
	uint8_t key[BLINDING_KEY_SIZE], address[EPOCH_ADDRESS_SIZE], ephemeral[32];
	uint8_t message[NATIVE_MESSAGE_MAX]; // that is repeated until OPENED has come
	size_t size;
	bool opened, closed;
	bool again; // the message, although this one has got OPENED
	struct native_handle handle;
	uint32_t said;
	uint64_t heard; // of the other's last 64 words, from its latest on
	uint32_t latest;
};

struct call {
	uint8_t open_id[NATIVE_OPEN_ID_SIZE];
	struct person who[2]; // caller, callee
	uint64_t since_us, both_us, until_us;
	bool judged, refused, over;
};

struct call_figures call_figures;
static struct call *calls[CALLS];
static unsigned call_count;
static bool judging;

// ---- relays with clients ----

void calls_begin(void)
{
	const unsigned most = mesh_options.relays / 10;
	registrar_count = most < REGISTRARS_MAX ? most : REGISTRARS_MAX;
	registrars = calloc(registrar_count, sizeof(*registrars));
	for (unsigned i = 0; i < registrar_count;) {
		struct node *node = &nodes[dice_between(&chance, SEEDS, mesh_options.relays - 1)];
		if (node->registrar || node->lie != HONEST ||
			llabs(node->clock_ms) >= MESH_BOOK_EARLY_MS)
			continue;
		registrars[i].node = node;
		node->registrar = &registrars[i++];
	}
}

void calls_end(void)
{
	for (unsigned i = 0; i < call_count; i++)
		free(calls[i]);
	free(registrars);
	registrars = NULL;
}

// ---- messages ----

static void sign(struct person *who)
{
	uint8_t input[sizeof(NATIVE_SIGNATURE_CONTEXT) + NATIVE_MESSAGE_MAX];
	const size_t size = native_signature_input(input, who->message, who->size);
	blinding_sign(who->message + who->size - NATIVE_SIGNATURE_SIZE, input, size, &who->secret,
		who->key);
}

static void build_open(struct call *call)
{
	struct person *caller = &call->who[0];
	uint8_t transaction[NATIVE_TRANSACTION_SIZE];
	static const uint8_t cookie[NATIVE_COOKIE_SIZE];
	dice_fill(&chance, transaction, sizeof(transaction));
	const struct native_open_at open = {.transaction = transaction,
		.relay = call->who[1].registrar->node->key.public_key,
		.open = {.transaction = transaction,
			.cookie = cookie,
			.open_id = call->open_id,
			.caller = caller->address,
			.callee = call->who[1].address,
			.key = caller->key,
			.ephemeral = caller->ephemeral,
			.sealed = call->open_id,
			.sealed_size = sizeof(call->open_id)}};
	caller->size = native_open_at_build(caller->message, sizeof(caller->message), &open);
	sign(caller);
}

static void build_accept(struct call *call, const struct native_invite *invite)
{
	struct person *callee = &call->who[1];
	uint8_t transaction[NATIVE_TRANSACTION_SIZE];
	static const uint8_t cookie[NATIVE_COOKIE_SIZE];
	dice_fill(&chance, transaction, sizeof(transaction));
	const struct native_accept accept = {.transaction = transaction,
		.cookie = cookie,
		.open_id = call->open_id,
		.callee = callee->address,
		.key = callee->key,
		.ephemeral = callee->ephemeral,
		.accept = true,
		.ticket = invite->ticket,
		.sealed = call->open_id,
		.sealed_size = sizeof(call->open_id)};
	callee->size = native_accept_build(callee->message, sizeof(callee->message), &accept);
	sign(callee);
}

// The client with that transport address: each client of a run has its own.
static struct person *person_at(const struct net_endpoint *at)
{
	const unsigned number = at->address.bytes[2] * 256u + at->address.bytes[3];
	if (at->address.bytes[0] != 100 || number >= call_count || at->port > 1)
		mesh_fail("a relay sends to a client that there is not");
	return &calls[number]->who[at->port];
}

bool client_invited(const struct registrar *registrar, const uint8_t *address,
	const uint8_t *message, size_t size)
{
	struct native_invite invite;
	for (unsigned i = 0; i < call_count; i++) {
		struct call *call = calls[i];
		struct person *callee = &call->who[1];
		if (callee->registrar != registrar || memcmp(callee->address, address, 32) != 0)
			continue;
		if (native_invite_parse(message, size, &invite) != 0 ||
			memcmp(invite.open_id, call->open_id, NATIVE_OPEN_ID_SIZE) != 0)
			mesh_fail("an invitation is not what the caller has sent");
		// The last ticket counts: an earlier one may be of an earlier control plane. And if
		// the caller asks again, it has missed what the first ACCEPT has led to.
		if (!call->over && !dice_chance(&chance, CLIENT_LOSS)) {
			build_accept(call, &invite);
			callee->again = true;
		}
		return true;
	}
	return false;
}

void client_hears(const struct net_endpoint *client, const uint8_t *message, size_t size)
{
	struct person *who = person_at(client);
	struct call *call = calls[client->address.bytes[2] * 256u + client->address.bytes[3]];
	struct native_opened opened;
	struct native_refused refused;
	if (call->over || dice_chance(&chance, CLIENT_LOSS))
		return;
	if (native_refused_parse(message, size, &refused) == 0)
		call->refused = true; // asked again until the caller gives up
	if (native_opened_parse(message, size, &opened) != 0)
		return;
	if (memcmp(opened.open_id, call->open_id, NATIVE_OPEN_ID_SIZE) != 0)
		mesh_fail("a client is told of a call that it is not in");
	who->handle = opened.handle;
	who->opened = true;
	if (call->both_us == 0 && call->who[0].opened && call->who[1].opened) {
		const double taken_s = (double)(clock_now() - call->since_us) / CLOCK_S;
		call->both_us = clock_now();
		call->until_us = clock_now() + TALK_S * CLOCK_S +
				 dice_below(&chance, 2 * TALK_S * (uint64_t)CLOCK_S);
		call_figures.opened++;
		if (call->judged && taken_s > call_figures.slowest_s)
			call_figures.slowest_s = taken_s;
	}
}

// ---- words ----

struct word {
	uint8_t open_id[NATIVE_OPEN_ID_SIZE];
	uint32_t by, number;
};

static void say(struct call *call, unsigned by)
{
	struct person *who = &call->who[by];
	struct word word = {.by = by, .number = ++who->said};
	memcpy(word.open_id, call->open_id, sizeof(word.open_id));
	if (!registrar_says(who->registrar, &who->handle, &word, sizeof(word)))
		who->closed = true; // its relay knows of no such handle
	else if (call->judged)
		call_figures.words++;
}

// What is delivered was said to this one, by the other end of the call, and comes once.
void client_gets(const struct net_endpoint *client, const uint8_t *bytes, size_t size)
{
	struct person *who = person_at(client);
	struct call *call = calls[client->address.bytes[2] * 256u + client->address.bytes[3]];
	const unsigned side = client->port;
	struct word word;
	if (size != sizeof(word))
		mesh_fail("a client gets something that was not said");
	memcpy(&word, bytes, sizeof(word));
	if (memcmp(word.open_id, call->open_id, sizeof(word.open_id)) != 0 || word.by == side ||
		word.number > call->who[1 - side].said)
		mesh_fail("a client gets what was not said to it");
	if (word.number > who->latest) {
		const uint32_t ahead = word.number - who->latest;
		who->heard = ahead < 64 ? who->heard << ahead : 0;
		who->latest = word.number;
	}
	const uint32_t behind = who->latest - word.number;
	if (behind < 64 && who->heard >> behind & 1)
		mesh_fail("a client gets a word twice");
	who->heard |= behind < 64 ? 1ull << behind : 0;
	call_figures.heard += call->judged;
}

// ---- a call ----

static bool share_family(const struct node *a, const struct node *b)
{
	for (unsigned i = 0; i < a->places; i++)
		for (unsigned k = 0; k < b->places; k++)
			if (a->at[i].address.family == b->at[k].address.family)
				return true;
	return false;
}

// Whether the second is reached at its address, or by an anchor that its record names and that is
// reached itself.
static bool has_way(const struct node *from, const struct node *to)
{
	if (!to->nat)
		return share_family(from, to);
	for (unsigned i = 0; to->core && i < to->core->anchors.told_count; i++) {
		const struct node *anchor = node_of(to->core->anchors.told[i]);
		if (anchor && anchor->runs && !anchor->nat && anchor->lie == HONEST &&
			share_family(from, anchor))
			return true;
	}
	return false;
}

// Whether all anchors of a relay behind a NAT lie. It does not learn that, and is not reached.
static bool is_cut_off(const struct node *to)
{
	for (unsigned i = 0; to->core && i < to->core->anchors.told_count; i++) {
		const struct node *anchor = node_of(to->core->anchors.told[i]);
		if (anchor && anchor->lie == HONEST)
			return false;
	}
	return to->nat && to->core && to->core->anchors.told_count > 0;
}

static void finish(struct call *call, bool opened)
{
	const struct node *to = call->who[1].registrar->node;
	const bool lost = !opened && is_cut_off(to);
	const bool hard = call->judged && !lost && !has_way(call->who[0].registrar->node, to);
	call->over = true;
	call_figures.cut_off += call->judged && lost;
	call_figures.hard += hard;
	call_figures.hard_opened += hard && opened;
	call_figures.broken += !opened && !call->refused;
	call_figures.refused += !opened && call->refused;
	for (unsigned i = 0; i < 2; i++)
		if (call->who[i].opened)
			registrar_closes(call->who[i].registrar, &call->who[i].handle);
}

static void step(void *object, uint64_t second)
{
	struct call *call = object;
	const uint64_t now = clock_now();
	for (unsigned i = 0; i < 2; i++) {
		struct person *who = &call->who[i];
		if ((!who->opened || who->again) && who->size > 0 &&
			!dice_chance(&chance, CLIENT_LOSS))
			registrar_punt(who->registrar, &who->at, who->message, who->size);
		who->again = false;
		if (who->opened && !who->closed && second % SAY_S == 0)
			say(call, i);
		else if (who->opened && !who->closed && second % (2 * SAY_S) == 1)
			who->closed = !registrar_keeps(who->registrar, &who->handle);
	}
	const struct node *from = call->who[0].registrar->node, *to = call->who[1].registrar->node;
	if (call->both_us == 0 && now > call->since_us + RING_S * (uint64_t)CLOCK_S) {
		if (call->judged && has_way(from, to))
			mesh_fail("relay %u has a way to relay %u, but no call gets there in %d s",
				from->number, to->number, RING_S);
		finish(call, false);
	} else if (call->both_us != 0 &&
		   (now > call->until_us || call->who[0].closed || call->who[1].closed)) {
		if (call->judged && now <= call->until_us)
			mesh_fail("a call between relays %u and %u ends by itself", from->number,
				to->number);
		finish(call, true);
	}
	if (!call->over)
		clock_after(CLOCK_S, step, call, second + 1);
}

static void make_person(
	struct person *who, struct registrar *registrar, unsigned number, unsigned side)
{
	uint8_t seed[BLINDING_SEED_SIZE], secret[32];
	static const uint8_t namespace_id[EPOCH_NAMESPACE_SIZE];
	dice_fill(&chance, seed, sizeof(seed));
	dice_fill(&chance, secret, sizeof(secret));
	crypto_scalarmult_base(who->ephemeral, secret);
	blinding_secret_expand(&who->secret, seed);
	blinding_secret_public(who->key, &who->secret);
	epoch_address(who->address, namespace_id, who->key, 0);
	who->registrar = registrar;
	const uint8_t at[4] = {100, 64, (uint8_t)(number / 256), (uint8_t)number};
	who->at = (struct net_endpoint){.address = net_address_v4(at), .port = (uint16_t)side};
}

void calls_one(void)
{
	struct registrar *a = &registrars[dice_below(&chance, registrar_count)];
	struct registrar *b = &registrars[dice_below(&chance, registrar_count)];
	if (a == b || !a->core || !b->core || call_count == CALLS)
		return;
	struct call *call = calls[call_count] = calloc(1, sizeof(*call));
	dice_fill(&chance, call->open_id, sizeof(call->open_id));
	make_person(&call->who[0], a, call_count, 0);
	make_person(&call->who[1], b, call_count, 1);
	call_count++;
	call->since_us = clock_now();
	call->judged = judging;
	call_figures.begun++;
	build_open(call);
	step(call, 0);
}

unsigned calls_live(void)
{
	unsigned live = 0;
	for (unsigned i = 0; i < call_count; i++)
		live += !calls[i]->over;
	return live;
}

void calls_judge(bool on)
{
	judging = on;
	for (unsigned i = 0; i < call_count; i++)
		calls[i]->judged &= on;
}

// ---- what must hold ----

// Both relays have a pair for each call, and know each other's handle.
void calls_check(void)
{
	for (unsigned i = 0; i < call_count; i++) {
		const struct call *call = calls[i];
		if (call->over || call->both_us == 0)
			continue;
		struct pair *ends[2];
		uint8_t own[NATIVE_HANDLE_SIZE];
		for (unsigned k = 0; k < 2; k++)
			ends[k] = registrar_pair_of(call->who[k].registrar, call->open_id);
		if (!ends[0] || !ends[1])
			mesh_fail("a call has %d pairs", !!ends[0] + !!ends[1]);
		for (unsigned k = 0; k < 2; k++) {
			const struct native_handle handle = {ends[k]->generation,
				(uint32_t)(ends[k] - call->who[k].registrar->pairs) * 2 + 1 - k};
			native_handle_write(own, &handle);
			if (memcmp(ends[1 - k]->far.far_handle, own, sizeof(own)) != 0)
				mesh_fail("two relays do not agree on a pair of handles");
		}
	}
	if (call_figures.heard * 1000ull < call_figures.words * (1000ull - LOST_MOST))
		mesh_fail("%u of %u words were heard", call_figures.heard, call_figures.words);
}

void calls_check_over(void)
{
	// These need a third relay that happens to tell the truth, and each try takes 5 s. A relay
	// that draws liars misses several calls, so a minute's calls are too few to judge by.
	if (call_figures.hard_opened * 1000ull + 1000 < call_figures.hard * (uint64_t)HARD_LEAST)
		mesh_fail("of %u calls that need a relay between, %u got there", call_figures.hard,
			call_figures.hard_opened);
	for (unsigned i = 0; i < registrar_count; i++) {
		const struct registrar *registrar = &registrars[i];
		struct registration_usage usage = {0};
		if (registrar->core)
			registration_core_usage(registrar->core, &usage);
		for (unsigned k = 0; k < PAIRS; k++)
			if (registrar->pairs[k].live)
				mesh_fail("relay %u has a pair of handles of a call that is over",
					registrar->node->number);
		if (usage.in_flight > 0)
			mesh_fail("relay %u still has the address of a client",
				registrar->node->number);
	}
}
