#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# sanitizers
# needs: build/tests/observer_peer
"""No header of a frame tells chaff from a cell: not Ethernet, IP or UDP, and not the trunk's sequence space or number.

    client: relay_peer.py ==08== relay with two workers
                        ^ capture

The far relay is played, so the test can open each captured frame and knows its kind. The observer gets only the headers.
"""
import base64
import collections
import os
import random
import socket
import struct
import subprocess

import lab
import native_lab
from lab import expect

lab.enter(workers=2, port="af_packet")  # which has a queue for each worker
try:
    from fixtures import onion_peer
    from fixtures import relay_peer
    from noise_hfs import Handshake, KeyPair
except ImportError as missing:
    lab.skip(f"python3-cryptography is not installed: {missing}")
KEY = base64.b64decode(lab.status()["registration"]["relay_key"])
FRAMES, SENDERS, ETH_P_ALL = 1600, 32, 3
EXTEND, EXTENDED, LARGE, CELL_SIZE = 141, 142, 2, 1148
FRAME_HEADER, FRAME_SIZE = 16, CELL_SIZE + 32
CHAFF_ASKS = b"\0\1".ljust(CELL_SIZE, b"\0")
BINDING = bytes.fromhex("000100002112a442") + bytes(12)
SECRETS = {4: os.urandom(32), 6: os.urandom(32)}
PORT = 4000


def make_circuit(peer):
    """Makes a circuit that comes through the trunk and ends at the relay. Returns its handle and its key."""
    noise = Handshake(b"Noise_NKhfs_25519+MLKEM1024_AESGCM_SHA512", ("e es e1", "e ee ekem1"), True,
                      b"Blindrelay circuit 1", None, KEY)
    first = noise.write(bytes([LARGE, 0, 0, 0]), os.urandom(96))
    head, half = peer.control(EXTEND, struct.pack(">HHI", 0x0600, 1, 1 << 31 | 1)), len(first) // 2
    for piece in 0, 1:
        peer.send(peer.seal(head + bytes([0, piece << 4 | 2, 0, 0]) + first[piece * half:][:half]))
    pieces = sorted((peer.take_control(EXTENDED, 30) for _ in range(2)), key=lambda piece: piece[28])
    noise.read(b"".join(piece[32:] for piece in pieces))
    return pieces[0][22:28], noise.split()[0]


def capture(family, own, relay):
    """Has the relay send chaff and cells in random order. Returns (is a cell, headers) for each frame."""
    peer = relay_peer.Peer(lab.udp("client", own, PORT), (relay, 3478), SECRETS[family], KEY)
    peer.dial()
    peer.take_control(relay_peer.PING, 30)
    handle, key = make_circuit(peer)
    senders = [lab.udp("client", own) for _ in range(SENDERS)]  # their ports lead to both workers
    with lab.namespace("client"):
        wire = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ETH_P_ALL))
        wire.bind(("c0", ETH_P_ALL))
    wire.settimeout(30)
    chance, seen = random.Random(family), []
    for number in range(FRAMES):
        sender, wants_cell = chance.choice(senders), chance.random() < 0.5
        if wants_cell:
            # In a longer circuit, a cell makes the worker send on another wire too. No counter may show that.
            sender.sendto(BINDING, peer.place)
        asks = onion_peer.cell_away(LARGE, handle, [(key, number)], b"", bytes(CELL_SIZE)) if wants_cell else CHAFF_ASKS
        sender.sendto(peer.seal(asks, sequence_space=1), peer.place)
        inside = None
        while inside in (None, CHAFF_ASKS):
            packet = wire.recv(2048)
            inside = peer.open(packet[-FRAME_SIZE:])
            if inside:
                seen.append((inside[0] == 7, packet[:FRAME_HEADER - FRAME_SIZE]))
        expect("the answer is a cell", seen[-1][0], wants_cell)
    wire.close()
    # Else this trunk's round trip would delay the answers to chaff in the next one.
    peer.send(peer.seal(peer.control(relay_peer.BYE, bytes([3, 0, 0, 0]))))
    return seen


def area(seen):
    lines = "".join(f"{is_cell:d} {headers.hex()}\n" for is_cell, headers in seen)
    return float(subprocess.check_output([lab.ROOT / "build/tests/observer_peer"], input=lines, text=True))


def observe(family, own, relay):
    handed = native_lab.counted()["handoff_out"]
    seen = capture(family, own, relay)
    found = area(seen)
    print(f"IPv{family}: area {found:.3f}")
    # With 800 frames to judge, a coin has a standard deviation of 0.02.
    assert found < 0.6, f"the observer tells chaff from cells: area {found}"
    counts = collections.Counter((is_cell, *byte) for is_cell, headers in seen for byte in enumerate(headers))
    telling = [(at, value) for (is_cell, at, value), count in counts.items()
               if count >= 40 and not counts[not is_cell, at, value]]
    expect("offsets and values of bytes that only one kind has", telling, [])
    handed = native_lab.counted()["handoff_out"] - handed
    assert 0 < handed < sum(is_cell for is_cell, _ in seen), f"one worker got all cells: {handed} were handed over"
    marked = [(is_cell, bytes([headers[0] ^ is_cell]) + headers[1:]) for is_cell, headers in seen]
    expect("the area if one bit differs", area(marked), 1.0)


@lab.check("over IPv4, an observer of headers is no better than a coin")
def _():
    observe(4, lab.CLIENT4, lab.RELAY4)


@lab.check("the same over IPv6")
def _():
    observe(6, lab.CLIENT6, lab.RELAY6)


# With its address in the configuration, a peer gets frames of further sequence spaces from other ports.
PEERS = [f"peer = {base64.b64encode(KeyPair(SECRETS[family]).public).decode()} {address}:{PORT}"
         for family, address in ((4, lab.CLIENT4), (6, f"[{lab.CLIENT6}]"))]
with open(lab.LAB_CONFIG, "a", encoding="utf-8") as config:
    config.write("\n".join(["[federation]", "mode = open", *PEERS, "[onion]", "circuits = 64", ""]))
expect("reload", lab.relayctl("reload").returncode, 0)
lab.run_checks()
