#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""An af_packet port keeps packets while its worker does not run, and counts those that find no room.

    client [c0] == 5,000 datagrams ==> [r0] stopped relay
"""
import json
import os
import pathlib
import signal

import lab
from lab import check

lab.enter(port="af_packet", workers=1)
if lab.coturn():
    lab.skip("turnserver has no such ring")


def counters():
    port = json.loads(lab.relayctl("-j", "ports").stdout)[0]
    return port["rx_packets"], port["rx_missed"]


@check("4,096 packets wait, and the others count as missed")
def _():
    sock, pid = lab.udp("client", lab.CLIENT4), lab.pid("dataplane")
    before = sum(counters())
    os.kill(pid, signal.SIGSTOP)
    lab.wait_for(lambda: all(") T " in task.read_text() for task in pathlib.Path(f"/proc/{pid}/task").glob("*/stat")))
    for _ in range(5000):
        sock.sendto(b"\x40\x00\x00\x00", (lab.RELAY4, 3478))
    os.kill(pid, signal.SIGCONT)
    lab.wait_for(lambda: sum(counters()) >= before + 5000, 3, lambda: f"all packets to be counted: {counters()}")
    received, missed = counters()
    assert received >= 4096 and 904 <= missed < 1000, (received, missed)


@check("the only socket of a port joins no fan-out group, which would hash each packet")
def _():
    sockets = lab.run_in("relay", "ss", "--packet", "--extended").stdout
    assert "ring_rx" in sockets and "fanout" not in sockets, sockets


lab.run_checks()
