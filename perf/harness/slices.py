# SPDX-License-Identifier: BSD-3-Clause
"""Rounds of a benchmark that are measured in slices. KEEP=FILE takes the rounds of earlier runs along, and adds ROUNDS new
ones: a machine that is quiet for some minutes at a time gives five rounds after all."""
import json
import os
from typing import Any, Callable

Round = dict[str, Any]


def rounds(count: int, measure: Callable[[str], Round]) -> list[Round]:
    """What measure() returns in each round, as JSON has it: names are text. It is told "round 2/5", for what it prints."""
    path = os.environ.get("KEEP")
    done: list[Round] = []
    if path and os.path.exists(path):
        with open(path, encoding="ascii") as f:
            done = json.load(f)
    total = len(done) + count
    while len(done) < total:
        done.append(json.loads(json.dumps(measure(f"round {len(done) + 1}/{total}"))))
        if path:
            with open(path, "w", encoding="ascii") as f:
                json.dump(done, f)
    return done
