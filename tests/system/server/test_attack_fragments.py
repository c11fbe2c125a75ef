#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Attacks, row "fragment floods": what comes in fragments goes through the kernel's reassembly and one thread of the
relay. Neither beginnings without an end nor a flood of whole datagrams in fragments costs a live call a packet, takes
memory, or keeps other networks' fragments out for good.

    attacker (raw socket, forged sources) -- 40,000 frames, then 80,000 --> relay <--> client with a live channel
"""
import socket
import struct

import lab
from lab import check, endpoint, expect, receive, wait_for
from turn_client import *  # noqa: F403

lab.enter()
if lab.coturn():
    lab.skip("it is about the relay's own door")
FLAT_KIB = 4096
FORGED, FLOOD = 40_000, 40_000
SECONDS = 1  # that the kernel keeps an unfinished datagram, in this test
lab.run_in("relay", "sysctl", "-qw", f"net.ipv4.ipfrag_time={SECONDS}")


def resident():
    with open(f"/proc/{lab.pid('dataplane')}/status") as status:
        return next(int(line.split()[1]) for line in status if line.startswith("VmRSS:"))


def mac(where, interface):
    out = lab.run_in(where, "cat", f"/sys/class/net/{interface}/address").stdout.strip()
    return bytes.fromhex(out.replace(":", ""))


ETHERNET = mac("relay", "r0") + mac("client", "c0") + b"\x08\0"
with lab.namespace("client"):
    RAW = socket.socket(socket.AF_PACKET, socket.SOCK_RAW)
    RAW.bind(("c0", 0))


def fragment(source, number, offset, more, part):
    """part: bytes behind the IP header; offset in units of 8 bytes."""
    header = bytearray(struct.pack("!BBHHHBBHI4s", 0x45, 0, 20 + len(part), number & 0xFFFF, more << 13 | offset, 64, 17, 0,
                                   source, socket.inet_aton(lab.RELAY4)))
    total = sum(struct.unpack("!10H", header))
    total = (total & 0xFFFF) + (total >> 16)
    struct.pack_into("!H", header, 10, ~((total & 0xFFFF) + (total >> 16)) & 0xFFFF)
    return ETHERNET + header + part


def send(frame):
    try:
        RAW.send(frame)
    except OSError:  # the queue was full: that frame is not counted
        pass


class Call:
    """A live call."""

    def __init__(self):
        self.peer, self.client = lab.udp("peer", lab.PEER4), lab.client()
        expect("Allocate", self.client.allocate().code, 0)
        expect("ChannelBind", self.client.bind(0x4000, endpoint(self.peer)).code, 0)

    def lives(self, number):
        """One datagram in one piece, there and back."""
        data = b"alive %d" % number
        self.client.send_channel(0x4000, data)
        expect("of the live call, at the peer", receive(self.peer)[0], data)
        self.peer.sendto(data, self.client.relayed[0])
        expect("of the live call, at the client", (self.client.receive() or (0, 0, b""))[2], data)

    def in_fragments(self):
        """Whether a long datagram of the client arrives."""
        data = bytes(3000)
        self.client.send_channel(0x4000, data)
        return receive(self.peer, 0.5)[0] == data


@check("beginnings without an end, from everywhere")
def unfinished():
    call = Call()
    expect("a datagram in fragments before", call.in_fragments(), True)
    before = resident()
    first = struct.pack("!HHHH", 1024, 3478, 2000, 0) + bytes(1392)
    for number in range(FORGED):
        send(fragment(0x0C000000 + number * 7919 % (1 << 24), number, 0, 1, first))
        if number % 2000 == 0:
            call.lives(number)
    expect("KiB that it took", max(0, resident() - before) < FLAT_KIB, True)
    wait_for(call.in_fragments, 10 + SECONDS, "a datagram in fragments after the flood")


@check("whole datagrams in fragments, from one network")
def flood():
    call, before, served = Call(), resident(), 0
    payload = struct.pack("!HHHH", 1024, 3478, 8 + 16, 0) + build(BINDING)[:16]
    for number in range(FLOOD):
        source = 0x0C000000 + number % 250
        send(fragment(source, number, 0, 1, payload[:16]))
        send(fragment(source, number, 2, 0, payload[16:]))
        if number % 2000 == 0:
            call.lives(number)
            served += any(call.in_fragments() for _ in range(3))
    expect("of another network's datagrams in fragments", served, FLOOD // 2000)
    expect("KiB that it took", max(0, resident() - before) < FLAT_KIB, True)


lab.run_checks()
