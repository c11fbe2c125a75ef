#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
"""A second implementation of letters, written from docs/protocol/letters.md: prekeys, first letters, threads and chunks of files.
It shares no code with endpoint/mail. XChaCha20-Poly1305 and Ed25519 are libsodium's, ML-KEM is mlkem.py.

`tests/system/letter_peer.py >tests/vectors/letters.h` writes the vectors of tests/unit/mail/test_letter_vectors.c.
test_letter_peer.py checks that the file is up to date."""
import base64
import ctypes
import hashlib
import hmac
import struct

import mlkem
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.hashes import SHA512
from cryptography.hazmat.primitives.kdf.hkdf import HKDF, HKDFExpand
from native_keys import Owner, blake3_derive, sodium

BLOCK_DATA = 65520


def number(value):
    return struct.pack("!I", value)


def public(secret):
    return sodium("crypto_scalarmult_base", 32, secret)


def dh(secret, point):
    return sodium("crypto_scalarmult", 32, secret, point)


def montgomery(edwards):
    """Converts an Ed25519 key: u = (1 + y) / (1 - y), RFC 7748, section 4.1."""
    p, y = 2**255 - 19, int.from_bytes(edwards, "little") % 2**255
    return ((1 + y) * pow(1 - y, -1, p) % p).to_bytes(32, "little")


def seal(key, plain, additional, nonce=bytes(24)):
    size = ctypes.c_ulonglong
    return sodium("crypto_aead_xchacha20poly1305_ietf_encrypt", len(plain) + 16, None, plain, size(len(plain)),
                  additional, size(len(additional)), None, nonce, key)


def keys_of(path):
    """Returns the identity key and the delivery key of an identity file."""
    fields = dict(line.split(" = ") for line in path.read_text().splitlines() if " = " in line)
    identity, delivery, namespace = (base64.urlsafe_b64decode(fields[name] + "=")
                                     for name in ("identity-seed", "delivery-seed", "namespace"))
    return Owner(identity), Owner(delivery, namespace)


def pair_queue(sender, identity, delivery, which):
    pair = derive(b"pair", dh(identity.scalar, montgomery(sender.public)))
    return Owner(delivery.seed, blake3_derive("Blindrelay 2026-12 pair queue", pair, number(which), bytes(32)))


def published(identity, delivery, month, name, fields, zeros, nonce):
    """Signs and seals a bundle or a one-time item."""
    signature = identity.sign(delivery.at(0x80000000 + month).address + fields, name + b"\0")
    key = blake3_derive("Blindrelay 2026-12 prekeys", delivery.namespace, delivery.public, number(month))
    return nonce + seal(key, fields + signature + bytes(zeros), b"", nonce)


def bundle(identity, delivery, month, time, prekey, last_resort, others, nonce):
    """`prekey` and `last_resort` are (number, public key)."""
    fields = struct.pack("!BBBBI", 1, 0, 0, 1 + len(others), time) + identity.public
    fields += number(prekey[0]) + prekey[1] + number(last_resort[0]) + last_resort[1]
    fields += b"".join(others).ljust(7 * 32, b"\0")
    return published(identity, delivery, month, b"Blindrelay key bundle 1", fields, 72, nonce)


def item(identity, delivery, month, its_number, one_time, kem, nonce):
    return published(identity, delivery, month, b"Blindrelay single key 1", number(its_number) + one_time + kem, 0, nonce)


def derive(purpose, *inputs):
    info = b"Blindrelay_CURVE25519_SHA-512_ML-KEM-1024 " + purpose
    return HKDF(SHA512(), 32, bytes(64), info).derive(b"\xff" * 32 + b"".join(inputs))


def content(kind, time, expiry, data):
    return kind + bytes(3) + struct.pack("!III", time, expiry, len(data)) + data


class Thread:
    """The sender's side of a thread. `numbers` are those of P, of O and of the last resort."""

    def __init__(self, sender, delivery, recipient, numbers, prekey, one_time, kem, ephemeral, kem_random, form=1):
        s, ciphertext = mlkem.encapsulate(kem, kem_random)
        d1, d2, d3 = dh(sender.scalar, prekey), dh(ephemeral, montgomery(recipient)), dh(ephemeral, prekey)
        d4 = dh(ephemeral, one_time) if one_time else b""
        k0, k1 = derive(b"ids", d2), derive(b"sender", d2, d3, d4, s)
        if form == 2:
            k0, k1 = derive(b"ids 2", d2), derive(b"sender 2", d2)
        self.pair = derive(b"pair", dh(sender.scalar, montgomery(recipient)))
        self.chain = derive(b"thread", d1, d2, d3, d4, s)
        self.recipient, self.head = recipient, public(ephemeral)
        self.head += seal(k0, struct.pack("!III", *numbers), recipient + self.head) + ciphertext
        self.head += seal(k1, sender.public + delivery, recipient + self.head)

    def letter(self, plain, size):
        out = HKDFExpand(SHA512(), 80, b"Blindrelay thread").derive(self.chain)
        self.chain, key, tag = out[:32], out[32:64], out[64:]
        head, additional = (self.head, self.recipient + self.head) if self.head else (tag, tag)
        self.head = None
        return head + seal(key, plain.ljust(size - len(head) - 16, b"\0"), additional)

    def letter_of_format_2(self, message_id, plain, size):
        sealed = self.letter(message_id + plain, size - 16)
        macs = hmac.digest(self.pair, sealed, "sha512")
        return sealed + (macs[:16] if plain[:1] in b"tf" else macs[16:32])


