#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""A file goes from one person to another while they talk, and all around it fails: make direct SIZE=4G

    a == NAT (cone) == core == NAT (symmetric) == b          10 ms a wire, two relays

The sender's NAT rebinds, the sender is stopped and started, and the relay dies. The file arrives whole. The voice loses
nothing but what the rebinding itself costs a call.
"""
import argparse
import pathlib
import subprocess
import sys
import time

import calls
import lab
import pairs
from fixtures import quality_lab
from tests.soak.away import size_of, write_file

EVENTS = 4      # what happens after a fifth, two fifths... of the file
PATIENCE = 120  # s without a byte
REBINDING = 15  # frames: 300 ms, as in test_call_moves
SETTLED = 5     # s


class Transfer:
    def __init__(self, file, folder):
        self.file, self.folder, self.size, self.begin = file, folder, file.stat().st_size, time.monotonic()
        self.start()

    def start(self):
        self.run = calls.Run("a", "send", "b", self.file)

    def arrived(self):
        return max((path.stat().st_size for path in self.folder.glob(".relaycall-*")), default=0)

    def reaches(self, number, what):
        """Returns after that many parts of the file."""
        wanted, seen, since = self.size * number // (EVENTS + 1), -1, time.monotonic()
        while (now := self.arrived()) < wanted:
            if now != seen:
                seen, since = now, time.monotonic()
            if time.monotonic() - since > PATIENCE or self.run.process.poll() is not None:
                raise AssertionError(f"the file stopped at {now} of {self.size} bytes: {self.run.events} {self.run.errors()}")
            time.sleep(0.02)
        print(f"{time.monotonic() - self.begin:6.1f} s  {now / 1e6:.0f} MB, {what}", flush=True)


class Voices:
    """What both ends of the call say each second."""

    def __init__(self, *runs):
        self.runs = runs

    def lost(self, seconds=0):
        """How many frames each end misses, after so many more seconds."""
        told = [sum(event.get("event") == "status" for event in run.events) for run in self.runs]
        return [run.event("status", max(count + seconds, 1))["lost"] for run, count in zip(self.runs, told)]

    def wait_for_direct(self):
        """A call by the relay would lose frames when that dies."""
        def direct(run):
            return [event["now"] for event in run.events if event.get("event") == "path"][-1:] == ["direct"]
        lab.wait_for(lambda: all(map(direct, self.runs)), PATIENCE, "a new direct path of the call")


def main(words):
    parser = argparse.ArgumentParser(description="a file that goes directly beside a call, with everything around it failing")
    parser.add_argument("--size", type=size_of, default="64M")
    size = parser.parse_args(words).size
    pairs.enter("a=cone b=symmetric", delay=10, relays=2)
    quality_lab.people("a", "b", relays=2)
    for who, whom in ("ab", "ba"):
        lab.expect("exit of contacts", calls.Run(who, "contacts", "add", whom, calls.CARDS[whom]).wait(20), 0)
    film, folder = pathlib.Path(calls.path("film.mkv")), pathlib.Path(calls.path("files"))
    folder.mkdir()
    write_file(film, size)
    listening = calls.Run("b", "listen", "--dir", folder)
    listening.event("registered")
    call = quality_lab.talk("a", "b", "speech", "none")
    voices = Voices(*call)

    transfer = Transfer(film, folder)
    transfer.reaches(1, "the sender's NAT forgets")
    lab.expect("frames lost beside a file", voices.lost(), [0, 0])
    pairs.host("a").rebind()
    rebinding = voices.lost(SETTLED)
    assert max(rebinding) <= REBINDING, f"the new mapping cost {rebinding} frames"
    transfer.reaches(2, "the sender is stopped and started")
    transfer.run.interrupt()
    lab.expect("exit of an interrupted send", transfer.run.wait(30), 130)
    voices.wait_for_direct()
    transfer.start()
    transfer.reaches(3, "the relay dies")
    pairs.relay(1).kill()
    transfer.reaches(4, "the relay has been dead for a while")

    lab.expect("exit of send", transfer.run.process.wait(PATIENCE + size // 1_000_000), 0)
    seconds = time.monotonic() - transfer.begin
    transfer.run.wait(10)
    said, came = transfer.run.events[0], listening.event("file")
    lab.expect("way", (said["result"], said["way"], said["bytes"]), ("sent", "direct", size))
    lab.expect("BLAKE3 at both ends", came["blake3"], said["blake3"])
    lab.expect("the same bytes", subprocess.run(["cmp", film, came["path"]], check=False).returncode, 0)
    lost = voices.lost(1)
    call[0].interrupt()
    lab.expect("exits of the call", [run.wait(30) for run in call], [0, 0])
    print(f"{size / 1e6:.0f} MB in {seconds:.0f} s, the last {said['seconds']:.0f} s without a stop; frames lost: {rebinding} "
          f"while the NAT forgot, {lost} in all of {call[1].record()['voice']['received']}")
    lab.expect("frames lost", lost, rebinding)
    calls.end()


if __name__ == "__main__":
    main(sys.argv[1:])
