#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# needs: build/asan/tests/application
"""Texts arrive once although their receiver crashes, finds no place at the relay, or cannot write."""
import fcntl
import os
import resource
import signal

import lab
from fixtures.clients import Application, Lab, Person
from lab import check, expect

PLACES = 8
RELAY, = Lab("a=none b=none", relays=1).relays


def friends():
    both = Person("a", RELAY), Person("b", RELAY)
    for one, other in both, both[::-1]:
        one.add(other)
        one.run("mail")
    return both


def kill(run):
    run.process.kill()
    run.process.wait()


@check("a listener in a crash loop keeps its places")
def _():
    alice, bob = friends()
    for storage in [{}, {"OWN_STORAGE": "1"}] * (PLACES + 1):
        client = Application(bob.name, f"set dir {bob.folder}", "listen", "calls", env=os.environ | storage)
        client.got("REGISTERED", 2)
        kill(client)
    listener = bob.waits("listen", until="registered")
    alice.send(bob, "--now", "--text", "hello")
    listener.says("hello")


@check("running listeners share no place, and one without a place gets letters")
def _():
    alice, bob = friends()
    for holder in [bob.waits("answer", "--auto", "--in", "tone", "--out", "none", until="registered") for _ in range(PLACES)]:
        kill(holder)
    listener = bob.start("listen").says("maximum number of devices")
    for text in "first", "second":
        alice.send(bob, "--later", "--text", text)
        listener.says(text, seconds=30)


@check("a second client of one storage leaves the first its place")
def _():
    alice, bob = friends()
    own = os.environ | {"OWN_STORAGE": "1"}
    with Application(bob.name, "calls", env=own) as first:
        first.got("REGISTERED")
        second = Application(bob.name, "calls", env=own)
        second.got("REGISTERED")
        kill(second)
        with Application(alice.name, f"call {bob.name}"):
            first.got("INCOMING")


@check("a text becomes a letter if its receiver dies during the session")
def _():
    alice, bob = friends()
    with Application(alice.name) as sender, open(bob.folder / "gate", "a") as gate:
        fcntl.flock(gate, fcntl.LOCK_EX)
        receiver = Application(bob.name, "listen")
        receiver.got("REGISTERED")
        receiver.say(f"gate {gate.name} 32768")  # the record `seen`, which is written before the confirmation
        receiver.got("gate")
        sender.say(f"text {bob.name} hello")
        receiver.got("syncs")
        kill(receiver)
        sender.got("STORED", seconds=30)
    expect("texts", bob.texts(), ["hello"])


@check("a client that cannot write shows a letter once")
def _():
    alice, bob = friends()
    with Application(bob.name, preexec_fn=lambda: signal.signal(signal.SIGXFSZ, signal.SIG_IGN)) as client:
        client.run("sync")
        alice.send(bob, "--later", "--text", "hello")
        usual = resource.prlimit(client.process.pid, resource.RLIMIT_FSIZE)
        resource.prlimit(client.process.pid, resource.RLIMIT_FSIZE, (100, usual[1]))
        client.say("sync")
        assert client.event("DONE", 2)["code"] != 0
        resource.prlimit(client.process.pid, resource.RLIMIT_FSIZE, usual)
        client.run("sync")
        expect("texts", len(client.all("TEXT")), 1)


lab.run_checks()
