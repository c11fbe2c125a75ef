#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""A call by way of an anchor goes on by way of the other one when that dies.

    a -- relay 3 -- NAT ==08== relay 1 ==08== NAT -- relay 4 -- b
                        ==08== relay 2 ==08==
"""

# light
import lab
import pairs
from fixtures.mesh_lab import hang_up, join, key, move_behind, ring, told, wall
from lab import expect

pairs.enter("a=cone b=cone", relays=4)
if lab.coturn():
    lab.skip("turnserver knows nothing of the native protocol")
RELAYS = {number: pairs.relay(number) for number in range(1, 5)}
KEYS = {number: key(relay) for number, relay in RELAYS.items()}
FRAME_MS = 20


def passed_on(relay):
    return sum(worker["events"]["transit_packets"] for worker in told(relay, "stats")["workers"])


@lab.check("a call survives the death of its anchor")
def _():
    move_behind(RELAYS[3], "a-r0")
    move_behind(RELAYS[4], "b-r0")
    join(RELAYS[1])
    for number in 2, 3, 4:
        join(RELAYS[number], f"seed = {KEYS[1]} {RELAYS[1].address4}")
    lab.wait_for(lambda: [told(RELAYS[number], "mesh")["anchors"] for number in (3, 4)] == [2, 2], 60, "two anchors for both")
    wall("a", "b")
    calling, answering, _ = ring("a", "b", {"a": (RELAYS[3].address4, KEYS[3]), "b": (RELAYS[4].address4, KEYS[4])})
    before = [passed_on(RELAYS[number]) for number in (1, 2)]
    calling.event("status", 4)
    after = [passed_on(RELAYS[number]) for number in (1, 2)]
    used = 1 if after[0] - before[0] > after[1] - before[1] else 2
    RELAYS[used].shell("lab_stop controlplane KILL; lab_stop dataplane KILL")
    lab.wait_for(lambda: passed_on(RELAYS[3 - used]) > after[2 - used] + 100, 10, "the other anchor to carry the call")
    seen = sum(event.get("event") == "status" for event in list(calling.events))
    calling.event("status", seen + 3)
    lost = hang_up(calling, answering)
    print(f"silence of {max(lost) * FRAME_MS} ms")
    expect("less than a trunk takes to end", max(lost) * FRAME_MS < 10000, True)


lab.run_checks()
