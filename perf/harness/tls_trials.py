# SPDX-License-Identifier: BSD-3-Clause
"""Trials of calls by TLS in a lab of tls_trial.sh, and the core time that they took."""
from typing import Any

from harness import labs

Line = dict[str, Any]
DELAY_US, LATE_US = 40000, 20000  # the most that 99 % of the packets may take to return, and to be sent


def call_trial(lab: labs.Lab, calls: float, seconds: float, traffic: str = "voice") -> Line:
    """Runs so many calls of "voice" or of the browsers' "mix"."""
    line = lab.trial(f"{calls:.0f} {seconds} {traffic}")
    late = line["late_p99_us"] > LATE_US  # such a generator also reads late
    return {**line, "offered": round(calls), "generator_limit": late,
            "lost": line["returned"] < line["sent"] or (line["p99_us"] > DELAY_US and not late)}


def core(line: Line, thread: str | None = None) -> float:
    """Returns the seconds of core time, of the threads with that name or of all the server's."""
    return float(line["threads"][thread] if thread else sum(line["threads"].values()))


def packet_us(trials: list[Line], thread: str | None = None) -> float:
    return float(sum(core(line, thread) for line in trials) / sum(line["packets"] for line in trials) * 1e6)
