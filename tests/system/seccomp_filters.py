# SPDX-License-Identifier: BSD-3-Clause
"""Copies the seccomp filter out of a running process, and makes system calls under it (x86-64)."""
import ctypes
import errno
import os
import resource
import signal
import struct

LIBC, SECCOMP = ctypes.CDLL(None, use_errno=True), ctypes.CDLL("libseccomp.so.2")
DETACH, SEIZE, INTERRUPT, GET_FILTER = 17, 0x4206, 0x4207, 0x420C  # of ptrace
PR_SET_SECCOMP, MODE_FILTER = 22, 2


def number(name):
    return SECCOMP.seccomp_syscall_resolve_name(name.encode())


def call(name, *arguments):
    """Makes a system call. Missing arguments are 0."""
    words = (number(name), *arguments, *[0] * 6)[:7]
    result = LIBC.syscall(*(ctypes.c_long(word) if isinstance(word, int) else word for word in words))
    if result < 0:
        raise OSError(ctypes.get_errno(), name)
    return result


def read(process):
    """Returns the instructions of the process's only filter."""
    program = ctypes.create_string_buffer(8 * 4096)
    call("ptrace", SEIZE, process)
    call("ptrace", INTERRUPT, process)
    os.waitpid(process, 0)
    try:
        count = call("ptrace", GET_FILTER, process, 0, program)
    finally:
        call("ptrace", DETACH, process)
    return program.raw[:8 * count]


def load(program):
    kept = ctypes.create_string_buffer(program)
    call("prctl", PR_SET_SECCOMP, MODE_FILTER, struct.pack("HP", len(program) // 8, ctypes.addressof(kept)))


def answering(name, error):
    """Returns a filter that skips one system call and reports this errno. With 0 it reports success."""
    load_number, jump_if_equal, give, with_errno, allow = 0x20, 0x15, 0x06, 0x50000, 0x7FFF0000
    return b"".join(struct.pack("HBBI", *one) for one in (
        (load_number, 0, 0, 0), (jump_if_equal, 0, 1, number(name)), (give, 0, 0, with_errno | error), (give, 0, 0, allow)))


def outcome(program, action, *arguments):
    """Runs the action in a child with the filter. Returns "allowed", or the name of an errno or a signal."""
    child = os.fork()
    if child == 0:
        code = errno.ENOTRECOVERABLE
        try:
            resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
            load(program)
            action(*arguments)
            code = 0
        except OSError as error:
            code = error.errno
        finally:
            os._exit(code)
    code = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
    return signal.Signals(-code).name if code < 0 else errno.errorcode.get(code, "allowed")
