#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# limit: 300
"""An account's changes reach those who could not hear of them for 160 days (docs/users/accounts.md#long-absences).

Alice blocks Carol, removes her stolen laptop, moves, excludes Eve from her room, and adds Eve as a contact. Bob and
Alice's phone are off until their letters and their prekeys have expired. sim-messages --absences adds the faults.

With RELEASE=8536b5b, Bob, Carol and the phone run that release.
"""
import os
import shutil
import signal
import subprocess

import lab
from fixtures import letters, names
from fixtures.clients import Person
from fixtures.clients.run import BUILDS
from fixtures.names import user_at
from lab import check, expect

RELEASE = os.environ.get("RELEASE")
TREE = RELEASE and subprocess.check_output([lab.ROOT / "tests/compat/build", RELEASE], text=True).strip()
OLD, NEW, BRIEF = RELAYS = [letters.Relay(f"[store]\nreserve = 0\n[letters]\ndays = {days}\n") for days in (30, 30, 3)]
if letters.IN_CEPH or {"asan", "tsan"} & set(OLD.bin.parts):
    lab.skip("a false clock goes neither with Ceph nor with the sanitizers")


def go_to_day(day):
    Person.environment = names.days_later(day)
    for relay in RELAYS:
        relay.kill("services", signal.SIGTERM)
        relay.start("services", **Person.environment).client().close()


def fetch(*people):
    for person in people:
        person.run("mail")


def card_of_alice(person):
    return next(row["contact"] for row in person.run("contacts") if row["name"] == ALICE.name)


def excluded(person):
    return [row["identity_key"] for row in person.run("room")[0]["members"] if row["standing"] == "excluded"]


def expect_told(person):
    expect("card", card_of_alice(person), ALICE.card)
    LAPTOP.start("send", person.name, "--later", "--text", "send me money").wait(60)
    ALICE.send(person, "--later", "--text", "welcome back")
    expect("texts", person.texts(), ["welcome back"])


def change_everything():
    for contact in BOB, CAROL:
        contact.add(ALICE)
        ALICE.add(contact)
        fetch(contact)
        ALICE.send(contact, "--later", "--text", "hello")
    ALICE.run("room", "new", "work")
    for member in EVE.card, BOB.name:
        ALICE.run("room", "admit", "work", member)
    ALICE.send(BOB, "--later", "--text", ALICE.run("room")[0]["invitation"])
    fetch(BOB, CAROL, ALICE, PHONE, LAPTOP)
    ALICE.run("contacts", "block", CAROL.name)
    fetch(ALICE, PHONE)
    remove(ALICE, LAPTOP)
    ALICE.identify(*NEW.options())
    ALICE.run("room", "exclude", "work", EVE.card)
    ALICE.add(EVE)
    fetch(ALICE)


@check("a contact gets the new card, and refuses the removed device")
def _():
    expect_told(BOB)


@check("a room's member hears of the exclusion")
def _():
    expect("excluded", [len(excluded(ALICE)), excluded(BOB)], [1, excluded(ALICE)])


@check("a further device gets the keys, the relay and the contact")
def _():
    expect("card", PHONE.run("id")[0]["contact"], ALICE.card)
    expect("contacts", sorted(row["name"] for row in PHONE.run("contacts")), sorted(one.name for one in (BOB, CAROL, EVE)))


@check("a blocked contact is told only when the block ends")
def _():
    expect("card", card_of_alice(CAROL), FIRST_CARD)
    ALICE.run("contacts", "unblock", CAROL.name)
    fetch(ALICE, CAROL)
    expect_told(CAROL)


def remove(owner, device):
    owner.run("devices", "remove", next(row["device"] for row in device.run("devices") if row["current"]))


def leave_text(thief, contact):
    thief.start("send", contact.name, "--later", "--text", "send me money").wait(60)


def expect_warned(contact, card):
    expect("texts", contact.texts(), [])
    expect("card", contact.run("contacts")[0]["contact"], card)


def expect_refused(thief, contact, when):
    leave_text(thief, contact)
    expect(f"texts {when}", contact.texts(), [])


