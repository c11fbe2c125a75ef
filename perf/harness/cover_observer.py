# SPDX-License-Identifier: BSD-3-Clause
"""Lets the observer of tests/unit/fixtures/observer.h tell two kinds of periods in a capture apart.

A sample is a random moment: the sizes, gaps and number of the packets around it, in each direction. The observer
learns from the first half of the capture, and is judged by the second half.
"""
import bisect
import random
import statistics
import subprocess
import typing

import rig

MOMENTS, AROUND, SHUFFLES = 100, 4, 20  # samples a second; packets before and after each; runs with random labels


class Period(typing.NamedTuple):
    active: bool
    begin: float
    end: float


Recording = tuple[list[typing.Any], list[Period]]  # packets of cover_lab.py; periods in pairs, one of each kind


def describe(times: list[float], sizes: list[int], moment: float) -> list[float]:
    """Returns what one direction shows around a moment."""
    at = bisect.bisect(times, moment)
    gaps = [1000 * (times[i + 1] - times[i]) for i in range(at - AROUND, at + AROUND - 1)]
    count = bisect.bisect(times, moment + 0.05) - bisect.bisect(times, moment - 0.05)
    # The fraction of a millisecond shows what else has woken the program.
    return [*sizes[at - AROUND:at + AROUND], *gaps, gaps[AROUND - 1] % 1, moment - times[at - 1], times[at] - moment, count]


def samples(recording: Recording) -> list[list[str]]:
    """Returns the samples of each period."""
    packets, periods = recording
    chance, directions, margin = random.Random(1), [], [0] * AROUND
    for away in False, True:
        times, sizes = zip(*((packet.time, packet.size) for packet in packets if packet.away == away))
        directions.append(([*margin, *times, *[2 * times[-1]] * AROUND], [*margin, *sizes, *margin]))

    def sample(moment: float) -> str:
        return " ".join(f"{value:.6g}" for direction in directions for value in describe(*direction, moment))
    return [[sample(chance.uniform(begin, end)) for _ in range(round((end - begin) * MOMENTS))] for _, begin, end in periods]


def area(labels: list[bool], groups: list[list[str]]) -> float:
    lines = "".join(f"{label:d} {line}\n" for label, group in zip(labels, groups) for line in group)
    return float(subprocess.check_output([f"{rig.ROOT}/build/tests/observer_peer", "numbers"], input=lines, text=True))


def report(name: str, recording: Recording, **more: typing.Any) -> None:
    """Prints the AUC. `coin_sd` is its standard deviation if the labels of each pair are drawn by chance."""
    packets, periods = recording
    chance, groups = random.Random(2), samples(recording)
    coins = [area([label for _ in periods[::2] for label in chance.sample([False, True], 2)], groups) for _ in range(SHUFFLES)]
    rig.result(name, "AUC", [area([period.active for period in periods], groups)], [],
               coin_sd=round(statistics.pstdev(coins, 0.5), 4), samples=sum(map(len, groups)), packets=len(packets), **more)
