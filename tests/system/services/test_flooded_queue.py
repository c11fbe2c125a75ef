#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# limit: 300
"""Bob has 1,000 contacts and sleeps. His queue holds 8,192 letters, which is the most that the default limits allow.
His contacts still reach him. The flood arrives under higher limits, because its postage would take hours."""
import base64
import json
import os
import time

from fixtures import letter_peer, letters, names, waking
from fixtures.push_provider import Device, Provider
from lab import check, expect, run_checks, wait_for

waking.isolate()
RELAY, SECOND = letters.Relay(), letters.Relay()
PROVIDER = Provider(RELAY.folder, waking.PUBLIC)
CLOCK = {"LD_PRELOAD": waking.FAKETIME, "FAKETIME_DONT_FAKE_MONOTONIC": "1"}
FLOODED = {"code": 4, "said": "mailbox is flooded"}


def relaycall(who, *arguments, **how):
    return waking.relaycall(RELAY, f"{who}/identity", *arguments, **how, **CLOCK)


def restart(lines="", hours_later=0):
    PROVIDER.ahead += 3600 * hours_later
    CLOCK["FAKETIME"] = f"+{PROVIDER.ahead}"
    for relay in RELAY, SECOND:
        for name in list(relay.processes):
            relay.kill(name)
        relay.write_config(lines or PROVIDER.lines + "delay = 0\n")
        relay.start("controlplane").start("services", **CLOCK).client().close()


def flood():
    restart("[letters]\ncount = 4096\nkib = 65536\n")
    address = letter_peer.keys_of(RELAY.folder / "bob/identity")[1].at(int(time.time() + PROVIDER.ahead) // 3600).address
    for network in range(64):
        client = RELAY.client(source=f"127.0.{network}.1")
        for _ in range(2):
            expect("the flood", client.put(*[(address, os.urandom(960)) for _ in range(64)]), [letters.STORED] * 64)
        client.close()
    restart()


def texts(who, *options):
    return [event["text"] for event in relaycall(who, "mail", *options) if "text" in event]


def states(who):
    return [message["state"] for message in relaycall(who, "sent")]


@check("a contact's texts and file arrive, and wake the recipient")
def _():
    phone, plan, kept = Device(PROVIDER, "web"), RELAY.folder / "plan", RELAY.folder / "kept"
    plan.write_bytes(os.urandom(100_000))
    kept.mkdir()
    relaycall("bob", "wake", "on", "-", text=json.dumps(phone.subscription))
    relaycall("bob", "wake", "push", phone.next().payload)
    flood()
    expect("pushes", phone.pushes, [])
    relaycall("alice", "send", "bob", "--later", "--text", "first", **FLOODED)
    wait_for(lambda: phone.pushes, 20, "a push")
    relaycall("alice", "send", "bob", "--later", "--queue", "--text", "second")
    relaycall("alice", "send", "bob", "--later", plan, **FLOODED)
    relaycall("carol", "send", "bob", "--later", "--text", "of a stranger", **FLOODED)
    relaycall("alice", "send", "bob", "--later", "--text", "third", **FLOODED)
    for _ in range(70):  # moves carol's text into a page of the outbox
        relaycall("carol", "send", CARDS["alice"], "--later", "--text", "busy")
    relaycall("carol", "mail")
    restart(hours_later=1)
    expect("texts", texts("bob", "--dir", kept), ["first", "second", "third"])
    assert (kept / "plan").read_bytes() == plan.read_bytes()
    relaycall("alice", "mail")
    expect("alice's messages", states("alice"), ["received"] * 4)


@check("a stranger's text is unsure until its sender has fetched after the flood")
def _():
    expect("before", states("carol").count("unsure"), 1)
    relaycall("carol", "mail")
    expect("after", (states("carol"), texts("bob")), (["stored"] * 71, ["of a stranger"]))


@check("the recipient's second relay takes a text at once, and the recipient shows it once")
def _():
    both = relaycall("bob", "id", "--second-relay", "%s:%d" % SECOND.place)[0]["contact"]
    relaycall("bob", "mail")
    flood()
    for who in "alice", "carol":
        relaycall(who, "contacts", "accept", "bob", both)
        relaycall(who, "send", "bob", "--later", "--text", who)
    expect("texts", texts("bob"), ["alice", "carol"])


with RELAY, SECOND:
    PROVIDER.ahead = 3600 - int(time.time()) % 3600  # a new epoch would begin a new queue
    restart()
    CARDS = {}
    for one in "alice", "bob", "carol":
        (RELAY.folder / one).mkdir(mode=0o700)
        CARDS[one] = relaycall(one, "id", "--relay", "%s:%d" % RELAY.place)[0]["contact"]
    for one, other in ("alice", "bob"), ("bob", "alice"), ("carol", "bob"):
        relaycall(one, "contacts", "add", other, CARDS[other])
    with open(RELAY.folder / "bob/contacts", "a", encoding="ascii") as book:
        for number in range(999):
            book.write(f"c{number} = blindrelay:{base64.urlsafe_b64encode(names.card_of(letters.owner())).decode().strip('=')}\n")
    expect("bob's contacts", len(relaycall("bob", "contacts")), 1000)
    run_checks()
