#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""The seccomp filter of each running daemon forbids what docs/protocol/sandbox.md says. A child of the test loads a
copy of it and tries. The child is root, so only the filter can refuse it."""
# light
# sanitizers
import os
import pathlib
import signal
import socket
import threading

import lab
from fixtures import seccomp_filters
from fixtures.seccomp_filters import call, outcome
from lab import check, expect, wait_for

lab.enter(listen="v4", front_lines="enabled = yes", services_lines="enabled = yes")
if lab.coturn():
    lab.skip("the sandbox is not coturn's")
SANITIZED = "asan" in lab.LAB_BIN
DEADLY = "EPERM" if SANITIZED else "SIGSYS"
AT_REMOVEDIR = 0x200
FILE = pathlib.Path(lab.LAB_DIR, "file")
FILE.touch()
# Each action, and the daemons that may do it.
RIGHTS = [
    ((os.open, FILE, os.O_RDONLY), "dataplane controlplane services" + " front" * SANITIZED),
    ((os.open, FILE, os.O_WRONLY), "dataplane services"),
    ((os.open, FILE, os.O_RDWR), "dataplane services"),
    ((os.open, FILE, os.O_TRUNC), "dataplane services"),
    ((os.open, FILE, os.O_CREAT), "services"),
    ((call, "open", bytes(FILE), os.O_CREAT), "services"),
    ((os.open, lab.LAB_DIR, os.O_TMPFILE | os.O_RDWR), "services"),
    ((os.rename, FILE, FILE), "services"),
    ((os.chmod, FILE, 0o600), "dataplane controlplane services"),
    ((socket.socket, socket.AF_INET), "dataplane front services"),
    ((socket.socket, socket.AF_PACKET, socket.SOCK_RAW), "dataplane front services"),
    ((socket.socket, socket.AF_UNIX), "dataplane controlplane front services"),
    ((os.kill, os.getpid(), 0), ""),
    ((call, "tgkill", os.getpid(), os.getpid()), ""),
    ((call, "unshare"), ""),
    ((call, "mount"), ""),
    ((call, "io_uring_setup"), ""),
]


def is_filtered(process):
    return "Seccomp:\t2" in pathlib.Path(f"/proc/{process}/status").read_text()


if is_filtered("self"):
    lab.skip("this test runs under a seccomp filter, so the kernel does not let it read those of others")

for name in "dataplane", "controlplane", "front", "services":
    @check(f"relay-{name} starts threads, but no process and no program, and has only its own rights")
    def _(name=name):
        wait_for(lambda: is_filtered(lab.pid(name)), 30, "the filter")
        program = seccomp_filters.read(lab.pid(name))
        expect("glibc's fork", outcome(program, os.fork), DEADLY)
        expect("posix_spawn", outcome(program, os.posix_spawn, "/bin/true", ["true"], {}), DEADLY)
        expect("clone", outcome(program, call, "clone", signal.SIGCHLD), DEADLY)
        for forbidden in ["fork", "vfork", "execve", "execveat", "process_vm_readv"] + ["ptrace"] * (not SANITIZED):
            expect(forbidden, outcome(program, call, forbidden), DEADLY)
        for absent in "clone3", "openat2":
            expect(absent, outcome(program, call, absent), "ENOSYS")
        expect("fork by the x32 ABI", outcome(program, seccomp_filters.LIBC.syscall, 1 << 30 | seccomp_filters.number("fork")),
               "SIGSYS")
        expect("a thread", outcome(program, lambda: threading.Thread().start()), "allowed")
        expect("bpf", outcome(program, call, "bpf"), "EINVAL" if name == "dataplane" else "EPERM")
        expect("rmdir as on arm64", outcome(program, call, "unlinkat", 0, bytes(FILE), AT_REMOVEDIR),
               "ENOTDIR" if name in ("dataplane", "services") else "EPERM")
        for action, daemons in RIGHTS:
            expect(action, outcome(program, *action), "allowed" if name in daemons.split() else "EPERM")

lab.run_checks()
