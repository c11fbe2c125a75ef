// SPDX-License-Identifier: BSD-3-Clause
// sim-messages --accounts: the changes in one person's life, in an order from the seed. Alice has
// three devices. After each change, programs run with crashes and lost requests, then without, and
// then a promise of docs/users/accounts.md has to hold.
#include "tests/sim/messages_actors.h"

#include "endpoint/account/own_account.h"

#include <inttypes.h>

enum { EPISODES = 8 };

static void first_message(void)
{
	struct actor *stranger = actors + STRANGER, *reader = any_device();
	char card[ENDPOINT_CONTACT_TEXT_SIZE];

	snprintf(card, sizeof(card), "%s", br_card(begin(reader)));
	end(reader, BR_OK);
	write_text(stranger, card);
	settle();
	require(reader->card[0] != 0, "answer: a first message has no card");
	write_text(reader, reader->card);
	fetch(stranger);
	require(stranger->last_text == texts, "answer: it does not arrive");
}

static void move(void)
{
	struct site *old = &sim.relays[home];
	const bool is_lost = home != BOB % RELAYS && one_in(2);

	write_text(bob, "alice");
	home = (home + (one_in(2) ? 1 : 2)) % RELAYS;
	old->is_gone = is_lost;
	for (unsigned i = 0; i < (is_lost ? device_count : 1); i++)
		set_relay(devices[i], home);
	if (!is_lost && one_in(2)) {
		fetch(devices[0]);
		require(devices[0]->last_text == texts, "move: a waiting text is not fetched");
	}
	settle();
	require(view_of(bob, "alice").site == home, "move: the contact does not follow");
	require(devices[0]->last_text == texts, "move: a waiting text is lost");
	expect_delivery("move");
	old->is_gone = false;
}

static void expect_shared(bool is_blocked, enum privacy privacy)
{
	settle();
	for (unsigned i = 0; i < device_count; i++) {
		const struct view view = view_of(devices[i], "carol");
		require(view.exists && view.is_blocked == is_blocked && view.privacy == privacy,
			"sharing: device %u has block %d and privacy %d", i, view.is_blocked,
			view.privacy);
	}
}

static void crossing_changes(void)
{
	const enum privacy strict = one_in(2) ? PRIVACY_RELAY : PRIVACY_HIDDEN;
	const unsigned one = (unsigned)dice_below(&sim.dice, device_count);
	struct actor *other = devices[(one + 1) % device_count], *last = any_device();

	decide(devices[one], privacy_name(strict));
	decide(other, "block");
	decide(other, "direct");
	expect_shared(true, strict);
	decide(last, "unblock");
	decide(last, "direct");
	expect_shared(false, PRIVACY_DIRECT);
}

static void removed_contact(void)
{
	struct actor *a = any_device();

	decide(any_device(), "remove");
	settle();
	require(!view_of(a, "carol").exists, "sharing: a removed contact stays");
	end(a, br_contact_add(begin(a), "carol", actors[CAROL].person.card_text));
	expect_shared(false, PRIVACY_DIRECT);
}

static void lying_relay(void)
{
	mailbox_raise_versions(mailbox_of(0, home), 16 << MAIL_TERM_SHIFT);
	expect_delivery("list");
}

static void first_device_away(void)
{
	for (unsigned week = 0; week < 10; week++) {
		pass_days(7);
		fetch(devices[1]);
	}
	fetch(bob);
	write_text(bob, "alice");
	fetch(devices[1]);
	require(devices[1]->last_text == texts, "alive: no device gets letters");
	settle();
	expect_delivery("alive");
}

static void stolen_identity(void)
{
	const unsigned stolen = (unsigned)dice_below(&sim.dice, device_count);

	write_text(bob, "alice");
	fetch(devices[(stolen + 1) % device_count]);
	disk_copy(&thief->person.disk, &devices[stolen]->person.disk);
	memory_write(&thief->person.disk.memory, "letters", NULL, 0);
	for (unsigned i = 0; i < 3; i++) {
		fetch(thief);
		fetch(bob);
		pass_days(1);
	}
	require(thief->last_text < texts, "theft: a new installation gets a confirmed text");
	settle();
}

// Checks that Bob and Alice's devices reach each other, and that the removed one does not.
// Returns true if its own send has failed.
static bool expect_locked_out(struct actor *removed, const char *promise)
{
	const bool is_told = write_text(removed, "bob") != BR_OK;

	fetch(bob);
	require(bob->last_text < texts || !bob->is_from_contact, "%s: a removed device writes",
		promise);
	require(write_text(any_device(), "bob") == BR_OK, "%s: a listed device is refused",
		promise);
	fetch(bob);
	require(bob->last_text == texts && bob->is_from_contact, "%s: the owner is a stranger",
		promise);
	expect_delivery(promise);
	fetch(removed);
	require(removed->last_text < texts, "%s: a removed device reads", promise);
	return is_told;
}

