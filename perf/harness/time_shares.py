# SPDX-License-Identifier: BSD-3-Clause
"""Samples a process with perf, and divides its time among its own code, libraries and the kernel's jobs."""
import collections
import contextlib
import os
import signal
import subprocess
import tempfile
from collections.abc import Iterator, Mapping

import rig

Jobs = Mapping[str, tuple[str, ...]]

GENERATOR = "kernel: receives for the generator"
# A sample in the kernel belongs to the first job that has a function with one of these words on its stack.
JOBS: Jobs = {GENERATOR: ("net_rx_action",), "kernel: sends": ("sys_send", "io_send"),
              "kernel: receives": ("sys_recv", "io_recv"),
              "kernel: epoll": ("epoll",), "kernel: naps and wake-ups": ("nanosleep", "sys_write", "sys_read")}
SAMPLES_LEAST = 1000


def job_of(frames: list[str], jobs: Jobs) -> str:
    """frames: lines of "ADDRESS FUNCTION (FILE)", the innermost first."""
    if not frames[0].strip().startswith("ffff"):
        return os.path.basename(frames[0].split()[-1].strip("()")).split(".so")[0]
    stack = " ".join(frames)
    return next((job for job, words in jobs.items() if any(word in stack for word in words)), "kernel: the rest")


@contextlib.contextmanager
def sampled(pid: int, jobs: Jobs = JOBS) -> Iterator[dict[str, float]]:
    """Samples while the block runs. Afterwards the dictionary has each job's share, the largest first."""
    shares: dict[str, float] = {}
    with tempfile.TemporaryDirectory() as folder:
        path = os.path.join(folder, "samples")
        with subprocess.Popen(["perf", "record", "-q", "-N", "-B", "-g", "-e", "cpu-clock", "-F", "5000", "-m", "8M", "-D", "-1",
                               "--control", "fd:0,1", "-p", str(pid), "-o", path], stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE, bufsize=0) as sampler:
            try:
                assert sampler.stdin and sampler.stdout
                sampler.stdin.write(b"enable\n")
                sampler.stdout.readline()  # perf has begun
                yield shares
            finally:
                sampler.send_signal(signal.SIGINT)
                sampler.wait()
        text = rig.command("perf", "script", "-i", path, "-F", "ip,sym,dso")
    counts = collections.Counter(job_of(sample.strip().splitlines(), jobs) for sample in text.split("\n\n") if sample.strip())
    if counts.total() < SAMPLES_LEAST:
        rig.fail(f"perf has taken only {counts.total()} samples; run this on a quiet machine")
    shares.update((job, round(count / counts.total(), 3)) for job, count in counts.most_common())
