#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""send --queue: text messages wait in the outbox while no relay answers.

    alice (client) 11.0.0.2 == 11.0.0.1 relay 11.0.1.1 == 11.0.1.2 bob (peer)
"""
import contextlib
import os
import pathlib
from collections.abc import Iterator
from typing import Any
from unittest import mock

import calls
import lab
from fixtures import clients, names
from lab import check, expect

lab.enter(front_lines="enabled = yes", services_lines="enabled = yes")
calls.begin()


def finish(started: clients.Run, code: int = 0, said: str = "") -> list[dict[str, Any]]:
    seen, errors = started.wait(60), started.errors()
    assert seen == code and said in errors, f"exit {seen}: {errors}"
    return list(started.events[:-1])


def run(who: str, *arguments: str, code: int = 0, said: str = "") -> list[dict[str, Any]]:
    return finish(calls.Run(who, *arguments), code, said)


def queue(text: str, *more: str) -> clients.Run:
    return calls.Run("alice", "send", "bob", "--queue", "--text", text, *more)


@contextlib.contextmanager
def blocked(protocols: str) -> Iterator[None]:
    """Rejects Alice's packets of these protocols."""
    rules = ("add table inet test; add chain inet test out { type filter hook output priority 0; };"
             f"add rule inet test out meta l4proto {{ {protocols} }} reject")
    expect("nft", lab.run_in("client", "nft", rules).stderr, "")
    try:
        yield
    finally:
        lab.run_in("client", "nft", "delete table inet test")


@check("a message that could not leave the outbox is not queued")
def _() -> None:
    run("alice", "send", calls.CARDS["bob"], "--queue", "--text", "no", code=2, said="contacts add")
    run("alice", "contacts", "add", "bob", calls.CARDS["bob"])
    run("bob", "contacts", "add", "alice", calls.CARDS["alice"])
    run("alice", "send", "bob", "--queue", __file__, code=2, said="only a text")
    finish(queue("x" * 14581), 2, "too long")
    finish(queue("no", "--now"), 2, "leave out --now")
    finish(queue("no", "--hidden"), 2, "--hidden does not apply")
    run("alice", "contacts", "block", "bob")
    finish(queue("no"), 2, "blocked contact")
    run("alice", "contacts", "unblock", "bob")
    expect("sent", run("alice", "sent"), [])


@check("texts of several programs wait, arrive once and in order, and are wiped")
def _() -> None:
    texts = [f"secret {number}" for number in range(66)]  # enough for a page
    with blocked("tcp, udp"):
        expect("result", finish(queue(texts[0], "--timeout", "1"))[0]["result"], "queued")
        for first in range(1, len(texts), 22):
            for started in [queue(text) for text in texts[first:first + 22]]:
                expect("result", finish(started)[0]["result"], "queued")
    run("alice", "mail", said="texts for bob stay queued: the contact has published no keys")
    queued = [line["text"] for line in run("alice", "sent") if line["state"] == "queued"]
    expect("queued", sorted(queued), sorted(texts))
    run("bob", "mail")
    for started in [calls.Run("alice", "mail") for _ in range(2)]:
        finish(started)
    expect("texts", [event["text"] for event in run("bob", "mail")], queued)
    run("alice", "mail")
    expect("states", [line["state"] for line in run("alice", "sent")], ["received"] * len(texts))
    for name in "letters", "sent-0":
        assert b"secret" not in pathlib.Path(calls.path(f"alice.id.{name}")).read_bytes(), f"a text stays in {name}"


@check("a text waits while the relay answers calls and relay-services is down")
def _() -> None:
    lab.shell("lab_stop services")
    try:
        expect("result", finish(queue("in the outage"))[0]["result"], "queued")
    finally:
        lab.shell("lab_services_start")
    run("alice", "mail")
    expect("texts", [event["text"] for event in run("bob", "mail")], ["in the outage"])


@check("a text waits while the relay answers calls and refuses TCP")
def _() -> None:
    with blocked("tcp"):
        said = finish(queue("without TCP"))[0]
    expect("result and reason", (said["result"], "refused" in said["message"]), ("queued", True))
    run("alice", "mail")
    expect("texts", [event["text"] for event in run("bob", "mail")], ["without TCP"])


@check("so does the first letter of a device")
def _() -> None:
    run("carol", "contacts", "add", "bob", calls.CARDS["bob"])
    with blocked("tcp"):
        said = run("carol", "send", "bob", "--queue", "--text", "my first", said="never used letters")[0]
    expect("result", said["result"], "queued")
    run("carol", "mail")
    expect("texts", [event["text"] for event in run("bob", "mail")], ["my first"])


@check("a text stays queued once the relay has found the clock a year ahead, also through an outage")
def _() -> None:
    with blocked("tcp, udp"):
        finish(queue("in time", "--later"))
    with mock.patch.dict(os.environ, names.days_later(365)):
        run("alice", "mail", code=3, said="correct the clock")
        with blocked("tcp, udp"):
            run("alice", "mail", "--timeout", "1", code=3)
        expect("state", run("alice", "sent")[-1]["state"], "queued")
    run("alice", "mail")
    expect("texts", [event["text"] for event in run("bob", "mail")], ["in time"])


@check("a new text does not overtake a queued one, although the contact listens")
def _() -> None:
    with blocked("tcp, udp"):
        finish(queue("first", "--later"))
    bob = calls.Run("bob", "listen")
    bob.event("registered")
    finish(queue("second"))
    expect("texts", [bob.event("text", number)["text"] for number in (1, 2)], ["first", "second"])


lab.run_checks()
