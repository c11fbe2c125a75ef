#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# topic: turn
"""Two clients of different workers call each other. Then Bob leaves, and Alice keeps her allocation. Her worker
has had a copy of Bob's address, and wipes it.

    Bob 185.233.147.211 ==> [r0] worker 0        worker 1 [r1] <== Alice
"""
# limit: 240
import json
import os

import lab
from lab import expect
from tests.privacy.search import Search, until
from turn_client import Client

lab.enter(workers=2)
BOB, CHANNEL, PATIENCE = "185.233.147.211", 0x4000, 90

for where, *route in (("client", "local", "185.233.147.0/24", "dev", "lo"), ("relay", "185.233.147.0/24", "via", lab.CLIENT4)):
    expect("ip route", lab.run_in(where, "ip", "route", "add", *route).returncode, 0)
bob = lab.client(address=BOB)
alice = Client(lab.udp("peer", lab.PEER4), (lab.RELAY4, 3478), os.environ["LAB_USER"], os.environ["LAB_PASSWORD"])
for client in alice, bob:
    expect("Allocate", client.allocate().code, 0)
expect("ChannelBind", alice.bind(CHANNEL, bob.relayed[0]).code, 0)
expect("CreatePermission", bob.permit(alice.relayed[0]).code, 0)


def workers(counter):
    return [worker[counter] for worker in json.loads(lab.relayctl("-j", "workers").stdout)]


def speak():
    alice.send_channel(CHANNEL, b"to Bob")
    expect("at Bob", bob.receive()[2], b"to Bob")
    bob.send(alice.relayed[0], b"to Alice")
    expect("at Alice", alice.receive()[2], b"to Alice")


def found():
    return Search([BOB]).in_memory(lab.pid("dataplane"))[0]


expect("allocations of the workers", workers("allocations"), [1, 1])
for _ in range(100):
    speak()
assert found(), "the search does not find Bob although his call lives"

expect("Refresh 0", bob.refresh(0).code, 0)
assert until(lambda: not found(), PATIENCE), f"Bob's address is left: {found()}"
expect("allocations of the workers", workers("allocations"), [0, 1])
print("Bob's address has gone from Alice's worker")