static void claim_first_place(struct identity *identity, const void *context)
{
	(void)context;
	identity->devices = (struct devices){.term = DEVICES_TERM_MAX};
}

static void forge_term(struct own_account *own, const void *context)
{
	(void)context;
	own->record.links[0].term = UINT16_MAX;
}

// Plays an altered program on a removed device, which announces a move. It signs with its device
// key, with a new key, or on top of a link that it has altered.
static void thief_moves(const struct actor *removed, unsigned trick)
{
	const struct br_storage storage = MEMORY_STORAGE(&thief->person.disk.memory);
	struct identity identity = {.storage = &storage};
	char error[IDENTITY_ERROR_SIZE];
	struct own_account own;

	disk_copy(&thief->person.disk, &removed->person.disk);
	if (trick == 1)
		memory_write(&thief->person.disk.memory, OWN_ACCOUNT_RECORD, NULL, 0);
	if (trick == 2)
		own_account_change(&own, &storage, sim.now, forge_term, NULL, error);
	if (trick == 1)
		own_account_change(&own, &storage, sim.now, NULL, NULL, error);
	require(identity_change(&identity, claim_first_place, NULL, error) == 0, "%s", error);
	set_relay(thief, (home + 1) % RELAYS);
	thief_has_mailbox = true;
	fetch(thief);
	pass_days(1);
	fetch(thief);
	thief_has_mailbox = false;
	fetch(bob);
	require(view_of(bob, "alice").site == home, "removal: trick %u moves the account", trick);
}

// Runs the first device's backup from before the removal, at a relay that has lost its store.
static void roll_back(struct actor *removed)
{
	mailbox_lose(mailbox_of(0, home));
	disk_copy(&thief->person.disk, &devices[0]->person.backup);
	fetch(thief);
	fetch(removed);
	write_text(bob, "alice");
	fetch(removed);
	require(removed->last_text < texts, "list: a backup brings a removed device back");
	mailbox_lose(mailbox_of(0, home));
}

// Removes a device while texts of both directions are on their way.
static void remove_amid_texts(const struct actor *removed)
{
	const unsigned shown = bob->shown;

	write_text(devices[1], "bob");
	change_devices(devices[0], "remove", removed->id);
	write_text(devices[1], "bob"); // under the former keys
	write_text(bob, "alice");
	fetch(devices[1]);
	mailbox_lose(mailbox_of(0, home));
	fetch(bob);
	fetch(devices[0]);
	require(bob->shown == shown + 2 && bob->is_from_contact, "removal: %u of 2 texts arrive",
		bob->shown - shown);
}

static void remove_with_faults(const struct actor *removed)
{
	struct actor *first = devices[0];

	write_text(bob, "alice");
	mailbox_lose(mailbox_of(0, home)); // as the removed device can
	fetch(devices[1]);
	finish(first, br_devices(begin_with_faults(first, 12), "remove", removed->id,
			      &first->person.run.id));
	const int begun = br_devices(begin(first), "remove", removed->id, &first->person.run.id);
	if (begun == BR_INVALID) // the first try has unlisted it, so a fetch has to do the rest
		end(first, BR_OK);
	else
		finish(first, begun);
	settle();
	require(first->last_text == texts, "removal: a waiting text is lost");
}

// Bob has seen only the former card's new list.
static void remove_unheard(struct actor *removed)
{
	change_devices(devices[0], "remove", removed->id);
	write_text(bob, "alice");
	roll_back(removed);
}

static void remove_after_takeover(struct actor *removed)
{
	change_devices(removed, "remove", "first");
	fetch(one_in(2) ? bob : devices[1]);
	require(change_devices(devices[0], "remove", "first") == BR_OK, "removal: the thief stays");
}

static void removal(void)
{
	if (device_count < DEVICES)
		return;
	struct actor *removed = devices[--device_count];
	const unsigned way = (unsigned)dice_below(&sim.dice, 4);
	expect_delivery("removal"); // Bob pins the record
	change_devices(removed, "list", NULL);
	disk_copy(&devices[0]->person.backup, &devices[0]->person.disk);
	if (way == 0)
		remove_amid_texts(removed);
	else if (way == 1)
		remove_with_faults(removed);
	else if (way == 2)
		remove_unheard(removed);
	else
		remove_after_takeover(removed);
	settle();
	// After its takeover, the device has a card that the others do not know.
	require(expect_locked_out(removed, "removal") || way == 3, "removal: its send succeeds");
	require(change_devices(removed, "remove", "first") != BR_OK, "removal: it takes over");
	decide(removed, "block");
	fetch(removed);
	expect_shared(false, PRIVACY_DIRECT);
	for (unsigned trick = 0; trick < 3; trick++)
		thief_moves(removed, trick);
	roll_back(removed);
	settle();
}

