// SPDX-License-Identifier: BSD-3-Clause
// See box.h.
#include "endpoint/mesh/box.h"

#include "endpoint/core/transport.h"

#include <sodium.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum {
	EXTRA = 2,          // relays between our own one and the last one
	FIRST_MS = 5000,    // for a receipt; then twice that
	REST_MS = 30000,    // after the last try
	AGAIN_MS = 3600000, // records are read anew, because keys change
	MINUTE_MS = 60000,
	DAY_MS = 86400000,
};

struct hidden_boxes {
	struct hidden_boxes_config config;
	struct hidden_boxes_calls calls;
	struct hidden_directory directory;
	size_t own_at; // of config.own: the one that is asked
	uint8_t relay_key[ENDPOINT_KEY_SIZE];
	bool has_relay, any_end, told_ready, posting;
	bool left;    // the message has, once at least
	bool renewed; // what is known of relays, for the next try
	unsigned tries;
	uint64_t due, read_ms; // of the next try; when the records were read
	struct hidden_relay path[CELL_HOPS_MAX];
	unsigned count;
	bool near;
	uint32_t failures[HIDDEN_FAILURES][CELL_HOPS_MAX];
	unsigned failure_count;
	uint8_t cookie[NATIVE_COOKIE_SIZE];
	uint8_t last[BOX_SIZE]; // the last box, should our relay want another cookie
	enum reason_code why;
};

static void draw(void *context, void *out, size_t size)
{
	const struct hidden_boxes *boxes = context;
	boxes->calls.random(boxes->calls.context, out, size);
}

static void read_records(struct hidden_boxes *boxes, uint64_t now_ms)
{
	boxes->read_ms = now_ms;
	hidden_directory_begin(
		&boxes->directory, boxes->has_relay ? boxes->relay_key : NULL, draw, boxes, now_ms);
	boxes->directory.any_end = boxes->any_end;
}

struct hidden_boxes *hidden_boxes_create(const struct hidden_boxes_config *config,
	const struct hidden_boxes_calls *calls, uint64_t now_ms)
{
	struct hidden_boxes *boxes = calloc(1, sizeof(*boxes));
	if (!boxes)
		return NULL;
	boxes->config = *config;
	boxes->config.relay_key = NULL;
	boxes->calls = *calls;
	boxes->why = REASON_OWN_RELAY_TIMEOUT;
	boxes->has_relay = config->relay_key != NULL;
	if (boxes->has_relay)
		memcpy(boxes->relay_key, config->relay_key, sizeof(boxes->relay_key));
	read_records(boxes, now_ms);
	return boxes;
}

void hidden_boxes_free(struct hidden_boxes *boxes)
{
	if (!boxes)
		return;
	sodium_memzero(boxes, sizeof(*boxes));
	free(boxes);
}

static void tell(struct hidden_boxes *boxes, enum hidden_boxes_event event)
{
	if (boxes->calls.event)
		boxes->calls.event(boxes->calls.context, event);
}

// ---- relays ----

static uint64_t wall_ms(const struct hidden_boxes *boxes, uint64_t now_ms)
{
	return now_ms + (uint64_t)boxes->directory.clock_ms;
}

// The relay with today's key. False: it serves no boxes, or its record is too old.
static bool box_relay_of(const struct hidden_boxes *boxes, const struct hidden_relay *relay,
	uint64_t now_ms, struct box_relay *out)
{
	const uint16_t today = (uint16_t)(wall_ms(boxes, now_ms) / DAY_MS);
	const unsigned which = (uint16_t)(today - relay->box_day);
	if (!(relay->flags & RECORD_BOXES) || which > 1)
		return false;
	memcpy(out->id, relay->key, sizeof(out->id));
	memcpy(out->key, relay->boxes + (size_t)which * HPKE_KEY_SIZE, sizeof(out->key));
	out->day = (uint8_t)today;
	return true;
}

bool hidden_boxes_own(const struct hidden_boxes *boxes, uint64_t now_ms, struct box_relay *out)
{
	return boxes->told_ready &&
	       box_relay_of(boxes, &boxes->directory.teller.itself, now_ms, out);
}

static const struct hidden_relay *find(const struct hidden_boxes *boxes, const uint8_t *id)
{
	const struct hidden_records *records = &boxes->directory.records;
	for (unsigned i = 0; i < records->count; i++)
		if (memcmp(records->known[i].key, id, NATIVE_RELAY_ID_SIZE) == 0)
			return &records->known[i];
	return NULL;
}

