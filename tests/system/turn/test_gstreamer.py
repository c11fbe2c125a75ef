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
import os
import pathlib
import queue
import re
import socket
import struct
import subprocess
import tempfile

import lab
from lab import check, expect

lab.enter(front_lines="enabled = yes")

# Few plugins, and no list of them in the user's home.
PLUGINS = "webrtc", "nice", "dtls", "srtp", "sctp", "rtpmanager", "rtp", "app", "coreelements"
FOLDER = pathlib.Path(tempfile.mkdtemp(dir=os.environ["LAB_DIR"]))
found = subprocess.run(["pkg-config", "--variable=pluginsdir", "gstreamer-1.0"], capture_output=True, text=True, check=False)
INSTALLED = pathlib.Path(found.stdout.strip() or "/usr/lib/x86_64-linux-gnu/gstreamer-1.0")
for plugin in PLUGINS:
    (FOLDER / f"libgst{plugin}.so").symlink_to(INSTALLED / f"libgst{plugin}.so")
os.environ.update(GST_PLUGIN_SYSTEM_PATH=str(FOLDER), GST_REGISTRY=str(FOLDER / "registry"))

try:
    import gi
    for part in "Gst", "GstSdp", "GstWebRTC":
        gi.require_version(part, "1.0")
    from gi.repository import Gst, GstSdp, GstWebRTC  # noqa: F401  (GstSdp: offers and answers hold its messages)
except (ImportError, ValueError) as missing:
    lab.skip(f"GStreamer is not installed: {missing}")

MESSAGES = 50


class Peer:
    """One side of a call. GStreamer's threads are in the namespace of the thread that made it."""

    def __init__(self, server):
        self.candidates, self.received, self.channel, self.other = [], queue.Queue(), None, None
        self.replies = []  # they own the descriptions that were in them
        self.pipeline = Gst.Pipeline.new(None)
        self.webrtc = Gst.ElementFactory.make("webrtcbin")
        assert self.webrtc, "there is no webrtcbin"
        self.webrtc.set_property("ice-transport-policy", GstWebRTC.WebRTCICETransportPolicy.RELAY)
        self.webrtc.set_property("turn-server", server)
        self.webrtc.connect("on-ice-candidate", self.tell)
        self.webrtc.connect("on-data-channel", lambda _, channel: self.use(channel))
        self.pipeline.add(self.webrtc)
        self.pipeline.set_state(Gst.State.PLAYING)

    def tell(self, _, line, candidate):
        if candidate:  # GStreamer 1.26 marks the end with an empty one
            self.candidates.append(candidate)
        self.other.webrtc.emit("add-ice-candidate", line, candidate)

    def use(self, channel):
        channel.connect("on-message-string", lambda _, text: self.received.put(text))
        self.channel = channel

    def ask(self, signal, *arguments):
        promise = Gst.Promise.new()
        self.webrtc.emit(signal, *arguments, promise)
        expect(signal, promise.wait(), Gst.PromiseResult.REPLIED)
        self.replies.append(promise.get_reply())
        return self.replies[-1]

    def describe(self, kind):
        """Makes an offer or an answer, and begins to gather candidates."""
        description = self.ask(f"create-{kind}", None).get_value(kind)
        self.ask("set-local-description", description)
        return description

    def is_open(self):
        return self.channel and self.channel.get_property("ready-state") == GstWebRTC.WebRTCDataChannelState.OPEN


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
    one.other, other.other = other, one
    try:
        one.use(one.webrtc.emit("create-data-channel", "words", None))
        other.ask("set-remote-description", one.describe("offer"))
        one.ask("set-remote-description", other.describe("answer"))
        lab.wait_for(lambda: one.is_open() and other.is_open(), 20, "the channel")
        for number in range(MESSAGES):
            for sender, receiver in (one, other), (other, one):
                sender.channel.emit("send-string", f"message {number}")
                expect("message", receiver.received.get(timeout=5), f"message {number}")
        for peer in one, other:
            expect("kinds", sorted({re.search(r" typ (\w+)", candidate)[1] for candidate in peer.candidates}), ["relay"])
    finally:
        for peer in one, other:
            peer.pipeline.set_state(Gst.State.NULL)


Gst.init(None)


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
        peer.pipeline.set_state(Gst.State.NULL)
        listening.close()


lab.run_checks()
