// SPDX-License-Identifier: BSD-3-Clause
// See circuit.h.
#include "endpoint/mesh/circuit.h"

#include "lib/crypto/random_wait.h"

#include <sodium.h>

#include <errno.h>
#include <string.h>

enum {
	// After 400, 800, and then each 1600 ms: the trunk to the next relay may take 4 s, and what
	// comes before it is there is lost.
	TRIES_MAX = 7,
	FIRST_MS = 400,
	DOUBLED_MAX = 2,
	PROBE_MS = 500,         // for the answer to an empty cell, and two round trips
	PROBES_MAX = 3,         // if no cell comes at all
	PROBES_ONE_WAY_MAX = 6, // if data comes: a lossy or full link may only have dropped them
	STALLED_MS = 1200,
	SILENT_MS = 1000,       // sent something without an answer: an empty cell is due
	PACED_SILENT_MS = 3000, // the same of a paced circuit: it has failed
	VOICE_WAITING = 4,      // frames for the next slots; older ones come too late to be heard
};

static void transmit(struct hidden_circuit *c, const void *data, size_t size, uint64_t now_ms)
{
	if (c->sent_ms <= c->heard_ms)
		c->first_ms = now_ms;
	c->sent_ms = now_ms;
	// Not regular, and whatever was sent before: so it looks like other cells.
	c->idle_ms = random_wait(CELL_IDLE_S * 1000, c->output->random, c->output->context);
	if (c->idle_ms > CELL_SILENT_S * 1000 / 2)
		c->idle_ms = CELL_SILENT_S * 1000 / 2;
	c->output->send(c->output->context, &c->entry, data, size);
}

static void fail(struct hidden_circuit *c, unsigned reason)
{
	c->state = HIDDEN_FAILED;
	c->reason = (uint8_t)reason;
	c->due = ENDPOINT_NEVER;
	onion_question_wipe(&c->question);
}

static int seal(struct hidden_circuit *c, const void *data, size_t size, uint64_t now_ms)
{
	uint8_t cell[CELL_SIZE_MAX];
	int result = cell_seal(&c->path, data, size, cell);
	if (result < 0)
		return result;
	transmit(c, cell, (size_t)result, now_ms);
	return 0;
}

static void probe(struct hidden_circuit *c, uint64_t now_ms)
{
	c->asked_ms = now_ms;
	c->unanswered++;
	c->unheard++;
	(void)seal(c, NULL, 0, now_ms);
}

// ---- a handshake with the next relay ----

static void ask(struct hidden_circuit *c, uint64_t now_ms)
{
	const struct onion_terms terms = {
		.class = c->path.class, .paced = c->slot_ms != 0 && c->built + 1 == c->count};
	struct noise_fresh fresh;
	// The number of pieces does not tell how many relays there are.
	const size_t room =
		c->built == 0 ? NATIVE_MESSAGE_MAX : cell_room(c->path.class, CELL_HOPS_MAX - 1);
	const size_t each = room - ONION_CREATE_HEADER;
	c->output->random(c->output->context, &fresh, sizeof(fresh));
	int result = onion_ask(&c->question, c->keys[c->built], &terms, &fresh, c->message);
	sodium_memzero(&fresh, sizeof(fresh));
	if (result != 0) {
		fail(c, 0);
		return;
	}
	c->output->random(c->output->context, c->transaction, sizeof(c->transaction));
	c->pieces = (uint8_t)((ONION_ASKED_SIZE + each - 1) / each);
	c->answer = (struct onion_assembly){0};
	c->tries = 0;
	c->has_cookie = false;
	c->due = c->hop_ms = now_ms;
}

static void send_piece(struct hidden_circuit *c, unsigned number, uint64_t now_ms)
{
	static const uint8_t zeros[NATIVE_RELAY_ID_SIZE];
	uint8_t message[NATIVE_MESSAGE_MAX];
	size_t offset;
	struct onion_create create = {.transaction = c->transaction,
		.cookie = c->has_cookie ? c->cookie : zeros,
		.relay = c->built == 0 ? zeros : c->keys[c->built],
		.hops = c->built == 0 ? c->hops : 0,
		.part = {.number = (uint8_t)number, .of = c->pieces}};
	create.part.size = (uint16_t)onion_part_place(ONION_ASKED_SIZE, c->pieces, number, &offset);
	create.part.bytes = c->message + offset;
	size_t size = onion_create_build(message, sizeof(message), &create);
	if (c->built == 0)
		transmit(c, message, size, now_ms);
	else
		(void)seal(c, message, size, now_ms);
}

