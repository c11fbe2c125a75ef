# SPDX-License-Identifier: BSD-3-Clause
"""Half-broken parts of a site lab. Each fault is a context, and is repaired at its end."""
import collections
import contextlib
import os
import pathlib
import resource
import select
import signal
import socket
import threading
import time

import lab

SOL_PACKET, PACKET_VNET_HDR, ETH_P_ALL = 263, 15, 3


@contextlib.contextmanager
def changed(space, change, repair):
    """Runs a shell command in a namespace, and another one at the end."""
    lab.expect(change, lab.run_in(space, "sh", "-ec", change).stderr, "")
    try:
        yield
    finally:
        lab.expect(repair, lab.run_in(space, "sh", "-ec", repair).stderr, "")


@contextlib.contextmanager
def repeating(step):
    ends = threading.Event()

    def run():
        while not ends.is_set():
            step(ends)
    thread = threading.Thread(target=run)
    thread.start()
    try:
        yield
    finally:
        ends.set()
        thread.join()


# ---- daemons ----

@contextlib.contextmanager
def hung(pid):
    """Stops a process and its children."""
    pids = [pid, *map(int, pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split())]
    try:
        for one in pids:
            os.kill(one, signal.SIGSTOP)
        yield
    finally:
        for one in pids:
            os.kill(one, signal.SIGCONT)


def slow(pid):
    """Lets a process run just often enough to feed its watchdog."""
    def step(ends):
        with hung(pid):
            ends.wait(3.5)
        time.sleep(0.1)
    return repeating(step)


@contextlib.contextmanager
def without_descriptors(pid):
    before = resource.prlimit(pid, resource.RLIMIT_NOFILE)
    resource.prlimit(pid, resource.RLIMIT_NOFILE, (3, before[1]))
    try:
        yield
    finally:
        resource.prlimit(pid, resource.RLIMIT_NOFILE, before)


@contextlib.contextmanager
def filled(connect, most=500):
    """Holds TURN allocations of clients from connect(), until one is refused."""
    with contextlib.ExitStack() as held:
        for _ in range(most):
            client = connect()
            held.callback(client.close)
            if client.allocate().code != 0:
                break
            held.callback(client.refresh, 0)
        yield


@contextlib.contextmanager
def at_quota(machine):
    machine.reload("[turn]\n", "[turn]\ntotal-quota = 5\n")
    try:
        with filled(lambda: lab.client(server=machine.own4)):
            yield
    finally:
        machine.reload("total-quota = 5\n", "")


# ---- links: each is a machine's port on the bridge of a namespace ----

def cut_outwards(space, port, match=""):
    chain = f"chain in {{ type filter hook ingress device {port} priority 0; {match} drop; }}"
    return changed(space, f"nft 'table netdev fault {{ {chain}; }}'", "nft delete table netdev fault")


def queued(space, port, discipline):
    return changed(space, f"tc qdisc add dev {port} root {discipline}", f"tc qdisc delete dev {port} root")


def cut_inwards(space, port):
    return queued(space, port, "pfifo limit 0")


def saturated(space, port):
    return queued(space, port, "tbf rate 4kbit burst 2k limit 4k")


@contextlib.contextmanager
def silent(space, port):
    with cut_inwards(space, port), cut_outwards(space, port):
        yield


@contextlib.contextmanager
def delayed(space, port, seconds=2.5):
    """Passes the machine's frames late through another port, because some kernels lack netem."""
    def packet_socket(name):
        with lab.namespace(space):
            sock = socket.socket(socket.AF_PACKET, socket.SOCK_RAW)
        sock.setsockopt(SOL_PACKET, PACKET_VNET_HDR, 1)  # keeps the offloaded checksums
        sock.bind((name, ETH_P_ALL))
        return sock

    def step(_):
        if select.select([source], [], [], 0.02)[0]:
            frame, (_, _, kind, *_) = source.recvfrom(1 << 17)
            if kind != socket.PACKET_OUTGOING:
                frames.append((time.monotonic() + seconds, frame))
        while frames and frames[0][0] <= time.monotonic():
            sink.send(frames.popleft()[1])
    frames = collections.deque()
    detour = ("ip link add late type veth peer late-port; ip link set late arp off up; ip link set late-port master b0 up;"
              f"bridge link set dev late-port learning off isolated on; bridge link set dev {port} isolated on")
    with changed(space, detour, f"ip link delete late; bridge link set dev {port} isolated off"), \
            packet_socket(port) as source, packet_socket("late") as sink, cut_outwards(space, port), repeating(step):
        yield
