#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
"""How good a recording sounds, as a mean opinion score from 1 to 5: ViSQOL v3's speech mode.

usage: listen.py SENT.wav HEARD.wav            prints the score; both mono or stereo, 16 bits, of one rate

The method is that of Hines and others, "ViSQOL: an objective speech quality model" (EURASIP, 2015), with the constants of
version 3. Both recordings become spectrograms of 21 gammatone bands up to 8 kHz. Each patch of 0.4 s with voice in it is
looked for in what was heard, and both are compared as images. It hears no delay, and nothing above 8 kHz.
"""
import functools
import sys
import wave

import numpy

BANDS, LOWEST, HIGHEST = 21, 50.0, 8000.0
WINDOW_S, HOPS = 0.08, 4           # a window has so many hops
PATCH = 20                         # hops
SEARCH = 60 * PATCH                # hops, to both sides
FLOOR_DB, RANGE_DB = -45.0, 45.0   # absolute; below the loudest band of a frame
VOICE, PAUSE = 5000, 3             # root mean square of 16 bits; hops in a row without voice
EAR_Q, EAR_WIDTH = 9.26449, 24.7   # Glasberg and Moore
BLUR = numpy.array([0.0113033910173052, 0.0838251475442633, 0.619485845753726])  # corner, side, middle
FIT = -262.847869, 0.0154302525, -361.063949, 1.245063  # from likeness to opinion


# ---- the ear ----

@functools.lru_cache
def ear(rate, size):
    """What each band makes of a window of that size, in the frequency domain: Slaney's gammatone filters of fourth order."""
    high = min(HIGHEST, rate / 2)
    offset = EAR_Q * EAR_WIDTH
    steps = numpy.arange(BANDS, 0, -1) / BANDS
    centre = (high + offset) * ((LOWEST + offset) / (high + offset)) ** steps - offset
    width = 1.019 * 2 * numpy.pi * (centre / EAR_Q + EAR_WIDTH)
    angle, decay = 2 * numpy.pi * centre / rate, numpy.exp(-width / rate)
    ahead = numpy.zeros((BANDS, size))
    ahead[:, 0] = 1
    at_centre = numpy.ones(BANDS, complex)
    turn = numpy.exp(1j * angle)
    for root in (3 + 2 ** 1.5, -(3 + 2 ** 1.5), 3 - 2 ** 1.5, -(3 - 2 ** 1.5)):
        zero = decay * (numpy.cos(angle) + numpy.sign(root) * numpy.sqrt(abs(root)) * numpy.sin(angle))
        ahead = second_order(ahead, zero, angle, decay)
        at_centre *= (1 - zero / turn) / (1 - 2 * decay * numpy.cos(angle) / turn + decay ** 2 / turn ** 2)
    return numpy.fft.rfft(ahead / abs(at_centre)[:, None], 2 * size)


def second_order(signal, zero, angle, decay):
    """One filter with a zero and a pair of poles, all bands at a time."""
    out, one, two = numpy.empty_like(signal), numpy.zeros(len(signal)), numpy.zeros(len(signal))
    before, turn, shrink = numpy.zeros(len(signal)), 2 * decay * numpy.cos(angle), decay ** 2
    for n in range(signal.shape[1]):
        out[:, n] = signal[:, n] - zero * before + turn * one - shrink * two
        before, one, two = signal[:, n], out[:, n], one
    return out


def spectrogram(sound, rate):
    """Bands by hops, in dB of amplitude."""
    size = round(rate * WINDOW_S)
    hop = size // HOPS
    filters, fade = ear(rate, size), numpy.hanning(size)
    columns = []
    for start in range(0, len(sound) - size + 1, hop):
        heard = numpy.fft.irfft(filters * numpy.fft.rfft(sound[start:start + size] * fade, 2 * size))[:, :size]
        columns.append(numpy.sqrt((heard ** 2).mean(axis=1)))
    return 10 * numpy.log10(numpy.maximum(numpy.array(columns).T, numpy.finfo(float).eps))


def comparable(one, other):
    """Without what is too quiet beside the rest; the quietest is 0."""
    one, other = numpy.maximum(one, FLOOR_DB), numpy.maximum(other, FLOOR_DB)
    both = min(one.shape[1], other.shape[1])
    least = numpy.maximum(one[:, :both].max(axis=0), other[:, :both].max(axis=0)) - RANGE_DB
    one[:, :both], other[:, :both] = numpy.maximum(one[:, :both], least), numpy.maximum(other[:, :both], least)
    lowest = min(one.min(), other.min())
    return one - lowest, other - lowest


