#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# limit: 400
"""A room remembers its owner's decisions (docs/users/rooms.md#remove-a-member). All guests know Alice, and not each other.

With RELEASE=8536b5b, Olga runs that release.
"""
import base64
import os
import pathlib
import re
import subprocess

import calls
import lab
import pairs
from fixtures import mesh_lab
from fixtures.room_lab import done, join, leave, members, together
from lab import check, expect

OLD = os.environ.get("RELEASE") and subprocess.check_output([lab.ROOT / "tests/compat/build", os.environ["RELEASE"]], text=True)
pairs.enter("a=none", relays=2, front_lines="enabled = yes", services_lines="enabled = yes", quiet=1)
if lab.coturn():
    lab.skip("coturn has no rooms")
if OLD:
    calls.BUILDS["olga"] = OLD.strip() + "/build/bin"
lab.AFTER_CHECK.append(calls.close_all)


def settle(who, relay):
    calls.PLACES[who] = "a"
    card = done(who, "id", "--relay", relay.address4, "--relay-key", mesh_lab.key(relay)).events[0]["contact"]
    done(who, "mail")
    return card


CARDS = {who: settle(who, pairs.relay(1)) for who in ("alice", "bob", "eve", "olga")}
for guest in "bob", "eve", "olga":
    done("alice", "contacts", "add", guest, CARDS[guest])
    done(guest, "contacts", "add", "alice", CARDS["alice"])


def invite(who, room="work", by="alice"):
    done(by, "room", "invite", room, who)
    return done(who.split("=")[0], "mail").event("text")


def stored(who, room="work"):
    return done(who, "room", "show", room).events[0]


def standings(who):
    return {member["name"]: member["standing"] for member in stored(who)["members"]}


def meet(*names):
    """Returns the names that the first one sees, when all hear each other."""
    runs = [join(who, "work") for who in names]
    together(runs)
    seen = sorted(members(runs[0]))
    leave(*runs)
    return seen


def shuns(who, outcast="eve"):
    runs = join(outcast, "work", "--auto"), join(who, "work", "--auto")
    runs[0].event("refuses", seconds=40)
    expect("who has got a key", runs[1].all("admitted"), [])
    calls.close_all()


def add_device(who, first):
    calls.PLACES[who] = "a"
    run = calls.Run(who, "devices", "join", done(first, "id").events[0]["contact"]).says("blindrelay-device:")
    added = done(first, "devices", "add", re.search(r"blindrelay-device:[\w-]+", run.said())[0])
    run.ends(0)
    done(first, "mail")
    done(who, "mail")
    return added.all()[-1]["device"]


def published(who, room):
    return sorted(member["shown"] for member in stored(who, room)["members"])


@check("neither an invitation nor a meeting publishes a contact name, and a room of release 0.5 withdraws them")
def _():
    card = done("alice", "room", "new", "club").events[0]["card"]
    invite("bob", "club")
    expect("whom bob lists", [member["name"] for member in stored("bob", "club")["members"]], ["you"])
    runs = join("alice", "club"), join("eve", card)
    together(runs)
    leave(*runs)
    expect("after a meeting", published("alice", "club"), ["", ""])
    for person in "bob=bob", "eve=Eva":
        done("alice", "room", "admit", "club", person)
    done("bob", "mail")
    expect("on request", published("bob", "club"), ["Eva", "bob"])
    rooms = pathlib.Path(calls.path("alice.id.rooms"))
    rooms.write_text(rooms.read_text().replace("names:chosen ", ""))
    for who in "alice", "bob", "eve":
        done(who, "mail")
    expect("after the upgrade", published("bob", "club"), ["", "Eva"])
    done("alice", "room", "admit", "club", "eve=unknown")
    for who in "bob", "eve":
        done(who, "mail")
    expect("after a withdrawal", published("bob", "club"), ["", ""])
    for action in "block", "unblock":
        done("alice", "contacts", action, "eve")
    expect("after an unblock", [member["standing"] for member in stored("alice", "club")["members"]], ["admitted"] * 2)
    for who in "alice", "bob", "eve":
        done(who, "room", "remove", "club")


@check("invited guests type only the room's name, and meet by their names without the owner")
def _():
    done("alice", "room", "new", "work")
    expect("the stored names", [invite(who)["room"] for who in ("bob=bob", "eve=eve")], ["work", "work"])
    expect("whom bob sees", meet("bob", "eve"), ["eve"])
    expect("what he has kept", standings("bob"), {"bob": "admitted", "eve": "admitted"})
    assert "only the room's owner" in done("bob", "room", "exclude", "work", "eve", code=2).errors()


@check("an exclusion reaches an absent member who fetches no letters, and takes none of his texts")
def _():
    done("alice", "send", "bob", "--later", "--text", "before")
    done("alice", "room", "exclude", "work", "EVE")
    shuns("bob")
    expect("his texts", [event["text"] for event in done("bob", "mail").all("text")], ["before"])
    done("alice", "room", "admit", "work", "eve=Eva")
    expect("whom bob sees after the undoing", meet("bob", "eve"), ["Eva"])


