#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""A crash of the dataplane costs native clients no token, and their callers are not told that they are absent.

  a: alice, carol -- a relay that admits by token -- b: bob, who talks with alice; dave, who waits
"""
import os
import time

import lab
import pairs
from fixtures import people
from fixtures.people import QUIET, Run
from lab import check, expect

# Near the edge of an epoch, a client needs a token for its next address. So the test runs in the middle of one.
EPOCH = int(os.environ.setdefault("EPOCH_S", str(next(s for s in range(7200, 86400) if 0.45 < time.time() % s / s < 0.5))))
pairs.enter("a=none b=none", registration_lines=f"admission = token\nkeepalive = 8\nepoch = {EPOCH}", quiet=1)
if lab.coturn():
    lab.skip("turnserver knows nothing of the native protocol")
RELAY = pairs.relay()
people.meet(alice="a", carol="a", bob="b", dave="b")


def buy(who):
    request, answer = people.place(f"{who}.request"), people.place(f"{who}.answer")
    Run(who, "token", "request", 10, request).ends(0)
    answer.write_text(RELAY.ctl("token", "issue", str(request)).stdout)
    Run(who, "token", "take", request, answer, people.place(f"{who}.tokens")).ends(0)


def start(who, *arguments):
    buy(who)
    return Run(who, *arguments, *QUIET, "--relay-only", "--epoch", EPOCH, "--tokens", people.place(f"{who}.tokens"),
               as_json=True)


@check("a call goes on, and a waiting callee is reached, although their tokens are used up")
def _():
    bob, dave = (start(who, "answer", "--auto") for who in ("bob", "dave"))
    for callee in bob, dave:
        callee.event("registered", seconds=60)
    alice = start("alice", "call", "bob")
    bob.event("answered", seconds=60)
    for who in "alice", "bob", "dave":
        people.place(f"{who}.tokens").write_text("blindrelay-tokens 1\n")
    RELAY.shell("lab_stop dataplane KILL; rm -f $LAB_DIR/run/dataplane.sock; lab_dataplane_start; lab_wait 60 relay lab_ready")
    expect("exit of carol's call", start("carol", "call", "dave", "--duration", 1).wait(90), 0)
    for talker in alice, bob:
        talker.hears(100)


lab.run_checks()