// Draws a way to that relay. Returns how many relays it has, 0: there are not enough.
static unsigned draw_path(struct hidden_boxes *boxes, const struct box_relay *to, uint64_t now_ms)
{
	const struct hidden_records *records = &boxes->directory.records;
	const struct hidden_relay *known = find(boxes, to->id);
	struct hidden_relay usable[HIDDEN_KNOWN_MAX], last = {.name = "the contact's relay"};
	struct box_relay ignored;
	unsigned count = 0;
	for (unsigned i = 0; i < records->count; i++)
		if ((records->known[i].told & HIDDEN_DRAWN) != 0 &&
			box_relay_of(boxes, &records->known[i], now_ms, &ignored))
			usable[count++] = records->known[i];
	if (known)
		last = *known;
	memcpy(last.key, to->id, sizeof(to->id)); // the rest of an unknown one's key is not needed
	const struct hidden_wish wish = {.known = usable,
		.count = count,
		.first = &boxes->directory.teller.itself,
		.last = &last,
		.extra = EXTRA,
		.failures = (const uint32_t(*)[CELL_HOPS_MAX])boxes->failures,
		.failure_count = boxes->failure_count < HIDDEN_FAILURES ? boxes->failure_count
									: HIDDEN_FAILURES,
		.context = boxes,
		.random = draw};
	struct hidden_wish anew = wish;
	// Not by the relays of the last way that failed.
	if (boxes->failure_count > 0)
		memcpy(anew.avoided, boxes->failures[(boxes->failure_count - 1) % HIDDEN_FAILURES],
			sizeof(boxes->failures[0]));
	const unsigned drawn = hidden_path_draw(&anew, boxes->path, &boxes->near);
	if (drawn > 0 || boxes->failure_count == 0)
		return drawn;
	// Too many rest. What was lost may not have been lost by them: the contact may be away.
	boxes->failure_count = anew.failure_count = 0;
	return hidden_path_draw(&anew, boxes->path, &boxes->near);
}

static void transmit(struct hidden_boxes *boxes)
{
	memcpy(boxes->last + BOX_COOKIE, boxes->cookie, sizeof(boxes->cookie));
	boxes->calls.send(boxes->calls.context, &boxes->config.own[boxes->own_at], boxes->last,
		sizeof(boxes->last));
}

static int send_letter(struct hidden_boxes *boxes, const struct box_relay *to,
	struct box_letter letter, uint64_t now_ms)
{
	struct box_relay relays[BOX_HOPS_MAX];
	struct box_random random;
	uint8_t chance;
	if (!boxes->told_ready)
		return -EAGAIN;
	const unsigned count = boxes->count = draw_path(boxes, to, now_ms);
	if (count == 0)
		return -ENOENT;
	for (unsigned i = 0; i + 1 < count; i++)
		if (!box_relay_of(boxes, &boxes->path[i], now_ms, &relays[i]))
			return -ENOENT;
	relays[count - 1] = *to;
	letter.made = (uint32_t)(wall_ms(boxes, now_ms) / MINUTE_MS);
	draw(boxes, &random, sizeof(random));
	draw(boxes, &chance, sizeof(chance));
	// How many relays may follow tells each of them no more than a bound for its place.
	const unsigned hops = count - 1 + chance % (BOX_HOPS_MAX - count + 1);
	const int result = box_seal(relays, count, hops, &letter, &random, boxes->last);
	sodium_memzero(&random, sizeof(random));
	if (result == 0)
		transmit(boxes);
	return result;
}

int hidden_boxes_send(struct hidden_boxes *boxes, const struct box_relay *to,
	const uint8_t address[static NATIVE_ADDRESS_SIZE], const void *payload, size_t size,
	uint64_t now_ms)
{
	const struct box_letter letter = {.address = address, .payload = payload, .size = size};
	return send_letter(boxes, to, letter, now_ms);
}

void hidden_boxes_renew(struct hidden_boxes *boxes, uint64_t older_ms, uint64_t now_ms)
{
	if (!boxes->told_ready || now_ms - boxes->read_ms < older_ms)
		return;
	boxes->told_ready = false;
	read_records(boxes, now_ms);
}

// ---- cover traffic ----

