#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# limit: 400
"""A removed device loses the account, and all others keep it (docs/users/accounts.md#new-keys).

  a: Alice's desktop, phone and laptop; Bob; Olga, who never hears of it -- relay -- b: the push provider

With RELEASE=8536b5b, Olga runs that release.
"""
import json
import os
import re
import subprocess

import lab
import pairs
from fixtures import mesh_lab, people
from fixtures.clients.run import BUILDS
from fixtures.people import QUIET, Run, waits
from fixtures.push_provider import Device, Provider
from lab import check, expect

OLD = os.environ.get("RELEASE") and subprocess.check_output([lab.ROOT / "tests/compat/build", os.environ["RELEASE"]], text=True)
pairs.enter("a=none b=none", relays=2, front_lines="enabled = yes", services_lines="enabled = yes", quiet=1)
if lab.coturn():
    lab.skip("relay-services is not coturn's")
RELAY, OTHER = pairs.relay(1), pairs.relay(2)
with lab.namespace("b"):
    PROVIDER = Provider(people.folder("push"), pairs.host("b").address4)
RELAY.configure("[services]", PROVIDER.lines + "[names]\npuzzle = 8\n[services]")
mesh_lab.join(RELAY)
lab.wait_for(lambda: "accepted" in RELAY.ctl("push").stdout, 10, "relay-services")
lab.AFTER_CHECK.append(people.close_all)
if OLD:
    BUILDS["olga"] = OLD.strip() + "/build/bin"


def rows(who, *arguments):
    people.HOSTS[who] = "a"
    return [json.loads(line) for line in Run(who, "--json", *arguments).ends(0).splitlines() if line.startswith("{")]


def card(who, *options):
    return rows(who, "id", *options)[0]["contact"]


def person(who, relay=RELAY):
    made = card(who, "--relay", relay.address4, "--relay-key", mesh_lab.key(relay))
    rows(who, "mail")
    return made


def texts(who):
    return [(row.get("name"), row["text"]) for row in rows(who, "mail") if "text" in row]


def write(who, to, text):
    rows(who, "send", to, "--later", "--text", text)


def forge(who, to, text):
    """Sends a letter from a removed device, which must not take it for delivered."""
    said = Run(who, "send", to, "--later", "--text", text).ends(1, "no longer belongs to your account")
    assert "left for" not in said, said


def join(who, first, given):
    people.HOSTS[who] = "a"
    run = Run(who, "devices", "join", given).says("blindrelay-device:")
    added = rows(first, "devices", "add", re.search(r"blindrelay-device:\S+", run.said())[0])
    run.ends(0)
    return added[-1]["device"]


def typed(who, text, *arguments):
    run = Run(who, *arguments, stdin=subprocess.PIPE, text=True)
    run.say(text)
    return run


def call(who, to, *options):
    return Run(who, "call", to, *QUIET, "--duration", "1", *options)


def owner_of_name():
    rows("finder", "name", "find", "alice")
    found = rows("finder", "contacts")[0]["contact"]
    rows("finder", "contacts", "remove", "@alice")
    return found


FIRST = person("desktop")
person("finder")
for name in "bob", "olga", "foe":
    rows("desktop", "contacts", "add", name, person(name))
    rows(name, "contacts", "add", "alice", FIRST)
IDS = {name: join(name, "desktop", FIRST) for name in ("phone", "laptop")}
rows("laptop", "name", "claim", "alice")
rows("desktop", "room", "new", "team")
ROOM = rows("desktop", "room")[0]["card"]
rows("foe", "contacts", "block", "alice")
rows("bob", "contacts", "privacy", "alice", "relay")
write("desktop", "bob", "hello")
for name in "laptop", "bob", "desktop", "phone":
    rows(name, "mail")


