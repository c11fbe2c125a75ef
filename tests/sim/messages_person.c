// SPDX-License-Identifier: BSD-3-Clause
// A person's program: drives the core as endpoint/client/mailing.c does. It can crash before or
// after any write, its disk can fill up, and requests and answers get lost.
#include "tests/sim/messages_sim.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>

enum { STEPS_MAX = 2000 };

// The one program that runs.
static struct program {
	struct person *person;
	struct mail *mail;
	struct br_storage storage;
	struct mail_store store;
	struct mail_state state;
	struct mail_waking waking;
	uint8_t holds[MESSAGES_MAX];
	unsigned writes_left;
	enum { DISK_FILLS, CRASH_BEFORE_WRITE, CRASH_AFTER_WRITE } fault; // when no write is left
	bool stopped, is_attacker;
	char body[BODY_MAX]; // that is sent, or the file that comes
} run;

// ---- callbacks ----

static enum mail_trust on_trust(void *context, const struct mail_person *from)
{
	(void)context;
	for (unsigned i = 0; i < sim.people_count; i++)
		if (memcmp(sim.people[i].keys.identity, from->identity, MAIL_KEY_SIZE) == 0)
			return run.person->blocks[i] ? MAIL_TRUST_REFUSED : MAIL_TRUST_CONTACT;
	return MAIL_TRUST_STRANGER;
}

static bool on_text(void *context, const struct mail_person *from, const uint8_t *text, size_t size,
	uint32_t written, const uint8_t id[static MAIL_ID_SIZE])
{
	const unsigned number = ledger_number(id);

	(void)context, (void)written;
	require(!run.is_attacker, "secrecy: message %u opens without ML-KEM", number);
	if (one_in(200)) { // a closed pipe
		run.person->disturbed = sim.day;
		return false;
	}
	ledger_arrived(run.person, from, number, text, size);
	require(run.holds[number] != HOLDS_TAKEN, "delivery: message %u arrives twice", number);
	run.holds[number] = HOLDS_TAKEN;
	return true;
}

static void on_received(void *context, const struct mail_sent *sent)
{
	const unsigned number = ledger_number(sent->id);

	(void)context;
	require(sim.messages[number].arrivals > 0,
		"delivery: message %u has a receipt, but has not arrived", number);
	const bool first_waits =
		sim.messages[number].to->further != NULL && mail_sent_is_open(sent);
	require((sent->copy == NULL || first_waits) && (sent->kind == 'f' || sent->title[0] == 0),
		"secrecy: message %u stays after its receipt", number);
}

static void on_expired(void *context, const struct mail_sent *sent)
{
	(void)context;
	follow("message %u expires", ledger_number(sent->id));
	sim.messages[ledger_number(sent->id)].told = true;
}

static void on_asked(void *context, const struct mail_person *from)
{
	(void)context, (void)from;
	sim.requests_to_resend += !run.is_attacker;
}

static int64_t on_open(void *context, const struct mail_incoming *file)
{
	(void)context;
	return file->size < BODY_MAX ? 0 : -1;
}

static bool on_write(void *context, uint64_t offset, const uint8_t *data, size_t size)
{
	(void)context;
	memcpy(run.body + offset, data, size);
	return true;
}

static bool on_read(void *context, uint64_t offset, uint8_t *out, size_t size)
{
	(void)context;
	memcpy(out, run.body + offset, size);
	return true;
}

static bool on_keep(void *context, const struct mail_incoming *file, bool damaged)
{
	require(!damaged, "delivery: a file is damaged");
	return on_text(context, &file->from, (const uint8_t *)run.body, file->size, 0, file->id);
}

// ---- the disk ----

void disk_copy(struct disk *to, const struct disk *from)
{
	memory_copy_all(&to->memory, &from->memory);
	memcpy(to->holds, from->holds, sizeof(to->holds));
}

void person_restore_part(struct person *p)
{
	const struct br_storage storage = MEMORY_STORAGE(&p->disk.memory);
	struct mail_store store = {.storage = &storage};
	struct mail_state state;
	struct mail_walk walk = {0};
	bool found[MESSAGES_MAX] = {false};

	for (unsigned i = 0; i < MEMORY_RECORDS; i++) {
		const struct memory_record now = p->disk.memory.records[i];
		if (now.data == NULL || one_in(2))
			continue;
		const struct memory_record *then = memory_find(&p->backup.memory, now.name);
		memory_write(&p->disk.memory, now.name, then->data, then->size);
		if (strcmp(now.name, "letters") == 0)
			memcpy(p->disk.holds, p->backup.holds, MESSAGES_MAX);
	}
	require(mail_store_read(&store, &state) == 0, "%s", store.message);
	for (const struct mail_sent *sent; (sent = mail_walk_next(&state, &walk)) != NULL;)
		found[ledger_number(sent->id)] |= !sent->is_unlisted;
	require(mail_store_close(&state) == 0, "%s", store.message);
	for (unsigned i = 0; i < sim.message_count; i++) {
		sim.messages[i].may_lack_copies |=
			sim.messages[i].from == p && sim.messages[i].to->further != NULL;
		if (p->disk.holds[i] == HOLDS_SENT && !found[i])
			p->disk.holds[i] = HOLDS_NOTHING;
	}
}