int hidden_boxes_loop(struct hidden_boxes *boxes, const uint8_t address[static NATIVE_ADDRESS_SIZE],
	const uint8_t payload[static BOX_PAYLOAD_MAX], uint8_t hold_s, uint64_t now_ms)
{
	const struct box_letter letter = {.address = address,
		.payload = payload,
		.size = BOX_PAYLOAD_MAX,
		.loop = true,
		.hold_s = hold_s};
	struct box_relay own;
	static_assert(EXTRA + 2 < BOX_HOPS_MAX, "no relay appends to the mark of a loop");
	return hidden_boxes_own(boxes, now_ms, &own) ? send_letter(boxes, &own, letter, now_ms)
						     : -EAGAIN;
}

int hidden_boxes_send_dummy(
	struct hidden_boxes *boxes, const uint8_t payload[static BOX_PAYLOAD_MAX], uint64_t now_ms)
{
	const struct hidden_records *records = &boxes->directory.records;
	uint8_t address[NATIVE_ADDRESS_SIZE];
	struct box_relay to;
	uint32_t chance;

	draw(boxes, address, sizeof(address));
	draw(boxes, &chance, sizeof(chance));
	if (records->count > 0 &&
		box_relay_of(boxes, &records->known[chance % records->count], now_ms, &to) &&
		hidden_boxes_send(boxes, &to, address, payload, BOX_PAYLOAD_MAX, now_ms) == 0)
		return 0;
	// A box that ends at our own relay needs one relay less.
	if (!hidden_boxes_own(boxes, now_ms, &to))
		return -EAGAIN;
	return hidden_boxes_send(boxes, &to, address, payload, BOX_PAYLOAD_MAX, now_ms);
}

void hidden_boxes_look_for(
	struct hidden_boxes *boxes, const uint8_t key[static ENDPOINT_KEY_SIZE], uint64_t now_ms)
{
	memcpy(boxes->relay_key, key, sizeof(boxes->relay_key));
	boxes->has_relay = boxes->any_end = true;
	boxes->told_ready = false;
	read_records(boxes, now_ms);
}

bool hidden_boxes_find(const struct hidden_boxes *boxes,
	const uint8_t key[static ENDPOINT_KEY_SIZE], uint64_t now_ms, struct box_relay *out)
{
	const struct hidden_relay *relay = find(boxes, key);
	return relay && box_relay_of(boxes, relay, now_ms, out);
}

// ---- a message and its tries ----

void hidden_boxes_post(struct hidden_boxes *boxes, uint64_t now_ms)
{
	boxes->posting = true;
	boxes->left = boxes->renewed = false;
	boxes->tries = 0;
	boxes->due = now_ms;
}

void hidden_boxes_received(struct hidden_boxes *boxes)
{
	boxes->posting = false;
}

static void note_failure(struct hidden_boxes *boxes)
{
	uint32_t *marks = boxes->failures[boxes->failure_count++ % HIDDEN_FAILURES];
	memset(marks, 0, sizeof(boxes->failures[0]));
	for (unsigned i = 1; i + 1 < boxes->count; i++)
		marks[i] = hidden_relay_mark(boxes->path[i].key);
}

// A relay that is being restarted may be unknown for a while. So what has left once is tried again
// with what our own relay knows later.
static void fail(struct hidden_boxes *boxes, enum reason_code why, uint64_t now_ms)
{
	boxes->why = why;
	if (boxes->posting && boxes->left) {
		boxes->told_ready = false;
		boxes->renewed = true;
		read_records(boxes, now_ms + FIRST_MS);
		return;
	}
	boxes->posting = false;
	tell(boxes, HIDDEN_BOXES_FAILED);
}

static void try(struct hidden_boxes *boxes, uint64_t now_ms)
{
	const struct hidden_relay *last = find(boxes, boxes->relay_key);
	uint8_t address[NATIVE_ADDRESS_SIZE], payload[BOX_PAYLOAD_MAX];
	struct box_relay to;
	if (boxes->tries > 0 && !boxes->renewed) {
		// The last box may have been lost because a relay was restarted and has other keys.
		note_failure(boxes);
		boxes->renewed = true;
		hidden_boxes_renew(boxes, 0, now_ms);
		return;
	}
	boxes->renewed = false;
	boxes->tries %= HIDDEN_BOX_TRIES;
	if (!last || !box_relay_of(boxes, last, now_ms, &to)) {
		fail(boxes, last ? REASON_BOX_FAR_UNSERVED : REASON_FAR_RELAY_UNKNOWN, now_ms);
		return;
	}
	const size_t size = boxes->calls.write(boxes->calls.context, address, payload);
	const int result = hidden_boxes_send(boxes, &to, address, payload, size, now_ms);
	sodium_memzero(payload, sizeof(payload));
	if (result != 0) {
		fail(boxes, REASON_BOX_TOO_FEW_RELAYS, now_ms);
		return;
	}
	boxes->due = now_ms + (++boxes->tries == HIDDEN_BOX_TRIES
					      ? REST_MS
					      : (uint64_t)FIRST_MS << (boxes->tries - 1));
	boxes->left = true;
	tell(boxes, HIDDEN_BOXES_LEFT);
}

