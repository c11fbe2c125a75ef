#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# limit: 300
"""Two machines with one key, and a far relay (relay_peer.py) that is their peer. The test moves the home
address in the place of keepalived, so that both machines can hold it at once.

    far relay ==== router ==== relay, relay2
"""
import base64
import json
import os
import sys

import lab
import native
import native_lab
from fixtures import relay_peer, relay_record, site_lab
from lab import check, expect, wait_for
from noise_hfs import KeyPair

SECRET = bytes(range(32))
FAR_KEY = base64.b64encode(KeyPair(SECRET).public).decode()
lab.enter(site=2, site_bfd=5000, site_delay=0, site_keepalived="no", federation_lines=f"mode = closed\npeer = {FAR_KEY} 11.0.1.2")
ONE, TWO = site_lab.machines()
KEY = base64.b64decode(ONE.told("status")["registration"]["relay_key"])
SOCK = lab.udp("peer", lab.PEER4, 3478)
WIRES = [lab.Frames("router", f"to-{one.space}") for one in (ONE, TWO)]
TRUNKS = []  # the far relay's side of each handshake


def hold(machine, verb="add"):
    expect("ip", lab.run_in(machine.space, "ip", "address", verb, f"{lab.HOME4}/32", "dev", "r0").stderr, "")
    wait_for(lambda: machine.told("site")["home"] == (verb == "add"), 5, f"{machine} to notice")
    if verb == "add":
        wait_for(lambda: machine.told("peers")[0]["state"] != "resting", 5, f"{machine} to dial")


def route_to(machine):
    """Makes the router send the home address's packets to that machine, as a gratuitous ARP would."""
    mac = json.loads(lab.run_in(machine.space, "ip", "-j", "link", "show", "r0").stdout)[0]["address"]
    expect("ip", lab.run_in("router", "ip", "neighbour", "replace", lab.HOME4, "lladdr", mac, "dev", "b0").stderr, "")


def far_relay():
    return relay_peer.Peer(SOCK, (lab.HOME4, 3478), SECRET, KEY)


def trunks(machine):
    return [row for row in machine.told("peers") if row["state"] in ("up", "renewing")]


def dial(machine):
    """Opens a trunk to the machine. Each handshake of the far relay has the same session, index and random numbers."""
    route_to(machine)
    far, random = far_relay(), os.urandom
    far.session, far.index = bytes(8), b"same"
    os.urandom = lambda size: b"\7" * size
    try:
        far.dial()
    finally:
        os.urandom = random
    far.take_control(relay_peer.PING, lab.patient(5))
    TRUNKS.append(far)


def sent(wire):
    """Returns the datagrams for other relays that a machine has sent since the last call."""
    packets = iter(lambda: wire.next(seconds=0), None)
    return [packet for packet in packets if not packet["outgoing"]
            and packet["destination"] == lab.PEER4 and packet["data"][:1] == b"\x08"]


@check("a standby is ready without trunks, and answers no client or relay even if their packets reach it")
def _():
    route_to(TWO)
    client = lab.client(server=lab.HOME4)
    client.send_raw(native.build(native.SOLICIT))
    client.send_raw(far_relay().hello())
    client.binding()
    client.binding()  # the first may have overtaken an answer within one burst
    expect("answers", client.inbox, [])
    expect("warnings", [text for text in TWO.told("status")["warnings"] if "trunk" in text or "listen" in text], [])
    ready = "import urllib.request as r; r.urlopen('http://127.0.0.1:9478/ready')"
    wait_for(lambda: lab.run_in(TWO.space, sys.executable, "-c", ready).returncode == 0, 15, "/ready")
    expect("datagrams to the peer", sent(WIRES[1]), [])


@check("the new holder dials its peer from the home address, which its record names")
def _():
    route_to(ONE)
    hold(ONE)
    far = far_relay()
    expect("key", far.answer(), KEY)
    far.send(far.seal(far.control(relay_peer.PING, bytes(28))))
    far.take_control(relay_peer.PONG, lab.patient(5))
    TRUNKS.append(far)
    expect("record", relay_record.read(far.remote_record)["addresses"], [(lab.HOME4, 3478), (lab.HOME6, 3478)])
    native_lab.registered(server=lab.HOME4)
    native_lab.release()


@check("the trunk outlives a restart of the holder's control plane")
def _():
    ONE.run("systemctl restart relay-controlplane")
    wait_for(lambda: trunks(ONE), 10, "the trunk to be listed")
    far = TRUNKS[0]
    far.send(far.seal(far.control(relay_peer.PING, bytes(28))))
    far.take_control(relay_peer.PONG, lab.patient(5))


@check("while both machines hold the address, and after it has moved back, no trunk key or nonce is used twice")
def _():
    dial(ONE)
    hold(TWO)
    dial(TWO)
    expect("both have a trunk", [len(trunks(one)) for one in (ONE, TWO)], [1, 1])
    hold(ONE, "delete")
    expect("trunks of the standby", trunks(ONE), [])
    hold(ONE)
    hold(TWO, "delete")
    dial(ONE)
    packets = [(number, packet) for number, wire in enumerate(WIRES) for packet in sent(wire)]
    expect("sources", sorted({packet["source"] for _, packet in packets}), [lab.HOME4])
    uses, sealers = [], {}
    for number, packet in packets:
        frame = packet["data"]
        keys = [key for key, far in enumerate(TRUNKS) if far.open(frame) is not None]
        if frame[1] == relay_peer.FRAME:
            expect("handshakes whose key opens a frame", len(keys), 1)
            uses.append((keys[0], frame[2], frame[8:16]))
            sealers.setdefault(keys[0], set()).add(number)
    expect("machines that sealed under each key", sealers, {0: {0}, 1: {0}, 2: {1}, 3: {0}})
    expect("different nonces", len(set(uses)), len(uses))


lab.run_checks()
