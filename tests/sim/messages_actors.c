// SPDX-License-Identifier: BSD-3-Clause
// See messages_actors.h.
#include "tests/sim/messages_actors.h"

#include "endpoint/account/contacts.h"

#include <sodium.h>

struct actor actors[ACTORS];
struct actor *devices[DEVICES] = {actors, actors + 1, actors + 2};
struct actor *const bob = actors + BOB, *const thief = actors + THIEF;
unsigned device_count = DEVICES, texts, home;
char recovery_code[EXPORT_CODE_SIZE];
bool thief_has_mailbox;

struct person *mailbox_of(unsigned person, unsigned site)
{
	sim.people[person * RELAYS + site].number = person * RELAYS + site;
	return &sim.people[person * RELAYS + site];
}

// Gives each later card of Alice a mailbox of its own, because the model has few bundles.
static unsigned person_of_card(const uint8_t *identity_key)
{
	static uint8_t keys[PEOPLE_MAX / RELAYS][MAIL_KEY_SIZE];
	unsigned at = ACTORS;

	if (sim.day == 0 ||
		memcmp(identity_key, actors->person.card.identity_key, MAIL_KEY_SIZE) == 0)
		return 0;
	while (!sodium_is_zero(keys[at], MAIL_KEY_SIZE) &&
		memcmp(keys[at], identity_key, MAIL_KEY_SIZE) != 0)
		require(++at < PEOPLE_MAX / RELAYS, "too many cards");
	memcpy(keys[at], identity_key, MAIL_KEY_SIZE);
	return at;
}

struct person *accounts_mailbox(const uint8_t *identity_key, const uint8_t *relay_key)
{
	unsigned person = 0, site = 0;

	for (unsigned i = BOB; i < THIEF; i++)
		if (memcmp(actors[i].person.card.identity_key, identity_key, MAIL_KEY_SIZE) == 0)
			person = i;
	while (memcmp(sim.relays[site].key, relay_key, MAIL_KEY_SIZE) != 0)
		site++;
	if (person == 0)
		person = thief_has_mailbox ? THIEF : person_of_card(identity_key);
	return mailbox_of(person, site);
}

// ---- programs ----

static bool on_event(void *context, const struct br_event *event)
{
	struct actor *a = context;
	const char *card = br_event_text(event, "card");

	if (br_event_type(event) == BR_TEXT && !a->person.run.has_crashed) {
		const unsigned number = (unsigned)strtoul(br_event_data(event), NULL, 10);
		a->shown++;
		if (number >= a->last_text)
			a->is_from_contact = br_event_text(event, "name") != NULL;
		a->last_text = number > a->last_text ? number : a->last_text;
		if (number == a->last_text)
			snprintf(a->card, sizeof(a->card), "%s", card != NULL ? card : "");
	} else if (br_event_type(event) == BR_DEVICE && br_event_number(event, "current") != 0) {
		snprintf(a->id, sizeof(a->id), "%s", br_event_text(event, "device"));
	} else if (br_event_type(event) == BR_NOTICE) {
		follow("actor %td reads: %s", a - actors, br_event_text(event, "description"));
	}
	return !a->person.run.has_crashed;
}

struct br *begin(struct actor *a)
{
	a->person.is_spared = true;
	host_move_clock(sim.now_ms + 1000);
	return program_open(&a->person, on_event, a);
}

void end(struct actor *a, int result)
{
	program_expect(&a->person.run, result);
	program_end(&a->person);
}

int finish(struct actor *a, int begun)
{
	const int result = program_wait(&a->person.run, begun);

	program_end(&a->person);
	return result;
}

int fetch(struct actor *a)
{
	return finish(a, br_sync(begin(a), &a->person.run.id));
}

int write_text(struct actor *a, const char *to)
{
	char text[16];

	snprintf(text, sizeof(text), "%u", ++texts);
	return finish(a, br_send_text(begin(a), to, text, BR_LATER, &a->person.run.id));
}

