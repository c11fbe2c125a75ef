#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# limit: 240
"""People meet in a room with relaycall. alice owns it, bob is her contact, and carol is a stranger."""
import calls
import lab
from fixtures.room_lab import done, hear, heard, join, leave, members, take_turns, together
from lab import check, expect
from native_lab import configure, counted

lab.enter(registration_lines="epoch = 4\nrooms = 9")
calls.begin()
EPOCH = "--epoch", 4
done("alice", "contacts", "add", "bob", calls.CARDS["bob"])
done("bob", "contacts", "add", "alice", calls.CARDS["alice"])
CARD = done("alice", "room", "new", "work").events[0]["card"]


def refused(who, words, cause, code=2):
    errors = done(who, "room", *words, code=code).errors()
    assert cause in errors, errors


@check("an invitation is stored as it came, and mistakes are named")
def _():
    listener = calls.Run("bob", "listen", "--once", *EPOCH)
    listener.event("registered")
    done("alice", "room", "invite", "WORK", "bob", *EPOCH)
    expect("exit of listen", listener.wait(15), 0)
    done("bob", "room", "add", "team", "\ufeff " + next(e["text"] for e in listener.events if "text" in e) + "\r\n")
    expect("bob's card", done("bob", "room", "list").events[0]["card"], CARD)
    refused("bob", ["new", "team"], "another owner")
    refused("bob", ["add", "x", CARD[:-3]], "cut off")
    refused("bob", ["add", CARD, "x"], "give the name first")
    refused("bob", ["join", calls.CARDS["alice"]], "a person's card")
    first, second = (done("bob", "room", "new", "own").events[0]["card"] for _ in range(2))
    assert first != second == done("bob", "room", "show", "own").events[0]["card"]
    done("bob", "room", "remove", "own")
    refused("bob", ["join", "own"], "there is no room")


@check("a stranger joins after a drain of some epochs by the owner's word, all hear each other, and the owner removes one")
def _():
    alice, bob = join("alice", "work", *EPOCH), join("bob", "team", *EPOCH)
    epoch = lab.status()["registration"]["epoch"]
    lab.relayctl("drain").check_returncode()
    lab.wait_for(lambda: lab.status()["registration"]["epoch"] >= epoch + 5, 30, "five epochs")
    lab.relayctl("undrain").check_returncode()
    carol = join("carol", CARD, *EPOCH)
    stranger = alice.event("asks")["name"]
    carol.event("status")
    expect("whom carol hears before", members(carol), {})
    alice.say("mute\n\nlist")  # no answers
    lab.wait_for(lambda: "microphone is off" in alice.errors() and "do not hear each other" in alice.errors(), what=alice.errors)
    alice.say("y\nunmute")
    lab.wait_for(lambda: "microphone is on" in alice.errors(), what=alice.errors)
    together([alice, bob, carol])
    take_turns([alice, bob, carol])
    alice.say(f" Remove {stranger[:12]}\r")
    expect("whom bob removes", bob.event("removed")["name"], stranger)
    expect("carol's exit", carol.wait(15), 4)
    again = join("carol", CARD, *EPOCH)
    expect("carol's second try", (again.wait(15), heard(again)), (4, []))
    leave(alice, bob)
    expect("recordings", [heard(run) for run in (alice, bob, carol)], [["bob", "carol"], ["alice", "carol"], ["alice", "bob"]])


@check("a block acts on a member who is present")
def _():
    alice, bob = join("alice", "work", *EPOCH), join("bob", "team", *EPOCH)
    together([alice, bob])
    done("bob", "contacts", "block", "alice")
    expect("who refuses alice", alice.event("refuses")["name"], "bob")
    lab.wait_for(lambda: not members(alice) and not members(bob), what="two members who do not hear each other")
    done("bob", "contacts", "unblock", "alice")
    together([alice, bob])
    leave(alice, bob)


@check("speech arrives, mute holds, and the room comes back after the relay's restart")
def _():
    said = calls.speech("said", "Four hours of steady work faced us, and the room was full of people.")
    bob = join("bob", "team", *EPOCH)
    bob.say("mute")
    lab.wait_for(lambda: "microphone is off" in bob.errors())
    alice = join("alice", "work", *EPOCH, said=said)
    together([alice, bob])
    hear([bob], 50 * calls.seconds(said))
    lab.shell("lab_stop dataplane KILL; lab_dataplane_start").check_returncode()
    for run in alice, bob:
        run.event("joined", 2, 60)
    expect("seats since the restart", counted()["handles_installed"], 2)
    leave(alice, bob)
    expect("alice's recording", heard(alice), [])
    calls.same_sound(said, bob.recording)


@check("the relay's refusal is told")
def _():
    sound = "--in", "silence", "--out", "none", *EPOCH
    lab.wait_for(lambda: counted()["rooms_begun"] == counted()["rooms_ended"], what="the end of the room")
    configure(rooms=0)
    refused("alice", ["join", "work", *sound], "does not let you start a room", 3)


lab.run_checks()
