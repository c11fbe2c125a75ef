#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""More packets come than an AF_XDP port has buffers for, while its worker is away: the kernel finds the ring of free buffers
empty and drops the rest. Then the port goes on as before."""
import os
import signal
import subprocess

import lab
from lab import check, endpoint, expect, receive

lab.enter()
BUFFERS = 3840  # dataplane/port/kinds/port_frames.h
PACKETS = 2 * BUFFERS


def dropped():
    """Packets for which r0 found no buffer."""
    text = subprocess.run(["ip", "netns", "exec", f"{lab.LAB_NAME}-relay", "ethtool", "-S", "r0"], check=True,
                          stdout=subprocess.PIPE, text=True).stdout
    return sum(int(line.split(":")[1]) for line in text.splitlines() if "rx_queue_0_drops" in line)


@check("a port whose buffers ran out goes on", coturn="has sockets of the kernel")
def goes_on():
    one, peer = lab.client(), lab.udp("peer", lab.PEER4)
    expect("Allocate", one.allocate().code, 0)
    expect("ChannelBind", one.bind(0x4000, endpoint(peer)).code, 0)
    before = dropped()
    process = lab.pid("dataplane")
    for _ in range(3):
        os.kill(process, signal.SIGSTOP)
        try:
            for _ in range(PACKETS):
                one.send_channel(0x4000, b"flood")
        finally:
            os.kill(process, signal.SIGCONT)
        while receive(peer, 0.2)[0] is not None:
            pass
    expect("packets without a buffer", dropped() - before >= PACKETS - BUFFERS, True)
    arrived = 0
    for number in range(500):
        one.send_channel(0x4000, b"%d" % number)
        arrived += receive(peer, 1)[0] == b"%d" % number
    expect("packets afterwards", arrived, 500)


lab.run_checks()
