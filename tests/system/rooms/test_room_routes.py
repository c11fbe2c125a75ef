#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# limit: 300
"""A guest's routes to a room. Three relays form a mesh, and one of them admits by token. A fourth stands apart."""
import base64

import calls
import lab
import pairs
from fixtures.clients import Person
from fixtures.people import QUIET
from fixtures.room_lab import join, leave, meet_again
from lab import check, expect
from native_keys import blake3

pairs.enter("a=cone b=cone", relays=4)
if lab.coturn():
    lab.skip("turnserver knows nothing of the native protocol")
lab.AFTER_CHECK.append(calls.end)
HOME, SECOND, TOKENS, APART = (pairs.relay(number) for number in (1, 2, 3, 4))
TOKENS.configure("[registration]", "[registration]\nadmission = token")
TOKENS.stop_controlplane("TERM")
TOKENS.start_controlplane()
TOKENS.join()
for one in HOME, SECOND:
    one.join(f"seed = {TOKENS.key()} {TOKENS.address4}")
lab.wait_for(lambda: all(one.told("mesh")["records"] == 2 for one in (HOME, SECOND, TOKENS)), 60, "the mesh")


def room_at(relay):
    owner = Person("a", relay)
    return owner, owner.run("room", "new", "work")[0]["card"]


def join_with_tokens(owner):
    request, answer, tokens = (owner.folder / name for name in ("request", "answer", "tokens"))
    owner.run("token", "request", 5, request)
    answer.write_text(TOKENS.ctl("token", "issue", str(request)).stdout)
    owner.run("token", "take", request, answer, tokens)
    return join(owner.name, "work", "--auto", "--tokens", tokens)


def with_owner(card, owner, claimed):
    def unpack(text):
        return base64.urlsafe_b64decode(text.split(":")[1] + "==")

    body = unpack(card)[:-4].replace(unpack(owner.card)[33:65], unpack(claimed.card)[33:65])
    return card.split(":")[0] + ":" + base64.urlsafe_b64encode(body + blake3(body)[:4]).decode().rstrip("=")


@check("a false owner on a card does not lift `hidden`, even if it is the guest")
def _():
    guest, friend = Person("b", APART), Person("a", APART)
    guest.add(friend)
    capture = pairs.Destinations(pairs.host("b"))
    for relay, claimed in (APART, guest), (HOME, friend):
        owner, card = room_at(relay)
        guest.add(owner)
        guest.run("contacts", "privacy", owner.name, "hidden")
        guest.run("room", "join", with_owner(card, owner, claimed), *QUIET, "--duration", 1, code=3, says="no circuit")
    expect("destinations", sorted(capture.addresses()), [APART.address4])


@check("without a trunk, `direct` goes to the room's relay and says so, and `relay` does not go")
def _():
    (owner, card), guest = room_at(HOME), Person("b", APART)
    guest.run("room", "join", card, *QUIET, "--duration", 1, says="sees your address")
    guest.add(owner)
    guest.run("contacts", "privacy", owner.name, "relay")
    capture = pairs.Destinations(pairs.host("b"))
    guest.run("room", "join", card, *QUIET, "--duration", 1, code=3)
    expect("destinations", sorted(capture.addresses()), [APART.address4])


@check("an early guest who may not begin the room waits, up to its time-out")
def _():
    (owner, card), guest = room_at(TOKENS), Person("b", HOME)
    early = guest.start("room", "join", card, "--hidden", *QUIET).says("has not begun", seconds=60)
    guest.run("room", "join", card, "--hidden", *QUIET, "--timeout", 3, code=3)
    meet_again([join_with_tokens(owner), early])
    expect("notices", early.errors().count("has not begun"), 1)


@check("a guest behind a trunk waits while the room's relay begins no room for it")
def _():
    def configure(old, new):
        SECOND.configure(old, new)
        SECOND.ctl("reload").check_returncode()

    usual, closed = "[registration]", "[registration]\nrooms = 0"
    configure(usual, closed)
    early = Person("b", HOME).start("room", "join", room_at(SECOND)[1], *QUIET).says("has not begun")
    configure(closed, usual)
    early.event("entered")


@check("a guest crosses a trunk, and goes on through its second relay when its first one dies")
def _():
    (owner, card), guest = room_at(TOKENS), Person("b", HOME, *SECOND.options("--second-relay"))
    guest.add(owner)
    guest.run("contacts", "privacy", owner.name, "relay")
    capture = pairs.Destinations(pairs.host("b"))
    runs = [join_with_tokens(owner), join(guest.name, card)]
    meet_again(runs)
    HOME.kill()
    runs[1].event("entered", 2, 60)
    meet_again(runs)
    leave(*runs)
    assert "circuits" not in runs[1].errors(), runs[1].errors()
    expect("destinations", sorted(capture.addresses()), sorted([HOME.address4, SECOND.address4]))


lab.run_checks()
