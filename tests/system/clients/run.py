# SPDX-License-Identifier: BSD-3-Clause
"""A person's program in the background, and what it says."""
import itertools
import json
import os
import pathlib
import pty
import re
import select
import signal
import subprocess
import threading

import lab

HOSTS = {}  # the namespace of each person; None: the test's own
IDENTITIES = {}  # paths, for people whose identity is not WHO.id
BUILDS = {}  # folders, for people who run another relaycall
RUNS, COUNT = [], itertools.count()
END = {"event": "end of output"}
HEADER = re.search(r"enum br_event_type \{(.*?)\};", (lab.ROOT / "endpoint/client.h").read_text(), re.S)[1]
TYPES = dict(enumerate(re.findall(r"^\tBR_(\w+)", HEADER, re.M), 1))


def command(who, *arguments):
    return [f"{BUILDS.get(who) or lab.LAB_BIN}/relaycall", "--identity", IDENTITIES.get(who) or f"{lab.LAB_DIR}/{who}.id",
            *arguments]


def close_all():
    while RUNS:
        RUNS.pop().close()


def on(path, now):
    """Tells whether `now` of a path event means that path. After a pause of the machine, copies take the relay, too."""
    used = now.split(" and ")
    return path in used and (path == "direct" or "direct" not in used)


class Run:
    """relaycall. as_json: its output fills `events`. terminal: it runs in one. how: for subprocess.Popen."""

    def __init__(self, who, *arguments, as_json=False, terminal=False, ends_by_kill=False, program=None, **how):
        self.log = pathlib.Path(lab.LAB_DIR if HOSTS[who] else IDENTITIES[who].parent, f"said-{next(COUNT)}")
        self.stats, self.ends_by_kill = f"{self.log}.json", ends_by_kill
        self.events, self.output, self.changed = [], [], threading.Condition()
        self.screen, self.terminal = pty.openpty() if terminal else (None, None)
        relaycall, *words = map(str, command(who, *arguments))
        if as_json:
            words = ["-j", *words, *["--stats", self.stats] * (arguments[0] in ("call", "answer"))]
            how.update(stdout=subprocess.PIPE, text=True)
        enter = ["ip", "netns", "exec", f"{lab.LAB_NAME}-{HOSTS[who]}"] if HOSTS[who] else []
        with open(self.log, "wb") as log:
            usual = {"stdin": self.terminal or subprocess.DEVNULL, "stdout": self.terminal or log, "stderr": self.terminal or log}
            self.process = subprocess.Popen([*enter, program or relaycall, *words], **usual | how)
        self.reader = threading.Thread(target=self.read, daemon=True) if as_json else None
        if as_json:
            self.reader.start()
        RUNS.append(self)

    def read(self):
        with self.process.stdout as lines:
            for line in itertools.chain(lines, [""]):
                with self.changed:
                    self.output.append(line)
                    self.events.append(json.loads(line) if line else END)
                    self.changed.notify_all()

    def errors(self):
        """Returns all that it has said outside `events`."""
        while self.screen and select.select([self.screen], [], [], 0)[0]:
            with open(self.log, "ab") as log:
                log.write(os.read(self.screen, 65536))
        return self.log.read_bytes().decode(errors="replace")

    def said(self):
        return "".join(self.output) + self.errors()

    def says(self, words, times=1, seconds=15):
        lab.wait_for(lambda: self.said().count(words) >= times, seconds, lambda: f'"{words}" {times} times in: {self.said()}')
        return self

    def until(self, done, seconds):
        """Returns true if done(events) comes true in that time, or the output ends."""
        with self.changed:
            return self.changed.wait_for(lambda: done(self.events) or self.events[-1:] == [END], max(seconds, 0))

    def all(self, name=None):
        return [event for event in list(self.events) if (event.get("event") == name if name else event is not END)]

    def got(self, name, count=1, seconds=15):
        """Returns the events of that name, once there are so many."""
        self.until(lambda _: len(self.all(name)) >= count, lab.patient(seconds))
        assert len(self.all(name)) >= count, f"no {name} number {count}, only {self.events[-8:]}; {self.errors()}"
        return self.all(name)

    def event(self, name, number=1, seconds=15):
        return self.got(name, number, seconds)[number - 1]

    def last(self, name):
        """Returns the newest event of that name, or {}."""
        return next((event for event in reversed(list(self.events)) if event.get("event") == name), {})

    def is_on(self, path):
        """Tells whether it sends its voice on that path now. See `on`."""
        return on(path, self.last("path").get("now", ""))

    def hears(self, frames):
        """Waits until so many more frames of voice have come."""
        before = self.event("status", 1 + len(self.all("status")))["received"]
        lab.wait_for(lambda: self.last("status")["received"] >= before + frames, 15,
                     lambda: f"{frames} frames of voice: {self.events[-3:]}")

    def records(self):
        return [json.loads(line) for line in pathlib.Path(self.stats).read_text().splitlines()]

    def record(self):
        return self.records()[0]

    def types(self, text):
        os.write(self.screen, text.encode())

    def say(self, *lines):
        print(*lines, sep="\n", file=self.process.stdin, flush=True)

    def interrupt(self):
        self.process.send_signal(signal.SIGINT)
        return self

    def wait(self, seconds):
        """Returns the exit code, or a sentence if the program still runs."""
        if self.screen:  # a full terminal would block the program
            lab.wait_for(lambda: (self.said(), self.process.poll())[1] is not None, seconds, self.said)
        try:
            self.process.wait(lab.patient(seconds))
        except subprocess.TimeoutExpired:
            return f"none within {lab.patient(seconds)} s; it said {self.events[-3:]} {self.errors()}"
        lab.report_crash(self.process)
        if self.reader:
            self.reader.join(5)
        return self.process.returncode

    def ends(self, code, words="", seconds=30):
        assert self.wait(seconds) == code and words in self.said(), f"exit {self.process.returncode}: {self.said()}"
        return self.said()

    def close(self):
        try:
            if not self.ends_by_kill:
                self.interrupt().process.wait(10)
        except subprocess.TimeoutExpired:
            pass
        self.process.kill()
        self.wait(60)
        for descriptor in filter(None, (self.screen, self.terminal)):
            os.close(descriptor)
        self.screen = self.terminal = None


class Application(Run):
    """An open client of client.h: tests/interop/application.c. Its events go by their type, without BR_."""

    def __init__(self, who, *commands, build="build/asan", **how):
        super().__init__(who, "run", as_json=True, stdin=subprocess.PIPE, program=lab.ROOT / build / "tests/application", **how)
        if commands:
            self.say(*commands)

    def all(self, name=None):
        return [event for event in list(self.events) if TYPES.get(event.get("type"), event.get("event")) == name]

    def run(self, *commands, seconds=15):
        """Runs operations, which have to succeed."""
        before = len(self.all("DONE"))
        self.say(*commands)
        ended = self.got("DONE", before + len(commands), seconds)[before:]
        assert not any(done["code"] for done in ended), self.events[-5:]

    def quit(self, *_):
        self.process.stdin.close()
        lab.expect("exit and stderr", (self.wait(30), self.errors()), (0, ""))

    def __enter__(self):
        self.say("set timeout 60")
        return self

    __exit__ = quit
