# SPDX-License-Identifier: BSD-3-Clause
"""People who call each other with relaycall in a lab: their cards, their processes, their files of sound.

alice and carol are in the client namespace, bob in the peer namespace; begin() makes them.
"""
import json
import os
import pathlib
import signal
import subprocess
import threading
import wave

import compare_speech
import lab
import numpy

PLACES = {"alice": "client", "bob": "peer", "carol": "client", "nowhere": "client"}
CARDS = {}
BUILDS = {}  # who runs the relaycall of another folder
RUNS = []
RELAY_AFTER = 795  # ms: 800, less the rounding of two clocks


def path(name):
    return os.path.join(lab.LAB_DIR, name)


def begin():
    """Identities, and a router on the host of the relay."""
    if lab.coturn():
        lab.skip("turnserver knows nothing of the native protocol")
    route(True)
    key = lab.status()["registration"]["relay_key"]
    for who in PLACES:
        relay = [lab.RELAY4 + ":3999"] if who == "nowhere" else [lab.RELAY4, "--relay", lab.RELAY6]
        # With the key of our own relay, a card leads there whatever its address is.
        made = Run(who, "id", "--relay", *relay, "--relay-key", "B" * 42 + "A" if who == "nowhere" else key)
        lab.expect("exit of id", made.wait(10), 0)
        CARDS[who] = made.events[0]["contact"]
    lab.AFTER_CHECK.append(end)


def route(open_):
    """Whether packets get from host to host without the relay."""
    lab.run_in("relay", "sysctl", "-qw", f"net.ipv4.ip_forward={int(open_)}", f"net.ipv6.conf.all.forwarding={int(open_)}")


def end():
    route(True)
    while RUNS:
        RUNS.pop().close()


def on(path, now):
    """Tells whether `now` of a path event means that path. After a pause of the machine, copies take the relay, too."""
    used = now.split(" and ")
    return path in used and (path == "direct" or "direct" not in used)


class Run:
    """relaycall -j of somebody; what it says is gathered while it runs."""

    count = 0

    def __init__(self, who, verb, *arguments, stdin=subprocess.DEVNULL, program=None):
        Run.count += 1
        self.stats = path(f"{who}-{Run.count}.json")
        self.events, self.said = [], threading.Condition()
        self.error_file = open(path(f"{who}-{Run.count}.err"), "w+")
        extra = ["--stats", self.stats] if verb in ("call", "answer") else []
        self.process = subprocess.Popen(
            ["ip", "netns", "exec", f"{lab.LAB_NAME}-{PLACES[who]}", program or BUILDS.get(who, lab.LAB_BIN) + "/relaycall", "-j",
             "--identity", path(who + ".id"), verb, *map(str, arguments), *extra],
            stdin=stdin, stdout=subprocess.PIPE, stderr=self.error_file, text=True)
        self.reader = threading.Thread(target=self.read, daemon=True)
        self.reader.start()
        RUNS.append(self)

    def read(self):
        for line in self.process.stdout:
            with self.said:
                self.events.append(json.loads(line))
                self.said.notify_all()
        with self.said:
            self.events.append({"event": "end of output"})
            self.said.notify_all()

    def event(self, name, number=1, seconds=15):
        """The number-th event of that name."""
        seconds = lab.patient(seconds)

        def found():
            return [e for e in self.events if e.get("event") == name][number - 1:number]
        with self.said:
            self.said.wait_for(lambda: found() or self.events[-1:] == [{"event": "end of output"}], seconds)
            if not found() and self.events[-1:] == [{"event": "end of output"}]:
                raise AssertionError(f"relaycall ended before {name} number {number}: {self.events[-8:]}; {self.errors()}")
            if not found():
                raise AssertionError(f"no {name} number {number} within {seconds} s, only {self.events[-8:]}; {self.errors()}")
            return found()[0]

    def until(self, done, seconds):
        """Whether done(events) came true in that time."""
        with self.said:
            return self.said.wait_for(lambda: done(self.events) or self.events[-1:] == [{"event": "end of output"}],
                                      max(seconds, 0))

    def last(self, name):
        """Returns the newest event of that name, or {}."""
        return next((event for event in reversed(list(self.events)) if event.get("event") == name), {})

    def is_on(self, path):
        """Tells whether it sends its voice on that path now. See `on`."""
        return on(path, self.last("path").get("now", ""))

    def hears(self, frames):
        """Waits until so many more frames of voice have come."""
        before = self.event("status", 1 + sum(event.get("event") == "status" for event in list(self.events)))["received"]
        lab.wait_for(lambda: self.last("status")["received"] >= before + frames, 15,
                     lambda: f"{frames} frames of voice: {self.events[-3:]}")

    def wait(self, seconds):
        seconds = lab.patient(seconds)
        try:
            code = self.process.wait(seconds)
            lab.report_crash(self.process)
            self.reader.join(5)  # what it said at the end is there, too
            return code
        except subprocess.TimeoutExpired:
            return f"none within {seconds} s; it said {self.events[-3:]} {self.errors()}"

    def interrupt(self):
        self.process.send_signal(signal.SIGINT)

    def say(self, line):
        self.process.stdin.write(line + "\n")
        self.process.stdin.flush()

    def errors(self):
        return pathlib.Path(self.error_file.name).read_text()

    def records(self):
        return [json.loads(line) for line in pathlib.Path(self.stats).read_text().splitlines()]

    def record(self):
        return self.records()[0]

    def close(self):
        if self.process.poll() is None:
            self.process.kill()
        self.process.wait()
        lab.report_crash(self.process)
        self.reader.join()
        for stream in (self.process.stdin, self.process.stdout, self.error_file):
            if stream:
                stream.close()


