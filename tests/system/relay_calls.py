# SPDX-License-Identifier: BSD-3-Clause
"""Another relay whose clients have calls and send messages, written from docs/protocol/native.md ("Calls between relays")."""
import os
import struct
import time

import lab
import native
from relay_peer import Peer, Silence

CALL, ANSWER, JOIN = range(135, 138)
REFERENCE = 88


def new_handle():
    """As this relay names its end of a pair."""
    return b"\x06\0" + os.urandom(6)


class CallingPeer(Peer):
    def say(self, kind, fields):
        self.send(self.seal(self.control(kind, fields)))

    def send_to(self, address, payload):
        """Data by address of one of its clients."""
        self.send(self.seal(bytes([native.BY_ADDRESS, 2, 7, 0]) + address + payload))

    def hears(self, inside, seconds=3.0):
        """Whether exactly that comes by the trunk."""
        end = time.monotonic() + seconds
        while (left := end - time.monotonic()) > 0:
            try:
                if self.open(self.receive(lambda data: data[:2] == b"\x08\0", left)) == inside:
                    return True
            except Silence:
                break
        return False

    def ring(self, address, sealed=b"offer"):
        """A client calls that address. Returns the open id."""
        open_id = os.urandom(16)
        self.say(CALL, open_id + address + os.urandom(REFERENCE) + struct.pack(">HH", len(sealed), 0) + sealed)
        return open_id

    def answered(self, open_id):
        """The other relay's handle for the call."""
        answer = self.take_control(ANSWER)
        lab.expect("ANSWER: open id and result", (answer[12:28], answer[116]), (open_id, 0))
        return answer[120:128]

    def pick_up(self, sealed=b"answer"):
        """A client takes the call that comes. Returns (the other relay's handle, ours)."""
        call, own = self.take_control(CALL), new_handle()
        self.say(ANSWER, call[12:28] + call[60:60 + REFERENCE] + struct.pack(">BBH", 0, 0, len(sealed)) + own + sealed)
        join = self.take_control(JOIN)
        lab.expect("JOIN: open id and handle", join[12:36], call[12:28] + own)
        return join[36:44], own


def accept(device, sealed=b"answer"):
    """A device of the real relay takes the call that comes. Returns what gives its Handle once the far relay has joined."""
    invite, number = device.invited(), native.transaction()
    device.solicit()
    device.send_raw(device.accept_message(number, invite, sealed))
    return lambda: device.opened(device.receive(lambda message: message.get("transaction") == number), invite.ticket, True)
