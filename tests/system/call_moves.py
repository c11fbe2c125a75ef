# SPDX-License-Identifier: BSD-3-Clause
"""Calls in whose middle the network changes: who calls whom behind what, what happens to them, and how long they hear nothing.
test_call_moves.py has the cases.

Both ends say the same text (espeak-ng) with relaycall call and answer, fifty frames a second; what each hears is written
down. The gap is measured twice: by the receiver's frames (the longest time between two that were played as they were
received), and in the sound (compare_speech.py).
"""
import concurrent.futures
import contextlib
import dataclasses
import json
import multiprocessing
import os
import pathlib
import subprocess
import time
import wave

import calls
import compare_speech
import lab
import pairs

TEXT = ("it is easy to tell the depth of a well these days a chicken leg is a rare dish rice is often served in round "
        "bowls the juice of lemons makes fine punch sunday is the best part of the week add the sum to the product of these "
        "three a gray mare walked before the colt read just what the meter says the boss ran the show with a watchful eye")
FRAMES_AFTER = 25  # that each end must hear after what happens
AT_ONCE = 3
CARDS = {}
# Forked by enter(), before there are threads.
LISTENERS = concurrent.futures.ProcessPoolExecutor(2, multiprocessing.get_context("fork"))


@dataclasses.dataclass
class Move:
    """What happens to one call. The hosts are called by the letter, caller with 1 and callee with 2 behind it."""
    letter: str
    title: str
    networks: tuple
    path: str  # that the call is on before: "direct" or "relay"
    happens: object  # called with both hosts
    bound: object  # ms of silence, of the delay of a wire
    lost: int | None = None  # frames at most in each direction; None: as many as the gap has
    planned: bool = False  # a switch to something better is waited for
    after: str = ""  # the path at the end, if not the same; "any"
    card: str = "first"  # the relays on it: of CARDS
    prepare: object = None  # called with both hosts before the call
    settled: object = None  # when the call is on its path
    undo: object = None  # and after it, however it went
    delay: float = 0
    failure: str = "it was not made"
    took: float = 0  # seconds from what happened to the planned switch
    ends: tuple = ()  # of the caller and of the callee: what each has heard

    @property
    def name(self):
        return f"{self.title}, {self.delay:g} ms"

    @property
    def hosts(self):
        return [pairs.host(self.letter + end) for end in "12"]

    @property
    def people(self):
        return [f"{self.letter}{end}at{self.delay:g}" for end in "12"]


@dataclasses.dataclass
class End:
    """What one of both has heard."""
    lost: int
    late: int
    gap: int
    received: int
    changes: list
    name: str
    listening: concurrent.futures.Future | None = None
    sound: dict | None = None


# ---- the lab ----

def enter(moves, **knobs):
    networks = (f"{move.letter}1={move.networks[0]} {move.letter}2={move.networks[1]}" for move in moves)
    pairs.enter(" ".join(networks), relays=2, **knobs)
    if lab.coturn():
        lab.skip("turnserver knows nothing of the native protocol")
    relays = []
    for number in 1, 2:
        relay = pairs.relay(number)
        relays.append((relay.address4, json.loads(relay.ctl("-j", "status").stdout)["registration"]["relay_key"]))
    for name, one, other in ("first", 0, None), ("second", 1, None), ("second and first", 1, 0):
        CARDS[name] = ["--relay", relays[one][0], "--relay-key", relays[one][1]]
        if other is not None:
            CARDS[name] += ["--second-relay", relays[other][0], "--second-relay-key", relays[other][1]]
    subprocess.run(["espeak-ng", "-v", "en", "-s", "170", "-g", "0", "-w", calls.path("said.wav"), TEXT], check=True, timeout=60,
                   stdin=subprocess.DEVNULL)
    # Once for all comparisons: bringing it to their rate takes half the time of one.
    with wave.open(calls.path("compared.wav"), "wb") as out:
        out.setparams((1, 2, compare_speech.RATE, 0, "NONE", ""))
        out.writeframes((compare_speech.read_wav(calls.path("said.wav")) * 32767).round().astype("<i2").tobytes())
    LISTENERS.submit(os.getpid).result()


