#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# quiet
"""A call between two hosts: which paths the voice takes, that none of it is lost, and that an impatient user gets away.
The times are printed for `make bench B=real-time`.

    alice (client) 11.0.0.2 == 11.0.0.1 relay 11.0.1.1 == 11.0.1.2 bob (peer)

The relay's host also routes between the two, so a direct path exists.
"""
import os
import signal
import time

import calls
import lab

lab.enter()
calls.begin()
LINE = "The quick brown fox jumps over the lazy dog, and nobody else hears it."


def talked(call, other):
    """Both records of one call that went well: who they were, that all was heard, that nothing was lost."""
    for record, direction in ((call, "outgoing"), (other, "incoming")):
        lab.expect("direction", record["direction"], direction)
        lab.expect("frames lost", record["voice"]["lost"], 0)
        lab.timed("call-late", record["voice"]["late"], 5, "frames")
        lab.expect("envelopes rejected", record["rejected"], 0)
        times = record["ms"]
        assert times["called"] <= times["ringing"] <= times["answered"] <= times["ended"], times
    for a, b in ((call, other), (other, call)):
        sent, received = a["voice"]["sent"], b["voice"]["received"]
        assert 0 < received <= sent, f"{sent} sent, {received} received"
        lab.timed("call-cut-off", sent - received, 10, "frames")  # on their way when the other end hung up


@lab.check("a direct call: both hear what the other says, and nothing is lost")
def direct():
    said, heard = calls.speech("alice", LINE), calls.speech("bob", "Yes, very well. " + LINE)
    bob = calls.answer("bob", "--once", "--in", heard, "--out", calls.path("bob-out.wav"))
    alice = calls.call("alice", "bob", "--in", said, "--out", calls.path("alice-out.wav"), "--hangup-at-end", "-v")
    lab.expect("alice's exit", alice.wait(40), 0)
    lab.expect("bob's exit", bob.wait(10), 0)
    talked(alice.record(), bob.record())
    lab.expect("why it ended", (alice.record()["ended"], bob.record()["ended"]), ("by_self", "by_peer"))
    for one in (alice, bob):
        record = one.record()
        calls.direct_first(record)
        assert record["ms"]["heard_direct"] is not None, record["ms"]
        lab.timed("call-direct", record["ms"]["heard_direct"] - record["ms"]["answered"], 500)
        # A pause of the machine makes the direct path seem silent, and the relay's is added.
        lab.timed("call-direct-relayed", int(record["ms"]["heard_relay"] is not None), 0, "ends")
    ours = (lab.CLIENT4, lab.CLIENT4B, lab.CLIENT6, lab.CLIENT6B)
    used = [p["local"].rsplit(":", 1)[0].strip("[]") for p in alice.record()["paths"] if p["path"] == "direct" and p["sent"]]
    assert used and all(address in ours for address in used), used
    calls.same_sound(said, calls.path("bob-out.wav"))
    calls.same_sound(heard, calls.path("alice-out.wav"), part=True)


@lab.check("--relay-only: all voice through the relay, and nothing sent to the peer's addresses")
def relay_only():
    said = calls.speech("alice", LINE)
    wire = lab.Frames("peer", "p0")
    bob = calls.answer("bob", "--once", "--in", "tone", "--out", calls.path("bob-out.wav"))
    alice = calls.call("alice", "bob", "--relay-only", "--in", said, "--out", "none", "--hangup-at-end")
    lab.expect("alice's exit", alice.wait(40), 0)
    lab.expect("bob's exit", bob.wait(10), 0)
    talked(alice.record(), bob.record())
    for one in (alice, bob):
        lab.expect("paths", [p["path"] for p in one.record()["paths"] if p["sent"] + p["received"]], ["relay"])
        lab.expect("voice on a direct path", one.record()["ms"]["heard_direct"], None)
        lab.timed("call-relay-only", one.record()["changes"][0]["at"] - one.record()["ms"]["answered"], 500)
    calls.same_sound(said, calls.path("bob-out.wav"))
    ours = {lab.CLIENT4, lab.CLIENT4B, lab.CLIENT6, lab.CLIENT6B}
    seen = wire.next(lambda p: p["source"] in ours or p["destination"] in ours, seconds=0.2)
    wire.close()
    lab.expect("packets between the two hosts", seen, None)


@lab.check("no direct path: the relay after 800 ms; one that opens during the call is taken without loss")
def relay_first():
    calls.route(False)
    bob = calls.answer("bob", "--once", "--in", "speech", "--out", "none")
    alice = calls.call("alice", "bob", "--in", "speech", "--out", "none")
    lab.expect("first path", (alice.event("path")["why"], alice.event("path")["now"]), ("engaged", "relay"))
    bob.event("path")
    calls.route(True)
    for one in alice, bob:
        lab.wait_for(lambda one=one: one.is_on("direct"), 15, "the direct path")
    alice.event("status", len([e for e in alice.events if e["event"] == "status"]) + 1)
    alice.interrupt()
    lab.expect("exits", (alice.wait(5), bob.wait(5)), (0, 0))
    talked(alice.record(), bob.record())
    for one in (alice.record(), bob.record()):
        waited = one["changes"][0]["at"] - one["ms"]["answered"]
        assert waited >= calls.RELAY_AFTER, f"the relay after {waited} ms"
        lab.timed("call-relay", waited, 1000)


@lab.check("a second Ctrl-C ends it, though neither the peer nor the relay answers any more")
def impatient():
    bob = calls.answer("bob", "--in", "tone", "--out", "none")
    alice = calls.call("alice", "bob", "--in", "tone", "--out", calls.path("alice-out.wav"))
    alice.hears(50)
    calls.route(False)
    os.kill(lab.pid("dataplane"), signal.SIGSTOP)
    try:
        alice.interrupt()
        alice.event("ended")
        begin = time.monotonic()
        alice.interrupt()
        lab.expect("exit", alice.wait(2), 0)
        lab.timed("call-interrupt", round(1000 * (time.monotonic() - begin)), 1000)
    finally:
        os.kill(lab.pid("dataplane"), signal.SIGCONT)
    assert calls.seconds(calls.path("alice-out.wav")) > 0.8
    bob.interrupt()  # gives its lease back
    lab.expect("bob's exit", bob.wait(10), 0)


lab.run_checks()