# ---- likeness ----

def blurred(image):
    """Of one image or many; the edges count double."""
    wide = numpy.pad(image, [(0, 0)] * (image.ndim - 2) + [(1, 1), (1, 1)], mode="edge")
    corner, side, middle = BLUR
    rows = wide[..., :-2, :] + wide[..., 2:, :]
    return (corner * (rows[..., :-2] + rows[..., 2:]) + side * (rows[..., 1:-1] + wide[..., 1:-1, :-2] + wide[..., 1:-1, 2:])
            + middle * wide[..., 1:-1, 1:-1])


def likeness(sent, heard):
    """Of each band, 1 being the same: how alike brightness and structure of two images are (NSIM)."""
    bright, change = 0.01 ** 2, 0.03 ** 2 / 2
    mean_s, mean_h = blurred(sent), blurred(heard)
    varies = (blurred(sent ** 2) - mean_s ** 2) * (blurred(heard ** 2) - mean_h ** 2)
    together = blurred(sent * heard) - mean_s * mean_h
    alike = (2 * mean_s * mean_h + bright) / (mean_s ** 2 + mean_h ** 2 + bright)
    return (alike * (together + change) / (numpy.sqrt(numpy.maximum(varies, 0)) + change)).mean(axis=-1)


# ---- what belongs together ----

