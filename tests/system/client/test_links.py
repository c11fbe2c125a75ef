#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# needs: build/asan/tests/application
"""Live texts of one client share a registration, and hidden ones share nothing.

  alice, carol -- relay 1 == mesh of three == relay 2 -- bob
"""
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
import lab
import mesh_lab
import pairs
import people
from busy_user import Client
from lab import check, expect
from web_lab import relaycall

REGISTER, CREATE, BR_UNREACHABLE = bytes([4, 1, 3, 0]), bytes([4, 1, 22, 0]), 3
pairs.enter("a=none b=none", relays=3, quiet=1)
if lab.coturn():
    lab.skip("turnserver knows nothing of the native protocol")
RELAYS = OWN, FAR, _ = [pairs.relay(number) for number in (1, 2, 3)]
mesh_lab.join(OWN)
for relay in RELAYS[1:]:
    mesh_lab.join(relay, f"seed = {mesh_lab.key(OWN)} {OWN.address4}")
lab.wait_for(lambda: all(mesh_lab.told(one, "mesh")["records"] == 2 for one in RELAYS), 60, "the mesh")
people.HOSTS.update(alice="a", bob="b", carol="b")
for who, relay in ("alice", OWN), ("bob", FAR), ("carol", OWN):
    card = relaycall(who, "id", "--relay", relay.address4, "--relay-key", mesh_lab.key(relay))[0]["contact"]
    if who != "alice":
        relaycall("alice", "contacts", "add", who, card)
lab.AFTER_CHECK.append(people.close_all)


def capture():
    return pairs.Capture("relay1", f"udp and src {pairs.host('a').outside4}")


def sent(captured):
    """Returns the source port and the payload of each datagram."""
    return [(packet[20:22], packet[28:]) for _, packet in captured.packets()]


@check("20 texts to two relays take one registration, which an idle client withdraws")
def _():
    listeners = {who: people.waits(who, "listen") for who in ("bob", "carol")}
    captured = capture()
    with Client("alice", "build/asan") as alice:
        for number in range(10):
            for who in listeners:
                alice.run(f"live {who} text-{number}")
        lab.wait_for(lambda: mesh_lab.told(OWN, "stats")["registration"].get("withdrawn"), 15, "the withdrawal")
    for listener in listeners.values():
        listener.says("text-", 10)
    # The next epoch's address has a device of its own, and a slow machine causes repetitions.
    asked = [(data[28:32], data[32:40], any(data[24:28])) for _, data in sent(captured) if data.startswith(REGISTER)]
    expect("leases and withdrawals", sorted(lasts for epoch, _, lasts in set(asked) if epoch == asked[0][0]), [False, True])


@check("a hidden text takes no kept link, and leaves none")
def _():
    relaycall("alice", "contacts", "privacy", "bob", "hidden")
    people.waits("bob", "listen")
    people.waits("carol", "listen")
    captured = capture()
    with Client("alice", "build/asan") as alice:
        for who in "carol", "bob", "bob", "carol":
            alice.run(f"live {who} {'x' * 2000}")  # too long for a box
    shown, hidden = ({port for port, data in sent(captured) if data.startswith(kind)} for kind in (REGISTER, CREATE))
    assert shown and len(hidden) >= 2 and not shown & hidden, (shown, hidden)


@check("the relay is blamed if it fails between two texts")
def _():
    people.waits("carol", "listen")
    with Client("alice", "build/asan") as alice:
        alice.say("set timeout 4")
        alice.run("live carol first")
        pairs.host("a").cut()
        try:
            alice.say("live carol second")
            expect("result", alice.got("DONE", 2)[1]["code"], BR_UNREACHABLE)
        finally:
            pairs.host("a").mend()


lab.run_checks()