@check("a removal replaces the keys; devices, contacts and the name follow, and no text is lost or repeated")
def _():
    write("bob", "alice", "waits")
    write("phone", "bob", "before")
    Run("desktop", "devices", "remove", IDS["laptop"]).ends(0, "your card are new")
    write("phone", "bob", "under former keys")
    said = Run("bob", "mail").ends(0, "alice has removed a device")
    expect(said, ["before" in said, "under former keys" in said], [True, False])
    expect("phone", texts("phone"), [("bob", "waits")])
    expect("bob", texts("bob"), [("alice", "under former keys")])
    expect("desktop", texts("desktop"), [("bob", "waits")])
    expect("repeats", [texts("phone"), texts("bob")], [[], []])
    expect("outboxes", [row["state"] for who in ("bob", "phone") for row in rows(who, "sent")], ["received"] * 3)
    assert card("desktop") != FIRST
    expect("cards", [card("phone"), owner_of_name()], [card("desktop")] * 2)
    expect("contact", [(row["contact"], row["privacy"]) for row in rows("bob", "contacts")], [(card("desktop"), "relay")])
    write("desktop", "foe", "still blocked")
    expect("foe", texts("foe"), [])


@check("the removed device can neither write, call, answer nor change the name")
def _():
    for _ in range(2):
        forge("laptop", "bob", "forged")
    expect("letter", texts("bob"), [])
    listeners = waits("bob", "listen"), waits("bob", "answer", "--auto", *QUIET), waits("laptop", "answer", "--auto", *QUIET)
    for run in Run("laptop", "send", "bob", "--now", "--text", "forged"), call("laptop", "bob"):
        run.ends(4)
    call("bob", FIRST, "--timeout", "2").ends(4)
    for listener in listeners:
        assert "forged" not in listener.said() and "is calling" not in listener.said(), listener.said()
    for action in "claim", "release":
        Run("laptop", "name", action, "alice").ends(4)


@check("a room keeps its owner, and excludes the removed device")
def _():
    bob = Run("bob", "room", "join", ROOM, "--auto", *QUIET, as_json=True)
    Run("desktop", "room", "join", "team", *QUIET)
    expect("owner", [bob.event("joined")[field] for field in ("name", "owner")], ["alice", True])
    Run("laptop", "room", "join", ROOM, *QUIET)
    expect("thief", bob.event("removed")["owner"], False)


@check("the former card still takes letters, live texts and calls, beside the new one")
def _():
    write("olga", "alice", "a letter")
    expect("letters", [texts("desktop"), texts("phone")], [[("olga", "a letter")]] * 2)
    listener = waits("desktop", "listen", "--once", relays=2)
    rows("olga", "send", "alice", "--now", "--text", "live")
    listener.ends(0, "live")
    phone = waits("phone", "answer", "--auto", *QUIET, relays=2)
    for caller in "olga", "bob":
        call(caller, "alice").ends(0)
        phone.says(f"{caller} is calling")
    phone.interrupt().ends(0)


def released():
    for who in "desktop", "phone":
        write(who, "olga", who)
    expect("letters", texts("olga"), [("alice", "desktop"), ("alice", "phone")])
    expect("receipt", rows("olga", "sent")[0]["state"], "received")
    rows("desktop", "mail")
    expect("receipt", rows("desktop", "sent")[-1]["state"], "received")
    olga = waits("olga", "listen", "--once")
    rows("phone", "send", "olga", "--now", "--text", "with a name's proof")
    olga.ends(0, "alice: with a name")
    olga = waits("olga", "answer", "--auto", "--once", *QUIET)
    call("phone", "olga").ends(0)
    olga.ends(0, "alice is calling")


if OLD:
    check("a released program gets letters and calls under the card that it has")(released)


@check("a removed device comes back, a running listener follows new keys, and a sleeping device is woken for them")
def _():
    join("laptop", "desktop", card("desktop"))
    rows("laptop", "mail")
    expect("card", card("laptop"), card("desktop"))
    expect("the thief's text", texts("bob"), [])
    device = Device(PROVIDER, "web")
    people.place("subscription").write_text(json.dumps(device.subscription))
    rows("phone", "wake", "on", people.place("subscription"))
    rows("phone", "wake", "push", device.next().payload)
    rows("phone", "wake", "push", device.next().payload)  # the test of the former card
    cards = 2
    desktop = waits("desktop", "answer", "--auto", *QUIET, relays=cards)
    rows("desktop", "devices", "remove", IDS["laptop"])
    rows("phone", "wake", "push", device.next().payload)
    expect("card", card("phone"), card("desktop"))
    rows("bob", "mail")
    desktop.says("registered at", cards + 1, seconds=30)
    call("bob", "alice").ends(0)
    rows("phone", "wake", "off")


