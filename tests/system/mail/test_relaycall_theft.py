#!/usr/bin/python3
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
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
import calls
import lab
import letter_peer as peer
import letters
import mlkem
from lab import check, expect
from native_keys import blake3_keyed, sodium

lab.enter(front_lines="enabled = yes", services_lines="enabled = yes")
calls.begin()
KEY = base64.urlsafe_b64decode(lab.status()["registration"]["relay_key"] + "==")
BOB = pathlib.Path(calls.path("bob.id"))
IDENTITY, DELIVERY = peer.keys_of(BOB)
RECORDED: dict[bytes, None] = {}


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


def reply_keys(files, number, index):
    """Yields whatever may be the secrets of a reply key, each with all that may be its one-time secret."""
    for found in re.finditer(b"(?=" + re.escape(peer.number(number)) + b")", files):
        stored = files[found.start() + 14:found.start() + 112 + 64 * 32]
        rest = stored[98:].ljust(32, b"\0")
        yield stored[:96].ljust(96, b"\0"), [blake3_keyed(rest[:32], bytes([index - 1])), b"",
                                             *(rest[at:at + 32] for at in range(0, len(rest), 32))]


def try_letter(files, letter):
    """Returns the kind of the letter's key, and its content if the files open it."""
    d2 = peer.dh(IDENTITY.scalar, letter[:32])
    prekey, item, last = struct.unpack("!III", unseal(peer.derive(b"ids 2", d2), letter, 32, 60))
    sender = unseal(peer.derive(b"sender 2", d2), letter, 1628, 1708)[:32]
    p = published(files, 1, prekey)[:32]
    kind = "reply key" if item and last else "item" if item else "last resort"
    tries = reply_keys(files, item, last) if item and last else [(published(files, 2 if item else 3, item or last), [b""])]
    for k, secrets in (one for one in tries if one[0]):
        shared = mlkem.decapsulate(mlkem.key_gen(k[32:64], k[64:])[1], letter[60:1628])
        agreed = peer.dh(p, peer.montgomery(sender)), d2, peer.dh(p, letter[:32]), peer.dh(k[:32], letter[:32]) if item else b""
        for secret in secrets:
            chain = peer.derive(b"thread", *agreed, shared, secret)
            key = peer.HKDFExpand(peer.SHA512(), 80, b"Blindrelay thread").derive(chain)[32:64]
            if plain := unseal(key, letter, 1708, len(letter) - 16):
                return kind, plain
    return kind, b""


def steal():
    """Returns the texts that Bob's files open now, with the kind of their keys."""
    files = b"".join(path.read_bytes() for path in sorted(BOB.parent.glob(BOB.name + ".*")))
    tried = [try_letter(files, letter) for letter in RECORDED]
    return {text.decode(): kind for kind, plain in tried for text in re.findall(rb"secret \d", plain)}


@check("a burst beyond the relay's one-time items takes a reply key, and the answer closes it")
def _():
    for who, other in ("alice", "bob"), ("bob", "alice"):
        run(who, "contacts", "add", other, calls.CARDS[other])
        read(who)
    for _ in range(6):  # the relay's limit for an hour
        run("alice", "send", "bob", "--later", "--text", "hello")
    read("bob"), read("alice")
    write("secret 1", "secret 2", "secret 3")
    expect("unread texts", steal(), {f"secret {number}": "reply key" for number in (1, 2, 3)})
    expect("texts", read("bob"), ["secret 1", "secret 2", "secret 3"])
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


@check("a text from a restored backup arrives after one more fetch of each side")
def _():
    alice = pathlib.Path(calls.path("alice.id"))
    backup = {path: path.read_bytes() for path in alice.parent.glob(alice.name + ".*")}
    write("secret 6")
    expect("text", read("bob"), ["secret 6"])
    for path, data in backup.items():
        path.write_bytes(data)
    write("secret 7")
    run("bob", "mail"), run("alice", "mail")
    write()
    assert "secret 7" in read("bob")
    expect("answered texts", steal(), {})


lab.run_checks()
