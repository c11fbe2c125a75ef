#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Hidden texts in a mesh of four relays that share a network. A box needs all four, whatever the client's random draws bring.

cover_lab.py has the topology. A rule on the client's host takes the chance out of its RECORDS requests.
"""
# light
import contextlib

import calls
import lab
from fixtures import cover_lab
from fixtures.cover_lab import listen, send, stop
from lab import expect

cover_lab.begin(delay_ms=5)
POINT = 8 * (8 + 24)  # bits from the start of the UDP header
ONE_DRAW, ONLY_THE_OWN_RECORD = 1 << 63, 0


@contextlib.contextmanager
def seeds(who, seed):
    """Gives all draws of that person one seed."""
    rules = ("add table ip draws; add chain ip draws out { type filter hook output priority 0; };"
             f"add rule ip draws out udp dport 3478 @th,64,24 0x040113 @th,{POINT},64 0 @th,{POINT + 64},8 >= 0x80 "
             f"@th,{POINT + 64},64 set {seed:#x} udp checksum set 0 counter")
    expect("nft", lab.run_in(who, "nft", rules).stderr, "")
    try:
        yield
        assert "packets 0 " not in lab.run_in(who, "nft", "list table ip draws").stdout, "the rule has changed no draw"
    finally:
        lab.run_in(who, "nft", "delete table ip draws")


def deliver(text, *options):
    """Sends a text to `listen --once`, and returns the sender's result."""
    listening = calls.Run("b", "listen", "--once")
    listening.event("registered")
    result, _notices = send("a", "b", "--hidden", "--text", text, *options)
    expect("exit of listen", listening.wait(20), 0)
    expect("the texts", [event["text"] for event in listening.events if "text" in event], [text])
    return result


@lab.check("a receipt returns by a box if all draws of the recipient are the same")
def _():
    deliver("makes the thread")
    with seeds("b", ONE_DRAW):
        expect("relays of a box", len(deliver("hello")["relays"]), 4)


@lab.check("if the recipient finds no path for a receipt, listen --once stays for the sender's circuit")
def _():
    with seeds("b", ONLY_THE_OWN_RECORD):
        expect("relays of a circuit", len(deliver("no path", "--timeout", 8)["relays"]), 3)


@lab.check("a text is covered if all draws of the sender's listener are the same")
def _():
    with seeds("a", ONE_DRAW):
        covering = listen("a", 25)
        expect("covered", deliver("covered").get("covered"), True)
        stop(covering)


lab.run_checks()