def envelope(sound):
    """The upper one."""
    mean, size = sound.mean(), len(sound)
    spectrum = numpy.fft.fft(sound - mean)
    spectrum[1:(size + 1) // 2] *= 2
    spectrum[size // 2 + 1:] = 0
    return abs(numpy.fft.ifft(spectrum)) + mean


def lag(sent, heard):
    """By how many samples heard comes too early."""
    longest = max(len(sent), len(heard))
    size = 1 << (2 * longest - 1).bit_length()
    match = numpy.fft.irfft(numpy.fft.rfft(envelope(sent), size) * numpy.fft.rfft(envelope(heard), size).conj(), size)
    match = numpy.concatenate((match[-(longest - 1):], match[:longest]))
    best = int(match.argmax()) - (longest - 1)
    return best if abs(best) <= len(sent) / 2 else 0


def shifted(sound, samples):
    return numpy.concatenate((numpy.zeros(samples), sound)) if samples > 0 else sound[-samples:]


def voiced_patches(sound, hop, columns):
    """Where patches begin that have voice in them."""
    first = PATCH // 2 - 1
    count = (columns - first) // PATCH
    loud = sound / sound.max() * 32768
    loud = numpy.trunc(numpy.clip(loud, -32768, 32767))[first:first + count * PATCH * hop]
    voice = numpy.sqrt((loud[:len(loud) // hop * hop].reshape(-1, hop) ** 2).mean(axis=1)) >= VOICE
    near = [n < PAUSE - 1 or voice[n - PAUSE + 1:n + 1].any() for n in range(len(voice))]
    return [first + n * PATCH for n in range(count) if any(near[n * PATCH:(n + 1) * PATCH])]


def matched(sent, heard, starts):
    """For each patch where it was heard, or None, so that all together are most alike and stay in order."""
    columns = heard.shape[1]
    wide = numpy.pad(heard, ((0, 0), (0, PATCH - 1)))
    all_heard = numpy.lib.stride_tricks.sliding_window_view(wide, PATCH, axis=1).transpose(1, 0, 2)
    total, ways = numpy.zeros(columns), []
    for number, start in enumerate(starts):
        low, high = max(start - SEARCH, 0), min(start + SEARCH + 1, columns)
        alike = likeness(sent[:, start:start + PATCH], all_heard[low:high]).mean(axis=1)
        came, now = numpy.full(columns, -1), numpy.zeros(columns)
        for at in range(low, high):
            now[at] = alike[at - low]
            if number > 0:
                earliest = max(starts[number - 1] - SEARCH, 0)
                before = earliest + int(total[earliest:at].argmax()) if at > earliest else -1
                now[at] = now[at] + total[before] if before >= 0 else -numpy.inf
                came[at] = before
                if total[at] > now[at]:  # not heard at all
                    now[at], came[at] = total[at], at
        total = now
        ways.append(came)
    at, found = max(range(low, high), key=total.__getitem__), []
    for came in reversed(ways):
        found.append(None if came[at] == at else at)
        at = came[at]
    return found[::-1]


def closer(sent, heard, rate):
    """Likeness of two patches of sound, after the second was moved by what it is late or early."""
    late = lag(sent, heard)
    heard = shifted(heard, late)
    if late > 0:
        sent, heard = sent[late:], heard[late:len(sent)]
    shorter = min(len(sent), len(heard))
    if shorter <= round(rate * WINDOW_S):
        return numpy.zeros(BANDS)
    return likeness(*comparable(spectrogram(sent[:shorter], rate), spectrogram(heard[:shorter], rate)))


def score(sent, heard, rate):
    """The mean opinion score of two recordings, as numbers between -1 and 1."""
    return score_aligned(sent, shifted(heard, lag(sent, heard)), rate)


def score_aligned(sent, heard, rate):
    """Returns the score of two recordings that begin at the same word."""
    if not heard.any():
        return 1.0
    heard = heard * numpy.sqrt((sent ** 2).mean() / (heard ** 2).mean())
    hop = round(rate * WINDOW_S) // HOPS
    ours, theirs = comparable(spectrogram(sent, rate), spectrogram(heard, rate))
    starts = [start for start in voiced_patches(sent, hop, ours.shape[1]) if start - PATCH // 2 <= theirs.shape[1]]
    bands = []
    for start, at in zip(starts, matched(ours, theirs, starts)):
        if at is None:
            bands.append(numpy.zeros(BANDS))
            continue
        coarse = likeness(ours[:, start:start + PATCH], numpy.pad(theirs, ((0, 0), (0, PATCH)))[:, at:at + PATCH])
        fine = closer(sent[start * hop:(start + PATCH) * hop], heard[at * hop:(at + PATCH) * hop], rate)
        bands.append(fine if fine.mean() >= coarse.mean() else coarse)
    alike = numpy.mean(bands)
    base, steep, middle, scale = FIT
    return 1.0 if alike < 0.15 else float(numpy.clip((base + numpy.exp(steep * (alike - middle))) * scale, 1, 5))


def resampled(sound, rate, to):
    size = len(sound) * to // rate
    return numpy.fft.irfft(numpy.fft.rfft(sound), size) * size / len(sound)


def spectra(sound, step):
    """Returns the spectrum up to 4 kHz of each step of 10 ms, without its mean and with a norm of 1."""
    frames = sound[:len(sound) // step * step].reshape(-1, step) * numpy.hanning(step)
    bins = numpy.sqrt(abs(numpy.fft.rfft(frames)[:, :40]))
    bins -= bins.mean(axis=0)
    return bins / (numpy.linalg.norm(bins, axis=1, keepdims=True) + numpy.finfo(float).eps)


def place_in_loop(said, heard, rate):
    """Returns the sample of the repeated speech at which heard begins.

    Each second is looked for alone, and the median counts. If the delay changes within a recording, the whole of it may
    fit better to other words of the same rhythm."""
    step = rate // 100
    loop, recording = spectra(said, step), spectra(heard, step)
    size, places = len(loop), []
    for at in range(0, len(recording), 100):
        match = numpy.fft.rfft(loop, axis=0) * numpy.fft.rfft(recording[at:at + 100], size, axis=0).conj()
        places.append((int(numpy.fft.irfft(match.sum(axis=1), size).argmax()) - at) % size)
    return step * min(places, key=lambda one: sum(min((one - other) % size, (other - one) % size) for other in places))


def loops(said, heard, rate, most=10**9):
    """The scores of a speaker who says the same again and again: one for each time, or for `most` of them, evenly spread. The
    ear above has no use for more than 16,000 samples a second."""
    size, more = len(said), rate // 5
    starts, scores = range(0, len(heard) - size - more + 1, size), []
    for start in starts[::max(-(-len(starts) // most), 1)]:
        sent = numpy.roll(said, -place_in_loop(said, heard[start:start + size], rate))
        scores.append(score_aligned(resampled(sent, rate, 16000),
                                    resampled(heard[start:start + size + more], rate, 16000), 16000))
    return scores


def read(name):
    """(samples, rate)."""
    with wave.open(name) as file:
        if file.getsampwidth() != 2:
            raise SystemExit(f"listen.py: {name}: only samples of 16 bits")
        sound = numpy.frombuffer(file.readframes(file.getnframes()), dtype="<i2").reshape(-1, file.getnchannels())
        return sound.mean(axis=1) / 32768, file.getframerate()


def listen(sent, heard):
    """The score of two files."""
    (one, rate), (other, other_rate) = read(sent), read(heard)
    if rate != other_rate:
        raise SystemExit(f"listen.py: {sent} has {rate} samples a second, {heard} {other_rate}")
    return score(one, other, rate)


if __name__ == "__main__":
    if len(sys.argv) != 3:
        raise SystemExit(__doc__)
    print(f"{listen(*sys.argv[1:]):.2f}")
