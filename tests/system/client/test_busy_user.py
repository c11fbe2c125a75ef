#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# limit: 300
# needs: build/asan/tests/application build/tests/busy_peer build/npm/blindrelay.tgz
"""An open client reads its contacts once, and still follows the changes of other processes. See busy_user.py."""
import contextlib
import ctypes
import os
import re

import lab
import pairs
from fixtures import busy_user, people, web_lab
from fixtures.busy_user import BusyUser
from fixtures.clients import Application
from fixtures.web_lab import Node, bob
from lab import check, expect

IN_ACCESS, IN_OPEN, IN_MOVE = 1, 0x20, 0xc0
_, BOB = web_lab.enter(busy_user.EASY_NAMES)
STRANGER = web_lab.person("stranger", "--app", web_lab.APP)
ALICE = BusyUser("alice", "a")
ALICE.run("contacts", "add", "bob", BOB)
bob("contacts", "add", "alice", ALICE.card)


@contextlib.contextmanager
def watch(path, kinds):
    """Yields a function that returns the events of inotify since its last call."""
    libc = ctypes.CDLL(None)
    with open(libc.inotify_init1(os.O_NONBLOCK), "rb", buffering=0) as events:
        assert libc.inotify_add_watch(events.fileno(), bytes(path), kinds) >= 0
        yield lambda: events.read(1 << 20) or b""


def writes_of_state(work):
    # inotify merges equal events in a row. The opening of the folder for each fsync keeps the renames apart.
    with watch(ALICE.records, IN_MOVE | IN_OPEN) as events:
        work()
        return len(re.findall(rb"(?s)\x80\0{3}.{8}[\w.]*letters\0", events()))  # IN_MOVED_TO, cookie, length, name


@check("texts, a fetch and a stranger beside a call read no contacts")
def _():
    people.waits("bob", "listen")
    people.waits("bob", "answer", "--auto", *people.QUIET)
    with watch(ALICE.records / "contacts", IN_ACCESS) as was_read, Application("alice") as alice:
        alice.say("set known true", "listen", "calls")
        alice.got("REGISTERED", 4)
        assert was_read()
        alice.say("call bob")
        alice.got("ANSWERED")
        knocking = people.Run("stranger", "call", ALICE.card, "--timeout", "2", *people.QUIET)
        bob("send", "alice", "--now", "--text", "live")
        bob("send", "alice", "--later", "--text", "stored")
        alice.run(*(f"text bob {i}" for i in range(5)), "letter bob hello", "sync")
        expect("texts", [(event["name"], event["text"]) for event in alice.got("TEXT", 2)], [("bob", "live"), ("bob", "stored")])
        knocking.ends(4)
        expect("the contacts were read again", was_read(), b"")


@check("beside a call, frames move between the letters of one answer")
def _():
    people.waits("bob", "answer", "--auto", *people.QUIET)
    with Application("alice") as alice, Application("stranger") as stranger:
        stranger.run(*[f"letter {ALICE.card} {number}" for number in range(32)])
        alice.say("call bob", "dwell")
        alice.got("ANSWERED")
        alice.run("sync")
        expect("texts", [event["text"] for event in alice.all("TEXT")], [str(number) for number in range(32)])
        assert all(one["count"] > 0 for one in alice.all("frames")[1:]) and len(alice.all("frames")) == 32, alice.all("frames")


@check("a letter takes two writes of a small state, and only those for one recipient share a connection")
def _():
    with Application("alice") as alice, Node() as node:
        node("(a = await open({store: $, timeout: 60}), 0)", ALICE.store)
        for send in (lambda to, count: alice.run(*[f"letter {to} hello"] * count),
                     lambda to, count: node("Promise.all($.map(to => a.send(to, 'hello')))", [to] * count)):
            send("bob", 1)
            opened = pairs.Connections("a")
            expect("writes", writes_of_state(lambda: send("bob", 8)), {16, 17})  # one may add a page
            expect("connections", opened.count(), {0, 1, 2})  # a slow relay causes further ones
            opened = pairs.Connections("a")
            send(STRANGER, 1)
            assert opened.count() > 0, "two recipients have shared a connection"
    assert (ALICE.records / "letters").stat().st_size < 150_000


@check("a block that another process stores applies to the next letter")
def _():
    with Application("alice") as alice:
        alice.run("sync")
        for action in "block", "unblock":
            ALICE.run("contacts", action, "bob")
            bob("send", "alice", "--later", "--text", action)
            alice.run("sync")
        expect("texts", [event["text"] for event in alice.all("TEXT")], ["unblock"])


@check("npm: the contacts enter the module once, and another client's block applies to the next letter")
def _():
    with Node() as node:
        node("""(reads = 0, items = 0, instantiate = WebAssembly.instantiate, WebAssembly.instantiate = (module, imports) => {
            const {record_read, event} = imports.host ?? {};
            if (event) Object.assign(imports.host, {
                record_read: (name, out, size) => (reads += size === $, record_read(name, out, size)),
                event: (type, ...rest) => (items += type === 4, event(type, ...rest))});
            return instantiate(module, imports);
        }, 0)""", (ALICE.records / "contacts").stat().st_size)
        node("(a = await open({store: $, timeout: 60}), a.send('bob', 'hello'))", ALICE.store)
        expect("sent", node("(await a.sent()).filter(one => one.to.startsWith('person')).length"), busy_user.SENT)
        bob("send", "alice", "--later", "--text", "hello")
        texts = "(items = 0, await fetched(a)).filter(one => one.type === 'text').map(one => [one.from.name, one.text])"
        expect("texts", node(texts), [["bob", "hello"]])
        expect("reads of the record, and contacts passed to JavaScript", node("[reads, items]"), [1, 0])
        node("(b = await open({store: $}), b.changeContact('bob', 'block'))", ALICE.store)
        bob("send", "alice", "--later", "--text", "blocked")
        expect("texts", node(texts), [])


lab.run_checks()
