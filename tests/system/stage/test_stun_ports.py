#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""The relay's further ports for STUN (docs/protocol/native.md): one round trip shows what a NAT does for each
destination port, and nothing but Binding requests is served there. And the relay as a witness of where somebody receives.

    host == its NAT == core == relay:3478, 3480-3495
"""
import hashlib
import os
import pathlib
import struct
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
import lab
import native_keys
import pairs
from lab import check, expect
from turn_client import *  # noqa: F403

PORTS = [3478, *range(3480, 3496)]
PROOF_SECRET, PROOF_CHALLENGE = 0xC2AE, 0xC2AF

pairs.enter("cone=cone/v6 full=full-cone random=symmetric seq=symmetric-sequential")
if lab.coturn():
    lab.skip("turnserver has no such ports")


def answers(sock, requests, seconds=3):
    """{transaction: (message, source port)} of the requests, (message, port) each; asked again until all are answered."""
    server = lab.RELAY6 if ":" in lab.endpoint(sock)[0] else lab.RELAY4
    waiting, found = {raw[8:20]: (raw, port) for raw, port in requests}, {}
    deadline = time.monotonic() + seconds
    while waiting and time.monotonic() < deadline:
        for raw, port in waiting.values():
            sock.sendto(raw, (server, port))
        while waiting and (got := lab.receive(sock, 0.5))[0]:
            message = parse(got[0])
            found[message.transaction] = message, got[1][1]
            waiting.pop(message.transaction, None)
    return found


def samples(name, family=4):
    """The outside port for each of PORTS, which were asked at once."""
    with pairs.host(name).udp(0, family) as sock:
        requests = [(build(BINDING), port) for port in PORTS]
        found = answers(sock, requests)
        for raw, port in requests:
            assert raw[8:20] in found, f"{name}: no answer from port {port}"
            expect(f"{name}: source of the answer", found[raw[8:20]][1], port)
        return lab.endpoint(sock)[1], [found[raw[8:20]][0].address()[1] for raw, _ in requests]


@check("a cone shows one outside port to all of them, over both families")
def _():
    for family in 4, 6:
        inside, outside = samples("cone", family)
        expect(f"IPv{family}", outside, [inside] * len(PORTS))


@check("a symmetric NAT shows one to each: in sequence, or at random")
def _():
    _, outside = samples("seq")
    expect("sequence", outside, list(range(outside[0], outside[0] + len(PORTS))))
    _, outside = samples("random")
    assert len(set(outside)) >= len(PORTS) - 2, f"random ports: {outside}"  # two may be the same
    assert max(outside) - min(outside) > 1000, f"random ports: {outside}"


@check("nothing but Binding requests is answered there")
def _():
    others = [build(ALLOCATE, attributes=[(REQUESTED_TRANSPORT, transport())]), build(REFRESH),
              build(CREATE_PERMISSION), build(CHANNEL_BIND),
              build(BINDING, INDICATION), build(BINDING, SUCCESS), build(SEND, INDICATION), channel_data(0x4000, b"voice"),
              struct.pack("!BBBB", 4, 1, 1, 0) + os.urandom(8) + bytes(28)]  # SOLICIT of the native protocol
    for family, server in (4, lab.RELAY4), (6, lab.RELAY6):
        with pairs.host("cone").udp(0, family) as sock:
            # The same are answered on the relay's own port: an Allocate with 401, SOLICIT with CHALLENGE.
            for raw in others[0], others[-1]:
                sock.sendto(raw, (server, 3478))
                assert lab.receive(sock)[0], f"no answer from {server}:3478 to {raw[:4].hex()}"
            for port in 3480, 3495:
                for raw in others:
                    sock.sendto(raw, (server, port))
                last = build(BINDING)
                sock.sendto(last, (server, port))
                data, source = lab.receive(sock)
                assert data and data[8:20] == last[8:20] and source[1] == port, f"{server}:{port} answered {data}"


@check("a change of port is answered from the last of them, which tells filtering by port from the rest")
def _():
    for name, wanted in ("full", [3495, 3478]), ("cone", [3478]):
        with pairs.host(name).udp() as sock:
            change = build(BINDING, attributes=[(CHANGE_REQUEST, u32(2))])
            sock.sendto(change, (lab.RELAY4, 3478))
            control = build(BINDING)
            sock.sendto(control, (lab.RELAY4, 3478))
            seen = []
            while 3478 not in seen:
                data, source = lab.receive(sock)
                assert data, f"{name}: no answer"
                expect("transaction", data[8:20], (change if source[1] == 3495 else control)[8:20])
                seen.append(source[1])
            expect(name, seen, wanted)


@check("the relay proves to one where the other receives, and nowhere else")
def _():
    secret = os.urandom(16)
    challenge = hashlib.blake2b(b"Blindrelay 2026-11 address proof" + secret, digest_size=16).digest()
    with pairs.host("cone").udp() as judge, pairs.host("random").udp() as prover:
        question = build(BINDING, attributes=[(PROOF_SECRET, secret)])
        (message, _), = answers(judge, [(question, 3478)]).values()
        key = message.get(PROOF_SECRET)
        # Any port is a witness; the proof is of the address.
        for port in 3478, 3490:
            question = build(BINDING, attributes=[(PROOF_CHALLENGE, challenge)])
            (message, _), = answers(prover, [(question, port)]).values()
            proof = message.get(PROOF_CHALLENGE)
            outside = bytes(map(int, pairs.host("random").outside4.split(".")))
            expect("proof", proof, native_keys.siphash(key, b"\x04" + outside))
            expect("address", message.address()[0], pairs.host("random").outside4)


lab.run_checks()
