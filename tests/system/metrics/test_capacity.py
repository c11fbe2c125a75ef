#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""The capacity that the relay shows is the number of clients that it takes. Its ports have one queue each."""
import contextlib
import os
import pathlib
import re
import signal

import lab
import native_lab
import turn_client
from fixtures import front_lab
from fixtures.health_lab import configured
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


def wait_for_capacity(count, limit):
    lab.wait_for(lambda: lab.status()["capacity"] == count and f"limited by {limit}" in lab.relayctl("status").stdout, 15,
                 lambda: f"{count}, by {limit}: {lab.relayctl('status').stdout}")


@check("the connections count for their share of the clients, and in full without UDP")
def _():
    with configured("[front]", "[front]\nconnections = 4"):
        expect("Allocate", [make().allocate().code for make in (lab.client, front_lab.turn) * 3], [0] * 6)
        wait_for_capacity(8, "[front] connections")
        lab.release()
        with configured("[turn]", "[turn]\nudp = no"):
            wait_for_capacity(4, "[front] connections")
    front_lab.release()


def restart(program, files):
    done = lab.shell(f"lab_stop {program}; ulimit -n {files}; lab_{program}_start")
    expect(f"the start of {program}: {done.stderr}", done.returncode, 0)


def fill_until_refused(make):
    """Returns how many clients the relay takes. The capacity of the empty relay has to be near that."""
    idle, count = lab.status()["capacity"], 0
    with contextlib.suppress(turn_client.Silence):
        while make().allocate().code == 0:
            count += 1
    assert 10 < count <= idle <= count + 10, (count, idle)
    return count


@check("the open files of the dataplane, and of the front")
def _():
    config = pathlib.Path(lab.LAB_CONFIG)
    config.write_text(re.sub(r"(port = af_xdp.*\n)+", "port = socket\n", config.read_text())
                      .replace("mappings = 64", "mappings = 4096").replace("[turn]", "[turn]\nquota = 0"))
    lab.shell("lab_stop controlplane")
    restart("dataplane", 300)
    lab.shell("lab_controlplane_start")
    lab.wait_for(lambda: lab.relayctl("status").returncode == 0, 30, "the relay")
    wait_for_capacity(fill_until_refused(lab.client), "the open files of relay-dataplane")
    lab.release()
    with configured("[turn]", "[turn]\nudp = no"):
        restart("front", 60)
        lab.wait_for(lambda: lab.status()["capacity"] < 60, 15, "the front's report")
        wait_for_capacity(fill_until_refused(front_lab.turn), "the open files of relay-front")


lab.run_checks()
