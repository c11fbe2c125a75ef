#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""One network floods a queue, and then the relay. Letters of others are taken all the same. (A full disk:
test_letters_disk.py.)

    flooder 127.0.7.1, friend 127.0.8.1 == HTTPS ==> relay-services: 16 letters and 128 KiB a queue, 1 MiB an hour from
                                                     one network, of which a day's may come at once
"""
# light
import os
import time

from fixtures import letter_files, letters, postage
from fixtures.letters import ALREADY_THERE, QUEUE_FULL, STORED, Refused
from lab import check, expect, run_checks, wait_for

BUSY = 429, 12
RELAY = letters.Relay("source-mib = 1\n[letters]\ncount = 16\nkib = 128\n").start()


def from_network(number):
    return RELAY.client(source=f"127.0.{number}.1")


def stored(network, address, count=16):
    """Returns how many letters without postage the queue takes from a network."""
    client = from_network(network)
    results = client.put(*[(address, os.urandom(960)) for _ in range(count)])
    client.close()
    assert set(results) <= {STORED, QUEUE_FULL}, "release 0.3 takes any other answer for success"
    return results.count(STORED)


def stay_in_epoch():
    if time.time() % 3600 > 3570:  # a new epoch begins a new queue
        time.sleep(3601 - time.time() % 3600)


@check("postage admits letters from the flooder's own address, and takes no space from other networks")
def _():
    def price():
        return client.put((postage.ADDRESS, os.urandom(960)), solution=0)[0]

    stay_in_epoch()
    client, other = from_network(30), bytes(32)
    expect("the flood", [stored(30, address, 9) for address in (postage.ADDRESS, other)], [8, 8])
    expect("postage for another address", postage.put(client, 16, address=other), 16)
    expect("postage for another letter", client.put((postage.ADDRESS, bytes(960)), solution=postage.SOLVED[0][2]), [16])
    expect("paid, and repeated", [postage.put(client, 16) for _ in range(2)], [STORED, ALREADY_THERE])
    expect("too little for a large letter", postage.put(client, 17, 16320), 16)
    paid = [postage.put(client, bits, size, which) for bits, size, which in
            [(17, 960, 0), (19, 16320, 0), (20, 16320, 0), (20, 960, 0), (21, 960, 0), (22, 960, 0), (22, 960, 1)]]
    expect("seven more", paid, [STORED] * 7)
    expect("the next price, and the old one", [price(), postage.put(client, 16, which=1)], [17, 17])
    expect("other networks", [stored(network, postage.ADDRESS, 9) for network in (31, 32)], [8, 1])
    expect("repeated after a whole queue of later letters", postage.put(client, 16), ALREADY_THERE)
    client.close()
    wait_for(lambda: " 0 queue full, 16 share of a queue full" in RELAY.relayctl("queue").stdout, 20,
             lambda: RELAY.relayctl("queue").stdout)


@check("after a restart, a flooder cannot keep out a friend who pays no postage")
def _():
    stay_in_epoch()
    address = os.urandom(32)
    expect("before", stored(33, address), 8)
    RELAY.kill()
    RELAY.start("services")
    expect("of the flooder and the friend", (stored(33, address), stored(34, address, 1)), (8, 1))


@check("a flooder fills half of a queue, and a friend's letter still gets in")
def _():
    flooder, friend, owner = from_network(7), from_network(8), letters.owner()
    key, wanted = owner.at(flooder.epoch()), os.urandom(960)
    results = flooder.put(*[(key.address, os.urandom(960)) for _ in range(40)])
    expect("of the flooder", (results.count(STORED), results.count(QUEUE_FULL)), (8, 32))
    again = RELAY.client(source="127.0.7.99")
    expect("of another host of its network", again.put((key.address, os.urandom(960))), [QUEUE_FULL])
    expect("of the friend", friend.put((key.address, wanted)), [STORED])
    assert wanted in [letter for _, _, letter in friend.pull((key, 0))[1]], "the friend's letter is not there"
    for client in flooder, friend, again:
        client.close()


@check("each fetched letter frees its space, and its own sender's share")
def _():
    def fetch(count):
        reader.pull((key, reader.pull((key, 0), most=count)[1][-1][1]), most=0)

    reader = from_network(13)
    key = letters.owner().at(reader.epoch())
    expect("at first", [stored(13, key.address, 1), stored(12, key.address), stored(14, key.address)], [1, 8, 7])
    fetch(1)
    expect("after the first letter was fetched", [stored(network, key.address) for network in (12, 14, 13)], [0, 1, 1])
    for fetched, count in (2, 1), (3, 3), (16, 8), (5, 5), (8, 8):
        fetch(fetched)
        expect("after more were fetched", stored(12, key.address), count)
    reader.close()


@check("many networks fill two queues without postage, and the recipient gets all their letters in order")
def _():
    stay_in_epoch()
    reader = from_network(13)
    key = letters.owner().at(reader.epoch())
    expect("stored", [stored(network, key.address) for network in range(40, 60)], [8, 8] + [1] * 16 + [0, 0])
    numbers = [number for _, number, _ in reader.pull((key, 0), most=64)[1]]
    expect("fetched", numbers, list(range(numbers[0], numbers[0] + 32)))
    reader.close()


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
