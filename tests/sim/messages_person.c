// SPDX-License-Identifier: BSD-3-Clause
// What people do with their applications, through client.h alone, and what they may expect.
#include "tests/sim/messages_sim.h"

#include <sodium.h>

#include <sys/mman.h>
#include <unistd.h>

enum { SETTLE_MS = 3000 };

static void pause_a_while(void)
{
	if (one_in(2))
		host_move_clock(sim.now_ms + dice_below(&sim.dice, 90000));
}

// ---- installing ----

void person_make(struct person *p, unsigned number, bool has_proxy)
{
	char address[32], key[64];

	p->number = number;
	p->is_spared = true;
	snprintf(p->name, sizeof(p->name), "person%u", number);
	snprintf(address, sizeof(address), "%s.%u", has_proxy ? "198.51.100" : "192.0.2",
		1 + number % RELAYS);
	sodium_bin2base64(key, sizeof(key), sim.relays[number % RELAYS].key, MAIL_KEY_SIZE,
		sodium_base64_VARIANT_ORIGINAL);
	const struct program *run = program_begin(p);
	program_expect(run, br_relay(run->br, 0, address, key));
	snprintf(p->card_text, sizeof(p->card_text), "%s", br_card(run->br));
	require(endpoint_contact_parse(p->card_text, &p->card) == 0, "a card is malformed");
	program_end(p);
}

void person_add_contact(struct person *p, const struct person *contact)
{
	const struct program *run = program_begin(p);

	program_expect(run, br_contact_add(run->br, contact->name, contact->card_text));
	program_expect(
		run, br_contact_change(run->br, contact->name, privacy_name(p->privacy), NULL));
	if (p->blocks[contact->number])
		program_expect(run, br_contact_change(run->br, contact->name, "block", NULL));
	program_end(p);
}

void person_add_device(struct person *p, struct person *further)
{
	*further = *p;
	further->disk = (struct disk){0};
	further->is_further = true;
	p->further = further;
	struct program *joins = program_begin(further);
	program_expect(joins, br_devices(joins->br, "join", p->card_text, &joins->id));
	br_wait(joins->br, joins->id, SETTLE_MS);
	struct program *adds = program_begin(p);
	program_expect(adds,
		program_wait(adds, br_devices(adds->br, "add", joins->device_code, &adds->id)));
	program_end(p);
	program_expect(joins, program_wait(joins, BR_OK));
	program_end(further);
}

void person_end_installing(struct person *p)
{
	disk_copy(&p->installed, &p->disk);
	memory_write(&p->installed.memory, "letters", NULL, 0);
	disk_copy(&p->backup, &p->installed);
	p->is_spared = false;
}

// ---- the disk ----

void disk_copy(struct disk *to, const struct disk *from)
{
	memory_copy_all(&to->memory, &from->memory);
	memcpy(to->holds, from->holds, sizeof(to->holds));
	memcpy(to->has_seen, from->has_seen, sizeof(to->has_seen));
}

struct outbox {
	bool lists[MESSAGES_MAX], has_queued[PEOPLE_MAX];
};

static bool on_sent(void *context, const struct br_event *item)
{
	struct outbox *outbox = context;
	const unsigned number = ledger_number(br_event_text(item, "id"));

	outbox->lists[number] |= !event_has(item, "state", "refused");
	outbox->has_queued[sim.messages[number].to->number] |= event_has(item, "state", "queued");
	return true;
}

static struct outbox read_outbox(const struct program *run)
{
	struct outbox outbox = {0};

	program_expect(run, br_outbox(run->br, on_sent, &outbox));
	return outbox;
}

void person_restore_part(struct person *p)
{
	bool has_old_archive = false;

	for (unsigned i = 0; i < MEMORY_RECORDS; i++) {
		const struct memory_record now = p->disk.memory.records[i];
		if (now.data == NULL || one_in(2))
			continue;
		const struct memory_record *then = memory_find(&p->backup.memory, now.name);
		memory_write(&p->disk.memory, now.name, then->data, then->size);
		if (strcmp(now.name, "letters") == 0)
			memcpy(p->disk.holds, p->backup.holds, MESSAGES_MAX);
		p->has_lost_keys |= strstr(now.name, "reply-keys") != NULL;
		has_old_archive |= strstr(now.name, MAIL_ARCHIVE_PREFIX) != NULL;
		if (strcmp(now.name, "seen") == 0)
			memcpy(p->disk.has_seen, p->backup.has_seen, MESSAGES_MAX);
	}
	const struct outbox outbox = read_outbox(program_begin(p));
	program_end(p);
	for (unsigned i = 0; i < sim.message_count; i++) {
		sim.messages[i].may_lack_copies |=
			sim.messages[i].from == p && sim.messages[i].to->further != NULL;
		if (p->disk.holds[i] == HOLDS_SENT ? !outbox.lists[i] : has_old_archive)
			p->disk.holds[i] = HOLDS_NOTHING;
	}
}

// ---- sending ----

// Returns true if no fault has touched the person's last program.
static bool was_calm(const struct person *p)
{
	const struct program *run = &p->run;

	return p->skew == 0 && relay_clock(&sim.relays[p->number % RELAYS]) == sim.now &&
	       !run->stopped && !run->is_offline && !run->lacks_trunks && !run->loses_datagrams &&
	       !run->loses_confirmation && !run->has_lost_request && !run->has_declined;
}

static void start_listening(struct person *p)
{
	struct program *run = program_begin(p);

	run->loses_datagrams = one_in(6);
	program_expect(run, br_listen(run->br, &run->id));
	br_wait(run->br, run->id, SETTLE_MS);
}

