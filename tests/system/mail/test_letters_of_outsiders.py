#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# limit: 300
"""What others leave at the relay neither exposes a client's contacts nor overflows its tables.

    alice, carol (client) 11.0.0.2 == 11.0.0.1 relay 11.0.1.1 == 11.0.1.2 bob (peer)
"""
import base64
import pathlib
import random
import select
import socket

import calls
import lab
import native_keys
from fixtures import letters
from lab import check, expect

lab.enter(front_lines="enabled = yes", services_lines="enabled = yes")
calls.begin()
KEY = lab.status()["registration"]["relay_key"]


def run(who, *arguments):
    started = calls.Run(who, *arguments)
    assert started.wait(30) == 0, f"{arguments}: {started.errors()[:500]}"
    return started


def decoded(text):
    return base64.urlsafe_b64decode(text + "==")


def leave_junk(who):
    fields = dict(line.partition(" = ")[::2] for line in pathlib.Path(calls.path(who + ".id")).read_text().splitlines())
    owner = native_keys.Owner(decoded(fields["delivery-seed"]), decoded(fields["namespace"]))
    client = letters.Client(decoded(KEY), (lab.RELAY4, 443))
    with lab.namespace("peer"):
        client.connect()
    for size in letters.SIZES:
        expect("junk", client.put((owner.at(client.epoch()).address, random.Random(size).randbytes(size))), [letters.STORED])


@check("neither junk nor a stranger's letter makes the client connect to a contact's relay")
def _():
    with lab.namespace("peer"):
        contacts_relay = socket.create_server((lab.PEER4, 443))
    with contacts_relay:
        run("alice", "contacts", "add", "far", run("nowhere", "id", "--relay", lab.PEER4 + ":443").events[0]["contact"])
        run("alice", "mail")
        leave_junk("alice")
        run("carol", "send", calls.CARDS["alice"], "--later", "--text", "hello")
        fetched = run("alice", "mail")
        assert "3 letters could not be opened" in fetched.errors(), fetched.errors()
        expect("text", fetched.event("text")["text"], "hello")
        expect("said the next time", run("alice", "mail").errors(), "")
        expect("connections", select.select([contacts_relay], [], [], 0)[0], [])


@check("40 contacts leave a file each: all are named once, fetched, and confirmed in one run")
def _():
    names, folder = [f"sender{number}" for number in range(40)], pathlib.Path(calls.path("files"))
    folder.mkdir()
    run("bob", "mail")
    for name in names:
        calls.PLACES[name] = "client"
        run("bob", "contacts", "add", name, run(name, "id", "--relay", lab.RELAY4, "--relay-key", KEY).events[0]["contact"])
        pathlib.Path(calls.path(name)).write_text(name)
        run(name, "send", calls.CARDS["bob"], "--later", calls.path(name))
    expect("named by mail", run("bob", "mail").errors().count("it waits at the relay"), len(names))
    answering = calls.answer("bob", "--in", "silence", "--out", "none")
    lab.wait_for(lambda: answering.errors().count("it waits at the relay") >= len(names), 30, "the files to be named")
    for number in 1, 2, 3:  # each makes it look at the files again
        run("carol", "send", calls.CARDS["bob"], "--later", "--text", "hello")
        answering.event("text", number)
    answering.interrupt()
    expect("exit of answer", answering.wait(10), 0)
    expect("named by answer", answering.errors().count("it waits at the relay"), len(names))
    run("bob", "mail", "--dir", folder)
    expect("files", {file.name: file.read_text() for file in folder.iterdir()}, {name: name for name in names})
    for name in names:
        run(name, "mail")
        expect(f"state at {name}", run(name, "sent").events[0]["state"], "received")


lab.run_checks()