def chunk_blocks(size):
    """Returns the number of blocks in each chunk of a file."""
    left, out = size // BLOCK_DATA, []
    for blocks in (64, 16, 4, 1):
        out += [blocks] * (left // blocks)
        left %= blocks
    return out + [1] * (size % BLOCK_DATA != 0)


def chunk_id(key, chunk):
    return blake3_derive("Blindrelay 2026-12 chunk", key, number(chunk))[:16]


def chunk_secret(seed, chunk):
    return blake3_derive("Blindrelay 2026-12 chunk secret", seed, number(chunk))[:16]


def chunk_block(key, chunk, block, data):
    cipher = AESGCM(blake3_derive("Blindrelay 2026-12 chunk key", key, number(chunk)))
    return cipher.encrypt(block.to_bytes(12, "big"), data.ljust(BLOCK_DATA, b"\0"), None)


# ---- vectors ----

MONTH, TIME, EXPIRY, CHUNK = 693, 1797800000, 1797900000, 0x01020304
PREKEY, ITEM, LAST_RESORT = 0x11121314, 0x21222324, 0x31323334


def given(name, size=32):
    """Returns an input of the vectors. The C test computes the same bytes from the name."""
    return hashlib.sha512(name.encode()).digest()[:size]


def vectors():
    """Yields names and bytes. The C code has to write the same bytes, so their SHA-256 is enough."""
    alice, bob = Owner(given("alice")), Owner(given("bob"))
    delivery = Owner(given("bob's delivery"), given("namespace"))
    prekey, one_time = public(given("prekey")), public(given("one-time"))
    kem, last = (mlkem.key_gen(given(name), given(name, 64)[32:])[0] for name in ("kem", "last resort"))
    yield "bundle", bundle(bob, delivery, MONTH, TIME, (PREKEY, prekey), (LAST_RESORT, last), [given("device")],
                           given("bundle nonce", 24))
    yield "item", item(bob, delivery, MONTH, ITEM, one_time, kem, given("item nonce", 24))
    for name, keys in (("item", ((PREKEY, ITEM, 0), prekey, one_time, kem)),
                       ("last resort", ((PREKEY, 0, LAST_RESORT), prekey, None, last))):
        thread = Thread(alice, given("alice's delivery"), bob.public, *keys, given("ephemeral"), given("kem message"))
        for n, size in enumerate((4032, 960, 16320)):
            yield f"letter {n} by {name}", thread.letter(content(b"t", TIME + n, EXPIRY, b"hello"), size)
    for kind in "tfra":
        thread = Thread(alice, given("alice's delivery"), bob.public, (PREKEY, ITEM, 0), prekey, one_time, kem,
                        given("ephemeral"), given("kem message"), form=2)
        yield f"format 2 {kind}", thread.letter_of_format_2(given("id", 16), content(kind.encode(), TIME, 0, b"hello"), 4032)
    yield "chunk id", chunk_id(given("file"), CHUNK)
    yield "chunk secret", chunk_secret(given("reader"), CHUNK)
    for block in 0, 63:
        yield f"block {block}", chunk_block(given("file"), CHUNK, block, b"hello")
    for blocks in 1, 4, 64, 191:
        for size in range(blocks * BLOCK_DATA - 1, blocks * BLOCK_DATA + 2):
            yield f"chunks of {size}", bytes(chunk_blocks(size))


def header():
    rows = "".join(f'\t{{"{name}", "{hashlib.sha256(data).hexdigest()}"}},\n' for name, data in vectors())
    return ("// SPDX-License-Identifier: BSD-3-Clause\n"
            "// Made by tests/system/letter_peer.py: SHA-256 of its prekeys, letters and chunks.\n#pragma once\n\n"
            "static const struct letter_vector {\n\tconst char *name, *sha256;\n} letter_vectors[] = {\n" + rows + "};\n")


if __name__ == "__main__":
    print(header(), end="")
