#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# limit: 300
"""One port goes and returns several times, and a call on the other port loses nothing.

    client and peer of the steady call ---- r0 relay r1 ---- peer of a second call: this wire is taken away and laid anew
"""
import contextlib
import json
import os
import pathlib
import signal
import socket
import stat
import subprocess
import time

import lab
from fixtures.numbered_stream import Stream
from lab import check, endpoint, expect, receive
from tests.privacy.search import Search

LONG = os.environ.get("LONG")
if LONG and "LAB_DIR" not in os.environ and "LAB_PORT" not in os.environ:
    for port in "af_xdp", "af_packet":
        subprocess.run([__file__], env=dict(os.environ, LAB_PORT=port), check=True)
    raise SystemExit
lab.enter(workers=2)
MARK = b"\x7fCLOSED-PORT"
RING = 3840  # buffers in the receive ring of an AF_XDP socket
PIDFD_GETFD, AF_XDP = 438, 44
XDP = lab.LAB_PORT == "af_xdp"


def log():
    return pathlib.Path(lab.LAB_DIR, "dataplane.log").read_text(encoding="utf-8")


def ports():
    return json.loads(lab.relayctl("-j", "ports").stdout)


def begin_call(peer):
    client = lab.client()
    expect("Allocate", client.allocate().code, 0)
    expect("ChannelBind", client.bind(0x4000, endpoint(peer)).code, 0)
    return client, peer


def take_wire():
    before = log().count("was deleted")
    lab.run_in("relay", "ip", "link", "del", "r1")
    lab.wait_for(lambda: log().count("was deleted") > before, 15, log)


def reopens(command):
    before = log().count(" open again")
    done = lab.shell(command)
    expect(done.stderr, done.returncode, 0)
    lab.wait_for(lambda: log().count(" open again") > before, 15, log)


def restarts(command):
    """Plays the supervisor of a dataplane that the command makes restart."""
    before = log().count("Restarting for that")
    done = lab.shell(command)
    expect(done.stderr, done.returncode, 0)
    lab.wait_for(lambda: log().count("Restarting for that") > before, 15, log)
    done = lab.shell(f"lab_wait 30 'the dataplane to end' lab_gone {lab.pid('dataplane')}; lab_dataplane_start")
    expect(done.stderr, done.returncode, 0)
    lab.wait_for(lambda: lab.status()["state"] == "serving", 15, log)


def lay_wire(queues=1, how=reopens):
    how(f"LAB_QUEUES={queues} lab_wire peer p0 relay r1; lab_address peer p0 {lab.PEER4}/24; "
        "lab_address relay r1 11.0.1.1/24; lab_ip peer 'route add default via 11.0.1.1'")


def second_port_serves(client):
    """Sends from so many UDP ports that each queue of r1 gets packets."""
    peers = [lab.udp("peer", lab.PEER4) for _ in range(24)]

    def passes(peer, seconds):
        word = os.urandom(8) + MARK
        client.send(endpoint(peer), word)
        if word not in iter(lambda: receive(peer, seconds)[0], None):
            return False
        peer.sendto(word, client.relayed[0])
        return any(item[-1] == word for item in iter(lambda: client.receive(seconds), None))
    lab.wait_for(lambda: passes(peers[0], 0.3), 15, "the kernel to find its neighbours")
    before = ports()[1]["rx_packets"]
    for peer in peers:
        with peer:
            assert passes(peer, lab.patient(3)), "the second call is silent"
    assert ports()[1]["rx_packets"] - before >= len(peers), "the peer's packets came through the kernel"


def holdings():
    """Returns the dataplane's sockets and BPF objects, its mappings of sockets, and its KiB of heap."""
    folder = pathlib.Path(f"/proc/{lab.pid('dataplane')}")
    fields = dict(line.split(":") for line in (folder / "status").read_text().splitlines())
    return len(os.listdir(folder / "fd")), (folder / "maps").read_text().count("socket:["), int(fields["RssAnon"].split()[0])


def holds_buffers(count):
    def held():
        status = lab.status()
        return status["buffers_total"] - status["buffers_free"]
    lab.wait_for(lambda: held() == count, 5, lambda: f"{count} buffers in use instead of {held()}")


def is_wiped():
    def found():
        return Search([], {"a packet": MARK}).in_memory(lab.pid("dataplane"))[0]
    lab.wait_for(lambda: not found(), 5, lambda: "\n".join(found()[:5]))


