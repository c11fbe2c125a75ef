#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Strangers with a contact card try to use up somebody's one-time keys, and to bring back old ones. First contact works all the
while."""

# light
from fixtures import letters, prekeys
from fixtures.letters import Refused
from lab import expect

OF_A_SOURCE, OF_ALL, ITEMS = 6, 30, 60


def drain(client, address, tries):
    """Items that this source gets, with new credit for each. It gets the bundle each time."""
    got = []
    for _ in range(tries):
        prekeys.new_credit(client)
        version, _, item = prekeys.take(client, address)
        expect("version", version, 2)
        got += [item] if item else []
    return got


def main():
    with letters.Relay().start() as relay:
        owner_client = relay.client()
        month = prekeys.month_of(owner_client)
        key = prekeys.month_key(letters.owner(), month)
        items = [number.to_bytes(2, "big") * 854 for number in range(ITEMS)]
        old = prekeys.put_body(owner_client, key, month, 1, bytes(2048), items[:1])
        owner_client.exchange("PUT", "/v1/prekeys", old)
        prekeys.put(owner_client, key, month, 2, b"\1" * 2048, items)

        got = []
        for network in range(8):
            client = relay.client(source=f"127.1.{network}.1")
            one = drain(client, key.address, 12)
            expect("items for one source", len(one), min(OF_A_SOURCE, OF_ALL - len(got)))
            got += one
            client.close()
        expect("items for all", (len(got), len(set(got))), (OF_ALL, OF_ALL))
        expect("what is left", prekeys.left(owner_client, key, month), (2, ITEMS - OF_ALL, 8 * 12 - OF_ALL))

        # A thief, who has read the owner's request, sends it again.
        thief = relay.client()
        try:
            thief.exchange("PUT", "/v1/prekeys", old)
            raise AssertionError("old keys came back")
        except Refused as refused:
            expect("the old request", (refused.status, refused.detail), (409, 2))
        thief.close()
        owner_client.close()
        print(f"{8 * 12} tries from 8 networks: {len(got)} of {ITEMS} one-time keys")


if __name__ == "__main__":
    main()