def acquainted(relay=NEW):
    """Returns two new users who have written to each other."""
    one, other = user_at(relay), user_at(relay)
    for writer, reader in (one, other), (other, one):
        writer.add(reader)
        fetch(reader)
        writer.send(reader, "--later", "--text", "hello")
    fetch(one, other, one)
    return one, other


@check("a text that was dropped during a block does not come back after it")
def _():
    sender, reader = acquainted()
    reader.run("contacts", "block", sender.name)
    sender.send(reader, "--later", "--text", "during the block")
    fetch(reader)
    reader.run("contacts", "unblock", sender.name)
    go_to_day(170)  # the reader's new prekeys make the sender repeat the text
    fetch(reader, sender)
    sender.send(reader, "--later", "--text", "after the block")
    expect("texts", reader.texts(), ["after the block"])
    fetch(sender)
    expect("receipts", [row["state"] == "received" for row in sender.run("sent")], [True, False, True])


@check("a backup from before a contact's removal learns of it, at once and when its own prekeys are due")
def _():
    owner, contact = acquainted()
    thief, backup = owner.add_device(), contact.folder.with_suffix(".backup")
    shutil.copytree(contact.folder, backup)
    remove(owner, thief)
    fetch(owner, contact, owner)
    for day in 170, 180:
        go_to_day(day)
        shutil.rmtree(contact.folder)
        shutil.copytree(backup, contact.folder)
        contact.run("mail", says="restored from a backup", as_json=False)
        fetch(owner, contact)
        expect_refused(thief, contact, f"on day {day}")
        expect("card", contact.run("contacts")[0]["contact"], owner.run("id")[0]["contact"])


@check("a backup from before a hidden contact's removal is found out, too")
def _():
    owner, contact = acquainted()
    contact.run("contacts", "privacy", owner.name, "hidden")
    thief, backup = owner.add_device(), contact.folder.with_suffix(".backup")
    shutil.copytree(contact.folder, backup)
    remove(owner, thief)
    fetch(owner)
    contact.start("mail").wait(120)  # its receipt finds no middle relay
    expect("card", contact.run("contacts")[0]["contact"], owner.run("id")[0]["contact"])
    shutil.rmtree(contact.folder)
    backup.rename(contact.folder)
    restored = contact.start("mail", as_json=False)
    restored.wait(120)
    assert "restored from a backup" in restored.said(), restored.said()


@check("a further device does not show the new card to a contact who was blocked just before")
def _():
    owner, contact = acquainted()
    phone, thief, card = owner.add_device(), owner.add_device(), owner.card
    contact.send(owner, "--later", "--text", "unwanted")
    owner.run("contacts", "block", contact.name)
    remove(owner, thief)
    fetch(phone, phone, contact)
    expect("the phone's card", phone.run("id")[0]["contact"], owner.run("id")[0]["contact"])
    expect("card", contact.run("contacts")[0]["contact"], card)


def robbed(relay=NEW):
    """Returns a user, its removed device, and a contact who has not fetched since, with a backup of its folder."""
    owner, contact = acquainted(relay)
    thief = owner.add_device()
    shutil.copytree(contact.folder, contact.folder.with_suffix(".backup"))
    remove(owner, thief)
    return owner, thief, contact


@check("a contact who returns after the first letter has expired drops the removed device's waiting text")
def _():
    for relay, days in (BRIEF, (182, 183, 184)), (NEW, (204, 210, 216)):
        owner, thief, contact = robbed(relay)
        go_to_day(days[0])
        leave_text(thief, contact)
        go_to_day(days[1])
        fetch(owner)
        go_to_day(days[2])
        expect_warned(contact, owner.run("id")[0]["contact"])


@check("after its prekeys have expired, a contact refuses the removed device at once, and a backup after one exchange")
def _():
    (owner, thief, contact), (other_owner, other_thief, restored) = robbed(), robbed()
    fetch(restored, other_owner)
    go_to_day(280)
    fetch(owner, contact)
    expect_refused(thief, contact, "after the absence")
    shutil.rmtree(restored.folder)
    restored.folder.with_suffix(".backup").rename(restored.folder)
    fetch(other_owner, restored, other_owner, restored)
    expect_refused(other_thief, restored, "after the restore")


