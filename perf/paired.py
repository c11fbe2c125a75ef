# SPDX-License-Identifier: BSD-3-Clause
"""Devices behind memif ports that are measured in alternating trials, on the same two cores.

The host of a virtual machine moves its cores, and the time of a cache line between them changes from second to second.
So the trials of the devices alternate. All devices stay set up, but only the device of the current trial runs; the others
are stopped by a signal. Its forwarding thread and its generator have real-time priority, because any other thread would
keep their core for a whole tick of the kernel.
"""
import collections.abc
import contextlib
import json
import os
import signal
import subprocess
import time

import rig

CAPACITY_SECONDS, CAPACITY_TRIALS = 0.04, 12
SECONDS = 0.2  # of a trial at a fixed rate
HALVINGS = 6  # leave bounds that are 1.6 % of the capacity apart
HELD_IN_ROW, ATTEMPTS = 2, 3  # trials without loss that make a rate count, and trials that there are for it
REST = 0.1  # of a trial's time; the kernel stops real-time threads that leave others less than 5 %
WARM_UP = "rate=100000,seconds=0.005"


class Side:
    """A device with a generator that waits for steps."""

    def __init__(self, device: rig.Device, generator: "subprocess.Popen[str]") -> None:
        self.device, self.generator = device, generator

    def step(self, step: str) -> rig.Figure:
        """Gives the generator a step that is one trial. Returns its figures."""
        assert self.generator.stdin and self.generator.stdout
        print(step, file=self.generator.stdin, flush=True)
        for line in self.generator.stdout:
            if line.startswith('{"trial"'):
                figure: rig.Figure = json.loads(line)
                return figure
        rig.fail(f"the generator ended in step {step} against {self.device.name}\n{self.device.last_words()}")

    def send(self, number: signal.Signals) -> None:
        for process in self.device.processes.values():
            process.send_signal(number)

    def schedule(self, policy: int) -> None:
        for thread in (self.generator.pid, *self.device.workers):
            with contextlib.suppress(ProcessLookupError):
                os.sched_setscheduler(thread, policy, os.sched_param(os.sched_get_priority_min(policy)))

    def trial(self, step: str) -> rig.Figure:
        """Lets the device run for one trial."""
        begin, cores = time.monotonic(), os.sched_getaffinity(0)
        os.sched_setaffinity(0, {0})  # on core 1 this program would wait behind the forwarding thread
        self.send(signal.SIGCONT)
        self.step(WARM_UP)
        figure = self.step(step)
        self.send(signal.SIGSTOP)
        os.sched_setaffinity(0, cores)
        time.sleep(REST * (time.monotonic() - begin))
        return figure

    def at(self, rate: float) -> rig.Figure:
        return self.trial(f"rate={max(rate, 1):.0f},seconds={SECONDS}")


@contextlib.contextmanager
def side(device: rig.Device, *options: str) -> collections.abc.Iterator[Side]:
    """Starts the device and its generator, verifies the flows, and stops the device until its first trial."""
    with device:
        words = [*rig.WITH_US, *device.generator_words(*options, "--seconds", str(CAPACITY_SECONDS / 2), "-")]
        with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as generator:
            made = Side(device, generator)
            try:
                made.step("verify")
                made.send(signal.SIGSTOP)
                made.schedule(os.SCHED_FIFO)
                yield made
            finally:
                made.schedule(os.SCHED_OTHER)
                made.send(signal.SIGCONT)


def capacities(sides: list[Side]) -> list[list[rig.Figure]]:
    """Returns each side's trials with a fixed number of packets under way."""
    turns = [[one.trial("capacity") for one in sides] for _ in range(CAPACITY_TRIALS)]
    return [list(trials) for trials in zip(*turns)]


class Search:
    """The bisection for one side's highest rate without loss (RFC 2544 section 26.1)."""

    def __init__(self, of: Side, capacity: float) -> None:
        self.side, self.low, self.high = of, 0.0, 1.05 * capacity
        self.offered = 0.0  # in the last trial at `low`
        self.trials: list[rig.Figure] = []

    def halve(self) -> None:
        rate, held = (self.low + self.high) / 2, 0
        for left in reversed(range(ATTEMPTS)):
            trial = self.side.at(rate)
            self.trials.append(dict(trial, trial="search"))
            held = 0 if trial["lost"] or trial["foul"] or trial["generator_limit"] else held + 1
            if held == HELD_IN_ROW:
                self.low, self.offered = rate, trial["offered"]
                return
            if held + left < HELD_IN_ROW:
                break
        self.high = rate


def searches(sides: list[Side], capacity: list[float]) -> list[Search]:
    """Returns each side's finished search."""
    made = [Search(*each) for each in zip(sides, capacity)]
    for _ in range(HALVINGS):
        for search in made:
            search.halve()
    return made