def lay_wire_with_spare_queues():
    """The interface gets its name last. Otherwise the relay may bind all three queues, and ethtool cannot remove them."""
    reopens("LAB_QUEUES=3 lab_wire peer p0 relay unnamed; lab_in relay ip link set unnamed down; "
            "lab_in relay ethtool -L unnamed rx 1 tx 1; lab_in peer ethtool -L p0 rx 1 tx 1; "
            f"lab_in relay ip link set unnamed name r1 up; lab_address peer p0 {lab.PEER4}/24; "
            "lab_address relay r1 11.0.1.1/24; lab_ip peer 'route add default via 11.0.1.1'")
    expect("queues", ports()[1]["queues"], 1)


def set_mtu(mtu, *ends):
    for side, interface in ends or (("relay", "r1"), ("peer", "p0")):
        lab.run_in(side, "ip", "link", "set", interface, "mtu", str(mtu))


def expect_arrival(peer, size):
    """Waits until a datagram of this size from the peer reaches a client."""
    client, word = begin_call(peer)[0], MARK.ljust(size, b".")

    def passes():
        peer.sendto(word, client.relayed[0])
        return any(item[-1] == word for item in iter(lambda: client.receive(0.3), None))
    lab.wait_for(passes, 8, lambda: f"a datagram of {size} bytes\n{log()}")


@contextlib.contextmanager
def nothing_reopens():
    start = len(log())
    yield
    time.sleep(2.5)  # the dataplane reads the MTUs each second
    assert "again" not in log()[start:] and "Restarting" not in log()[start:], log()


def mtu_warnings():
    return [text for text in map(str, lab.status()["warnings"]) if "cannot follow the MTU of r1" in text]


@contextlib.contextmanager
def sockets_kept():
    """Keeps copies of the dataplane's AF_XDP sockets, so the kernel does not release them when their port closes."""
    with contextlib.ExitStack() as stack:
        process = os.pidfd_open(lab.pid("dataplane"))
        stack.callback(os.close, process)
        for number in os.listdir(f"/proc/{lab.pid('dataplane')}/fd"):
            copy = lab.LIBC.syscall(PIDFD_GETFD, process, int(number), 0)
            if copy < 0:
                continue  # closed meanwhile
            if stat.S_ISSOCK(os.fstat(copy).st_mode):
                with socket.fromfd(copy, AF_XDP, socket.SOCK_RAW) as sock:
                    if sock.getsockopt(socket.SOL_SOCKET, socket.SO_DOMAIN) == AF_XDP:
                        stack.callback(os.close, os.dup(copy))
            os.close(copy)
        yield


@check("an interface that returns with more queues gets buffers for them, and its call goes on", coturn="has no ports")
def _():
    client, _ = begin_call(lab.udp("peer", lab.PEER4))
    take_wire()
    lay_wire(3, restarts if XDP else reopens)
    second_port_serves(client)


@check("while an interface is made again, the other port loses nothing and nothing leaks", coturn="has no ports")
def _():
    steady, (client, _) = begin_call(lab.udp("client", lab.CLIENT4)), begin_call(lab.udp("peer", lab.PEER4))
    received, seen = ports()[0]["rx_packets"], []
    with Stream(*steady) as stream:
        for queues in (3, 3, 1, 3) * 5 if LONG else (3, 3):
            take_wire()
            lay_wire(queues)
            second_port_serves(client)
            seen += [holdings()] * (queues == 3)
        if XDP:
            expect("queues", ports()[1]["queues"], 3)
    assert ports()[0]["rx_packets"] - received >= stream.packets, "the first port was closed, or the kernel took its packets"
    lab.timed("longest-wait", 1000 * stream.longest_wait, 50, "ms", f"a call beside a port that returns, {lab.LAB_PORT}")
    # The main thread may just have a socket open for a query.
    lab.wait_for(lambda: holdings()[0] <= seen[0][0] and holdings()[1] == seen[0][1], 3, lambda: f"no more than in {seen}")
    assert seen[-1][2] - seen[0][2] < 4096, f"the heap grows: {seen}"
    holds_buffers(4 * RING if XDP else 0)
    expect("warnings", lab.status()["warnings"], [])
    is_wiped()


