#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""People type each command of the pages on names, devices, accounts and rooms, and get the result that the page names.

  a: everybody -- near relay == mesh == far relay
"""
import re
import shlex
import subprocess

import lab
from fixtures.clients import Lab, Person
from lab import check, expect

NEAR, FAR = Lab("a=none", relays=2, services="\n[names]\npuzzle = 8").relays
SOUND = "--in", "tone", "--out", "none"  # the lab has no microphone


class Page:
    """Hands out the commands of a page in their order. A command that is left over fails the check."""

    def __init__(self, name):
        self.left = re.findall(r"(?m)^    relaycall (.*)", (lab.ROOT / "docs/users" / name).read_text())

    def next(self, beginning, *replacements):
        """replacements: pairs of a placeholder and its value."""
        line = self.left.pop(0)
        assert line.startswith(beginning), f"the page goes on with {line}, not with {beginning}"
        for placeholder, value in replacements:
            line = line.replace(placeholder, str(value))
        return shlex.split(line, comments=True)

    def __enter__(self):
        return self

    def __exit__(self, failure, *_):
        assert failure or not self.left, f"this test does not run {self.left}"


def people(*names):
    """Returns people who can get letters. The first one and each of the others are contacts, under these names."""
    first, *others = made = [Person("a", NEAR) for _ in names]
    for person in made:
        person.run("mail")
    for name, person in zip(names[1:], others):
        first.run("contacts", "add", name, person.card)
        person.run("contacts", "add", names[0], first.card)
    return made


def column(rows, field):
    return sorted(row[field] for row in rows)


def with_code(person, code, words):
    run = person.start(*words, stdin=subprocess.PIPE)
    run.say(code)
    run.process.stdin.close()
    run.ends(0)


@check("names.md")
def _():
    alice, bob, carol = people("alice", "bob", "carol")
    newcomer = Person("a", FAR)
    with Page("names.md") as page:
        alice.run(*page.next("name claim"))
        expect("her names", column(alice.run(*page.next("name")), "name"), ["@alice"])
        bob.run(*page.next("send @"), "--later")
        newcomer.run(*page.next("send '@", ("relay.example.org", NEAR.address4), ("KEY", NEAR.key())), "--later")
        expect("texts", alice.texts(), ["hello"] * 2)
        alice.run(*page.next("name give"))
        carol.run("name", "claim", "alice")
        expect("the name's card", Person("a", NEAR).run("name", "find", "alice")[0]["card"], carol.card)
        carol.run("name", "give", "alice", bob.card)
        carol.run(*page.next("name release"))
        bob.run("name", "claim", "alice", code=4, says="reserved")
        carol.run("name", "claim", "alice")


@check("devices.md")
def _():
    first, _ = people("alice", "mallory")
    phone = Person("a")
    with Page("devices.md") as page:
        card = first.run(*page.next("id"))[0]["contact"]
        joining = phone.start(*page.next("devices join", ("blindrelay:...", card)))
        code = joining.got(None)[0]["device_code"]
        added = first.run(*page.next("devices add", ("blindrelay-device:...", code)))[-1]["device"]
        joining.ends(0)
        expect("devices", len(phone.run(*page.next("devices"))), 2)
        first.run(*page.next("devices remove", ("3fa85f64", added)))
        assert first.run("id")[0]["contact"] != card, "the removal has kept the card"
        laptop = first.add_device()
        tablet = first.add_device()
        laptop.run("mail")
        laptop.run(*page.next("devices remove first"))
        expect("devices", len(laptop.run("devices")), 2)
        tablet.run("mail")
        laptop.run(*page.next("contacts block"))
        laptop.run(*page.next("mail"))
        tablet.run("mail")
        expect("blocked", column(tablet.run("contacts"), "blocked"), [True])


@check("accounts.md")
def _():
    (alice,), (bob,), restored = people("alice"), people("bob"), Person("a")
    file = "alice.export", alice.folder / "alice.export"
    bob.run("contacts", "add", "alice", alice.card)
    bob.run("send", "alice", "--later", "--text", "hello")

    def card_at_bob():
        bob.run("mail")
        return bob.run("contacts")[0]["contact"]

    with Page("accounts.md") as page:
        shown = alice.run(*page.next("mail"))[0]["card"]
        alice.run(*page.next("contacts add", ("blindrelay:...", shown)))
        moved = alice.run(*page.next("id --relay", ("KEY", FAR.key()), ("NEW ", f"{FAR.address4} ")))[0]["contact"]
        alice.run(*page.next("mail"))
        expect("her card at bob", card_at_bob(), moved)
        alice.run(*page.next("account forget-relays"))
        stranger = Person("a", NEAR)
        stranger.run("send", alice.card, "--later", "--text", "by the old card")
        expect("texts", alice.texts(), [])
        alice.run(*page.next("mail"))  # test_relaycall_absence.py has the months
        code = alice.run(*page.next("account export", file))[0]["recovery_code"]
        with_code(restored, code, page.next("account import", file))
        expect("the restored card", restored.run("id")[0]["contact"], moved)
        with_code(restored, code, page.next("devices recover"))
        restored.run("mail")
        renewed = restored.run("id")[0]["contact"]
        expect("new keys, and her card at bob", (renewed != moved, card_at_bob()), (True, renewed))


@check("rooms.md")
def _():
    alice, bob, carol, eve = people("alice", "bob", "carol", "eve")

    def standings(person):
        return {member["name"]: member["standing"] for member in person.run("room", "show", "work")[0]["members"]}

    def hear_each_other(*runs):
        lab.wait_for(lambda: all(any(member["received"] for member in run.last("status").get("members", [])) for run in runs),
                     30, lambda: f"voices: {[run.said() for run in runs]}")

    with Page("rooms.md") as page:
        alice.run(*page.next("room new"))
        alice.run(*page.next("room invite"))
        meeting = [alice.start(*page.next("room join"), *SOUND)]
        bob.run(*page.next("mail"))
        meeting.append(bob.start(*page.next("room join"), *SOUND))
        hear_each_other(*meeting)
        for run in meeting:
            run.interrupt().wait(15)
        alice.run(*page.next("room exclude"))
        expect("eve", standings(alice)["eve"], "excluded")
        alice.run(*page.next("room admit"))
        expect("bob and eve", column(alice.run(*page.next("room members"))[0]["members"], "standing"), ["admitted"] * 2)
        alice.run(*page.next("room new"))
        alice.run(*page.next("room invite"))
        alice.run(*page.next("room invite"))
        alice.run("room", "admit", "work", "carol")
        alice.run(*page.next("room admit", ("3fa9", shlex.quote(carol.run("id")[0]["fingerprint"][:9]))))
        alice.run(*page.next("room admit"))
        bob.run("mail")
        expect("the new room at bob", standings(bob), {"Robert": "admitted", "Carol": "admitted"})
        withdrawn = alice.run(*page.next("room admit"))[0]["members"]
        expect("the names after a withdrawal", sorted(column(withdrawn, "shown")), ["", "Carol"])
        guest = Person("a", NEAR)
        guest.run("room", "add", "work", alice.run("room", "show", "work")[0]["invitation"])
        expect("the owner's name at a stranger", guest.run("room", "show", "work")[0]["owner"], "Alice")
        bob.run(*page.next("contacts privacy"))
        hear_each_other(bob.start(*page.next("room join"), *SOUND), alice.start("room", "join", "work", *SOUND))


lab.run_checks()
