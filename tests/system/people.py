# SPDX-License-Identifier: BSD-3-Clause
"""relaycall as people run it, on hosts of pairs.py: with names for each other, plain text, and terminals."""
import itertools
import os
import pathlib
import pty
import select
import signal
import subprocess

import lab
import pairs

QUIET = "--in", "tone", "--out", "none"
HOSTS, CARDS, RUNS = {}, {}, []
IDENTITIES = {}  # paths, for people whose identity is not WHO.id
COUNT = itertools.count()


def place(name):
    return pathlib.Path(lab.LAB_DIR, name)


def folder(name):
    place(name).mkdir()
    return place(name)


def file(name, size):
    place(name).write_bytes(os.urandom(size))
    return place(name)


def command(who, *arguments):
    return [lab.LAB_BIN + "/relaycall", "--identity", IDENTITIES.get(who, place(who + ".id")), *arguments]


class Run:
    """relaycall in the background. terminal: its input and output are one; else what it says goes into a file."""

    def __init__(self, who, *arguments, terminal=False, **how):
        self.log, self.screen, self.terminal = place(f"said-{next(COUNT)}"), None, None
        with open(self.log, "ab") as log:
            if terminal:
                self.screen, self.terminal = pty.openpty()
            usual = {"stdin": self.terminal or subprocess.DEVNULL, "stdout": self.terminal or log, "stderr": self.terminal or log}
            self.process = pairs.host(HOSTS[who]).popen(*command(who, *arguments), **{**usual, **how})
        RUNS.append(self)

    def said(self):
        while self.screen and select.select([self.screen], [], [], 0)[0]:
            with open(self.log, "ab") as log:
                log.write(os.read(self.screen, 65536))
        return self.log.read_bytes().decode(errors="replace")

    def says(self, words, times=1, seconds=15):
        lab.wait_for(lambda: self.said().count(words) >= times, seconds, lambda: f'"{words}" {times} times in: {self.said()}')
        return self

    def types(self, text):
        os.write(self.screen, text.encode())

    def ends(self, code, words="", seconds=30):
        lab.wait_for(lambda: (self.said(), self.process.poll())[1] is not None, seconds, lambda: f"the end of: {self.said()}")
        assert self.process.returncode == code and words in self.said(), f"exit {self.process.returncode}: {self.said()}"
        return self.said()

    def interrupt(self):
        self.process.send_signal(signal.SIGINT)
        return self

    def close(self):
        if self.process.poll() is None:
            self.interrupt()
            try:
                self.process.wait(10)
            except subprocess.TimeoutExpired:
                self.process.kill()
        self.process.wait()
        lab.report_crash(self.process)
        for descriptor in filter(None, (self.screen, self.terminal)):
            os.close(descriptor)
        self.screen = self.terminal = None


def close_all():
    while RUNS:
        RUNS.pop().close()


def meet(*id_options, **hosts):
    """Gives each an identity at the first relay, and the others' cards. hosts: where each one lives."""
    HOSTS.update(hosts)
    for who in hosts:
        CARDS[who] = Run(who, "id", "--relay", pairs.relay().address4, *id_options).ends(0).split("blindrelay:")[1].split()[0]
    for who in hosts:
        for other in set(hosts) - {who}:
            Run(who, "contacts", "add", other, "blindrelay:" + CARDS[other]).ends(0)
    if close_all not in lab.AFTER_CHECK:
        lab.AFTER_CHECK.append(close_all)


def waits(who, verb, *arguments, relays=1, **how):
    """Returns a `listen` or an `answer` once it can be reached."""
    return Run(who, verb, *arguments, **how).says("registered at", relays)
