#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# limit: 240
"""An identity, a room and a call take the nearest relay, and a call uses a STUN server only if the user names it.

    a, b (cone) == core == relay 2
                     +---- 150 ms towards it ---- relay 1, which lists relay 2
"""
import subprocess

import calls
import lab
import pairs
from fixtures import lan_lab, mesh_lab, people
from fixtures.lan_lab import ip
from lab import check, expect

pairs.enter("a=cone b=cone c=cone", relays=2, front_lines="enabled = yes")
if lab.coturn():
    lab.skip("turnserver knows nothing of the native protocol")
FAR, NEAR = pairs.relay(1), pairs.relay(2)
BOTH = "--relay", FAR.address4, "--second-relay", NEAR.address4
lab.AFTER_CHECK.append(calls.end)

FAR.configure("[registration]", f"[relays]\nrelay = two south {mesh_lab.key(NEAR)} {NEAR.address4}\n[registration]")
expect("reload", FAR.ctl("reload").returncode, 0)
pairs.wire().order(f"join detour {lab.LAB_NAME}-core detour0 {lab.LAB_NAME}-core detour1")
pairs.wire().set("detour", delay=150)
for line in ("link set detour0 up", "link set detour1 up", f"route add {FAR.address4} dev detour0 table 77",
             "rule add iif a0 table 77", "rule add iif b0 table 77"):
    ip("core", *line.split())


def relays_of(person, *options):
    return [relay["addresses"][0].split(":")[0] for relay in person.run("id", *options)[0]["relays"]]


def call(caller, callee, *options, relays=1):
    answering = callee.start("answer", "--auto", "--once", "--direct-strangers", *people.QUIET)
    lab.wait_for(lambda: len({one["relay"] for one in list(answering.events) if "seen_as" in one}) == relays, 15, "leases")
    return caller.start("call", callee.card, *people.QUIET, *options), answering


@check("a new identity takes the nearest of its relays, or of those that its relay lists")
def _():
    for options in BOTH, BOTH[:2]:
        person = lan_lab.person("a", *options, "--nearest", lan=None)
        expect("relays", relays_of(person), [NEAR.address4, FAR.address4])
    expect("a second time", relays_of(person, "--nearest"), [NEAR.address4, FAR.address4])
    expect("first lease", person.waits("listen", until="registered").event("registered")["relay"], NEAR.address4 + ":3478")


@check("a relay that is only slightly nearer does not replace the first one")
def _():
    pairs.delay(100)
    pairs.wire().set("detour", delay=10)
    try:
        expect("relays", relays_of(lan_lab.person("a", *BOTH, "--nearest", lan=None)), [FAR.address4, NEAR.address4])
    finally:
        pairs.delay(0)
        pairs.wire().set("detour", delay=150)


@check("a strict privacy setting keeps listed relays out, and a silent relay is reported")
def _():
    person, other = (lan_lab.person("a", *BOTH[:2], lan=None) for _ in range(2))
    person.add(other)
    person.run("contacts", "privacy", other.name, "relay")
    capture = pairs.Destinations(pairs.host("a"))
    expect("relays", relays_of(person, "--nearest"), [FAR.address4])
    expect("destinations", sorted(capture.addresses()), [FAR.address4])
    other.run("id", "--relay", NEAR.address4 + ":3999", "--nearest", code=3, says="no relay answers")


@check("a new room takes the nearer relay, unless hidden members could not reach it there")
def _():
    def room_of(*options):
        person = lan_lab.person("a", *options, lan=None)
        return person, next(one for one in person.run("room", "new", "work") if "card" in one)["relay"]

    owner, relay = room_of(*BOTH)
    expect("the room's relay", relay, NEAR.address4 + ":3478")
    owner.start("room", "join", "work", *people.QUIET, stdin=subprocess.PIPE).event("entered")
    expect("without its key", room_of(*BOTH, "--relay-key", mesh_lab.key(FAR))[1], FAR.address4 + ":3478")
    expect("if none answers", room_of("--relay", FAR.address4 + ":3999", "--second-relay", NEAR.address4 + ":3999")[1],
           FAR.address4 + ":3999")


@check("a call takes the leg of the nearer relay, although that is the second on the card")
def _():
    sides = call(lan_lab.person("a", *BOTH, lan=None), lan_lab.person("b", *BOTH, lan=None), "--relay-only", relays=2)
    sides[0].hears(50)
    lab.wait_for(lambda: all(side.last("path").get("now") == "second relay" for side in sides), 15,
                 lambda: str([side.last("path") for side in sides]))
    mesh_lab.hang_up(*sides)


@check("where UDP does not reach the relay, a named STUN server gives a direct path; by default none is asked")
def _():
    rule = f"table wall {{ chain c {{ type filter hook forward priority 0; ip daddr {NEAR.address4} ip protocol udp drop; }}; }}"
    expect("nft", lab.run_in(pairs.host("c").routers[0], "nft", rule).returncode, 0)
    caller, callee = (lan_lab.person(host, "--relay", NEAR.address4, lan=None) for host in "cb")
    named = "--stun", "stun:" + FAR.address4
    for options, path in ((), "relay"), ((*named, "--relay-only"), "relay"), (named, "direct"):
        capture = pairs.Destinations(pairs.host("c"))
        sides = call(caller, callee, "--no-search", *options)
        lab.wait_for(lambda: sides[0].is_on(path), 15, lambda: f"{path}: {sides[0].events[-3:]} {sides[0].errors()}")
        mesh_lab.hang_up(*sides)
        expect(f"the server is asked with {options}", FAR.address4 in capture.addresses(), path == "direct")


lab.run_checks()
