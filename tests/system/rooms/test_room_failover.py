#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# limit: 300
"""A meeting stays together while the room's two relays fail and return. Each member is a client of both."""
import contextlib

import calls
import lab
import pairs
from fixtures.clients import Person
from fixtures.room_lab import join, leave, meet_again
from lab import check, expect

pairs.enter("a=cone b=cone c=cone", relays=2)
if lab.coturn():
    lab.skip("turnserver knows nothing of the native protocol")
lab.AFTER_CHECK.append(calls.end)
RELAYS = pairs.relay(1), pairs.relay(2)


def new_room():
    """Returns a function that lets a host's person join, and the room's relays in their order."""
    team = {host: Person(host, RELAYS[0], *RELAYS[1].options("--second-relay")) for host in "abc"}
    for host in "bc":
        team[host].add(team["a"])
    room = next(one for one in team["a"].run("room", "new", "work") if "card" in one)
    order = RELAYS if room["relay"].startswith(RELAYS[0].address4 + ":") else RELAYS[::-1]
    return lambda host: join(team[host].name, room["card"], "--auto"), *order


def seats(relay):
    return relay.told("status")["registration"]["seats"]


@contextlib.contextmanager
def cut(host, relay):
    lab.run_in(host, "nft", "add table ip cut; add chain ip cut out { type filter hook output priority 0; };"
               f"add rule ip cut out ip daddr {relay.address4} drop").check_returncode()
    try:
        yield
    finally:
        lab.run_in(host, "nft", "delete table ip cut")


@check("the first relay dies, returns, and gets a latecomer")
def _():
    enter, first, _ = new_room()
    runs = [enter("a"), enter("b")]
    meet_again(runs)
    first.kill()
    try:
        meet_again(runs)
    finally:
        first.start()
    runs.append(enter("c"))
    meet_again(runs)
    leave(*runs)


@check("a meeting begins at the second relay during a drain, and moves for a member who reaches only the first")
def _():
    enter, first, second = new_room()
    expect("exit of drain", first.ctl("drain").returncode, 0)
    try:
        runs = [enter("a"), enter("b")]
        meet_again(runs)
    finally:
        first.ctl("undrain")
    runs[0].says(f"other relay, {second.address4}")
    with cut("c", second):
        runs.append(enter("c"))
        meet_again(runs)
    leave(*runs)


@check("all follow one member who has lost the first relay, before its seat there expires")
def _():
    enter, first, _ = new_room()
    runs = [enter("a"), enter("b")]
    meet_again(runs)
    with cut("b", first):
        meet_again(runs)
        lab.wait_for(lambda: seats(first) >= 2, 20, "the lost seat, and the other member's spare one")
    leave(*runs)


lab.run_checks()