# ---- one call ----

class Call:
    def __init__(self, move):
        self.move, people = move, move.people
        for name, host in zip(people, move.hosts):
            calls.PLACES[name] = host.name
            made = calls.Run(name, "id", *CARDS[move.card])
            lab.expect("exit of id", made.wait(10), 0)
            made.close()
            calls.CARDS[name] = made.events[0]["contact"]
        for name, other in zip(people, people[::-1]):
            book = pathlib.Path(calls.path(name + ".id.contacts"))
            book.touch(0o600)
            book.write_text(f"other = {calls.CARDS[other]}\n")
        said, heard = calls.path("said.wav"), [calls.path(name + ".wav") for name in people]
        self.answering = calls.Run(people[1], "answer", "--auto", "--once", "--direct-strangers", "--in", said, "--out", heard[1])
        for number in range(2 if "--second-relay" in CARDS[move.card] else 1):
            self.answering.event("registered", number + 1)
        self.calling = calls.Run(people[0], "call", "other", "--in", said, "--out", heard[0])
        self.both = self.calling, self.answering

    def paths(self):
        """The ones that both send voice on now, and for how many seconds they have."""
        found = []
        for run in self.both:
            assert run.process.poll() is None, f"it ended: {run.events[-3:]} {run.errors()}"
            events = list(run.events)
            last = max((n for n, event in enumerate(events) if event.get("event") == "path"), default=-1)
            seconds = sum(event.get("event") == "status" for event in events[last + 1:])
            found.append((events[last]["now"] if last >= 0 else "none", seconds))
        return found

    def settle(self, path, seconds):
        """Until both are on that path, and have been for up to a second."""
        with self.told():
            lab.wait_for(lambda: all(since >= 1 and calls.on(path, now) for now, since in self.paths()), seconds,
                         f"{path} at both ends")

    def let_copies_end(self, seconds):
        """Waits, at most so long, until each end sends on one path. An end that does not know a long round trip yet sends copies
        for a second. `wait_for_better` would take their end for the switch."""
        until = time.monotonic() + seconds
        while time.monotonic() < until and any(" and " in now for now, _ in self.paths()):
            time.sleep(0.05)

    def wait_for_path(self, path, seconds):
        with self.told():
            lab.wait_for(lambda: all(calls.on(path, now) for now, _ in self.paths()), seconds, f"{path} at both ends")

    def wait_for_better(self, seconds):
        """Waits until both ends have switched. A pause of the machine may make the old path seem silent before that."""
        def switched(run, before):
            events = list(run.events)
            return (any(event.get("why") == "better" for event in events)
                    or any(event.get("why") == "silent" for event in events[before:]))
        seen = [len(run.events) for run in self.both]
        with self.told():
            lab.wait_for(lambda: self.paths() and all(map(switched, self.both, seen)), seconds, "a switch at both ends")

    @contextlib.contextmanager
    def told(self):
        """What the paths were, to whoever waits in vain."""
        try:
            yield
        except AssertionError as error:
            paths = [[event for event in run.events if event.get("event") == "path"] for run in self.both]
            raise AssertionError(f"{error}; {paths}") from error

    def hang_up(self):
        self.calling.interrupt()
        lab.expect("exit of call", self.calling.wait(10), 0)
        lab.expect("exit of answer", self.answering.wait(10), 0)

    def close(self):
        for run in self.both:
            run.close()

    def ends(self):
        for run, name in zip(self.both, self.move.people):
            record = run.record()
            voice = record["voice"]
            lab.expect("rejected", record["rejected"], 0)
            yield End(voice["lost"], voice["late"], voice["longest_gap_ms"], voice["received"],
                      [f"{change['why']} ({' and '.join(change['now'])})" for change in record["changes"]], name)


