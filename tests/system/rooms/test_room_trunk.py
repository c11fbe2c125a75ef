#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""Members enter a room at relay 3 through their own relays. Relay 2 reaches relay 3 only by transit.

    a -- relay 2 -- NAT == relay 1 == NAT -- relay 3 -- b
                              |
                              c
"""
import base64
import os

import lab
import native
import native_lab
import pairs
from fixtures.mesh_lab import counted, move_behind, wall
from fixtures.room_member import ALL, NO_ROOMS, RELAY_UNKNOWN, SEATS, Member
from lab import check, expect
from native_keys import Owner
from native_lab import arrived
from tests.privacy.search import Search

pairs.enter("a=cone b=cone c=cone", relays=3, registration_lines="rooms = 4\nseats = 3")
if lab.coturn():
    lab.skip("turnserver knows nothing of the native protocol")
HOMES = {who: pairs.relay(number) for number, who in enumerate("cab", 1)}
ANCHOR, HOST = HOMES["c"], HOMES["b"]
HOST_ID = base64.b64decode(HOST.key())[:16]
PEER_SILENT, DRAINED = 3, 4

ANCHOR.join()
for name in "ab":
    move_behind(HOMES[name], f"{name}-r0")
    HOMES[name].join(f"seed = {ANCHOR.key()} {ANCHOR.address4}")
wall("a", "b")
lab.wait_for(lambda: all(HOMES[who].told("mesh").items() >= {("anchors", 1), ("records", 2)} for who in "ab"), 30, "the mesh")


def client(who):
    made = native.Client(pairs.host(who).udp(), (HOMES[who].address4, 3478))
    native_lab.MADE.append(made)
    expect("REGISTER", made.register().kind, native.REGISTERED)
    return made


def seated(who, room, layer=0, epoch=7):
    def enter():
        member = Member(device, room, epoch, relay=None if who == "b" else HOST_ID)
        return member.refusal is None and member

    device = client(who)
    member = lab.wait_for(enter, 30, f"a seat for {who}")
    member.measure(layer=layer)
    return member


def talk(*members, size=99):
    for sender in members:
        payload = sender.send(os.urandom(size), claimed=31)
        for one in set(members) - {sender}:
            came = arrived(one.client, payload, 10)
            expect(f"seat {sender.seat} to seat {one.seat}", came and came.handle, one.handle.raw)


def wait_for_no_room():
    lab.wait_for(lambda: HOST.told("status")["registration"]["rooms"] == 0, 20, "the end of all rooms")


def closed(member):
    message = member.client.receive(lambda m: m.kind == native.CLOSED, 30)
    assert message and member.handle.closed(message), "no CLOSED has come"
    return message.reason


@check("members of three relays meet, choose senders and layers, and see who is present")
def _():
    room = Owner()
    a, b, c = (seated(who, room, layer) for layer, who in enumerate("abc"))
    expect("trunks", sorted(peer["way"] for peer in HOST.told("peers")), ["direct", "transit"])
    for size in 0, 99, 508:
        talk(a, b, c, size=size)
    told = a.measure(want=ALL ^ 1 << c.seat)
    expect("MEASURED", (told.present, told.layers, told.received, told.sent), (7, 6, 3, 6))
    for sender, layers in (c, 7), (b, 6):
        unwanted = sender.send(b"unwanted", layers)
        assert arrived(a.client, sender.send(b"for one", to=a), 10)
        expect("an unwanted copy", arrived(a.client, unwanted, 0), None)
    lab.wait_for(lambda: [c.send(bytes(500), layers=4) for _ in range(80)] and counted(HOST, "drops", "room_budget"),
                 20, "the seat's rate limit")
    c.leave()
    lab.wait_for(lambda: a.measure().present == 3, 10, "the free seat")


@check("neither relay keeps a key or a frame of a room that has ended")
def _():
    def hits(relay, search):
        return [hit for name in ("dataplane", "controlplane")
                for hit in search.in_memory(int((relay.directory / f"{name}.pid").read_text()))[0]]

    room, frame = Owner(), os.urandom(48)
    one, other = seated("c", room), seated("c", room)
    assert arrived(other.client, one.send(frame), 10)
    native_lab.release()
    wait_for_no_room()
    rest = Search([], {"frame": frame, "key": room.at(7).public, "path key": one.handle.key})
    for relay in HOST, ANCHOR:
        lab.wait_for(lambda: not hits(relay, rest), 60, lambda: f"the wipe of {hits(relay, rest)}")


@check("a seat needs the keys and a lease; trunks begin only half of the rooms")
def _():
    wait_for_no_room()
    device = client("c")
    expect("forged", [Member(device, Owner(), forged=n, relay=HOST_ID).refusal for n in (0, 1)], [native.SIGNATURE] * 2)
    expect("no such relay", Member(device, Owner(), relay=os.urandom(16)).refusal, RELAY_UNKNOWN)
    members = [Member(device, Owner(), relay=HOST_ID) for _ in range(3)]
    expect("new rooms", [member.refusal for member in members], [None, None, NO_ROOMS])
    seated("c", seated("b", Owner()).room)
    device.withdraw()
    expect("without a lease", Member(device, members[0].room, relay=HOST_ID).refusal, native.NOT_REGISTERED)
    members[0].enter(8, again=1)
    expect("again without a lease", members[0].refusal, None)
    members[0].leave()
    members[0].enter(8, again=1)
    expect("again without a seat", members[0].refusal, native.OLDER)


@check("seats, their limit and new keys outlast both control planes")
def _():
    wait_for_no_room()
    room = Owner()
    b, c = seated("b", room), seated("c", room)
    expect("more seats", [Member(c.client, room, relay=HOST_ID).refusal for _ in range(3)], [None, None, SEATS])
    for relay in ANCHOR, HOST:
        relay.stop_controlplane()
        talk(b, c)
        expect("present", c.measure().present, 15)
        relay.start_controlplane()
    seated("c", room)
    expect("one more", Member(c.client, room, relay=HOST_ID).refusal, SEATS)
    c.enter(20, again=1)
    expect("again", (c.refusal, c.seat), (None, 1))
    talk(b, c, seated("b", room, epoch=21))


@check("a member's seat ends with its trunk")
def _():
    wait_for_no_room()
    room = Owner()
    a, b = seated("a", room), seated("b", room)
    HOMES["a"].configure("mode = open", "mode = closed")
    HOMES["a"].configure("seed =", "peer =")
    HOMES["a"].ctl("reload").check_returncode()
    expect("CLOSED", closed(a), PEER_SILENT)
    lab.wait_for(lambda: b.measure().present == 2, 60, "the free seat")


@check("a drain treats far and local members alike")
def _():
    wait_for_no_room()
    room = Owner()
    members = seated("b", room), seated("c", room)
    HOST.ctl("drain").check_returncode()
    for member in members:
        member.enter(8, again=1)
        expect("refusals", (member.refusal, Member(member.client, room, relay=member.relay).refusal), (None, native.DRAINING))
    talk(*members)
    HOST.ctl("drain", "--deadline", "1").check_returncode()
    expect("CLOSED", [closed(member) for member in members], [DRAINED] * 2)


lab.run_checks()
