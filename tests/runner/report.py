# SPDX-License-Identifier: BSD-3-Clause
"""What the runner prints and keeps: a line for each test, whole logs, and the closing lines."""
import collections
import contextlib
import fcntl
import os
import pathlib
import re
import shutil
import sys
import tempfile
import threading
import time

from .catalogue import ROOT, SEED

RUNS_KEPT = 30  # folders of logs
COSTLIEST = 20  # a run of more tests than this lists so many by processor time
FAILED = ROOT / "build/failed-tests"
# The first of these that the output has tells most: a failed check, a report of a sanitizer or of a lab, any error.
FAILURES = [re.compile(pattern, re.M) for pattern in (
    r"^(?:FAIL\b.*|\[  ERROR   \].*(?:\n\[   LINE   \].*)?|AssertionError.*)$",
    r"^.*(?:ERROR: \w+Sanitizer|runtime error:|^lab: (?!CAPTURE)).*$",
    r"^.*(?:FAIL|\w+Error\b|ERROR|error:).*$")]
COLOURS = {"pass": "32", "fail": "31", "skip": "33"} if sys.stdout.isatty() else {}


def first_failure(output, reason):
    """Returns the line of the output that says what failed. Without one, returns the reason and the last line."""
    for pattern in FAILURES:
        if found := pattern.search(output):
            return " ".join(found[0].split())[:400]
    last = output.strip().rpartition("\n")[2].strip()
    return f"{reason}, after: {last[:300]}" if last else reason


def machine():
    model = re.search(r"^model name\s*: (.*)$", pathlib.Path("/proc/cpuinfo").read_text(), re.M)
    minutes = time.clock_gettime(time.CLOCK_BOOTTIME) // 60
    return (f"Linux {os.uname().release}, {len(os.sched_getaffinity(0))} CPUs ({model[1] if model else os.uname().machine}), "
            f"up {minutes:.0f} minutes")


def lock_until_exit(folder):
    fcntl.flock(os.open(folder, os.O_RDONLY | os.O_DIRECTORY), fcntl.LOCK_EX | fcntl.LOCK_NB)


def log_folder():
    """Makes a folder for this run's logs outside the checkout, and removes the oldest of this user's."""
    # Not /var/tmp: privacy tests search that for addresses, which their own output has.
    parent = pathlib.Path(os.environ.get("TEST_LOGS") or tempfile.gettempdir())
    parent.mkdir(parents=True, exist_ok=True)
    prefix = f"blindrelay-tests-{os.geteuid()}-"
    for old in sorted(parent.glob(prefix + "*"), reverse=True)[RUNS_KEPT - 1:]:
        with contextlib.suppress(OSError):  # its run goes on
            lock_until_exit(old)
            shutil.rmtree(old)  # it follows no link
    folder = tempfile.mkdtemp(prefix=prefix + time.strftime("%Y%m%dT%H%M%S-", time.gmtime()), dir=parent)
    lock_until_exit(folder)
    return pathlib.Path(folder)


def failed_before():
    """Returns the names of the tests that failed when they last ran."""
    try:
        return set(FAILED.read_text().split())
    except FileNotFoundError:
        return set()


class Report:
    def __init__(self, verbose):
        self.verbose = verbose
        self.begin = time.monotonic()
        self.count = {"pass": 0, "fail": 0, "skip": 0}
        self.causes = {}  # by name: the first failure
        self.ran = set()
        self.processor = collections.Counter()  # seconds, by name
        self.folder = log_folder()
        self.lock = threading.Lock()

    def open_log(self, name):
        """Opens a new file for a test's output: system-test_turn.log, then system-test_turn.2.log."""
        number = 1
        while True:
            with contextlib.suppress(FileExistsError):
                return open(self.folder / f"{name.replace('/', '-')}{f'.{number}' if number > 1 else ''}.log", "xb", buffering=0)
            number += 1

    def say(self, line):
        with self.lock:
            print(line, flush=True)

    def result(self, name, result, process, detail="", output=""):
        word = f"\033[{COLOURS[result]}m{result}\033[0m" if COLOURS else result
        spent = "" if process.processor is None else f" {process.processor:6.1f} s CPU"
        lines = [f"{word}  {name:<44} {process.seconds:6.1f} s{spent}{'  ' + detail if detail else ''}"]
        with self.lock:
            self.ran.add(name)
            self.count[result] += 1
            if process.processor is not None:
                self.processor[name] += process.processor
            if result == "fail":
                self.causes.setdefault(name, first_failure(output, detail))
                lines += [] if self.verbose else ["    " + line for line in output.splitlines()[-200:]]
        self.say("\n".join(lines))

    def skip_part(self, name, part, reason):
        with self.lock:
            self.count["skip"] += 1
        self.say(f"skip  {name}: {part}  {reason}".rstrip())

    def skip_all(self, count, reason):
        self.count["skip"] += count
        if count:
            self.say(f"skip  {count} of the tests: {reason}")

    def passed(self):
        return not self.count["fail"]

    def close(self, stopped):
        with contextlib.suppress(OSError):  # the checkout may be another user's
            FAILED.parent.mkdir(exist_ok=True)
            FAILED.write_text("".join(f"{name}\n" for name in sorted(failed_before() - self.ran | set(self.causes))))
        if len(self.processor) > COSTLIEST:
            print(f"the {COSTLIEST} costliest tests:")
            for name, seconds in self.processor.most_common(COSTLIEST):
                print(f"{seconds:8.1f} s CPU  {name}")
        print(f"{time.monotonic() - self.begin:.0f} s, {self.processor.total():.0f} s CPU{'; stopped before the end' * stopped}")
        print(f"{machine()}; SEED={SEED}")
        print(f"whole logs: {self.folder}")
        for name, cause in self.causes.items():
            print(f"failed {name}: {cause}\n    again: {'' if SEED == '1' else f'SEED={SEED} '}tests/run {name}")
        print("{pass} passed, {fail} failed, {skip} skipped".format(**self.count))
