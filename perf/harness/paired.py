# SPDX-License-Identifier: BSD-3-Clause
"""Devices behind memif ports that are measured in alternating trials, on the same two cores.

The host of a virtual machine moves its cores, and the time of a cache line between them changes from second to second.
So the trials of the devices alternate. All devices stay set up, but only the device of the current trial runs; the others
are stopped by a signal. Its forwarding thread and its generator have real-time priority, because any other thread would
keep their core for a whole tick of the kernel. If other threads of the device must work during a trial, they interrupt
the generator.

A side is one thing that is measured: a device, and a setting of its generator. Several sides may share a device.
"""
import collections.abc
import contextlib
import json
import os
import signal
import statistics
import subprocess
import time
import typing

import rig

FIRST_TRIALS, LATER_TRIALS = 4, 2  # of the capacity: before the search, and after each of its halvings
SECONDS = 0.2  # of a trial at a fixed rate
HALVINGS = 6  # leave bounds that are 1.6 % of the capacity apart
HELD_IN_ROW, ATTEMPTS = 2, 3  # trials without loss that make a rate count, and trials that there are for it
REST = 0.1  # of a trial's time; the kernel stops real-time threads that leave others less than 5 %
WARM_UP = "rate=100000,seconds=0.005"


class Driver:
    """A device with a generator that waits for steps."""

    def __init__(self, device: rig.Device, generator: "subprocess.Popen[str]") -> None:
        self.device, self.generator = device, generator
        self.setting = ""  # the generator's last one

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

    def await_stop(self) -> None:
        """A worker runs on until its main thread has taken the signal, and would keep the next device from its core."""
        def stopped() -> bool:
            return all(rig.read_text(f"/proc/{thread}/stat").rpartition(") ")[2][0] == "T" for thread in self.device.workers)
        rig.wait_for(f"{self.device.name} to stop", stopped)

    def schedule(self, policy: int) -> None:
        lowest, highest = os.sched_get_priority_min(policy), os.sched_get_priority_max(policy)
        priorities = dict.fromkeys(self.device.threads_beside(), min(lowest + 1, highest))
        for thread, priority in (priorities | dict.fromkeys((self.generator.pid, *self.device.workers), lowest)).items():
            with contextlib.suppress(ProcessLookupError):
                os.sched_setscheduler(thread, policy, os.sched_param(priority))

    def trial(self, setting: str, step: str) -> rig.Figure:
        """Lets the device run for one trial."""
        begin, cores = time.monotonic(), os.sched_getaffinity(0)
        os.sched_setaffinity(0, {0})  # on core 1 this program would wait behind the forwarding thread
        self.send(signal.SIGCONT)
        if setting != self.setting:
            self.setting = setting
            self.step(f"{setting}\ncapacity")  # fills the caches with these flows
        self.step(WARM_UP)
        figure = self.step(step)
        self.send(signal.SIGSTOP)
        os.sched_setaffinity(0, cores)
        time.sleep(REST * (time.monotonic() - begin))
        self.await_stop()
        return figure


class Side(typing.NamedTuple):
    driver: Driver
    setting: str = ""  # a step of the generator that is no trial, such as "frames=200"

    def trial(self, step: str) -> rig.Figure:
        return self.driver.trial(self.setting, step)

    def at(self, rate: float, seconds: float = SECONDS) -> rig.Figure:
        return self.trial(f"rate={max(rate, 1):.0f},seconds={seconds}")


@contextlib.contextmanager
def bench() -> collections.abc.Iterator[rig.Rig]:
    """Makes a rig with hugepages for the relay, testpmd and their generators."""
    with rig.hugepages(rig.RELAY_MEMORY + rig.TESTPMD_MEMORY + 2 * rig.GENERATOR_MEMORY), rig.Rig() as made:
        yield made


@contextlib.contextmanager
def driver(device: rig.Device, *options: str) -> collections.abc.Iterator[Driver]:
    """Starts the device and its generator, verifies the flows, and stops the device until its first trial."""
    with device:
        words = [*rig.WITH_US, *device.driven_words(*options)]
        with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as generator:
            made = Driver(device, generator)
            try:
                made.step("verify")
                made.send(signal.SIGSTOP)
                made.await_stop()
                made.schedule(os.SCHED_FIFO)
                yield made
            finally:
                made.schedule(os.SCHED_OTHER)
                made.send(signal.SIGCONT)


class Rates:
    """One side's capacity, and the bisection for its highest rate without loss (RFC 2544 section 26.1)."""

    def __init__(self, side: Side) -> None:
        self.side, self.low, self.high = side, 0.0, 0.0
        self.loss_free = 0.0  # what was offered in the last trial at `low`
        self.full: list[rig.Figure] = []  # trials with a fixed number of packets under way
        self.searched: list[rig.Figure] = []

    def halve(self) -> None:
        self.high = self.high or 1.05 * max(trial["back"] for trial in self.full)
        rate, held = (self.low + self.high) / 2, 0
        for left in reversed(range(ATTEMPTS)):
            trial = self.side.at(rate)
            self.searched.append(trial)
            held = 0 if trial["lost"] or trial["foul"] or trial["generator_limit"] else held + 1
            if held == HELD_IN_ROW:
                self.low, self.loss_free = rate, trial["offered"]
                return
            if held + left < HELD_IN_ROW:
                break
        self.high = rate

    def limit(self) -> str:
        """Returns what ended the search: the device lost packets, or the generator did not reach a rate."""
        late, lost = (any(trial[key] for trial in self.searched) for key in ("generator_limit", "lost"))
        return "generator" if late and not lost else "device"

    def figures(self) -> rig.Figure:
        return {"rate": self.loss_free, "capacity": statistics.mean(trial["back"] for trial in self.full), "limit": self.limit(),
                "busy": rig.median(trial["busy"] for trial in self.full),
                "silence": rig.median(trial["silence_us"] for trial in self.searched)}


def rates(sides: list[Side]) -> list[Rates]:
    """Measures each side. The trials of the capacity lie between those of the search, and so meet more states of the host."""
    made = [Rates(side) for side in sides]

    def fill(trials: int) -> None:
        for _ in range(trials):
            for one in made:
                one.full.append(one.side.trial("capacity"))

    fill(FIRST_TRIALS)
    for _ in range(HALVINGS):
        for one in made:
            one.halve()
        fill(LATER_TRIALS)
    return made
