# SPDX-License-Identifier: BSD-3-Clause
"""People who call each other with relaycall in a lab: their cards, their processes, their files of sound.

alice and carol are in the client namespace, bob in the peer namespace; begin() makes them.
"""
import functools
import os
import subprocess
import wave

from fixtures import clients
import compare_speech
import lab
import numpy
from fixtures.clients.run import BUILDS, HOSTS as PLACES, RUNS, close_all, on  # noqa: F401

PLACES.update({"alice": "client", "bob": "peer", "carol": "client", "nowhere": "client", **PLACES})
CARDS = {}
Run = functools.partial(clients.Run, as_json=True, ends_by_kill=True)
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
    close_all()


def answer(who, *arguments, ask=False):
    """Returns when `who` can be called. These people are no contacts, so their direct paths need an option."""
    direct = [] if who in BUILDS else ["--direct-strangers"]  # releases up to 0.5 lack it
    run = Run(who, "answer", "--ask" if ask else "--auto", *direct, *arguments,
              stdin=subprocess.PIPE if ask else subprocess.DEVNULL)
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