@check("the first device takes the account and the name back from a thief who was faster")
def _():
    join("laptop", "desktop", card("desktop"))
    rows("laptop", "mail")
    rows("laptop", "devices", "remove", "first")
    for who in "phone", "bob":
        rows(who, "mail")
    expect("stolen", [card("phone"), owner_of_name()], [card("laptop")] * 2)
    rows("desktop", "devices", "remove", "first")
    for who in "phone", "bob":
        rows(who, "mail")
    expect("cards", [card("phone"), rows("bob", "contacts")[0]["contact"], owner_of_name()], [card("desktop")] * 3)


def give_away(who):
    rows(who, "name", "give", "alice", card("foe"))
    rows("foe", "name", "claim", "alice")
    expect("given", owner_of_name(), card("foe"))


def make_names_due(who):
    names = people.place(f"{who}.id.names")
    names.write_text(re.sub(r'"due": \d+', '"due": 0', names.read_text()))  # a day later


@check("a removal takes back a name that the thief has given away, but not the owner's own gift")
def _():
    stolen = join("tablet", "desktop", card("desktop"))
    give_away("tablet")
    make_names_due("desktop")
    Run("desktop", "mail").ends(0, "you can take it back")
    rows("desktop", "devices", "remove", stolen)
    Run("foe", "name", "claim", "alice").ends(4)
    expect("taken back", owner_of_name(), card("desktop"))
    stolen = join("pad", "desktop", card("desktop"))
    rows("pad", "name", "give", "alice", card("foe"))
    make_names_due("desktop")
    Run("desktop", "mail").ends(0, "has offered @alice")
    rows("pad", "name", "release", "alice")
    for who in "pad", "desktop":
        rows(who, "mail")
    expect("released", rows("desktop", "name"), [])
    rows("desktop", "devices", "remove", stolen)
    expect("after a release", owner_of_name(), card("desktop"))
    give_away("desktop")
    rows("desktop", "devices", "remove", join("watch", "desktop", card("desktop")))
    expect("a gift", owner_of_name(), card("foe"))
    rows("foe", "name", "give", "alice", card("desktop"))
    rows("desktop", "name", "claim", "alice")


@check("the recovery code is not on the first device, and outranks its thief")
def _():
    code = rows("desktop", "account", "export", people.place("export"))[0]["recovery_code"]
    expect("second export", rows("desktop", "account", "export", people.place("later")), [{}])
    people.HOSTS["new"] = "a"
    typed("new", code, "account", "import", people.place("later")).ends(0)
    for who in "desktop", "new":
        assert bytes.fromhex(code.replace("-", "")) not in people.place(f"{who}.id.account").read_bytes()
    rows("desktop", "devices", "remove", IDS["phone"])
    give_away("desktop")
    make_names_due("new")
    typed("new", code[::-1], "devices", "recover").ends(2, "cannot sign")
    typed("new", code, "devices", "recover").ends(0, "your card are new")
    write("desktop", "bob", "from the thief")
    write("new", "bob", "from the owner")
    expect("texts", texts("bob"), [("alice", "from the owner")])
    expect("cards", [rows("bob", "contacts")[0]["contact"], owner_of_name()], [card("new")] * 2)


@check("the card of a first message leads to the new keys, also if its reader stores it after the removal")
def _():
    before = person("writer")
    stolen = join("stolen", "writer", before)
    rows("writer", "contacts", "add", "reader", person("reader"))
    write("writer", "reader", "hello")
    rows("writer", "devices", "remove", stolen)
    expect("first", texts("reader"), [(None, "hello")])
    rows("reader", "contacts", "add", "writer", before)
    forge("stolen", card("reader"), "forged")
    expect("texts", texts("reader"), [])
    write("reader", "writer", "an answer")
    expect("answer", [texts("writer"), texts("stolen")], [[("reader", "an answer")], []])


@check("after a move, a contact that has not heard of it still writes")
def _():
    before = person("mover")
    rows("olga", "contacts", "add", "mover", before)
    rows("mover", "contacts", "add", "olga", card("olga"))
    person("mover", OTHER)
    write("olga", "mover", "found you")
    expect("texts", texts("mover"), [("olga", "found you")])
    write("mover", "olga", "yes")
    expect("answer", texts("olga")[-1], ("mover", "yes"))


lab.run_checks()
