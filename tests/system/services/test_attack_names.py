#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Strangers try to list, guess and steal names. Claims race each other, and the relay is killed."""
# light
import os
import time

from fixtures import letters, names
from fixtures.letters import Refused
from fixtures.names import NONE, OFFER, RELEASE, Name
from lab import check, expect, run_checks, wait_for

ASKS, KILLS = 40, 10
SIGNATURE = 403, letters.SIGNATURE
RELAY = letters.Relay(f"[store]\nreserve = 0\n[names]\npuzzle = 3\nasks = {ASKS}\nlast-writer = org.example.open\n")
ALICE, BOB, THIEF = (letters.owner() for _ in range(3))


def claimed(text, app=None, **how):
    name = Name(RELAY.client(), text, app)
    record = name.record(ALICE, **how)
    expect("claim", name.put(record), 200)
    return name, record


def status_of(client, *request):
    try:
        client.exchange(*request)
    except Refused as refused:
        return refused.status
    return 200


@check("a thief cannot replace, release or give a name, also by way of a group where the last writer wins")
def _():
    name, first = claimed("stolen")
    for how in {}, {"kind": RELEASE}, {"kind": OFFER, "heir": THIEF}:
        for after in NONE, first:
            expect("as itself", name.put(name.record(THIEF, after, **how)), 409)
        expect("as the owner", name.put(name.record(ALICE, first, signer=THIEF, **how)), SIGNATURE)
    beside = Name(name.client, "stolen", "org.example.open")
    beside.output = name.output
    beside.put(beside.record(THIEF, beside.find()))
    expect("record", name.find(), first)


@check("a dropped guard takes its name back; a withdrawn offer and a thief's own guard do not")
def _():
    name, _ = claimed("guarded")
    guard = letters.owner()
    steps = [(ALICE, BOB, False, 200), (ALICE, guard, True, 200), (BOB, None, False, 409),
             (ALICE, THIEF, False, 200), (THIEF, None, False, 200), (THIEF, BOB, True, 200), (THIEF, None, False, 200),
             (BOB, None, False, 409), (ALICE, None, False, 409), (guard, None, False, 200), (THIEF, None, False, 409)]
    expect("answers", [name.put(name.record(owner, name.find(), OFFER if heir else names.SET, heir, guards=guards))
                       for owner, heir, guards, _ in steps], [step[-1] for step in steps])


@check("old records, old transfers and records for other relays do not count")
def _():
    name, first = claimed("replayed")
    history = [first]
    for owner, heir in (ALICE, BOB), (BOB, None), (BOB, ALICE), (ALICE, None):
        history.append(name.record(owner, history[-1], OFFER if heir else names.SET, heir))
        expect("step, and its repetition", [name.put(history[-1]) for _ in range(2)], [200, 200])
    expect("replays", [name.put(record) for record in history[:-1]], [409] * 4)
    expect("another history", name.put(name.record(ALICE, history[-1][:-1])), 409)
    expect("another relay", name.put(name.record(ALICE, history[-1], relay_key=os.urandom(32))), SIGNATURE)
    for age in 3 * 3600, -3600:
        expect("another time", name.put(name.record(ALICE, history[-1], age=age))[0], 403)


@check("a claim and a takeover cost a puzzle, and a renewal does not")
def _():
    name, first = claimed("puzzle", "org.example.open")
    free = Name(name.client, "free")
    expect("claim", free.put(free.record(THIEF), solves=False)[0], 403)
    expect("takeover", name.put(name.record(THIEF, first), solves=False)[0], 403)
    expect("renewal", name.put(name.record(ALICE, first), solves=False), 200)


@check("relaycall refuses a card that is not the owner's, or of another application")
def _():
    user = names.user_at(RELAY)
    for text, card, code, says in (("borrowed", names.card_of(BOB), 4, "no valid contact card"),
                                   ("foreign", names.card_of(ALICE, "org.example.chat"), 4, "another application"),
                                   ("honest", names.card_of(ALICE), 0, "found")):
        claimed(text, card=card)
        user.run("name", "find", text, code=code, says=says)


@check("no request lists names, and the disk and the log hold no name, id or key")
def _():
    (name, record), (_, second) = claimed("very-secret-name"), claimed("second")
    assert ALICE.public not in record and record[108:140] != second[108:140], "two names are linked"
    for path in "/v1/names", "/v1/names/", "/v1/names/log/0":
        assert status_of(name.client, "GET", path) in (404, 405)
    for method, path, size in ("POST", "/v1/names/ask", 64), ("POST", "/v1/names/find", 80), ("PUT", "/v1/names", 808):
        expect(path, [status_of(name.client, method, path, bytes(n)) for n in (0, size - 1, size + 1)], [400] * 3)
    expect("without credit", status_of(name.client, "POST", "/v1/names/ask", bytes(64)), 401)
    expect("no element", status_of(name.client, "POST", "/v1/names/ask", name.client.credit + bytes(32)), 400)
    disk = (RELAY.folder / "state-store/records/0/records").read_bytes() + RELAY.logs().encode()
    expect("found", [one for one in (b"very-secret", name.group, name.output[:16], record[108:140]) if one in disk], [])


@check("a network's guesses are limited, whichever address and credit it uses")
def _():
    begin, answered = time.monotonic(), 0
    point = names.sodium("crypto_core_ristretto255_from_hash", 32, os.urandom(64))
    for host in 1, 2, 3:
        client = RELAY.client(source=f"127.1.1.{host}")
        answered += sum(status_of(client, "POST", "/v1/names/ask", client.credit + point) == 200 for _ in range(ASKS))
    assert ASKS <= answered <= ASKS + (time.monotonic() - begin + 1) * ASKS / 3600, answered
    Name(RELAY.client(source="127.1.2.1"), "other-network")
    wait_for(lambda: f"{3 * ASKS - answered} over" in RELAY.relayctl("names").stdout, 20, "the refusals to be counted")


@check("of eight claims at once, one wins, and all learn which")
def _():
    clients = [RELAY.client() for _ in range(8)]
    for number in range(10):
        name, busy = Name(clients[0], f"race-{number}"), Name(RELAY.client(source="127.1.3.1"), f"busy-{number}")
        bodies = [name.body(name.record(letters.owner())) for _ in clients]
        busy.client.connection.request("PUT", "/v1/names", busy.body(busy.record(BOB)))  # the rest queue behind its sync
        for client, body in zip(clients, bodies):
            client.connection.request("PUT", "/v1/names", body)
        answers = [client.connection.getresponse() for client in clients]
        statuses = [answer.status for answer in answers]
        expect("statuses", sorted(statuses), [200] + [409] * 7)
        assert {*(answer.read()[8:-64] for answer in answers), name.find()} == {bodies[statuses.index(200)][40:]}


@check("an answered claim survives kill -9")
def _():
    answered = []
    for number in range(KILLS):
        answered.append(claimed(f"killed-{number}"))
        RELAY.kill()
        RELAY.start("services")
    client = RELAY.client()
    for name, record in answered:
        name.client = client
        expect("record", name.find(), record)


with RELAY.start():
    run_checks()
