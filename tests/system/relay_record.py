# SPDX-License-Identifier: BSD-3-Clause
"""Records of relays and the messages about them, written from docs/protocol/native.md ("Records") and sharing no code with the
relay. Curve and hash are libsodium's and native_keys.py's."""
import ipaddress
import os
import struct
import time

import native_keys

NEWS, HAVE, WANT, SUM = range(131, 135)
CONTEXT = b"Blindrelay relay record 1\0"
PUBLIC, CLOSED = 1, 32


class Signer:
    """secret: of the relay's X25519 key."""

    def __init__(self, secret=None):
        self.scalar = native_keys.clamp(secret or os.urandom(32))
        self.public = native_keys.sodium("crypto_scalarmult_ed25519_base_noclamp", 32, self.scalar)
        if self.public[31] & 128:
            self.scalar = native_keys.sodium("crypto_core_ed25519_scalar_negate", 32, self.scalar)
            self.public = self.public[:31] + bytes([self.public[31] & 127])

    @property
    def key(self):
        """The X25519 key, which the record is about."""
        return convert(self.public)

    def sign(self, message):
        nonce = native_keys.reduced(os.urandom(64))
        point = native_keys.sodium("crypto_scalarmult_ed25519_base_noclamp", 32, nonce)
        challenge = native_keys.reduced(native_keys.sha512(point, self.public, message))
        product = native_keys.scalar_op("mul", challenge, self.scalar)
        return point + native_keys.scalar_op("add", product, nonce)


def convert(public):
    return native_keys.sodium("crypto_sign_ed25519_pk_to_curve25519", 32, public)


def word(text):
    return bytes([len(text)]) + text.encode()


def build(signer, addresses, name="python", region="", flags=PUBLIC, made=None, life=24):
    """addresses: (text, port) each."""
    places = b"".join(struct.pack(">BH", ip.version, port) + ip.packed
                      for ip, port in ((ipaddress.ip_address(text), port) for text, port in addresses))
    made = int(time.time() * 1000) if made is None else made
    body = (signer.public + struct.pack(">QHH", made, life, 0) + bytes(64) + bytes(4) + bytes([len(addresses)]) + places +
            bytes(1) + word(name) + word(region))
    head = struct.pack(">BBH", 1, flags, 4 + len(body) + 64)
    return head + body + signer.sign(CONTEXT + head + body)


def read(record):
    """What a whole and rightly signed record says."""
    form, flags, size = struct.unpack(">BBH", record[:4])
    public, signature = record[4:36], record[-64:]
    if form != 1 or size != len(record) or public[31] & 128:
        raise AssertionError(f"no record: {record.hex()}")
    message = CONTEXT + record[:-64]
    if native_keys.SODIUM.crypto_sign_verify_detached(signature, message, native_keys.ctypes.c_ulonglong(len(message)), public):
        raise AssertionError("the signature is wrong")
    made, life, _ = struct.unpack(">QHH", record[36:48])
    at, places = 117, []
    for _ in range(record[116]):
        family, port = struct.unpack(">BH", record[at:at + 3])
        size = 4 if family == 4 else 16
        places.append((str(ipaddress.ip_address(record[at + 3:at + 3 + size])), port))
        at += 3 + size
    at += 1 + 16 * record[at]
    words = []
    for _ in range(2):
        words.append(record[at + 1:at + 1 + record[at]].decode())
        at += 1 + record[at]
    return {"key": convert(public), "flags": flags, "made": made, "life": life, "addresses": places, "name": words[0],
            "region": words[1]}


def have(kind, records):
    """The fields of HAVE."""
    items = b"".join(convert(record[4:36])[:8] + struct.pack(">I", int.from_bytes(record[36:44], "big") // 1000)
                     for record in records)
    return struct.pack(">BBH", kind, 0, len(records)) + items


def sums(transaction, records):
    """The fields of SUM for a book."""
    out, known = b"", sorted((convert(record[4:36])[:16], record[36:44]) for record in records)
    for first in range(256):
        its = b"".join(key + made for key, made in known if key[0] == first)
        out += native_keys.siphash(transaction + bytes(8), native_keys.blake3(its)[:16])[:4] if its else bytes(4)
    return out
