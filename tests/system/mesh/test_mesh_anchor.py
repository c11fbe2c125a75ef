#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Two relays behind NATs reach each other by way of a public one, and then without it.

    a -- relay 2 -- NAT ==08== core ==08== relay 1 ==08== core ==08== NAT -- relay 3 -- b

Each relay is in the LAN of its client's router. No port is open there.
"""
# light
import base64
import itertools
import subprocess
import threading

import lab
import native
import native_lab
import pairs
from fixtures.mesh_lab import join, key, move_behind, talk, told, wall
from lab import expect

pairs.enter("a=cone b=cone", relays=3)
if lab.coturn():
    lab.skip("turnserver knows nothing of the native protocol")
RELAYS = [pairs.relay(number) for number in (1, 2, 3)]
KEYS = [key(relay) for relay in RELAYS]
HOMES = {"a": RELAYS[1], "b": RELAYS[2]}
FAR = 2


def way(relay, other):
    """How `relay` reaches the other one."""
    wanted = base64.b64decode(KEYS[other.number - 1])[:16].hex()
    return next((one["way"] for one in told(relay, "peers") if one["id"] == wanted), "none")


def ways():
    return [way(RELAYS[1], RELAYS[2]), way(RELAYS[2], RELAYS[1])]


def client(who):
    return native.Client(pairs.host(who).udp(), (HOMES[who].address4, 3478))


def send(sender, receiver, payload):
    home = base64.b64decode(KEYS[2])[:16]
    sender.send_raw(native.by_address(sender.cookie, receiver.address, home + payload, 8, version=FAR))


def heard(receiver, payload, seconds):
    return receiver.receive(lambda message: message.get("payload") == payload, seconds) is not None


class Stream(threading.Thread):
    """A numbered message each 5 ms, until finish."""

    def __init__(self, sender, receiver):
        super().__init__(daemon=True)
        self.sender, self.receiver, self.sent, self.done = sender, receiver, 0, threading.Event()
        self.arrived = set()
        self.start()

    def collect(self, seconds):
        """Reads until the socket is silent for that long, so that its buffer does not overflow."""
        while (message := self.receiver.receive(seconds=seconds)) is not None:
            self.arrived.add(message.get("payload"))

    def run(self):
        while not self.done.wait(0.005):
            send(self.sender, self.receiver, b"number %d" % self.sent)
            self.sent += 1
            self.collect(0)

    def finish(self, first):
        """Which have not arrived, from that one on."""
        self.done.set()
        self.join()
        self.collect(2)
        return [number for number in range(first, self.sent) if b"number %d" % number not in self.arrived]


@lab.check("relays behind NATs find an anchor by themselves")
def _():
    move_behind(RELAYS[1], "a-r0")
    move_behind(RELAYS[2], "b-r0")
    join(RELAYS[0])
    for relay in RELAYS[1:]:
        join(relay, f"seed = {KEYS[0]} {RELAYS[0].address4}")
    lab.wait_for(lambda: [told(relay, "mesh")["anchors"] for relay in RELAYS[1:]] == [1, 1], 30, "an anchor for both")
    expect("reservations", told(RELAYS[0], "mesh")["reservations"], 2)
    lab.wait_for(lambda: [told(relay, "mesh")["records"] for relay in RELAYS] == [2, 2, 2], 10, "all to know each other")


@lab.check("a message gets from one to the other by way of it")
def _():
    wall("a", "b")
    sender, receiver = client("a"), client("b")
    sender.solicit()
    expect("REGISTER", native_lab.kind_of(receiver.register()), "REGISTERED")

    def arrives():
        send(sender, receiver, b"hello")
        return heard(receiver, b"hello", 0.2)
    lab.wait_for(arrives, 10, "a message")
    expect("ways", ways(), ["transit", "transit"])


@lab.check("and so does a call")
def _():
    talk("a", "b", {who: (home.address4, KEYS[home.number - 1]) for who, home in HOMES.items()})


@lab.check("a blocked relay gets no trunk through the anchor, until the block is lifted")
def _():
    sender, receiver, numbers = client("a"), client("b"), itertools.count()
    expect("REGISTER", native_lab.kind_of(receiver.register()), "REGISTERED")

    def arrives():
        payload = b"message %d" % next(numbers)
        sender.solicit()
        send(sender, receiver, payload)
        return heard(receiver, payload, 0.3)

    lab.wait_for(arrives, 10, "a message")
    expect("block", RELAYS[1].ctl("guard", "block", RELAYS[2].address4).returncode, 0)
    try:
        lab.wait_for(lambda: way(RELAYS[1], RELAYS[2]) != "transit", 10, "the trunk to end")
        lab.stays(lambda: not arrives(), 3, "the block")
    finally:
        RELAYS[1].ctl("guard", "remove", RELAYS[2].address4)
    lab.wait_for(arrives, 40, "a message afterwards")


@lab.check("drain --wait at the anchor waits for the trunks that lead through it, until its deadline")
def _():
    waiting = subprocess.Popen([lab.LAB_BIN + "/relayctl", "-s", str(RELAYS[0].directory / "run/control.sock"),
                                "drain", "--wait"],
                               stdout=subprocess.DEVNULL)
    try:
        lab.wait_for(lambda: told(RELAYS[0], "status")["state"] == "draining", 10, "the anchor to drain")
        lab.stays(lambda: waiting.poll() is None, 2, "the wait")
        expect("drain with a deadline", RELAYS[0].ctl("drain", "--deadline", "0").returncode, 0)
        expect("the wait", waiting.wait(30), 0)
    finally:
        waiting.kill()
        waiting.wait()
        RELAYS[0].ctl("undrain")


@lab.check("the trunk leaves the anchor as soon as the NATs let it, and nothing is lost")
def _():
    RELAYS[1].shell("lab_stop controlplane TERM; lab_stop dataplane TERM; rm -f $LAB_DIR/run/*.sock")
    # Relay 3 answers only three attempts at a direct path, and the checks above have used two.
    RELAYS[2].shell("lab_stop controlplane TERM; lab_controlplane_start")
    pairs.delay(60)  # so that messages are in flight when the trunk moves
    RELAYS[1].shell("lab_dataplane_start && lab_controlplane_start")
    lab.wait_for(lambda: all(relay.ctl("status").returncode == 0 for relay in RELAYS[1:]), 20, "relays 2 and 3")
    sender, receiver = client("a"), client("b")
    expect("REGISTER", native_lab.kind_of(receiver.register()), "REGISTERED")
    sender.solicit()
    stream = Stream(sender, receiver)
    lab.wait_for(lambda: stream.arrived, 30, "a message by way of the anchor")
    first = stream.sent
    expect("the way", way(RELAYS[1], RELAYS[2]), "transit")
    wall("a", "b", up=False)
    lab.wait_for(lambda: ways() == ["direct", "direct"], 20, "the trunk to leave the anchor")
    sent = stream.sent
    lab.wait_for(lambda: stream.sent > sent + 100, 10, "some more messages")
    expect("lost", stream.finish(first), [])
    print(f"{stream.sent - first} messages, none lost")


lab.run_checks()
