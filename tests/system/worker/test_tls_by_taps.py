#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""On a port that the kernel does not see, such as a whole NIC, the workers carry TLS to the kernel and back."""
import os
import pathlib
import select
import signal
import socket

import lab
from fixtures import front_lab
from lab import check, expect, wait_for
from native_lab import counted
from turn_client import Client

lab.enter(port="tap", workers=2, front_lines="enabled = yes", turn_lines="quota = 0")
CALLS, ROUNDS, CHANNEL = 8, 50, 0x4001


def main_thread_calls():
    text = pathlib.Path("/proc/{0}/task/{0}/io".format(lab.pid("dataplane"))).read_text()
    return sum(int(line.split()[1]) for line in text.splitlines() if line.startswith("sysc"))


@check("media by TLS costs the main thread no reads and writes")
def _():
    peer = lab.udp("peer", lab.PEER4)
    clients = [Client(front_lab.Stream(server, 443, True), (server, 3478), lab.LAB_USER, lab.LAB_PASSWORD)
               for server in [lab.RELAY4, lab.RELAY6] * (CALLS // 2)]
    for client in clients:
        expect("Allocate", client.allocate().code, 0)
        expect("ChannelBind", client.bind(CHANNEL, lab.endpoint(peer)).code, 0)
    before = main_thread_calls()
    for client in clients * ROUNDS:
        client.send_channel(CHANNEL, b"there")
        expect("at the peer", lab.receive(peer, 10)[0], b"there")
        peer.sendto(b"back", client.relayed[0])
        expect("at the client", client.receive(10)[2], b"back")
    calls = main_thread_calls() - before
    assert calls < CALLS * ROUNDS, f"{calls} reads and writes for {2 * CALLS * ROUNDS} packets"


@check("each frame that the kernel sends beside stalled workers arrives or counts as a drop")
def _():
    sent, arrived, force_receive_buffer = 3000, [], 33
    sender, receiver = lab.udp("relay", lab.RELAY4, 9000), lab.udp("client", lab.CLIENT4)
    receiver.setsockopt(socket.SOL_SOCKET, force_receive_buffer, 1 << 24)
    sender.setblocking(False)
    expect("drops before", counted("drops").get("tap_queue_full", 0), 0)
    os.kill(lab.pid("dataplane"), signal.SIGSTOP)
    try:
        threads = list(pathlib.Path(f"/proc/{lab.pid('dataplane')}/task").glob("*/stat"))
        wait_for(lambda: all(") T " in thread.read_text() for thread in threads), 10, "the workers to stop")
        for _ in range(sent):
            sender.sendto(b"frame", lab.endpoint(receiver))
    finally:
        os.kill(lab.pid("dataplane"), signal.SIGCONT)

    def missing():
        while select.select([receiver], [], [], 0.1)[0]:
            arrived.append(receiver.recv(16))
        return sent - len(arrived) - counted("drops").get("tap_queue_full", 0)
    wait_for(lambda: missing() <= 0, 10, "all frames")
    assert len(arrived) < sent, "no queue was full"
    assert lab.status()["dropped"] >= sent - len(arrived), lab.status()
    assert missing() > -100, "more drops than the kernel's ARP, ND and TCP explain"


lab.run_checks()
