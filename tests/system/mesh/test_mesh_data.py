#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Data by address from a client of one relay to a client of another, over the trunk between both.

    sender -- relay 1 ==08== core ==08== relay 2 -- receiver

While it flows, control planes are killed and keys are renewed, and nothing is lost.
"""
# light
import base64
import os
import threading

import lab
import native
import native_lab
import pairs
import short_lifetimes
from fixtures import trunks
from lab import expect

pairs.enter("a=none b=none", relays=2)
RELAYS = trunks.relays()
FAR, ID = 2, 16
HOUR = 3600 * 1000


KEYS = trunks.keys()
IDS = [base64.b64decode(one)[:ID] for one in KEYS]


def far(client, address, payload, relay=IDS[1], hops=8):
    """Data by address for a device at that relay."""
    client.send_raw(native.by_address(client.cookie, address, relay + payload, hops, version=FAR))


trunks.connect()
SENDER = native.Client(pairs.host("a").udp(), (RELAYS[0].address4, 3478))
RECEIVER = native.Client(pairs.host("b").udp(), (RELAYS[1].address4, 3478))
SENDER.solicit()
expect("REGISTER", native_lab.kind_of(RECEIVER.register()), "REGISTERED")


def heard(payload, seconds=3, receiver=RECEIVER):
    return receiver.receive(lambda message: message.get("payload") == payload, seconds) is not None


class Stream(threading.Thread):
    """200 numbered messages a second, until finish. to: the relay where the receiver is, 0 or 1."""

    def __init__(self, sender=SENDER, receiver=RECEIVER, to=1):
        super().__init__(daemon=True)
        self.sender, self.receiver, self.to = sender, receiver, to
        self.sent, self.done = 0, threading.Event()
        self.start()

    def run(self):
        while not self.done.wait(0.005):
            far(self.sender, self.receiver.address, b"number %d" % self.sent, IDS[self.to])
            self.sent += 1

    def goes_on(self, count=200):
        """Returns when so many more have been sent."""
        sent = self.sent
        lab.wait_for(lambda: self.sent > sent + count, 20, "some more messages")

    def finish(self):
        """The numbers that have not arrived."""
        self.done.set()
        self.join()
        return [number for number in range(self.sent) if not heard(b"number %d" % number, 2, self.receiver)]


@lab.check("a message goes to a device at another relay")
def _():
    for size in 0, 1, 500, 1112:
        payload = os.urandom(size)
        far(SENDER, RECEIVER.address, payload)
        expect(f"{size} bytes", heard(payload), True)


@lab.check("control planes are killed and keys are renewed: nothing is lost")
def _():
    stream = Stream()
    short = short_lifetimes.ShortLifetimes(keys_age=HOUR)
    lab.wait_for(lambda: short.trunk_sets > 0, 20, "new keys")
    RELAYS[1].stop_controlplane()
    stream.goes_on()
    RELAYS[1].start_controlplane()
    stream.goes_on()
    expect("lost", stream.finish(), [])
    print(f"{stream.sent} messages, none lost")


def in_core(*command):
    done = lab.run_in("core", *command)
    expect(" ".join(command), (done.returncode, done.stderr), (0, ""))


def leave_from(port):
    """What relay 2 sends to relay 1 leaves a NAT by that port from now on, and only answers come in."""
    one, two = RELAYS[0].address4, RELAYS[1].address4
    # One transaction: with the first rule alone, the kernel gives relay 1 another port, too, and relay 2 follows that.
    in_core("nft", "flush table ip rebinding; "
            f"add rule ip rebinding out ip saddr {two} ip daddr {one} udp sport 3478 snat to {two}:{port}; "
            f"add rule ip rebinding through ip saddr {one} ip daddr {two} ct state new drop")
    lab.run_in("core", "conntrack", "-F")


@lab.check("a NAT before a relay gives it another port: the other one follows, without a control plane")
def _():
    sender = native.Client(pairs.host("b").udp(), (RELAYS[1].address4, 3478))
    receiver = native.Client(pairs.host("a").udp(), (RELAYS[0].address4, 3478))
    sender.solicit()
    SENDER.solicit()
    expect("REGISTER", native_lab.kind_of(receiver.register()), "REGISTERED")
    for relay in RELAYS:
        relay.stop_controlplane()
    in_core("nft", "add table ip rebinding")
    in_core("nft", "add chain ip rebinding out { type nat hook postrouting priority 100 ; }")
    in_core("nft", "add chain ip rebinding through { type filter hook forward priority 0 ; }")
    stream = Stream(sender, receiver, to=0)
    for port in 41000, 42000:
        stream.goes_on(50)
        leave_from(port)
        stream.goes_on()

        def comes_back(payload=b"by port %d" % port):
            far(SENDER, RECEIVER.address, payload)
            return heard(payload, 0.2)
        lab.wait_for(comes_back, 10, "the way back")
    expect("lost", stream.finish(), [])


lab.run_checks()
