#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# needs: build/asan/tests/application
"""A call goes on while its client waits for the disk, and nothing leaves before it is stored."""
import contextlib
import fcntl

import lab
from fixtures import people
from fixtures.clients import Application, Lab, Person
from lab import check, expect

RELAY, = Lab("a=cone b=none", relays=1).relays


def friends():
    both = Person("a", RELAY), Person("b", RELAY)
    for one, other in both, both[::-1]:
        one.add(other)
        one.run("mail")
    return both


@contextlib.contextmanager
def locked(path):
    with open(path, "a") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        yield


@contextlib.contextmanager
def hung_disk(client, start, size=0):
    """Holds the first fsync after start(), and checks that the client plays sound meanwhile."""
    gate, before = f"{client.log}.gate", len(client.all("syncs"))
    with locked(gate):
        client.say(f"gate {gate} {size}")
        client.got("gate", before + 1)
        start()
        client.got("syncs", before + 1)
        client.got("sounds", len(client.all("sounds")) + 2)
        yield


@check("a call outlasts a hung write, a file's flush and another program's lock")
def _():
    alice, bob = friends()
    with Application(alice.name) as caller, Application(bob.name, "calls") as callee:
        callee.got("REGISTERED")
        caller.say(f"set dir {alice.folder}", f"call {bob.name}")
        callee.say(f"accept {callee.event('INCOMING')['of']}")
        caller.got("heard")
        with hung_disk(caller, lambda: caller.say(f"letter {bob.name} hello")):
            callee.got("sounds", len(callee.all("sounds")) + 2)
            expect("before the write has ended", (bob.texts(), caller.all("STORED")), ([], []))
        caller.got("DONE")
        expect("texts", bob.texts(), ["hello"])

        with locked(f"{lab.LAB_DIR}/{alice.name}.id.letters"):
            caller.say("sync")
            caller.got("sounds", len(caller.all("sounds")) + 3)
            expect("ended operations", len(caller.all("DONE")), 1)
        caller.got("DONE", 2)

        caller.say("listen")
        caller.got("REGISTERED")
        with hung_disk(caller, lambda: bob.start("send", alice.name, "--now", people.file("small", 1234)), size=1234):
            callee.say(f"end {callee.event('INCOMING')['of']}")
            callee.got("HUNG_UP")
            expect("events during the write", caller.all("HUNG_UP") + caller.all("FILE"), [])
        caller.got("FILE")
        expect("the end", caller.event("HUNG_UP")["why"], "by_peer")


@check("a room outlasts a hung write")
def _():
    alice, bob = friends()
    room = alice.run("room", "new", "team")[-1]["card"]
    with Application(alice.name, "join team") as owner, Application(bob.name, f"join {room}") as member:
        owner.got("heard")
        with hung_disk(owner, lambda: owner.say(f"letter {bob.name} hello")):
            member.got("sounds", len(member.all("sounds")) + 2)
        owner.got("STORED")


lab.run_checks()