static void lost_storage(void)
{
	restore_from_export(devices[0]);
	settle();
	expect_delivery("recovery");
}

static void takeover(void)
{
	struct actor *former = devices[0], *last = devices[DEVICES - 1];

	expect_delivery("list");
	devices[0] = devices[1];
	require(change_devices(devices[0], "remove", "first") == BR_OK, "list: no takeover");
	require(fetch(former) != BR_OK, "list: the former first device goes on");
	if (device_count == DEVICES) { // the former first device's link still lists it, and later
		change_devices(last, "list", NULL);
		change_devices(devices[0], "remove", last->id);
	}
	device_count = 1;
	settle();
	thief_moves(last, 0);
	// An export raises the term of the former device's record, which names replaced keys.
	memory_clear(&thief->person.disk.memory);
	end(former, br_export(begin(former), true, import_to, thief));
	set_relay(former, (home + 1) % RELAYS);
	expect_locked_out(former, "list");
	move();
}

static void stolen_first_device(void)
{
	struct actor *stolen = devices[0];

	lost_storage();
	change_devices(devices[1], "list", NULL);
	change_devices(stolen, "remove", devices[1]->id);
	fetch(bob);
	devices[0] = devices[1];
	device_count = 1;
	require(change_devices(devices[0], "recover", recovery_code) == BR_OK,
		"recovery: it fails");
	settle();
	thief_moves(stolen, 0);
	expect_locked_out(stolen, "recovery");
}

static void list_accomplice(struct identity *identity, const void *others)
{
	const uint8_t seed[ENDPOINT_KEY_SIZE] = {1};

	identity->devices =
		(struct devices){.term = 100, .others = *(const struct device_list *)others};
	device_key(seed, identity->devices.others.keys[identity->devices.others.count++]);
}

static struct device_list list_of(struct actor *first)
{
	const struct br_storage storage = MEMORY_STORAGE(&first->person.disk.memory);
	char error[IDENTITY_ERROR_SIZE];
	struct identity identity;

	require(identity_read(&identity, &storage, error) == 0, "%s", error);
	return identity.devices.others;
}

// Publishes Alice's list and one more device under the former card.
static void thief_lists(const struct actor *removed)
{
	const struct br_storage storage = MEMORY_STORAGE(&thief->person.disk.memory);
	const struct device_list others = list_of(devices[0]);
	char error[IDENTITY_ERROR_SIZE];

	disk_copy(&thief->person.disk, &removed->person.disk);
	identity_change(&(struct identity){.storage = &storage}, list_accomplice, &others, error);
	change_devices(thief, "list", NULL);
}

// The first device removes one and is lost, while the remaining one is off for longer than a letter
// lasts.
static void late_takeover(void)
{
	struct actor *removed = devices[DEVICES - 1];

	expect_delivery("late");
	if (device_count == DEVICES) {
		change_devices(removed, "list", NULL);
		change_devices(devices[0], "remove", removed->id);
	}
	for (unsigned weeks = one_in(2) ? 5 : 14; weeks > 0; weeks--) {
		fetch(bob);
		pass_days(7);
	}
	if (device_count == DEVICES && one_in(2))
		thief_lists(removed);
	devices[0] = devices[1];
	device_count = 1;
	require(change_devices(devices[0], "remove", "first") == BR_OK, "late: no takeover");
	require(list_of(devices[0]).count == 0, "late: a thief is listed");
	settle();
	expect_locked_out(removed, "late");
	thief_moves(removed, 0);
	move();
}

// ---- the run ----

void accounts_play(void)
{
	static void (*const episodes[])(void) = {first_message, move, crossing_changes,
		removed_contact, lying_relay, first_device_away, stolen_identity, removal,
		lost_storage};

	install();
	for (unsigned i = 0; i < EPISODES; i++) {
		const size_t episode =
			dice_below(&sim.dice, sizeof(episodes) / sizeof(episodes[0]));
		follow("episode %zu begins", episode);
		episodes[episode]();
	}
	if (one_in(3))
		late_takeover();
	else if (one_in(2))
		takeover();
	else
		stolen_first_device();
	printf("seed %" PRIu64 ": %u texts, %u crashes, %u days\n", sim.seed, texts, sim.crashes,
		sim.day);
}
