#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Four relays form a mesh. The last to join knows one seed only, and reaches clients of all others, also after one has moved.
Relays that a message or a call does not concern learn nothing of it.

    relay 4 --seed--> relay 3 --seed--> relay 2 --seed--> relay 1     sender at relay 4, receiver at relay 1
"""
# light
import base64
import json
import time

import lab
import native
import native_lab
import pairs
from lab import expect

pairs.enter("a=none", relays=4)
RELAYS = [pairs.relay(number) for number in (1, 2, 3, 4)]
KEYS = [json.loads(relay.ctl("-j", "status").stdout)["registration"]["relay_key"] for relay in RELAYS]
FAR = 2


def told(relay, verb):
    done = relay.ctl("-j", verb)
    expect(f"relayctl {verb}", done.returncode, 0)
    return json.loads(done.stdout)


def join(relay, seed=None):
    path = relay.directory / "blindrelay.conf"
    line = f"seed = {KEYS[seed]} {RELAYS[seed].address4}\n" if seed is not None else ""
    path.write_text(path.read_text() + f"[federation]\nmode = open\n{line}")
    # A restart opens the file in which others are remembered.
    relay.stop_controlplane("TERM")
    relay.start_controlplane()


def client(relay, address=None):
    return native.Client(pairs.host("a").udp(), (address or relay.address4, 3478))


def reaches(sender, receiver, relay):
    """A message by address, from a client of another relay; asked until it arrives, because trunks may have to be made."""
    payload = base64.b64decode(KEYS[relay])[:16]

    def arrives():
        sender.solicit()
        sender.send_raw(native.by_address(sender.cookie, receiver.address, payload + b"hello", 8, version=FAR))
        return receiver.receive(lambda message: message.get("payload") == b"hello", 0.5) is not None
    lab.wait_for(arrives, 30, "a message to arrive")


@lab.check("the last to join sends to a client of the first")
def _():
    join(RELAYS[0])
    join(RELAYS[1], seed=0)
    receiver = client(RELAYS[0])
    expect("REGISTER", native_lab.kind_of(receiver.register()), "REGISTERED")
    join(RELAYS[2], seed=1)
    join(RELAYS[3], seed=2)
    reaches(client(RELAYS[3]), receiver, 0)
    for relay in RELAYS:
        lab.wait_for(lambda its=relay: told(its, "mesh")["proven"] == 3, 20, "all to know each other")
    expect("names", [one["name"] for one in told(RELAYS[3], "peers")], ["lab"] * 3)


class Wire:
    """Between a relay and all others, and its clients."""
    # PING and PONG, a long PING, SUM: none has room for an address beside its fields. Chaff holds nothing.
    BY_THE_CLOCK = {72, 1264, 1068, 1180}

    def __init__(self, relay):
        self.frames = lab.Frames("core", relay.interface)

    def passed(self, seconds=0.01):
        """What has passed since the last time, until nothing has come for so long; without what comes by the clock."""
        out, until = [], time.monotonic() + seconds
        while packet := self.frames.next(seconds=max(until - time.monotonic(), 0.01)):
            if packet["data"][:1] != b"\x08" or len(packet["data"]) not in self.BY_THE_CLOCK:
                out.append(packet)
                until = time.monotonic() + seconds
        return out


def message_and_call(caller, callee, payload):
    for one in caller, callee:
        expect("REGISTER", native_lab.kind_of(one.register()), "REGISTERED")
    home = base64.b64decode(KEYS[0])[:16]
    caller.send_raw(native.by_address(caller.cookie, callee.address, home + payload, 8, version=FAR))
    expect("the message", native_lab.arrived(callee, payload) is not None, True)
    caller.begin_open(callee.address, b"offer", relay=home)
    theirs, ours = callee.accept(callee.invited(), b"answer"), caller.finish_open()
    for sender, handle, receiver in (caller, ours, callee), (callee, theirs, caller):
        sender.send(handle, payload)
        expect("the call", native_lab.arrived(receiver, payload) is not None, True)


@lab.check("a message and a call cross two relays, and the other two are told nothing")
def test_mesh_no_lookup():
    wires, payload = [Wire(relay) for relay in RELAYS], b"hello by address, and then by handle"
    for _ in RELAYS:
        wires[0].passed()
        public = [told(relay, "mesh")["public"] for relay in RELAYS]
        # A relay waits a second before it asks for a record that it lacks.
        lab.wait_for(lambda: not wires[1].passed(1.2) + wires[2].passed(), 30, "the relays to have told each other all")
        caller, callee = client(RELAYS[3]), client(RELAYS[0])
        message_and_call(caller, callee, payload)
        others = [(len(packet["data"]), packet["source"], packet["destination"])
                  for wire in wires[1:3] for packet in wire.passed(0.3)]
        # A relay that becomes public tells all others its new record. If that came in between, two other clients talk.
        if public == [told(relay, "mesh")["public"] for relay in RELAYS]:
            break
    expect("what the other two have sent and got", others, [])
    both = [RELAYS[0].address4, RELAYS[3].address4]
    between = [packet["data"] for packet in wires[0].passed() if {packet["source"], packet["destination"]} == set(both)]
    expect("datagrams between the two", len(between) >= 6, True)
    for secret in payload, callee.address[:16], caller.address[:16], b"offer", b"answer":
        expect(f"{secret} between them", any(secret in data for data in between), False)
    client(RELAYS[1]).solicit()
    expect("the wires show what there is", len(wires[1].passed()), 2)


@lab.check("a relay that has moved is found by its key")
def _():
    moved, at = RELAYS[0], RELAYS[0].address4.rsplit(".", 1)[0] + ".77"
    moved.shell("lab_stop controlplane TERM; lab_stop dataplane TERM; rm -f $LAB_DIR/run/*.sock")
    for order in (f"address del {moved.address4}/24 dev r0", f"address add {at}/24 dev r0",
                  f"route replace default via {at.rsplit('.', 1)[0]}.254"):
        expect(order, lab.run_in("relay", "ip", *order.split()).returncode, 0)
    path = moved.directory / "blindrelay.conf"
    path.write_text(path.read_text().replace(moved.address4, at))
    moved.shell("lab_dataplane_start && lab_controlplane_start")
    lab.wait_for(lambda: moved.ctl("status").returncode == 0, 20, "the relay at its new address")
    # It has no seed. What it remembers of the others is in its file.
    lab.wait_for(lambda: told(moved, "mesh")["neighbours"] > 0, 30, "it to find the others")
    receiver = client(moved, at)
    lab.wait_for(lambda: native_lab.kind_of(receiver.register()) == "REGISTERED", 10, "a lease there")
    reaches(client(RELAYS[3]), receiver, 0)


lab.run_checks()