@check("an absent owner's exclusion reaches a running meeting, and no name means two people")
def _():
    bob, eve = join("bob", "work"), join("eve", "work")
    together([bob, eve])
    assert "would mean two people" in done("alice", "room", "admit", "work", "eve=Bob", code=2).errors()
    done("alice", "room", "exclude", "work", "Eva")
    eve.event("refuses", seconds=90)
    done("alice", "room", "admit", "work", "Eva")


@check("a block excludes until it is undone, and a removal just before leaving is sent")
def _():
    for action, standing in ("block", "blocked"), ("unblock", "admitted"):
        done("alice", "contacts", action, "eve")
        done("bob", "mail")
        expect(f"after {action}", standings("bob")["Eva"], standing)
    alice, eve = join("alice", "work"), join("eve", "work")
    together([alice, eve])
    alice.say("remove eve")
    leave(alice)
    done("bob", "mail")
    expect("after the removal", standings("bob")["Eva"], "excluded")


@check("neither an old nor an edited invitation brings an excluded member back")
def _():
    text = stored("bob")["invitation"]
    word = text.split()[0].split(":")[1]
    entries = bytearray(base64.urlsafe_b64decode(word + "=="))
    at = entries.index(b"\0\3Eva") - 37
    expect("the standing in the invitation", entries[at], 3)
    entries[at:at + 2] = 1, 255
    done("bob", "room", "add", "work", text.replace(word, base64.urlsafe_b64encode(entries).decode().rstrip("=")))
    done("bob", "room", "add", "work", stored("eve")["invitation"])
    expect("her standing", standings("bob")["Eva"], "excluded")


@check("a member of the last release joins by the invitation, and follows the owner's stored decisions")
def _():
    done("olga", "room", "add", "work", invite("olga=olga")["text"])
    runs = [join(who, "work", *["--auto"] * (who == "olga")) for who in ("alice", "olga", "bob")]
    together(runs)
    leave(runs[0])
    join("eve", "work", "--auto").event("refuses", 2, 40)


@check("a name cannot run a command or take another room's place, and a new room replaces its predecessor")
def _():
    for name, kept in ("a;$(id)", "a___id_"), ("work", "work-2"):
        if name == "work":
            done("eve", "room", "remove", "work")
        done("eve", "room", "new", name)
        expect("the stored name", invite("alice", name, "eve")["room"], kept)
    card = done("eve", "room", "new", "work").events[0]["card"]
    expect("the successor", (invite("alice", "work", "eve")["room"], stored("alice", "work-2")["card"]), ("work-2", card))
    done("eve", "room", "remove", "work")
    done("eve", "room", "add", "work", stored("alice")["card"])


@check("a guest who fetches no letters follows a replaced room, under each of his names for it")
def _():
    def replace():
        done("alice", "room", "new", "weekly")
        done("alice", "room", "invite", "weekly", "bob")

    replace()
    done("bob", "mail")
    first = stored("bob", "weekly")["invitation"]
    done("bob", "room", "add", "team", first)
    bob = join("bob", "team")
    replace()
    expect("the end of his meeting in the old room", (bob.wait(90), "has replaced this room" in bob.errors()), (4, True))
    replace()
    alice = join("alice", "weekly")
    bob = join("bob", "team")
    together([alice, bob])
    leave(alice, bob)
    done("alice", "send", "bob", "--later", "--text", first)
    expect("rooms of the invitations, also of a replayed one", [text.get("room") for text in done("bob", "mail").all("text")],
           [None, "weekly", None])


@check("two devices of the owner share the room and lose no decision, and a removed one decides nothing")
def _():
    laptop = add_device("laptop", "alice")
    done("laptop", "room", "exclude", "work", "olga")
    done("alice", "room", "admit", "work", "bob=Robert")
    for who in "alice", "bob":
        done(who, "mail")
    decided = {"Robert": "admitted", "Eva": "excluded", "olga": "excluded"}
    expect("bob's record", standings("bob"), decided)
    done("alice", "room", "admit", "work", "eve")
    done("bob", "mail")
    done("alice", "devices", "remove", laptop)
    done("alice", "room", "exclude", "work", "eve")
    shuns("bob")
    done("laptop", "room", "admit", "work", "eve")
    done("bob", "room", "add", "work", stored("laptop")["invitation"])
    expect("bob's record after new keys", standings("bob"), decided)


@check("the room follows its owner to another relay")
def _():
    settle("alice", pairs.relay(2))
    expect("whom bob sees", meet("bob", "alice"), ["alice"])
    expect("his room's relay", stored("bob")["relay"], pairs.relay(2).address4 + ":3478")


@check("a member returns the decisions that the owner's export lacks")
def _():
    done("alice", "room", "admit", "work", "eve")
    code = done("alice", "account", "export", calls.path("export")).events[0]["recovery_code"]
    done("alice", "room", "exclude", "work", "eve")
    done("bob", "mail")
    calls.PLACES["restored"] = "a"
    run = calls.Run("restored", "account", "import", calls.path("export"), stdin=subprocess.PIPE)
    run.say(code)
    run.ends(0)
    expect("in the export", standings("restored")["eve"], "admitted")
    for who in "restored", "bob", "restored":
        done(who, "mail")
    expect("after the fetches", standings("restored")["eve"], "excluded")


lab.run_checks()
