#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Keys for first letters, between real programs. A client that was written from docs/protocol/services.md leaves and takes them.

    owner, strangers == HTTPS on loopback ==> relay-services --> records and items of a month, on disk
"""
# light
# races
# sanitizers
import http.client
import os
import random
import struct
import threading
import time

from fixtures import letters, prekeys
from fixtures.letters import Refused
from fixtures.prekeys import CONFLICT, WRONG_EPOCH, month_key, month_of, new_credit
from lab import check, expect, run_checks, wait_for

RELAY = letters.Relay().start()
KILLS = 4


def refused(function, *arguments):
    try:
        function(*arguments)
    except Refused as answer:
        return answer.status, answer.reason, answer.detail
    raise AssertionError("it was not refused")


def source(number):
    """A client in a network of its own."""
    return RELAY.client(source=f"127.1.{number}.1")


@check("each sender gets the bundle and an item of its own; else the last resort; the owner learns what is left")
def _():
    client, owner = RELAY.client(), letters.owner()
    month = month_of(client)
    key, bundle, items = month_key(owner, month), os.urandom(2048), prekeys.items(3)
    assert client.services & 8, "the relay does not offer prekeys"
    expect("before", refused(prekeys.take, client, key.address)[:2], (404, letters.NOT_FOUND))
    expect("put", prekeys.put(client, key, month, 7, bundle, items), (7, 3, 0))
    for item in items:
        new_credit(client)
        expect("taken", prekeys.take(client, key.address), (7, bundle, item))
        expect("by the same credit again", prekeys.take(client, key.address), (7, bundle, item))
    new_credit(client)
    expect("none is left", prekeys.take(client, key.address), (7, bundle, None))
    expect("left", prekeys.left(client, key, month), (7, 0, 1))
    client.close()


@check("versions only grow; a repeated request changes nothing; items stay without new ones; two months")
def _():
    client, owner = RELAY.client(), letters.owner()
    month = month_of(client)
    key, bundles, items = month_key(owner, month), [os.urandom(2048) for _ in range(2)], prekeys.items(2)
    prekeys.put(client, key, month, 5, bundles[0], items)
    expect("an older one", refused(prekeys.put, client, key, month, 4, bundles[1]), (409, CONFLICT, 5))
    expect("another one of that version", refused(prekeys.put, client, key, month, 5, bundles[1]), (409, CONFLICT, 5))
    expect("taken", prekeys.take(client, key.address)[2], items[0])
    expect("put again", prekeys.put(client, key, month, 5, bundles[0], items), (5, 1, 0))
    expect("a new bundle", prekeys.put(client, key, month, 6, bundles[1]), (6, 1, 0))
    new_credit(client)
    expect("taken with it", prekeys.take(client, key.address), (6, bundles[1], items[1]))
    later = month_key(owner, month + 1)
    expect("the next month", prekeys.put(client, later, month + 1, 1, bundles[0], items), (1, 2, 0))
    expect("taken of it", prekeys.take(client, later.address), (1, bundles[0], items[0]))
    expect("another month", refused(prekeys.put, client, key, month + 2, 9, bundles[0])[:2], (403, WRONG_EPOCH))
    client.close()


@check("only the owner leaves keys and learns how many are left; malformed requests are refused")
def _():
    client, owner, thief = RELAY.client(), letters.owner(), letters.owner()
    month = month_of(client)
    key, other, bundle = month_key(owner, month), month_key(thief, month), os.urandom(2048)
    body = prekeys.put_body(client, key, month, 1, bundle, [])

    def ask(data, path="PUT /v1/prekeys"):
        return refused(client.exchange, *path.split(), data)[:2]
    expect("the thief's signature", ask(prekeys.put_body(client, key, month, 1, bundle, [], other)), (403, letters.SIGNATURE))
    expect("the thief's key", ask(body[:84] + other.public + body[116:]), (403, letters.NOT_THE_KEY))
    expect("another bundle", ask(body[:200] + bytes([body[200] ^ 1]) + body[201:]), (403, letters.SIGNATURE))
    expect("no cookie", ask(bytes(16) + body[16:]), (401, letters.CREDIT_WANTED))
    expect("short", ask(body[:-1]), (400, letters.MALFORMED))
    expect("no credit", ask(bytes(32) + key.address, "POST /v1/prekeys/take"), (401, letters.CREDIT_WANTED))
    asked = client.cookie + struct.pack("!I", month) + key.address + key.public
    expect("left, without a proof", ask(asked + bytes(64), "POST /v1/prekeys/left"), (403, letters.SIGNATURE))
    expect("nothing was left", refused(prekeys.take, client, key.address)[:2], (404, letters.NOT_FOUND))
    client.close()


class Stranger(threading.Thread):
    """Takes items, each with new credit, and notes what it got. Within the limit for one source."""

    def __init__(self, number, address):
        super().__init__()
        self.number, self.address, self.got, self.error = number, address, [], None
        self.start()

    def run(self):
        try:
            client = source(self.number)
            for _ in range(6):
                new_credit(client)
                item = prekeys.take(client, self.address)[2]
                if item:
                    self.got.append(item)
        except (OSError, http.client.HTTPException):
            pass  # it was killed
        except Exception as error:  # told at the end
            self.error = repr(error)


@check(f"relay-services is killed {KILLS} times while several take items: none leaves twice")
def _():
    client, owner, dice = RELAY.client(), letters.owner(), random.Random(3)
    month = month_of(client)
    key, items, got = month_key(owner, month), prekeys.items(60), []
    prekeys.put(client, key, month, 1, os.urandom(2048), items)
    for kill in range(KILLS):
        strangers = [Stranger(10 * kill + number, key.address) for number in range(3)]
        wait_for(lambda s=strangers: sum(len(one.got) for one in s) > 2 or not any(one.is_alive() for one in s), 60, "items")
        time.sleep(dice.random() / 50)  # the moment is what differs
        RELAY.kill()
        RELAY.start("services")
        for stranger in strangers:
            stranger.join(60)
            expect("errors", stranger.error, None)
            got += stranger.got
    client.close()
    client = RELAY.client()
    left = prekeys.left(client, key, month)[1]
    print(f"        {len(got)} taken, {60 - left - len(got)} lost on the way, {left} left")
    assert len(got) >= 3 * KILLS and set(got) <= set(items), "too few, or others"
    expect("taken twice", len(got) - len(set(got)), 0)
    # Each had one request on its way when the relay was killed.
    assert len(got) <= 60 - left <= len(got) + 3 * KILLS, "more items are gone than were asked for"
    new_credit(client)
    assert prekeys.take(client, key.address)[2] not in got, "an item came back after the restarts"
    client.close()


with RELAY:
    run_checks()