static bool is_paying(const struct hidden_circuit *c)
{
	return c->must_pay && c->built == 1;
}

static void send_payment(struct hidden_circuit *c, uint64_t now_ms)
{
	uint8_t message[NATIVE_MESSAGE_MAX];
	(void)seal(c, message,
		entry_lease_request(c->output->lease, c->transaction, c->cookie, message), now_ms);
}

// Pieces whose answer is there need not go again. Without a cookie one is enough to get it.
static void send_question(struct hidden_circuit *c, uint64_t now_ms)
{
	if (c->tries == TRIES_MAX) {
		fail(c, 0);
		return;
	}
	c->due = now_ms + ((uint64_t)FIRST_MS << (c->tries < DOUBLED_MAX ? c->tries : DOUBLED_MAX));
	c->tries++;
	if (is_paying(c)) {
		send_payment(c, now_ms);
		return;
	}
	for (unsigned i = 0; i < c->pieces; i++) {
		if (!(c->answer.have & 1u << i))
			send_piece(c, i, now_ms);
		if (c->built == 0 && !c->has_cookie)
			break;
	}
}

static void challenged(
	struct hidden_circuit *c, const struct native_challenge *challenge, uint64_t now_ms)
{
	if (c->has_cookie && memcmp(c->cookie, challenge->cookie, sizeof(c->cookie)) == 0)
		return;
	memcpy(c->cookie, challenge->cookie, sizeof(c->cookie));
	c->has_cookie = true;
	if (c->built == 0 && c->output->lease && challenge->admission == NATIVE_ADMISSION_TOKEN) {
		c->must_pay = true;
		c->output->lease->epoch = challenge->epoch;
	}
	send_question(c, now_ms);
}

static void answered(struct hidden_circuit *c, uint64_t now_ms)
{
	struct onion_grant grant;
	struct onion_keys keys;
	uint32_t random;
	int result = onion_read_answer(&c->question, c->answer.bytes, &grant, &keys);
	if (result == 0 && c->built == 0 && !grant.has_handle)
		result = -EBADMSG;
	if (result != 0) { // forged on the way: the relay repeats the true one
		c->answer = (struct onion_assembly){0};
		return;
	}
	c->output->random(c->output->context, &random, sizeof(random));
	if (c->built == 0) {
		cell_path_set_handle(&c->path, &grant.handle);
		memcpy(c->path_key, keys.path, sizeof(c->path_key));
	}
	result = cell_path_add(&c->path, keys.away, keys.back, random);
	sodium_memzero(&keys, sizeof(keys));
	onion_question_wipe(&c->question);
	if (result != 0) {
		fail(c, 0);
		return;
	}
	c->built++;
	if (c->built < c->count) {
		ask(c, now_ms);
		send_question(c, now_ms);
		return;
	}
	c->state = HIDDEN_READY;
	c->due = ENDPOINT_NEVER;
	c->slot_at = now_ms + c->slot_ms;
	probe(c, now_ms); // which measures the way
}

// Handles the answer to our REGISTER. reason: 0 if the relay has granted the lease. An unpaid
// circuit goes on, because its last relay may want no token.
static void payment_answered(struct hidden_circuit *c, unsigned reason, uint64_t now_ms)
{
	if (reason == NATIVE_REFUSED_OLD || reason == NATIVE_REFUSED_BUSY) {
		memset(c->cookie, 0, sizeof(c->cookie)); // the next try fetches a newer one
		return;
	}
	if (reason == 0)
		entry_lease_granted(c->output->lease);
	if (reason == 0 || !entry_lease_refused(c->output->lease, reason)) {
		c->must_pay = c->has_cookie = false;
		c->tries = 0;
	}
	c->output->random(c->output->context, c->transaction, sizeof(c->transaction));
	send_question(c, now_ms);
}

