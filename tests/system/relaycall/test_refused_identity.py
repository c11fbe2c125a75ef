#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""A refused identity ends `relaycall send`. Carol has Bob's delivery key, and an identity key of her own.

    alice, carol (client) 11.0.0.2 == 11.0.0.1 relay
"""
import pathlib
import re
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
import calls
import lab
from lab import check, expect

lab.enter(front_lines="enabled = yes", services_lines="enabled = yes")
calls.begin()
SMALL, LARGE, BOB, CAROL = (pathlib.Path(calls.path(name)) for name in ("small", "large", "bob.id", "carol.id"))
SMALL.write_bytes(bytes(1000))
LARGE.write_bytes(bytes(1 << 20))
SEED = re.compile(r"(?m)^identity-seed = .*")
CAROL.write_text(SEED.sub(SEED.search(CAROL.read_text())[0], BOB.read_text()))


def run(who, *arguments, code=0):
    started = calls.Run(who, *arguments)
    assert started.wait(60) == code, f"{arguments}: {started.events} {started.errors()}"
    return started.events[0]


def listen(who):
    folder = pathlib.Path(calls.path(who + "-files"))
    folder.mkdir()
    listening = calls.Run(who, "listen", "--dir", folder)
    listening.event("registered")
    return listening, folder


def stop(listening):
    """Returns the texts and files that have come."""
    listening.interrupt()
    expect("exit of listen", listening.wait(10), 0)
    return [event for event in listening.events if event["event"] in ("text", "file")]


run("alice", "contacts", "add", "bob", calls.CARDS["bob"])


@check("a receiver with another identity gets no file, no text and no letter")
def _():
    run("carol", "mail")
    listening, folder = listen("carol")
    for what in [LARGE], [SMALL], ["--text", "for Bob"]:
        expect(f"result of {what}", run("alice", "send", "bob", *what, "--timeout", 30, code=4)["result"], "forged")
    expect("came", (stop(listening), list(folder.iterdir())), ([], []))
    said = run("alice", "send", "bob", "--text", "for Bob", code=4)["message"]
    assert "not the contact's" in said, said


@check("a large file of a refused sender does not come by the relay instead, until that sender is a stranger")
def _():
    listening, _ = listen("alice")

    def is_refused():  # on a slow machine, send may give up the direct call before any identity is shown
        sending = calls.Run("carol", "send", calls.CARDS["alice"], LARGE, "--timeout", 30)
        codes.append(sending.wait(60))
        return "a call was refused" in listening.errors()
    codes = []
    lab.wait_for(is_refused, 60, "the refusal")
    expect("exit of send", codes[-1], 4)
    run("alice", "contacts", "remove", "bob")
    lab.wait_for(lambda: is_refused() and codes[-1] == 0, 60, "the stranger's file")
    expect("files", len(stop(listening)), codes.count(0))


lab.run_checks()
