# SPDX-License-Identifier: BSD-3-Clause
"""Finds how many calls one core carries without loss, on af_xdp and on af_packet, beside coturn.

The traffic is relayload's (docs/operators/load-test.md). Each call sends at its true rate, and a staircase changes the number of
calls (staircase.py). A packet between two clients counts once. All threads of a server share core 1 (browser_trial.sh),
and the servers take turns (labs.py). A mode of coturn that cannot set these calls up carries 0 calls.
"""
import contextlib
import os
import pathlib
import statistics

import rig
from harness import coturn, labs, slices
from harness.staircase import Staircase, climb, holds

FEWEST, MOST = 100, 10_000  # calls
SECONDS, ROUGH_SECONDS = 2, 0.5
STAIRS = 8  # trials of each server that count in a round
PORTS = "af_packet", "af_xdp"
RECEIVE_WORK = "core 0 for packets to the server, core 1 for packets from it"


def run_time(lab: labs.Lab) -> int:
    """Returns the ns that the server's threads have run, with the kernel's work in their system calls."""
    return sum(int(path.read_text().split()[0])
               for pid in lab.pids for path in pathlib.Path(f"/proc/{pid}/task").glob("*/schedstat"))


def offer(lab: labs.Lab, calls: float, seconds: float = SECONDS) -> rig.Figure:
    before = run_time(lab)
    trial = lab.trial(f"{calls:.0f} {seconds}")
    if trial["failure"]:
        rig.fail(f"{lab.name}: {trial['failure']}")
    return {**trial, "core": (run_time(lab) - before) / 1000 / max(trial["received"], 1)}


def rough_calls(lab: labs.Lab) -> float:
    """Returns the calls that a quick search finds. The staircase begins there."""
    calls = float(FEWEST)
    for step in 2, 1.15:
        while calls * step < MOST and any(holds(offer(lab, calls * step, ROUGH_SECONDS)) for _ in range(2)):
            calls *= step
    # Buffers hide an overload in a short trial.
    while calls > FEWEST and not holds(offer(lab, calls)):
        calls /= 1.1
    return calls


def try_coturn(paired: int) -> float:
    """Returns the packets/s that coturn carries in its present mode."""
    with labs.started("harness/browser_trial.sh", "coturn", str(paired)) as lab:
        first = lab.trial(f"{FEWEST} {ROUGH_SECONDS}")
        if not first["failure"]:
            return float(rough_calls(lab) * first["natural_rate"] / FEWEST)
    rig.say(first["failure"])
    return 0


def summary(stairs: Staircase) -> rig.Figure:
    held = list(filter(holds, stairs.counted))
    means = {key: statistics.mean(trial[key] for trial in held) for key in ("calls", "offered", "core")}
    return {"limits": stairs.limits(), **means}


def one_round(words: str, up: dict[str, labs.Lab], calls: dict[str, float]) -> slices.Round:
    """Returns the figures of each server. Updates the calls with which the next round begins."""
    stairs = climb(lambda system, count: offer(up[system], count), calls, STAIRS)
    done = {system: summary(its) for system, its in stairs.items()}
    for system, its in done.items():
        calls[system] = its["calls"]
        rig.say(f"{words} {system:10} {its['calls']:5.0f} calls, {its['offered']:7.0f} packets/s, "
                f"{its['core']:.2f} us/packet; limit: {', '.join(its['limits'])}")
    return done


def measure(name: str, paired: int) -> None:
    """Prints the figures of a mix in which so many percent of the calls are between two clients."""
    fastest = coturn.choose(lambda: try_coturn(paired))
    with contextlib.ExitStack() as stack:
        up, calls = {}, {}
        for system in "coturn", *PORTS:
            up[system] = stack.enter_context(labs.started("harness/browser_trial.sh", system, str(paired)))
            calls[system] = rough_calls(up[system])
        rounds = slices.rounds(rig.ROUNDS, lambda words: one_round(words, up, calls))

    def compare(port: str, suffix: str, unit: str, key: str, **more: object) -> None:
        ours, theirs = ([its[system][key] for its in rounds] for system in (port, "coturn"))
        rig.result(f"{name}-{port}{suffix}", unit, ours, theirs, baseline_is=fastest, trial_seconds=SECONDS,
                   lab=os.environ.get("LAB_PROFILE", "carrier"), receive_work=RECEIVE_WORK, **more)

    def limits(system: str) -> list[str]:
        return sorted({limit for its in rounds for limit in its[system]["limits"]})

    for port in PORTS:
        more = {"limit": limits(port), "baseline_limit": limits("coturn")}
        compare(port, "-core", "us/packet", "core")
        compare(port, "-calls", "calls/core", "calls", **more)
        compare(port, "", "packets/s", "offered", **more)
