# SPDX-License-Identifier: BSD-3-Clause
"""A member of a room as the relay sees it, written from docs/protocol/native.md."""
import os

import lab
import native
from native_keys import Ephemeral, Owner, blake3_derive
from native_lab import registered, settle, take

RELAY_UNKNOWN, ROOM_FULL, NO_ROOMS, SEATS, ALL = 20, 22, 23, 24, 0xFFFFFFFF


class Member:
    def __init__(self, client, room, epoch=7, forged=None, relay=None):
        """room: a native_keys.Owner. forged: which signature is the client's own. relay: the id of the room's, if it is far."""
        self.client, self.room, self.open_id, self.forged = client, room, os.urandom(16), forged
        self.relay = relay
        client.ephemerals[self.open_id] = Ephemeral()
        self.enter(epoch)

    def message(self, number, epoch, again):
        def unsigned(number, cookie, address):
            return native.build(native.ENTER, number, cookie=cookie, open_id=self.open_id, address=address, again=again,
                                far=bool(self.relay), ephemeral=client.ephemerals[self.open_id].public,
                                keys=keys[0].public + keys[1].public)[:-128] + (self.relay or b"")

        client, keys = self.client, [self.room.at(epoch), self.room.at(epoch + 1)]
        private = number, client.cookie, self.handle.raw + bytes(24) if again and self.relay else client.address
        covered = unsigned(*private)
        if self.relay:
            mask = blake3_derive("Blindrelay 2027-01 masked enter", *private)
            covered = unsigned(bytes(8), bytes(12), client.lease.relay_key[:16] + mask[:16])
        for which, key in enumerate(keys):
            covered += (client.key if which == self.forged else key).sign(covered)
        return unsigned(*private) + covered[-128:]

    def enter(self, epoch, again=0):
        answer = self.client.exchange(lambda number: self.message(number, epoch, again), 40)  # a new trunk takes seconds
        self.refusal = answer.get("reason")
        if answer.kind == native.OPENED:
            self.handle, self.seat = self.client.opened(answer, self.open_id, False), answer.sealed[0]

    def measure(self, want=ALL, layer=0):
        fields = {"handle": self.handle.raw, "want": want, "layer": layer, "far": bool(self.relay)}
        return self.client.exchange(lambda number: native.build(native.MEASURE, number, cookie=self.client.cookie, **fields))

    def send(self, body, layers=7, to=None, claimed=0):
        """Returns the payload that the receivers are to get."""
        layers, seat = (0, to.seat + 1) if to else (layers, 0)
        self.client.send(self.handle, bytes([11, layers, claimed, seat]) + body)
        return bytes([11, layers, self.seat, seat]) + body

    def leave(self):
        self.client.exchange(self.handle.close)


def three():
    room = Owner()
    members = [Member(client, room) for client in (registered(), registered("peer"), registered("peer", lab.PEER6))]
    for layer, member in enumerate(members):
        member.measure(layer=layer)
    return members


def copies(sender, members, size=99, **how):
    payload = sender.send(os.urandom(size), **how)
    settle(sender.client, *(member.client for member in members))
    for member in members:
        assert all(m.handle == member.handle.raw for m in member.client.inbox if m.get("payload") == payload)
    return [take(member.client, payload) for member in members]
