# SPDX-License-Identifier: BSD-3-Clause
"""Follows the highest rate without loss on a machine whose speed changes: the up-and-down method.

The rate rises by a step after two trials in a row that hold, and falls by a step after one that fails. It settles where
seven of ten trials hold. Bisection never returns above a rate that has failed, so one pause of the machine decides its
result. Here a pause costs one step for two trials.
"""
import statistics
from collections.abc import Callable

import rig

STEP = 1.04
HELD_IN_ROW = 2
TRIALS_MOST = 80  # of each system in a round


def holds(trial: rig.Figure) -> bool:
    return not trial["lost"] and not trial["generator_limit"]


class Staircase:
    def __init__(self, rate: float) -> None:
        self.rate = rate  # of the next trial
        self.in_row = 0
        self.last: rig.Figure | None = None
        self.counted: list[rig.Figure] = []  # since the first change between holding and failing

    def add(self, trial: rig.Figure) -> None:
        """Takes the result of a trial at self.rate, and chooses the next rate."""
        if self.counted:
            self.counted.append(trial)
        elif self.last and holds(self.last) != holds(trial):
            self.counted = [self.last, trial]
        self.last = trial
        self.in_row = self.in_row + 1 if holds(trial) else 0
        if not holds(trial):
            self.rate /= STEP
        elif self.in_row == HELD_IN_ROW or not self.counted:
            self.rate, self.in_row = self.rate * STEP, 0

    def loss_free(self) -> float:
        """Returns the mean rate of the counted trials that held."""
        return float(statistics.mean(trial["offered"] for trial in self.counted if holds(trial)))

    def limits(self) -> list[str]:
        """Returns why counted trials failed: the "device" lost packets, or the "generator" was late without any loss."""
        return sorted({"device" if trial["lost"] else "generator" for trial in self.counted if not holds(trial)})


def climb(trial: Callable[[str, float], rig.Figure], rates: dict[str, float], count: int) -> dict[str, Staircase]:
    """Follows the loss-free rates of some systems in turns, from these rates on, until so many trials of each count."""
    stairs = {system: Staircase(rate) for system, rate in rates.items()}
    for _ in range(TRIALS_MOST):
        for system, its in stairs.items():
            its.add(trial(system, its.rate))
        short = [system for system, its in stairs.items() if len(its.counted) < count]
        if not short:
            return stairs
    rig.fail(f"the rate of {short[0]} has not settled in {TRIALS_MOST} trials; run this on a quiet machine")
