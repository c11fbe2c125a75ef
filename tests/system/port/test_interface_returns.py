#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""An interface is deleted and made again while calls are live: netplan and NetworkManager do so with VLANs, USB cards do
it by themselves. The relay opens the port again, and the calls go on.

    client ---- r0 relay r1 ---- peer: this wire is taken away, with its interfaces, and laid anew
"""
import itertools
import json
import os
import pathlib
import signal
import subprocess
import time

import lab
from lab import check, endpoint, expect, receive
from turn_client import *  # noqa: F403

if "LAB_DIR" not in os.environ and "LAB_PORT" not in os.environ:
    for port in "af_xdp", "af_packet":
        subprocess.run([__file__], env=dict(os.environ, LAB_PORT=port), check=True)
    raise SystemExit
lab.enter(workers=2)
ROUNDS = itertools.count()


def ip(space, *words):
    subprocess.run(["ip", "-n", f"{lab.LAB_NAME}-{space}", *words], check=True)


def lay_peer_wire(*options):
    ip("relay", "link", "add", "r1", *options, "type", "veth", "peer", "name", "p0", "netns", f"{lab.LAB_NAME}-peer")
    ip("peer", "link", "set", "p0", "up")
    ip("peer", "address", "add", f"{lab.PEER4}/24", "dev", "p0")
    ip("relay", "address", "add", "11.0.1.1/24", "dev", "r1")
    ip("relay", "link", "set", "r1", "up")
    ip("peer", "route", "add", "default", "via", "11.0.1.1")


def logged(words, times):
    log = pathlib.Path(lab.LAB_DIR, "dataplane.log")
    lab.wait_for(lambda: log.read_text().count(words) >= times, 15, f"the dataplane to say {words}")


def works(one, peer, seconds):
    """Sends a packet each way until both have passed: the kernel has to find its neighbours first.

    Late packets from an earlier wire do not count."""
    deadline, word = time.monotonic() + seconds, b"round %d" % next(ROUNDS)
    out = back = False
    while not (out and back) and time.monotonic() < deadline:
        one.send_channel(0x4000, word)
        out = out or word in iter(lambda: receive(peer, 0.5)[0], None)
        peer.sendto(word, one.relayed[0])
        back = back or any(item[2] == word for item in iter(lambda: one.receive(0.5), None))
    return out and back


def warns():
    return "r1 carries nothing" in lab.relayctl("-j", "status").stdout


@check("calls go on behind an interface that was made again", coturn="has sockets of the kernel")
def again():
    one, peer = lab.client(), lab.udp("peer", lab.PEER4)
    expect("Allocate", one.allocate().code, 0)
    expect("ChannelBind", one.bind(0x4000, endpoint(peer)).code, 0)
    expect("before", works(one, peer, 15), True)
    for times in 1, 2:
        ip("relay", "link", "del", "r1")
        logged("its interface was deleted", times)
        before, since = lab.busy_seconds(lab.pid("dataplane")), time.monotonic()
        expect("the other port serves on", one.refresh(600).code, 0)
        time.sleep(1)
        busy, waited = lab.busy_seconds(lab.pid("dataplane")) - before, time.monotonic() - since
        lab.timed("waiting-cpu", 100 * busy / waited, 50, "%", f"the dataplane without an interface, {lab.LAB_PORT}")
        lay_peer_wire()
        # Until then the kernel may pass the peer's packets on. Opening an af_packet port makes it forget its neighbours.
        logged("r1 is open again", times)
        expect("the same allocation afterwards", works(one, peer, 15), True)
    # Many datagrams of one call may come as one frame, which the port opened again shall not take for one datagram.
    peer.setsockopt(socket.IPPROTO_UDP, 103, 160)  # UDP_SEGMENT
    peer.sendto(b"".join(bytes([n]) * 160 for n in range(8)), one.relayed[0])
    seen = []
    while (item := one.receive(5 if len(seen) < 8 else 0.5)) is not None:
        seen += [(item[2][0], len(item[2]))] if not item[2].startswith(b"round") else []  # that is late
    expect("first bytes and lengths of one call's datagrams", sorted(seen), [(n, 160) for n in range(8)])
    expect("warnings", lab.status()["warnings"], [])
    buffers = lab.status()
    expect("packet buffers are back", buffers["buffers_free"] > buffers["buffers_total"] / 4, True)


@check("calls go on after an interface has left the namespace and returned with its index", coturn="has no ports")
def same_index():
    one, peer = lab.client(), lab.udp("peer", lab.PEER4)
    expect("Allocate", one.allocate().code, 0)
    expect("ChannelBind", one.bind(0x4000, endpoint(peer)).code, 0)
    opened = pathlib.Path(lab.LAB_DIR, "dataplane.log").read_text().count("r1 is open again")
    index = lab.run_in("relay", *"ip -o link show r1".split()).stdout.split(":")[0]
    dataplane = int(lab.pid("dataplane"))
    os.kill(dataplane, signal.SIGSTOP)  # so that it never sees the interface missing
    try:
        ip("relay", "link", "set", "r1", "netns", f"{lab.LAB_NAME}-client")
        ip("client", "link", "set", "r1", "netns", f"{lab.LAB_NAME}-relay", "index", index)
        ip("relay", "address", "add", "11.0.1.1/24", "dev", "r1")
        ip("relay", "link", "set", "r1", "up")
    finally:
        os.kill(dataplane, signal.SIGCONT)
    logged("r1 is open again", opened + 1)
    expect("the same allocation afterwards", works(one, peer, 15), True)


@check("status tells a missing carrier from an interface that is down", coturn="has no ports")
def carrier():
    def says(words):
        return words in " ".join(lab.status()["warnings"])
    ip("peer", "link", "set", "p0", "down")
    lab.wait_for(lambda: says("r1 has no link: check its cable"), 15, lab.status)
    assert not says("ip link set r1 up"), lab.status()
    ip("relay", "link", "set", "r1", "down")
    lab.wait_for(lambda: says("ip link set r1 up"), 15, lab.status)
    ip("relay", "link", "set", "r1", "up")
    ip("peer", "link", "set", "p0", "up")
    lab.wait_for(lambda: not says("r1"), 15, lab.status)


@check("the relay starts without an interface, and takes it when it comes", coturn="has no ports")
def late():
    def received():
        return json.loads(lab.relayctl("-j", "ports").stdout)[1]["rx_packets"]
    ip("relay", "link", "del", "r1")
    lab.shell("lab_controlplane_stop TERM; lab_stop dataplane INT; lab_dataplane_start; lab_controlplane_start")
    lab.wait_for(warns, 15, lab.status)
    one = lab.client()
    expect("Allocate by the other port", one.allocate().code, 0)
    total = lab.status()["buffers_total"]
    lay_peer_wire("numrxqueues", "2", "numtxqueues", "2")
    lab.wait_for(lambda: not warns(), 15, lab.status)
    if lab.LAB_PORT == "af_xdp":  # each of the three queues has 3,840 buffers of the pools that were made at the start
        lab.wait_for(lambda: lab.status()["buffers_free"] == total - 3 * 3840, 5, lab.status)
    peer = lab.udp("peer", lab.PEER4)
    expect("ChannelBind", one.bind(0x4000, endpoint(peer)).code, 0)
    expect("the call", works(one, peer, 15), True)
    assert received() > 0, "the peer's packets came through the kernel"


@check("an interface that was down at a crash returns too", coturn="has no ports")
def down():
    ip("relay", "link", "set", "r1", "down")
    lab.shell("lab_stop dataplane KILL; lab_controlplane_stop TERM; lab_dataplane_start; lab_controlplane_start")
    lab.wait_for(warns, 15, lab.status)
    ip("relay", "link", "set", "r1", "up")
    lab.wait_for(lambda: not warns(), 15, lab.status)


@check("a steering program that was removed is attached again", coturn="has none")
def removed():
    xdp = lab.LAB_PORT == "af_xdp"
    lab.run_in("relay", *("ip link set r0 xdp off" if xdp else "tc qdisc del dev r0 clsact").split())
    logged("it is attached again", 1)
    shown = lab.run_in("relay", *("ip link show r0" if xdp else "tc filter show dev r0 ingress").split()).stdout
    assert ("prog/xdp" if xdp else "blindrelay") in shown, shown
    expect("Allocate", lab.client().allocate().code, 0)


def shows_program(interface):
    command = f"ip link show {interface}" if lab.LAB_PORT == "af_xdp" else f"tc filter show dev {interface} ingress"
    return any(word in lab.run_in("relay", *command.split()).stdout for word in ("prog/xdp", "blindrelay"))


def rename(old, new):
    ip("relay", "link", "set", old, "down")
    ip("relay", "link", "set", old, "name", new, "up")


@check("a renamed interface loses the steering program, and its port opens when the name is back", coturn="has no ports")
def renamed():
    rename("r1", "wan")
    lab.wait_for(lambda: warns() and not shows_program("wan"), 15, lab.status)
    rename("wan", "r1")
    lab.wait_for(lambda: not warns() and shows_program("r1"), 15, lab.status)


if lab.LAB_PORT == "af_xdp":
    @check("a foreign program takes one port away until it is removed, also over a crash", coturn="has none")
    def foreign():
        program = pathlib.Path(lab.LAB_DIR, "foreign.o")
        subprocess.run(["clang-22", "-target", "bpf", "-O2", "-c", "-x", "c", "-o", program, "-"], text=True, check=True,
                       input='__attribute__((section("xdp"))) int pass(void *frame) { return 2; }')
        start = "lab_spawn dataplane relay $LAB_BIN/relay-dataplane -c $LAB_CONFIG --last-good $LAB_DIR/last-good"
        lab.shell(f"lab_stop dataplane TERM; {start}")
        lab.wait_for(lambda: os.path.exists(f"{lab.LAB_DIR}/last-good") and lab.status()["state"] == "serving", 15, lab.status)
        ip("relay", "-force", "link", "set", "r1", "xdp", "obj", program, "sec", "xdp")
        logged("another program has replaced its steering program", 1)
        lab.wait_for(warns, 15, lab.status)
        lab.shell(f"lab_stop dataplane KILL; {start}")
        logged('the program "pass" is attached to the interface', 1)
        lab.wait_for(lambda: lab.status()["state"] == "serving" and warns(), 15, lab.status)
        expect("Allocate by the other port", lab.client().allocate().code, 0)
        ip("relay", "link", "set", "r1", "xdp", "off")
        lab.wait_for(lambda: not warns(), 15, lab.status)

    @check("an interface opens after a stay in another namespace, and one with too many queues is left out", coturn="has none")
    def elsewhere():
        log = pathlib.Path(lab.LAB_DIR, "dataplane.log")
        deleted, opened = (log.read_text().count(words) for words in ("was deleted", "r1 is open again"))
        ip("relay", "link", "set", "r1", "netns", f"{lab.LAB_NAME}-client")
        logged("was deleted", deleted + 1)
        ip("client", "link", "set", "r1", "netns", f"{lab.LAB_NAME}-relay", "index", "99")
        ip("relay", "link", "set", "r1", "up")
        logged("r1 is open again", opened + 1)
        assert not warns(), log.read_text()
        ip("relay", "link", "del", "r1")
        lay_peer_wire("numrxqueues", "48", "numtxqueues", "48")
        logged("the packet buffers do not fit", 1)
        lab.wait_for(warns, 15, lab.status)
        expect("Allocate by the other port", lab.client().allocate().code, 0)

lab.run_checks()
