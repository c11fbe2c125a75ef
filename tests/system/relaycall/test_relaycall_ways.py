#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# limit: 300
"""Every verb gets through where a call does: on a slow line, where large packets vanish, behind a NAT64, by the second relay.

    alice (cone), nina (IPv6 and a NAT64) == core == two relays == core == bob (cone)
"""
import contextlib
import json

import lab
import pairs
from fixtures import people
from fixtures.people import QUIET, Run, waits

pairs.enter("a=cone b=cone n=nat64", delay=2, relays=2)
people.meet("--second-relay", pairs.relay(2).address4, alice="a", bob="b")


def netcheck(code=0):
    said = Run("alice", "-j", "netcheck").ends(code, seconds=60)
    return json.loads(said.splitlines()[-1])


@contextlib.contextmanager
def vanishing(longest):
    """Longer packets vanish at alice's router, in both directions."""
    router = pairs.host("a").routers[0]
    lab.expect("nft", lab.run_in(router, "nft", "add table inet hole; add chain inet hole pass { type filter hook forward "
                                 f"priority -10; }}; add rule inet hole pass meta length > {longest} drop").stderr, "")
    try:
        yield
    finally:
        lab.run_in(router, "nft", "delete table inet hole")


def all_arrives(name, sender, receiver, size):
    """Asserts that a call, a line and a file get from one to the other."""
    inbox, photo = people.folder(name), people.file("photo", size)
    listen = waits(receiver, "listen", "--dir", inbox)
    answer = waits(receiver, "answer", "--auto", "--once", *QUIET)
    runs = [Run(sender, "send", receiver, *what, "--now") for what in (("--text", "x" * 2000), (photo,))]
    Run(sender, "call", receiver, *QUIET, "--duration", 2).ends(0, "path:")
    answer.ends(0)
    for run in runs:
        run.ends(0)
    assert (inbox / "photo").read_bytes() == photo.read_bytes()
    listen.close()


@lab.check("netcheck waits for a line with a round trip of two seconds")
def _():
    pairs.host("a").set(delay=1000)
    try:
        found = netcheck()
    finally:
        pairs.host("a").set(delay=2)
    # The wire holds packets back for that long. A slow machine adds to it, so there is no upper bound.
    assert found["relay"]["by"] == "udp" and found["relay"]["rtt_ms"] > 1900, found
    lab.expect("what it has found", (found["ipv4"]["mtu"], found["ipv4"]["mapping"], found["calls"]),
               (1500, "endpoint-independent", "direct"))


@lab.check("where packets above 1,200 bytes vanish, all arrives, and netcheck tells the size")
def _():
    with vanishing(1200):
        lab.expect("MTU", netcheck()["ipv4"]["mtu"], 1200)
        all_arrives("from-narrow", "alice", "bob", 1_100_000)
        all_arrives("to-narrow", "bob", "alice", 100_000)


@lab.check("where packets above 500 bytes vanish, netcheck says that calls fail")
def _():
    with vanishing(500):
        found = netcheck()
    assert found["calls"] == "none" and "576 bytes" in found["sentence"], found


@lab.check("behind a NAT64 without DNS64, a relay with IPv4 alone is reached by its name")
def _():
    people.place("hosts").write_text(f"{pairs.relay().address4} relay.test\n")
    people.place("resolv.conf").write_text("nameserver 127.0.0.1\n")  # in the host's namespace, where nothing listens
    done = pairs.host("n").run("sh", "-ec", 'for f in hosts resolv.conf; do mount --bind "$0/$f" /etc/$f; done; exec "$@"',
                               lab.LAB_DIR, *map(str, people.command("nina", "netcheck", "relay.test")))
    assert done.returncode == 0 and "64:ff9b::/96" in done.stdout, done.stdout + done.stderr


@lab.check("with the first of two relays dead, every verb uses the second")
def _():
    pairs.relay(1).kill()
    checking = Run("alice", "netcheck")
    all_arrives("second", "alice", "bob", 100_000)
    listen = waits("bob", "listen", "--once")
    Run("alice", "send", "bob", "--by-address", "--text", "by the second").ends(0)
    listen.ends(0, "by the second")
    checking.ends(0, pairs.relay(2).address4)


lab.run_checks()
