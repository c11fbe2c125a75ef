#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Names as users of relaycall and an operator meet them, over a year."""
# light
import json
import os
import pathlib
import shutil
import signal
import subprocess

import token_client
from fixtures import ceph_lab, letters, names
from fixtures.clients import Person
from fixtures.names import user_at
from lab import ROOT, check, expect, patient, run_checks, wait_for

LINES = "[store]\nreserve = 0\n[names]\npuzzle = 8\nlast-writer = Org.Example.Open\n"
RELAY = letters.Relay(LINES)
STORE = RELAY.folder / "state-store"


def card_of(name, app=None):
    """Returns the card that a stranger finds."""
    return user_at(RELAY, app).run("name", "find", name)[0]["card"]


def owner_of(name, app=None):
    user = user_at(RELAY, app)
    user.run("name", "claim", name)
    user.run("mail")
    return user


def go_to_day(day):
    RELAY.kill("services", signal.SIGTERM)
    if letters.IN_CEPH:  # the last time would make the store doubt its clock for ten minutes
        ceph_lab.cluster().rados(RELAY.rados.split()[1], "rm", "clocks")
    else:
        shutil.rmtree(STORE / "letters")
        shutil.rmtree(STORE / "blobs")
    RELAY.start("services", **names.days_later(day)).client().close()
    Person.environment = names.days_later(day)


def reload(lines, is_served):
    def has_changed():
        client = RELAY.client()
        client.close()
        return bool(client.services & 16) == is_served
    RELAY.write_config(lines)
    RELAY.relayctl("reload")
    wait_for(has_changed, 20, RELAY.logs)


@check("a text and a file reach a name, however it is typed, after one lookup")
def _():
    alice, bob = ALICE, user_at(RELAY)
    for typed in "@alice", "\ufeff @ALICE\r\n":
        expect("result", [one["result"] for one in bob.run("send", typed, "--later", "--text", "hi")], ["kept"])
    expect("texts", alice.texts(), ["hi", "hi"])
    wait_for(lambda: "2 answered" in RELAY.relayctl("names").stdout, 20, lambda: RELAY.relayctl("names").stdout)
    assert "1 claimed" in RELAY.relayctl("names").stdout
    bob.run("send", alice.run("name")[0]["address"], "--later", __file__, says="your contact @alice", as_json=False)
    alice.run("mail", "--dir", alice.folder)
    expect("file", (alice.folder / "test_names.py").read_bytes(), pathlib.Path(__file__).read_bytes())


@check("a signal ends a claim in the middle of its puzzle")
def _():
    user = user_at(RELAY)
    reload(LINES + "enabled = no\n", False)
    reload(LINES.replace("puzzle = 8", "puzzle = 26"), True)
    try:
        for name in "slow", "slower":  # a puzzle may be solved by luck within the time
            code = subprocess.run(["timeout", "--preserve-status", "-sINT", f"-k{patient(3)}", "2", RELAY.bin / "relaycall",
                                   "--identity", user.folder / "identity", "name", "claim", name], check=False).returncode
            expect("exit", code, {130, 0})
    finally:
        reload(LINES + "enabled = no\n", False)
        reload(LINES, True)


@check("mistakes get their reason")
def _():
    user = user_at(RELAY)
    user.run("name", says="you have no name", as_json=False)
    user.run("name", "claim", "alice", code=4, says="another identity")
    user.run("name", "release", "alice", code=4, says="another identity")
    user.run("send", "@nobody", "--text", "hi", code=4, says='"unknown name"')
    for name in "al", "a" * 31, "al ice", "älice":
        user.run("name", "claim", name, code=2, says="3 to 30")
    user.run("name", "give", "alice", code=2, says="give NAME CONTACT")
    user.run("name", "find", "alice@localhost#short", code=2, says="key")
    user.run("id", *(word for end in "ab" for word in ("--second-relay", ("x" * 60 + ".") * 3 + end + ".invalid")))
    user.run("name", "claim", "long", code=2, says="456 bytes")


