#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# limit: 240
"""What arrives is what was sent, exit 0 means that it was done, and what relaycall inherits stays as it was.

    alice, carol (cone) == core == relay with services == core == bob (cone)
"""
import contextlib
import fcntl
import os
import subprocess

import lab
import pairs
from fixtures import people
from fixtures.people import QUIET, Run, waits

pairs.enter("a=cone b=cone", delay=2, front_lines="enabled = yes", services_lines="enabled = yes")
people.meet(alice="a", bob="b")


@contextlib.contextmanager
def slow_uplink():
    pairs.host("a").set("out", rate=1000, queue=200)
    try:
        yield
    finally:
        pairs.host("a").set("out", rate=0)


def save_again(path, keep_time=False):
    was = path.stat()
    with open(path, "r+b") as saved:
        saved.write(os.urandom(was.st_size))
    if keep_time:
        os.utime(path, ns=(was.st_atime_ns, was.st_mtime_ns))


def has_begun(inbox):
    lab.wait_for(lambda: any(part.stat().st_size > 0 for part in inbox.glob(".relaycall-*")), 20, "the first bytes")


@lab.check("a file that is saved again on its way by the relay fails, also if its time is set back")
def _():
    inbox = people.folder("saved")
    waits("bob", "listen", "--dir", inbox)
    for keep_time in False, True:
        accounts = people.file("accounts", 1_000_000)
        with slow_uplink():
            send = Run("alice", "send", "bob", accounts, "--now")
            has_begun(inbox)
            save_again(accounts, keep_time)
        send.ends(1, "the file has changed while it was read")
        lab.wait_for(lambda: not list(inbox.iterdir()), 15, "the part to be removed")


@lab.check("a file that is only renamed, or replaced by another one, arrives as it was")
def _():
    inbox, accounts = people.folder("renamed"), people.file("accounts", 1_000_000)
    first = accounts.read_bytes()
    waits("bob", "listen", "--dir", inbox)
    with slow_uplink():
        send = Run("alice", "send", "bob", accounts, "--now")
        has_begun(inbox)
        accounts.rename(people.place("accounts~"))
        people.file("accounts", 10)
    send.ends(0)
    assert (inbox / "accounts").read_bytes() == first


@lab.check("a file that is saved again on its way to the relay is no letter")
def _():
    inbox, accounts = people.folder("letters"), people.file("accounts", 6_000_000)
    Run("bob", "mail").ends(0)
    before = pairs.host("a").seen_by_wire()["out"]["delivered"]
    with slow_uplink():
        send = Run("alice", "send", "bob", accounts, "--later")
        lab.wait_for(lambda: pairs.host("a").seen_by_wire()["out"]["delivered"] > before + 100, 20, "the upload to begin")
        save_again(accounts)
    send.ends(1, "the file has changed while it was read")
    Run("bob", "mail", "--dir", inbox).ends(0)
    lab.expect("files", list(inbox.iterdir()), [])


@lab.check("changes of identity, contacts and letters go to where their links lead")
def _():
    people.meet(carol="a")
    vault, names = people.folder("vault"), ("carol.id", "carol.id.contacts", "carol.id.letters")
    Run("carol", "contacts", "add", "bob", "blindrelay:" + people.CARDS["bob"]).ends(0)
    Run("carol", "mail").ends(0)
    for name in names:
        people.place(name).rename(vault / name)
        people.place(name).symlink_to(f"vault/{name}")
    before = [(vault / name).read_bytes() for name in names]
    Run("carol", "send", "bob", "--later", "--text", "hello").ends(0)
    Run("carol", "contacts", "add", "alice", "blindrelay:" + people.CARDS["alice"]).ends(0)
    Run("carol", "id", "--relay", "relay.example.org").ends(0)
    lab.expect("links", [people.place(name).is_symlink() for name in names], [True] * 3)
    lab.expect("changed", [(vault / name).read_bytes() != was for name, was in zip(names, before)], [True] * 3)
    vault.rename(people.place("locked"))
    Run("carol", "id").ends(1, "is a link to vault/carol.id, which is not there")
    Run("bob", "mail").ends(0, "hello")


@lab.check("a disk that fills up under a file is exit 1 at both ends, by the relay and directly")
def _():
    inbox = people.folder("small")
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=4m", "none", inbox], check=True)
    try:
        for size in 900_000, 3_000_000:
            listen = waits("bob", "listen", "--dir", inbox, "--once")
            with slow_uplink():
                send = Run("alice", "send", "bob", people.file("film", size), "--now")
                has_begun(inbox)
                with contextlib.suppress(OSError):
                    (inbox / "filling").write_bytes(bytes(4 << 20))
            send.ends(1, "could not write it")
            listen.ends(1, "No space left")
            for left in inbox.iterdir():
                left.unlink()
    finally:
        subprocess.run(["umount", "-l", inbox], check=False)


@lab.check("a text that cannot be printed is exit 1, by address and as a letter")
def _():
    Run("alice", "send", "bob", "--later", "--text", "hello").ends(0)
    with open("/dev/full", "wb") as full:
        Run("bob", "mail", stdout=full).ends(1, "cannot print the received message")
    Run("bob", "mail").ends(0)
    listen = Run("bob", "listen", "--once", stdout=subprocess.PIPE)
    assert b"registered" in listen.process.stdout.readline()
    listen.process.stdout.close()
    Run("alice", "send", "bob", "--by-address", "--text", "hello").ends(0)
    listen.ends(1, "cannot print the received message")


@lab.check("a terminal keeps its flags, and shows all of a long text from Windows with its marks of direction")
def _():
    text = "".join(f"line {number} \u200fאב\u200e.\r\n" for number in range(2000)) + "END"
    for flag in 0, os.O_NONBLOCK:
        screen, terminal = os.openpty()
        fcntl.fcntl(terminal, fcntl.F_SETFL, flag)
        before = fcntl.fcntl(terminal, fcntl.F_GETFL)
        listen = Run("bob", "listen", "--ask", "--once", stdin=terminal, stdout=terminal, stderr=terminal)
        listen.screen, listen.terminal = screen, terminal
        listen.says("registered")
        send = Run("alice", "send", "bob", "--text", text, "--now")
        listen.says("Accept?")
        lab.expect("flags while it asks", fcntl.fcntl(terminal, fcntl.F_GETFL), before)
        listen.types("y\n")
        shown = listen.ends(0, "END").split("Accept?")[1]
        lab.expect("whole lines", (shown.count("\u200fאב\u200e.\r\n"), shown.count("?")), (2000, 0))
        lab.expect("flags afterwards", fcntl.fcntl(terminal, fcntl.F_GETFL), before)
        send.ends(0)


@lab.check("closed descriptors are no crash, and output that goes nowhere is exit 1")
def _():
    waits("bob", "listen")
    waits("bob", "answer", "--auto", *QUIET)
    for closed, code in ("<&-", 0), ("2>&-", 0), (">&-", 1), ("<&- >&- 2>&-", 1):
        for verb in ("id",), ("send", "bob", "--now", "--text", "hello"), ("call", "bob", *QUIET, "--duration", 1):
            done = pairs.host("a").run("sh", "-c", f'exec "$@" {closed}', "sh", *map(str, people.command("alice", *verb)))
            lab.expect(f"exit of {verb[0]} {closed}: {done.stderr}", done.returncode, code)


lab.run_checks()
