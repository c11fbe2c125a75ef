#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""A thief records Bob's letters at the relay, and copies his files. Its reader follows docs/protocol/letters.md.

    alice (client) 11.0.0.2 == 11.0.0.1 relay 11.0.1.1 == 11.0.1.2 bob (peer)
"""
import base64
import ctypes
import pathlib
import re
import struct
import time

import calls
import lab
import mlkem
from fixtures import letter_peer as peer, letters
from lab import check, expect
from native_keys import blake3, blake3_keyed, sodium

lab.enter(front_lines="enabled = yes", services_lines="enabled = yes")
calls.begin()
KEY = base64.urlsafe_b64decode(lab.status()["registration"]["relay_key"] + "==")
BOB = pathlib.Path(calls.path("bob.id"))
IDENTITY, DELIVERY = peer.keys_of(BOB)
ALICE = b"".join(key.public for key in peer.keys_of(pathlib.Path(calls.path("alice.id"))))
RECORDED: dict[bytes, None] = {}
EARLY: dict[pathlib.Path, bytes] = {}  # a backup of Bob from before the first letter


def run(who, *arguments):
    started = calls.Run(who, *arguments)
    assert started.wait(60) == 0, f"{arguments}: {started.errors()[:500]}"
    return started


def write(*texts, drops=False):
    """Sends Alice's texts, and records them. The relay then loses all of Bob's letters if `drops`."""
    for text in texts:
        run("alice", "send", "bob", "--later", "--text", text)
    client = letters.Client(KEY, (lab.RELAY4, 443))
    with lab.namespace("peer"):
        client.connect()
    queues = [DELIVERY.at(client.epoch() - back) for back in (1, 0)]
    waiting = client.pull(*((queue, 0) for queue in queues))[1]
    RECORDED.update((letter, None) for _, _, letter in waiting)
    if drops:
        client.pull(*((queue, max(number for _, number, _ in waiting)) for queue in queues))


def read(who):
    fetched = run(who, "mail")
    expect("complaints", fetched.errors(), "")
    return [event["text"] for event in fetched.events if "text" in event]


def unseal(key, letter, begin, end):
    before, size = IDENTITY.public + letter[:begin], ctypes.c_ulonglong
    return sodium("crypto_aead_xchacha20poly1305_ietf_decrypt", end - begin - 16, None, None, letter[begin:end],
                  size(end - begin), before, size(len(before)), bytes(24), key)


def published(files, kind, number):
    """Returns the X25519 secret and the ML-KEM seed of a prekey."""
    at = files.find(bytes([kind]) + peer.number(number))
    return files[at + 13:at + 109] if at >= 0 else None


def last_resort_of(files, prekey):
    found = re.search(b"\x03...." + re.escape(peer.number(prekey)), files, re.S)
    return found and files[found.start() + 13:found.start() + 109]


def child(seed, label):
    return blake3_keyed(seed, bytes([label]))


def secret_at(parts, position, target):
    """Moves a reply key forward, and returns its one-time secret."""
    for part, shift in enumerate((32, 24, 16, 8, 0)):
        for _ in range((target >> shift) - (position >> shift)):
            parts[part:] = [child(parts[part], later) for later in range(part, 5)]
            position = target >> shift << shift
    return child(parts[4], 5)


def own_keys(files):
    """Yields the position and the parts of each key for Bob's letters: the stored one, and any that a tree still gives."""
    pair = IDENTITY.public + DELIVERY.public + ALICE
    for found in re.finditer(re.escape(pair), files):
        at = found.end() + 4 + 172 + 6 + 4
        yield int.from_bytes(files[at:at + 8], "big"), [files[at + 8 + 32 * part:at + 40 + 32 * part] for part in range(5)]
    leaf = int.from_bytes(blake3(pair)[:2], "big")
    for found in re.finditer(rb"blindrelay-reply-keys\n\0\0\0\x01(..)", files, re.S):
        for node in range(int.from_bytes(found[1], "big")):
            first, height, seed = struct.unpack_from("!HB32s", files, found.end() + 35 * node)
            for path in [(first, height, leaf)], [(first, height, ALICE[0] % 64), (0, 16, leaf)]:
                if (derived := descend(seed, path)) is not None:
                    yield 0, [child(derived, part) for part in range(5)]


