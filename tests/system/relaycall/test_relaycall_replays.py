#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""A relay that repeats what it has delivered makes nothing ring or appear twice, also in a program that began later.

    alice, carol (client) 11.0.0.2 == 11.0.0.1 relay == bob (peer), whose packets the test records and repeats
"""
import os
import signal
import socket
import subprocess
import time

import calls
import lab
import spoof
from lab import check, expect

calls.PLACES["tablet"] = "peer"
lab.enter(front_lines="enabled = yes", services_lines="enabled = yes")
calls.begin()
REGISTERED, INVITE, DELIVERED = bytes([4, 1, 4]), bytes([4, 1, 11]), bytes([5, 0x81])
QUIET = "--in", "tone", "--out", "none"
ARRIVALS = spoof.Arrivals("peer", "p0")


def run(who, *arguments):
    started = calls.Run(who, *arguments)
    assert started.wait(60) == 0, f"{arguments}: {started.events} {started.errors()}"
    return started.events[0]


def recorded(*kinds):
    """Returns the packets of these kinds that bob has got since the last time."""
    return [packet for packet in ARRIVALS.take(lab.PEER4) if packet["data"].startswith(kinds)]


def begin(arguments, packets=()):
    """Starts a program of bob's, and delivers the packets to it from the relay's address."""
    recorded()
    started = calls.Run("bob", *arguments, "--relay", lab.RELAY4, stdin=subprocess.PIPE)
    started.event("registered")
    with lab.namespace("peer"), socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_RAW) as raw:
        for ends in {((one["source"], one["source_port"]), (lab.PEER4, one["destination_port"])) for one in recorded(REGISTERED)}:
            for packet in packets:
                raw.sendto(spoof.packet(*ends, packet["data"]), (lab.PEER4, 0))
    return started


def stop(*programs):
    for started in programs:
        started.interrupt()
        started.wait(30)


def shows_without_memory(arguments, packets, event, since):
    """Proves that the recorded packets are good, unless their address has expired."""
    if since // 3600 != (time.time() + 30) // 3600:
        print("        the control is left out, because an epoch ends")
        return
    os.unlink(calls.path("bob.id.seen"))
    forgetful = begin(arguments, packets)
    expect("the control", forgetful.event(event)["name"], "alice")
    stop(forgetful)


for name in "alice", "carol":
    run(name, "contacts", "add", "bob", calls.CARDS["bob"])
    run("bob", "contacts", "add", name, calls.CARDS[name])


@check("a recorded text by address does not appear again, but the same words sent twice do")
def _():
    since, listening = time.time(), begin(["listen"])
    for number in 1, 2:
        run("alice", "send", "bob", "--by-address", "--text", "yes")
        listening.event("text", number)
    packets = recorded(DELIVERED)
    stop(listening)
    listening = begin(["listen"], packets)
    run("carol", "send", "bob", "--by-address", "--text", "after the replay")
    expect("first text", listening.event("text")["text"], "after the replay")
    stop(listening)
    shows_without_memory(["listen"], packets, "text", since)


@check("a recorded call does not ring again")
def _():
    # With a second device, a call rings before the relay has opened it.
    os.unlink(calls.path("tablet.id"))
    joining = calls.Run("tablet", "devices", "join", calls.CARDS["bob"])
    run("bob", "devices", "add", joining.event("device")["device_code"])
    expect("exit of join", joining.wait(60), 0)
    answer = "answer", "--ask", *QUIET
    since, answering = time.time(), begin(answer)
    calling = calls.call("alice", "bob", *QUIET)
    answering.event("incoming", seconds=60)
    packets = recorded(INVITE, DELIVERED)
    stop(calling, answering)
    answering = begin(answer, packets)
    calling = calls.call("carol", "bob", *QUIET)
    expect("first caller", answering.event("incoming", seconds=60)["name"], "carol")
    stop(calling, answering)
    shows_without_memory(answer, packets, "incoming", since)


@check("a call rings in each program that shares the folder")
def _():
    first, second = (begin(("answer", "--ask", *QUIET)) for _ in range(2))
    second.process.send_signal(signal.SIGSTOP)
    try:
        calling = calls.call("alice", "bob", *QUIET)
        first.event("incoming", seconds=60)
    finally:
        second.process.send_signal(signal.SIGCONT)
    expect("caller", second.event("incoming", seconds=60)["name"], "alice")
    stop(calling, first, second)


lab.run_checks()
