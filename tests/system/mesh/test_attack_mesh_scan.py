#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""A relay that names places of others aims next to nothing at them: neither by MEET, nor by records.

    client: anchor ==08== relay -> peer: victims        inside the anchor's trunk: a far relay that names them

Anchor and far relay are relay_peer.py's, written from the protocol's page.
"""
# light
# sanitizers
import base64
import ipaddress
import os
import pathlib
import struct
import time

import lab
import native
import native_lab
from lab import expect

lab.enter()
try:
    from fixtures import relay_peer
    from fixtures import relay_record
except ImportError as missing:
    lab.skip(f"python3-cryptography is not installed: {missing}")
CONFIG = pathlib.Path(os.environ["LAB_DIR"], "blindrelay.conf")
CONFIG.write_text(CONFIG.read_text() + "[federation]\nmode = open\n")
expect("reload", lab.relayctl("reload").returncode, 0)
KEY = base64.b64decode(lab.status()["registration"]["relay_key"])
TRANSIT, RESERVE, RESERVED, MEET = 4, 138, 139, 140
VICTIMS = [lab.udp("peer", f"11.0.3.{number}", 53) for number in range(1, 5)]


class Tunnel:
    """The trunk of an anchor as another relay's socket."""

    def __init__(self, anchor, own):
        self.anchor, self.own = anchor, own

    def setblocking(self, blocking):
        pass

    def sendto(self, data, place):
        told = data[1] != relay_peer.FRAME
        self.anchor.send(self.anchor.seal(bytes([8, TRANSIT, 3, told]) + KEY[:16] + (self.own if told else b"") + data))

    def recvfrom(self, size):
        inside = self.anchor.open(self.anchor.sock.recvfrom(size)[0])
        if inside is None or inside[:2] != bytes([8, TRANSIT]):
            raise BlockingIOError
        if inside[4:20] != self.own:
            raise AssertionError("TRANSIT is for somebody else")
        if inside[3] and inside[20:36] != KEY[:16]:
            raise AssertionError("TRANSIT does not name its sender")
        return inside[36 if inside[3] else 20:], None


def anchor():
    made = relay_peer.Peer(lab.udp("client", os.environ["CLIENT4"]), (os.environ["RELAY4"], 3478), None, KEY)
    made.dial()
    made.take_control(relay_peer.PING)
    return made


def recorded_anchor():
    """Of a relay that has a record, which says where it is. One that has just begun makes it within a second or two."""
    for _ in range(8):  # it has 16 trunks for one network
        made = anchor()
        if made.remote_record:
            return made
        time.sleep(1)
    raise AssertionError("the relay has no record")


def far_relay(by):
    made = relay_peer.Peer(Tunnel(by, b""), (os.environ["RELAY4"], 3478), None, KEY)
    made.sock.own, made.cookie, made.first_part = made.static.public[:16], bytes(12), 1128
    made.dial()
    made.take_control(relay_peer.PING)
    return made


def places(sockets):
    named = [sock.getsockname() for sock in sockets]
    return b"".join(struct.pack(">BH", 4, port) + ipaddress.ip_address(address).packed + bytes(12) for address, port in named)


def meet(relay, named):
    relay.send(relay.seal(relay.control(MEET, struct.pack(">IB7x", 0, len(named) // 19) + named)))


def hit(seconds):
    """Sizes of what reaches the victims in that time."""
    sizes, end = [], time.monotonic() + seconds
    for sock in VICTIMS:
        sock.setblocking(False)
    while time.monotonic() < end:
        for sock in VICTIMS:
            try:
                sizes.append(len(sock.recv(2048)))
            except BlockingIOError:
                time.sleep(0.005)
    return sizes


@lab.check("a relay learns where it is seen, and may reserve a place")
def _():
    one = anchor()
    for lifetime in 0, 3600, 0:
        asked = one.control(RESERVE, struct.pack(">I", lifetime))
        one.send(one.seal(asked))
        answer = one.take_control(RESERVED)
        expect("transaction", answer[4:12], asked[4:12])
        expect("lifetime", struct.unpack(">I", answer[12:16])[0], lifetime)
        expect("size", len(answer), 36)
        port = bytes(a ^ b for a, b in zip(answer[18:20], answer[4:6]))
        expect("port", struct.unpack(">H", port)[0], one.sock.getsockname()[1])


@lab.check("MEET sends six small packets, whatever it names and however often it comes")
def _():
    by = recorded_anchor()
    far = far_relay(by)
    meet(far, places(VICTIMS))
    answer = far.take_control(MEET)
    expect("places of the relay", answer[16] >= 1, True)
    sizes = hit(1.5)
    expect("packets", len(sizes), 6)
    expect("largest", max(sizes) <= 80, True)
    for _ in range(50):
        meet(far, places(VICTIMS))
    expect("packets for 50 more", len(hit(1.5)) <= 6, True)


@lab.check("in a trunk that leads straight to a relay MEET does nothing")
def _():
    meet(anchor(), places(VICTIMS))
    expect("packets", hit(1), [])


@lab.check("a record leads to a few HELLOs, also when clients ask for its relay")
def _():
    teller, signer = anchor(), relay_record.Signer()
    teller.send(teller.seal(teller.control(relay_record.UPDATE, relay_record.build(signer, [VICTIMS[0].getsockname()[:2]]))))
    client = native_lab.device()
    client.solicit()
    for _ in range(100):
        client.send_raw(native.by_address(client.cookie, bytes(32), signer.key[:16] + b"hello", 8, version=2))
    sizes = hit(5)
    expect("packets", 1 <= len(sizes) <= 6, True)
    expect("sizes", sorted(set(sizes)), [40])


lab.run_checks()
