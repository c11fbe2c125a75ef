#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# limit: 180
"""A relay that is known by its name: the name is looked up again when the relay falls silent, and waited for when there is
no resolver yet. And one that is known by its IPv4 number, behind a NAT64. A relay that was stored without a key
is held to the first key that it shows.

    bob (cone) == internet == relays 1 and 2        alice: IPv6 only, with a NAT64
"""
import pathlib
import shutil

import calls
import lab
import pairs

pairs.enter("bob=cone alice=nat64", relays=2)
NAMES = pathlib.Path("/etc/netns", f"{lab.LAB_NAME}-bob")
ONE, TWO = pairs.relay(1), pairs.relay(2)
QUIET = "--in", "tone", "--out", "none"


def name(address):
    """What relay.test is to bob. In place, since the file is mounted where relaycall runs."""
    file = NAMES / "hosts"
    with open(file, "r+" if file.exists() else "w") as hosts:
        hosts.write("127.0.0.1 localhost\n" + (f"{address} relay.test\n" if address else ""))
        hosts.truncate()


def run(who, *arguments):
    calls.PLACES[who] = "alice" if who == "alice" else "bob"
    return calls.Run(who, *arguments)


@lab.check("listen waits for a name that cannot be resolved yet")
def waits():
    name(None)
    made = run("bob", "id", "--relay", "relay.test")
    lab.expect("exit of id", made.wait(10), 0)
    calls.CARDS["bob"] = made.events[0]["contact"]
    bob = run("bob", "listen")
    lab.wait_for(lambda: "still trying" in bob.errors(), 10, "a word about the name")
    name(ONE.address4)
    bob.event("registered", seconds=20)
    bob.interrupt()
    lab.expect("exit of listen", bob.wait(10), 0)


@lab.check("a relay that has moved is found under its name")
def moves():
    name("192.0.2.77")
    bob = run("bob", "listen")
    lab.wait_for(lambda: "no answer" in bob.errors(), 40, "the silence at the old address")
    name(ONE.address4)
    bob.event("registered", seconds=60)
    bob.interrupt()


@lab.check("another relay under the name is refused, until the user gives its key")
def pinned():
    lab.expect("the card", run("bob", "id").ends(0).count(calls.CARDS["bob"]), 1)
    name(ONE.address4)
    first_uses = {"answers": ("answer", "--auto", *QUIET), "calls": ("call", calls.CARDS["bob"], *QUIET),
                  "sends": ("send", calls.CARDS["bob"], "--now", "--text", "hello")}
    for who, arguments in first_uses.items():
        run(who, "id", "--relay", "relay.test").ends(0)
        first = run(who, *arguments)
        if who == "answers":
            first.event("registered")
            first.interrupt()
        first.ends(0 if who == "answers" else 4)
    name(TWO.address4)
    run("bob", "id", "--relay", "relay.test").ends(0)
    for who, arguments in ("bob", ("listen",)), *first_uses.items():
        run(who, *arguments).ends(3, "run relaycall id --relay-key KEY")
    run("bob", "id", "--relay-key", TWO.key()).ends(0)
    run("bob", "listen").event("registered")


@lab.check("a relay by its IPv4 number, from a network with IPv6 and a NAT64 alone")
def by_number():
    lab.expect("exit of id", run("alice", "id", "--relay", ONE.address4).wait(10), 0)
    alice = run("alice", "listen")
    alice.event("registered", seconds=15)
    alice.interrupt()


NAMES.mkdir(parents=True)
try:
    (NAMES / "resolv.conf").write_text("nameserver 127.0.0.1\n")  # nobody is there
    lab.run_checks()
finally:
    calls.RUNS.clear()
    shutil.rmtree(NAMES)
    if not any(NAMES.parent.iterdir()):
        NAMES.parent.rmdir()
