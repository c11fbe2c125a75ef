#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
"""The capacity that the relay shows is the number of clients that it takes. Its ports have one queue each."""
import os
import pathlib
import signal
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
import lab
import native_lab
import turn_client
from health_lab import configured
from lab import check, expect

lab.enter(port="af_xdp", listen="v4", workers=3, dataplane_lines="mappings = 64", front_lines="enabled = yes\nmetrics = no")


def fill(count, key, peers=0):
    for _ in range(count):
        client = lab.client()
        expect("Allocate", client.allocate().code, 0)
        for number in range(peers):
            expect("ChannelBind", client.bind(0x4000 + number, (lab.PEER4, 5000 + number)).code, 0)
    expect("the capacity", lab.status()["capacity"], count)
    assert f"limited by {key}" in lab.relayctl("status").stdout
    client = lab.client()
    assert client.allocate().code or client.bind(0x4000, (lab.PEER4, 5000)).code, "one more client is served"


@check("the quota")
def _():
    with configured("[turn]", "[turn]\ntotal-quota = 5"):
        expect("idle", lab.status()["capacity"], 5)
        expect("the tables", lab.status()["allocations_max"], 3 * 16)
        fill(5, "[turn] total-quota")


@check("the relayed ports")
def _():
    with configured("49152-65535", "61000-61007"):
        expect("idle", lab.status()["capacity"], 8)
        fill(8, "[address] relay-ports")


@check("a worker without a queue adds nothing, and one full worker fills the relay")
def _():
    expect("idle", lab.status()["capacity"], 2 * 16)
    fill(16, "[dataplane] allocations")


@check("the channels")
def _():
    fill(8, "[dataplane] allocations and mappings", peers=8)


@check("requests that overflow the queue of a slow control plane are counted for its warning")
def _():
    client = lab.client()
    request = turn_client.build(turn_client.ALLOCATE, attributes=[(turn_client.SOFTWARE, bytes(1200))])
    with configured("[turn]", "[guard]\npunts = 1000000\npunts-total = 1000000\n[turn]"):
        # The control plane answers a reload just before it sends the new limits. This query follows them to the dataplane.
        before = native_lab.counted("drops")["punt_ring_full"]
        os.kill(lab.pid("controlplane"), signal.SIGSTOP)
        try:
            for _ in range(200):
                for _ in range(25):
                    client.send_raw(request)
                client.binding()  # the worker has taken the requests before it
        finally:
            os.kill(lab.pid("controlplane"), signal.SIGCONT)
        assert native_lab.counted("drops")["punt_ring_full"] > before, "no drop is counted"


lab.run_checks()
