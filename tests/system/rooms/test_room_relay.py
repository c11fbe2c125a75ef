#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""The relay seats those who prove a room's keys, and copies frames only to members who ask for them."""
import os

import lab
import native
from fixtures.room_member import ALL, NO_ROOMS, ROOM_FULL, SEATS, Member, copies, three
from lab import check, expect
from native_keys import Owner
from native_lab import arrived, configure, counted, registered, registration

lab.enter(registration_lines="rooms = 100\nseats = 40")
if lab.coturn():
    lab.skip("turnserver knows nothing of the native protocol")


@check("layers, want and single receivers, over both families")
def _():
    a, b, c = everyone = three()
    for size in 0, 1, 100, 508:
        expect(f"copies of {size} bytes", copies(a, everyone, size), [0, 1, 1])
    expect("too long", copies(a, everyone, 509), [0, 0, 0])
    expect("layers 0 and 1", copies(a, everyone, layers=3), [0, 1, 0])
    expect("under another's seat", copies(c, everyone, claimed=b.seat), [1, 1, 0])
    told = b.measure(want=ALL ^ 1 << a.seat, layer=1)
    expect("MEASURED", (told.present, told.layers, told.sent, a.measure().received), (7, 5, 6, 6))
    expect("unwanted", copies(a, everyone), [0, 0, 1])
    expect("to one", copies(a, everyone, to=b), [0, 1, 0])
    c.leave()
    expect("after leaving", (copies(b, everyone), copies(c, everyone), a.measure().present), ([1, 0, 0], [0, 0, 0], 3))


@check("a room follows the epochs, and has 32 seats")
def _():
    room, client = Owner(), registered()
    first = Member(client, room)
    for epoch in range(8, 14):
        first.enter(epoch, again=1)
    members = [first] + [Member(client, room, 12 + n % 3) for n in range(31)]
    expect("seats", [member.seat for member in members], list(range(32)))
    for member in members:
        member.measure()
    for size in 98, 99, 100:
        payload = first.send(os.urandom(size))
        expect("copies", sorted(arrived(client, payload).handle for _ in range(31)), sorted(m.handle.raw for m in members[1:]))
    expect("one more", Member(client, room, 13).refusal, ROOM_FULL)
    first.enter(14, again=1)
    expect("again in a full room", (first.refusal, first.seat), (None, 0))
    members[5].leave()
    expect("the freed seat", Member(client, room, 13).seat, 5)


@check("copies follow a member that moves, without the control plane")
def _():
    a, b, _ = three()
    expect("copies that cache the next hop", [copies(a, [b]) for _ in range(3)], [[1]] * 3)
    lab.shell("lab_controlplane_stop KILL")
    b.client.close()
    b.client.sock = lab.udp("peer", lab.PEER4)
    b.measure()
    came = [bool(arrived(b.client, a.send(os.urandom(50)))) for _ in range(2)]
    lab.shell("lab_controlplane_start; lab_wait 30 relay lab_ready")
    expect("copies, and the next seat", (came, Member(registered(), a.room).seat), ([True, True], 3))


@check("a block or a null route cuts off one member, and not another one behind the same router")
def _():
    def run(command):
        lab.shell(command).check_returncode()

    def wait_for_copies(*wanted):
        for _ in range(3):  # the first copy caches the next hop
            lab.wait_for(lambda: (payload := a.send(os.urandom(50))) and
                         tuple(bool(arrived(one.client, payload, 3 if comes else 0.1))
                               for one, comes in zip((b, c), wanted)) == wanted, 10, f"copies {wanted}")

    room, abuser = Owner(), "11.0.77.1"
    run(f"lab_in peer ip address add {abuser} dev lo && lab_in relay ip route add 11.0.77.0/24 via {lab.PEER4}")
    a, b, c = (Member(client, room) for client in (registered(), registered("peer"), registered("peer", abuser)))
    for member in a, b, c:
        member.measure()
    wait_for_copies(True, True)
    run(f"lab_ctl guard block {abuser}")
    wait_for_copies(True, False)
    expect("from the blocked member", arrived(b.client, c.send(os.urandom(50)), 0.1), None)
    run(f"lab_ctl guard remove {abuser}")
    wait_for_copies(True, True)
    run(f"lab_in relay ip route add blackhole {abuser}")
    wait_for_copies(True, False)
    run(f"lab_in relay ip route delete blackhole {abuser}")
    wait_for_copies(True, True)


@check("a member that renews the room's keys after a restart gets no second seat")
def _():
    member = Member(registered(), Owner())
    lab.shell("lab_stop dataplane KILL; lab_dataplane_start; lab_wait 30 relay lab_ready").check_returncode()
    member.client.solicit()
    member.client.register()
    member.enter(8, again=1)
    expect("refusal, and rooms", (member.refusal, counted()["rooms_begun"]), (native.OLDER, 0))
    member.enter(8)
    expect("as a newcomer", (member.refusal, counted()["rooms_begun"]), (None, 1))


@check("a lease has few seats, also from another port and after a restart; status counts them")
def _():
    def wait_for_status(**wanted):
        lab.wait_for(lambda: wanted.items() <= registration().items(), what=f"a status with {wanted}")

    configure(seats=3)
    room, client = Owner(), registered()
    members = [Member(client, one) for one in (room, room, Owner())]
    lab.shell("lab_controlplane_stop KILL; lab_controlplane_start; lab_wait 30 relay lab_ready").check_returncode()
    expect("refusals", [Member(client, one).refusal for one in (room, Owner())], [SEATS] * 2)
    expect("another device", Member(registered(owner=client.owner), room).refusal, SEATS)
    expect("counted", counted("registration")["refused_seats"], 3)
    for again in 0, 1:
        members[0].enter(8, again)
        expect("a repeated ENTER", (members[0].refusal, members[0].seat), (None, 0))
    expect("another lease", Member(registered(), room).refusal, None)
    for _ in range(35):
        members[1].leave()
        members[1] = Member(client, room)
        expect("after leaving", members[1].refusal, None)
    wait_for_status(rooms=2, rooms_max=100, seats=4)
    assert "2 of 100; seats taken: 4" in lab.relayctl("status").stdout
    members[2].leave()
    wait_for_status(rooms=1, seats=3)
    configure(seats=40)


@check("rooms end, and the limit spares those that run")
def _():
    lab.wait_for(lambda: counted()["rooms_begun"] == counted()["rooms_ended"], what="the end of all rooms")
    room, client = Owner(), registered()
    Member(client, room)
    for most in 1, 0:
        configure(rooms=most)
        expect("refusals", [Member(client, one).refusal for one in (room, Owner())], [None, NO_ROOMS])


lab.run_checks()