// ---- in and out ----

static void ask(struct hidden_boxes *boxes, uint64_t now_ms)
{
	struct hidden_directory *directory = &boxes->directory;
	uint8_t message[NATIVE_MESSAGE_MAX];
	const size_t size =
		hidden_directory_ask(directory, draw, boxes, now_ms, message, sizeof(message));
	if (size > 0) {
		if (directory->teller.next == 0 && !directory->teller.has_cookie &&
			directory->teller.tries > 1)
			boxes->own_at = (boxes->own_at + 1) % boxes->config.own_count;
		boxes->calls.send(
			boxes->calls.context, &boxes->config.own[boxes->own_at], message, size);
	}
}

static void look(struct hidden_boxes *boxes, uint64_t now_ms)
{
	const struct hidden_directory *directory = &boxes->directory;
	const struct hidden_relay *own = &directory->teller.itself;
	struct box_relay ignored;
	if (!directory->done || boxes->told_ready)
		return;
	if (directory->failed)
		boxes->why = directory->teller.serves_none ? REASON_CIRCUIT_OWN_UNSERVED
							   : REASON_OWN_RELAY_TIMEOUT;
	else if (boxes->config.own_pinned &&
		 memcmp(own->key, boxes->config.own_key, sizeof(own->key)) != 0)
		boxes->why = REASON_OWN_RELAY_KEY;
	else if (!box_relay_of(boxes, own, now_ms, &ignored))
		boxes->why = REASON_BOX_OWN_UNSERVED;
	else {
		memcpy(boxes->cookie, directory->teller.cookie, sizeof(boxes->cookie));
		boxes->told_ready = true;
		tell(boxes, HIDDEN_BOXES_READY);
		return;
	}
	read_records(boxes, now_ms + REST_MS);
	fail(boxes, boxes->why, now_ms);
}

uint64_t hidden_boxes_tick(struct hidden_boxes *boxes, uint64_t now_ms)
{
	if (!boxes->posting)
		hidden_boxes_renew(boxes, AGAIN_MS, now_ms);
	if (!boxes->directory.done)
		ask(boxes, now_ms);
	look(boxes, now_ms);
	if (boxes->posting && boxes->told_ready && now_ms >= boxes->due)
		try(boxes, now_ms);
	uint64_t next = now_ms + REST_MS;
	if (boxes->posting && boxes->told_ready && boxes->due < next)
		next = boxes->due;
	if (!boxes->directory.done && boxes->directory.teller.due < next)
		next = boxes->directory.teller.due;
	return next > now_ms ? next : now_ms + 1;
}

// Our relay wants another cookie for the last box.
static bool is_challenge(struct hidden_boxes *boxes, const uint8_t *data, size_t size)
{
	struct native_challenge challenge;
	const size_t before = NATIVE_COOKIE_SIZE - NATIVE_TRANSACTION_SIZE;
	if (boxes->count == 0 || native_challenge_parse(data, size, &challenge) != 0 ||
		memcmp(challenge.transaction, boxes->cookie + before, NATIVE_TRANSACTION_SIZE) != 0)
		return false;
	memcpy(boxes->cookie, challenge.cookie, sizeof(boxes->cookie));
	transmit(boxes);
	return true;
}

bool hidden_boxes_receive(struct hidden_boxes *boxes, const struct endpoint_transport *source,
	const uint8_t *data, size_t size, uint64_t now_ms)
{
	if (!transport_same(source, &boxes->config.own[boxes->own_at]))
		return false;
	if (!hidden_directory_take(&boxes->directory, data, size, now_ms))
		return is_challenge(boxes, data, size);
	hidden_boxes_tick(boxes, now_ms);
	return true;
}

// ---- telling ----

unsigned hidden_boxes_path(
	const struct hidden_boxes *boxes, char names[static CELL_HOPS_MAX][64], bool *near)
{
	for (unsigned i = 0; i < boxes->count; i++)
		memcpy(names[i], boxes->path[i].name, sizeof(names[i]));
	*near = boxes->near;
	return boxes->count;
}

enum reason_code hidden_boxes_why(const struct hidden_boxes *boxes)
{
	return boxes->why;
}