static int write_record(void *context, const char *name, const void *data, size_t size)
{
	run.stopped = run.writes_left == 0;
	if (run.stopped)
		return -ENOSPC;
	run.stopped = --run.writes_left == 0 && run.fault == CRASH_AFTER_WRITE;
	if (strcmp(name, "letters") == 0)
		memcpy(run.person->disk.holds, run.holds, sizeof(run.holds));
	return memory_write(context, name, data, size);
}

// Loads the state once for a program, because no other one runs. Returns false on a write fault.
static bool load(void)
{
	mail_state_free(&run.state);
	memcpy(run.holds, run.person->disk.holds, sizeof(run.holds));
	const int result = mail_store_open(&run.store, &run.state);
	require(result == 0 || result == -ENOSPC, "%s", run.store.message);
	return result == 0;
}

// Returns false if the program cannot go on.
static bool save(void)
{
	const int result = mail_store_save(&run.state);

	require(result == 0 || result == -ENOSPC, "%s", run.store.message);
	return result == 0 && (!run.stopped || run.fault == DISK_FILLS);
}

// ---- programs ----

static void begin(struct person *p)
{
	static const struct mail_calls calls = {.trust = on_trust,
		.text = on_text,
		.received = on_received,
		.expired = on_expired,
		.asked = on_asked,
		.open = on_open,
		.write = on_write,
		.read = on_read,
		.keep = on_keep,
		.read_sent = on_read};

	run = (struct program){.person = p, .writes_left = UINT_MAX};
	run.storage = (struct br_storage){
		.context = &p->disk.memory, .read = memory_read, .write = write_record};
	run.store = (struct mail_store){.storage = &run.storage, .page_size = 2U << p->number % 4};
	run.mail = mail_create(
		&(struct mail_owner){sim_namespace, p->identity_seed, p->delivery_seed}, &calls);
	mail_set_devices(run.mail, &p->devices);
	if (sim.day < p->full_until) {
		run.writes_left = (unsigned)dice_below(&sim.dice, 4);
	} else if (one_in(6)) {
		run.writes_left = (unsigned)dice_wait(&sim.dice, 6);
		run.fault = one_in(2) ? CRASH_BEFORE_WRITE : CRASH_AFTER_WRITE;
	}
	sim.now += (uint32_t)dice_below(&sim.dice, 90);
	load();
}

static void end(void)
{
	if (run.state.store != NULL)
		(void)mail_store_close(&run.state);
	sim.crashes += run.stopped && run.fault != DISK_FILLS;
	mail_free(run.mail);
}

static uint32_t own_clock(void)
{
	return sim.now + (uint32_t)run.person->skew;
}

static void connect_to(const uint8_t *node, const uint8_t *key, enum mail_place place,
	const struct endpoint_contact *contact)
{
	mail_visit(run.mail, node, key, place, contact, own_clock());
	run.waking.storage = &run.storage;
	mail_add_waking(run.mail, &run.waking);
}

static void visit(enum mail_place place, struct person *owner)
{
	struct endpoint_contact contact = {0};
	uint8_t node[SERVICES_NODE_SIZE], key[MAIL_KEY_SIZE];
	struct mail_request request;

	memcpy(contact.identity_key, owner->keys.identity, MAIL_KEY_SIZE);
	memcpy(contact.peer.delivery_key, owner->keys.delivery, MAIL_KEY_SIZE);
	memcpy(contact.peer.namespace_id, sim_namespace, MAIL_KEY_SIZE);
	mailbox_connect(owner, node, key);
	connect_to(node, key, place, &contact);
	const bool impatient = mail_is_posting(run.mail) && one_in(2);
	for (unsigned steps = 0; !run.stopped; steps++) {
		require(steps < STEPS_MAX, "bounds: a visit does not end");
		const enum mail_step step = mail_next(run.mail, &run.state, own_clock(), &request);
		if (!save() || step == MAIL_DONE || step == MAIL_FAILED)
			break;
		if (step != MAIL_ASK)
			continue;
		const bool lost = one_in(30);
		struct mailbox_answer answer = {0};
		if (!lost || one_in(2))
			answer = mailbox_ask(owner, &request);
		if (lost)
			answer = (struct mailbox_answer){0};
		mail_answer(run.mail, &run.state, own_clock(), answer.status, answer.body,
			answer.size, !lost);
		if (!save() || (lost && impatient))
			break;
		if (lost)
			connect_to(node, key, place, &contact);
	}
	if (place == MAIL_OWN && !owner->devices.is_further)
		waking_note_visit(owner, &run.waking);
	follow("person %u has visited the mailbox of person %u: trouble %d%s", run.person->number,
		owner->number, mail_trouble(run.mail), run.stopped ? ", stopped" : "");
}

