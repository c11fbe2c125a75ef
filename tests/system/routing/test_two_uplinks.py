#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""Media spreads over two equal uplinks, leaves one whose cable is pulled, and comes back to it.

    relay0 - t0 ---- c0 11.0.0.2
                                    the client's namespace, with all clients and peers in 11.64.0.0/16
    relay1 - t1 ---- p0 11.0.1.2

The ports are of the type tap. As with a whole NIC, only the dataplane sees their links."""
import fcntl
import os
import re
import socket
import struct

import lab
from lab import check, expect, wait_for

lab.enter(port="tap", listen="v4", turn_lines="quota = 0")
CALLS, CHANNEL = 48, 0x4001
TUNSETIFF, IFF_TAP, IFF_RUNNING, RTMGRP_LINK = 0x400454CA, 2, 0x40, 1


def ip(where, line):
    done = lab.run_in(where, "ip", *line.split())
    expect(f"ip {line}: {done.stderr}", done.returncode, 0)


def open_call(number, by_channel):
    client, peer = lab.client(f"11.64.{number}.1"), lab.udp("client", f"11.64.{100 + number}.1")
    expect("Allocate", client.allocate().code, 0)
    there = lab.endpoint(peer)
    expect("permission", (client.bind(CHANNEL, there) if by_channel else client.permit(there)).code, 0)
    return client, peer


def shares(by_channel):
    """Sends a packet each way in each call. Returns how many each uplink has carried."""
    for client, peer in calls[by_channel]:
        if by_channel:
            client.send_channel(CHANNEL, b"media")
        else:
            client.send(lab.endpoint(peer), b"media")
        peer.sendto(b"media", client.relayed[0])
    return [sum(not packet["outgoing"] and packet["source"] == lab.RELAY4
                for packet in iter(lambda: wire.next(seconds=0.1), None)) for wire in wires]


def wait_until_all_arrive(judge, what):
    def is_right(counts):
        return sum(counts) == 2 * CALLS and judge(counts)
    wait_for(lambda: is_right(shares(False)) and is_right(shares(True)), 20, what)


def is_even(counts):
    return min(counts) >= sum(counts) / 4


ip("peer", f"link set p0 netns {lab.NS_CLIENT}")
lab.run_in("client", "sysctl", "-qw", "net.ipv4.conf.all.rp_filter=0", "net.ipv4.conf.p0.rp_filter=0")
for step in "address add 11.0.1.2/24 dev p0", "link set p0 up", "route add local 11.64.0.0/16 dev lo":
    ip("client", step)
ip("relay", "route add 11.64.0.0/16 nexthop via 11.0.0.2 dev relay0 nexthop via 11.0.1.2 dev relay1")
calls, wires = {}, []


def start_calls():
    """Opens the sockets, which the lab closes after each check."""
    calls.update({kind: [open_call(number, kind) for number in range(CALLS)] for kind in (False, True)})
    wires[:] = [lab.Frames("client", name) for name in ("c0", "p0")]


@check("indications and channels use both uplinks, leave a dead one, and return to it")
def _():
    start_calls()
    wait_until_all_arrive(is_even, "media on both uplinks")
    ip("relay", "link set t1 down")
    wait_until_all_arrive(lambda counts: counts[1] == 0, "all media on the first uplink")
    assert "NO-CARRIER" in lab.run_in("relay", "ip", "link", "show", "relay1").stdout
    ip("relay", "link set t1 up")
    wait_until_all_arrive(is_even, "media on both uplinks again")


@check("media returns to a next hop that the kernel had marked as dead")
def _():
    start_calls()
    expect("sysctl", lab.run_in("relay", "sysctl", "-qw", "net.ipv4.conf.all.ignore_routes_with_linkdown=1",
                                "net.ipv6.conf.all.ignore_routes_with_linkdown=1").returncode, 0)
    for fault, repair in (("link set t1 down", "link set t1 up"),
                          ("-4 address flush dev relay1", "address add 11.0.1.1/24 dev relay1")):
        ip("relay", fault)
        wait_until_all_arrive(lambda counts: counts[1] == 0, f"all media on the first uplink after {fault}")
        ip("relay", repair)
        wait_until_all_arrive(is_even, f"media on both uplinks after {repair}")


@check("media follows the weights of a route and of a nexthop group")
def _():
    start_calls()
    ip("relay", "route replace 11.64.0.0/16 nexthop via 11.0.0.2 weight 6 nexthop via 11.0.1.2")
    wait_until_all_arrive(lambda counts: counts[0] > 2 * counts[1] > 0, "most media on the first uplink")
    for line in ("nexthop add id 1 via 11.0.0.2 dev relay0", "nexthop add id 2 via 11.0.1.2 dev relay1",
                 "nexthop add id 3 group 1,10/2,60", "route replace 11.64.0.0/16 nhid 3"):
        ip("relay", line)
    wait_until_all_arrive(lambda counts: counts[1] > 2 * counts[0] > 0, "most media on the second uplink")


def cable_overtakes():
    """Pulls the cable after another link has lost its carrier. Returns True if the kernel acts on the cable first."""
    ip("relay", "link set t1 up")
    ip("relay", "link set other carrier on")
    wait_for(lambda: "linkdown" not in lab.run_in("relay", "ip", "route").stdout, 10, "all links")
    # The test only listens, because a query by `ip` would hurry the events.
    with lab.namespace("relay"), socket.socket(socket.AF_NETLINK, socket.SOCK_RAW) as events:
        cable, other = map(socket.if_nametoindex, ("relay1", "other"))
        events.bind((0, RTMGRP_LINK))
        events.settimeout(30)
        ip("relay", "link set other carrier off")
        ip("relay", "link set t1 down")
        while True:
            link, flags = struct.unpack_from("iI", events.recv(65536), 20)
            if link in (cable, other) and not flags & IFF_RUNNING:
                return link == cable


if [int(part) for part in re.findall(r"\d+", os.uname().release)[:2]] < [6, 8]:
    print("skipped the kernel's routes: before Linux 6.8, a link's event cannot be hurried")
else:
    @check("the routes of TCP leave a dead uplink without waiting for the kernel's batch of link events")
    def _():
        with lab.namespace("relay"):
            fcntl.ioctl(os.open("/dev/net/tun", os.O_RDWR), TUNSETIFF, struct.pack("16sH22x", b"other", IFF_TAP))
        for line in "link set other up", "address add 11.0.9.1/24 dev other":
            ip("relay", line)
        wait_for(cable_overtakes, 10, "the cable's event to come first")


lab.run_checks()
