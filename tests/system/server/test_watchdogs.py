#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""The control plane, the front and the services feed systemd's watchdog, which this test plays as sd_notify(3) describes."""
import ctypes
import os
import socket

import lab
from lab import check, expect, wait_for

lab.enter(front_lines="enabled = yes\nthreads = 2\nmetrics = no", services_lines="enabled = yes")
PTRACE_SEIZE, PTRACE_INTERRUPT, PTRACE_DETACH, WALL = 0x4206, 0x4207, 17, 0x40000000
LIBC = ctypes.CDLL(None)
FED = b"WATCHDOG=1"


def supervise(daemon):
    """Restarts the daemon, and returns the socket that gets its notices."""
    assert "\nWatchdogSec=20s\n" in (lab.ROOT / f"scripts/install.d/relay-{daemon}.service").read_text()
    notices = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
    notices.bind(f"{lab.LAB_DIR}/{daemon}.notify")
    lab.shell(f"lab_stop {daemon}; export NOTIFY_SOCKET={notices.getsockname()} WATCHDOG_USEC=20000000; lab_{daemon}_start")
    return notices


def hears(notices, wanted, seconds=20):
    def next_notice():
        notices.settimeout(seconds)
        try:
            return notices.recv(4096)
        except TimeoutError:
            return None
    return wanted in (notice for notice, _ in zip(iter(next_notice, None), range(30)))


@check("the control plane feeds the watchdog")
def _():
    with supervise("controlplane") as notices:
        assert hears(notices, FED) and hears(notices, FED)


@check("the services switch the watchdog off only while the store opens")
def _():
    with supervise("services") as notices:
        for notice in b"WATCHDOG_USEC=0", b"WATCHDOG_USEC=20000000", FED, FED:
            assert hears(notices, notice), notice


@check("the front falls silent while its second thread hangs")
def _():
    with supervise("front") as notices:
        assert all(hears(notices, FED) for _ in range(3))
        front = lab.pid("front")
        thread, = {int(task) for task in os.listdir(f"/proc/{front}/task")} - {front}
        expect("ptrace", [LIBC.ptrace(request, thread, None, None) for request in (PTRACE_SEIZE, PTRACE_INTERRUPT)], [0, 0])
        try:
            os.waitpid(thread, WALL)
            wait_for(lambda: not hears(notices, FED, 3), 15, "silence")
        finally:
            LIBC.ptrace(PTRACE_DETACH, thread, None, None)
        assert hears(notices, FED)


lab.run_checks()
