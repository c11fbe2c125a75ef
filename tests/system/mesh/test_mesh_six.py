#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Six relays find each other by one seed, and the last to join calls a client of the first.

    callee -- relay 2 -- NAT -- core ==08== relay 1, the seed ==08== relay 6 -- caller
                  relay 3 -- NAT -- core -- relays 4 and 5

The first to join is behind a NAT and has IPv4 only. The last has IPv6 only, so no two of their addresses fit.
"""
# light

import lab
import pairs
from fixtures.mesh_lab import join, key, listen_at, move_behind, talk, told, wall

pairs.enter("a=cone b=cone c=none/v6", relays=6)
if lab.coturn():
    lab.skip("turnserver knows nothing of the native protocol")
RELAYS = {number: pairs.relay(number) for number in range(1, 7)}
KEYS = {number: key(relay) for number, relay in RELAYS.items()}
SEED4, SEED6 = (f"seed = {KEYS[1]} {address}" for address in (RELAYS[1].address4, RELAYS[1].address6))


@lab.check("each knows all others, by one seed")
def _():
    move_behind(RELAYS[2], "a-r0")
    move_behind(RELAYS[3], "b-r0")
    listen_at(RELAYS[6], RELAYS[6].address6)
    join(RELAYS[1])
    for number in 2, 3, 4, 5:
        join(RELAYS[number], SEED4)
    lab.wait_for(lambda: [told(RELAYS[number], "mesh")["anchors"] for number in (2, 3)] == [2, 2], 60, "two anchors for both")
    join(RELAYS[6], SEED6)
    lab.wait_for(lambda: {told(relay, "mesh")["records"] for relay in RELAYS.values()} == {5}, 60, "all to know each other")


@lab.check("the last to join calls a client of the first")
def _():
    wall("a", "c")
    talk("c", "a", {"a": (RELAYS[2].address4, KEYS[2]), "c": (RELAYS[6].address6, KEYS[6])})


lab.run_checks()