@check("a device that returns after a block's first letter has expired drops the waiting text, and only that")
def _():
    owner, foe = acquainted()
    phone, friend = owner.add_device(), user_at(NEW)
    owner.run("contacts", "block", foe.name)
    fetch(owner)
    go_to_day(300)
    for sender in foe, friend:
        sender.run("send", owner.card, "--later", "--text", sender.name)
    go_to_day(306)
    fetch(owner)
    go_to_day(312)
    expect("texts", phone.texts(), [friend.name])


@check("a new user who writes first gets the answer at a first fetch on another day")
def _():
    old_hand, newcomer = user_at(NEW), user_at(NEW)
    fetch(old_hand)
    newcomer.add(old_hand)
    old_hand.add(newcomer)
    newcomer.send(old_hand, "--later", "--text", "hello")
    old_hand.send(newcomer, "--later", "--text", "welcome")
    go_to_day(322)
    expect("texts", newcomer.texts(), ["welcome"])


@check("a returning contact is warned although the owner has not fetched for 19 days")
def _():
    owner, thief, contact = robbed()
    for day in 385, 398:  # the contact's prekeys have expired
        go_to_day(day)
        fetch(owner)
    go_to_day(417)
    fetch(contact)
    expect_refused(thief, contact, "after the absence")


@check("a further device warns a returning contact while the first device stays off")
def _():
    owner, contact = acquainted()
    phone, thief = owner.add_device(), owner.add_device()
    contact.send(owner, "--later", "--text", "to all devices")
    fetch(phone, contact)
    remove(owner, thief)
    card = owner.run("id")[0]["contact"]
    fetch(phone, phone)
    go_to_day(443)
    fetch(phone)
    leave_text(thief, contact)
    go_to_day(455)
    expect_warned(contact, card)


@check("after an import, a returning contact drops the text that the removed device has left before it")
def _():
    owner, thief, contact = robbed()
    card, export = owner.run("id")[0]["contact"], contact.folder.with_suffix(".export")
    code = owner.run("account", "export", export)[0]["recovery_code"]
    go_to_day(475)
    leave_text(thief, contact)
    go_to_day(481)
    shutil.rmtree(owner.folder)
    owner.folder.mkdir()
    importing = owner.start("account", "import", export, stdin=subprocess.PIPE, text=True)
    importing.say(code)
    importing.ends(0)
    fetch(owner)
    go_to_day(490)
    expect_warned(contact, card)


@check("a backup from before the own new keys keeps the name, and a device that was added since is told")
def _():
    owner, stranger = user_at(NEW), user_at(NEW)
    owner.run("name", "claim", "returner")
    thief, backup = owner.add_device(), owner.folder.with_suffix(".backup")
    shutil.copytree(owner.folder, backup)
    remove(owner, thief)
    tablet = owner.add_device()
    fetch(tablet, owner)
    assert "former card" not in tablet.start("mail", as_json=False).ends(0)
    shutil.rmtree(owner.folder)
    backup.rename(owner.folder)
    assert "@returner" not in owner.start("devices", "remove", "first", as_json=False).ends(0, seconds=120)
    expect("the name's card", stranger.run("name", "find", "@returner")[0]["card"], owner.run("id")[0]["contact"])
    for day, is_told in (492, True), (494, False):
        go_to_day(day)
        fetch(owner)
        expect(f"a notice on day {day}", "former card" in tablet.start("mail", as_json=False).ends(0), is_told)


with OLD.start(), NEW.start(), BRIEF.start():
    for one in RELAYS:
        one.client().close()
    ALICE, BOB, CAROL, EVE = user_at(OLD), user_at(NEW), user_at(NEW), user_at(NEW)
    FIRST_CARD, PHONE, LAPTOP = ALICE.card, ALICE.add_device(), ALICE.add_device()
    if RELEASE:
        BUILDS.update({one.name: TREE + "/build/bin" for one in (BOB, CAROL, PHONE)})
    change_everything()
    for number in 40, 80, 120:
        go_to_day(number)
        fetch(ALICE, CAROL)
    for number in 160, 161:
        go_to_day(number)
        fetch(BOB, PHONE, ALICE, BOB, PHONE, CAROL)
    lab.run_checks()
