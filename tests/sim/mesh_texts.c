// SPDX-License-Identifier: BSD-3-Clause
// People of sim-mesh who write to each other by boxes (endpoint/mesh), over relays of which some
// lie. They answer each text by a receipt, as relaycall does. What they write is not sealed.
#include "endpoint/mesh/box.h"
#include "endpoint/mesh/hidden_text.h"
#include "tests/sim/mesh_onion.h"

#include <string.h>

enum {
	PEOPLE = 12,
	TICK_MS = 100,
	GIVE_UP_S = 60, // as relaycall
	PAUSE_S = 10,
	FRESH_MS = 60000, // for what the one who answers knows of relays
	SENDINGS = 8192,
	OWED = 8,
	RECEIPT_WAYS = 2, // as relaycall
	DRAWS = 10,       // of ways, each time that somebody has learned of relays
	SYBILS_MOST = 250,
	ARRIVED_LEAST = 500, // texts, thousandths
};

struct receipt {
	struct box_relay relay;
	uint8_t id[HIDDEN_TEXT_ID];
	unsigned to;
};

static struct person {
	struct node *own;
	unsigned line, to;
	uint8_t address[NATIVE_ADDRESS_SIZE];
	struct hidden_boxes *text; // that is under way, or NULL
	struct hidden_text words;
	uint32_t number, tries; // of the text
	uint64_t due_ms;        // of the next one, or when this one is given up
	struct hidden_boxes *receipts;
	struct receipt owed[OWED];
	unsigned owed_count;
	uint32_t latest[PEOPLE]; // texts that have come
} people[PEOPLE];
static bool writing;

// In front of each payload.
struct head {
	uint32_t sending, by, number;
};

// Each box that has left.
static struct sending {
	unsigned to;
	uint64_t hash;
	bool delivered;
} sendings[SENDINGS];
static uint32_t sending_count;

struct text_figures text_figures;
static unsigned between, bad;

// ---- what is sent, and what is delivered ----

// Completes a payload whose message is behind its head.
static size_t note_sending(
	const struct person *by, unsigned to, uint8_t *payload, size_t message_size)
{
	const struct head head = {sending_count, (uint32_t)(by - people), by->number};
	const size_t size = sizeof(head) + message_size;
	if (sending_count == SENDINGS)
		mesh_fail("more than %d boxes have been sent", SENDINGS);
	memcpy(payload, &head, sizeof(head));
	sendings[sending_count++] = (struct sending){.to = to, .hash = map_hash(payload, size)};
	return size;
}

void texts_deliver(const struct node *node, const struct api_native_deliver *deliver)
{
	struct native_by_address data;
	struct head head;
	if (native_delivered_parse((const uint8_t *)(deliver + 1), deliver->length, &data) != 0 ||
		data.payload_size < sizeof(head))
		mesh_fail("relay %u delivers what is no text", node->number);
	memcpy(&head, data.payload, sizeof(head));
	struct sending *sending = &sendings[head.sending % SENDINGS];
	const struct person *to = &people[sending->to];
	if (head.sending >= sending_count ||
		sending->hash != map_hash(data.payload, data.payload_size))
		mesh_fail("relay %u delivers a text that was not sent", node->number);
	if (to->own != node || memcmp(to->address, data.address, sizeof(to->address)) != 0 ||
		memcmp(to->address, deliver->address, sizeof(to->address)) != 0)
		mesh_fail("relay %u delivers a text to somebody else", node->number);
	if (sending->delivered)
		mesh_fail("relay %u delivers a text twice", node->number);
	sending->delivered = true;
	line_answer_to(to->line, deliver + 1, deliver->length);
}

// ---- both sides ----

static void person_sends(
	void *context, const struct endpoint_transport *destination, const void *data, size_t size)
{
	const struct person *person = context;
	const struct endpoint_transport own = line_transport(person->own);
	if (!transport_same(destination, &own))
		mesh_fail("somebody who writes by boxes sends to another relay than their own");
	line_send(person->line, data, size);
}

static void person_draws(void *context, void *out, size_t size)
{
	(void)context;
	dice_fill(&chance, out, size);
}

