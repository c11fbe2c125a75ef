#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""A file to somebody who is away, with everything on its way interrupted: make away SIZE=5G

    alice: relaycall send ==443==> relay-front -- relay-services ==443==> bob: relaycall listen

While the file goes up, and again while it comes down, relaycall is killed and started again, the connection is cut, and
relay-services and relay-front are killed and started again, in turn. The file arrives whole and once, and no program
needs much memory.
"""
import argparse
import itertools
import os
import pathlib
import re
import subprocess
import sys
import threading
import time

import calls
import lab

INTERRUPTIONS = 8   # of each way
PATIENCE = 600      # s without a byte
MEMORY = 200 << 20  # bytes of all programs together
DAEMONS = "dataplane", "controlplane", "front", "services"
BLOCK = 1 << 20
UNITS = {"": 1, "K": 1 << 10, "M": 1 << 20, "G": 1 << 30}


def size_of(text):
    found = re.fullmatch(r"(\d+)([KMG]?)", text.upper())
    if not found:
        raise argparse.ArgumentTypeError("a number, and perhaps K, M or G")
    return int(found[1]) * UNITS[found[2]]


def write_file(path, size):
    """No block twice, so that none can take the place of another."""
    block = bytearray(os.urandom(BLOCK))
    with open(path, "wb") as file:
        for number in range(0, size, BLOCK):
            block[:8] = number.to_bytes(8, "big")
            file.write(block[:size - number])


def bytes_below(folder):
    total = 0
    for path in folder.rglob("*"):
        try:
            total += path.stat().st_size if path.is_file() else 0
        except FileNotFoundError:  # it got its name meanwhile
            pass
    return total


class Watch:
    """The most memory that each program had and its processor time, as the kernel tells them while the program lives."""

    def __init__(self):
        self.most, self.worked, self.over = {}, {}, threading.Event()
        self.followed = {name: lambda name=name: lab.pid(name) for name in DAEMONS}
        self.thread = threading.Thread(target=self.watch, daemon=True)
        self.thread.start()

    def follow(self, name, run):
        self.followed[name] = lambda: run.process.pid

    def watch(self):
        while not self.over.wait(0.1):
            for name, pid in list(self.followed.items()):
                try:
                    process = pathlib.Path(f"/proc/{pid()}")
                    status, times = (process / "status").read_text(), (process / "stat").read_text().rpartition(")")[2].split()
                except (FileNotFoundError, ProcessLookupError, ValueError):
                    continue  # killed; the next one is looked at
                found = re.search(r"^VmHWM:\s+(\d+) kB", status, re.M)
                if found:
                    self.most[name] = max(self.most.get(name, 0), int(found[1]) << 10)
                    self.worked[name, process] = (int(times[11]) + int(times[12])) / os.sysconf("SC_CLK_TCK")

    def processor(self, name):
        """Seconds, of all that had this name one after the other."""
        return sum(seconds for (whose, _), seconds in self.worked.items() if whose == name)

    def end(self):
        self.over.set()
        self.thread.join()


# ---- what happens on the way ----

def cut(seconds):
    """Both ends learn of it at once, and for some time there is no other connection."""
    rules = ("add table inet cut; add chain inet cut in { type filter hook input priority 0; };"
             "add rule inet cut in meta l4proto tcp reject with tcp reset")
    lab.expect("nft", lab.run_in("relay", "nft", rules).stderr, "")
    time.sleep(seconds)
    lab.expect("nft", lab.run_in("relay", "nft", "delete table inet cut").stderr, "")


def kill_services():
    lab.shell("lab_stop services KILL")
    lab.shell("lab_services_start")


def kill_front():
    """Connections that it has handed over do not need it any more, so they are cut, and no new ones come meanwhile."""
    lab.shell("lab_stop front KILL")
    cut(2)
    lab.shell("lab_front_start")


def told_of(run):
    """What it has said of the whole file."""
    return [event for event in run.events if "bytes" in event]


def carry(watch, name, start, done, size, outage):
    """Runs start() until it has told of the whole file; done(): bytes so far. Returns what it told, and the seconds."""
    happens = {"cut": lambda: cut(outage), "relay-services killed": kill_services, "relay-front killed": kill_front}
    begin, coming = time.monotonic(), itertools.cycle(("killed", *happens))
    run = start()
    watch.follow(name, run)
    for number in range(1, INTERRUPTIONS + 1):
        wanted, seen, since = size * number // (INTERRUPTIONS + 1), -1, time.monotonic()
        while (now := done()) < wanted:
            if run.process.poll() is not None:
                raise AssertionError(f"{name} has ended after {now} of {size} bytes: {run.events} {run.errors()}")
            if now != seen:
                seen, since = now, time.monotonic()
            if time.monotonic() - since > PATIENCE:
                raise AssertionError(f"{name} has stopped at {now} of {size} bytes: {run.errors()}")
            time.sleep(0.1)
        what = next(coming)
        assert not told_of(run), f"{name} was done before it was interrupted {INTERRUPTIONS} times: take a larger file"
        print(f"{time.monotonic() - begin:6.1f} s  {name}: {now / 1e6:.0f} MB, {what}", flush=True)
        if what == "killed":
            run.process.kill()
            run.wait(10)
            run = start()
            watch.follow(name, run)
        else:
            happens[what]()
    run.until(lambda _: told_of(run), PATIENCE + size // 1_000_000)
    seconds = time.monotonic() - begin
    if name == "listen":
        run.interrupt()
    lab.expect(f"exit of {name}", run.wait(30), 0)
    return told_of(run), seconds


def main(words):
    parser = argparse.ArgumentParser(description="a file to somebody who is away, interrupted everywhere")
    parser.add_argument("--size", type=size_of, default="256M")
    parser.add_argument("--outage", type=int, default=2, help="seconds for which the connection is cut")
    options = parser.parse_args(words)
    size = options.size
    lab.enter(front_lines="enabled = yes", services_lines="enabled = yes")
    calls.begin()
    file, folder = pathlib.Path(calls.path("large.bin")), pathlib.Path(calls.path("files"))
    kept = pathlib.Path(lab.LAB_DIR, "state-store/blobs")
    folder.mkdir()
    write_file(file, size)
    for who, *command in (("bob", "contacts", "add", "alice", calls.CARDS["alice"]),
                          ("alice", "contacts", "add", "bob", calls.CARDS["bob"]), ("bob", "mail")):
        lab.expect(f"exit of {who}'s {command[0]}", calls.Run(who, *command).wait(30), 0)
    watch = Watch()
    sent, up = carry(watch, "send", lambda: calls.Run("alice", "send", "bob", file), lambda: bytes_below(kept), size,
                     options.outage)
    lab.expect("result", [event["result"] for event in sent], ["kept"])
    came, down = carry(watch, "listen", lambda: calls.Run("bob", "listen", "--dir", folder), lambda: bytes_below(folder),
                       size, options.outage)
    watch.end()
    lab.expect("files", [(event["name"], event["bytes"]) for event in came], [("alice", size)])
    lab.expect("the same bytes", subprocess.run(["cmp", file, folder / "large.bin"], check=False).returncode, 0)
    # listen was ended before it had deleted the file at the relay.
    again = calls.Run("bob", "mail", "--dir", folder)
    lab.expect("exit of bob's mail", again.wait(60), 0)
    lab.expect("what came again", again.events, [{"event": "end of output"}])
    lab.expect("left in the folder", len(list(folder.iterdir())), 1)
    lab.expect("left at the relay", bytes_below(kept), 0)
    lab.expect("exit of alice's mail", calls.Run("alice", "mail").wait(30), 0)
    states = calls.Run("alice", "sent")
    states.wait(30)
    lab.expect("sent", [line["state"] for line in states.events[:-1]], ["received"])
    print(f"{size / 1e6:.0f} MB: {up:.0f} s to the relay, {down:.0f} s from there, {2 * INTERRUPTIONS} interruptions")
    for name, most in watch.most.items():
        print(f"{name}: {most / 1e6:.0f} MB of memory at most, {watch.processor(name):.0f} s of a processor")
    together = sum(watch.most.values())
    print(f"all programs together: {together / 1e6:.0f} MB")
    assert together < MEMORY, f"all programs together need {together / 1e6:.0f} MB"
    calls.end()


if __name__ == "__main__":
    main(sys.argv[1:])
