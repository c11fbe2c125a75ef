#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""The shell of `make lab`: a script from standard input, a terminal with Ctrl-C, and networks that are none.

    scripts/lab shell: [client == relay -- peer]     DELAY=10 scripts/lab shell: [a == core == b, relay]
"""
import os
import pty
import signal
import subprocess
import sys

import lab
from lab import expect

if lab.coturn():
    lab.skip("the shell is the same around turnserver")
SHELL = [str(lab.ROOT / "scripts/lab"), "shell"]


def left_by(pid):
    return [name for name in os.listdir("/run/netns") if name.startswith(f"brlab{pid}-")]


def script(text, **knobs):
    """Its exit code, and all that was printed."""
    with subprocess.Popen(SHELL, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          env={**os.environ, **knobs}) as process:
        output, _ = process.communicate(text, timeout=100)
    print(output)
    expect("namespaces left", left_by(process.pid), [])
    return process.returncode, output


def terminal(answers):
    """Types each answer when its words are shown. Returns the exit code, and the answers that were not asked for."""
    child, screen = pty.fork()
    if child == 0:
        signal.signal(signal.SIGINT, signal.SIG_DFL)  # a shell ignores it in what runs in the background
        os.execv(SHELL[0], SHELL)
    signal.alarm(100)  # ends this and the terminal, and the lab ends with the sleep
    shown, seen = b"", 0
    while True:
        try:
            shown += os.read(screen, 65536)
        except OSError:  # the terminal is gone with its last process
            break
        while answers and (found := shown.find(answers[0][0], seen)) >= 0:
            seen = found + len(answers[0][0])
            os.write(screen, answers.pop(0)[1])
    signal.alarm(0)
    code = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
    sys.stdout.write(shown.decode(errors="replace"))
    expect("namespaces left", left_by(child), [])
    return code, answers


code, said = script("relayctl status\nexit 3\n")
expect("exit code of the script", code, 3)
expect("relayctl reaches the relay", "state serving" in " ".join(said.split()), True)
expect("a word about a terminal, or logs", "job control" in said or "----" in said, False)

code, said = script("a ping -c 1 -W 5 11.0.9.1\n", DELAY="10", RELAYS="2")
expect("exit code with a second relay", code, 0)

# One command, so that it is in the foreground when it says the word. That is in two pieces, as what is typed is shown, too.
code, waiting = terminal([(b"(lab)", b"sh -c 'echo be\"\"gun; exec sleep 120'\n"), (b"begun", b"\x03"), (b"(lab)", b"exit\n")])
expect("what was not asked for", waiting, [])
expect("exit code of the terminal", code, 0)

code, said = script("", A="nosuch")
expect("exit code with an unknown network", code, 1)
expect("what to do about it", "nosuch: expected one of" in said and "make lab A=help" in said, True)