static struct hidden_boxes *open_boxes(
	struct person *person, const struct node *to, struct hidden_boxes_calls calls)
{
	struct hidden_boxes_config config = {.own = {line_transport(person->own)},
		.own_count = 1,
		.own_pinned = true,
		.relay_key = to ? to->key.public_key : NULL};
	memcpy(config.own_key, person->own->key.public_key, sizeof(config.own_key));
	calls.context = person;
	calls.send = person_sends;
	calls.random = person_draws;
	return hidden_boxes_create(&config, &calls, clock_monotonic_ms());
}

// ---- receipts ----

static void send_one(struct person *person, const struct receipt *receipt)
{
	uint8_t payload[sizeof(struct head) + HIDDEN_RECEIPT_SIZE];
	hidden_receipt_build(payload + sizeof(struct head), receipt->id);
	const size_t size = note_sending(person, receipt->to, payload, HIDDEN_RECEIPT_SIZE);
	(void)hidden_boxes_send(person->receipts, &receipt->relay, people[receipt->to].address,
		payload, size, clock_monotonic_ms());
}

static void send_receipts(struct person *person)
{
	struct box_relay own;
	while (person->owed_count > 0 &&
		hidden_boxes_own(person->receipts, clock_monotonic_ms(), &own)) {
		person->owed_count--;
		for (unsigned i = 0; i < RECEIPT_WAYS; i++)
			send_one(person, &person->owed[person->owed_count]);
	}
}

static void answerer_hears(void *context, enum hidden_boxes_event event)
{
	if (event == HIDDEN_BOXES_READY)
		send_receipts(context);
}

static void answer(struct person *person, const struct head *head, const struct hidden_text *words)
{
	const bool new = head->number > person->latest[head->by];
	if (new)
		person->latest[head->by] = head->number;
	text_figures.arrived += new;
	if (!words->wants_receipt || person->owed_count == OWED)
		return;
	struct receipt *receipt = &person->owed[person->owed_count++];
	*receipt = (struct receipt){.relay = words->relay, .to = head->by};
	memcpy(receipt->id, words->id, sizeof(receipt->id));
	if (!person->receipts)
		person->receipts = open_boxes(
			person, NULL, (struct hidden_boxes_calls){.event = answerer_hears});
	hidden_boxes_renew(person->receipts, new ? FRESH_MS : 0, clock_monotonic_ms());
	send_receipts(person);
}

// ---- texts ----

static size_t writer_writes(void *context, uint8_t *address, uint8_t *payload)
{
	struct person *person = context;
	person->words.wants_receipt =
		hidden_boxes_own(person->text, clock_monotonic_ms(), &person->words.relay);
	memcpy(address, people[person->to].address, NATIVE_ADDRESS_SIZE);
	return note_sending(person, person->to, payload,
		hidden_text_build(payload + sizeof(struct head), &person->words));
}

// Draws ways as for a box. One that is too long is not sent.
static void count_sybils(struct person *person)
{
	static const uint8_t too_long[BOX_PAYLOAD_MAX + 1];
	char names[CELL_HOPS_MAX][64];
	struct box_relay to = {0};
	bool near;
	memcpy(to.id, people[person->to].own->key.public_key, sizeof(to.id));
	for (unsigned i = 0; i < DRAWS; i++) {
		(void)hidden_boxes_send(person->text, &to, people[person->to].address, too_long,
			sizeof(too_long), clock_monotonic_ms());
		const unsigned count = hidden_boxes_path(person->text, names, &near);
		for (unsigned k = 1; k + 1 < count; k++, between++)
			bad += strcmp(names[k], "sybil") == 0;
	}
}

static void writer_hears(void *context, enum hidden_boxes_event event)
{
	struct person *person = context;
	if (event == HIDDEN_BOXES_READY) {
		count_sybils(person);
	} else if (event == HIDDEN_BOXES_LEFT) {
		text_figures.left += person->tries++ == 0;
		text_figures.tries++;
	} else if (person->tries == 0) {
		text_figures.stuck++;
		person->due_ms = clock_monotonic_ms();
	}
}

