#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# needs: build/tests/nic.so
# light
# limit: 300
"""The daemons steer clients and peers on models of NICs. nic_lab.py has the topology.

LONG=1 runs each profile with 1, 4, 11, 16 and 32 workers, and with IPv4, IPv6 and both.
"""
import itertools
import os
import random
import select
import time

import lab
import turn_client as turn
from fixtures import nic_lab

FAMILY_CODES = {4: turn.IPV4, 6: turn.IPV6}
CLIENTS, BATCH, SHARE_MAX = 2000, 100, 1.3
# With 32 workers, a perfect hash gives one of them over 1.3 of the mean in one of four draws of 2,000 clients. With 8,000 that
# happens in 1 of 20,000 draws. So the test judges 8,000 there, and also prints the share after the first 2,000.
CLIENTS_FOR_32 = 8000

# The most workers that RSS steers, and the method where it does not.
PROFILES = {"mlx5": (0, "rules"), "ice": (16, "rules"), "i40e": (16, "hand-off"), "iavf": (7, "hand-off"),
            "bnxt": (7, "hand-off"), "ena": (0, "hand-off")}
QUEUES_MAX = {"iavf": 16}
BOTH = 4, 6
SMALL = [("mlx5", 4, BOTH), ("ice", 4, (6,)), ("i40e", 11, BOTH), ("iavf", 4, (4,)), ("bnxt", 4, (4,)), ("ena", 4, (4,)),
         ("deaf", 4, BOTH)]
FULL = itertools.product([*PROFILES, "deaf"], (1, 4, 11, 16, 32), ((4,), (6,), BOTH))


def allocate(family, draw):
    """Returns BATCH clients with allocations. They ask at the same time, which saves wake-ups."""
    clients = [turn.Client(nic_lab.host(family, draw), (nic_lab.LISTEN[family], 3478)) for _ in range(BATCH)]
    request = turn.build(turn.ALLOCATE, attributes=[(turn.REQUESTED_TRANSPORT, turn.transport()),
                                                    (turn.REQUESTED_ADDRESS_FAMILY, turn.u8x4(FAMILY_CODES[family]))])
    deadline = time.monotonic() + lab.patient(7)
    while waiting := {client.sock: client for client in clients if not client.relayed}:
        assert time.monotonic() < deadline, f"{len(waiting)} clients got no answer to Allocate"
        for client in waiting.values():  # also the retransmissions of RFC 8489, section 6.2.1
            client.send_raw(request)
        while waiting and (ready := select.select(waiting, [], [], 0.5)[0]):
            for sock in ready:
                response = turn.parse(sock.recv(2048))
                lab.expect("Allocate", response.code, 0)
                waiting.pop(sock).relayed = response.addresses(turn.XOR_RELAYED_ADDRESS)
    return clients


def busiest_share(relay, before):
    """Returns the busiest worker's new allocations over the mean. A worker without a queue can get no client."""
    counts = [now - then for now, then in zip(relay.counters("allocations"), before)]
    return max(counts) * min(relay.workers, QUEUES_MAX.get(relay.profile, relay.workers)) / sum(counts)


def clients_spread(relay, family, draw):
    before = relay.counters("allocations")
    for count in range(BATCH, 1 + (CLIENTS_FOR_32 if relay.workers == 32 else CLIENTS), BATCH):
        for client in allocate(family, draw):
            client.close()
        if count in (CLIENTS, CLIENTS_FOR_32):
            share = busiest_share(relay, before)
            print(f"        IPv{family}, {relay.method(family)}: the busiest has {share:.2f} of the mean of {count} clients")
    assert share <= SHARE_MAX, f"IPv{family}: one worker has {share:.2f} of the mean share"


def begin_calls(relay, family, draw):
    calls = [(client, nic_lab.host(family, draw)) for client in allocate(family, draw)]
    for client, peer in calls:
        relay.callback(client.close)
        relay.callback(peer.close)
        lab.expect("ChannelBind", client.bind(0x4000, lab.endpoint(peer)).code, 0)
    return calls


def talk(calls):
    for client, peer in calls:
        client.send_channel(0x4000, b"ping")
    for client, peer in calls:
        lab.expect("at the peer", lab.receive(peer, lab.patient(3)), (b"ping", client.relayed[0]))
        peer.sendto(b"pong", client.relayed[0])
    for client, _ in calls:
        lab.expect("at the client", client.receive(lab.patient(3)), ("channel", 0x4000, b"pong"))


def expected_method(relay, family):
    if relay.workers == 1:
        return "one worker"
    if relay.profile == "deaf":
        return "hand-off"
    most, otherwise = PROFILES[relay.profile]
    return "rss" if family == relay.families[0] and relay.workers <= most else otherwise


def mismatch_is_noticed(relay, family, calls):
    def noticed():
        for call in calls:  # one at a time, because a worker checks only the first frame of a burst
            talk([call])
        return relay.method(family) == "hand-off"
    lab.wait_for(noticed, 15, f"IPv{family} to fall back to hand-off")


def warns(relay):
    return any("puts packets on other queues" in warning for warning in relay.ask("status")["warnings"])


def status_shows(relay, family, method):
    lines = {line["name"]: line["text"] for line in relay.ask("status")["services"] if line["service"] == "dataplane"}
    assert f"IPv{family} {method}" in lines["steering"], lines
    received, shown = relay.counters("rx_packets"), lines["shares"].partition("%")[0].split()
    lab.expect("shares", len(shown), relay.workers)
    assert all(abs(int(share) - 100 * count / sum(received)) < 1 for share, count in zip(shown, received)), (shown, received)


def steers(relay, family):
    draw = random.Random(f"{os.environ.get('SEED', 1)} {family}")
    before = sum(relay.counters("handoffs_out"))
    calls = begin_calls(relay, family, draw)
    talk(calls)
    handed = sum(relay.counters("handoffs_out")) - before
    method = expected_method(relay, family)
    if method != "hand-off":
        lab.expect(f"IPv{family} hand-offs", handed, 0)
    mismatch = relay.profile == "deaf" and relay.workers > 1
    if mismatch:
        mismatch_is_noticed(relay, family, calls)
    clients_spread(relay, family, draw)
    talk(calls)
    lab.expect(f"IPv{family} method", relay.method(family), method)
    lab.expect("the warning of a mismatch", warns(relay), mismatch)
    if relay.workers > 1:
        status_shows(relay, family, method)


def add_check(profile, workers, families):
    @lab.check(f"{profile}, workers = {workers}, {' and '.join(f'IPv{family}' for family in families)}")
    def _():
        with nic_lab.Relay(profile, workers, families) as relay:
            for family in families:
                steers(relay, family)


for row in FULL if os.environ.get("LONG") else SMALL:
    add_check(*row)
lab.run_checks()
