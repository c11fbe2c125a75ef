#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
"""A circuit's handshake, cells and boxes, written from docs/protocol/native.md and RFC 9180, sharing no code with lib/wire.
X25519 for HPKE is libsodium's, and AES-GCM is python3-cryptography's.

`tests/system/onion_peer.py >tests/vectors/onion.h` writes what tests/unit/onion/test_onion_peer.c holds lib/wire to, both ways;
test_onion_peer.py sees that it is still what this makes."""
import hashlib
import hmac
import struct

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from native_keys import sodium
from noise_hfs import Handshake, KeyPair

HOPS = 5


def xor(a, b):
    return bytes(x ^ y for x, y in zip(a, b))


# ---- cells ----

TEXT = {1: 288, 2: 1120}  # bytes of ciphertext by class


def nonce(number, first=0):
    return bytes([first]) + bytes(7) + struct.pack(">I", number | 1 << 31)


def stream(key, nonce_, size):
    return AESGCM(key).encrypt(nonce_, bytes(size), None)[:size]


def cell_away(kind, handle, hops, datagram, filling):
    """The client's cell for the last of the hops, which are pairs of key and number."""
    size = TEXT[kind]
    tail = b""
    for i, (key, number) in enumerate(hops):
        tail += bytes(20 if i else 0)
        tail = xor(tail, stream(key, nonce(number), size)[size - len(tail):])
    text = struct.pack(">H", len(datagram)) + datagram
    text = (text + filling)[:size - len(tail)] + tail
    inner = b""
    for key, number in reversed(hops):
        sealed = AESGCM(key).encrypt(nonce(number), text, None)
        inner = struct.pack(">I", number | 1 << 31) + sealed[size:] + sealed[:size]
        text = inner[:size]
    return bytes([7, kind]) + handle + inner


def cell_open(key, cell, next_handle):
    """What a relay makes of it: (the next relay's cell, None) or (None, the datagram)."""
    kind, number = cell[1], struct.unpack(">I", cell[8:12])[0]
    text = AESGCM(key).decrypt(nonce(number), cell[28:] + cell[12:28], None)
    if text[0] & 0x80:
        return bytes([7, kind]) + next_handle + text + bytes(20), None
    size = struct.unpack(">H", text[:2])[0]
    return None, text[2:2 + size]


def cell_back(kind, handle, key, number, datagram):
    """By the relay where the circuit ends."""
    size = TEXT[kind]
    sealed = AESGCM(key).encrypt(nonce(number), (struct.pack(">H", len(datagram)) + datagram).ljust(size, b"\0"), None)
    return bytes([7, kind]) + handle + struct.pack(">I", number | 1 << 31) + sealed[size:] + sealed[:size]


def cell_wrap(key, number, cell, handle):
    """By each relay before it."""
    inside = cell[8:-4]
    return cell[:2] + handle + struct.pack(">I", number | 1 << 31) + xor(inside, stream(key, nonce(number, 1), len(inside)))


def cell_receive(keys, cell):
    """By the client; keys in the order of the relays."""
    size, inside, cut = TEXT[cell[1]], cell[8:], 4 * (len(keys) - 1)
    for key in keys[:-1]:
        number = struct.unpack(">I", inside[:4])[0]
        inside = xor(inside[4:], stream(key, nonce(number, 1), len(inside) - 4))
    number = struct.unpack(">I", inside[:4])[0]
    inside += stream(keys[-1], nonce(number), size)[size - cut:]
    text = AESGCM(keys[-1]).decrypt(nonce(number), inside[20:] + inside[4:20], None)
    return text[2:2 + struct.unpack(">H", text[:2])[0]]


# ---- HPKE, RFC 9180: base mode, single-shot ----

KEM = b"KEM" + b"\x00\x20"
SUITE = b"HPKE" + b"\x00\x20" + b"\x00\x01" + b"\x00\x02"


def extract(suite, salt, label, key):
    return hmac.digest(salt or bytes(32), b"HPKE-v1" + suite + label + key, "sha256")


def expand(suite, key, label, info, size):
    return hmac.digest(key, struct.pack(">H", size) + b"HPKE-v1" + suite + label + info + b"\x01", "sha256")[:size]


def public(secret):
    return sodium("crypto_scalarmult_base", 32, secret)


def key_schedule(secret, their_public, encapsulated, receiver, info):
    """Returns the secret and the context of section 5.1."""
    shared = sodium("crypto_scalarmult", 32, secret, their_public)
    shared = expand(KEM, extract(KEM, b"", b"eae_prk", shared), b"shared_secret", encapsulated + receiver, 32)
    context = b"\0" + extract(SUITE, b"", b"psk_id_hash", b"") + extract(SUITE, b"", b"info_hash", info)
    return extract(SUITE, shared, b"secret", b""), context


def schedule(*arguments):
    """AEAD and nonce."""
    key, context = key_schedule(*arguments)
    return AESGCM(expand(SUITE, key, b"key", context, 32)), expand(SUITE, key, b"base_nonce", context, 12)


# ---- boxes ----

INFO, BOX = b"Blindrelay box 1", 1084


