#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""A sender, who knows the address, tries to read or empty its queue. 10,000 tries, no success."""
# light
import os
import random
import struct

from fixtures import letters
from fixtures.letters import NOT_THE_KEY, SIGNATURE, Refused
from lab import expect

TRIES = 10000
AT_ONCE = 20  # queues of a request: the first wrong one ends it
DICE = random.Random(11)


def wrong_queue(victim, thief, cookie):
    """(key that is shown, proof of a body) for the victim's address."""
    kind = DICE.randrange(4)
    if kind == 0:  # the thief's own key and signature
        return thief.public, thief.sign
    if kind == 1:  # the victim's key, which its letters' senders can compute, and the thief's signature
        return victim.public, thief.sign
    if kind == 2:  # anything
        return victim.public, lambda proven, _: os.urandom(64)
    return victim.public, lambda proven, _: victim.sign(b"something else that the owner has signed" + cookie, b"")


def attack(client, victim, thief):
    """One request. Among the queues are the thief's own, which it may read."""
    place = DICE.randrange(AT_ONCE)
    shown, sign = wrong_queue(victim, thief, client.cookie)
    body = client.cookie + struct.pack("!HBB", AT_ONCE, 0, 255)
    for number in range(AT_ONCE):
        address, key = (victim.address, shown) if number == place else (thief.address, thief.public)
        body += struct.pack("!I", thief.epoch) + address + key + struct.pack("!Q", (1 << 64) - 1)
    proven = letters.proof_of("POST /v1/letters/pull", client.relay_key, body)
    own = thief.sign(proven, b"")
    proofs = b"".join(sign(proven, b"") if number == place else own for number in range(AT_ONCE))
    try:
        client.exchange("POST", "/v1/letters/pull", body + proofs)
    except Refused as refused:
        return refused.reason in (NOT_THE_KEY, SIGNATURE)
    return False


def main():
    with letters.Relay().start() as relay:
        client = relay.client()
        victim, thief, secret = letters.owner().at(client.epoch()), letters.owner().at(client.epoch()), os.urandom(960)
        own = os.urandom(960)
        client.put((victim.address, secret), (thief.address, own))
        refused = sum(attack(client, victim, thief) for _ in range(TRIES // AT_ONCE))
        expect("requests refused", refused, TRIES // AT_ONCE)
        # Nothing was done for any of them, not even for the thief's own queue.
        expect("the victim's letters", [letter for _, _, letter in client.pull((victim, 0))[1]], [secret])
        expect("the thief's letters", [letter for _, _, letter in client.pull((thief, 0))[1]], [own])
        print(f"{TRIES} queues asked for in {refused} requests, none was opened")


if __name__ == "__main__":
    main()
