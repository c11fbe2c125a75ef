#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""An account keeps the promises of docs/users/accounts.md. sim-messages --accounts plays the thieves and the months.

  a: everybody -- old relay == mesh == new relay, and a third one for hidden letters
"""
import json
import re
import subprocess

import lab
import pairs
from fixtures import mesh_lab, people
from fixtures.people import Run, waits
from lab import check, expect

pairs.enter("a=none b=none", relays=3, front_lines="enabled = yes", services_lines="enabled = yes", quiet=1)
if lab.coturn():
    lab.skip("relay-services is not coturn's")
OLD, NEW, _ = RELAYS = [pairs.relay(number) for number in (1, 2, 3)]
OLD.configure("[services]", "[names]\npuzzle = 8\n[services]")
for one in RELAYS:
    mesh_lab.join(one, *[f"seed = {mesh_lab.key(OLD)} {OLD.address4}"] * (one is not OLD))
lab.wait_for(lambda: all(mesh_lab.told(one, "mesh")["records"] == 2 for one in RELAYS), 30, "the mesh")
lab.AFTER_CHECK.append(people.close_all)


def rows(who, *arguments):
    people.HOSTS[who] = "a"
    return [json.loads(line) for line in Run(who, "--json", *arguments).ends(0).splitlines() if line.startswith("{")]


def settle(who, relay):
    return rows(who, "id", "--relay", relay.address4, "--relay-key", mesh_lab.key(relay))[0]["contact"]


def texts(who):
    return [row["text"] for row in rows(who, "mail") if "text" in row]


def write(who, to, text):
    rows(who, "send", to, "--later", "--text", text)


CARDS = {who: settle(who, NEW if who == "hider" else OLD) for who in ("alice", "bob", "carol", "hider")}
for name in CARDS:
    rows(name, "mail")
    rows(name, "name", "claim", f"@{name}@{OLD.address4}#{mesh_lab.key(OLD)}")


@check("a first letter and a first live text show a card and a proven name, and a hidden letter shows neither")
def _():
    write("bob", "@alice", "is it free?")
    Run("alice", "mail").ends(0, f"contacts add NAME {CARDS['bob']}").index("proven the name @bob\n")
    rows("hider", "contacts", "add", "alice", CARDS["alice"])
    rows("hider", "contacts", "privacy", "alice", "hidden")
    write("hider", "alice", "a tip")
    expect("hidden", [(row["text"], row.get("card", row.get("proven_name"))) for row in rows("alice", "mail")], [("a tip", None)])
    listener = waits("alice", "listen")
    rows("carol", "send", "@alice", "--now", "--text", "hello")
    listener.says(CARDS["carol"]).says("proven the name @carol\n")


@check("contacts, blocks and privacy settings reach the other device, and the stricter of two changes wins")
def _():
    people.HOSTS["laptop"] = "a"
    joining = Run("laptop", "devices", "join", CARDS["alice"]).says("blindrelay-device:")
    rows("alice", "devices", "add", re.search(r"blindrelay-device:\S+", joining.said())[0])
    joining.ends(0)
    for who, contact in ("alice", "bob"), ("alice", "carol"), ("laptop", "carol"):
        rows(who, "contacts", "add", contact, CARDS[contact])
    rows("alice", "contacts", "privacy", "carol", "relay")
    rows("laptop", "contacts", "block", "carol")
    for who in "laptop", "alice", "laptop":
        rows(who, "mail")
    write("carol", "@alice", "unwanted")
    for who in "alice", "laptop":
        expect(who, {row["name"]: (row["blocked"], row["privacy"]) for row in rows(who, "contacts")},
               {"bob": (False, "direct"), "carol": (True, "relay")})
        expect("texts", texts(who), [])


@check("a claim and a release reach the other device")
def _():
    for actor, other, action, names in ("alice", "laptop", "claim", 2), ("laptop", "alice", "release", 1):
        rows(actor, "name", action, "spare")
        for who in actor, other, actor:
            rows(who, "mail")
        expect(action, [len(rows(who, "name")) for who in (actor, other)], [names] * 2)


@check("a contact, a name and a device follow a move, a blocked contact does not, and no letter is lost")
def _():
    write("bob", "@alice", "before")
    card = settle("alice", NEW)
    expect("texts", [texts("alice"), texts("laptop")], [["before"]] * 2)
    expect("laptop", rows("laptop", "id")[0]["contact"], card)
    Run("bob", "mail").ends(0, "@alice has changed relays")
    rows("carol", "mail")
    settle("dave", OLD)
    rows("dave", "name", "find", "alice")
    expect("cards", [rows(who, "contacts")[0]["contact"] for who in ("bob", "dave", "carol")], [card, card, CARDS["alice"]])
    write("hider", "alice", "by the old card")
    expect("texts", texts("alice"), ["by the old card"])
    rows("alice", "account", "forget-relays")
    write("hider", "alice", "too late")
    write("bob", CARDS["alice"], "the old card leads to the new one")
    expect("texts", texts("alice"), ["the old card leads to the new one"])


@check("an export and its code bring back identity, contacts, name and the right to move")
def _():
    def restore(who, typed):
        return subprocess.run(people.command(who, "account", "import", file),
                              input=typed, text=True, capture_output=True).returncode

    file = people.place("export")
    code = rows("alice", "account", "export", file)[0]["recovery_code"]
    Run("alice", "account", "export", file).ends(1, "name a new file")
    expect("exits", [restore("again", code[::-1]), restore("bob", code), restore("again", f" {code.upper()}\r\n")], [2, 2, 0])
    for verb in "contacts", "name":
        expect(verb, rows("again", verb), rows("alice", verb))
    expect("card", settle("again", OLD), CARDS["alice"])
    rows("again", "mail")
    Run("bob", "mail").ends(0, "@alice has changed relays")
    write("bob", "@alice", "welcome back")
    expect("last text", texts("again")[-1], "welcome back")


@check("a contact is told of letters from an export that is older than a move, until its owner names the new relay")
def _():
    rows("carol", "contacts", "add", "erin", settle("erin", OLD))
    rows("erin", "contacts", "add", "carol", CARDS["carol"])
    file = people.place("before the move")
    code = rows("erin", "account", "export", file)[0]["recovery_code"]
    settle("erin", NEW)
    rows("erin", "mail")
    assert "older than its move" not in Run("carol", "mail").ends(0, "erin has changed relays")
    people.HOSTS["restored"] = "a"
    importing = Run("restored", "account", "import", file, stdin=subprocess.PIPE, text=True)
    importing.say(code)
    importing.ends(0, "if you have changed relays")
    rows("restored", "mail")
    Run("carol", "mail").ends(0, "erin writes from a copy of the account that is older than its move")
    write("restored", "carol", "I am back")
    assert "I am back" in Run("carol", "mail").ends(0, "older than its move")
    settle("restored", NEW)
    rows("restored", "mail")
    assert "older than its move" not in Run("carol", "mail").ends(0)
    write("carol", "erin", "welcome back")
    expect("last text", texts("restored")[-1], "welcome back")


@check("the first letter of a removed device fails, also if it is hidden")
def _():
    owner = settle("frank", OLD)
    rows("frank", "contacts", "add", "carol", CARDS["carol"])
    people.HOSTS["removed"] = "a"
    joining = Run("removed", "devices", "join", owner).says("safety number")
    added = rows("frank", "devices", "add", re.search(r"blindrelay-device:\S+", joining.said())[0])
    joining.ends(0)
    rows("removed", "mail")
    rows("frank", "devices", "remove", added[-1]["device"])
    for privacy in "hidden", "relay":
        rows("removed", "contacts", "privacy", "carol", privacy)
        Run("removed", "send", "carol", "--later", "--text", "hello").ends(1, "no longer belongs to your account")


@check("a device that a restored backup lacks hears that it is unlisted, but its letters count")
def _():
    owner = settle("grace", OLD)
    rows("grace", "contacts", "add", "carol", CARDS["carol"])
    for device in "earlier", "later":
        backup = {path: path.read_bytes() for path in people.place("").glob("grace.id*")}
        people.HOSTS[device] = "a"
        joining = Run(device, "devices", "join", owner).says("safety number")
        rows("grace", "devices", "add", re.search(r"blindrelay-device:\S+", joining.said())[0])
        joining.ends(0)
        rows(device, "mail")
    for path, data in backup.items():
        path.write_bytes(data)
    rows("grace", "devices")
    rows("grace", "mail")
    Run("later", "devices").ends(0, "does not list this device")
    Run("later", "send", "carol", "--later", "--text", "still mine").ends(0, "left for")
    expect("text", texts("carol")[-1], "still mine")


lab.run_checks()
