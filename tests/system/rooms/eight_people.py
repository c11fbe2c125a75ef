#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Eight people behind eight kinds of NAT talk in one room: f by TLS, g hidden, h on 28 kbit/s. For make test-long."""
import time

import calls
import lab
import pairs
from fixtures import mesh_lab
from fixtures.room_lab import done, heard, join, leave, members, remove_eavesdropper, together
from lab import expect

pairs.enter("a=cone b=symmetric c=full-cone d=double-nat e=symmetric-block f=tcp-only g=address-restricted h=eim", delay=10,
            relays=4, front_lines="enabled = yes")
ALL, WIDE = "abcdefgh", "abcdef"
home, *others = relays = [pairs.relay(number) for number in (1, 2, 3, 4)]
for relay in relays:
    seed = f"seed = {mesh_lab.key(home)} {home.address4}"
    mesh_lab.join(relay, *[seed] * (relay in others), "[onion]", "circuits = 64")
lab.wait_for(lambda: {mesh_lab.told(relay, "mesh")["records"] for relay in relays} == {3}, 60, "the mesh")
mesh_lab.people({who: (relay.address4, mesh_lab.key(relay)) for who in ALL for relay in [others[0] if who == "g" else home]})
for who in ALL:
    for other in ALL.replace(who, ""):
        done(who, "contacts", "add", other, calls.CARDS[other])
done("g", "contacts", "privacy", "a", "hidden")
card = done("a", "room", "new", "work").events[0]["card"]
pairs.host("h").set(rate=28)
captures = {who: pairs.Capture(who) for who in "bg"}

runs = {}
for who in ALL:
    runs[who] = join(who, card)
    runs[who].say("mute")
began = time.monotonic()
together(list(runs.values()), 90)
print(f"the member on 28 kbit/s has all keys after {time.monotonic() - began:.0f} s")


def between_wide(field):
    return [members(runs[who])[other][field] for who in WIDE for other in WIDE if other != who]


lab.wait_for(lambda: set(between_wide("layer")) == {2}, 60, lambda: f"the highest layer: {between_wide('layer')}")
time.sleep(2)
lost, received = between_wide("lost"), sum(between_wide("received"))
home.stop_controlplane("KILL")
for who in ALL:
    runs[who].say("unmute")
    time.sleep(3)
    runs[who].say("mute")
    time.sleep(1)
    expect("layers between the wide links", between_wide("layer"), [2] * 30)
    if who == "a":
        home.start_controlplane()
expect("frames lost since the control plane was killed", between_wide("lost"), lost)
print(f"{sum(between_wide('received')) - received} frames between the wide links, none lost")
expect("layers of g and h", [runs[who].last("status")["layer"] for who in "gh"], [1, 0])

runs["a"].say("remove c")
expect("exit of the removed member", runs["c"].wait(10), 4)
rest = [run for who, run in runs.items() if who != "c"]
together(rest)
late = remove_eavesdropper(rest, card, "c", home.address4)
print(f"a removed member that stays opens its last frame {late} ms after the removal")
assert late < 1000
leave(*rest)
for who, run in runs.items():
    expect(f"the recording of {who}", heard(run, 1), list(ALL.replace(who, "")))
for who, relay in ("b", home), ("g", others[0]):
    ends = {".".join(map(str, packet[16:20])) for _, packet in captures[who].packets() if packet[0] >> 4 == 4}
    expect(f"where {who} has sent to", list(ends - {pairs.host(who).outside4}), [relay.address4])
print("each recording holds each other speaker")
