#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# needs: build/tests/sound-device
# quiet
"""A call's sound on real devices of PulseAudio: headsets whose sound is heard 200 ms later, and cards that take or deliver
up to 43 ms at once. The tone must arrive at its pitch.

    sound-device -- ALSA -- PulseAudio -- pipe -- a clock in this test that takes, or gives, so many samples at once

All run at the same time. Gaps are printed for `make bench B=real-time`; test_audio_device allows none on a virtual clock."""
# limit: 200
import concurrent.futures
import contextlib
import os
import pathlib
import subprocess

import lab
import numpy
from fixtures.sound_server import RATE, SoundServer

SECONDS = 12
TONE_HZ = 440
PROGRAM = pathlib.Path(__file__).resolve().parents[3] / "build/tests/sound-device"
PLAYED = [(22, 256), (43, 512), (43, 1024), (213, 256), (213, 2048)]  # latency in ms, samples at once
RECORDED = [256, 1024, 2048]


def gaps(samples):
    """Milliseconds of each silence within a tone, in steps of 5."""
    window = RATE // 200
    count = len(samples) // window
    power = numpy.sqrt((samples[:count * window].reshape(count, window) ** 2).mean(axis=1))
    loud = numpy.flatnonzero(power > 1000)
    missing = [int(step - 1) * 5 for step in numpy.diff(loud) if step > 1]
    return missing if len(loud) * 5 > SECONDS * 950 else missing + [SECONDS * 1000 - len(loud) * 5]


def run(server, *words):
    done = subprocess.run([PROGRAM, *words], env=server.environment, capture_output=True, text=True, timeout=60, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def played(latency_ms, at_once):
    with SoundServer(latency_ms) as server:
        _, samples = server.play(lambda: run(server, "play", "pulse", str(SECONDS)), at_once)
        return samples


def recorded(at_once):
    with SoundServer() as server:
        path = server.folder / "recorded.wav"
        server.record(lambda: run(server, "record", "pulse", str(SECONDS), str(path)), at_once)
        data = path.read_bytes()[44:]
        return numpy.frombuffer(data[:len(data) // 2 * 2], "<i2").astype(float)


def tone_seconds(samples):
    """Returns for how long the tone is there: the pieces of 50 ms that are loud, and loudest at its pitch."""
    size = RATE // 20
    pieces = samples[:len(samples) // size * size].reshape(-1, size)
    pitch = numpy.abs(numpy.fft.rfft(pieces)).argmax(axis=1) * 20
    return ((pitch == TONE_HZ) & (pieces.std(axis=1) > 1000)).sum() / 20


def main():
    os.nice(-10)  # as sound servers have it
    with contextlib.suppress(OSError):  # which counts within a session only, if the kernel groups processes by it
        pathlib.Path("/proc/self/autogroup").write_text("-10", "utf-8")
    jobs = [("played", played, *what) for what in PLAYED] + [("recorded", recorded, what) for what in RECORDED]
    with concurrent.futures.ThreadPoolExecutor(len(jobs)) as pool:
        results = list(pool.map(lambda job: job[1](*job[2:]), jobs))
    for (name, _, *arguments), samples in zip(jobs, results):
        case, seconds = f"{name} {arguments}", tone_seconds(samples)
        print(f"{case}: the tone for {seconds} s, gaps of {gaps(samples)} ms")
        assert seconds > SECONDS / 4, f"{case}: the tone is there for {seconds} of {SECONDS} s"
        lab.timed("sound-gaps", sum(gaps(samples)), 20, case=case)


if __name__ == "__main__":
    main()
