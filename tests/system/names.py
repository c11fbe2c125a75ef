# SPDX-License-Identifier: BSD-3-Clause
"""A client of docs/protocol/services.md that shares no code with the product, and users of relaycall at a relay on loopback."""
import ctypes
import hashlib
import itertools
import os
import struct
import time

import token_client
from clients import Person
from letters import Refused
from native_keys import SODIUM, Key, blake3, blake3_derive, clamp, reduced, scalar_op, sodium

SET, OFFER, RELEASE = 1, 2, 3
NONE = bytes(768)
FAKETIME = "/usr/lib/x86_64-linux-gnu/faketime/libfaketime.so.1"


def tag_of(app):
    if app is None:
        return bytes(8)
    digest = blake3(b"Blindrelay 2026-12 app " + app.encode())
    return digest[:7] + bytes([digest[7] | 1])


def namespace_of(app):
    random = os.urandom(16)
    return random + blake3(random)[:8] + tag_of(app)


def card_of(owner, app=None):
    body = bytes([130 if app else 2]) + namespace_of(app) + owner.public * 2 + bytes([1, 1, 4, 127, 0, 0, 1, 0, 9])
    return body + blake3(body)[:4]


def message(label, signed, request=None):
    return f"Blindrelay names {label} 1".encode().ljust(32, b"\0") + blake3(signed) + (blake3(request) if request else bytes(32))


def verify(label, body, key, request=None):
    signed = message(label, body[:-64], request)
    assert SODIUM.crypto_sign_verify_detached(body[-64:], signed, ctypes.c_ulonglong(96), key) == 0, f"a false {label}"


def solve(record, bits, good=True):
    start = blake3(record)[:16]
    for number in itertools.count():
        digest = blake3_derive("Blindrelay 2026-12 credit puzzle", start, struct.pack("!Q", number))
        if (int.from_bytes(digest, "big") >> 256 - bits == 0) == good:
            return struct.pack("!Q", number)


class Name:
    """One name at the relay of a letters.Client."""

    def __init__(self, client, text, app=None):
        self.client, self.group = client, blake3_derive("Blindrelay 2026-12 names", tag_of(app))
        keys = client.exchange("GET", "/v1/names/key")
        assert sodium("crypto_sign_ed25519_pk_to_curve25519", 32, keys[:32]) == client.relay_key
        verify("key", keys, keys[:32])
        self.stamp_key, asked, blind = keys[64:96], self.group + text.encode(), reduced(os.urandom(64))
        point = sodium("crypto_core_ristretto255_from_hash", 32,
                       token_client.expand(asked, b"HashToGroup-" + token_client.CONTEXT))
        answer = client.post("/v1/names/ask", lambda: client.credit + token_client.multiply(blind, point))
        point = token_client.multiply(sodium("crypto_core_ristretto255_scalar_invert", 32, blind), answer[:32])
        self.output = hashlib.sha512(struct.pack("!H", len(asked)) + asked + b"\0\x20" + point + b"Finalize").digest()
        self.find()

    def find(self):
        request = os.urandom(16) + self.group + self.output[:32]
        answer = self.client.exchange("POST", "/v1/names/find", request)
        verify("stamp", answer, self.stamp_key, request)
        self.puzzle = answer[1]
        return answer[8:-64]

    def key(self, owner):
        factor = clamp(blake3_derive("Blindrelay 2026-12 name owner", self.output))
        return Key(scalar_op("mul", owner.scalar, factor), os.urandom(32))

    def record(self, owner, after=NONE, kind=SET, heir=None, card=None, age=0, relay_key=None, signer=None, guards=False):
        card, nonce = card or card_of(owner), (self.key(heir).public[:8] if guards else os.urandom(8)) + os.urandom(16)
        sealed = sodium("crypto_aead_xchacha20poly1305_ietf_encrypt", 476, None, struct.pack("!I456s", len(card), card),
                        ctypes.c_ulonglong(460), None, ctypes.c_ulonglong(0), None, nonce, self.output[32:])
        body = b"".join([
            struct.pack("!BBHII", 1, kind, 0, int.from_bytes(after[4:8], "big") + 1, int(time.time()) - age),
            self.group, self.output[:32], bytes(32) if after == NONE else blake3(after), self.key(owner).public,
            self.key(heir).public if heir else bytes(32), relay_key or self.client.relay_key, nonce, sealed])
        return body + self.key(signer or owner).sign(message("record", body), b"")

    def body(self, record, solves=True):
        return self.client.credit + solve(record, self.puzzle, solves) + record

    def put(self, record, solves=True):
        """Returns the status, with the reason behind a 403."""
        try:
            self.client.exchange("PUT", "/v1/names", self.body(record, solves))
        except Refused as refused:
            return (403, refused.reason) if refused.status == 403 else refused.status
        return 200


def days_later(days):
    """Returns the environment for a program whose clock is so far ahead."""
    return {"LD_PRELOAD": FAKETIME, "FAKETIME": f"+{days}d", "FAKETIME_DONT_FAKE_MONOTONIC": "1",
            "ASAN_OPTIONS": "verify_asan_link_order=0"} if days else {}


def user_at(relay, app=None):
    """Returns a person with a new identity at a letters.Relay."""
    return Person(None, relay, *["--app", app] * bool(app))


User = user_at  # for scripts outside the repository