def descend(seed, path):
    """Follows one tree, or the root and then a book. Returns None if the first node does not give that leaf."""
    for first, height, leaf in path:
        if (first ^ leaf) >> height:
            return None
        for bit in reversed(range(height)):
            seed = child(seed, leaf >> bit & 1)
    return seed


def ids_of(letter):
    return struct.unpack("!III", unseal(peer.derive(b"ids 2", peer.dh(IDENTITY.scalar, letter[:32])), letter, 32, 60))


def try_letter(files, letter):
    """Returns the kind of the letter's key, and its content if the files open it."""
    d2 = peer.dh(IDENTITY.scalar, letter[:32])
    prekey, item, last = ids_of(letter)
    sender = unseal(peer.derive(b"sender 2", d2), letter, 1628, 1708)[:32]
    p = published(files, 1, prekey)[:32]
    kind = "reply key" if item and last else "item" if item else "last resort"
    has_item, target = kind == "item", item * 256 + last - 1
    if k := last_resort_of(files, prekey) if item and last else published(files, 2 if item else 3, item or last):
        shared = mlkem.decapsulate(mlkem.key_gen(k[32:64], k[64:])[1], letter[60:1628])
        d4 = peer.dh(k[:32], letter[:32]) if has_item else b""
        agreed = peer.dh(p, peer.montgomery(sender)), d2, peer.dh(p, letter[:32]), d4
        for secret in b"", *(secret_at(parts, at, target) for at, parts in own_keys(files) if item and last):
            chain = peer.derive(b"thread", *agreed, shared, secret)
            key = peer.HKDFExpand(peer.SHA512(), 80, b"Blindrelay thread").derive(chain)[32:64]
            if plain := unseal(key, letter, 1708, len(letter) - 16):
                return kind, plain
    return kind, b""


def copy(who):
    identity = pathlib.Path(calls.path(f"{who}.id"))
    return {path: path.read_bytes() for path in sorted(identity.parent.glob(identity.name + ".*"))}


def restore(who, backup):
    for path in copy(who):
        path.unlink()
    for path, data in backup.items():
        path.touch(0o600)
        path.write_bytes(data)


def steal(backup=None):
    """Returns the texts that Bob's files open now, with the kind of their keys."""
    files = b"".join((backup or copy("bob")).values())
    tried = [try_letter(files, letter) for letter in RECORDED]
    return {text.decode(): kind for kind, plain in tried for text in re.findall(rb"secret \d", plain)}


@check("a burst beyond the relay's one-time items takes a reply key, and the answer closes it")
def _():
    for who, other in ("alice", "bob"), ("bob", "alice"):
        run(who, "contacts", "add", other, calls.CARDS[other])
        read(who)
    EARLY.update(copy("bob"))
    for _ in range(6):  # the relay's limit for an hour
        run("alice", "send", "bob", "--later", "--text", "hello")
    read("bob"), read("alice")
    write("secret 1", "secret 2", "secret 3")
    expect("unread texts", steal(), {f"secret {number}": "reply key" for number in (1, 2, 3)})
    expect("texts", read("bob"), ["secret 1", "secret 2", "secret 3"])
    expect("texts that the backup opens", len(steal(EARLY)), 3)
    expect("answered texts", steal(), {})


@check("a letter that crosses the answer opens, and closes a lost letter before it")
def _():
    RECORDED.clear()
    write("secret 4", drops=True)
    run("bob", "send", "alice", "--later", "--text", "yes")
    write("secret 5")
    expect("unread texts", steal(), {"secret 4": "reply key", "secret 5": "reply key"})
    expect("texts", [read("bob"), read("alice")], [["secret 5"], ["yes"]])
    expect("answered texts", steal(), {})


@check("a restored sender's text opens at once")
def _():
    backup = copy("alice")
    write("secret 6")
    expect("text", read("bob"), ["secret 6"])
    used = max(ids_of(letter)[1] for letter in RECORDED)
    lab.wait_for(lambda: time.time() > used + 1, 30, "the clock to pass the used secrets")
    restore("alice", backup)
    write("secret 7")
    assert "secret 7" in read("bob")
    expect("answered texts", steal(), {})


@check("a backup that is older than the reply key opens a waiting text")
def _():
    read("alice")
    write("secret 8")
    restore("bob", EARLY)
    expect("text", read("bob"), ["secret 8"])
    expect("answered texts", steal(), {})


lab.run_checks()
