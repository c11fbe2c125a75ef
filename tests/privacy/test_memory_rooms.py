#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# topic: rooms
"""No daemon holds the address of a member that has left, nor a key or a frame of a room that has ended."""
import os

import lab
import native_lab
from fixtures.room_member import Member
from lab import expect
from native_keys import Owner
from tests.privacy.search import Search, until

lab.enter()
if lab.coturn():
    lab.skip("turnserver knows nothing of the native protocol")
ADDRESSES = {"185.233.147.211": lab.CLIENT4, "2a0d:9e3b:71c5:d2f7:8a91:6cb3:e54d:97f1": lab.CLIENT6}
for prefix, via in zip(("185.233.147.0/24", "2a0d:9e3b:71c5:d2f7::/64"), ADDRESSES.values()):
    lab.run_in("client", "ip", "route", "add", "local", prefix, "dev", "lo").check_returncode()
    lab.run_in("relay", "ip", "route", "add", prefix, "via", via).check_returncode()
room, frame = Owner(), os.urandom(48)
members = [Member(native_lab.registered("client", address), room) for address in ADDRESSES]
for one, other in members, members[::-1]:
    other.measure()
    for _ in range(3):
        assert native_lab.arrived(other.client, one.send(frame))
search = Search(ADDRESSES, {"frame": frame, "first key": room.at(7).public, "second key": room.at(8).public,
                            **{f"path key {member.seat}": member.handle.key for member in members}})


def hits(sought=search):
    return [hit for name in ("dataplane", "controlplane") for hit in sought.in_memory(lab.pid(name))[0]]


assert "path key 1" in str(hits()), "the search does not find what is there"
first = Search(list(ADDRESSES)[:1], {})
assert hits(first)
members[0].leave()
members[0].client.withdraw()
until(lambda: members[1].measure() and not hits(first), 60)
expect("what is left of a member while its room goes on", (hits(first), members[1].measure().present), ([], 2))
native_lab.release()
until(lambda: not hits(), 60)
expect("what is left", hits(), [])
