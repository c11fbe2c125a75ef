#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
"""A host that was given one relay finds the other one, which the first one's operator has named, measures both, and goes over
to it when the first is silent.

    host, behind a NAT ==== core ==== relay 1: one, in north; [relays] names
                               \\===== relay 2: two, in south
"""
# light
# needs: build/tests/relaymap_peer
import base64
import json
import os
import pathlib
import re
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
import lab
import pairs

pairs.enter("a=cone", delay=5, relays=2)
import native
from lab import check, expect
from peer_program import Program

FIRST, SECOND = pairs.relay(1), pairs.relay(2)
PLACES = [[SECOND.address4, 3478], [SECOND.address6, 3478]]
OWN, TOLD = 1, 3


def key_of(relay):
    return json.loads(relay.ctl("-j", "status").stdout)["registration"]["relay_key"]


def configure(relay, name, region, lines=""):
    """As an operator does it, while the relay runs."""
    path = relay.directory / "blindrelay.conf"
    text = re.sub("^name = .*$", f"name = {name}\nregion = {region}", path.read_text(), flags=re.M)
    new = path.with_suffix(".new")
    new.touch(mode=0o600)
    new.write_text(text + lines)
    os.replace(new, path)
    done = relay.ctl("reload")
    expect(f"reload ({done.stdout}{done.stderr})", done.returncode, 0)


configure(SECOND, "two", "south")
configure(FIRST, "one", "north", f"[relays]\nrelay = two south {key_of(SECOND)} {SECOND.address4} {SECOND.address6}\n")


@check("a relay tells of itself and of the other, to who shows a cookie, with no more bytes than it was sent")
def _():
    client = native.Client(pairs.host("a").udp(), (FIRST.address4, 3478))
    wanted = [("one", "north", base64.b64decode(key_of(FIRST)), []),
              ("two", "south", base64.b64decode(key_of(SECOND)), [tuple(place) for place in PLACES])]

    def ask(padding, first=0):
        return client.exchange(lambda number: native.build(native.LIST, number, cookie=client.cookie, first=first, n=padding,
                                                           padding=bytes(padding)))
    answer = ask(300)
    expect("relays", native.relays(answer), wanted)
    expect("total", answer.total, 2)
    for padding in range(12, 200, 8):
        answer = ask(padding)
        expect(f"{len(answer.raw)} bytes for {28 + padding}", len(answer.raw) <= 28 + padding, True)
        told = native.relays(answer)
        expect("those that fit", told, wanted[:len(told)])
    expect("the second alone", native.relays(ask(300, 1)), wanted[1:])
    client.cookie = native.NO_COOKIE
    client.send_raw(native.build(native.LIST, n=300, padding=bytes(300)))
    expect("without a cookie", client.receive().kind, native.CHALLENGE)
    client.close()


@check("status shows where the relay is, and that clients are told of another")
def _():
    status = json.loads(FIRST.ctl("-j", "status").stdout)
    expect("status", (status["name"], status["region"], status["registration"]["relays"]), ("one", "north", 1))


@check("the second relay is found and measured, and the other one is chosen when the chosen one is silent")
def _():
    host = Program("relaymap_peer", "a")
    host.ask("add", "added", source=OWN, addresses=[[FIRST.address4, 3478]])
    # Both are as near; on a busy machine either may have answered that much sooner.
    host.wait("chosen")
    host.wait("settled")
    chosen = [event["name"] for event in host.events if event["event"] == "chosen"][-1]
    shown = {relay["name"]: relay for relay in host.ask("list", "list")["relays"]}
    expect("relays", {name: (relay["region"], relay["source"], relay["answers"]) for name, relay in shown.items()},
           {"one": ("north", OWN, True), "two": ("south", TOLD, True)})
    expect("where the second is", shown["two"]["addresses"], PLACES)
    for relay in shown.values():  # the access wire alone takes 5 ms each way
        expect(f"round trip to {relay['name']} ({relay['rtt']} ms) is one", relay["rtt"] >= 10, True)
    silent, other = (FIRST, "two") if chosen == "one" else (SECOND, "one")
    silent.silence()
    since = host.since()
    host.wish("measure")
    expect("the choice then", host.wait("chosen", since=since, seconds=30)["name"], other)
    silent.hear()
    expect("answers", [relay["name"] for relay in host.ask("list", "list")["relays"] if relay["answers"]], [other])
    host.ask("close", "closed")
    host.close()


lab.run_checks()
