# SPDX-License-Identifier: BSD-3-Clause
"""Tells which machine and commit a result is from. Nothing here names the machine.

The commit is the last one that changed the measured code. So a commit of results or pages does not split a run in two.
"""
import datetime
import os
import pathlib
import platform
import re
import subprocess
from collections.abc import Iterable
from typing import Any

from .reading import Result, Results

Machine = dict[str, Any]

ROOT = pathlib.Path(__file__).resolve().parents[2]
NOT_MEASURED = "docs", "README.md", "*/README.md", "perf/results", "perf/targets.json", "perf/figures.json"
MEASURED = ".", *(f":!{path}" for path in NOT_MEASURED)
MACHINE = "cpu", "cpu_model", "cores", "kernel", "dpdk"
SAME = *MACHINE, "commit"  # in all results of one run
DIGITS = 12  # of a commit


def output(*words: str) -> str | None:
    """Returns what the program prints, or None if it is missing or fails."""
    try:
        done = subprocess.run(words, cwd=ROOT, stdout=subprocess.PIPE, text=True, check=False)
    except OSError:
        return None
    return done.stdout.strip() if done.returncode == 0 else None


def code() -> Machine:
    """Returns the commit, and whether the measured code differs from it. Without git, the commit is None."""
    commit = output("git", "log", "-1", "--format=%H", "--", *MEASURED) if (ROOT / ".git").exists() else None
    if not commit:
        return {"commit": None, "changed": False}
    return {"commit": commit[:DIGITS],
            "changed": output("git", "status", "--porcelain", "--untracked-files=normal", "--", *MEASURED) != ""}


def here() -> Machine:
    """Returns this machine, its code and today's date."""
    first = pathlib.Path("/proc/cpuinfo").read_text(encoding="ascii").split("\n\n")[0]
    cpu = dict(re.findall(r"^(.+?)\s*: (.*)$", first, re.M))
    version = re.search(r"^VERSION := (\S+)$", (ROOT / "Makefile").read_text(encoding="utf-8"), re.M)
    # A virtual machine may give processors of several generations the same name.
    return {"cpu": cpu.get("model name", "unknown"), "cpu_model": f"family {cpu.get('cpu family')}, model {cpu.get('model')}",
            "cores": os.cpu_count(), "kernel": platform.release().split("-")[0],
            "dpdk": output("pkg-config", "--modversion", "libdpdk") or "", "version": version[1] if version else "?",
            **code(), "date": datetime.date.today().isoformat()}


def committed(machine: Machine) -> bool:
    """Tells whether the measured code was exactly that of a commit."""
    return bool(machine.get("commit")) and not machine.get("changed")


def lacking(scenarios: Iterable[str], results: Results, machine: Machine) -> list[str]:
    """Returns the scenarios that have no result of that machine and commit. Changed code is of no commit."""
    def has(name: str) -> bool:
        its = results[name]["machine"] if name in results else {}
        return committed(machine) and committed(its) and all(its.get(key) == machine.get(key) for key in SAME)
    return [name for name in scenarios if not has(name)]


def uncommitted(scenarios: Iterable[str], results: Results) -> list[str]:
    """Returns the scenarios that have no result of any commit."""
    return [name for name in scenarios if name not in results or not committed(results[name]["machine"])]


def one_machine(results: Iterable[Result]) -> bool:
    return len({tuple(result["machine"].get(key) for key in MACHINE) for result in results}) == 1


def words(machine: Machine) -> str:
    """Returns the machine and the code as a reader sees them."""
    cpu, cores, kernel, dpdk, version = (machine.get(key, "?") for key in ("cpu", "cores", "kernel", "dpdk", "version"))
    model = f" ({machine['cpu_model']})" if "cpu_model" in machine else ""
    commit = f" at commit {machine['commit']}" if machine.get("commit") else ""
    changes = " with changes" if machine.get("changed") else ""
    return f"{cpu}{model}, {cores} cores, Linux {kernel}, DPDK {dpdk}, Blindrelay {version}{commit}{changes}"


def days(results: Iterable[Result]) -> str:
    """Returns the day of these results, or their first and last day."""
    dates = sorted(str(result["machine"].get("date", "?")) for result in results)
    return dates[0] if dates[0] == dates[-1] else f"{dates[0]} to {dates[-1]}"
