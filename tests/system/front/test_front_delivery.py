#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""With the file of `relayctl setup`, a client by TCP or TLS gets each answer and a whole key frame, and no stale speech.

    client == TCP, TLS ==> relay-front == rings ==> relay <== UDP == peer
"""
import os
import pathlib
import re
import signal
import socket
import ssl

import lab
from fixtures import front_lab
from lab import check, expect
from turn_client import REFRESH, Client, channel_data, parse, rest_credentials

lab.enter(one_segment=1)
if lab.coturn():
    lab.skip("relay-front is not coturn's")
PEER = lab.udp("peer", lab.PEER4)
SO_RCVBUFFORCE = 33
ROUNDS = 30


def run(where, *command):
    done = lab.run_in(where, *command)
    expect(f"{command}: {done.stderr}", done.returncode, 0)
    return done.stdout


def start_with_setup():
    lab.shell("lab_stop controlplane; lab_stop dataplane")
    run("relay", "ip", "route", "add", "default", "via", lab.CLIENT4)
    path = pathlib.Path(lab.LAB_CONFIG)
    path.write_text(f"[node]\nstate = {lab.LAB_DIR}/state\nrun = {lab.LAB_DIR}/run\n[front]\nenabled = yes\n")
    run("relay", f"{lab.LAB_BIN}/relayctl", "setup", "--replace", "--file", str(path))
    expect("start", lab.shell("lab_dataplane_start && lab_controlplane_start && lab_front_start").returncode, 0)
    return rest_credentials(re.search(r"(?m)^secret = (\S+)", path.read_text())[1])


LOGIN = start_with_setup()


def call(sock):
    client = Client(sock, (lab.RELAY4, 3478), *LOGIN)
    front_lab.MADE.append(client)
    expect("Allocate", client.allocate().code, 0)
    expect("ChannelBind", client.bind(0x4000, lab.endpoint(PEER)).code, 0)
    return client


def calls(**how):
    """Returns clients by TCP, TLS 1.3 and TLS 1.2. Each is written to by other code."""
    old = front_lab.unchecked()
    old.maximum_version = ssl.TLSVersion.TLSv1_2
    return [call(front_lab.Stream(lab.RELAY4, tls=tls, **how)) for tls in (None, True, old)]


def send(client, packets, witness):
    """Returns when the packets have passed as much of the relay as the witness's do."""
    for packet in packets:
        PEER.sendto(packet, client.relayed[0])
    PEER.sendto(b"mark", witness.relayed[0])
    assert witness.receive(lab.patient(5)), "the mark was lost"


@check("a burst of 500 KB arrives whole")
def _():
    witness = call(lab.udp("client", lab.CLIENT4))
    frame = [number.to_bytes(4, "big") + bytes(1096) for number in range(455)]
    client = call(front_lab.Stream(lab.RELAY4, tls=True))
    client.sock.tcp.setsockopt(socket.SOL_SOCKET, SO_RCVBUFFORCE, 1 << 22)
    os.kill(lab.pid("front"), signal.SIGSTOP)
    try:
        for at in range(0, len(frame), 50):
            send(client, frame[at:at + 50], witness)
    finally:
        os.kill(lab.pid("front"), signal.SIGCONT)
    came = [item[2] for item in client.all_so_far()]
    assert came == frame, f"{len(came)} of {len(frame)} packets came"


@check("a frame's large packets and its short last one reach the peer in their order")
def _():
    for client in calls():
        for _ in range(20):
            frame = [bytes([number]) * (1400 if number < 5 else 400) for number in range(6)]
            client.sock.send_bytes(b"".join(channel_data(0x4000, packet) for packet in frame))
            expect("order", [lab.receive(PEER)[0][0] for _ in frame], list(range(6)))


@check("a heavy stream does not take the quota of the other clients at its address")
def _():
    witness = call(lab.udp("client", lab.CLIENT4))
    heavy, *voices = [call(front_lab.Stream(lab.RELAY4)) for _ in range(11)]
    os.kill(lab.pid("front"), signal.SIGSTOP)
    try:
        for _ in range(ROUNDS):
            send(heavy, [bytes(1100)] * 80, witness)
            for client in voices:
                send(client, [bytes(100)], witness)
    finally:
        os.kill(lab.pid("front"), signal.SIGCONT)
    assert len(heavy.all_so_far()) < 80 * ROUNDS, "the ring never was full"
    came = [len(client.all_so_far()) for client in voices]
    assert came.count(ROUNDS) >= len(voices) - 2, came  # a few may share the heavy stream's hash


@check("less than a second of speech waits in the socket of a link that stalls")
def _():
    witness, clients = call(front_lab.Stream(lab.RELAY4)), calls(address=lab.CLIENT4B)
    run("client", "ip", "rule", "add", "from", lab.CLIENT4B, "blackhole")
    try:
        for client in clients:
            for _ in range(60):
                send(client, [bytes(100)] * 5, witness)
        unsent = [int(one) for one in re.findall(r"notsent:(\d+)", run("relay", "ss", "-Htni", "dst", lab.CLIENT4B))]
    finally:
        run("client", "ip", "rule", "del", "from", lab.CLIENT4B, "blackhole")
    assert len(unsent) == len(clients) and max(unsent) < 50 * 104, f"unsent bytes: {unsent}"


@check("300 requests are sent once while no control plane runs, and each gets one answer")
def _():
    clients = calls()
    lab.shell("lab_controlplane_stop KILL")
    asked = {client: [client.message(REFRESH) for _ in range(100)] for client in clients}
    for client, requests in asked.items():
        client.sock.send_bytes(b"".join(requests))
        client.binding()  # has passed the worker behind them
    lab.shell("lab_controlplane_start")
    for client, requests in asked.items():
        answers, missing = [], {request[8:20] for request in requests}
        while missing:
            answer = client.wait(lambda data, _: parse(data), lab.patient(10))
            assert answer, f"{len(missing)} requests got no answer"
            answers += [answer.code] * (answer.method == REFRESH)
            missing.discard(answer.transaction)
        expect("answers", answers, [0] * len(requests))


lab.run_checks()
