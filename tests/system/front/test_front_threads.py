#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""[front] threads: several threads of relay-front share its connections, and its limits hold for all of them together.

    client == TCP, TLS ==> thread 1, 2 or 3 == its rings ==> worker 1 or 2 == UDP ==> peer
"""
# light
# races
# sanitizers
import os
import pathlib
import re

import lab
from fixtures import front_lab
from lab import check, expect, wait_for
from native_lab import counted

THREADS, CLIENTS = 3, 40  # a thread gets none of them once in five million runs
lab.enter(workers=2, front_lines=f"enabled = yes\nthreads = {THREADS}\nprefix-connections = {CLIENTS}")
if lab.coturn():
    lab.skip("relay-front is not coturn's")
PEER = lab.udp("peer", lab.PEER4, 3480)


def shares():
    """How many connections each thread has: those that its epoll watches."""
    seen = lab.run_in("relay", "ss", "-Htnp", "state", "established").stdout
    connections, found = set(re.findall(r"fd=(\d+)", seen)), []
    process = pathlib.Path("/proc", str(lab.pid("front")))
    for file in (process / "fd").iterdir():
        if os.readlink(file) == "anon_inode:[eventpoll]":
            watched = re.findall(r"tfd: +(\d+)", (process / "fdinfo" / file.name).read_text())
            found.append(len(connections.intersection(watched)))
    return found


def echo(client):
    """Data to the peer and back."""
    expect("Allocate", client.allocate().code, 0)
    expect("ChannelBind", client.bind(0x4001, lab.endpoint(PEER)).code, 0)
    data = os.urandom(160)
    client.send_channel(0x4001, data)
    got, source = lab.receive(PEER)
    expect("what reached the peer", got, data)
    PEER.sendto(data[::-1], source)
    expect("what came back", client.receive(), ("channel", 0x4001, data[::-1]))


@check("each thread serves its part; a client more than [front] prefix-connections is refused, whichever thread has it")
def _():
    clients = [front_lab.turn() for _ in range(CLIENTS)]
    for client in clients:
        expect("XOR-MAPPED-ADDRESS", client.binding().address(), client.sock.getsockname())
    found = shares()
    expect("threads with connections", sum(share > 0 for share in found), THREADS)
    expect("connections", sum(found), CLIENTS)
    refused = front_lab.Stream(lab.RELAY4)
    assert refused.ended.wait(5), "one more client is served"
    refused.close()
    wait_for(lambda: counted("services")["front_connections"] == CLIENTS, 5, "all to be counted")


@check("calls by TCP and TLS through each thread; an allocation ends with its connection")
def _():
    for number in range(4 * THREADS):
        echo(front_lab.turn(tls=number % 2 == 1 or None))
    expect("allocations", lab.status()["allocations"], 4 * THREADS)
    front_lab.release()
    wait_for(lambda: lab.status()["allocations"] == 0, 5, "the allocations to end")


@check("if the dataplane is started anew, all threads serve again")
def _():
    before = [front_lab.turn() for _ in range(4 * THREADS)]
    lab.shell("lab_stop dataplane INT; lab_dataplane_start")
    for client in before:
        assert client.sock.ended.wait(5), "a connection outlives the dataplane"
    expect("listens", lab.shell('lab_wait 20 "relay-front to listen" lab_front_listens').returncode, 0)
    for _ in range(4 * THREADS):
        echo(front_lab.turn())


@check("another number of threads waits for the next front, and relayctl says so")
def _():
    path = pathlib.Path(lab.LAB_CONFIG)
    path.write_text(path.read_text().replace(f"threads = {THREADS}", "threads = 1"))
    told = lab.relayctl("reload")
    expect("reload", told.returncode, 0)
    assert "[front] threads  needs restart of relay-front" in told.stdout, told.stdout
    wait_for(lambda: "systemctl reload relay-front" in lab.relayctl("status").stdout, 5, "a warning")


@check("64 threads serve calls")
def _():
    front_lab.configure("enabled = yes\nthreads = 64")
    expect("a new front", lab.shell("lab_stop front; lab_front_start").returncode, 0)
    for _ in range(CLIENTS):
        echo(front_lab.turn(tls=True))
    assert sum(share > 0 for share in shares()) > 16, shares()  # 30 on average


lab.run_checks()
