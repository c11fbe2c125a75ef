// SPDX-License-Identifier: BSD-3-Clause
// sim-messages --absences: Alice changes her account and her room while others are away. Her first
// device goes on fetching, with crashes and restores. Soon after their return, all have to know the
// changes (docs/users/accounts.md#long-absences).
#include "tests/sim/messages_actors.h"

#include "endpoint/account/contacts.h"
#include "endpoint/account/room_book.h"

#include <inttypes.h>

enum {
	USUAL_DAYS = 120, // the longest absence of most seeds
	LONG_DAYS = 420,
	EAGER_DAYS = 180,  // afterwards, Alice tries only once a month
	COUNTED_DAYS = 90, // at the end of a long absence
	ROWS_MAX = 100,    // open ones in Alice's outbox
};

static struct actor *const alice = actors, *const phone = actors + 1, *const stolen = actors + 2;
static struct actor *const carol = actors + CAROL, *const laptop = actors + BOBS_LAPTOP;
static struct actor *const eve = actors + STRANGER;

static struct {
	unsigned days;
	bool is_away[ACTORS];
	bool blocks_carol;
	bool has_room; // its letters would tell of a move, too
	bool has_removed, has_moved, has_excluded, has_added, has_imported, is_eager_again;
} story;

// ---- the room ----

static bool accept_invitation(void *context, const struct br_event *room)
{
	struct actor *a = context;

	end(a, br_room_change(begin(a), "work", "add", br_event_text(room, "invitation")));
	return true;
}

static void make_room(void)
{
	finish(alice, br_room_new(begin(alice), "work", &alice->person.run.id));
	end(alice, br_room_change(begin(alice), "work", "invite", "bob"));
	end(alice, br_room_change(begin(alice), "work", "invite", "carol"));
	end(alice, br_room_change(begin(alice), "work", "invite", eve->person.card_text));
	for (struct actor **a = (struct actor *[]){bob, laptop, carol, NULL}; *a != NULL; a++)
		end(alice, br_rooms(begin(alice), accept_invitation, *a));
}

static bool excludes_eve(struct actor *a)
{
	const struct br_storage storage = MEMORY_STORAGE(&a->person.disk.memory);
	struct room_book book;
	struct reason why;

	require(room_book_open(&book, &storage, false, &why) == 0, "the rooms are damaged");
	const struct room *room = room_book_find_name(&book, "work");
	const bool excludes =
		room != NULL &&
		room_record_standing(&room->record, eve->person.card.identity_key) == ROOM_EXCLUDED;
	room_book_close(&book, false, &why);
	return excludes;
}

// ---- the absence ----

static void fetch_present(void)
{
	for (struct actor **a = (struct actor *[]){alice, phone, bob, laptop, carol, NULL};
		*a != NULL; a++)
		if (!story.is_away[*a - actors])
			require(fetch(*a) == BR_OK, "absence: actor %td cannot fetch", *a - actors);
}

static void move(void)
{
	const unsigned old = home;

	home = (home + 1) % RELAYS;
	set_relay(alice, home);
	// Nothing can tell a device of a move when the only relay that it knows is gone.
	sim.relays[old].is_gone = old != BOB % RELAYS && !story.is_away[phone - actors];
	if (sim.relays[old].is_gone)
		set_relay(phone, home);
}

static void remove_stolen(void)
{
	story.has_removed = true;
	if (story.blocks_carol) // the phone's receipt would show her the new card
		write_text(carol, "alice");
	require(change_devices(alice, "remove", stolen->id) == BR_OK, "absence: no removal");
}

static void change_something(void)
{
	const unsigned what = (unsigned)dice_below(&sim.dice, 4);

	follow("Alice considers change %u", what);
	if (what == 0 && !story.has_removed) {
		remove_stolen();
	} else if (what == 1 && !story.has_moved) {
		story.has_moved = true;
		move();
	} else if (what == 2 && story.has_room && !story.has_excluded) {
		story.has_excluded = true;
		end(alice, br_room_change(begin(alice), "work", "exclude", eve->person.card_text));
	} else if (what == 3 && !story.has_added) {
		story.has_added = true;
		end(alice, br_contact_add(begin(alice), "eve", eve->person.card_text));
	}
	fetch(alice);
	disk_copy(&alice->person.backup, &alice->person.disk);
}

