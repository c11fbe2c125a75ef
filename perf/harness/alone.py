# SPDX-License-Identifier: BSD-3-Clause
"""What parts of a packet's way take by themselves. Of a look-up: the cycles in which memory gives the cache lines that a
packet needs, with nothing to compute (perf/micro/lines.c). Packets wait for 64 of them at once, as in the worker's look-up."""
import json
import os

import rig

REPEATS = 20
# MiB of each table with a million entries. A handle leads to its line without a bucket.
TABLES = {"handle": (128,)}


def run(*tables: int) -> dict[str, float]:
    out = rig.command("nice", "-n", str(rig.PRIORITY), "taskset", "-c", "1", os.path.join(rig.ROOT, "build", "perf", "lines"),
                      str(REPEATS), *map(str, tables))
    figures: dict[str, float] = json.loads(out)
    return figures


def cycles(*tables: int) -> list[float]:
    """A packet's, in each round. Hugepages for the tables are the caller's."""
    return [run(*tables)["cycles"] for _ in range(rig.ROUNDS)]


def of_packet(name: str) -> list[float]:
    with rig.hugepages(sum(TABLES[name])):
        return cycles(*TABLES[name])


def seconds_of_rewriting() -> float:
    """Of a packet that is parsed and gets new headers, without a look-up, and with all its lines in the core's own cache."""
    alone = [f["cycles"] for f in rig.path(1024, 400, 100) if f["way"] == "mixed" and f["table"] == "none"]
    with rig.hugepages(32):
        return float(rig.median(alone) / run(32)["hz"])
