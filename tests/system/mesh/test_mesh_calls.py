#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""Two people call each other, of whom each reaches only his own relay.

    caller -- relay 1 ==08== core ==08== relay 2 -- callee

Their voice goes through the trunk between both relays, or directly. In the middle of calls both control planes are killed,
keys are renewed, and the direct path is cut.
"""
import os

import calls
import lab
import pairs
import short_lifetimes
from fixtures import trunks
from lab import expect

# Voice finds no direct way between the first two.
pairs.enter("a=symmetric b=symmetric c=cone d=cone", relays=2)
if lab.coturn():
    lab.skip("turnserver knows nothing of the native protocol")
RELAYS = trunks.relays()
HOMES = {"a": 0, "b": 1, "c": 0, "d": 1}
HOUR = 3600 * 1000


def nft(text):
    done = lab.run_in("core", "nft", "-f", "-", input=text)
    expect(f"nft in the core: {done.stderr}", done.returncode, 0)


def wall():
    """Between each host and the other one's relay."""
    rules = "".join(f"ip saddr {pairs.host(who).outside4} ip daddr {RELAYS[1 - home].address4} counter drop\n"
                    f"ip daddr {pairs.host(who).outside4} ip saddr {RELAYS[1 - home].address4} counter drop\n"
                    for who, home in HOMES.items())
    nft(f"table ip wall {{ chain f {{ type filter hook forward priority filter;\n{rules}}}\n}}\n")


def begin():
    trunks.connect()
    for who, home in HOMES.items():
        calls.PLACES[who] = who
        made = calls.Run(who, "id", "--relay", RELAYS[home].address4, "--relay-key", trunks.keys()[home])
        expect("exit of id", made.wait(10), 0)
        calls.CARDS[who] = made.events[0]["contact"]
    wall()
    lab.AFTER_CHECK.append(lambda: [calls.RUNS.pop().close() for _ in list(calls.RUNS)])


class Call:
    """Of two people who say the same."""

    def __init__(self, caller, callee):
        said = calls.speech("said", "The juice of lemons makes fine punch. Rice is often served in round bowls.")
        self.said, self.heard = said, [calls.path(who + "-heard.wav") for who in (caller, callee)]
        answering = calls.Run(callee, "answer", "--auto", "--once", "--direct-strangers", "--in", said, "--out", self.heard[1])
        answering.event("registered")
        calling = calls.Run(caller, "call", calls.CARDS[callee], "--in", said, "--out", self.heard[0])
        self.both = calling, answering
        for run in self.both:
            run.event("path")

    def takes(self, path, seconds=1):
        """Both are on that path, at the latest after so many seconds."""
        lab.wait_for(lambda: all(run.is_on(path) for run in self.both), seconds, f"{path} at both ends")

    def goes_on(self, seconds=1):
        for run in self.both:
            seen = sum(event.get("event") == "status" for event in list(run.events))
            run.event("status", seen + seconds)

    def end(self):
        """What each has missed and heard."""
        self.both[0].interrupt()
        for run in self.both:
            expect(f"exit: {run.errors()}", run.wait(10), 0)
        return [run.record()["voice"] for run in self.both]


@lab.check("they hear each other through the trunk")
def _():
    call = Call("a", "b")
    call.takes("relay")
    call.goes_on(3)
    for voice, heard in zip(call.end(), call.heard):
        expect("lost frames", voice["lost"], 0)
        calls.same_sound(call.said, heard, part=True)


@lab.check("both control planes are killed and keys are renewed: no frame is lost")
def _():
    call = Call("a", "b")
    short = short_lifetimes.ShortLifetimes(keys_age=HOUR)  # kills the first relay's
    RELAYS[1].stop_controlplane()
    call.goes_on()
    RELAYS[1].start_controlplane()
    lab.wait_for(lambda: short.trunk_sets > 0, 20, "new keys")
    call.goes_on(2)
    voices = call.end()
    expect("lost frames", [voice["lost"] for voice in voices], [0, 0])
    print(f"{[voice['received'] for voice in voices]} frames, none lost")


@lab.check("they talk directly where that is possible, and through the trunk when it is cut")
def _():
    call = Call("c", "d")
    call.takes("direct")
    call.goes_on()
    ends = [pairs.host(who).outside4 for who in "cd"]
    nft("table ip cut { chain f { type filter hook forward priority filter;\n"
        + "".join(f"ip saddr {one} ip daddr {other} drop\n" for one, other in (ends, ends[::-1])) + "}\n}\n")
    call.takes("relay", 10)
    for run in call.both:
        run.hears(25)
    nft("delete table ip cut\n")
    call.takes("direct", 30)
    for voice in call.end():
        lab.timed("move-gap-trunk", voice["longest_gap_ms"], 300)


@lab.check("a line and a file go the same way")
def _():
    os.mkdir(calls.path("inbox"))
    listening = calls.Run("b", "listen", "--dir", calls.path("inbox"))
    listening.event("registered")
    for arguments in ("--text", "by a call"), ("--text", "by address", "--by-address"), (calls.path("said-in.wav"),):
        sent = calls.Run("a", "send", calls.CARDS["b"], *arguments)
        expect(f"exit of send: {sent.errors()}", sent.wait(20), 0)
    lab.wait_for(lambda: "by address" in str(listening.events) and "said-in.wav" in str(listening.events), 5, "all three")


@lab.check("without a trunk the caller goes to the other relay himself")
def _():
    nft("delete table ip wall\n")
    path = RELAYS[1].directory / "blindrelay.conf"
    path.write_text(path.read_text().split("[federation]")[0])
    expect("reload", RELAYS[1].ctl("reload").returncode, 0)
    call = Call("a", "b")
    call.goes_on()
    expect("lost frames", [voice["lost"] for voice in call.end()], [0, 0])


begin()
lab.run_checks()