def answer(who, *arguments, ask=False):
    """Returns when `who` can be called."""
    run = Run(who, "answer", "--ask" if ask else "--auto", *arguments, stdin=subprocess.PIPE if ask else subprocess.DEVNULL)
    run.event("registered")
    return run


def call(who, whom, *arguments):
    return Run(who, "call", CARDS[whom], *arguments)


def direct_first(record):
    """Asserts that the call began on a direct path, or on the relay only after its time: a slow machine finds none so soon."""
    first = record["changes"][0]
    assert first["now"] == ["direct"] or first["at"] - record["ms"]["answered"] >= RELAY_AFTER, record["changes"]


# ---- sound ----

def speech(name, line):
    """A file in which somebody says the line."""
    file = path(name + "-in.wav")
    subprocess.run(["espeak-ng", "-v", "en", "-w", file, line], check=True, stdin=subprocess.DEVNULL)
    return file


def sound(file):
    """(samples, rate)."""
    with wave.open(file) as read:
        rate, frames = read.getframerate(), read.readframes(read.getnframes())
    return numpy.frombuffer(frames, dtype="<i2").astype(float), rate


def seconds(file):
    samples, rate = sound(file)
    return len(samples) / rate


def loudness(file):
    """Of each 10 ms, as a root."""
    samples, rate = sound(file)
    step = rate // 100
    return numpy.sqrt((samples[:len(samples) // step * step].reshape(-1, step) ** 2).mean(axis=1))


def likeness(a, b, offset):
    """How alike a's and b's loudness go, piece by piece, b being that much later; the jitter buffer may have
    stretched or shortened pauses, so each piece of half a second is looked for within 100 ms."""
    found = []
    for at in range(0, len(a) - 50, 50):
        piece, best = a[at:at + 50], -1.0
        if piece.std() < 50:  # a pause
            continue
        for start in range(max(at + offset - 10, 0), at + offset + 11):
            other = b[start:start + 50]
            if len(other) == 50 and other.std() > 0:
                best = max(best, numpy.corrcoef(piece, other)[0, 1])
        found.append(best)
    return sum(found) / len(found)


def same_sound(said, heard, part=False):
    """Asserts that the speech that was heard is the one that was said, whatever pauses it has; part: as far as it was heard.
    Prints how far its loudness is from keeping time with it."""
    found = compare_speech.compare_files(said, heard)
    assert found["same"], f"{heard} is not {said}: {found}"
    assert part or found["ends_s"] - found["begins_s"] > seconds(said) / 2, f"{heard} is only a part of {said}: {found}"
    a, b = loudness(said), loudness(heard)
    if part:
        a = a[:max(len(b) - 200, 100)]
    best = max(likeness(a, b, offset) for offset in range(0, 200, 5))
    lab.timed("call-unlike", round(1 - float(best), 3), 0.1, "of 1")