def begin(move):
    """A call that has been on its path for some time."""
    call = Call(move)
    try:
        call.settle(move.path, 20)
        if move.settled:
            move.settled(*move.hosts)
            call.calling.hears(FRAMES_AFTER)
        if move.planned:
            call.let_copies_end(2)
    except BaseException:
        call.close()
        raise
    return call


def go_on(move, call):
    since = time.monotonic()
    if move.planned:
        call.wait_for_better(25)
        move.took = time.monotonic() - since
    for run in call.both:
        run.hears(FRAMES_AFTER)
    if move.after != "any":
        call.wait_for_path(move.after or move.path, 10)
    call.hang_up()
    move.ends = tuple(call.ends())


@contextlib.contextmanager
def failing(*moves):
    """What goes wrong is theirs, and the others go on."""
    try:
        yield
    except Exception as error:
        for move in moves:
            move.failure = move.failure or f"{type(error).__name__}: {error}"


def run_group(moves, happens):
    """Calls to which one and the same thing happens, as soon as all of them go on."""
    begun = {}

    def start(move):
        with failing(move):
            if move.prepare:
                move.prepare(*move.hosts)
            begun[move.letter] = begin(move)

    def end(move):
        with failing(move):
            go_on(move, begun[move.letter])
    for move in moves:
        move.failure = ""
    with concurrent.futures.ThreadPoolExecutor(len(moves)) as pool:
        list(pool.map(start, moves))
        alive = [move for move in moves if not move.failure]
        with failing(*alive):
            if alive:
                happens(*moves[0].hosts)
        list(pool.map(end, alive))
    for call in begun.values():
        call.close()
    for move in moves:
        if move.undo:
            with failing(move):
                move.undo(*move.hosts)


def run(moves):
    """Each with what happens to it, several at a time."""
    with concurrent.futures.ThreadPoolExecutor(AT_ONCE) as pool:
        list(pool.map(lambda move: run_group([move], move.happens), moves))


# ---- what was heard ----

def compared(name):
    """What compare_speech.py says of what was said and what `name` has heard."""
    try:
        return compare_speech.compare_files(calls.path("compared.wav"), calls.path(name + ".wav"))
    except compare_speech.Unreadable as error:
        return {"same": False, "why": str(error), "longest_gap_ms": 0, "snr_db": None}


def listen(moves):
    """To what all of them have heard: that computes much, so it begins when no call is measured any more."""
    for move in moves:
        for end in move.ends:
            end.listening = LISTENERS.submit(compared, end.name)


def judge(move):
    """Sets its failure if an end has lost frames, and prints gaps and sound. Call it after `listen`."""
    if move.failure:
        return
    wrong, bound = [], move.bound(move.delay)
    for name, end in zip(("the caller", "the callee"), move.ends):
        end.sound = end.listening.result()
        if move.planned:
            planned = any(change.startswith("better") for change in end.changes)
            lab.timed("move-unplanned", int(not planned), 0, "calls", move.name)
        lab.timed("move-garbled", int(not end.sound["same"]), 0, "calls", move.name)
        if move.lost is not None and end.lost > move.lost:
            wrong.append(f"{name} has lost {end.lost} frames, expected at most {move.lost}: {end.changes}")
        lab.timed("move-gap", end.gap, bound, case=move.name)
        # A gap that ends in a hiss or a pause is taken for longer.
        lab.timed("move-gap-heard", end.sound["longest_gap_ms"], round(bound * 4 / 3 + 60), case=move.name)
    move.failure = "; ".join(wrong)


def told(move):
    """A line."""
    if move.failure:
        return f"  {move.name}: FAILED: {move.failure}"
    ends = "; ".join(f"{name} {end.gap} ms, in the sound {end.sound['longest_gap_ms']} ms, lost {end.lost}, late {end.late}, "
                     f"SNR {end.sound['snr_db']} dB: {', '.join(end.changes)}"
                     for name, end in zip(("caller", "callee"), move.ends))
    return f"  {move.name}{f', after {move.took:.1f} s' if move.planned else ''}: {ends}"
