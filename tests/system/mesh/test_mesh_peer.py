#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""A relay written from the protocol's page has a trunk with this one, and what an attacker sends between relays does nothing.

    client: relay_peer.py ==08== relay --05 81-- peer: a device of the native protocol
"""
# light
# sanitizers
import base64
import json
import os
import pathlib
import struct

import lab
import native
import native_lab
from lab import expect
from native_lab import registered

lab.enter()
try:
    from fixtures import relay_peer
    from fixtures import relay_record
    from fixtures.relay_peer import Peer, Silence
except ImportError as missing:
    lab.skip(f"python3-cryptography is not installed: {missing}")
CONFIG = pathlib.Path(os.environ["LAB_DIR"], "blindrelay.conf")
WRITTEN = CONFIG.read_text()
KEY = base64.b64decode(lab.status()["registration"]["relay_key"])
RELAY = (os.environ["RELAY4"], 3478)
OWN = os.urandom(32)


def configure(*lines):
    CONFIG.write_text(WRITTEN + "\n".join(["[federation]", *lines, ""]))
    expect("reload", lab.relayctl("reload").returncode, 0)


def peer_line(peer, address=""):
    return f"peer = {base64.b64encode(peer.static.public).decode()} {address}"


def make(key=None):
    return Peer(lab.udp("client", os.environ["CLIENT4"]), RELAY, key, KEY)


def peers():
    return {one["id"]: one for one in json.loads(lab.relayctl("-j", "peers").stdout)}


def shown(peer):
    return peers().get(peer.static.public[:16].hex(), {"way": "none"})


def silent(peer, seconds=0.3):
    """Nothing comes, although the relay answers others."""
    native_lab.device().solicit()
    try:
        return peer.receive(lambda data: True, seconds).hex()
    except Silence:
        return None


@lab.check("without [federation] no relay is answered")
def _():
    peer = make()
    peer.send(peer.hello())
    expect("the answer to HELLO", silent(peer), None)


@lab.check("another implementation dials, and its data is delivered")
def _():
    peer, device = make(OWN), registered("peer")
    configure("mode = closed", peer_line(peer))
    peer.dial()
    ping = peer.take_control(relay_peer.PING)
    expect("PING", (len(ping), ping[20:]), (40, bytes(20)))
    expect("relayctl peers", shown(peer)["way"], "direct")
    peer.send(peer.seal(peer.control(relay_peer.PING, struct.pack(">Q", 7) + bytes(20))))
    pong = peer.take_control(relay_peer.PONG)
    expect("the time of PONG", pong[12:20], struct.pack(">Q", 7))
    data = bytes([native.BY_ADDRESS, 2, 7, 0]) + device.address + b"by another relay"
    frame = peer.seal(data, sequence_space=3)
    peer.send(frame)
    got = device.receive(lambda message: message.get("address") == device.address)
    expect("delivered", got["payload"], b"by another relay")
    peer.send(frame)
    lab.wait_for(lambda: native_lab.counted("drops").get("trunk_replay", 0) == 1, 5, "the copy to be dropped")


@lab.check("another implementation is dialled")
def _():
    peer = make()
    host, port = peer.sock.getsockname()
    configure("mode = closed", peer_line(peer, f"{host}:{port}"))
    expect("the key that it proves", peer.answer(), KEY)
    peer.send(peer.seal(peer.control(relay_peer.PING, bytes(28))))
    peer.take_control(relay_peer.PING)  # it may speak from now on
    lab.wait_for(lambda: shown(peer)["way"] == "direct", 5, "the trunk")


@lab.check("who is not admitted is told so, and gets nothing else")
def _():
    friend, stranger = make(), make()
    configure("mode = closed", peer_line(friend))
    stranger.dial()
    expect("BYE", stranger.take_control(relay_peer.BYE)[12:], bytes([1, 0, 0, 0]))
    expect("relayctl peers", shown(stranger)["way"], "none")

    def unanswered():
        stranger.inbox.clear()
        stranger.send(stranger.seal(stranger.control(relay_peer.PING, bytes(28))))
        return silent(stranger) is None
    lab.wait_for(unanswered, 2, "the trunk that carried BYE to end")


@lab.check("in an open site it gets a trunk, unless it is refused")
def _():
    stranger = make()
    configure("mode = open")
    stranger.dial()
    stranger.take_control(relay_peer.PING)
    expect("kind", shown(stranger)["kind"], "stranger")
    configure("mode = open", peer_line(stranger).replace("peer", "refuse"))
    expect("BYE", stranger.take_control(relay_peer.BYE)[12], 1)


def with_record(where="client", address=None):
    """A peer in that namespace, which tells of itself."""
    secret, sock = os.urandom(32), lab.udp(where, address or os.environ["CLIENT4"])
    peer = Peer(sock, RELAY, secret, KEY)
    peer.record = relay_record.build(relay_record.Signer(secret), [sock.getsockname()])
    return peer


@lab.check("it exchanges records in the handshake, and later")
def _():
    peer, other = with_record(), with_record("peer", os.environ["PEER4"])
    configure("mode = open")
    peer.dial()
    own = relay_record.read(peer.remote_record)
    expect("the relay's record", (own["key"], own["addresses"][0]), (KEY, RELAY))
    peer.take_control(relay_peer.PING)
    expect("relayctl peers", {name: shown(peer)[name] for name in ("kind", "name")}, {"kind": "proven", "name": "python"})
    # What the relay has and the peer lacks.
    transaction = os.urandom(8)
    peer.send(peer.seal(bytes([4, 1, relay_record.SUM, 0]) + transaction + relay_record.sums(transaction, [peer.record])))
    listed = peer.take_control(relay_record.HAVE)
    while listed[12] == 0:  # updates
        listed = peer.take_control(relay_record.HAVE)
    expect("HAVE", (listed[12:16], listed[16:24]), (bytes([1, 0, 0, 1]), KEY[:8]))
    peer.send(peer.seal(peer.control(relay_record.WANT, bytes([0, 1, 0, 0]) + KEY[:8])))
    expect("UPDATE", peer.take_control(relay_record.UPDATE)[12:], peer.remote_record)
    # The record of a third relay gets here by way of this one.
    other.dial()
    expect("an update of another relay", peer.take_control(relay_record.UPDATE)[12:], other.record)
    mesh = json.loads(lab.relayctl("-j", "mesh").stdout)
    # The relay itself is in 11.0.0.0/16, too.
    expect("relayctl mesh", (mesh["records"], mesh["largest_network"]), (2, 2))


@lab.check("nothing is answered without a cookie, and no answer is longer than its question")
def _():
    peer = make()
    configure("mode = open")
    peer.remote_cookie = os.urandom(12)
    for part in peer.parts(1, os.urandom(1700)):
        peer.send(part)
    expect("the answer to PARTs with a false cookie", silent(peer), None)
    peer.send(peer.hello(os.urandom(16)))
    expect("the answer to HELLO for another relay", silent(peer), None)
    expect("COOKIE", (len(peer.hello()), len(peer.ask())), (40, 36))
    for part in peer.parts(1, os.urandom(1700)):
        peer.send(part)
    expect("the answer to a message that does not open", silent(peer), None)


@lab.check("a lowered version is noticed")
def _():
    peer = make()
    answer = peer.ask()
    noise = peer.begin(True, b"\x01\x02", answer[2:4])  # as if HELLO had said 1 to 2
    for part in peer.parts(1, b"\x01\x01" + noise.write(peer.terms(), os.urandom(96))):
        peer.send(part)
    expect("the answer", silent(peer), None)


@lab.check("handshakes that nobody ends keep no peer out")
def _():
    flood, friend = make(), Peer(lab.udp("peer", os.environ["PEER4"]), RELAY, None, KEY)
    configure("mode = open", peer_line(friend))
    flood.ask()
    for _ in range(300):
        flood.session = os.urandom(8)
        flood.send(flood.parts(1, os.urandom(1700))[0])
    lab.wait_for(lambda: "mesh_slots_full" in lab.relayctl("stats").stdout, 5, "the slots of that network to be full")
    friend.dial()
    friend.take_control(relay_peer.PING)
    expect("relayctl peers", shown(friend)["way"], "direct")


lab.run_checks()
