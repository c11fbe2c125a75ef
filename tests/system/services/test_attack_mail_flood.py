#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
"""One network floods a queue, and then the relay. Letters of others are taken all the same. (A full disk:
test_letters_disk.py.)

    flooder 127.0.7.1, friend 127.0.8.1 == HTTPS ==> relay-services: 16 letters and 128 KiB a queue, 1 MiB an hour from
                                                     one network, of which a day's may come at once
"""
# light
import os
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
import letter_files
import letters
from lab import check, expect, run_checks
from letters import QUEUE_FULL, STORED, Refused

BUSY = 429, 12
RELAY = letters.Relay("source-mib = 1\n[letters]\ncount = 16\nkib = 128\n").start()


def from_network(number):
    return RELAY.client(source=f"127.0.{number}.1")


@check("a flooder fills half of a queue, and a friend's letter still gets in")
def _():
    flooder, friend, owner = from_network(7), from_network(8), letters.owner()
    key, wanted = owner.at(flooder.epoch()), os.urandom(960)
    results = flooder.put(*[(key.address, os.urandom(960)) for _ in range(40)])
    expect("of the flooder", (results.count(STORED), results.count(QUEUE_FULL)), (8, 32))
    again = RELAY.client(source="127.0.7.99")
    for name, host in ("the flooder", flooder), ("another host of its network", again):
        expect(f"the overflow of {name}", [host.put((key.address, os.urandom(960)))[0] for _ in range(2)], [STORED, QUEUE_FULL])
    expect("of the friend", friend.put((key.address, wanted)), [STORED])
    assert wanted in [letter for _, _, letter in friend.pull((key, 0))[1]], "the friend's letter is not there"
    for client in flooder, friend, again:
        client.close()


@check("each fetched letter frees its own sender's share")
def _():
    talker, other = from_network(12), from_network(13)
    key = letters.owner().at(talker.epoch())

    def stored(client, count):
        return client.put(*[(key.address, os.urandom(960)) for _ in range(count)]).count(STORED)

    def fetch(count):
        other.pull((key, other.pull((key, 0), most=count)[1][-1][1]), most=0)

    expect("at first", (stored(other, 2), stored(talker, 9)), (2, 8))
    expect("the overflow", stored(talker, 9), 1)
    fetch(2)
    expect("after the other's letters were fetched", stored(talker, 1), 0)
    for fetched, count in (1, 1), (3, 3), (9, 8), (8, 8), (5, 5), (8, 8):
        fetch(fetched)
        expect("after its own were fetched", stored(talker, 9), count)
    talker.close()
    other.close()


@check("a flooder with four networks leaves space for a friend")
def _():
    address, counts = os.urandom(32), []
    for network in range(20, 25):
        client = from_network(network)
        counts.append(client.put(*[(address, os.urandom(960)) for _ in range(16)]).count(STORED))
        client.close()
    expect("stored", counts, [8, 4, 1, 1, 1])


@check("with large letters, a flooder fills half of the queue's bytes")
def _():
    flooder, friend, owner = from_network(17), from_network(18), letters.owner()
    address = owner.at(flooder.epoch()).address
    expect("of the flooder", flooder.put(*[(address, os.urandom(16320)) for _ in range(8)]), [STORED] * 4 + [QUEUE_FULL] * 4)
    expect("of the friend", friend.put((address, os.urandom(16320))), [STORED])
    flooder.close()
    friend.close()


@check("a flooder that uses a new queue for each letter is stopped, too, and others are not")
def _():
    flooder, friend, taken = from_network(9), from_network(10), 0
    try:
        for _ in range(300):
            flooder.put(*[(os.urandom(32), os.urandom(16320)) for _ in range(8)])
            taken += 8 * 16
    except Refused as refused:
        expect("refused with", (refused.status, refused.reason), BUSY)
    expect("KiB taken", taken, 27 * 1024)  # a day's, and an eighth
    expect("of the friend", friend.put((letters.owner().at(friend.epoch()).address, os.urandom(960))), [STORED])
    flooder.close()
    friend.close()


@check("a file of twenty hours' share goes at once, and the next one is refused")
def _():
    client = letter_files.Client(RELAY.key(), RELAY.place, source="127.0.11.1")
    client.connect()
    for _ in range(5):
        chunk = letter_files.Chunk(client.epoch(), 3)
        expect("announced", client.announce(chunk), 0)
        expect("left", client.leave(chunk), (204, b""))
    client.announce(letter_files.Chunk(client.epoch(), 3))  # the rest of a day's 24 MiB
    try:
        raise AssertionError(f"it was taken: {client.announce(letter_files.Chunk(client.epoch(), 0))}")
    except Refused as refused:
        expect("refused with", (refused.status, refused.reason), BUSY)
    client.close()


with RELAY:
    run_checks()
