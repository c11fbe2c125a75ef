#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# needs: build/tests/memory_peer
"""Texts by address under the key of a thread, the ids of messages, and a client without files.

    alice, carol (client) 11.0.0.2 == 11.0.0.1 relay == bob (peer)
"""
import json
import pathlib

import calls
import lab
import spoof
from lab import check, expect

lab.enter(front_lines="enabled = yes", services_lines="enabled = yes")
calls.begin()
HOME = pathlib.Path(calls.path(""))
PEER = pathlib.Path(__file__).resolve().parents[3] / "build/tests/memory_peer"
INVITE = bytes([4, 1, 11])
for name in "files", "empty":
    (HOME / name).mkdir()
(HOME / "small").write_bytes(bytes(1000))
(HOME / "large").write_bytes(bytes(1 << 20))


def run(who, *arguments):
    started = calls.Run(who, *arguments)
    assert started.wait(60) == 0, f"{arguments}: {started.events} {started.errors()}"
    return started.events[0]


def listen():
    listening = calls.Run("bob", "listen", "--dir", HOME / "files")
    listening.event("registered")
    return listening


def stop(listening):
    """Returns the texts and files that have come."""
    listening.interrupt()
    expect("exit of listen", listening.wait(10), 0)
    return [event for event in listening.events if event["event"] in ("text", "file")]


def by_address(who, text, *options):
    """Returns the transport that the text has taken."""
    said = run(who, "send", calls.CARDS["bob"], "--by-address", "--text", text, *options)
    return "X25519" if not said["post_quantum"] else "session" if said["confirmed"] else "thread"


def refuses(listening, words):
    lab.wait_for(lambda: words in listening.errors(), 20, words)


run("alice", "contacts", "add", "bob", calls.CARDS["bob"])
run("bob", "contacts", "add", "alice", calls.CARDS["alice"])


@check("after one session, a datagram is post-quantum and proves the identity")
def _():
    for who in "alice", "carol":
        listening = listen()
        expect("transports", [by_address(who, "a"), by_address(who, "b", "--post-quantum"), by_address(who, "c" * 987),
                              by_address(who, "d" * 988)], ["X25519", "session", "thread", "session"])
        key = run(who, "id")["identity_key"]
        expect("texts", [(came["text"], came.get("identity_key")) for came in stop(listening)],
               [("a", None), ("b", key), ("c" * 987, key), ("d" * 988, key)])


@check("both ends report the same id on each transport")
def _():
    run("bob", "mail")
    listening = listen()
    for kind, ways in (("text", [("--text", "x", way) for way in ("--now", "--by-address", "--later")]),
                       ("file", [(HOME / "small", "--now"), (HOME / "large", "--now"), (HOME / "small", "--later")])):
        for number, way in enumerate(ways, 1):
            sent = run("alice", "send", "bob", *way)
            expect(str(way), listening.event(kind, number)["id"], sent["id"])
    expect("different ids", len({came["id"] for came in stop(listening)}), 6)


@check("the receiver refuses X25519 from a contact that has used the hybrid handshake")
def _():
    listening = listen()
    run("alice", "contacts", "accept", "bob", calls.CARDS["bob"])
    expect("transport", by_address("alice", "old"), "X25519")
    refuses(listening, "because it is not post-quantum")
    expect("texts", stop(listening), [])


@check("a lost key is reported, and the sender uses no key that the receiver could not store")
def _():
    listening = listen()
    run("alice", "send", "bob", "--now", "--text", "first")
    (HOME / "bob.id.threads").unlink()
    (HOME / "bob.id.threads").mkdir()
    expect("transport", by_address("alice", "lost"), "thread")
    refuses(listening, "short text from alice is missing")
    run("alice", "send", "bob", "--now", "--text", "second")
    expect("transport", by_address("alice", "third"), "session")
    expect("texts", [came["text"] for came in stop(listening)], ["first", "second", "third"])
    (HOME / "bob.id.threads").rmdir()


@check("a client with its records in memory makes no file, and its repeats on other transports are dropped")
def _():
    listening = listen()
    before = len(list((HOME / "files").iterdir()))
    done = lab.run_in("client", "env", "-C", HOME / "empty", f"HOME={HOME}/empty", "XDG_CONFIG_HOME=", PEER, lab.RELAY4,
                      calls.CARDS["bob"], HOME / "bob.id", HOME / "large", HOME / "small")
    expect(f"exit: {done.stderr}", done.returncode, 0)
    expect("the first datagram", json.loads(done.stdout.splitlines()[1])["post_quantum"], True)
    listening.event("text", 2)
    expect("came", [(came.get("text"), came["name"]) for came in stop(listening)],
           [("once", "memory"), (None, "memory"), ("last", "memory")])
    expect("left at the relay", run("bob", "mail", "--dir", HOME / "files"), {"event": "end of output"})
    expect("new files", len(list((HOME / "files").iterdir())) - before, 1)
    expect("files of the client", list((HOME / "empty").iterdir()), [])


@check("after a contact's letter, a file's name and a text leave only with ML-KEM, and the contact may still send without")
def _():
    for who, other in ("bob", "carol"), ("carol", "bob"):
        run(who, "contacts", "add", other, calls.CARDS[other])
        run(who, "contacts", "accept", other, calls.CARDS[other])
    run("carol", "mail")
    run("bob", "send", "carol", "--later", "--text", "a letter")
    expect("letter", run("carol", "mail")["text"], "a letter")
    listening = calls.Run("carol", "listen")
    listening.event("registered")
    said = run("bob", "send", "carol", "--by-address", "--text", "as before")
    expect("bob's text", [said["post_quantum"], listening.event("text")["text"]], [False, "as before"])
    stop(listening)
    sizes = []
    listening = listen()
    for name in "n", "n" * 200:
        (HOME / name).write_bytes(b"x")
        marks = (HOME / "carol.id.contacts.marks").read_bytes()
        arrivals = spoof.Arrivals("peer", "p0")
        run("carol", "send", "bob", "--now", HOME / name)
        sizes.append({len(one["data"]) for address in (lab.PEER4, lab.PEER6) for one in arrivals.take(address)
                      if one["data"][:3] == INVITE})
        (HOME / "carol.id.contacts.marks").write_bytes(marks)  # forgets the handshake
    assert sizes[0] and sizes[0] == sizes[1], f"the sizes of the invitations show the names: {sizes}"
    (HOME / "carol.id.threads").unlink()
    expect("carol's text", by_address("carol", "hello"), "session")
    stop(listening)


lab.run_checks()