int change_devices(struct actor *a, const char *action, const char *argument)
{
	return finish(a, br_devices(begin(a), action, argument, &a->person.run.id));
}

void set_relay(struct actor *a, unsigned site)
{
	char address[32], key[MARK_VALUE_SIZE];

	snprintf(address, sizeof(address), "192.0.2.%u", 1 + site);
	end(a, br_relay(begin(a), 0, address, marks_key(sim.relays[site].key, key)));
}

void decide(struct actor *a, const char *action)
{
	follow("actor %td decides: %s", a - actors, action);
	end(a, br_contact_change(begin(a), "carol", action, NULL));
}

struct view view_of(struct actor *a, const char *name)
{
	const struct br_storage storage = MEMORY_STORAGE(&a->person.disk.memory);
	char error[CONTACTS_ERROR_SIZE];
	struct contacts book;
	struct view view = {0};

	require(contacts_load(&book, &storage, error) == 0, "%s", error);
	const struct contacts_entry *entry = contacts_find_name(&book, name);
	if (entry != NULL)
		view = (struct view){true, entry->blocked, privacy_of(entry),
			contacts_entry_card(entry).relays[0].addresses[0].transport.address[3] - 1U,
			memcmp(entry->identity_key, actors->person.card.identity_key,
				MAIL_KEY_SIZE) == 0};
	contacts_free(&book);
	return view;
}

struct actor *any_device(void)
{
	return devices[dice_below(&sim.dice, device_count)];
}

void pass_days(unsigned days)
{
	sim.day += days;
	host_move_clock(sim.now_ms + days * (uint64_t)DAY * 1000);
}

struct br *begin_with_faults(struct actor *a, unsigned writes)
{
	struct program *run = &a->person.run;
	struct br *br = begin(a);

	a->person.is_spared = false;
	run->writes_left = (unsigned)dice_wait(&sim.dice, writes);
	run->fault = one_in(2) ? CRASH_BEFORE_WRITE : CRASH_AFTER_WRITE;
	return br;
}

void fetch_with_faults(struct actor *a)
{
	finish(a, br_sync(begin_with_faults(a, 8), &a->person.run.id));
}

void settle(void)
{
	while (!one_in(5))
		fetch_with_faults(one_in(4) ? bob : any_device());
	for (unsigned day = 0; day < 4; day++) {
		pass_days(1);
		for (unsigned i = 0; i < device_count; i++)
			require(fetch(devices[i]) == BR_OK, "list: a listed device is stopped");
		fetch(bob);
	}
}

void expect_delivery(const char *promise)
{
	require(write_text(bob, "alice") == BR_OK, "%s: a text is refused", promise);
	settle();
	for (unsigned i = 0; i < device_count; i++)
		require(devices[i]->last_text == texts, "%s: device %u lacks a text", promise, i);
}

// ---- beginning anew ----

bool import_to(void *context, const struct br_event *item)
{
	struct actor *a = context;

	if (br_event_text(item, "recovery_code") != NULL)
		snprintf(recovery_code, sizeof(recovery_code), "%s",
			br_event_text(item, "recovery_code"));
	end(a, br_import(begin(a), br_event_text(item, "export"), recovery_code));
	return true;
}

void restore_from_export(struct actor *a)
{
	memory_clear(&thief->person.disk.memory);
	end(a, br_export(begin(a), false, import_to, thief));
	disk_copy(&a->person.disk, &thief->person.disk);
}

void install(void)
{
	struct actor *alice = devices[0];

	person_make(&alice->person, 0, false);
	for (unsigned i = BOB; i < THIEF; i++) {
		person_make(&actors[i].person, i, false);
		fetch(actors + i);
	}
	end(alice, br_contact_add(begin(alice), "bob", bob->person.card_text));
	end(alice, br_contact_add(begin(alice), "carol", actors[CAROL].person.card_text));
	end(bob, br_contact_add(begin(bob), "alice", alice->person.card_text));
	for (unsigned i = 1; i < DEVICES; i++)
		person_add_device(&alice->person, &devices[i]->person);
	settle();
}
