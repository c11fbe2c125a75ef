#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# limit: 300
"""A site whose BGP and BFD pass through the dataplane, as with pci ports. A restart of the dataplane silences the machine, so
the router moves its flows to the other one for a while.

    client, peer ==== router ==== tap port, TAP relay0: relay, relay2
"""
import errno
import signal
import socket

import lab
from fixtures import site_lab
from lab import check, expect, wait_for

lab.enter(site=2, port="tap", site_bfd=2000, site_delay=0, site_keepalived="no")
ONE, TWO = site_lab.machines()
ENTRANCES = lab.ENTRANCE4, lab.ENTRANCE6
TCP_REPAIR = 19


def held_back(machine):
    return sum(worker["events"].get("resets_withheld", 0) for worker in machine.told("stats")["workers"])


def is_open(connection):
    return connection.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 1) == b"\x01"  # TCP_ESTABLISHED


@check("TLS calls at the entrance go on after a crash, although BFD has moved them to the other machine meanwhile")
def _():
    site_lab.wait_until_well()
    with site_lab.calls_on(ONE, site_lab.Echo(), [(site_lab.allocate_by_tls, entrance) for entrance in ENTRANCES]) as calls:
        ONE.end("dataplane", signal.SIGKILL)
        wait_for(lambda: [site_lab.announced(entrance) for entrance in ENTRANCES] == [[2], [2]], 20, "BFD to end the routes")
        before = held_back(TWO)
        for call in calls:
            call.send_channel(site_lab.CHANNEL, b"astray")
        wait_for(lambda: held_back(TWO) >= before + len(calls) or not all(is_open(call.sock.tcp) for call in calls), 10,
                 "the other machine to get the segments")
        ONE.run("lab_dataplane_start")
        site_lab.go_on(calls, "afterwards")


@check("a closed port of the entrance still refuses, and an own address still resets a connection that it does not know")
def _():
    site_lab.wait_until_whole()
    for entrance, own in zip(ENTRANCES, (TWO.own4, TWO.own6)):
        family = socket.AF_INET6 if ":" in own else socket.AF_INET
        with lab.namespace("client"):
            refused, unknown = socket.socket(family), socket.socket(family)
        with refused, unknown:
            refused.settimeout(lab.patient(5))
            expect("a closed port", refused.connect_ex((entrance, 9)), errno.ECONNREFUSED)
            unknown.setsockopt(socket.IPPROTO_TCP, TCP_REPAIR, 1)  # connects without a handshake
            unknown.connect((own, 443))
            unknown.setsockopt(socket.IPPROTO_TCP, TCP_REPAIR, 0)
            wait_for(lambda: not is_open(unknown), 10, "the reset")


lab.run_checks()
