#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""idle = sleep: live calls lose nothing while the worker falls asleep and wakes.

Bursts follow pauses of every length from none to half a second, so they meet the worker in each state of its rest. A burst
must arrive before the next one is sent: no later packet wakes a worker that has missed one. `make bench B=waking` has the
high rates.

    10 clients == ChannelData ==> relay (AF_XDP) --> 10 peers, and back
"""
import itertools
import random
import time

import lab
from lab import expect

lab.enter(idle="sleep")
CALLS, CHANNEL, PATIENCE = 10, 0x4000, 30
PAUSES = [0] * 100 + [0.00002 * 1.25 ** step for step in range(46)]  # seconds
BURSTS = 1, 2, 31, 32, 33, 100


def connect():
    client, peer = lab.client(), lab.udp("peer", lab.PEER4)
    expect("Allocate", client.allocate().code, 0)
    expect("ChannelBind", client.bind(CHANNEL, lab.endpoint(peer)).code, 0)
    return client, peer


def arrived(receive, count):
    """Returns up to so many packets, sorted: veth has a queue for each core, so a sender that changes its core reorders."""
    return sorted(itertools.islice(iter(receive, None), count))


dice, calls, sent = random.Random(1), [connect() for _ in range(CALLS)], 0
for pause in dice.sample(PAUSES, len(PAUSES)):
    client, peer = dice.choice(calls)
    burst = [b"%d" % number for number in range(sent, sent + dice.choice(BURSTS))]
    sent += len(burst)
    time.sleep(pause)
    for data in burst:
        client.send_channel(CHANNEL, data)
    expect(f"at the peer after {pause:.5f} s", arrived(lambda: lab.receive(peer, PATIENCE)[0], len(burst)), sorted(burst))
    time.sleep(pause)
    for data in burst:
        peer.sendto(data, client.relayed[0])
    expect(f"at the client after {pause:.5f} s", arrived(lambda: (client.receive(PATIENCE) or [None])[-1], len(burst)),
           sorted(burst))
print(f"{sent} packets each way in {len(PAUSES)} bursts, none lost")
