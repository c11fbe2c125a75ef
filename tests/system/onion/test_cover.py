#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Cover traffic, seen on the device's wire. cover_lab.py has the topology. `make bench` judges the packets' times."""
# light
# limit: 300
import time

import calls
import lab
import pairs
from fixtures import cover_lab
from fixtures.cover_lab import listen, says, send, stop
from lab import expect

RELAYS = cover_lab.begin(delay_ms=5)
INTERVAL_MS, READING_S = 25, 4 + 120 * 0.025
STRICT = "--cover", "always"
BOX, DELIVERED, RECORDS = 7, 5, bytes([4, 1, 19])
BY_HANDLE, ENVELOPE = 6, bytes([9])
LISTENERS = {"b": listen("b")}


def refused(why, *options):
    result, notices = send("a", "b", *STRICT, *options, code=1)
    expect(f"the refusal: {notices}", (result["result"], why in notices), ("not covered", True))


def texts(who):
    return [event["text"] for event in list(LISTENERS[who].events) if "text" in event]


@lab.check("send says what is not covered, and with --cover always it does not send that")
def _():
    refused("not running for this identity", "--text", "never")
    LISTENERS["a"] = listen("a", INTERVAL_MS)
    refused("needs a handshake", "--text", "never")
    refused("492 bytes", "--text", "n" * 493)
    refused("a file", __file__)
    for option, why in ("--hidden", "the first text"), ("--now", "only a hidden text"):
        result, notices = send("a", "b", option, "--text", option)
        expect(f"the notice: {notices}", ("covered" in result, f"without cover traffic: {why}" in notices), (False, True))
    lab.wait_for(lambda: texts("b") == ["--hidden", "--now"], 10, lambda: f"two texts: {texts('b')}")
    second = calls.Run("a", "listen", *STRICT)
    expect("a second listener", (second.wait(10), "another listener" in second.errors()), (1, True))


def observe(who, interval_ms):
    """Restarts a listener, and lets both people write. Returns what shows on that person's wire."""
    stop(LISTENERS[who])
    capture = pairs.Capture(who, "udp")
    LISTENERS[who] = listen(who, interval_ms)
    began = time.time()
    for sender, recipient, text in ("a", "b", "x"), ("b", "a", "y" * 492):
        result, notices = send(sender, recipient, "--hidden", "--text", text)
        expect(f"covered: {notices}", result.get("covered", False), sender == "a")
        lab.wait_for(lambda r=recipient, t=text: t in texts(r), 10, "the text")
    seen = cover_lab.packets(capture, who)
    questions = [packet.time for packet in seen if packet.payload.startswith(RECORDS)]
    expect("sizes", sorted({(packet.payload[0], len(packet.payload)) for packet in seen if packet.payload[0] > 4}),
           [(DELIVERED, 774), (BOX, 1148)])
    return {"sockets": len({packet.port for packet in seen}) > 2,  # one registers, and one sends boxes
            "questions": any(began < at < questions[0] + READING_S for at in questions)}


@lab.check("texts and receipts add sockets and questions on a wire without cover, and none on a covered one")
def _():
    send("b", "a", "--hidden", "--text", "makes the thread")
    expect("what shows without cover", observe("b", None), {"sockets": True, "questions": True})
    expect("what shows with cover", observe("a", INTERVAL_MS), {"sockets": False, "questions": False})
    assert "no cover traffic" not in LISTENERS["a"].errors(), LISTENERS["a"].errors()


@lab.check("a text passes between two covered devices, and an absent contact causes no other packet")
def _():
    stop(LISTENERS["b"])
    capture = pairs.Capture("a", "udp")
    result, _notices = send("a", "b", *STRICT, "--text", "away", "--timeout", 1, code=4)
    expect("the result", (result["result"], result["may_have_arrived"]), ("no answer", True))
    LISTENERS["b"] = listen("b", INTERVAL_MS)
    expect("covered", send("a", "b", *STRICT, "--text", "both")[0]["covered"], True)
    lab.wait_for(lambda: "both" in texts("b"), 10, "the text")
    expect("sockets", len({packet.port for packet in cover_lab.packets(capture)}), 2)
    for run in LISTENERS.values():
        stop(run)


@lab.check("a covered call has one size while it rings, in the talk and at the end, by a leg and by a circuit")
def _():
    for options in [], ["--hidden"]:
        callee = calls.answer("b", "--in", "tone", "--out", "none", ask=True)
        caller = calls.call("a", "b", "--cover", "call", "--in", "tone", "--out", "none", *options)
        callee.event("incoming", 1, 60)
        says(caller, "this call uses cover traffic")
        capture = pairs.Capture("b", "udp")
        callee.say("y")
        for run in caller, callee:
            lab.wait_for(lambda r=run: r.last("status").get("received", 0) > 10, 30, "voice")
        leaving, left = (caller, callee) if options else (callee, caller)
        hung_up = time.monotonic()
        leaving.interrupt()
        expect("the end", left.event("ended")["why"], "by_peer")
        sizes = {len(packet) for _, packet in capture.packets() if packet[28] == BY_HANDLE and packet[36:37] == ENVELOPE}
        expect("sizes of frames", sorted(sizes), [200])
        if left is caller:
            caller.interrupt()
        expect("exit of the caller", caller.wait(30), 0)
        assert time.monotonic() - hung_up >= 1, "the first Ctrl-C has cut the slots, and so shows the call's end"
        callee.interrupt()
        callee.close()


@lab.check("if the own relay serves no boxes, listen and send say so")
def _():
    path = RELAYS[0].directory / "blindrelay.conf"
    path.write_text(path.read_text().replace("boxes = 2000", "boxes = 0"))
    RELAYS[0].stop_controlplane()
    RELAYS[0].start_controlplane()
    listener = calls.Run("a", "listen", *STRICT, "--cover-interval", INTERVAL_MS)
    says(listener, "no cover traffic at relay")
    refused("too few relays", "--text", "never")
    stop(listener)


lab.run_checks()