static int start_sending(struct program *run, unsigned number)
{
	const struct message *m = &sim.messages[number];
	const char *to = m->forged ? m->to->card_text : m->to->name;
	char body[BODY_MAX], path[32];
	const size_t size = ledger_body(number, body);

	if (!m->is_file)
		return br_send_text(run->br, to, body, m->flags, &run->id);
	const int file = memfd_create("sent", MFD_CLOEXEC);
	require(write(file, body, size) == (ssize_t)size, "no memory");
	snprintf(path, sizeof(path), "/proc/self/fd/%d", file);
	const int result = br_send_file(run->br, to, path, m->flags, &run->id);
	close(file);
	return result;
}

static void check_outcome(const struct person *p, unsigned number, bool follows_queued)
{
	const struct message *m = &sim.messages[number];
	const bool is_live = m->outcome == DELIVERED;

	require(!is_live || m->arrivals > 0,
		"delivery: message %u is confirmed, but has not arrived", number);
	require(m->outcome != REFUSED || m->arrivals == 0,
		"delivery: message %u is refused, but has arrived", number);
	require(!is_live || !follows_queued, "queue: message %u overtakes a queued one", number);
	if ((m->flags & BR_QUEUE) == 0)
		require(m->outcome != QUEUED, "queue: message %u is queued unasked", number);
	else if (p->run.is_offline && !p->run.stopped)
		require(m->outcome == QUEUED, "queue: message %u is not queued", number);
	if ((m->flags & BR_NOW) != 0)
		require(!p->run.has_dialog_with_recipient, "route: message %u must not be a letter",
			number);
	else if (was_calm(p) && !m->finds_listener)
		require(p->run.has_dialog_with_recipient,
			"route: message %u does not become a letter", number);
	if ((m->flags & BR_LATER) != 0)
		require(!is_live, "route: message %u has to be a letter", number);
	else if (m->finds_listener && was_calm(p) && was_calm(m->to) && !follows_queued &&
		 !m->forged && !m->to->blocks[p->number] && m->to->further == NULL)
		require(is_live, "route: message %u does not reach its listener", number);
}

enum outcome person_send(struct person *p, unsigned number)
{
	struct message *m = &sim.messages[number];
	const bool may_queue = (m->flags & BR_QUEUE) != 0;

	pause_a_while();
	datagrams_prepare(p, m->to);
	if (m->finds_listener)
		start_listening(m->to);
	struct program *run = program_begin(p);
	run->message = m;
	run->recipient = m->to;
	run->is_offline |= may_queue && one_in(2);
	if (one_in(12)) {
		run->fault = DISK_FILLS;
		run->writes_left = (unsigned)dice_below(&sim.dice, 4);
	}
	run->is_impatient = one_in(2);
	run->lacks_trunks = one_in(10);
	run->loses_datagrams = one_in(6);
	// Only a hidden text is sent again after its arrival.
	run->loses_confirmation =
		(run->loses_datagrams || p->privacy == PRIVACY_HIDDEN) && one_in(2);
	const bool follows_queued = may_queue && read_outbox(run).has_queued[m->to->number];
	const struct wake_watch watch = waking_watch(m->to);
	program_wait(run, start_sending(run, number));
	// An unconfirmed live text is not in the outbox, and its sender has been told.
	const bool is_accepted = m->outcome == STORED || m->outcome == QUEUED ||
				 (m->outcome == UNSURE && ((m->flags & BR_LATER) != 0 ||
								  read_outbox(run).lists[number]));
	program_end(p);
	if (m->finds_listener)
		program_end(m->to);
	if (is_accepted)
		p->disk.holds[number] = HOLDS_SENT;
	follow("person %u sends message %u to person %u with flags %u: outcome %d", p->number,
		number, m->to->number, m->flags, m->outcome);
	if (m->outcome == STORED)
		waking_expect_push(watch);
	check_outcome(p, number, follows_queued);
	return m->outcome;
}

// ---- fetching and waking ----

bool person_fetch(struct person *p)
{
	pause_a_while();
	struct program *run = program_begin(p);
	run->began = sim.now;
	p->stays_open = false;
	program_expect(run, br_set(run->br, "dir", "/files"));
	program_wait(run, p->push[0] != 0 ? br_woken(run->br, p->push, &run->id)
					  : br_sync(run->br, &run->id));
	if (!program_end(p))
		return false;
	p->push[0] = 0;
	if (p->skew == 0 && sim.relays[p->number % RELAYS].skew <= 0)
		probe_key_lives(p);
	return true;
}

void person_subscribe(struct person *p, const char *subscription)
{
	struct program *run = program_begin(p);

	program_wait(run, br_wake(run->br, subscription, &run->id));
	program_end(p);
}

bool person_call(struct person *p, struct person *callee)
{
	struct program *run = program_begin(p);

	datagrams_prepare(p, callee);
	run->recipient = callee;
	program_expect(run, br_set(run->br, "no-port-mapping", "yes"));
	program_expect(run, br_set(run->br, "timeout", "3"));
	program_wait(run, br_call(run->br, callee->name, NULL, 0, &run->id));
	program_expect(run, br_set(run->br, "timeout", NULL));
	// A relay with another time refuses the caller, which can end the call before its push.
	const bool is_refused =
		run->mailbox_owner != NULL &&
		relay_clock(&sim.relays[p->number % RELAYS]) != sim.now + (uint32_t)p->skew;
	return program_end(p) && !run->has_lost_request && !is_refused &&
	       (run->has_dialog_with_recipient || was_calm(p));
}