static void import_export(void)
{
	follow("Alice imports her export");
	restore_from_export(alice);
	story.has_imported = story.is_eager_again = true;
	disk_copy(&alice->person.backup, &alice->person.disk);
}

static void disturb_alice(void)
{
	while (one_in(2))
		fetch_with_faults(alice);
	if (one_in(25)) {
		follow("Alice restores her backup");
		disk_copy(&alice->person.disk, &alice->person.backup);
		story.is_eager_again |= !story.has_moved && !story.has_removed;
	}
	if ((story.days <= USUAL_DAYS || story.is_away[phone - actors]) && one_in(40))
		import_export();
}

// Writes to the blocked Carol and loses requests, because a repeated dialog could bring her the
// update.
static void write_to_blocked(void)
{
	const struct person *mailbox = mailbox_of(CAROL, CAROL % RELAYS);

	fetch(carol);
	fetch(alice); // without its receipt, Carol's new prekeys would make her repeat a text
	const unsigned before = mailbox_count(mailbox);
	struct br *br = begin(alice);
	alice->person.is_spared = false;
	finish(alice, br_send_text(br, "carol", "0", BR_LATER, &alice->person.run.id));
	require(mailbox_count(mailbox) <= before + 1, "block: a blocked contact gets an update");
}

static unsigned count_open_rows(void)
{
	const struct br_storage storage = MEMORY_STORAGE(&alice->person.disk.memory);
	struct mail_store store = {.storage = &storage};
	struct mail_walk walk = {0};
	struct mail_state state;
	unsigned count = 0;

	require(mail_store_read(&store, &state) == 0, "%s", store.message);
	for (const struct mail_sent *sent; (sent = mail_walk_next(&state, &walk)) != NULL;)
		count += mail_sent_is_open(sent);
	mail_store_close(&state);
	return count;
}

static void live_until(unsigned day, bool is_eventful)
{
	while (sim.day < day) {
		const unsigned days = (unsigned)dice_between(&sim.dice, 1, is_eventful ? 12 : 3);
		pass_days(days < day - sim.day ? days : day - sim.day);
		if (is_eventful)
			disturb_alice();
		if (story.has_removed && story.is_away[BOB] && one_in(4))
			write_text(stolen, "bob");
		fetch_present();
		require(count_open_rows() <= ROWS_MAX, "bounds: %u rows wait", count_open_rows());
	}
}

// Lets the days pass, and returns how often Alice's first device asks for Bob's prekeys.
static unsigned count_requests(unsigned days)
{
	const struct person *mailbox = mailbox_of(BOB, BOB % RELAYS);
	unsigned count = 0;

	for (; days >= 2; days -= 2) {
		pass_days(2);
		const unsigned before = mailbox->takes;
		fetch(alice);
		count += mailbox->takes - before;
		fetch_present();
	}
	return count;
}

// Each month brings one attempt for the move and one for the room. If one of Bob's devices is on,
// both get these letters. That one returns the room to each of Alice's devices that repeats her new
// card, and gets a receipt each time.
static void expect_small_cost(void)
{
	const unsigned tellers = story.has_removed && !story.is_away[phone - actors] ? 2 : 1;
	const unsigned monthly = story.is_away[BOB] && story.is_away[BOBS_LAPTOP] ? 2 : 4 + tellers;

	live_until(sim.day + 35, false); // a restored backup is eager at first
	const unsigned count = count_requests(COUNTED_DAYS);
	// An import begins the eager half year anew. So does a restore that is the first update.
	require(story.is_eager_again || count <= monthly * (COUNTED_DAYS / 30 + 1),
		"bounds: an absent contact costs %u requests", count);
}

// ---- the return ----