@check("a transfer needs both owners, and redirects no existing contact")
def _():
    giver, heir, friend = owner_of("shop"), user_at(RELAY), user_at(RELAY)
    friend.run("contacts", "add", "@g", giver.card)  # no valid name, and a valid contact
    expect("contact", friend.run("name", "find", "shop")[0]["contact"], "@g")
    giver.run("name", "give", "shop", heir.card)
    giver.run("name", "claim", "shop", says="is yours until", as_json=False)
    heir.run("name", "claim", "shop", code=4)
    giver.run("name", "give", "shop", heir.card, says="relaycall name claim '@shop@", as_json=False)
    expect("before the heir has signed", card_of("shop"), giver.card)
    friend.run("name", "claim", "shop", code=4)
    heir.run("name", "claim", "shop")
    expect("afterwards", card_of("shop"), heir.card)
    giver.run("name", "claim", "shop", code=4)
    expect("the giver's names", giver.run("name"), [])
    for to in "@shop", "@g":
        friend.run("send", to, "--later", "--text", to)
    expect("texts", giver.texts(), ["@shop", "@g"])
    friend.run("contacts", "remove", "@g")
    expect("a new lookup", friend.run("name", "find", "shop")[0]["card"], heir.card)


@check("each application has its own names")
def _():
    user_at(RELAY, "org.example.chat").run("name", "find", "alice", code=4, says="no such name")
    other = owner_of("alice", "org.example.chat")
    expect("card", card_of("alice", "org.example.chat"), other.card)
    other.run("name", "give", "alice", user_at(RELAY).card, code=2, says="application")


@check("a name at another relay is asked for there only if no contact's setting forbids it")
def _():
    with letters.Relay().start() as far:
        far.client().close()
        user, address = user_at(far), "@alice@{}:{}".format(*RELAY.place)
        user.run("contacts", "add", "shy", user_at(far).card)
        user.run("contacts", "privacy", "shy", "relay")
        user.run("name", "find", address, code=3, says="#KEY")
        user.run("contacts", "remove", "shy")
        expect("card", user.run("name", "find", address, says="sees your IP address")[0]["card"], card_of("alice"))


def labels(user):
    return [one["name"] for one in user.run("contacts")]


@check("an address with a key gives its unchecked host to no contact, also if release 0.3 has stored it")
def _():
    with letters.Relay(LINES).start() as far:
        far.client().close()
        shop, mallory = user_at(far), owner_of("help")
        true = shop.run("name", "claim", "help")[0]["address"].split("#")[0]
        shop.run("mail")
        own = mallory.run("name")[0]["address"]
        key = own.split("#")[1]
        forged, label = f"{true}#{key}", f"@help#{key[:22]}"
        for is_stored in False, True:
            user = user_at(RELAY)
            user.run("name", "find", forged)
            if is_stored:
                (user.folder / "contacts").write_text(f"{true} = {mallory.card}\n")
            expect("labels", labels(user), [label])
            for to in true, forged, label:
                user.run("send", to, "--later", "--text", to)
            expect("texts", (shop.texts(), mallory.texts()), ([true], [forged, label]))
            expect("labels", labels(user), [label, true])
        for name in label, true:
            user.run("contacts", "remove", name)
        user.run("contacts", "add", true, mallory.card)
        expect("a name that the user has chosen", labels(user), [true])
        expect("at an own relay", user_at(RELAY).run("name", "find", own)[0]["contact"], own.split("#")[0])
        user.run("name", "claim", true.replace("help", "mine"))
        user.run("name", "claim", forged.replace("help", "mine", 1))
        expect("names that are renewed", len(user.run("name")), 2)


