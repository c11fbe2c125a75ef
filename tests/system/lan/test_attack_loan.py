#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# limit: 240
"""A device lends its uplink to a neighbour, and to no other party or purpose.

    a: the lender ==+== router -- relay -- c: a far contact
    b: no uplink  ==+== e, f: others
"""
import base64
import os
import pathlib
import time

import calls
import lab
import native
import pairs
from fixtures import lan_lab, mesh_lab, people, room_lab
from fixtures.lan_peer import Peer
from lab import check, expect

pairs.enter("a=cone b=@a e=@a f=@a c=cone")
if lab.coturn():
    lab.skip("turnserver knows nothing of the native protocol")
lab.AFTER_CHECK.append(calls.end)
lan_lab.make_island(6, "b")
KEY = mesh_lab.key(pairs.relay())
RELAY = "--relay", pairs.relay().address4, "--relay-key", KEY
SILENCE_S = 0.4


def is_answered(sock, loan, seconds=10):
    sock.sendto(native.build(native.SOLICIT, os.urandom(8)), loan)
    return lab.receive(sock, seconds)[0] is not None


@check("a host without an uplink calls, writes and listens through its neighbour, also after that has restarted")
def _():
    (lender, bob), carol = lan_lab.contacts("a", "b", *RELAY), lan_lab.person("c", *RELAY, lan=None)
    lending = lender.waits("listen", "--lend", until="lending")
    listening = bob.waits("listen", "--borrow", until="registered")
    carol.run("send", bob.card, "--now", "--text", "there")
    expect("text", listening.event("text")["text"], "there")
    far = carol.waits("listen", "--dir", carol.folder, until="registered")
    file = people.file("file", 60_000)
    bob.run("send", carol.card, "--now", "--borrow", file)
    assert pathlib.Path(far.event("file")["path"]).read_bytes() == file.read_bytes(), "the file has changed"
    capture = pairs.Destinations(pairs.host("c"))
    answering = carol.waits("answer", "--auto", "--once", *people.QUIET, until="registered")
    calling = bob.start("call", carol.card, "--borrow", *people.QUIET)
    calling.hears(25)
    assert pairs.host("a").outside4 not in capture.addresses(), "the far contact has learnt the lender's address"
    assert f"{bob.name} borrows" in lending.errors() and f"{lender.name} lends" in calling.errors()
    lending.close()
    lender.waits("lan", "lend", until="lending")
    calling.hears(100)
    mesh_lab.hang_up(calling, answering)
    card = carol.run("room", "new", "work")[0]["card"]
    meeting = [room_lab.join(carol.name, card, "--auto"), room_lab.join(bob.name, card, "--borrow")]
    room_lab.together(meeting)
    room_lab.hear(meeting, 25)
    room_lab.leave(*meeting)


@check("a listener goes on by its own uplink when its lender has left")
def _():
    (lender, bob), carol = lan_lab.contacts("a", "e", *RELAY), lan_lab.person("c", *RELAY, lan=None)
    lending = lender.waits("lan", "lend", until="lending")
    listening = bob.waits("listen", "--borrow", until="registered")
    assert f"{lender.name} lends" in listening.errors(), listening.errors()
    lending.close()
    listening.event("registered", 2, 120)
    assert "check that a contact lends" in listening.errors(), listening.errors()
    carol.run("send", bob.card, "--now", "--text", "there")
    expect("text", listening.event("text")["text"], "there")


@check("only four contacts get a loan, only for the lender's relay, and only their host can use it")
def _():
    lender, stranger, *others = lan_lab.person("a", *RELAY), *(lan_lab.person("e") for _ in range(6))
    for other in others:
        lender.add(other)
    lender.waits("lan", "lend", until="lending")
    peers = [Peer("e", other, lender) for other in others]
    expect("a stranger's loan", Peer("e", stranger, lender).borrow(KEY, SILENCE_S), None)
    expect("a loan for another relay", peers[0].borrow(base64.b64encode(os.urandom(32)), SILENCE_S), None)
    loans = [peer.borrow(KEY) for peer in peers[:4]]
    assert all(is_answered(peer.socket, loan) for peer, loan in zip(peers, loans))
    expect("a fifth loan", peers[4].borrow(KEY, SILENCE_S), None)
    frames = lab.Frames("a", "u0")
    peers[0].socket.sendto(bytes.fromhex("000300002112a442") + os.urandom(12), loans[0])  # Allocate
    is_answered(pairs.host("f").udp(), loans[0], SILENCE_S)
    peers[0].socket.sendto(b"\6last", loans[0])
    expect("the first to pass", frames.next(lambda one: one["destination"] == pairs.relay().address4, 30)["data"], b"\6last")


@check("a loan carries 32 kB/s at most")
def _():
    lender, bob = lan_lab.contacts("a", "e", *RELAY)
    lender.waits("lan", "lend", until="lending")
    peer = Peer("e", bob, lender)
    loan, capture, began = peer.borrow(KEY), pairs.Capture("relay1", "udp[8] = 6"), time.monotonic()
    for _ in range(300):
        peer.socket.sendto(b"\6" * 1000, loan)
        time.sleep(0.002)
    lab.wait_for(lambda: is_answered(peer.socket, loan, seconds=0.2), 10, "the loan")
    passed = len(capture.packets())
    assert 0 < passed <= 32 * (1 + time.monotonic() - began), f"{passed} kB"


@check("a borrower without a lender is told so")
def _():
    _, bob = lan_lab.contacts("a", "b", *RELAY)
    listening = bob.start("answer", "--auto", "--borrow", *people.QUIET)
    lan_lab.person("b", *RELAY[:2]).run("listen", "--borrow", code=2, says="key of your relay")
    lab.wait_for(lambda: "no contact on this network lends" in listening.errors(), 10, listening.errors)


lab.run_checks()