// What concerns the handshake. False: it does not.
static bool take(struct hidden_circuit *c, const uint8_t *data, size_t size, uint64_t now_ms)
{
	struct native_header header;
	struct native_challenge challenge;
	struct native_refused refused;
	struct onion_created created;
	if (c->state != HIDDEN_BUILDING || native_header_parse(data, size, &header) != 0 ||
		memcmp(header.transaction, c->transaction, sizeof(c->transaction)) != 0)
		return false;
	if (onion_created_parse(data, size, &created) == 0) {
		if (created.part.of == c->pieces &&
			onion_assembly_take(&c->answer, ONION_ANSWER_SIZE, &created.part))
			answered(c, now_ms);
	} else if (native_challenge_parse(data, size, &challenge) == 0) {
		challenged(c, &challenge, now_ms);
	} else if (native_refused_parse(data, size, &refused) == 0) {
		if (is_paying(c))
			payment_answered(c, refused.reason, now_ms);
		else
			fail(c, refused.reason);
	} else if (is_paying(c) && header.type == NATIVE_REGISTERED) {
		payment_answered(c, 0, now_ms);
	}
	return true;
}

// ---- life ----

void hidden_circuit_begin(struct hidden_circuit *c, const struct hidden_output *output,
	enum cell_class class, const struct endpoint_transport *entry,
	const uint8_t keys[][NATIVE_KEY_SIZE], unsigned count, unsigned slot_ms, uint64_t now_ms)
{
	uint8_t more;
	memset(c, 0, sizeof(*c));
	c->state = HIDDEN_BUILDING;
	c->output = output;
	c->entry = *entry;
	c->count = (uint8_t)count;
	c->slot_ms = (uint16_t)slot_ms;
	memcpy(c->keys, keys, count * sizeof(c->keys[0]));
	c->heard_ms = now_ms;
	// The relays count down from a number that does not tell how many follow.
	output->random(output->context, &more, sizeof(more));
	c->hops = (uint8_t)(count - 1 + more % (ONION_HOPS_MAX - count + 1));
	cell_path_begin(&c->path, class);
	ask(c, now_ms);
}

void hidden_circuit_end(struct hidden_circuit *c)
{
	uint8_t message[64], proof[NATIVE_PROOF_SIZE], transaction[NATIVE_TRANSACTION_SIZE];
	if (c->built > 0 && c->output) {
		struct native_close close = {
			.transaction = transaction, .handle = c->path.handle, .proof = proof};
		c->output->random(c->output->context, transaction, sizeof(transaction));
		native_close_proof(proof, c->path_key, &close);
		transmit(c, message, native_close_build(message, sizeof(message), &close), 0);
	}
	cell_path_end(&c->path);
	sodium_memzero(c, sizeof(*c));
}

// The first relay says that the circuit is over.
static bool closed(const struct hidden_circuit *c, const uint8_t *data, size_t size)
{
	struct native_closed m;
	uint8_t proof[NATIVE_PROOF_SIZE];
	if (c->built == 0 || native_closed_parse(data, size, &m) != 0 ||
		m.handle.index != c->path.handle.index ||
		m.handle.generation != c->path.handle.generation)
		return false;
	native_closed_proof(proof, c->path_key, &m);
	return sodium_memcmp(proof, m.proof, sizeof(proof)) == 0;
}

int hidden_circuit_receive(
	struct hidden_circuit *c, const uint8_t *data, size_t size, uint64_t now_ms, uint8_t *out)
{
	if (c->state != HIDDEN_BUILDING && c->state != HIDDEN_READY)
		return -EBADMSG;
	if (size > 0 && data[0] == NATIVE_FIRST_CONTROL) {
		if (closed(c, data, size)) {
			fail(c, 0);
			return 0;
		}
		return c->built == 0 && take(c, data, size, now_ms) ? 0 : -EBADMSG;
	}
	int length = cell_open(&c->path, data, size, out);
	if (length < 0)
		return length == -EALREADY ? 0 : -EBADMSG;
	c->heard_ms = now_ms;
	if (length == 0 && c->asked_ms != 0)
		c->round_trip_ms = (unsigned)(now_ms - c->asked_ms) + 1;
	c->unheard = 0;
	if (length == 0 || c->slot_ms != 0) { // each cell of a paced circuit is an answer
		c->asked_ms = c->unproven_ms = 0;
		c->unanswered = 0;
	}
	if (c->state == HIDDEN_READY)
		return length;
	(void)take(c, out, (size_t)length, now_ms);
	return 0;
}

