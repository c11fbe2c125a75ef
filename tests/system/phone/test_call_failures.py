#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# limit: 400
"""Calls and rooms in which one direction or one relay fails. Host a has Wi-Fi and a cable. sim-calls plays many more cases."""
import contextlib
import time

import calls
import lab
import pairs
from fixtures.clients import Person
from fixtures.room_lab import join, leave, meet_again
from lab import check, expect

pairs.enter("a=cone+cone b=cone", relays=4, front_lines="enabled = yes")
if lab.coturn():
    lab.skip("turnserver knows nothing of the native protocol")
lab.AFTER_CHECK.append(calls.end)
RELAYS = [pairs.relay(number) for number in (1, 2, 3, 4)]
SOUND = "--in", "tone", "--out", "none"


def hear_each_other(*runs):
    """Waits until each gets new frames, and still does a second later."""
    def hears(run, begin):
        counts = [status["received"] for status in run.all("status")[begin:][-3:]]
        return len(counts) == 3 and counts[0] < counts[1] < counts[2]

    begins = [len(run.all("status")) for run in runs]
    lab.wait_for(lambda: all(map(hears, runs, begins)), 30, lambda: f"voice: {[run.said()[-1500:] for run in runs]}")


def call(caller, callee, option):
    caller.add(callee)
    answering = callee.waits("answer", "--auto", "--once", *SOUND, until="registered")
    calling = caller.start("call", callee.name, option, *SOUND)
    calling.event("answered", seconds=60)
    hear_each_other(calling, answering)
    return calling, answering


def hang_up(calling, answering):
    calling.interrupt().ends(0)
    answering.ends(0)


def meet(host_a, *options):
    owner = Person("b", RELAYS[2])
    host_a.add(owner)
    card = next(one for one in owner.run("room", "new", "work") if "card" in one)["card"]
    runs = [join(owner.name, card, "--auto"), join(host_a.name, card, "--auto", *options)]
    meet_again(runs)
    return runs


@contextlib.contextmanager
def no_udp_out(host):
    lab.run_in(host, "nft", "add table inet cut; add chain inet cut out { type filter hook output priority 0; };"
               "add rule inet cut out meta l4proto udp drop").check_returncode()
    try:
        yield
    finally:
        lab.run_in(host, "nft", "delete table inet cut")


@check("four relays know each other")
def _():
    for relay in RELAYS:
        relay.join(*[f"seed = {RELAYS[0].key()} {RELAYS[0].address4}"] * (relay.number > 1))
    lab.wait_for(lambda: {relay.told("mesh")["records"] for relay in RELAYS} == {3}, 60, "all to know each other")


@check("a hidden call and a hidden member of a room go on when a cable is plugged in")
def _():
    pairs.host("a").move(1)
    talking = call(Person("a", RELAYS[0]), Person("b", RELAYS[2]), "--hidden")
    meeting = meet(Person("a", RELAYS[0]), "--hidden")
    pairs.host("a").restore(0)
    hear_each_other(*talking)
    meet_again(meeting, 25)
    hang_up(*talking)
    leave(*meeting)


@check("a member of a room changes to TLS if its UDP does not get out, although voice still comes in")
def _():
    meeting = meet(Person("a", RELAYS[2]))
    with no_udp_out("a"):
        time.sleep(1)  # for the frames that are under way
        meet_again(meeting, 20)
        leave(*meeting)


@check("both ends learn that one direction is silent, and the end is not taken for a hang-up")
def _():
    runs = calling, answering = call(Person("a", RELAYS[0]), Person("b", RELAYS[2]), "--relay-only")
    pairs.host("a").cut("out")
    try:
        lab.wait_for(lambda: all(run.last("path").get("why") == "gone" for run in runs), 15,
                     lambda: f"both to say so: {[run.all('path') for run in runs]}")
        time.sleep(10)  # the silence after which a call counts as lost
        answering.interrupt()
        calling.ends(4)
        expect("the end", calling.record()["ended"], "lost")
    finally:
        pairs.host("a").mend()


def with_two(host, first, second):
    return Person(host, first, *second.options("--second-relay"))


@check("calls through a trunk and through circuits outlast the drain of either person's first relay")
def _():
    drained = RELAYS[0]
    talking = [call(with_two("a", drained, RELAYS[1]), Person("b", RELAYS[2]), "--relay-only"),
               call(Person("a", RELAYS[1]), with_two("b", drained, RELAYS[2]), "--hidden")]
    expect("exit of drain", drained.ctl("drain", "--deadline", "1", "--wait").returncode, 0)
    try:
        for runs in talking:
            hear_each_other(*runs)
            hang_up(*runs)
    finally:
        drained.ctl("undrain")


@check("they outlast the death of the caller's first relay")
def _():
    talking = [call(with_two("a", *RELAYS[:2]), Person("b", RELAYS[2]), option) for option in ("--relay-only", "--hidden")]
    RELAYS[0].kill()
    for runs in talking:
        hear_each_other(*runs)
    for calling, _ in talking:
        calling.interrupt()
    for runs in talking:
        for run in runs:
            run.ends(0)


lab.run_checks()
