# SPDX-License-Identifier: BSD-3-Clause
"""The datagrams of docs/protocol/client-formats.md over IPv4, written from that page. They use the keys of a lan_lab.Person."""
import base64
import os
import re
import socket

import lab
import lan_lab
import native_keys as keys
import pairs
import people

SEEK, HERE, SETUP = 1, 2, 3
ROLES = "calls", "messages", "loans"


def identity_key(person):
    return base64.urlsafe_b64decode(person.card.split(":")[1] + "==")[33:65]


def pair_key(person, other):
    seed = re.search(r"identity-seed = (\S+)", people.place(person.name + ".id").read_text())[1]
    secret = keys.clamp(keys.sha512(base64.urlsafe_b64decode(seed + "="))[:32])
    point = keys.sodium("crypto_sign_ed25519_pk_to_curve25519", 32, identity_key(other))
    return keys.blake3_derive("Blindrelay 2026-12 lan", keys.sodium("crypto_scalarmult", 32, secret, point),
                              *sorted(map(identity_key, (person, other))))


def tags(sender, receiver, header, places, body=b""):
    """Returns the tag of each role. places: the source, and except for a SEEK the destination."""
    where = b"".join(b"\4" + port.to_bytes(2, "big") + socket.inet_aton(host) + bytes(12) for host, port in places)
    output = keys.blake3_keyed(pair_key(sender, receiver), identity_key(sender) + keys.blake3(header + where + body))
    return output[:8], output[8:16], output[16:24]


class Peer:
    """A socket on a host of the lab, for one person who looks for another."""

    def __init__(self, host, person, other):
        self.socket, self.person, self.other = pairs.host(host).udp(), person, other
        self.place = self.socket.getsockname()

    def make_seek(self):
        header = bytes([10, SEEK, 0, 0]) + os.urandom(12)
        return header + os.urandom(63 * 8) + tags(self.person, self.other, header, [self.place])[0]

    def ask(self, seek=None, to=(lan_lab.GROUPS[0], lan_lab.PORT), seconds=10):
        """Returns the role that the answer proves, "noise" for one that proves nothing, or None without one."""
        seek = seek or self.make_seek()
        self.socket.sendto(seek, to)
        here, source = lab.receive(self.socket, seconds)
        if here is None:
            return None
        self.listener = source
        lab.expect("form of HERE", (here[:4], here[24:]), (bytes([10, HERE, 0, 0]), seek[4:16]))
        known = tags(self.other, self.person, here[:16], [source, self.place], here[24:])
        return dict(zip(known, ROLES)).get(here[16:24], "noise")

    def send_setup(self, part, role="calls"):
        header = bytes([10, SETUP]) + self.place[1].to_bytes(2, "big") + os.urandom(12)
        tag = tags(self.person, self.other, header, [self.place, self.listener], part)[ROLES.index(role)]
        self.socket.sendto(header + tag + part, self.listener)

    def borrow(self, relay_key, seconds=10):
        """Returns the address of a loan, or None."""
        self.ask()
        nonce = os.urandom(12)
        proof = keys.blake3_keyed(pair_key(self.person, self.other), nonce + base64.b64decode(relay_key))
        self.send_setup(nonce + proof[:8], "loans")
        grant, source = lab.receive(self.socket, seconds)
        return grant and (source[0], int.from_bytes(grant[2:4], "big"))
