#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# needs: build/asan/tests/application
"""Live texts of one client share a registration, and letters a connection. Hidden ones share nothing.

  alice, carol -- relay 1 == mesh of three == relay 2 -- bob
"""
import lab
import pairs
from fixtures import people
from fixtures.clients import Application, Capture, Lab, Person
from lab import check, expect

REGISTER, CREATE, BR_UNREACHABLE = bytes([4, 1, 3, 0]), bytes([4, 1, 22, 0]), 3
OWN, FAR, _ = Lab("a=none b=none", relays=3).relays
ALICE = Person("a", OWN, name="alice")
ALICE.add(Person("b", FAR, name="bob"))
ALICE.add(Person("b", OWN, name="carol"))


def capture():
    return Capture("relay1", f"udp and src {pairs.host('a').outside4}")


def sent(captured):
    """Returns the source port and the payload of each datagram."""
    return [(packet[20:22], packet[28:]) for _, packet in captured.packets()]


@check("20 texts to two relays take one registration, which an idle client withdraws")
def _():
    listeners = {who: people.waits(who, "listen") for who in ("bob", "carol")}
    captured = capture()
    with Application("alice") as alice:
        for number in range(10):
            for who in listeners:
                alice.run(f"live {who} text-{number}")
        lab.wait_for(lambda: OWN.told("stats")["registration"].get("withdrawn"), 15, "the withdrawal")
    for listener in listeners.values():
        listener.says("text-", 10)
    # The next epoch's address has a device of its own, and a slow machine causes repetitions.
    asked = [(data[28:32], data[32:40], any(data[24:28])) for _, data in sent(captured) if data.startswith(REGISTER)]
    expect("leases and withdrawals", sorted(lasts for epoch, _, lasts in set(asked) if epoch == asked[0][0]), [False, True])


@check("a hidden text takes no kept link, and leaves none")
def _():
    ALICE.run("contacts", "privacy", "bob", "hidden")
    people.waits("bob", "listen")
    people.waits("carol", "listen")
    captured = capture()
    with Application("alice") as alice:
        for who in "carol", "bob", "bob", "carol":
            alice.run(f"live {who} {'x' * 2000}")  # too long for a box
    shown, hidden = ({port for port, data in sent(captured) if data.startswith(kind)} for kind in (REGISTER, CREATE))
    assert shown and len(hidden) >= 2 and not shown & hidden, (shown, hidden)


@check("forwarded letters share a connection, unless they are hidden")
def _():
    dave = Person("b", FAR)
    dave.run("mail")
    ALICE.add(dave)
    with Application("alice") as alice:
        alice.run(f"letter {dave.name} first")
        for setting, wanted in ("relay", range(3)), ("hidden", range(5, 8)):  # a slow relay causes further ones
            ALICE.run("contacts", "privacy", dave.name, setting)
            opened = pairs.Connections("a")
            alice.run(*[f"letter {dave.name} {setting}"] * 5)
            expect(f"connections with {setting}", opened.count(), set(wanted))
    expect("texts", len(dave.texts()), 11)


@check("the relay is blamed if it fails between two texts")
def _():
    people.waits("carol", "listen")
    with Application("alice") as alice:
        alice.say("set timeout 4")
        alice.run("live carol first")
        pairs.host("a").cut()
        try:
            alice.say("live carol second")
            expect("result", alice.got("DONE", 2)[1]["code"], BR_UNREACHABLE)
        finally:
            pairs.host("a").mend()


lab.run_checks()
