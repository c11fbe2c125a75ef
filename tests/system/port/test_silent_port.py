#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""The calls that wake the kernel for an AF_XDP port fail, come late, or say "again" for ever. Packets then lie in the
transmit ring and are counted as sent. The relay wakes the kernel again, and opens a port anew that stays silent.

strace makes the calls fail, first those of the workers alone, then all. Workers poll (idle = poll), since a worker that
sleeps has the kernel look at the ring as well.

    client ---- relay (AF_XDP) ---- peer
"""
import contextlib
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import time

import lab
from fixtures.xdp_monitor import always_a_program
from lab import check, endpoint, expect, receive

if not shutil.which("strace"):
    lab.skip("strace is not installed")
lab.enter(idle="poll")

WAITING = 3800  # more than DPDK's driver lets the kernel fill by itself
SO_RCVBUFFORCE = 33


def threads(workers):
    names = {int(task.name): (task / "comm").read_text() for task in pathlib.Path(f"/proc/{lab.pid('dataplane')}/task").iterdir()}
    return [number for number, name in names.items() if ("worker" in name) == workers]


@contextlib.contextmanager
def failing(error, workers=True):
    """Each sendto of the workers, or of the others, ends with that error and does nothing."""
    command = ["strace", "-qq", "-o", "/dev/null", "-e", "trace=sendto", "-e", f"inject=sendto:error={error}"]
    for thread in threads(workers):
        command += ["-p", str(thread)]
    tracer = subprocess.Popen(command, stdin=subprocess.DEVNULL)
    try:
        lab.wait_for(lambda: all("TracerPid:\t0" not in pathlib.Path(f"/proc/{thread}/status").read_text()
                                 for thread in threads(workers)), what="strace")
        yield
    finally:
        tracer.terminate()
        tracer.wait(10)


def call():
    one, peer = lab.client(), lab.udp("peer", lab.PEER4)
    expect("Allocate", one.allocate().code, 0)
    expect("ChannelBind", one.bind(0x4000, endpoint(peer)).code, 0)
    one.send_channel(0x4000, b"first")
    expect("before", receive(peer)[0], b"first")
    return one, peer


@check("packets that come while the relay's threads are away for some milliseconds wait for them",
       coturn="has the kernel's socket buffers")
def away():
    one, peer = call()
    peer.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 16 << 20)
    server = lab.pid("turnserver" if lab.coturn() else "dataplane")
    os.kill(server, signal.SIGSTOP)
    try:
        for number in range(WAITING):
            one.send_channel(0x4000, b"%d" % number)
    finally:
        os.kill(server, signal.SIGCONT)
    arrived = list(iter(lambda: receive(peer, 1)[0], None))
    expect("packets that arrived", (len(arrived), len(set(arrived))), (WAITING, WAITING))


@check("one packet, whose wake-up fails, arrives all the same", coturn="has sockets of the kernel")
def late():
    one, peer = call()
    for error in "ENOBUFS", "EAGAIN":
        with failing(error):
            one.send_channel(0x4000, error.encode())
            expect(f"at the peer after {error}", receive(peer, 3)[0], error.encode())
            peer.sendto(b"back", one.relayed[0])
            expect(f"at the client after {error}", (one.receive(3) or (0, 0, None))[2], b"back")
    expect("ports opened again", "no longer accepts" in log(), False)


def log():
    return pathlib.Path(lab.LAB_DIR, "dataplane.log").read_text(encoding="utf-8")


@check("a port that stays silent is noticed and opened again, under its XDP program", coturn="has sockets of the kernel")
def silent():
    one, peer = call()
    with always_a_program("r1", ("ip", "-n", lab.NS_RELAY)):
        with failing("EAGAIN"), failing("EAGAIN", workers=False):
            begin = time.monotonic()
            one.send_channel(0x4000, b"lost")
            lab.wait_for(lambda: "no longer accepts packets" in log(), 5, "a word about it")
            seconds = time.monotonic() - begin
        print(f"noticed after {seconds:.1f} s")  # tests/unit/port/test_stall.c holds it to a second
        lab.wait_for(lambda: "is open again" in log(), 10, "the port")
    one.send_channel(0x4000, b"again")
    first = receive(peer)[0]  # what waited may have gone out just before the port was closed
    expect("the call goes on", b"again" in (first, first == b"lost" and receive(peer)[0]), True)
    lab.wait_for(lambda: "stopped sending" in str(lab.status()["warnings"]), 5, "a warning in status")


lab.run_checks()