@check("a long host is not truncated to look like another")
def _():
    user, shown = user_at(RELAY), "@alice@" + "x" * 49 + ".invalid"
    card = user.run("name", "find", "alice")[0]["card"]
    book = json.loads((user.folder / "names").read_text())
    book["found"] = {shown + ".other.invalid": book["found"]["@alice"]}
    (user.folder / "names").write_text(json.dumps(book))
    (user.folder / "contacts").write_text(f"{shown} = {card}\n")
    assert labels(user)[0].startswith("@alice#"), labels(user)
    expect("on a new device", labels(user.add_device()), labels(user))


@check("a device that has joined under release 0.3 shows only the hosts that it has checked")
def _():
    shop, mallory, user = owner_of("bakery"), owner_of("mallory"), user_at(RELAY)
    true = user.run("name", "find", "@bakery@{}:{}".format(*RELAY.place))[0]["contact"]
    (user.folder / "contacts.marks").unlink()  # 0.3 marks no names
    device = user.add_device()
    expect("from a current first device", labels(device), [true])
    for owner in shop, mallory:
        for record in "contacts.marks", "names":
            (device.folder / record).unlink(missing_ok=True)
        (device.folder / "contacts").write_text(f"{true} = {owner.card}\n")
        label, = labels(device)
        assert label.startswith("@bakery#"), label
        device.run("send", true, "--later", "--text", "hello")
        expect("texts", (shop.texts(), mallory.texts()), (["hello"], []))
        expect("labels", labels(device), [true] if owner is shop else [label, true])
    device.run("contacts", "accept", true, user_at(RELAY).card)
    expect("with a new identity", labels(device), [label, true])


@check("a card with a contact's keys and another relay is used only after the user has accepted it")
def _():
    with letters.Relay(LINES).start() as far:
        far.client().close()
        user, bob = user_at(RELAY), owner_of("moving")
        user.run("contacts", "add", "bob", bob.card)
        there = "{}:{}".format(*far.place), token_client.text(far.key())
        here = "{}:{}".format(*RELAY.place), token_client.text(RELAY.key())

        def card(relay, *more):
            return bob.run("id", "--relay", relay[0], "--relay-key", relay[1], *more)[0]["contact"]
        wider = card(there, "--second-relay", here[0], "--second-relay-key", here[1])
        bob.run("mail")
        user.run("send", wider, "--later", "--text", "to the stored relay")
        card(here, "--no-second-relay")
        expect("texts", bob.texts(), ["to the stored relay"])
        for relay in (here[0], there[1]), (there[0], here[1]), there:
            moved = card(relay)
            user.run("send", moved, "--later", "--text", "no", code=1, says="contacts accept bob")
        user.run("call", moved, "--in", "tone", "--out", "none", code=1, says="contacts accept bob")
        for action in "block", "unblock":
            user.run("contacts", action, moved)
        user.run("contacts", "accept", "bob", moved)
        user.run("send", moved, "--later", "--text", "accepted")
        expect("texts", bob.texts(), ["accepted"])


@check("a reload switches names off and on")
def _():
    reload(LINES + "enabled = no", False)
    user_at(RELAY).run("name", "find", "alice", code=3, says="does not offer names")
    reload(LINES, True)
    card_of("alice")


@check("a name follows its owner's new card; a damaged file of names holds up no letter")
def _():
    user = owner_of("mover")
    card = user.run("id", *(word for port in (RELAY.place[1], 9) for word in ("--relay", f"{RELAY.place[0]}:{port}")))
    user.run("mail")
    assert card_of("mover") == card[0]["contact"] != user.card
    (user.folder / "names").write_text("{")
    user.run("mail", says="is damaged")


