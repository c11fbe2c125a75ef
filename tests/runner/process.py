# SPDX-License-Identifier: BSD-3-Clause
"""One run of a test: its processes, its output, its time limit."""
import contextlib
import fcntl
import os
import pathlib
import re
import select
import signal
import subprocess
import tempfile
import time
import zlib

from . import network
from .catalogue import ROOT, SEED

GRACE = 15  # seconds in which a test that is told to end may clean up
OVERTIME = 3  # times its limit, for a test that goes on printing
PIPE_BYTES = 1 << 16


def own_cgroup():
    """Returns the folder of this process's cgroup, or None."""
    with contextlib.suppress(OSError, TypeError):
        mount = re.search(r"^\S+ (\S+) cgroup2 ", pathlib.Path("/proc/mounts").read_text(), re.M)[1]
        return pathlib.Path(mount, re.search("^0::/(.*)$", pathlib.Path("/proc/self/cgroup").read_text(), re.M)[1])
    return None


def remove_cgroup(folder):
    """Kills what is in a cgroup, and removes it with those below it."""
    with contextlib.suppress(OSError):
        (folder / "cgroup.kill").write_text("1")
    for below, _, _ in os.walk(folder, topdown=False):
        for _ in range(100):  # what was killed may take a moment to go
            with contextlib.suppress(OSError):
                os.rmdir(below)
                break
            time.sleep(0.02)


class Account:
    """A test with all that it starts, daemons included: a cgroup of its own holds them, and counts their processor time."""

    def __init__(self):
        self.folder, parent = None, own_cgroup()
        # To move a process, the kernel asks for the right to write to the parent's list, too.
        if parent is not None and os.access(parent / "cgroup.procs", os.W_OK):
            with contextlib.suppress(OSError):
                self.folder = pathlib.Path(tempfile.mkdtemp(prefix="blindrelay-test-", dir=parent))
                self.folder.chmod(0o755)

    def around(self, command):
        """Returns a command that enters the cgroup first. If it were moved later, its first children would stay outside."""
        if self.folder is None:
            return command
        return ["/bin/sh", "-c", '{ echo 0 >"$0"; } 2>/dev/null; exec "$@"', self.folder / "cgroup.procs", *command]

    def close(self):
        """Returns the seconds, or None if they are not known."""
        if self.folder is None:
            return None
        seconds = None
        with contextlib.suppress(OSError):
            seconds = int(re.search(r"usage_usec (\d+)", (self.folder / "cpu.stat").read_text())[1]) / 1e6
        remove_cgroup(self.folder)
        self.folder = None
        return seconds


class Process:
    def __init__(self, test, nice):
        environment = dict(os.environ, UBSAN_OPTIONS="print_stacktrace=1", PYTHONPYCACHEPREFIX=str(ROOT / "build/python"),
                           PYTHONHASHSEED=str(zlib.crc32(SEED.encode())), **test.environment)
        environment["PATH"] = f"{ROOT}/tests/interop/bin:{environment['PATH']}"
        environment.pop("PYTHONDONTWRITEBYTECODE", None)  # some hundred times Python would compile the same modules
        self.begin, self.limit = time.monotonic(), test.limit
        self.printed_at = self.begin
        self.account = Account()
        with network.fresh():
            self.child = subprocess.Popen(self.account.around(test.command), cwd=ROOT, stdin=subprocess.DEVNULL,
                                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, start_new_session=True,
                                          env=environment)
        self.kill_at = None  # set when it is told to end
        self.expired = None  # why its time is up
        self.seconds = self.processor = None
        if nice:
            # The kernel gives each session the same share, whatever the priorities within it (sched(7), autogroup).
            with contextlib.suppress(OSError):
                pathlib.Path(f"/proc/{self.child.pid}/autogroup").write_text(str(nice))
            with contextlib.suppress(OSError):
                os.setpriority(os.PRIO_PGRP, self.child.pid, nice)

    def signal(self, number):
        """Sends a signal to the whole process group. Returns False if the group is gone."""
        try:
            os.killpg(self.child.pid, number)
        except ProcessLookupError:
            return False
        return True

    def end(self):
        """Tells the test to end, so that its labs clean up. wait() kills it after GRACE."""
        if self.kill_at is None:
            self.kill_at = time.monotonic() + GRACE
            self.signal(signal.SIGTERM)

    def overdue(self):
        """Returns why the test has to end, or None. A slow machine delays a test's output, but only a hang stops it."""
        now = time.monotonic()
        if now > self.printed_at + self.limit:
            return f"printed nothing for {self.limit} s"
        if now > self.begin + OVERTIME * self.limit:
            return f"took longer than {OVERTIME * self.limit} s"
        return None

    def goes_on(self):
        if self.kill_at is None and self.child.poll() is None and (reason := self.overdue()):
            self.expired = reason
            self.end()
        if self.kill_at is None:
            return self.child.poll() is None
        self.child.poll()
        return self.signal(0) and time.monotonic() < self.kill_at  # a lab may be a child's child

    def wait(self, take):
        """Hands the output to take() as it comes, and returns the exit code. Kills what the test leaves running."""
        with self.child.stdout as pipe:
            os.set_blocking(pipe.fileno(), False)
            open_pipes = [pipe]
            while self.goes_on():
                if select.select(open_pipes, [], [], 0.2 if open_pipes else 0.01)[0]:
                    data = os.read(pipe.fileno(), PIPE_BYTES)
                    take(data)
                    self.printed_at = time.monotonic()
                    open_pipes = [pipe] if data else []
            self.seconds = time.monotonic() - self.begin
            self.signal(signal.SIGKILL)
            # One read empties the pipe. A grandchild may keep it open, and write for ever.
            with contextlib.suppress(BlockingIOError):
                take(os.read(pipe.fileno(), fcntl.fcntl(pipe, fcntl.F_GETPIPE_SZ)))
        self.processor = self.account.close()
        return self.child.wait()
