#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# limit: 300
"""Files in letters on a user's own line: beside a call, where large packets vanish, and after a part was damaged.

    alice (cone) == core == relay with services == core == bob (cone)
"""
import contextlib
import re

import lab
import pairs
from fixtures import people
from fixtures.people import QUIET, Run, waits

pairs.enter("a=cone b=cone", delay=2, front_lines="enabled = yes", services_lines="enabled = yes")
people.meet(alice="a", bob="b")
for name in "a", "b":  # a router is to see packets as a wire has them
    pairs.host(name).run("ip", "link", "set", pairs.host(name).interface, "gso_max_segs", "1").check_returncode()
for name in "bob", "alice":
    Run(name, "mail").ends(0)


@contextlib.contextmanager
def passing(host, rule):
    """Applies a rule at that host's router. Gives a function that returns what the rule has counted."""
    router = pairs.host(host).routers[0]
    lab.expect("nft", lab.run_in(router, "nft", "add table inet line; add chain inet line pass { type filter hook forward "
                                 f"priority -10; }}; add rule inet line pass {rule}").stderr, "")
    try:
        yield lambda: int(re.search(r"packets (\d+)", lab.run_in(router, "nft", "list table inet line").stdout)[1])
    finally:
        lab.run_in(router, "nft", "delete table inet line")


def leave(name, size):
    """Leaves a file for bob. Returns it, and a folder for it."""
    file = people.file(name, size)
    Run("alice", "send", "bob", file, "--later").ends(0, seconds=60)
    return file, people.folder(name + "-inbox")


def assert_kept(fetch, file, inbox):
    fetch.ends(0, seconds=90)
    assert (inbox / file.name).read_bytes() == file.read_bytes()


def talk():
    Run("bob", "call", "alice", *QUIET).says("path:")


@lab.check("beside a call, a file is asked for in slices")
def _():
    file, inbox = leave("sliced", 400_000)
    waits("alice", "answer", "--auto", *QUIET)
    talk()
    with passing("b", "tcp dport 443 meta length > 200 counter") as requests:
        assert_kept(Run("bob", "mail", "--dir", inbox), file, inbox)
        assert requests() > 35, requests()  # slices grow by an eighth at most; without a call there are 10 or so


@lab.check("a call that begins in the middle of a file ends the large request, and the file arrives")
def _():
    file, inbox = leave("cut", 4_000_000)
    waits("alice", "answer", "--auto", *QUIET)
    with passing("b", "tcp sport 443 meta length > 1000 counter limit rate over 10/second burst 150 packets drop") as packets:
        fetch = Run("bob", "mail", "--dir", inbox)
        lab.wait_for(lambda: packets() > 150, 30, "the file to begin")
        talk()
        # One request would write nothing before all of the file is there.
        lab.wait_for(lambda: any(0 < part.stat().st_size < 4_000_000 for part in inbox.iterdir()), 60, "a first block")
    assert_kept(fetch, file, inbox)


@lab.check("where packets above 1,200 bytes vanish, a file gets to the relay and from it")
def _():
    with passing("a", "meta length > 1200 drop"), passing("b", "meta length > 1200 drop"):
        file, inbox = leave("narrow", 300_000)
        assert_kept(Run("bob", "mail", "--dir", inbox), file, inbox)


@lab.check("where packets above 576 bytes vanish, it does, too")
def _():
    with passing("a", "meta length > 576 drop"), passing("b", "meta length > 576 drop"):
        file, inbox = leave("tiny", 100_000)
        assert_kept(Run("bob", "mail", "--dir", inbox), file, inbox)


@lab.check("a file whose first part was damaged on the disk is not kept, and mail ends with 1")
def _():
    file, inbox = leave("damaged", 5_500_000)
    with passing("b", "tcp sport 443 quota over 5000 kbytes drop"):
        fetch = Run("bob", "mail", "--dir", inbox)
        lab.wait_for(lambda: any(part.stat().st_size > 4_000_000 for part in inbox.iterdir()), 60, "the first chunk")
        fetch.close()
    part, = inbox.iterdir()
    with open(part, "r+b") as opened:
        opened.write(bytes(100))
    Run("bob", "mail", "--dir", inbox).ends(1, "differs from the original")
    lab.expect("what is kept", list(inbox.iterdir()), [])


@lab.check("send says that a letter which the relay has not taken waits, and mail then delivers it once")
def _():
    with passing("a", f"ip daddr {pairs.relay().address4} ip protocol tcp quota over 12 kbytes reject with tcp reset"):
        Run("alice", "send", "bob", "--later", "--timeout", "5", "--text", "at noon" + "." * 14000).ends(
            3, "retry with relaycall mail", seconds=90)
    Run("alice", "mail").ends(0)
    lab.expect("copies", Run("bob", "mail").ends(0).count("at noon"), 1)


lab.run_checks()