static void begin_text(struct person *person)
{
	static const char words[] = "Are you there?";
	const struct hidden_boxes_calls calls = {.event = writer_hears, .write = writer_writes};
	do
		person->to = (unsigned)dice_below(&chance, PEOPLE);
	while (people[person->to].own == person->own);
	person->words = (struct hidden_text){.text = words, .size = sizeof(words) - 1};
	dice_fill(&chance, person->words.id, sizeof(person->words.id));
	person->number++;
	person->tries = 0;
	person->text = open_boxes(person, people[person->to].own, calls);
	person->due_ms = clock_monotonic_ms() + GIVE_UP_S * 1000;
	hidden_boxes_post(person->text, clock_monotonic_ms());
}

static void end_text(struct person *person)
{
	hidden_boxes_free(person->text);
	person->text = NULL;
	person->due_ms = clock_monotonic_ms() + dice_below(&chance, 2 * PAUSE_S * 1000);
}

static void person_gets(struct person *person, const struct native_by_address *data)
{
	const uint8_t *message = data->payload + sizeof(struct head);
	const size_t size = data->payload_size - sizeof(struct head);
	struct hidden_text words;
	struct head head;
	memcpy(&head, data->payload, sizeof(head));
	if (hidden_text_parse(message, size, &words)) {
		answer(person, &head, &words);
	} else if (person->text && hidden_receipt_is(message, size, person->words.id)) {
		text_figures.confirmed++;
		end_text(person);
	}
}

static void person_takes(void *context, const uint8_t *bytes, size_t size)
{
	struct person *person = context;
	const struct endpoint_transport own = line_transport(person->own);
	struct native_by_address data;
	if (native_delivered_parse(bytes, size, &data) == 0)
		person_gets(person, &data);
	else if (!(person->text && hidden_boxes_receive(person->text, &own, bytes, size,
					   clock_monotonic_ms())) &&
		 person->receipts)
		hidden_boxes_receive(person->receipts, &own, bytes, size, clock_monotonic_ms());
}

static void person_turns(void *object, uint64_t argument)
{
	struct person *person = object;
	(void)argument;
	if (person->text)
		hidden_boxes_tick(person->text, clock_monotonic_ms());
	if (person->receipts)
		hidden_boxes_tick(person->receipts, clock_monotonic_ms());
	if (clock_monotonic_ms() >= person->due_ms && person->text)
		end_text(person);
	else if (clock_monotonic_ms() >= person->due_ms && writing)
		begin_text(person);
	if (writing || person->text || person->receipts)
		clock_after(TICK_MS * CLOCK_MS, person_turns, person, 0);
}

// ---- all of them ----

// No relay of theirs has callers.
void texts_begin(void)
{
	writing = true;
	for (unsigned i = 0; i < PEOPLE; i++) {
		struct person *person = &people[i];
		do
			person->own = any_good(600000);
		while (person->own->registrar);
		person->line = line_open(person->own, person, person_takes);
		dice_fill(&chance, person->address, sizeof(person->address));
		person->due_ms = clock_monotonic_ms() + dice_below(&chance, PAUSE_S * 1000);
		clock_after(dice_below(&chance, CLOCK_S), person_turns, person, 0);
	}
}

struct node *texts_relay(void)
{
	return people[dice_below(&chance, PEOPLE)].own;
}

void texts_finish(void)
{
	writing = false;
}

void texts_leave(void)
{
	for (unsigned i = 0; i < PEOPLE; i++) {
		hidden_boxes_free(people[i].text);
		hidden_boxes_free(people[i].receipts);
		people[i].text = people[i].receipts = NULL;
	}
}

void texts_check(void)
{
	if (text_figures.arrived * 1000 < text_figures.left * ARRIVED_LEAST)
		mesh_fail("%u of %u texts have arrived", text_figures.arrived, text_figures.left);
	text_figures.sybils = between ? 1000 * bad / between : 0;
	if (text_figures.sybils > SYBILS_MOST)
		mesh_fail("%u of 1000 relays between, for boxes, are Sybils", text_figures.sybils);
}
