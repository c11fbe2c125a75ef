#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# limit: 240
"""People at terminals of 80 columns. alice owns the room, bob is her contact, and carol is a stranger.

Each meeting is a check, and finds what the earlier ones have stored. With RELEASE=8536b5b, a member of that release takes part.
"""
import os
import subprocess

import lab
import pairs
from fixtures import names, people
from fixtures.people import QUIET, Run
from fixtures.terminals import Terminal

OLD = os.environ.get("RELEASE") and subprocess.check_output([lab.ROOT / "tests/compat/build", os.environ["RELEASE"]], text=True)
pairs.enter("a=cone b=cone")
people.meet(alice="a", bob="b")
people.meet(carol="b")
CARD = max(Run("alice", "room", "new", "work").ends(0).split(), key=len)


def join(who, room, *options):
    return Terminal(who, "room", "join", room, *QUIET, *options).shows_text("you are in the room")


def invited(who):
    """Returns the room in the command that the guest would paste."""
    guest = Terminal(who, "listen").shows_text("registered at")
    Run("alice", "room", "invite", "work", f"{who}={who}").ends(0)
    guest.says("relaycall room join").close()
    return guest.said().split("relaycall room join")[1].splitlines()[0].strip()


@lab.check("the first meeting: the screen shows each member's state, and keeps what is being typed")
def _():
    room = invited("bob")
    alice, bob = join("alice", "work"), join("bob", room, "--muted")
    alice.types("mu").shows_members(you="here", bob="muted").shows_input("> mu")
    bob.shows_members(you="muted", alice="SPEAKS").types("y").shows_input("> y")

    carol = join("carol", CARD, "--auto")
    alice.shows_members(you="here", bob="muted", unknown="waits").shows_text("Accept?").shows_input("[y/n] mu")
    alice.types("tä\x7f\x1b[De\n").shows_text("your microphone is off")
    bob.shows_input("[y/n] y").types("\n").shows_text("answer again")
    bob.shows_members(you="muted", alice="muted", unknown="waits")

    alice.types("leave\x15admit nobody\x17unknown\n").shows_members(you="muted", bob="muted", unknown="SPEAKS")
    bob.shows_members(you="muted", alice="muted", unknown="SPEAKS").shows_input(">")
    carol.shows(lambda rows: [row[:5] for row in rows[-4:]] == ["here ", "muted", "muted", ">"], "two muted members")
    assert "SPEAKS bob" not in alice.said(), alice.said()

    lab.wait_for(lambda: "work" in Run("carol", "room").ends(0), 20, "the stored room")
    carol.process.kill()
    bob.types("unmute\n")
    alice.shows_members(you="muted", bob="SPEAKS", unknown="lost")
    alice.leaves()
    bob.leaves()


@lab.check("a week later: guests meet by name before the owner comes, and her removal holds and can be undone")
def _():
    pairs.relay().stop_controlplane("TERM")
    os.environ.update(names.days_later(7))  # for all further programs
    pairs.relay().start_controlplane()
    bob, carol = (join(who, "work", "--muted") for who in ("bob", "carol"))
    carol.shows_members(you="muted", bob="muted")
    for person in "me=Alice", "unknown=Carol":
        Run("alice", "room", "admit", "work", person).ends(0)
    alice = join("alice", "work", "--muted")
    carol.shows_members(you="muted", bob="muted", Alice="muted")
    bob.shows_members(you="muted", alice="muted", Carol="muted")
    alice.shows_members(you="muted", bob="muted", Carol="muted").types("remove carol\n")
    carol.ends(4)
    bob.says("Carol is excluded")
    alice.leaves()

    carol = join("carol", "work", "--muted")
    bob.says("Carol is excluded", 2).shows_members(you="muted", Carol="out")
    carol.leaves()
    alice = join("alice", "work", "--muted").types("admit carol\n").shows_text("admitted from now on")
    alice.shows_members(you="muted", bob="muted")
    lab.wait_for(lambda: "admitted  Carol" in Run("bob", "room", "members", "work").ends(0), 20, "the undoing")
    join("carol", "work", "--muted").shows_members(you="muted", bob="muted", Alice="muted")
    assert "Accept?" not in alice.said() + bob.said(), alice.said() + bob.said()


@lab.check("a call's question keeps half-typed text, and does not take it as a yes")
def _():
    bob = Terminal("bob", "answer", "--silent", *QUIET).shows_text("registered at")
    bob.types("ver").shows_input("ver")
    alice = Run("alice", "call", "bob", *QUIET)
    bob.shows_text("Accept?").shows_input("[y/N] ver").types("y\n").shows_text("answer again")
    bob.types("n\nyes")
    alice.ends(4, "has declined")
    alice = Run("alice", "call", "bob", *QUIET)
    bob.shows_input("[y/N] yes").types("terday\nn\n")
    alice.ends(4, "has declined")


@lab.check("mute is no answer to a call's question, and the call's status shows it")
def _():
    bob = Terminal("bob", "answer", "--silent", *QUIET).shows_text("registered at")
    Run("alice", "call", "bob", *QUIET)
    bob.shows_text("Accept?").types("mute\n").shows_text("the microphone is off").types("y\n").shows_text("you are muted")
    bob.shows(lambda rows: "  muted  " in rows[-1], "the status").types("unmute\n").shows_text("the microphone is on")


@lab.check("a background job takes calls while the user types, and obeys after fg")
def _():
    shell, go = people.place("shell"), people.place("fg")
    shell.write_text(f"""#!/bin/sh
exec setsid -c bash -mc '"$@" & until [ -e {go} ]; do sleep 0.1; done; fg' bash {lab.LAB_BIN}/relaycall "$@"
""")
    shell.chmod(0o700)
    bob = Terminal("bob", "answer", "--auto", "--once", *QUIET, program=shell).shows_text("registered at").types("mute\n")
    alice = Run("alice", "call", "bob", *QUIET).says("answered")
    go.touch()
    bob.shows_text("the microphone is off")
    alice.close()
    bob.ends(0)


if OLD:
    @lab.check("a member of the release takes part beside a muted one")
    def _():
        program = f"{OLD.strip()}/build/bin/relaycall"
        people.HOSTS["olga"] = "b"
        Run("olga", "id", "--relay", pairs.relay().address4, program=program).ends(0)
        card = max(Run("olga", "room", "new", "old", program=program).ends(0).split(), key=len)
        olga = Run("olga", "room", "join", card, "--auto", *QUIET, program=program, as_json=True)
        alice = join("alice", card, "--muted").shows_members(you="muted", unknown="SPEAKS")
        for speaks in False, True:
            lab.wait_for(lambda: any(member["received"] > 50 and member["speaks"] == speaks
                                     for member in olga.last("status").get("members", [])), 20, olga.said)
            alice.types("unmute\n")


lab.run_checks()