if XDP:
    @check("packets that wait in the rings of a deleted interface are wiped, and its buffers return", coturn="has no ports")
    def _():
        client, _ = begin_call(lab.udp("peer", lab.PEER4))
        second_port_serves(client)
        # The workers find these packets when their socket is dead, and the control plane has not yet removed the route.
        daemons = lab.pid("dataplane"), lab.pid("controlplane")
        try:
            for daemon in daemons:
                os.kill(daemon, signal.SIGSTOP)
            for _ in range(200):
                client.send_channel(0x4000, MARK * 50)
            lab.run_in("relay", "ip", "link", "del", "r1")
            os.kill(daemons[0], signal.SIGCONT)
            lab.wait_for(lambda: log().rstrip().endswith("exists again"), 15, log)
        finally:
            for daemon in daemons:
                os.kill(daemon, signal.SIGCONT)
        is_wiped()
        holds_buffers(RING)
        lay_wire(3)
        holds_buffers(4 * RING)

if XDP and LONG:
    @check("an interface gets more queues while it serves, and the other port loses nothing", coturn="has no ports")
    def _():
        steady, (client, _) = begin_call(lab.udp("client", lab.CLIENT4)), begin_call(lab.udp("peer", lab.PEER4))
        with Stream(*steady):
            take_wire()
            lay_wire_with_spare_queues()
            reopens("lab_in relay ethtool -L r1 rx 3 tx 3; lab_in peer ethtool -L p0 rx 3 tx 3")
            second_port_serves(client)
        expect("queues", ports()[1]["queues"], 3)

    @check("a closed port's buffers stay out of use until the kernel has let go of them", coturn="has no ports")
    def _():
        steady, (client, _) = begin_call(lab.udp("client", lab.CLIENT4)), begin_call(lab.udp("peer", lab.PEER4))
        with Stream(*steady):
            take_wire()
            lay_wire_with_spare_queues()
            start = len(log())
            with sockets_kept():
                lab.shell("lab_in relay ethtool -L r1 rx 3 tx 3; lab_in peer ethtool -L p0 rx 3 tx 3")
                lab.wait_for(lambda: "without this port" in log()[start:], 20, log)
                status = lab.status()
                assert status["buffers_total"] - status["buffers_free"] >= 2 * RING, "the buffers are free"
                assert "the kernel still has its packet buffers" in log()[start:], log()
            lab.wait_for(lambda: "r1 is open again" in log()[start:], 15, log)
            second_port_serves(client)
        holds_buffers(4 * RING)


@check("a port gets larger buffers by a restart; the other then follows alone", coturn="has no ports")
def _():
    steady, peer = begin_call(lab.udp("client", lab.CLIENT4)), lab.udp("peer", lab.PEER4)
    if LONG:
        with nothing_reopens():
            set_mtu(1700)
        expect_arrival(peer, 1650)
    restarts("lab_in relay ip link set r0 mtu 3000")
    set_mtu(1500, ("relay", "r0"))
    with Stream(*steady):
        if XDP:  # it has the larger buffers already
            with nothing_reopens():
                set_mtu(3000)
        else:
            reopens("lab_in peer ip link set p0 mtu 3000; lab_in relay ip link set r1 mtu 3000")
        expect_arrival(peer, 2900)
    is_wiped()
    expect("warnings", mtu_warnings(), [])
    if LONG:
        for mtu in 1500, 3000:
            with nothing_reopens():
                set_mtu(mtu)
        expect_arrival(peer, 2900)


if LONG:
    @check("a port that cannot have an MTU serves what fits, and names the remedy", coturn="has no ports")
    def _():
        peer, start = lab.udp("peer", lab.PEER4), len(log())
        with nothing_reopens():
            set_mtu(9000 if XDP else 65535, ("relay", "r1"))
            lab.wait_for(mtu_warnings, 15, log)
        assert "lower that MTU" in mtu_warnings()[0], mtu_warnings()
        expect("lines in the log", log()[start:].count("ip link set r1 mtu"), 1)
        expect_arrival(peer, 1400)
        lab.run_in("peer", "ip", "link", "set", "p0", "mtu", "3400")
        client, word = begin_call(peer)[0], MARK.ljust(8000, b".")
        client.send_channel(0x4000, word)
        assert receive(peer, lab.patient(3))[0] == word, "a datagram beyond the buffers did not leave in fragments"
        # A restart for the first port would fail at the second one.
        with nothing_reopens():
            set_mtu(3300, ("relay", "r0"))
            lab.wait_for(lambda: log()[start:].count("ip link set r1 mtu") == 2, 15, log)
        restarts("lab_in relay ip link set r1 mtu 3000")
        lab.wait_for(lambda: not mtu_warnings(), 15, log)
        expect_arrival(peer, 1400)

lab.run_checks()
