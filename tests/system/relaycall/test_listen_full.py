#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""Senders stall and take all slots of `relaycall listen`. Their calls stay open, but a firewall drops the data.

    16 senders (client) 11.0.0.2 == 11.0.0.1 relay 11.0.1.1 == 11.0.1.2 bob, dave (peer)
"""
import os
import pathlib
from unittest import mock

import calls
import lab

SLOTS = 16
SENDERS = [f"sender{number}" for number in range(4)]  # an identity has eight devices at most
FAKETIME = "/usr/lib/x86_64-linux-gnu/faketime/libfaketime.so.1"
lab.enter()
calls.PLACES.update(dict.fromkeys(SENDERS, "client"), dave="peer")
calls.begin()
CLOCK, FOLDER, FILE = (pathlib.Path(calls.path(name)) for name in ("clock", "files", "file"))


def set_clock(seconds):
    CLOCK.with_suffix(".new").write_text(f"+{seconds}")
    CLOCK.with_suffix(".new").replace(CLOCK)


def send_text():
    return calls.Run("dave", "send", calls.CARDS["bob"], "--now", "--text", "hello")


@lab.check("listen declines a sender too many and says why; it ends stalled transfers by itself")
def _():
    FOLDER.mkdir()
    FILE.write_bytes(bytes(5000))
    set_clock(0)
    with mock.patch.dict(os.environ, LD_PRELOAD=FAKETIME, FAKETIME_TIMESTAMP_FILE=str(CLOCK), FAKETIME_NO_CACHE="1"):
        bob = calls.Run("bob", "listen", "--dir", FOLDER)
    bob.event("registered")
    # Data of a call begins with the byte 6. The handshake and the short last chunk pass; full chunks and their pieces do not.
    lab.expect("nft", lab.run_in("client", "nft", "add table inet stall; add chain inet stall out { type filter hook output "
                                 "priority 0; }; add rule inet stall out meta l4proto udp @th,64,8 6 "
                                 "udp length { 469, 600-1500 } drop").returncode, 0)
    stalled = [calls.Run(SENDERS[number % len(SENDERS)], "send", calls.CARDS["bob"], "--now", FILE) for number in range(SLOTS)]
    lab.wait_for(lambda: len(list(FOLDER.glob(".relaycall-*"))) == SLOTS, 30, "all transfers to begin")
    extra = send_text()
    extra.wait(30)
    lab.expect("result of a sender too many", extra.events[0]["result"], "declined")

    # Each step is shorter than the life of a call. The datagram makes listen read its clock.
    for step in range(1, 6):
        set_clock(20 * step)
        lab.expect("exit of send", calls.Run("dave", "send", calls.CARDS["bob"], "--by-address", "--text", "tick").wait(30), 0)
        bob.event("text", step)
    lab.wait_for(lambda: not list(FOLDER.iterdir()), 10, "the unfinished files to be removed")
    lab.expect("exit of the next sender", send_text().wait(30), 0)
    for sender in stalled:
        sender.wait(30)
    said = bob.errors()
    lab.expect("stalled transfers", said.count("has sent nothing for 90 s"), SLOTS)
    assert "16 transfers are running" in said, said


lab.run_checks()
