# SPDX-License-Identifier: BSD-3-Clause
"""Programs that stay set up and measure in turns.

The speed of a virtual core changes within a second. Short turns give each program the same share of fast and slow times.
"""
import collections.abc
import contextlib
import json
import os
import subprocess

import rig

EAL = ("--in-memory", "--no-pci", "--no-telemetry", "--log-level=3")
TURNS = 40  # of each program in a round
BURSTS = 4000  # of the worker loop in a turn
Ask = collections.abc.Callable[[str, str], str]
Turn = collections.abc.Callable[[], float]


@contextlib.contextmanager
def program(*words: str) -> collections.abc.Iterator[Ask]:
    """Starts a program that ends with its input. Gives a function that sends it a line, and returns the first line of
    its answer that has a certain text."""
    with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True) as process:
        def ask(question: str, wanted: str) -> str:
            assert process.stdin and process.stdout
            print(question, file=process.stdin, flush=True)
            said = ""
            for line in process.stdout:
                if wanted in line:
                    return str(line)
                said += line
            rig.fail(f"{' '.join(words)} has ended\n{said[-2000:]}")
        yield ask
        process.communicate()


@contextlib.contextmanager
def loop(workers: int, mappings: int, memory: int, figure: str, *traffic: str) -> collections.abc.Iterator[Turn]:
    """Starts perf/loop.c. Gives a function that measures once, and returns that figure."""
    with program(os.path.join(rig.ROOT, "build", "perf", "loop"), *EAL, "-l", "1" if workers == 1 else "0,1", "-m", str(memory),
                 "--", str(workers), str(mappings), str(BURSTS), *traffic) as ask:
        def turn() -> float:
            return float(json.loads(ask("", '{"workers"'))[figure])
        turn()  # waits until it is set up
        yield turn


def means(turns: collections.abc.Sequence[Turn], count: int = TURNS) -> list[float]:
    """Lets all take so many turns. Returns the mean of each."""
    return [sum(its) / count for its in zip(*([turn() for turn in turns] for _ in range(count)))]