def box_seal(relays, hops, made, address, payload, ephemerals, filling):
    """relays: id, box key and day of each."""
    layers = [(public(e), *schedule(e, key, public(e), key, INFO)) for e, (_, key, _) in zip(ephemerals, relays)]
    tail = b""
    for _, aead, base in layers[1:]:
        tail += bytes(72)
        tail = xor(tail, aead.encrypt(base, bytes(BOX), None)[BOX - len(tail):BOX])
    text = bytes(16) + struct.pack(">I", made) + bytes(4) + address + struct.pack(">H", len(payload))
    text = (text + payload.ljust(738, b"\0") + filling)[:BOX - len(tail)] + tail
    box = b""
    for i in reversed(range(len(relays))):
        relay_id, _, day = relays[i]
        encapsulated, aead, base = layers[i]
        head = bytes([hops - i, day])
        sealed = aead.encrypt(base, text, head)
        box = bytes([7, 3]) + head + bytes(12) + encapsulated + sealed[BOX:] + sealed[:BOX]
        text = relay_id + struct.pack(">I", made) + bytes([day, 0, 0, 0]) + box[16:-72]
    return box


def box_open(secret, box):
    """What a relay makes of it: (id of the next relay, its box) or (address, payload)."""
    aead, base = schedule(secret, box[16:48], box[16:48], public(secret), INFO)
    text = aead.decrypt(base, box[64:] + box[48:64], box[2:4])
    if any(text[:16]):
        return text[:16], bytes([7, 3, box[2] - 1, text[20]]) + bytes(12) + text[24:] + bytes(72)
    return text[24:56], text[58:58 + struct.unpack(">H", text[56:58])[0]]


# ---- what is kept ----

def of(byte, size=32):
    return bytes([byte]) * size


HANDLES = [struct.pack(">HI", 7 + i, 1 << 31 | 2 * i) for i in range(HOPS)]
AWAY = [(of(0x10 + i), 1000 + i) for i in range(HOPS)]
BACK = [(of(0x20 + i), 2000 + i) for i in range(HOPS)]
SECRETS = [of(0x30 + i) for i in range(HOPS)]
EPHEMERALS = [of(0x40 + i) for i in range(HOPS)]
RELAYS = [(of(0x50 + i, 16), public(secret), 0x60 + i) for i, secret in enumerate(SECRETS)]
ADDRESS, MADE, FILLING = of(0x70), 29800000, bytes(i & 255 for i in range(288))
DATAGRAM = b"\x04a datagram to the fifth relay"


def wires():
    """name -> what is on each wire, in order. Raises where something does not open as it should."""
    found = {"away": [cell_away(1, HANDLES[0], AWAY, DATAGRAM, FILLING)],
             "back": [cell_back(1, HANDLES[-1], *BACK[-1], DATAGRAM)],
             "box": [box_seal(RELAYS, HOPS - 1, MADE, ADDRESS, DATAGRAM, EPHEMERALS, FILLING)]}
    for i in range(1, HOPS):
        found["away"].append(cell_open(AWAY[i - 1][0], found["away"][-1], HANDLES[i])[0])
        found["back"].append(cell_wrap(*BACK[-1 - i], found["back"][-1], HANDLES[-1 - i]))
        to, box = box_open(SECRETS[i - 1], found["box"][-1])
        assert to == RELAYS[i][0]
        found["box"].append(box)
    assert cell_open(AWAY[-1][0], found["away"][-1], b"") == (None, DATAGRAM)
    assert cell_receive([key for key, _ in BACK], found["back"][-1]) == DATAGRAM
    assert box_open(SECRETS[-1], found["box"][-1]) == (ADDRESS, DATAGRAM)
    try:
        box_open(SECRETS[0], found["box"][-1])
        raise AssertionError("a box opens at another relay")
    except InvalidTag:
        pass
    return found


def handshake():
    """Returns the SHA-256 of both messages of a circuit's handshake, and its keys: away, back, path."""
    protocol = b"Noise_NKhfs_25519+MLKEM1024_AESGCM_SHA512", ("e es e1", "e ee ekem1")
    key = KeyPair(SECRETS[0])
    client = Handshake(*protocol, True, b"Blindrelay circuit 1", None, key.public)
    relay = Handshake(*protocol, False, b"Blindrelay circuit 1", key)
    question = client.write(bytes([1, 1, 0, 0]), FILLING[:96])
    relay.read(question)
    answer = relay.write(bytes(8) + struct.pack(">IHH", 14400, 60, 0), FILLING[96:192])
    client.read(answer)
    away, back, third = client.split()
    return hashlib.sha256(question + answer).digest(), away + back + third[:16]


def header():
    """The first and the last wire of each, and the handshake."""
    lines = ["// SPDX-License-Identifier: BSD-3-Clause",
             "// Made by tests/system/onion_peer.py: cells and boxes over five relays, and a handshake.", "#pragma once", ""]
    rows = [(f"{name}_{end}", seen[at]) for name, seen in wires().items() for end, at in (("first", 0), ("last", -1))]
    for name, data in (*rows, *zip(("handshake_sha256", "handshake_keys"), handshake())):
        lines.append(f"static const char {name}[] =")
        text = data.hex()
        pieces = [f'\t"{text[at:at + 88]}"' for at in range(0, len(text), 88)]
        lines += pieces[:-1] + [pieces[-1] + ";", ""]
    return "\n".join(lines[:-1]) + "\n"


if __name__ == "__main__":
    print(header(), end="")
