#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Attacks between relays, each with an honest relay beside it that must notice nothing.

    client: friend (a configured peer), stranger, 12.0.0.0/8: a flood ==08== relay -- peer: devices
"""
# light
import base64
import json
import os
import pathlib
import threading
import time

import lab
import native
import native_lab
import spoof
from lab import expect

lab.enter()
try:
    from fixtures.relay_calls import JOIN, CallingPeer, accept, new_handle
    from fixtures.relay_peer import PING
except ImportError as missing:
    lab.skip(f"python3-cryptography is not installed: {missing}")
KEY = base64.b64decode(lab.status()["registration"]["relay_key"])
RELAY = (lab.RELAY4, 3478)
FRIEND = os.urandom(32)
BUDGET = 20000  # bytes a second of a relay that the configuration does not name


class Relay(CallingPeer):
    """Remembers what it has sent."""

    def __init__(self, address, key=None):
        super().__init__(lab.udp("client", address), RELAY, key, KEY)
        self.sent = []

    def send(self, data):
        self.sent.append(data)
        super().send(data)

    def up(self):
        self.dial()
        self.take_control(PING)
        return self


def service(name):
    return json.loads(lab.relayctl("-j", "stats").stdout).get("services", {}).get("mesh_" + name, 0)


def drops(*names):
    seen = native_lab.counted("drops")
    return sum(seen.get(name, 0) for name in names)


def configure():
    """Nothing listens where the friend is said to be: it dials."""
    path, key = pathlib.Path(lab.LAB_CONFIG), base64.b64encode(Relay(lab.CLIENT4, FRIEND).static.public).decode()
    path.write_text(path.read_text() + f"[federation]\nmode = open\npeer = {key} {lab.CLIENT4}:9\ntrunk-bytes = {BUDGET}\n")
    expect("reload", lab.relayctl("reload").returncode, 0)


def arrives(friend, device, payload):
    """What the friend sends now; all that was sent before has been looked at then."""
    friend.send_to(device.address, payload)
    expect(payload.decode(), native_lab.arrived(device, payload) is not None, True)


@lab.check("a far relay floods an address, and nobody else pays for it")
def test_attack_far_relay_floods():
    friend, stranger, device = Relay(lab.CLIENT4, FRIEND).up(), Relay(lab.CLIENT4B).up(), native_lab.registered("peer")
    before, begin, letter, sent = drops("trunk_budget"), time.monotonic(), bytes(1000), 0

    def flood(count):
        nonlocal sent
        sent += count
        for _ in range(count):
            stranger.send_to(device.address, letter)

    flood(200)
    arrives(friend, device, b"a friend's message meanwhile")

    def one_more():
        """A new trunk has earned too little for one letter while the first 200 arrived."""
        flood(1)
        return native_lab.arrived(device, letter, 0.01)

    lab.wait_for(one_more, 5, "the stranger's budget to grow")
    arrives(friend, device, b"another message")
    got, afforded = 1 + native_lab.take(device, letter), BUDGET * (1 + time.monotonic() - begin) / len(letter)
    expect(f"{got} messages, of {afforded:.0f} afforded", got <= afforded, True)
    expect("all others", drops("trunk_budget") - before, sent - got)
    before, begin = service("calls_above_rate"), time.monotonic()
    for _ in range(200):
        stranger.ring(device.address)
    friend.ring(device.address, b"a friend's call")
    call = device.receive(lambda message: message.get("sealed") == b"a friend's call")
    expect("a friend's call meanwhile", call is not None, True)
    rang = sum(message.kind == native.INVITE for message in device.inbox)
    seconds = 2 + int(time.monotonic() - begin)  # of the relay's clock, begun ones included
    expect(f"{rang} calls in at most {seconds} seconds", 0 < rang <= 50 * seconds, True)
    expect("all others", service("calls_above_rate") - before, 200 - rang)
    print(f"{got} of {sent} messages and {rang} of 200 calls have passed")


@lab.check("a far relay uses the handles of another relay, and nothing gets through")
def test_attack_far_relay():
    friend, stranger, device = Relay(lab.CLIENT4, FRIEND).up(), Relay(lab.CLIENT4B).up(), native_lab.registered("peer")
    open_id, own, false = friend.ring(device.address), new_handle(), new_handle()
    opened = accept(device)
    handle = friend.answered(open_id)
    stranger.say(JOIN, open_id + handle + false)  # before the right one
    friend.say(JOIN, open_id + handle + own)
    its = opened()
    before = drops("handle_source", "handle_unknown")
    stranger.send(stranger.seal(handle + b"by a stranger".ljust(100)))
    stranger.say(native.KEEPALIVE, bytes(12) + handle + bytes(16))
    stranger.say(native.CLOSE, handle + bytes(20))
    stranger.say(native.CLOSED, handle + b"\x01" + bytes(19))
    friend.send(friend.seal(handle + b"by the friend"))
    expect("what the device hears", device.receive().payload, b"by the friend")
    expect("dropped", drops("handle_source", "handle_unknown") - before, 4)
    device.send(its, b"for the friend")
    expect("the friend hears the device", friend.hears(own + b"for the friend"), True)
    expect("the stranger hears it", stranger.hears(false + b"for the friend", 0.1), False)


def onion(name):
    return json.loads(lab.relayctl("-j", "stats").stdout).get("services", {}).get("onion_" + name, 0)


def ask_for_circuit(relay):
    """The question has its right length, and nothing inside: the relay has to compute before it sees that."""
    transaction, handle = os.urandom(8), bytes.fromhex("0600000180000001")
    for piece in range(2):
        relay.send(relay.seal(bytes([4, 1, 141, 0]) + transaction + handle + bytes([0, piece << 4 | 2, 0, 0]) + os.urandom(818)))


@lab.check("a relay asks for circuits by the hundred: few are computed, and calls and a peer notice nothing")
def test_attack_circuit_flood():
    friend, stranger, device = Relay(lab.CLIENT4, FRIEND).up(), Relay(lab.CLIENT4B).up(), native_lab.registered("peer")
    open_id, own = friend.ring(device.address), new_handle()
    opened = accept(device)
    handle = friend.answered(open_id)
    friend.say(JOIN, open_id + handle + own)
    opened()
    computed, begin = onion("not_opened"), time.monotonic()
    for number in range(200):
        ask_for_circuit(stranger)
        if number % 10 == 0:
            friend.send(friend.seal(handle + b"frame %d" % number))
            expect("a live call meanwhile", device.receive().payload, b"frame %d" % number)
    lab.wait_for(lambda: onion("refused_busy") > 0, 5, "the relay to refuse")
    its, most = onion("not_opened") - computed, 20 * (2 + time.monotonic() - begin)
    expect(f"{its} of 200 are computed, of {most:.0f} afforded", 0 < its <= most, True)
    ask_for_circuit(friend)
    lab.wait_for(lambda: onion("not_opened") - computed == its + 1, 5, "the peer's question to be computed")


@lab.check("handshakes and frames sent again deliver nothing twice, also after restarts of either process")
def test_attack_mesh_replay():
    friend, device = Relay(lab.CLIENT4, FRIEND).up(), native_lab.registered("peer")
    for number in range(5):
        arrives(friend, device, b"message %d" % number)
    recorded = list(friend.sent)
    frames = sum(data[:2] == b"\x08\0" for data in recorded)

    def again(through, what):
        """All of it once more; then something new by the trunk that is there."""
        for data in recorded:
            friend.sock.sendto(data, friend.place)
        arrives(through, device, what)
        expect("delivered again", [message.payload for message in device.inbox if "payload" in message], [])

    before = drops("trunk_replay")
    again(friend, b"after a replay")
    expect("frames dropped", drops("trunk_replay") - before, frames)

    lab.shell("lab_controlplane_stop KILL; lab_controlplane_start")
    lab.wait_for(lambda: lab.relayctl("status").returncode == 0, 20, "the control plane")
    lab.wait_for(lambda: "direct" in lab.relayctl("peers").stdout, 5, "the trunk to be taken over")
    again(friend, b"after a replay to a new control plane")
    expect("frames dropped", drops("trunk_replay") - before, 2 * frames)
    # It has answered the first message anew, so the recorded last one proves nothing.
    lab.wait_for(lambda: service("not_opened") == 1, 5, "the old handshake to fail")
    expect("proven", service("proven"), 0)

    lab.shell("lab_stop dataplane KILL; rm -f $LAB_DIR/run/dataplane.sock; lab_dataplane_start")
    lab.wait_for(lambda: lab.relayctl("status").returncode == 0, 20, "the dataplane")
    lab.wait_for(lambda: native_lab.kind_of(device.register()) == "REGISTERED", 10, "the lease")
    after = Relay(lab.CLIENT4, FRIEND).up()
    again(after, b"after a replay to a new dataplane")
    expect("dropped", (drops("trunk_cookie") > 0, drops("trunk_unknown")), (True, frames))


class Flood(threading.Thread):
    """Handshakes from forged sources, 6,000 datagrams at most, until it is stopped."""

    def __init__(self):
        super().__init__(daemon=True)
        self.spoofer, self.done, self.parts = spoof.Spoofer(), threading.Event(), 0
        forger = Relay(lab.CLIENT4)
        forger.remote_cookie = os.urandom(12)
        self.kinds = forger.hello(), forger.parts(1, os.urandom(1700))[0]
        self.start()

    def run(self):
        for number in range(3000):
            source = f"12.{number >> 8}.{number & 255}.1", 3478
            for data in self.kinds:
                self.spoofer.send(source, RELAY, data)
            self.parts += 1
            if self.done.wait(0.001):
                break


@lab.check("floods of handshakes cost a hash if forged, and else their own share: a peer gets its trunk")
def test_attack_trunk_flood():
    for where, route in ("relay", f"12.0.0.0/8 via {lab.CLIENT4}"), ("client", "local 12.0.0.0/8 dev lo"):
        expect(route, lab.run_in(where, "ip", "route", "add", *route.split()).returncode, 0)
    lab.wait_for(lambda: Relay("12.0.0.1").ask(), 5, "the route")
    before, punts = drops("trunk_cookie"), native_lab.counted()["trunk_punts"]
    flood = Flood()
    lab.wait_for(lambda: flood.parts > 500, 10, "the flood")
    expect("what the control plane has heard of it", native_lab.counted()["trunk_punts"] - punts, 0)
    Relay(lab.CLIENT4, FRIEND).up()
    flood.done.set()
    flood.join()
    lab.wait_for(lambda: drops("trunk_cookie") - before == flood.parts, 5,
                 lambda: f"{flood.parts} parts to be dropped, not {drops('trunk_cookie') - before}")

    # With addresses of their own, in a hundred networks.
    liars, before = [Relay(f"12.1.{number}.1") for number in range(100)], service("slots_full")
    for liar in liars:
        liar.ask()
    for liar in liars:
        liar.send(liar.parts(1, os.urandom(1700))[0])
    Relay(lab.CLIENT4, FRIEND).up()
    lab.wait_for(lambda: service("slots_full") - before >= 50, 5, "the strangers' share to be full")


configure()
lab.run_checks()
