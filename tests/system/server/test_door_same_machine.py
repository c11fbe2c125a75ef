#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Programs on the relay's own machine, as small installations have them (a media server, a SIP switch): they use the
relay as its clients, and clients reach them as their peers where [peers] allow names the address.

    client --> relay (11.0.0.1) <-- media server on the same machine (11.0.0.1) --> peer
"""
# light
# sanitizers
import os
import signal
import struct

import lab
from lab import check, endpoint, expect, receive
from native import call
from native_lab import arrived, registered
from turn_client import *  # noqa: F403

# Of IPv6 only a network is allowed that holds the relay's address: that does not open the machine's own services.
lab.enter(workers=2, peers_lines="allow = 11.0.0.1\nallow = 2a00:b10c:1::/64")


def own_client(address):
    sock = lab.udp("relay", address)
    one = Client(sock, (address, 3478), lab.LAB_USER, lab.LAB_PASSWORD)
    lab.CLIENTS.append(one)
    return one


def talk(one, peer, size=100):
    data = bytes(n % 251 for n in range(size))
    one.send_channel(0x4000, data)
    expect(f"{size} bytes at the peer", receive(peer)[0] == data, True)
    peer.sendto(data, one.relayed[0])
    expect(f"{size} bytes at the client", (one.receive() or (0, 0, b""))[2] == data, True)


def serves(server, peer_address):
    one, peer = own_client(server), lab.udp("peer", peer_address)
    expect("Binding", one.binding().address(), endpoint(one.sock))
    family = (REQUESTED_ADDRESS_FAMILY, u8x4(IPV6 if ":" in peer_address else IPV4))
    expect("Allocate", one.allocate(family).code, 0)
    expect("ChannelBind", one.bind(0x4000, endpoint(peer)).code, 0)
    for size in 100, 4000:
        talk(one, peer, size)
    other = lab.udp("peer", peer_address)
    expect("CreatePermission", one.permit(endpoint(other)).code, 0)
    other.sendto(b"by indication", one.relayed[0])
    expect("Data indication", (one.receive() or (0, 0, b""))[2], b"by indication")


@check("a program on the machine is a client")
def client4():
    serves(lab.RELAY4, lab.PEER4)


@check("the same over IPv6")
def client6():
    serves(lab.RELAY6, lab.PEER6)


@check("a program on the machine is a peer", coturn="needs another option for it")
def as_peer():
    media, one = lab.udp("relay", lab.RELAY4), lab.client()
    expect("Allocate", one.allocate().code, 0)
    expect("ChannelBind", one.bind(0x4000, endpoint(media)).code, 0)
    for size in 100, 4000:
        talk(one, media, size)
    other = lab.udp("relay", lab.RELAY4)
    one.send(endpoint(other), b"by indication")
    expect("Send indication", receive(other)[0], b"by indication")


@check("key frames of a media server that come while the relay has no CPU all arrive", coturn="has no dataplane")
def key_frames():
    media, viewers = lab.udp("relay", lab.RELAY4), [lab.client() for _ in range(6)]
    frame, so_rcvbufforce = [b"%100d" % number for number in range(500)], 33
    for one in viewers:
        one.sock.setsockopt(socket.SOL_SOCKET, so_rcvbufforce, 1 << 22)
        expect("Allocate", one.allocate().code, 0)
        expect("ChannelBind", one.bind(0x4000, endpoint(media)).code, 0)
    os.kill(lab.pid("dataplane"), signal.SIGSTOP)
    try:
        for data in frame:
            for one in viewers:
                media.sendto(data, one.relayed[0])
    finally:
        os.kill(lab.pid("dataplane"), signal.SIGCONT)
    for one in viewers:
        for data in frame:
            expect("at a viewer", receive(one.sock)[0], channel_data(0x4000, data))


@check("client and peer, both on the machine", coturn="needs another option for it")
def both():
    media, one = lab.udp("relay", lab.RELAY4), own_client(lab.RELAY4)
    expect("Allocate", one.allocate().code, 0)
    expect("ChannelBind", one.bind(0x4000, endpoint(media)).code, 0)
    talk(one, media)


@check("two clients of the relay, one of them on the machine")
def two_clients():
    here, there = own_client(lab.RELAY4), lab.client()
    for one in here, there:
        expect("Allocate", one.allocate().code, 0)
    for one, other in (here, there), (there, here):
        expect("ChannelBind", one.bind(0x4000, other.relayed[0]).code, 0)
    for one, other in (here, there), (there, here):
        one.send_channel(0x4000, b"to the other")
        expect("at the other", (other.receive() or (0, 0, b""))[2], b"to the other")


@check("the machine's own services stay closed without a rule for the address", coturn="has other rules")
def closed():
    service, one = lab.udp("relay", lab.RELAY6), lab.client(server=lab.RELAY6)
    expect("Allocate", one.allocate((REQUESTED_ADDRESS_FAMILY, u8x4(IPV6))).code, 0)
    expect("ChannelBind to a service", one.bind(0x4000, endpoint(service)).code, 403)
    expect("CreatePermission for other clients' relayed ports", one.permit(endpoint(service)).code, 0)
    one.send(endpoint(service), b"shall not arrive")
    peer = lab.udp("peer", lab.PEER6)
    expect("CreatePermission", one.permit(endpoint(peer)).code, 0)
    one.send(endpoint(peer), b"after it")
    expect("at the peer", receive(peer)[0], b"after it")
    expect("at the service", receive(service, 0.1)[0], None)


@check("the relay's own ports are nobody's peer", coturn="has other rules")
def own_ports():
    one = lab.client()
    expect("Allocate", one.allocate().code, 0)
    expect("ChannelBind to the listen port", one.bind(0x4000, (lab.RELAY4, 3478)).code, 403)


@check("a program on the machine is a client of the native protocol", coturn="knows nothing of it")
def native_client():
    for address in lab.RELAY4, lab.RELAY6:
        here = registered("relay", address, server=address)
        there = registered("peer", lab.PEER6 if ":" in address else lab.PEER4)
        ours, theirs, _ = call(here, there)
        for sender, receiver, handle in (here, there, ours), (there, here, theirs):
            sender.send(handle, b"by handle")
            expect("data by handle arrived", arrived(receiver, b"by handle") is not None, True)


def fragment6(source, destination, source_port, payload):
    """A whole UDP datagram behind a fragment header, from anybody."""
    a, b = (socket.inet_pton(socket.AF_INET6, x) for x in (source, destination))
    length = 8 + len(payload)
    udp = struct.pack("!HHHH", source_port, 3478, length, 0) + payload
    total = sum(struct.unpack(f"!{(40 + length) // 2}H", a + b + struct.pack("!II", length, 17) + udp))
    while total >> 16:
        total = (total & 0xFFFF) + (total >> 16)
    udp = udp[:6] + struct.pack("!H", ~total & 0xFFFF or 0xFFFF) + udp[8:]
    return struct.pack("!IHBB", 6 << 28, 8 + length, 44, 64) + a + b + struct.pack("!BBHI", 17, 0, 0, 7) + udp


@check("the wire cannot pose as a program on the machine", coturn="believes it")
def spoofed():
    victim = lab.udp("relay", lab.RELAY6)
    honest = lab.udp("client", lab.CLIENT6)
    with lab.namespace("client"):
        raw = socket.socket(socket.AF_INET6, socket.SOCK_RAW, socket.IPPROTO_RAW)
    for sender in victim, honest:  # the second shows that the first was not lost
        raw.sendto(fragment6(*endpoint(sender)[:1], lab.RELAY6, endpoint(sender)[1], build(BINDING)), (lab.RELAY6, 0))
    expect("an answer to the honest one", receive(honest)[0] is not None, True)
    expect("an answer to the victim", receive(victim, 0.1)[0], None)
    raw.close()


lab.run_checks()
