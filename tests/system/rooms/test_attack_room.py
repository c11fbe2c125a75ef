#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# needs: build/tests/room_peer
"""Attacks a room at a real relay (docs/protocol/client-formats.md): entering without the card, amplification, and listening
after a removal."""
import time

import calls
import lab
import native
from fixtures.room_lab import done, join, leave, remove_eavesdropper, together
from fixtures.room_member import Member, copies, three
from lab import check, expect
from native_keys import Owner
from native_lab import counted, device, registered, settle, take

lab.enter()
calls.begin()


@check("entering needs both keys and a lease")
def _():
    room, client = Owner(), registered()
    expect("refusals", [Member(client, room, forged=which).refusal for which in (0, 1)], [native.SIGNATURE] * 2)
    expect("without a lease", Member(device(), room).refusal, native.NOT_REGISTERED)
    expect("seats in two rooms", [Member(client, one).seat for one in (room, Owner())], [0, 0])


@check("a recorded ENTER gives no seat elsewhere, and none after its member has left")
def _():
    member, thief = Member(registered(), Owner()), registered("peer")
    recorded = member.message(native.transaction(), 7, 0)
    before = counted()["handles_installed"]
    thief.send_raw(recorded)
    thief.send_raw(recorded[:12] + thief.cookie + recorded[24:])
    member.leave()
    member.enter(7)
    settle(thief)
    expect("refusal, and new seats", (member.refusal, counted()["handles_installed"] - before), (native.TAKEN, 0))


@check("a room is no amplifier")
def _():
    a, b, c = three()
    mute, stranger = Member(registered(), a.room), device()
    expect("before MEASURE", copies(a, [mute]), [0])
    frame = bytes([11, 7, a.seat, 0]) + bytes(60)
    other_side = a.handle.raw[:7] + bytes([a.handle.raw[7] ^ 1])
    stranger.send(a.handle, frame)
    a.client.send_raw(other_side + frame)
    settle(stranger, a.client, b.client)
    expect("from elsewhere, or by the room's side", (take(a.client, frame), take(b.client, frame)), (0, 0))
    began, before = time.monotonic(), counted()["room_frames"]
    for _ in range(10):
        for _ in range(30):
            c.send(bytes(496), layers=4)
        settle(c.client)
    passed = counted()["room_frames"] - before
    assert 64 <= passed <= 32 * (2 + time.monotonic() - began), passed


@check("a removed member keeps its seat and gets the frames, but opens none")
def _():
    done("alice", "contacts", "add", "bob", calls.CARDS["bob"])
    card = done("alice", "room", "new", "work").events[0]["card"]
    runs = [join(who, card) for who in ("alice", "bob")]
    together(runs)
    print(f"the last frame opened {remove_eavesdropper(runs, card, 'client', lab.RELAY4)} ms after the removal")
    leave(*runs)


lab.run_checks()
