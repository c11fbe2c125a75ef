#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Two of GStreamer's webrtcbin that may only use relayed candidates exchange messages through the relay, by UDP and by TCP.

    webrtcbin == TURN ==> [ relayed <-> relayed ] <== TURN == webrtcbin
      client                    relay                       client

GStreamer cannot reach a TURN server by TLS. webrtcbin takes turns:, but its ICE agent, libnice, has no TLS. It only has
imitations of it for the old protocols of Google and Microsoft. For turns: it sends the same open requests as for TCP,
which the last check shows.
"""
# light
import re
import socket
import struct

import lab
from lab import check, expect

lab.enter(front_lines="enabled = yes")

from fixtures.gstreamer_call import Peer  # noqa: E402

MESSAGES = 50


def url(port=3478, scheme="turn", address=None, more=""):
    return f"{scheme}://{lab.LAB_USER}:{lab.LAB_PASSWORD}@{address or lab.RELAY4}:{port}{more}"


def allocations():
    """How many allocations clients have got by TCP, and by TLS."""
    counters = lab.relayctl("stats").stdout
    return [int(match[1].replace(",", "")) if (match := re.search(rf"front_{way}_allocations +([\d,]+)", counters)) else 0
            for way in ("tcp", "tls")]


def talk(server):
    """Messages there and back."""
    with lab.namespace("client"):
        one, other = Peer(server), Peer(server)
    try:
        one.call(other)
        lab.wait_for(lambda: one.is_open() and other.is_open(), 20, "the channel")
        for number in range(MESSAGES):
            for sender, receiver in (one, other), (other, one):
                sender.channel.emit("send-string", f"message {number}")
                expect("message", receiver.received.get(timeout=5), f"message {number}")
        for peer in one, other:
            expect("kinds", sorted({re.search(r" typ (\w+)", candidate)[1] for candidate in peer.candidates}), ["relay"])
    finally:
        for peer in one, other:
            peer.close()


@check("messages both ways by UDP")
def _():
    talk(url(more="?transport=udp"))


@check("messages both ways by TCP")
def _():
    if lab.coturn():
        return
    expect("allocations by TCP and TLS before", allocations(), [0, 0])
    talk(url(more="?transport=tcp"))
    lab.wait_for(lambda: allocations()[0] >= 2, 5, "the front to tell of two allocations by TCP")
    expect("allocations by TLS", allocations()[1], 0)


@check("for turns: it sends an open Allocate request instead of TLS")
def _():
    with lab.namespace("client"):
        listening = socket.create_server((lab.CLIENT4, 0))
        listening.settimeout(10)
        peer = Peer(url(listening.getsockname()[1], "turns", lab.CLIENT4))
    peer.other = peer
    try:
        peer.use(peer.webrtc.emit("create-data-channel", "words", None))
        peer.describe("offer")
        came, _ = listening.accept()
        came.settimeout(10)
        allocate, magic_cookie = 0x0003, 0x2112A442
        kind, _, cookie = struct.unpack("!HHI", came.recv(8, socket.MSG_WAITALL))
        expect("what came", (kind, cookie), (allocate, magic_cookie))
        came.close()
    finally:
        peer.close()
        listening.close()


lab.run_checks()
