#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""A relay with mixed traffic while everything around it fails, all drawn from a seed: make soak T=MINUTES SEED=n

    clients == TURN, native protocol ==> relay <==> peers        lives.py
                   routes, interfaces, reloads, drains, deaths   events.py

In each round some events happen while clients live and die. Then it gets quiet, and both daemons have to believe that
nobody is there, with the memory that they had (beliefs.py), and serve again. short_lifetimes.py makes minutes seconds.
"""
import argparse
import os
import random
import sys
import threading
import time
import traceback

import lab
import short_lifetimes
from tests.soak import beliefs, events, lives

LIVES = [lives.turn_life] * 6 + [lives.native_life] * 2  # one thread each
LIFETIME_MS = 8000


def duration(text):
    if not 0 < float(text) < float("inf"):
        raise argparse.ArgumentTypeError("expected minutes, more than 0")
    return float(text)


def main(words):
    parser = argparse.ArgumentParser(description="soak test of a relay in namespaces of its own")
    parser.add_argument("--minutes", type=duration, default=10)
    parser.add_argument("--seed", type=int, default=int.from_bytes(os.urandom(3), "big"))
    arguments = parser.parse_args(words)
    sys.argv = [sys.argv[0], "--minutes", str(arguments.minutes), "--seed", str(arguments.seed)]
    lab.enter(workers=2, relay_ports=events.RANGES[0], turn_lines="quota = 1000", registration_lines="keepalive = 20")
    print(f"seed {arguments.seed}", flush=True)
    try:
        soak(arguments.minutes * 60, arguments.seed)
    except Exception:
        traceback.print_exc()
        print(f"again: make soak T={arguments.minutes:g} SEED={arguments.seed}", flush=True)
        return 1
    return 0


def soak(seconds, seed):
    kinds = "allocation", "permission", "channel", "lease", "handle"
    short_lifetimes.ShortLifetimes(**dict.fromkeys(kinds, LIFETIME_MS))
    events.CONFIGURATION.append(events.Configuration())
    tally, first, end, number = lives.Tally(), {}, time.monotonic() + seconds, 0
    coming = events.draw(random.Random(seed))
    while number < 2 or time.monotonic() < end:  # the second round is compared with the first
        happen(coming, tally, f"{seed} {number}")
        events.restore()
        serves()
        gone()
        compare(first)
        number += 1
    counts = ", ".join(f"{count} {what}" for what, count in sorted(tally.counts.items()))
    print(f"{number} rounds: {counts}", flush=True)
    for what in "allocations", "goodbyes", "at peers", "at clients", "leases", "by address", "pairs", "by handle":
        assert tally.counts[what], f"the soak had no {what}"


def happen(coming, tally, name):
    """One round: some events, and lives until they are over."""
    dice, over, failures = random.Random(name), threading.Event(), []

    def live(life, chance):
        try:
            while not over.wait(0.1):  # what fails around them is the question, not the load
                life(chance, tally)
        except Exception as error:
            failures.append(error)
            traceback.print_exc()
    threads = [threading.Thread(target=live, args=(life, random.Random(f"{name} {n}"))) for n, life in enumerate(LIVES)]
    for thread in threads:
        thread.start()
    try:
        for _ in range(dice.randrange(3, 7)):
            events.pause(dice, 3)
            what = next(coming)
            print(f"{time.strftime('%T')} {what.__name__}", flush=True)
            what(dice)
        events.pause(dice, 3)
    finally:
        over.set()
        for thread in threads:
            thread.join()
    assert not failures, f"a client failed: {failures[0]!r}"


def serves():
    """One client of each protocol gets what it wants."""
    life = random.Random(0)
    for what, kind in ("at clients", lives.turn_life), ("by handle", lives.native_life):
        tally = lives.Tally()

        def arrives():
            kind(life, tally)
            return tally.counts[what]
        lab.wait_for(arrives, events.PATIENCE, f"something that arrives {what} after all this")


def gone():
    try:
        lab.wait_for(lambda: not beliefs.left_over(), beliefs.GONE_SECONDS, "the relay to be empty")
    except AssertionError as error:
        raise AssertionError(f"{error}; left over: {beliefs.left_over()}") from None


def compare(first):
    """Each process has the memory that it had at its first quiet point, once this test's own questions are closed."""
    def more():
        now.clear()
        now.update(beliefs.memory())
        return [f"{value} {key[2]} of the {key[0]}, {first[key]} at the first quiet point" for key, value in now.items()
                if value > first.setdefault(key, value) + beliefs.MAY_GROW[key[0], key[2]]]
    now = {}
    try:
        lab.wait_for(lambda: not more(), 30)
    except AssertionError:
        raise AssertionError("; ".join(more())) from None
    seen = ", ".join(f"{name} {value} {what}" for (name, _, what), value in now.items())
    print(f"{time.strftime('%T')} quiet: {seen}", flush=True)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
