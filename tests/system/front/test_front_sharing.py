#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""The threads of relay-front share no lock and no written cache line while they relay packets. interop/shared_lines.c traces
the memory accesses of the shipped program and its libraries.

    clients == TCP, TLS 1.2, TLS 1.3 ==> thread 1, 2 or 3 ==> worker 1 or 2 == UDP ==> peer
"""
# light
# needs: build/tests/shared-lines.so
import os
import pathlib
import platform
import re
import signal
import ssl

import lab
from fixtures import front_lab
from lab import check, expect, wait_for

THREADS, CLIENTS = 3, 42  # a thread gets none of them once in eight million runs
lab.enter(workers=2, front_lines=f"enabled = yes\nthreads = {THREADS}\nprefix-connections = {CLIENTS}")
if lab.coturn() or platform.machine() != "x86_64" or "san/" in lab.LAB_BIN:
    lab.skip("the trace needs relay-front as it is shipped, and x86-64")
LOG = pathlib.Path(lab.LAB_DIR, "front.log")


def tell(number, answer):
    os.kill(lab.pid("front"), number)
    wait_for(lambda: answer in LOG.read_text(), 30, answer)


def relay_once(clients, peer):
    for client in clients:
        client.send_channel(0x4000, bytes(160))
    for data, source in [lab.receive(peer, 30) for _ in clients]:
        peer.sendto(data, source)
    for client in clients:
        expect("what came back", client.receive(30) == ("channel", 0x4000, bytes(160)), True)


@check("no cache line that one thread writes for a packet is used by another")
def _():
    library = lab.ROOT / "build/tests/shared-lines.so"
    done = lab.shell(f'lab_stop front; lab_spawn front relay env LD_PRELOAD={library} "$LAB_BIN/relay-front" -r "$LAB_DIR/run"; '
                     "lab_wait 10 relay-front lab_front_listens")
    assert done.returncode == 0, done
    earlier = front_lab.unchecked()
    earlier.maximum_version = ssl.TLSVersion.TLSv1_2
    peer = lab.udp("peer", lab.PEER4)
    clients = [front_lab.turn(tls=(None, True, earlier)[number % 3]) for number in range(CLIENTS)]
    for client in clients:
        expect("Allocate", client.allocate().code, 0)
        expect("ChannelBind", client.bind(0x4000, lab.endpoint(peer)).code, 0)
    os.kill(lab.pid("controlplane"), signal.SIGSTOP)  # its metrics, every 10 s, are no work for a packet
    try:
        relay_once(clients, peer)
        tell(signal.SIGWINCH, "trace begun")
        relay_once(clients, peer)
        tell(signal.SIGUSR2, "trace ended")
    finally:
        os.kill(lab.pid("controlplane"), signal.SIGCONT)
    accesses = [int(count) for count in re.findall(r"thread with (\d+) accesses", LOG.read_text())]
    print(f"accesses of each thread: {accesses}")
    expect("threads that were traced", sum(count > 100 for count in accesses), THREADS)
    expect("shared lines", re.findall(r"shared line: (.*)", LOG.read_text()), [])


lab.run_checks()
