#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""Tokens are spent at the relay that has issued them, and one operator's closed mesh serves hidden contacts.

  alice, dave -- relay 1 == closed mesh of three, by token == relay 2 -- bob        erin -- relay 4, open and alone
"""
import os
import time

import lab
import pairs
from fixtures import mesh_lab, people
from fixtures.people import Run
from lab import check, expect

pairs.enter("a=none b=none", relays=4, registration_lines="admission = token", front_lines="enabled = yes",
            services_lines="enabled = yes", quiet=1)
if lab.coturn():
    lab.skip("turnserver knows nothing of the native protocol")
*MESH, ALONE = RELAYS = [pairs.relay(number) for number in (1, 2, 3, 4)]
KEYS, CARDS = {relay: mesh_lab.key(relay) for relay in RELAYS}, {}
FAKETIME = "/usr/lib/x86_64-linux-gnu/faketime/libfaketime.so.1"
CALL = *people.QUIET, "--duration", 1
PEERS = "".join(f"peer = {KEYS[relay]} {relay.address4}\n" for relay in MESH)
ALONE.configure("admission = token", "admission = open")
for relay in RELAYS:
    if relay in MESH:
        relay.configure("[services]", f"[federation]\nmode = closed\n{PEERS}[services]")
    expect("exit of reload", relay.ctl("reload").returncode, 0)
lab.wait_for(lambda: all(mesh_lab.told(relay, "mesh")["records"] == 2 for relay in MESH), 30, "the mesh")
people.HOSTS.update(alice="a", erin="a", bob="b", dave="b")
lab.AFTER_CHECK.append(people.close_all)


def card(who, *options):
    return "blindrelay:" + Run(who, "id", "--relay", *options).ends(0).split("blindrelay:")[1].split()[0]


def tokens(who):
    return "--tokens", people.place(f"{who}.tokens")


def clock_at(minute):
    """Returns an environment whose clock shows that minute of the relays' current epoch."""
    lab.wait_for(lambda: time.time() % 3600 < 3585, 30, "the next epoch")
    return dict(os.environ, LD_PRELOAD=FAKETIME, FAKETIME=f"{minute * 60 - int(time.time()) % 3600:+}",
                FAKETIME_DONT_FAKE_MONOTONIC="1")


def spent(who, *arguments, code=0, says="", **how):
    """Runs relaycall, and returns how many tokens it has taken."""
    before = tokens(who)[1].read_text().count("\n")
    Run(who, *arguments, *tokens(who), **how).ends(code, says)
    return before - tokens(who)[1].read_text().count("\n")


WITHOUT_KEY = card("bob", MESH[1].address4)  # no relay can pass anything on to this card
for name, home, issuer in ("alice", 0, 0), ("dave", 0, 0), ("bob", 1, 1), ("erin", 3, 1):
    CARDS[name] = card(name, RELAYS[home].address4, "--relay-key", KEYS[RELAYS[home]])
    request, answer = people.place(f"{name}.request"), people.place(f"{name}.answer")
    Run(name, "token", "request", 20, request).ends(0)
    answer.write_text(RELAYS[issuer].ctl("token", "issue", str(request)).stdout)
    Run(name, "token", "take", request, answer, tokens(name)[1]).ends(0)
    spent(name, "mail")


@check("tokens of another key than the published one are refused, and unchecked ones come with a warning")
def _():
    def key_of(relay):
        return relay.ctl("token", "public").stdout.split()[-1]

    def answered_by(relay):
        assert "--relay-key KEY" in Run("dave", "token", "request", 1, request).ends(0), "the advice omits the check"
        answer.write_text(relay.ctl("token", "issue", str(request)).stdout)

    request, answer, taken = (people.place(name) for name in ("request", "answer", "taken"))
    take = "dave", "token", "take", request, answer, taken
    answered_by(MESH[1])
    Run(*take, "--relay-key", key_of(MESH[0])).ends(1, "do not use it")
    assert not taken.exists(), "refused tokens are stored"
    assert key_of(MESH[1]) in Run(*take).ends(0, "key was not checked"), "the warning omits the key"
    answered_by(MESH[0])
    assert "warning" not in Run(*take, "--relay-key", key_of(MESH[0])).ends(0, "2 tokens"), "a checked key warns"


@check("the contact's relay gets none of the own relay's tokens")
def _():
    for words in ("call", *CALL), ("send", "--now", "--text", "x"), ("send", "--later", "--text", "x"):
        expect(words[1], spent("alice", words[0], WITHOUT_KEY, *words[1:], code=3, says="spent only"), 0)


@check("tokens of the contact's relay work there, as in release 0.2")
def _():
    people.waits("bob", "answer", "--auto", *people.QUIET, *tokens("bob"))
    for minute, leases in (5, 2), (30, 1), (58, 2):  # near its edges, a client also registers for the adjacent epoch
        expect(f"tokens for a call in minute {minute}", spent("erin", "call", CARDS["bob"], *CALL, env=clock_at(minute)), leases)
    expect("tokens for a letter", spent("erin", "send", CARDS["bob"], "--later", "--text", "x"), 1)


@check("a hidden call or letter costs one token, and fails without one")
def _():
    Run("alice", "contacts", "add", "bob", CARDS["bob"]).ends(0)
    Run("alice", "contacts", "hide", "bob").ends(0)
    bob = people.waits("bob", "answer", "--auto", *people.QUIET, *tokens("bob"))
    for words in ("call", "bob", *CALL), ("send", "bob", "--later", "--text", "paid"):
        expect(words[0], spent("alice", *words), 1)
        Run("alice", *words).ends(3, "token")
    bob.says("paid")


@check("the client warns if one relay is first and last hop")
def _():
    Run("alice", "contacts", "add", "dave", CARDS["dave"]).ends(0)
    Run("alice", "contacts", "hide", "dave").ends(0)
    people.waits("dave", "listen", *tokens("dave"))
    for way in "--now", "--later":
        spent("alice", "send", "dave", way, "--text", "x", says="sees both ends")


lab.run_checks()
