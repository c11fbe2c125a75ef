#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Drawn calls of 70 minutes run side by side through turnserver, and then through the relay with the imported file.
Each request that turnserver grants, and each packet that it carries, has to succeed with the relay, too.

The servers' clock stands, except when the test steps it. So the lifetimes are the real ones, and the machine's speed
changes no result. SEEDS=500 runs that many seeds from SEED on; `make test-long T=coturn` does that.

    clients == UDP, TCP ==> turnserver, then the relay <== UDP ==> peers
"""
# light
# limit: 600
# needs: build/tests/stepped-clock.so
import collections
import concurrent.futures
import importlib
import os
import platform

import lab
from fixtures import timed_calls
from fixtures.stepped_clock import SteppedClock
from fixtures.timed_calls import CLOSED
from lab import check, expect
from turn_client import ALLOCATE, REQUESTED_TRANSPORT, build, transport

if platform.machine() != "x86_64":
    lab.skip("the dataplane's clock can be stepped only on x86-64")
lab.enter(listen="v4", quiet=1)
if lab.coturn():
    lab.skip("it starts turnserver itself")
servers = importlib.import_module("fixtures.coturn_lab")
SECRET = "0123456789abcdef0123456789abcdef"
FIRST = int(os.environ.get("SEED", 1))
SEEDS = range(FIRST, FIRST + int(os.environ.get("SEEDS", 60)))
SIDE_BY_SIDE = 125  # select takes no descriptor above 1023
# Lines of coturn's file, and its lifetimes of a permission, a channel and a nonce. Each hundred of seeds has one file.
FILES = [("", (300, 600, 600)),
         ("stale-nonce=0\npermission-lifetime=900\nchannel-lifetime=400\n", (900, 400, 0)),
         ("stale-nonce=3600\nmax-allocate-lifetime=1800\n", (300, 600, 3600)),
         ("stale-nonce=200\npermission-lifetime=120\nchannel-lifetime=1200\nmax-allocate-lifetime=7200\n", (120, 1200, 200))]
CLOCK = SteppedClock()
ENDED = collections.defaultdict(collections.Counter)  # by server: how often each timer was seen to run out
TALLY = collections.Counter()


def step_to(second, may_be_idle=False):
    """Returns when the server has run its timers. may_be_idle: a connection without an allocation is used next.
    Then the clock makes ten small steps, because relay-front checks a tenth of its connections each 100 ms."""
    CLOCK.set(second - may_be_idle)  # first, or the witness would count as silent
    witness = timed_calls.connect(by_tcp=may_be_idle)
    for tenth in [*range(10 * may_be_idle, -1, -1), 0]:
        CLOCK.set(second - tenth / 10)
        witness.binding()
    # A Binding does not reach the control plane. If that read a request with the former time, it would give it up as overdue.
    witness.exchange(build(ALLOCATE, attributes=[(REQUESTED_TRANSPORT, transport())]))
    witness.close()


def is_listed(plan, index, ours):
    """Tells if docs/operators/coturn.md lists this difference: a connection may be silent for 10 s before its first message."""
    step, before = plan.steps[index], [step for step in plan.steps[:index] if step.action != "talk"][-1]
    return ours == CLOSED and (before.action, step.action) == ("connect", "challenge") and step.second - before.second > 10


def timer_behind(step, result, last_talk):
    """Names the timer that a result shows to have run out, if any."""
    if step.action != "talk":
        return {("refresh", 437): "allocation", ("refresh", 438): "nonce", ("allocate", 401): "credential",
                ("allocate", CLOSED): "idle connection"}.get((step.action, result))
    lost = last_talk - result
    if any(way == "ChannelData" and ("Send", peer) in result for way, peer in lost):
        return "channel"
    return "permission" if result and any(way == "Send" for way, _ in lost) else None


def story(plan, index, theirs, ours):
    lines = [f"seed {plan.seed}: {'TCP' if plan.by_tcp else 'UDP'}, a credential of {plan.credential_lifetime} s, "
             f"{'repeats' if plan.takes_438 else 'gives up'} a request at error 438"]
    lines += [f"  {step.second:4} s  {step.action} {step.arguments}: coturn {theirs[at]}, the relay {ours[at]}"
              for at, step in enumerate(plan.steps[:index + 1]) if step.action != "talk"][-25:]
    if plan.steps[index].action == "talk":
        lines.append(f"  {plan.steps[index].second:4} s  only coturn carries {sorted(theirs[index] - ours[index])}")
    return "\n".join(lines)


def play(name, plans, reference=None):
    """Returns the results of each plan's steps, by seed. Stops at the first second in which they fall short of the reference."""
    results, last_talks, due = {plan.seed: [] for plan in plans}, collections.defaultdict(set), collections.defaultdict(list)

    def advance(call, second):
        plan, ours, faults = call.plan, results[call.plan.seed], []
        while len(ours) < len(plan.steps) and (step := plan.steps[len(ours)]).second == second and not faults:
            index = len(ours)
            theirs = reference[plan.seed][index] if reference else None
            ours.append(result := call.do(step, theirs))
            ended.append(timer_behind(step, result, last_talks[plan.seed]))
            if step.action == "talk":
                last_talks[plan.seed] = result
            if reference and (theirs - result if step.action == "talk" else theirs == 0 != result):
                if is_listed(plan, index, result):
                    listed.append(step)
                else:
                    faults.append(story(plan, index, reference[plan.seed], ours))
        return faults

    ended, listed, calls = [], [], []
    setups = {step.second for plan in plans if plan.by_tcp for step in plan.steps if step.action in ("challenge", "allocate")}
    with CLOCK.stopped(), concurrent.futures.ThreadPoolExecutor(16) as pool:
        try:
            step_to(-timed_calls.GRID)
            calls = [timed_calls.Call(plan, SECRET, CLOCK.unix_time()) for plan in plans]
            for call in calls:
                for second in {step.second for step in call.plan.steps}:
                    due[second].append(call)
            for second in sorted(due):
                step_to(second, second in setups)
                faults = sum(pool.map(advance, due[second], [second] * len(due[second])), [])
                assert not faults, "\n" + "\n".join(faults)
        finally:
            for call in calls:
                call.close()
    ENDED[name].update(filter(None, ended))
    TALLY["listed differences"] += len(listed)
    return results


