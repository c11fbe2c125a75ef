# SPDX-License-Identifier: BSD-3-Clause
"""Servers that stay up, each in its own lab network, and run their trials in turns.

The speed of a virtual core changes within seconds. Turns give each server the same share of fast and slow times. A
server's processes are stopped between its turns, so that each trial pays for one server alone.

A lab is a script that prints {"pids": [...]} when its server is up, and then runs a trial for each line of its input.
"""
import contextlib
import json
import os
import signal
import subprocess
import tempfile
from collections.abc import Iterator
from typing import IO

import rig


class Lab:
    def __init__(self, name: str, process: "subprocess.Popen[str]", errors: IO[str]) -> None:
        self.name, self.process, self.errors = name, process, errors
        self.pids: list[int] = self.read()["pids"]

    def read(self) -> rig.Figure:
        """Returns the lab's next JSON line."""
        for text in self.process.stdout or ():
            if text.startswith("{"):
                return dict(json.loads(text))
        code = self.process.wait()
        self.errors.seek(0)
        rig.fail(f"{self.name} has ended with {code}\n{self.errors.read()}")

    def tell(self, number: signal.Signals) -> None:
        for pid in self.pids:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, number)

    @contextlib.contextmanager
    def turn(self, step: str) -> Iterator[None]:
        """Gives the lab a line of input, and lets its server run until the block ends."""
        assert self.process.stdin
        self.tell(signal.SIGCONT)
        with contextlib.suppress(BrokenPipeError):  # read() tells why the lab has ended
            os.write(self.process.stdin.fileno(), f"{step}\n".encode())
        yield
        self.tell(signal.SIGSTOP)

    def trial(self, step: str) -> rig.Figure:
        """Runs a trial that prints one line, and returns that line."""
        with self.turn(step):
            return self.read()


@contextlib.contextmanager
def started(script: str, *arguments: str, **environment: str) -> Iterator[Lab]:
    """Starts a script of this folder. Its server runs until the end of its first turn."""
    # KEEP names the file of slices here. The lab would take it as a wish to keep its directory.
    with tempfile.TemporaryFile("w+") as errors, subprocess.Popen(
            [os.path.join(rig.HERE, script), *arguments], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors,
            text=True, env=dict(os.environ, KEEP="", **environment)) as process:
        lab = Lab(" ".join((script, *arguments)), process, errors)
        try:
            yield lab
        finally:
            lab.tell(signal.SIGCONT)
            process.communicate()


@contextlib.contextmanager
def forwarding(system: str, seconds: float, idle: str, *arguments: str, **environment: str) -> Iterator[Lab]:
    """Starts a system of lab_trial.sh. A step is a rate, which the generator offers for so many seconds."""
    with started("lab_trial.sh", system, "--paced", "--rate-seconds", str(seconds), *arguments, LAB_IDLE=idle,
                 **environment) as lab:
        lab.read()  # the warm-up
        lab.tell(signal.SIGSTOP)
        yield lab


def core_time(trials: list[rig.Figure], seconds: float) -> float:
    """Returns the us of core 1 for each packet that arrived in these trials of forwarding()."""
    received = sum(trial["received"] for trial in trials)
    if not received:
        rig.fail("no packet has arrived; check the lab with perf/lab_trial.sh")
    return float(sum(trial["busy"] for trial in trials) * seconds * 1e6 / received)