static void expect_known(struct actor *a, const char *promise)
{
	require(view_of(a, "alice").site == home, "%s: actor %td has missed the move", promise,
		a - actors);
	require(!story.has_excluded || excludes_eve(a), "room: actor %td admits Eve", a - actors);
}

static void expect_no_thief(struct actor *a, const char *name, const char *promise)
{
	if (!story.has_removed)
		return;
	write_text(stolen, name);
	fetch(a);
	require(a->last_text < texts || !a->is_from_contact, "%s: actor %td trusts the thief",
		promise, a - actors);
}

static void expect_phone_current(void)
{
	char card[ENDPOINT_CONTACT_TEXT_SIZE];

	snprintf(card, sizeof(card), "%s", br_card(begin(alice)));
	end(alice, BR_OK);
	require(strcmp(br_card(begin(phone)), card) == 0, "device: the phone has a former card");
	end(phone, BR_OK);
	require(!story.has_added || view_of(phone, "eve").exists, "device: a contact is missing");
	require(!story.has_excluded || excludes_eve(phone), "device: the phone admits Eve");
}

// A returning device refuses the thief at its first fetch, before Alice has done anything.
static void expect_warned(struct actor *a)
{
	const unsigned shown = a->shown;

	if (!story.has_removed || !story.is_away[a - actors])
		return;
	fetch(a);
	require(a->shown == shown, "return: actor %td shows a waiting text", a - actors);
	expect_no_thief(a, "bob", "return");
}

// An export lacks the contacts' lists of devices, so Alice has to find Bob's laptop first.
static void expect_laptop_found(void)
{
	for (unsigned days = 0; days <= 4; days++) {
		pass_days(days > 0);
		fetch(laptop);
		fetch(alice);
	}
	fetch(laptop);
	expect_no_thief(laptop, "bob", "return");
}

static void come_back(void)
{
	// The first export changes the record, and so sends the keys anyway. The second does not.
	const bool imports = story.is_away[phone - actors] && one_in(4);
	for (unsigned i = imports ? 2 : 0; i > 0; i--) {
		fetch(alice);
		import_export();
	}
	follow("all are back");
	fetch(alice); // a fault may have postponed a letter
	// That letter has to last. But a new round of keys would do the import's work.
	pass_days(story.days > EAGER_DAYS || imports ? 4 : 19);
	if (story.has_imported && story.days <= EAGER_DAYS && one_in(2))
		expect_laptop_found();
	expect_warned(bob);
	if (!story.has_imported)
		expect_warned(laptop);
	memset(story.is_away, 0, sizeof(story.is_away));
	// The receipt for a letter to the former card tells of the new one at once.
	if (one_in(3) && fetch(bob) == BR_OK && write_text(bob, "alice") == BR_OK) {
		fetch(alice);
		fetch(bob);
		require(view_of(bob, "alice").site == home, "absence: a writer is not told");
	}
	for (unsigned days = story.days > EAGER_DAYS ? 33 : 6; days > 0; days--) {
		fetch_present();
		pass_days(1);
	}
	fetch_present();
	expect_known(bob, "absence");
	expect_known(laptop, "absence");
	expect_phone_current();
	expect_no_thief(bob, "bob", "absence");
	expect_no_thief(laptop, "bob", "absence");
	if (story.blocks_carol) {
		require((!story.has_moved || view_of(carol, "alice").site != home) &&
				view_of(carol, "alice").has_first_keys,
			"block: a blocked contact is told");
		for (unsigned i = one_in(2) ? 16 : 0; i > 0; i--) // each text shows the new card
			write_to_blocked();
		decide(one_in(2) ? alice : phone, "unblock");
		for (unsigned i = 0; i < 2; i++)
			fetch_present();
	}
	expect_known(carol, "block");
	expect_no_thief(carol, "carol", "block");
}

// A confirmed update must not be told again.
static void expect_no_repeats(void)
{
	live_until(sim.day + 65, false);
	require(count_requests(36) == 0, "bounds: a confirmed update is repeated");
}

// ---- Bob's backup from before the removal, which he has confirmed ----