@check("a backup brings names back, and owners put back those that it lacks")
@letters.on_disk
def _():
    def store(verb):
        return RELAY.relayctl("store", verb, RELAY.folder / "saved", "--file", RELAY.folder / "blindrelay.conf")
    before = card_of("alice")
    assert "names.mdb" in store("backup").stdout
    late = owner_of("late")
    RELAY.kill("controlplane", signal.SIGTERM)
    assert "systemctl stop" in store("restore").stderr
    RELAY.kill()
    for folder in STORE, RELAY.folder / "state":
        shutil.rmtree(folder)
    STORE.mkdir()
    owner = (4321, 4321) if os.geteuid() == 0 else (os.geteuid(), os.getegid())
    os.chown(STORE, *owner)
    expect("restore", store("restore").stderr, "")
    for path in STORE, *STORE.rglob("*"):
        expect(f"owner of {path}", path.stat().st_uid, owner[0])
        os.chown(path, os.geteuid(), os.getegid())
    RELAY.start().client().close()
    expect("card", card_of("alice"), before)
    user_at(RELAY).run("name", "find", "late", code=4)
    go_to_day(2)
    late.run("mail")
    expect("card", card_of("late"), late.card)


@check("where the last writer wins, the loser is told, and does not take the name back")
def _():
    first, second = (owner_of("desktop", "org.example.open") for _ in range(2))
    go_to_day(4)
    first.run("mail", says="not your name any more")
    expect("card", card_of("desktop", "org.example.open"), second.card)


@check("the recovery code takes a name back for 7 days, and no longer")
def _():
    for text, day, returns in ("soon", 10, True), ("never", 18, False):
        stolen, thief, owner = owner_of(text), user_at(RELAY), RELAY.folder / f"{text}.id"
        code = stolen.run("account", "export", f"{owner}.export")[0]["recovery_code"]
        stolen.run("mail")
        stolen.run("name", "give", text, thief.card)
        thief.run("name", "claim", text)
        go_to_day(day)
        for words in ("account", "import", f"{owner}.export"), ("devices", "recover"):
            subprocess.run([ROOT / "build/bin/relaycall", "--identity", owner, *words], input=code.encode(), capture_output=True,
                           env={**os.environ, **names.days_later(day)}, check=True, timeout=60)
        expect(text, card_of(text) not in (thief.card, stolen.card), returns)


@check("fetching renews a name; a released or expired one is kept for 7 days")
def _():
    keeper, idle, leaver, other = owner_of("kept"), owner_of("idle"), owner_of("left"), user_at(RELAY)
    idle.run("name", "claim", "back")
    keeper.run("name", "give", "kept", other.card)
    for _ in range(2):
        leaver.run("name", "release", "left")
    other.run("name", "find", "left", code=4, says="no such name")
    other.run("name", "claim", "left", code=4, says="last owner")
    go_to_day(78)
    keeper.run("mail")
    leaver.run("mail")
    other.run("name", "claim", "left")
    go_to_day(199)
    other.run("name", "find", "idle", code=4, says="no such name")
    other.run("name", "claim", "idle", code=4, says="last owner")
    idle.run("name", "claim", "back")
    go_to_day(206)
    other.run("name", "claim", "idle")
    expect("cards", (card_of("kept"), card_of("back")), (keeper.card, idle.card))
    other.run("name", "claim", "kept")
    go_to_day(414)
    user_at(RELAY).run("name", "claim", "last")
    wait_for(lambda: RELAY.relayctl("names").stdout.split()[1:3] == ["names", "1"], 20, lambda: RELAY.relayctl("names").stdout)


@check("store check and backup tell of a damaged file of names, and the relay starts with it")
@letters.on_disk
def _():
    RELAY.kill()
    file, config = STORE / "records/0/records", ("--file", RELAY.folder / "blindrelay.conf")
    expect("whole", RELAY.relayctl("store", "check", *config).returncode, 0)
    file.write_bytes(file.read_bytes()[:8192].ljust(file.stat().st_size, b"x"))
    checked = RELAY.relayctl("store", "check", *config)
    expect("check", (checked.returncode, "records/0" in checked.stderr), (1, True))
    assert "damaged" in RELAY.relayctl("store", "backup", RELAY.folder / "damaged", *config).stderr
    RELAY.start("services", **Person.environment).client().close()
    owner_of("anew")


with RELAY.start():
    RELAY.client().close()
    ALICE = owner_of("Alice")
    run_checks()
