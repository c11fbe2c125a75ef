# SPDX-License-Identifier: BSD-3-Clause
"""People in a room. Each hums a pitch of its own, so that a recording tells who is in it."""
import subprocess
import time
import wave

import calls
import lab
import numpy
from clients.run import COUNT
from peer_program import Program

RATE, PIECE = 48000, 4800
PITCHES = {}


def done(who, *words, code=0):
    run = calls.Run(who, *words)
    ended = run.wait(30)
    lab.expect(f"exit of {words[:2]}: {run.errors()}", ended, code)
    return run


def join(who, room, *options, said=None):
    if said is None:
        said = calls.path(f"{who}-hum.wav")
        pitch = PITCHES.setdefault(who, 430 + 110 * len(PITCHES))
        second = (4000 * numpy.sin(2 * numpy.pi * pitch * numpy.arange(RATE) / RATE)).astype("<i2").tobytes()
        with wave.open(said, "w") as out:
            out.setparams((1, 2, RATE, 0, "NONE", ""))
            out.writeframes(second * 240)
    recording = calls.path(f"{who}-{next(COUNT)}.wav")
    run = calls.Run(who, "room", "join", room, "--in", said, "--out", recording, *options, stdin=subprocess.PIPE)
    run.recording = recording
    run.event("entered", seconds=40)
    return run


def members(run):
    return {member["name"]: member for member in run.last("status").get("members", [])}


def together(runs, seconds=40):
    lab.wait_for(lambda: all(len(members(run)) == len(runs) - 1 for run in runs), seconds,
                 lambda: f"all members: {[(list(members(run)), run.errors()) for run in runs]}")


def meet_again(runs, seconds=60):
    """Waits until each lists all others and gets new frames. Members may leave and return meanwhile."""
    def hears_all(run, begin):
        counts = [{one["name"]: one["received"] for one in status["members"]} for status in run.all("status")[begin:][-2:]]
        return [len(one) for one in counts] == [len(runs) - 1] * 2 and counts[0] != counts[1]

    begins = [len(run.all("status")) for run in runs]
    lab.wait_for(lambda: all(map(hears_all, runs, begins)), seconds,
                 lambda: f"one meeting: {[(list(members(run)), run.errors()) for run in runs]}")


def hear(runs, frames=75):
    """Waits until each has got so many more frames of each other one."""
    before = [{name: member["received"] for name, member in members(run).items()} for run in runs]
    lab.wait_for(lambda: all(members(run)[name]["received"] >= count + frames
                             for run, counts in zip(runs, before) for name, count in counts.items()), 40,
                 lambda: f"frames of all: {[run.last('status') for run in runs]}")


def take_turns(runs):
    """Lets each hum alone, because a link that a busy machine has narrowed carries only the loudest."""
    def speaking(run):
        return [member["received"] for member in members(run).values() if member["speaks"]]

    for speaker in runs:
        listeners = [run for run in runs if run is not speaker]
        for run in runs:
            run.say("mute")
        lab.wait_for(lambda: not any(map(speaking, runs)), 20, "silence")
        speaker.say("unmute")
        lab.wait_for(lambda: all(map(speaking, listeners)), 20, "the speaker")
        begun = [sum(speaking(run)) for run in listeners]
        lab.wait_for(lambda: all(sum(speaking(run)) >= at + 75 for run, at in zip(listeners, begun)), 20, "its frames")


def remove_eavesdropper(runs, card, where, relay):
    """Lets the owner, runs[0], admit and remove room_peer. Returns how many ms later it has opened its last frame."""
    def all_seats(field, least):
        seats = spy.ask("count", "counts")["seats"]
        return seats if len(seats) == len(runs) and all(seat[field] >= least for seat in seats) else None

    spy, owner = Program("room_peer", where), runs[0]
    spy.wish("join", card=card, relay=[relay, 3478])
    name = owner.event("asks")["name"]
    owner.say("y")
    lab.wait_for(lambda: all_seats("opened", 10), 60, "frames that it opens")
    removed_at = time.monotonic()
    owner.say(f"remove {name}")
    seats = lab.wait_for(lambda: all_seats("closed", 25), 20, lambda: f"closed frames: {spy.ask('count', 'counts')}")
    spy.close()
    return round(max(seat["opened_ms"] for seat in seats) - 1000 * removed_at)


def leave(*runs):
    for run in runs:
        run.say("leave")
    for run in runs:
        lab.expect(f"exit: {run.errors()}", run.wait(15), 0)


def heard(run, seconds=0.5):
    """Returns whose pitch the recording holds for at least so long."""
    samples = calls.sound(run.recording)[0]
    pieces = samples[:len(samples) // PIECE * PIECE].reshape(-1, PIECE) * numpy.hanning(PIECE)
    amplitudes = abs(numpy.fft.rfft(pieces)) * 4 / PIECE
    return sorted(who for who, pitch in PITCHES.items() if (amplitudes[:, pitch // 10] > 1500).sum() >= seconds * 10)