int hidden_circuit_send(struct hidden_circuit *c, const void *data, size_t size, uint64_t now_ms)
{
	const unsigned most = c->path.class == CELL_SMALL ? VOICE_WAITING : HIDDEN_WAITING;
	if (c->state != HIDDEN_READY)
		return -ENOTCONN;
	// A longer one would tell the last relay that there are fewer before it.
	if (size > cell_room(c->path.class, CELL_HOPS_MAX))
		return -EMSGSIZE;
	if (c->unproven_ms == 0 || now_ms > c->sent_ms + SILENT_MS) // single ones need no probe
		c->unproven_ms = now_ms;
	if (c->slot_ms == 0)
		return seal(c, data, size, now_ms);
	if (c->waiting_count == most) {
		c->waiting_first = (c->waiting_first + 1) % HIDDEN_WAITING;
		c->waiting_count--;
	}
	const unsigned at = (c->waiting_first + c->waiting_count++) % HIDDEN_WAITING;
	c->waiting[at].size = (uint16_t)size;
	memcpy(c->waiting[at].data, data, size);
	return 0;
}

// ---- pace ----

void hidden_circuit_pace(struct hidden_circuit *c, unsigned slot_ms, uint64_t now_ms)
{
	if (c->slot_ms == 0 || c->slot_ms == slot_ms)
		return;
	c->slot_ms = (uint16_t)slot_ms;
	c->slot_at = now_ms + slot_ms;
}

// After a pause of our program the slots that have passed stay empty: a burst would tell of it.
static void fill_slot(struct hidden_circuit *c, uint64_t now_ms)
{
	const unsigned at = c->waiting_first;
	if (now_ms < c->slot_at)
		return;
	c->slot_at += c->slot_ms * (1 + (now_ms - c->slot_at) / c->slot_ms);
	if (c->waiting_count == 0) {
		(void)seal(c, NULL, 0, now_ms);
		return;
	}
	(void)seal(c, c->waiting[at].data, c->waiting[at].size, now_ms);
	sodium_memzero(&c->waiting[at], sizeof(c->waiting[at]));
	c->waiting_first = (at + 1) % HIDDEN_WAITING;
	c->waiting_count--;
}

static uint64_t tick_paced(struct hidden_circuit *c, uint64_t now_ms)
{
	fill_slot(c, now_ms);
	if (c->sent_ms > c->heard_ms &&
		now_ms - c->first_ms >= PACED_SILENT_MS + 2 * (uint64_t)c->round_trip_ms)
		fail(c, 0);
	return c->state == HIDDEN_READY ? c->slot_at : c->due;
}

// ---- time ----

// When an empty cell is due: to keep the circuit, or to learn whether our cells arrive.
static uint64_t probe_at(const struct hidden_circuit *c)
{
	uint64_t idle = c->sent_ms + c->idle_ms, silent = c->first_ms + SILENT_MS;
	if (c->asked_ms != 0)
		return c->asked_ms + PROBE_MS + 2 * (uint64_t)c->round_trip_ms;
	if (c->unproven_ms != 0 && c->sent_ms >= c->unproven_ms + SILENT_MS)
		return c->sent_ms;
	return c->sent_ms > c->heard_ms && silent < idle ? silent : idle;
}

bool hidden_circuit_stalls(const struct hidden_circuit *c, uint64_t now_ms)
{
	return c->state == HIDDEN_BUILDING && now_ms - c->hop_ms >= STALLED_MS;
}

void hidden_circuit_doubt(struct hidden_circuit *c, uint64_t now_ms)
{
	if (c->state == HIDDEN_READY && c->asked_ms == 0 && c->slot_ms == 0 &&
		now_ms >= c->heard_ms + PROBE_MS)
		probe(c, now_ms);
}

uint64_t hidden_circuit_tick(struct hidden_circuit *c, uint64_t now_ms)
{
	if (c->state == HIDDEN_BUILDING && c->due <= now_ms)
		send_question(c, now_ms);
	if (c->state == HIDDEN_READY && c->slot_ms != 0)
		return tick_paced(c, now_ms);
	if (c->state == HIDDEN_READY && probe_at(c) <= now_ms) {
		if (c->unheard == PROBES_MAX || c->unanswered == PROBES_ONE_WAY_MAX)
			fail(c, 0);
		else
			probe(c, now_ms);
	}
	return c->state == HIDDEN_READY ? probe_at(c) : c->due;
}
