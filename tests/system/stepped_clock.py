# SPDX-License-Identifier: BSD-3-Clause
"""A clock for the programs that a test starts, which the test can stop and step (tests/interop/stepped_clock.c).

While it stands, a stalled machine changes no timer. The test needs `build/tests/stepped-clock.so`, a lab, and x86-64.
"""
import contextlib
import ctypes
import mmap
import os
import pathlib
import threading
import time

import lab

SECOND, HOUR = 10**9, 3600 * 10**9


class SteppedClock:
    """All programs that start from now on use it. It runs until `stopped`, because they need that to start and to end."""

    def __init__(self):
        path = pathlib.Path(lab.LAB_DIR, "clock")
        path.write_bytes(bytes(16))
        with path.open("r+b") as file:
            self.shared = (ctypes.c_uint64 * 2).from_buffer(mmap.mmap(file.fileno(), 16))
        self.shared[0] = time.monotonic_ns()
        self.shared[1] = (time.time_ns() - self.shared[0]) // SECOND * SECOND
        self.lock, self.origin = threading.Lock(), 0
        threading.Thread(target=self.run, daemon=True).start()
        os.environ.update(STEPPED_CLOCK=str(path), LD_PRELOAD=str(lab.ROOT / "build/tests/stepped-clock.so"))

    def run(self):
        while True:
            time.sleep(0.005)
            with self.lock:
                self.shared[0] += SECOND // 200

    @contextlib.contextmanager
    def stopped(self):
        """Within the block only `set` moves the clock. Its second 0 lies equally in the hour at each run."""
        with self.lock:
            self.origin = (self.shared[0] // HOUR + 1) * HOUR + 30 * SECOND
            yield

    def set(self, seconds):
        now = self.origin + round(seconds * SECOND)
        assert now >= self.shared[0], "the clock cannot go back"
        self.shared[0] = now

    def unix_time(self):
        return (self.shared[0] + self.shared[1]) // SECOND
