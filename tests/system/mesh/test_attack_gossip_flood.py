#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Relays that flood this one with records: forged, and of thousands of keys. It still learns of an honest one, and serves
clients meanwhile.

    client: liars ==08== relay ==08== peer: an honest relay
"""
# light
# sanitizers
import base64
import json
import os
import pathlib
import struct

import lab
import native_lab
from lab import expect

lab.enter()
try:
    from fixtures import relay_peer
    from fixtures import relay_record
except ImportError as missing:
    lab.skip(f"python3-cryptography is not installed: {missing}")
CONFIG = pathlib.Path(os.environ["LAB_DIR"], "blindrelay.conf")
CONFIG.write_text(CONFIG.read_text() + "[federation]\nmode = open\n")
expect("reload", lab.relayctl("reload").returncode, 0)
KEY = base64.b64decode(lab.status()["registration"]["relay_key"])


def make(where="client"):
    """A relay with a trunk."""
    secret, sock = os.urandom(32), lab.udp(where, os.environ[where.upper() + "4"])
    peer = relay_peer.Peer(sock, (os.environ["RELAY4"], 3478), secret, KEY)
    peer.record = relay_record.build(relay_record.Signer(secret), [sock.getsockname()])
    peer.dial()
    peer.take_control(relay_peer.PING)
    return peer


def mesh(name):
    return json.loads(lab.relayctl("-j", "mesh").stdout)[name]


def counted(*names):
    """Records that came to these ends so far; without names: to any."""
    services = json.loads(lab.relayctl("-j", "stats").stdout).get("services", {})
    return sum(count for name, count in services.items()
               if name.startswith("mesh_records_") and (not names or name.removeprefix("mesh_records_") in names))


def tell(peer, record):
    peer.send(peer.seal(peer.control(relay_record.UPDATE, record)))


def knows(record):
    """Whether the relay gives the record to another one."""
    asking = make("peer")
    asking.send(asking.seal(asking.control(relay_record.WANT, bytes([0, 1, 0, 0]) + relay_record.convert(record[4:36])[:8])))
    try:
        return asking.take_control(relay_record.UPDATE, 1)[12:] == record
    except relay_peer.Silence:
        return False


@lab.check("forged records cost one signature, and their sender its voice")
def _():
    liar, honest = make(), relay_record.build(relay_record.Signer(), [("9.9.9.9", 3478)])
    before = counted("forged")
    for number in range(500):
        forged = relay_record.build(relay_record.Signer(), [("8.8.8.8", 3478)])[:-4] + struct.pack(">I", number)
        tell(liar, forged)
    tell(liar, honest)
    lab.wait_for(lambda: counted("forged") > before, 5, "the forgery to be noticed")
    expect("what it says afterwards is taken", knows(honest), False)
    expect("signatures that were checked", counted("forged") - before, 1)


@lab.check("thousands of keys in one network get sixteen places, and others are still told of")
def _():
    flood, before = make(), mesh("records")
    device = native_lab.registered("peer")
    # The relay checks only so many signatures in a second, and refuses the others unseen: so the flood goes on until enough
    # were checked. It waits for the relay, because a full socket would drop them.
    for _ in range(100):
        judged = counted()
        for number in range(250):
            tell(flood, relay_record.build(relay_record.Signer(), [(f"8.8.8.{number}", 3478)]))
        lab.wait_for(lambda least=judged + 125: counted() >= least, 20, "the relay to judge them")
        if counted("crowded") > 500:
            break
    expect("a flood that is refused", counted("crowded") > 500, True)
    expect("places", mesh("records") - before <= 17, True)
    expect("a client meanwhile", native_lab.kind_of(device.register()), "REGISTERED")
    late = relay_record.build(relay_record.Signer(), [("9.9.9.9", 3478)])
    tell(make("peer"), late)
    lab.wait_for(lambda: knows(late), 10, "an honest relay's record")


lab.run_checks()
