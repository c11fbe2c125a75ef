#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""relaycall where it runs for weeks, beside others, and over narrow tunnels: terminals close, clocks are set late, the
relay wants puzzles, all places are taken, and 1,200 bytes are the most that gets through.

    alice (client) 11.0.0.2 == 11.0.0.1 relay 11.0.1.1 == 11.0.1.2 bob (peer)
"""
import fcntl
import os
import pathlib
import re
import signal
import struct
import subprocess
import termios

import calls
import lab

lab.enter(registration_lines="admission = pow\npuzzle-above = 1")
calls.begin()
FAKETIME = "/usr/lib/x86_64-linux-gnu/faketime/libfaketime.so.1"


def start(who, *arguments, **how):
    """relaycall without -j: what it says is in the file that is returned as well."""
    run = calls.Run(who, *arguments, as_json=False, **how)
    return run.process, run.log


def send(number=0, *options):
    return calls.Run("alice", "send", calls.CARDS["bob"], "--text", f"line {number}", *options)


@lab.check("listen registers at a relay that wants a puzzle, and outlives its terminal")
def puzzle_and_terminal():
    bob, log = start("bob", "listen", preexec_fn=lambda: signal.signal(signal.SIGHUP, signal.SIG_IGN))
    lab.wait_for(lambda: "registered" in log.read_text(), 20, "the registration")
    bob.send_signal(signal.SIGHUP)
    run = send()
    lab.expect("exit of send after SIGHUP", run.wait(30), 0)
    bob.terminate()
    lab.expect("exit of listen", bob.wait(10), 0)


@lab.check("twelve lines at once: all arrive, though eight devices at most may use an identity")
def twelve():
    bob = calls.Run("bob", "listen")
    bob.event("registered")
    runs = [send(number, "--timeout", 50) for number in range(12)]
    lab.expect("exits", [run.wait(60) for run in runs], [0] * 12)
    lab.expect("lines", sorted(event["text"] for event in bob.events if event["event"] == "text"),
               sorted(f"line {number}" for number in range(12)))
    bob.interrupt()


@lab.check("answer waits for a clock that is not set yet")
def late_clock():
    clock = pathlib.Path(calls.path("clock"))
    clock.write_text("-10000d")
    bob, log = start("bob", "answer", "--auto", "--in", "silence", "--out", "none", env=dict(
        os.environ, LD_PRELOAD=FAKETIME, FAKETIME_TIMESTAMP_FILE=str(clock), FAKETIME_NO_CACHE="1",
        FAKETIME_DONT_FAKE_MONOTONIC="1"))
    lab.wait_for(lambda: "clock" in log.read_text(), 20, "a word about the clock")
    clock.write_text("+0")
    lab.wait_for(lambda: "registered" in log.read_text(), 30, "the registration")
    bob.terminate()
    bob.wait(10)


@lab.check("a relay that is away for long is told once, and so is its return")
def relay_away():
    # Their clocks run six times as fast, so half a minute between two tries takes five seconds.
    fast = dict(os.environ, LD_PRELOAD=FAKETIME, FAKETIME="+0 x6")
    started = [start("bob", "listen", env=fast), start("bob", "answer", "--auto", "--in", "silence", "--out", "none", env=fast)]

    def count(words):
        return [log.read_text().count(words) for _, log in started]
    lab.wait_for(lambda: count("registered") == [1, 1], 20, "the registrations")
    for relay in lab.RELAY4, lab.RELAY6:
        lab.run_in("peer", "ip", "route", "add", "blackhole", relay)
    try:
        lab.wait_for(lambda: min(count("still trying")) > 0, 40, "a word about the relay")
        lab.stays(lambda: count("still trying") == [1, 1], 6, "one line about the relay")
    finally:
        for relay in lab.RELAY4, lab.RELAY6:
            lab.run_in("peer", "ip", "route", "del", "blackhole", relay)
    lab.wait_for(lambda: count("registered") == [2, 2], 40, "a word about its return")
    for process, _ in started:
        process.terminate()
        process.wait(10)


@lab.check("a wrong clock is called one, by send and by call")
def wrong_clock():
    bob = calls.Run("bob", "listen")
    bob.event("registered")
    for arguments in (("send", calls.CARDS["bob"], "--text", "x"),
                      ("call", calls.CARDS["bob"], "--in", "silence", "--out", "none")):
        process, log = start("alice", *arguments, env=dict(os.environ, LD_PRELOAD=FAKETIME, FAKETIME="-10000d",
                                                           FAKETIME_DONT_FAKE_MONOTONIC="1"))
        lab.expect(f"exit of {arguments[0]}", process.wait(30), 3)
        assert "its clock and this host's differ too much" in log.read_text(), log.read_text()
    bob.interrupt()


@lab.check("the status line of a call fits into a narrow terminal")
def narrow_terminal():
    ours, its = os.openpty()
    fcntl.ioctl(its, termios.TIOCSWINSZ, struct.pack("HHHH", 24, 40, 0, 0))
    bob = calls.answer("bob", "--in", "silence", "--out", "none")
    with subprocess.Popen(
            ["ip", "netns", "exec", f"{lab.LAB_NAME}-client", lab.LAB_BIN + "/relaycall", "--identity", calls.path("alice.id"),
             "call", calls.CARDS["bob"], "--in", "silence", "--out", "none", "--duration", "3"],
            stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=its) as process:
        lab.expect("exit of call", process.wait(30), 0)
    os.close(its)
    shown = os.read(ours, 65536).decode()
    os.close(ours)
    lines = [line for line in re.split(r"\r\x1b\[K|\r?\n", shown) if "round" in line or "direct" in line]
    assert lines and max(map(len, lines)) < 40, lines
    bob.interrupt()


@lab.check("a tunnel of 1,200 bytes: a call, a file, and netcheck says it")
def narrow():
    bob = calls.answer("bob", "--in", "tone", "--out", "none")
    lab.run_in("client", "ip", "link", "set", "c0", "mtu", "1200")
    lab.run_in("relay", "ip", "link", "set", "r0", "mtu", "1200")
    run = calls.call("alice", "bob", "--in", "tone", "--out", "none", "--duration", 1)
    assert run.wait(30) == 0, run.errors()
    bob.interrupt()
    bob = calls.Run("bob", "listen", "--dir", calls.path(""))
    bob.event("registered")
    large = pathlib.Path(calls.path("large.bin"))
    large.write_bytes(os.urandom(200000))
    run = calls.Run("alice", "send", calls.CARDS["bob"], large)
    assert run.wait(40) == 0, run.errors()
    lab.expect("the file", pathlib.Path(bob.event("file")["path"]).read_bytes() == large.read_bytes(), True)
    bob.interrupt()
    said, log = start("alice", "netcheck", lab.RELAY4)
    said.wait(20)
    assert "cut into smaller pieces" in log.read_text(), log.read_text()


lab.run_checks()
