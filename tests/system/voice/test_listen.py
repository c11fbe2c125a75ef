#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# computes
"""listen.py hears the same as the same, whenever it comes and however loud it is, and hears what is missing or dull."""
import pathlib
import subprocess
import sys
import tempfile

import numpy

from fixtures import listen

FAILED = []


def expect(what, value, low, high):
    print(f"{'ok  ' if low <= value <= high else 'FAIL'}  {what}: {value:.2f}")
    if not low <= value <= high:
        FAILED.append(what)


def dull(sound, rate, highest):
    """Without what is higher."""
    spectrum = numpy.fft.rfft(sound)
    spectrum[int(highest * len(sound) / rate):] = 0
    return numpy.fft.irfft(spectrum, len(sound))


with tempfile.NamedTemporaryFile(suffix=".wav") as file:
    subprocess.run(["espeak-ng", "-v", "en", "-w", file.name, "Somebody speaks a sentence that others hear."], check=True,
                   timeout=60, stdin=subprocess.DEVNULL)
    said, rate = listen.read(file.name)

expect("the same", listen.score(said, said, rate), 4.99, 5)
late = numpy.concatenate((numpy.zeros(rate // 5), 0.3 * said))
expect("the same, quieter and later", listen.score(said, late, rate), 4.9, 5)

few, many = said.copy(), said.copy()
for number, start in enumerate(range(0, len(said), rate // 50)):  # each 20 ms
    if number % 20 == 7:
        few[start:start + rate // 50] = 0
    if number % 4 == 1:
        many[start:start + rate // 50] = 0
few, many = listen.score(said, few, rate), listen.score(said, many, rate)
expect("one frame in 20 is missing", few, 2, 4.97)
expect("one in four", many, 1, few - 0.2)
expect("nothing above 2 kHz", listen.score(said, dull(said, rate, 2000), rate), 1, 4)
expect("nothing", listen.score(said, numpy.zeros(len(said)), rate), 1, 1)

# The speech of the benchmark has eight phrases of one rhythm. Pauses must not make one pass for another.
loop = numpy.concatenate([listen.read(str(path))[0] for path in sorted(pathlib.Path("/usr/share/sounds/alsa").glob("*_*.wav"))])
errors = []
for second in range(1, 11):
    paused = numpy.insert(numpy.roll(loop, -second * 48000), numpy.repeat([len(loop) // 3, 2 * len(loop) // 3], 7200), 0)
    errors.append(abs(listen.place_in_loop(loop, paused[:len(loop)], 48000) / 48000 - second))
expect("seconds by which a recording with two pauses of 0.15 s is misplaced", max(errors), 0, 0.3)
print(f"{7 - len(FAILED)} passed, {len(FAILED)} failed")
sys.exit(bool(FAILED))
