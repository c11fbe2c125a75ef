# SPDX-License-Identifier: BSD-3-Clause
"""A client of docs/protocol/services.md, written from that page alone. It has the requests of letter_files.Client."""
import os
import struct
import time

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

import letter_files
from letters import Refused
from native_keys import sodium
from onion_peer import SUITE, expand, key_schedule, public, schedule

INFO = b"Blindrelay sealed request 1"


class Client(letter_files.Client):
    """Reaches the relay with `relay_key` through `through`: a client of the own relay, or of a middle relay."""

    def __init__(self, through, relay_key):
        super().__init__(relay_key, None)
        self.through = self.connection = through
        secret = os.urandom(32)
        answer = self.forward(public(secret), bytes(32))
        signer, self.sealing_key, valid_until, signature = struct.unpack("!32s32sI64s", answer[:132])
        assert sodium("crypto_sign_ed25519_pk_to_curve25519", 32, signer) == relay_key and valid_until > time.time()
        Ed25519PublicKey.from_public_bytes(signer).verify(signature, b"Blindrelay sealing key 1\0" + answer[32:68])
        self.node = self.open(secret, answer[132:])[1]
        self.epoch_seconds, self.cookie, self.credit = struct.unpack("!I4x16s32s", self.node[8:64])

    def forward(self, sealed, credit=None):
        body = (credit or self.through.credit) + self.relay_key[:16] + bytes(4) + sealed
        return self.through.exchange("POST", "/v1/forward", body)

    def keys(self, secret):
        return secret, self.sealing_key, public(secret), self.sealing_key, INFO

    def seal(self, secret, method, path, body=b"", content_range=""):
        cipher, nonce = schedule(*self.keys(secret))
        head = struct.pack("8s96s48s", method.encode(), path.encode(), content_range.encode())
        return public(secret) + cipher.encrypt(nonce, head + body, None)

    def open(self, secret, sealed):
        key, context = key_schedule(*self.keys(secret))
        exported = expand(SUITE, expand(SUITE, key, b"exp", context, 32), b"sec", b"", 32)
        plain = AESGCM(exported).decrypt(sealed[:12], sealed[12:], None)
        return int.from_bytes(plain[-2:], "big"), plain[:-2]

    def ask(self, method, path, body=None, **headers):
        secret = os.urandom(32)
        return self.open(secret, self.forward(self.seal(secret, method, path, body or b"", headers.get("Content_Range", ""))))

    def exchange(self, method, path, body=None):
        status, data = self.ask(method, path, body)
        if status != 200:
            raise Refused(status, data)
        return data
