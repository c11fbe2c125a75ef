#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""A refused identity ends `relaycall send`. Carol has Bob's delivery key, and an identity key of her own.

    alice, carol (client) 11.0.0.2 == 11.0.0.1 relay
"""
import pathlib
import re

import calls
import lab
from lab import check, expect

lab.enter(front_lines="enabled = yes", services_lines="enabled = yes")
calls.begin()
SMALL, LARGE, BOB, CAROL = (pathlib.Path(calls.path(name)) for name in ("small", "large", "bob.id", "carol.id"))
SMALL.write_bytes(bytes(1000))
LARGE.write_bytes(bytes(1 << 20))
SEED = re.compile(r"(?m)^identity-seed = .*")
CAROL.write_text(SEED.sub(SEED.search(CAROL.read_text())[0], BOB.read_text()))


def run(who, *arguments, code=0):
    started = calls.Run(who, *arguments)
    assert started.wait(60) == code, f"{arguments}: {started.events} {started.errors()}"
    return started.events[0]


def listen(who, *options):
    folder = pathlib.Path(calls.path(who + "-files"))
    folder.mkdir(exist_ok=True)
    listening = calls.Run(who, "listen", "--dir", folder, *options)
    listening.event("registered")
    return listening, folder


def stop(listening):
    """Returns the texts and files that have come."""
    listening.interrupt()
    expect("exit of listen", listening.wait(10), 0)
    return [event for event in listening.events if event["event"] in ("text", "file")]


run("alice", "contacts", "add", "bob", calls.CARDS["bob"])


@check("a receiver with another identity gets no file, no text and no letter")
def _():
    run("carol", "mail")
    listening, folder = listen("carol")
    for what in [LARGE], [SMALL], ["--text", "for Bob"]:
        expect(f"result of {what}", run("alice", "send", "bob", *what, "--timeout", 30, code=4)["result"], "forged")
    expect("came", (stop(listening), list(folder.iterdir())), ([], []))
    said = run("alice", "send", "bob", "--text", "for Bob", code=4)["message"]
    assert "not the contact's" in said, said


@check("nothing of a sender with another identity arrives, until that sender is a stranger")
def _():
    listening, _ = listen("alice")
    for what in [LARGE], [SMALL], ["--text", "as Bob"]:
        expect(str(what), run("carol", "send", calls.CARDS["alice"], *what, "--timeout", 30, code=4)["result"], "declined")
    assert "a message was refused" in listening.errors(), listening.errors()
    run("alice", "contacts", "remove", "bob")
    expect("post-quantum", run("carol", "send", calls.CARDS["alice"], SMALL, "--now")["post_quantum"], True)
    carol = run("carol", "id")
    expect("files", [(came.get("name"), came["identity_key"], came["from"], came["post_quantum"]) for came in stop(listening)],
           [(None, carol["identity_key"], carol["delivery_key"], True)])


@check("--known, a block and --post-quantum hold for sessions and for datagrams")
def _():
    def send(text, code, hybrid=False):
        expect("hybrid", run("alice", "send", calls.CARDS["bob"], "--by-address", "--text", "datagram")["post_quantum"], hybrid)
        run("alice", "send", calls.CARDS["bob"], "--now", "--text", text, code=code)

    listening, _ = listen("bob", "--known")
    send("stranger", 4)
    run("bob", "contacts", "add", "alice", calls.CARDS["alice"])
    send("contact", 0)
    run("bob", "contacts", "block", "alice")
    send("blocked", 4, hybrid=True)
    expect("texts", [(came["text"], came["post_quantum"]) for came in stop(listening)], [("datagram", False), ("contact", True)])
    run("bob", "contacts", "unblock", "alice")
    listening, _ = listen("bob", "--post-quantum")
    run("carol", "send", calls.CARDS["bob"], "--by-address", "--text", "X25519")
    send("hybrid", 0, hybrid=True)
    expect("texts", [came["text"] for came in stop(listening)], ["datagram", "hybrid"])


@check("send says that a text may have arrived if its result is lost")
def _():
    listening, _ = listen("bob")
    # Data of a call begins with the byte 6, and only a result has this length.
    expect("nft", lab.run_in("peer", "nft", "add table inet lose; add chain inet lose out { type filter hook output "
                             "priority 0; }; add rule inet lose out udp length 68 @th,64,8 6 drop").returncode, 0)
    sending = calls.Run("alice", "send", calls.CARDS["bob"], "--now", "--text", "once")
    listening.event("text")
    stop(listening)
    expect("send", (sending.wait(70), sending.events[0].get("may_have_arrived")), (4, True))


lab.run_checks()