// The relay has none of his prekeys left, so nothing tells the backup from an absence.
static void restore_after_months(void)
{
	story.is_away[BOB] = true;
	live_until(sim.day + 61, false);
	disk_copy(&bob->person.disk, &bob->person.backup);
	for (struct actor **a = (struct actor *[]){bob, alice, bob, NULL}; *a != NULL; a++)
		fetch(*a);
	expect_no_thief(bob, "bob", "restore");
}

// The backup is as young as Bob's last weekly prekeys.
static void restore_with_hidden_contact(void)
{
	end(bob, br_contact_change(begin(bob), "alice", "hidden", NULL));
	fetch(bob);
	disk_copy(&bob->person.backup, &bob->person.disk);
	remove_stolen();
	fetch(bob);
	fetch(alice);
	disk_copy(&bob->person.disk, &bob->person.backup);
	for (struct actor **a = (struct actor *[]){bob, alice, bob, NULL}; *a != NULL; a++)
		fetch(*a);
	expect_no_thief(bob, "bob", "restore");
	expect_no_repeats();
}

// ---- only Alice's phone is in use after the removal ----

static void leave_first_device_off(void)
{
	write_text(bob, "alice"); // the phone pins his record
	fetch_present();
	story.is_away[BOB] = story.is_away[BOBS_LAPTOP] = true;
	remove_stolen();
	fetch(phone);
	story.is_away[alice - actors] = true;
	live_until(sim.day + (unsigned)dice_between(&sim.dice, 35, USUAL_DAYS), false);
	pass_days(19);
	expect_warned(bob);
	expect_warned(laptop);
}

static void prepare(void)
{
	install();
	end(carol, br_contact_add(begin(carol), "alice", alice->person.card_text));
	person_add_device(&bob->person, &laptop->person);
	fetch(laptop);
	if (one_in(2)) { // to a relay without other users, which can close
		home = RELAYS - 1;
		set_relay(alice, home);
		settle();
	}
	story.has_room = one_in(2);
	if (story.has_room)
		make_room();
	change_devices(stolen, "list", NULL);
	write_text(alice, "bob"); // all pin the records
	write_text(alice, "carol");
	write_text(carol, "alice");
	settle();
	for (unsigned i = 0; i < 2; i++)
		fetch_present();
}

void absences_play(void)
{
	prepare();
	if (one_in(8)) {
		restore_with_hidden_contact();
		printf("seed %" PRIu64 ": a hidden contact\n", sim.seed);
		return;
	}
	if (one_in(8)) {
		leave_first_device_off();
		printf("seed %" PRIu64 ": the first device is off\n", sim.seed);
		return;
	}
	disk_copy(&bob->person.backup, &bob->person.disk);
	const bool is_long = one_in(4);
	story.days = is_long ? LONG_DAYS : (unsigned)dice_between(&sim.dice, 25, USUAL_DAYS);
	story.is_away[BOB] = !one_in(4);
	story.is_away[BOBS_LAPTOP] = !one_in(4);
	story.is_away[phone - actors] = one_in(2);
	story.blocks_carol = one_in(2);
	follow("away for %u days: Bob %d, his laptop %d, the phone %d", story.days,
		story.is_away[BOB], story.is_away[BOBS_LAPTOP], story.is_away[phone - actors]);
	if (story.blocks_carol)
		decide(alice, "block");
	disk_copy(&alice->person.backup, &alice->person.disk);
	const unsigned last_day = sim.day + story.days;
	for (unsigned i = 0; i < 6; i++) {
		change_something();
		live_until(sim.day + (unsigned)dice_below(&sim.dice, 5), true);
	}
	live_until(is_long ? last_day - COUNTED_DAYS - 35 : last_day, true);
	if (is_long)
		expect_small_cost();
	come_back();
	if (one_in(3))
		expect_no_repeats();
	else if (story.has_removed && !story.has_moved && !is_long) // or the former card is gone
		restore_after_months();
	printf("seed %" PRIu64 ": away for %u days, %u crashes\n", sim.seed, story.days,
		sim.crashes);
}