def resolve_neighbours():
    """A server holds only a few packets while it waits for ARP."""
    with lab.udp("relay", lab.RELAY4) as source:
        for where, address in ("client", lab.CLIENT4), ("peer", lab.PEER4), ("peer", lab.PEER4B):
            with lab.udp(where, address) as there:
                source.sendto(b"hello", lab.endpoint(there))
                expect(address, lab.receive(there, 30)[0], b"hello")


def compare(lines, plans):
    resolve_neighbours()
    text = f"static-auth-secret={SECRET}\nrealm=a\nlistening-ip={lab.RELAY4}\nno-tls\nno-dtls\n{lines}"
    theirs = servers.with_coturn(text, lambda: play("coturn", plans))
    servers.replace_coturn()
    play("the relay", plans, theirs)
    for result in sum(theirs.values(), []):
        TALLY.update({"packets": len(result)} if isinstance(result, set) else {"requests": result == 0})


@check(f"the relay grants and carries all that coturn does, in the seeds {SEEDS[0]} to {SEEDS[-1]}")
def _():
    for number, (lines, timers) in enumerate(FILES):
        seeds = [seed for seed in SEEDS if seed // 100 % len(FILES) == number]
        for at in range(0, len(seeds), SIDE_BY_SIDE):
            compare(lines, [timed_calls.draw(seed, timers) for seed in seeds[at:at + SIDE_BY_SIDE]])
    print(f"compared: {dict(TALLY)}")


@check("each timer has run out in both servers")
def _():
    if len(SEEDS) < 60:
        print("so few seeds need not meet each timer\n[  SKIPPED ] each timer")
        return
    for name in "coturn", "the relay":
        print(f"{name}: {dict(sorted(ENDED[name].items()))}")
        expect(name, sorted(ENDED[name]), ["allocation", "channel", "credential", "idle connection", "nonce", "permission"])


lab.run_checks()