static enum outcome end_post(void)
{
	if (run.stopped && run.fault != DISK_FILLS)
		return CRASHED;
	if (run.stopped && !load())
		return CRASHED;
	if (!mail_post_is_recorded(run.mail, &run.state))
		return REFUSED;
	const enum mail_sent_state state = mail_post_end(run.mail, &run.state);
	if (!save())
		return run.fault == DISK_FILLS ? UNSURE : CRASHED;
	return state == MAIL_STORED ? STORED : state == MAIL_UNSURE ? UNSURE : REFUSED;
}

static enum outcome queue(const struct message *m, const uint8_t *id)
{
	uint32_t until;

	require(mail_queue(&run.state, &m->to->keys, id, run.body, own_clock(), &until) == 0,
		"a text is not queued");
	if (save())
		return QUEUED;
	return run.fault == DISK_FILLS ? REFUSED : CRASHED;
}

enum outcome person_send(struct person *p, unsigned number)
{
	struct message *m = &sim.messages[number];
	uint8_t id[MAIL_KEY_SIZE] = {0};

	begin(p);
	run.mail->self = m->from->keys;
	const size_t size = ledger_body(number, run.body);
	ledger_id(number, id);
	if (m->is_file)
		mail_post_file(run.mail, "file", size, id);
	else
		mail_post_text(run.mail, run.body);
	mail_post_id(run.mail, id);
	const struct wake_watch watch = waking_watch(m->to);
	if (sim.day >= p->away_until && !(m->may_queue && one_in(2))) // a relay answers
		visit(MAIL_CONTACT, m->to);
	m->outcome = end_post();
	if (m->outcome == STORED)
		waking_expect_push(watch);
	if (m->outcome == REFUSED && m->may_queue)
		m->outcome = queue(m, id);
	const bool accepted = m->outcome != CRASHED && m->outcome != REFUSED;
	if (accepted && m->outcome != QUEUED && p == m->from)
		visit(MAIL_OWN_KEYS, p);
	end();
	if (accepted)
		p->disk.holds[number] = HOLDS_SENT;
	follow("person %u sends message %u to person %u: outcome %d", p->number, number,
		m->to->number, m->outcome);
	return m->outcome;
}

bool person_fetch(struct person *p)
{
	begin(p);
	visit(MAIL_OWN, p);
	for (unsigned i = 0; i < sim.people_count && !run.stopped; i++) {
		if (!mail_waits(&run.state, &sim.people[i].keys, own_clock()))
			continue;
		require(sim.people[p->number].in_touch[i] && !p->blocks[i],
			"exposure: person %u connects to the relay of person %u", p->number, i);
		const struct wake_watch watch = waking_watch(&sim.people[i]);
		visit(MAIL_CONTACT, &sim.people[i]);
		waking_expect_silence(watch, p);
	}
	if (!run.stopped && p->skew == 0 && sim.relays[p->number % RELAYS].skew <= 0)
		for (uint32_t i = 0; i < run.state.secret_count; i++)
			require(run.state.secrets[i].until - sim.now <= 92 * DAY,
				"secrecy: a key of person %u outlives its time", p->number);
	end();
	return !run.stopped;
}

bool person_visit_for_waking(struct person *p, struct person *owner, enum mail_waking_goal goal)
{
	begin(p);
	run.waking.goal = goal;
	visit(goal == WAKING_RING ? MAIL_CONTACT : MAIL_OWN, owner);
	end();
	return !run.stopped;
}

void person_break_x25519(struct person *p)
{
	struct services_pulled_letter letter;

	if (!mailbox_peek(p, &letter))
		return;
	begin(p);
	run.is_attacker = true;
	run.store.writable = false;
	run.mail->epoch_seconds = EPOCH_SECONDS;
	for (uint32_t i = 0; i < run.state.secret_count; i++)
		run.state.secrets[i].kem_seed[0] ^= 1;
	mail_open_letter(run.mail, &run.state, &letter);
	end();
}

void person_make(struct person *p, unsigned number)
{
	p->number = number;
	dice_fill(&sim.dice, p->identity_seed, MAIL_KEY_SIZE);
	dice_fill(&sim.dice, p->delivery_seed, MAIL_KEY_SIZE);
	begin(p);
	p->keys = run.mail->self;
	end();
}

void person_add_device(struct person *p, struct person *further)
{
	*further = *p;
	further->devices.is_further = true;
	dice_fill(&sim.dice, further->devices.seed, MAIL_KEY_SIZE);
	begin(further);
	further->keys = run.mail->self;
	end();
	p->further = further;
	device_list_add(&p->devices.others, further->keys.delivery);
}
