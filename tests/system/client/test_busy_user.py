#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# limit: 300
# needs: build/asan/tests/application build/tests/busy_peer build/npm/blindrelay.tgz
"""An open client reads its contacts once, and still follows the changes of other processes. See busy_user.py."""
import contextlib
import ctypes
import os
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
import busy_user
import lab
import people
import web_lab
from busy_user import BusyUser
from clients import Application
from lab import check, expect
from web_lab import Node, bob

IN_ACCESS = 1
_, BOB = web_lab.enter(busy_user.EASY_NAMES)
web_lab.person("stranger", "--app", web_lab.APP)
ALICE = BusyUser("alice", "a")
ALICE.run("contacts", "add", "bob", BOB)
bob("contacts", "add", "alice", ALICE.card)


@contextlib.contextmanager
def watch_reads(path):
    """Yields a function that tells whether any process has read the file since its last call."""
    libc = ctypes.CDLL(None)
    with open(libc.inotify_init1(os.O_NONBLOCK), "rb", buffering=0) as events:
        assert libc.inotify_add_watch(events.fileno(), bytes(path), IN_ACCESS) >= 0
        yield lambda: bool(events.read(4096))


@check("texts, a fetch and a stranger beside a call read no contacts")
def _():
    people.waits("bob", "listen")
    people.waits("bob", "answer", "--auto", *people.QUIET)
    with watch_reads(ALICE.records / "contacts") as was_read, Application("alice") as alice:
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
        expect("the contacts were read again", was_read(), False)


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
        expect("reads of the record, and contacts passed to JavaScript", node("[reads, items]"), [1, 1])
        node("(b = await open({store: $}), b.changeContact('bob', 'block'))", ALICE.store)
        bob("send", "alice", "--later", "--text", "blocked")
        expect("texts", node(texts), [])


lab.run_checks()
