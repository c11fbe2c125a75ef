# SPDX-License-Identifier: BSD-3-Clause
"""A network namespace for each test: it has a loopback interface, and no way to any other machine."""
import contextlib
import ctypes
import fcntl
import os
import pathlib
import socket
import struct
import subprocess

LIBC = ctypes.CDLL(None, use_errno=True)
CLONE_NEWUSER, CLONE_NEWNET = 0x10000000, 0x40000000
SIOCSIFFLAGS, IFF_UP = 0x8914, 1
isolated = False  # leave_the_machine() has succeeded


def checked(result):
    if result:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


def leave_the_machine():
    """Takes this process off the machine's network, if the kernel permits it. Call it before there is a second thread.

    A process without the privilege gets it in a user namespace. It stays the user that it was."""
    global isolated
    isolated = LIBC.unshare(CLONE_NEWNET) == 0
    # AppArmor may permit a user namespace but nothing in it, and no process can leave one. So a child tries first.
    probe = "unshare", "--net", "--map-root-user", "unshare", "--net", "true"
    if isolated or subprocess.run(probe, capture_output=True, check=False).returncode != 0:
        return
    user, group = os.geteuid(), os.getegid()
    checked(LIBC.unshare(CLONE_NEWUSER | CLONE_NEWNET))
    for name, text in ("setgroups", "deny"), ("uid_map", f"{user} {user} 1"), ("gid_map", f"{group} {group} 1"):
        pathlib.Path("/proc/self", name).write_text(text)
    isolated = True


@contextlib.contextmanager
def fresh():
    """Gives a new namespace to the processes that this thread starts within the block."""
    if not isolated:
        yield
        return
    with open("/proc/thread-self/ns/net") as before:
        checked(LIBC.unshare(CLONE_NEWNET))
        try:
            with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as sock:
                fcntl.ioctl(sock, SIOCSIFFLAGS, struct.pack("16sH22x", b"lo", IFF_UP))
            yield
        finally:
            checked(LIBC.setns(before.fileno(), CLONE_NEWNET))
