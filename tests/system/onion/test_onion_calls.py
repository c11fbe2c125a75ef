#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""A hidden call: by a circuit over three relays, both hear each other, and no relay has the addresses of both.

    caller ==07== relay 1 ==08== relay 2 or 4 ==08== relay 3 --06-- callee
"""
# light
# limit: 400
import collections
import json
import os
import pathlib
import subprocess

import calls
import lab
import pairs
from fixtures.mesh_lab import counted, hang_up, join, key, people, ring, talk, told
from lab import expect

from tests.privacy.search import Search

pairs.enter("a=none/v6 b=none/v6", relays=4, front_lines="enabled = yes")
if lab.coturn():
    lab.skip("turnserver knows nothing of the native protocol")
RELAYS = [pairs.relay(number) for number in (1, 2, 3, 4)]
KEYS = [key(relay) for relay in RELAYS]
HOMES = {"a": (RELAYS[0].address6, KEYS[0]), "b": (RELAYS[2].address6, KEYS[2])}
CELL = 316        # of voice, on the access wire
FRAME = CELL + 32  # the same between relays
DELIVERED = 36 + 738  # a box on its last hop
CALLER, CALLEE = pairs.host("a").address6, pairs.host("b").address6


def enough(capture, count):
    """The capture, once it has so many cells or frames of voice."""
    lab.wait_for(lambda: capture.path.stat().st_size > count * (CELL + 58), 60, f"{count} cells")
    return capture


def sizes(capture, first):
    """How many UDP datagrams of each size with this first byte."""
    found = collections.Counter()
    for _, packet in capture.packets():
        header = 40 if packet[0] >> 4 == 6 else 20
        if packet[6 if header == 40 else 9] == 17 and packet[header + 8:][:1] == bytes([first]):
            found[len(packet) - header - 8] += 1
    return found


def found_in(relay, daemon):
    """Which of both people's addresses are in the daemon's memory."""
    hits = Search([CALLER, CALLEE]).in_memory(int((relay.directory / f"{daemon}.pid").read_text()))[0]
    return {address for address in (CALLER, CALLEE) if any(hit.startswith(address) for hit in hits)}


def heard(run):
    """Frames of voice so far."""
    return ([0] + [event["received"] for event in run.events if event.get("event") == "status"])[-1]


@lab.check("four relays know each other and serve circuits")
def _():
    for relay in RELAYS:
        seed = [f"seed = {KEYS[0]} {RELAYS[0].address4}"] if relay.number > 1 else []
        path = relay.directory / "blindrelay.conf"
        path.write_text(path.read_text().replace("name = lab", f"name = relay-{relay.number}"))
        join(relay, *seed, "[onion]", "circuits = 64")  # few, so that there is less memory to search
    lab.wait_for(lambda: {told(relay, "mesh")["records"] for relay in RELAYS} == {3}, 60, "all to know each other")


@lab.check("both hear each other, and one size is all that shows between relays")
def _():
    seen = {}

    def look():
        seen["live"] = [told(relay, "circuits")["small"]["live"] for relay in RELAYS]
        seen["first"], seen["last"] = ([found_in(relay, daemon) for daemon in ("dataplane", "controlplane")]
                                       for relay in (RELAYS[0], RELAYS[2]))
        captures = {where: pairs.Capture(where, "udp") for where in ("a", "relay3")}
        seen["cells"], seen["frames"] = sizes(enough(captures["a"], 200), 7), sizes(enough(captures["relay3"], 200), 8)

    talk("a", "b", HOMES, "--hidden", "-v", meanwhile=look)
    if sum(live > 0 for live in seen["live"]) != 3:
        raise AssertionError(f"circuits for voice through the relays: {seen['live']}")
    # The first relay's control plane has the caller's while it makes circuits.
    expect("addresses at the caller's relay", [set.union(*seen["first"])], [{CALLER}])
    expect("addresses at the callee's relay", seen["last"], [{CALLEE}, set()])
    # Beside voice there are the empty cells that keep circuits, and between relays chaff and PING.
    for what, size in ("cells", CELL), ("frames", FRAME):
        found = seen[what]
        if found[size] < 100 or found[size] < 0.9 * (found.total() - sum(found[other] for other in (1148, 1180, 72))):
            raise AssertionError(f"sizes of {what}: {json.dumps(found)}")


@lab.check("a block at either end's relay stops a hidden call in both directions, until it is lifted")
def _():
    def dropped(relay):
        return counted(relay, "drops", "to_blocked")

    calling, answering, _said = ring("a", "b", HOMES, "--hidden")
    try:
        for relay, address in (RELAYS[0], CALLER), (RELAYS[2], CALLEE):
            expect("block", relay.ctl("guard", "block", address).returncode, 0)
            try:
                lab.wait_for(lambda: dropped(relay) > 0, 10, "the block")
                seen, before = pairs.Capture(f"relay{relay.number}", f"udp and dst {address}"), dropped(relay)
                lab.wait_for(lambda: dropped(relay) > before + 10, 10, "more voice")
                expect("packets to the blocked address", len(seen.packets()), 0)
                assert counted(relay, "events", "steer_drop_blocked") + counted(relay, "drops", "blocked") > 0
            finally:
                relay.ctl("guard", "remove", address)
            so_far = {run: heard(run) for run in (calling, answering)}
            lab.wait_for(lambda: all(heard(run) > count + 20 for run, count in so_far.items()), 30, "voice")
    finally:
        hang_up(calling, answering)


@lab.check("nobody is asked where the callee's relay is: its name need not exist")
def _():
    calls.Run("b", "id", "--relay", "relay.invalid", "--relay-key", KEYS[2]).wait(10)
    named = calls.Run("b", "id")
    expect("exit of id", named.wait(10), 0)
    calls.Run("b", "id", "--relay", HOMES["b"][0], "--relay-key", KEYS[2]).wait(10)
    answering = calls.answer("b", "--once", "--in", "tone", "--out", "none")
    calling = calls.Run("a", "call", "--hidden", named.events[0]["contact"], "--in", "tone", "--out", "none", "--duration", "1")
    expect(f"exit of call: {calling.errors()}", calling.wait(60), 0)
    expect("exit of answer", answering.wait(10), 0)


def send_line(text, *options):
    """`relaycall send`, once the contact has shown the text."""
    listening = calls.Run("b", "listen", "--once")
    listening.event("registered")
    sent = calls.Run("a", "send", "--hidden", calls.CARDS["b"], "--text", text, *options)
    code = sent.wait(60)
    expect(f"exit of send: {sent.errors()} {sent.events}; the listener: {listening.events}", code, 0)
    expect("exit of listen", listening.wait(20), 0)
    expect("the text", [(event["text"], event["id"], event["post_quantum"]) for event in listening.events if "text" in event],
           [(text, sent.events[0]["id"], True)])
    return sent


@lab.check("the first hidden line goes by a circuit")
def _():
    said = send_line("first").events[0]
    expect("what relaycall says", (said["result"], said["confirmed"], len(set(said["relays"]))), ("sent", True, 3))


@lab.check("the next one goes by a box over all four relays, and its receipt comes by another one")
def _():
    said = send_line("hello").events[0]
    expect("what relaycall says", (said["result"], said["confirmed"], len(set(said["relays"]))), ("sent", True, 4))
    # On a busy machine the text may have gone by two ways.
    boxes = [told(relay, "circuits")["boxes"] for relay in RELAYS]
    expect("which relays passed boxes on", [relay["passed_on"] > 0 for relay in boxes], [True] * 4)
    expect("which relays delivered one", [relay["delivered"] > 0 for relay in boxes], [True, False, True, False])


@lab.check("on the last hop, the shortest text, the longest one and their receipts have one size")
def _():
    captures = [pairs.Capture(where, "udp") for where in "ab"]
    for text in "x", "y" * 492:
        expect("relays of a box", len(send_line(text).events[0]["relays"]), 4)
    expect("sizes of data by address", [set(sizes(capture, 5)) for capture in captures], [{DELIVERED}] * 2)


@lab.check("if the contact has lost the thread's key, a line arrives by a circuit")
def _():
    os.unlink(calls.path("b.id.threads"))
    expect("relays", len(send_line("lost key", "--timeout", 8).events[0]["relays"]), 3)


@lab.check("the contact's relay is restarted again and again, which changes its keys for boxes, and a line is confirmed")
def _():
    listening = calls.Run("b", "listen")
    listening.event("registered")
    for text in "before", "after":
        sent = calls.Run("a", "send", "--hidden", calls.CARDS["b"], "--text", text)
        expect(f"exit of send: {sent.errors()}", sent.wait(60), 0)
        expect("relays of a box", len(sent.events[0]["relays"]), 4)
        for _ in range(4 if text == "before" else 0):
            RELAYS[2].stop_controlplane()
            RELAYS[2].start_controlplane()
    listening.interrupt()
    expect("exit of listen", listening.wait(10), 0)
    expect("the texts", [event["text"] for event in listening.events if "text" in event], ["before", "after"])


@lab.check("if the contact is not at its first relay, a hidden line goes to the second, and is shown once")
def _():
    calls.PLACES["two"] = "b"
    both = calls.Run("two", "id", "--relay", RELAYS[1].address6, "--relay-key", KEYS[1],
                     "--second-relay", HOMES["b"][0], "--second-relay-key", KEYS[2])
    expect("id", both.wait(10), 0)
    expect("id", calls.Run("two", "id", "--relay", HOMES["b"][0], "--relay-key", KEYS[2], "--no-second-relay").wait(10), 0)
    listening = calls.Run("two", "listen")
    listening.event("registered")
    for text in "by a circuit", "by a box":
        sent = calls.Run("a", "send", both.events[0]["contact"], "--hidden", "--text", text, "--timeout", 90)
        expect(f"exit of send: {sent.errors()}", sent.wait(120), 0)
        expect("the last relay", sent.events[0]["relays"][-1], "relay-3")
        expect("a session", "blake3" in sent.events[0], text == "by a circuit")
    listening.interrupt()
    expect("exit of listen", listening.wait(10), 0)
    expect("the texts", [event["text"] for event in listening.events if "text" in event], ["by a circuit", "by a box"])


@lab.check("a longer line and a file arrive by circuits")
def _():
    send_line("long " * 150)
    long, folder = pathlib.Path(calls.path("long")), pathlib.Path(calls.path("kept"))
    long.write_bytes(os.urandom(300000))
    folder.mkdir()
    listening = calls.Run("b", "listen", "--once", "--dir", folder)
    listening.event("registered")
    sent = calls.Run("a", "send", "--hidden", calls.CARDS["b"], long)
    expect(f"exit with a file: {sent.errors()}", sent.wait(60), 0)
    expect("exit of listen", listening.wait(10), 0)
    kept = [event["path"] for event in listening.events if "path" in event]
    expect("what arrived", pathlib.Path(kept[0]).read_bytes() == long.read_bytes(), True)


def rate():
    """Cells of each size a second on the caller's wire."""
    capture = enough(pairs.Capture("a", "udp"), 250)
    packets = capture.packets()
    return {size: count / (packets[-1][0] - packets[0][0]) for size, count in sizes(capture, 7).items()}


@lab.check("a covered call does not show")
def _():
    answering = calls.answer("b", "--auto", "--in", "speech", "--out", "none")
    calling = calls.Run("a", "call", calls.CARDS["b"], "--cover", "always", "--in", "speech", "--out", "none",
                        stdin=subprocess.PIPE)
    calling.event("hidden", 1, 60)
    silent = rate()
    calling.say("y")
    calling.event("answered", 1, 60)
    for run in calling, answering:
        lab.wait_for(lambda r=run: heard(r) > 50, 60, "a second of voice")
    spoken = rate()
    calling.interrupt()  # which hangs up, and the cover stays
    calling.event("ended", 1, 60)
    after = rate()
    for found in silent, spoken, after:
        expect("sizes", sorted(found), [CELL, 1148])
    # Exact figures are test_onion_cover's: here others use the processor, too, and slots that a program misses stay empty.
    # Without cover there is a cell every five seconds, and in a call there are a hundred a second more.
    rates = [found[CELL] for found in (silent, spoken, after)]
    if min(rates) < 5 or rates[1] > 1.6 * max(rates[0], rates[2]):
        raise AssertionError(f"cells a second before, in and after a call: {rates}")
    calling.interrupt()
    expect(f"exit: {calling.errors()}", calling.wait(10), 0)
    answering.interrupt()


@lab.check("circuits serve a network that lets no UDP in, by TLS: for a line, and a call that outlives the relay between")
def _():
    rules = ("add table ip6 gate; add chain ip6 gate every { type filter hook input priority -10; };"
             "add rule ip6 gate every meta l4proto udp drop")
    expect("nft", lab.run_in("a", "nft", rules).stderr, "")
    people(HOMES)
    expect("how it went", "by TLS" in send_line("by TLS").errors(), True)
    answering = calls.answer("b", "--in", "speech", "--out", "none")
    calling = calls.call("a", "b", "--hidden", "--in", "speech", "--out", "none")

    def talk_on():
        for run in calling, answering:
            before = heard(run)
            lab.wait_for(lambda r=run, b=before: heard(r) > b + 50, 30, "a second of voice")

    def between():
        """The relay that the call goes by now. It may have moved before, to the quicker circuit."""
        return [event["relays"][1] for event in calling.events if event.get("event") == "hidden"][-1]
    talk_on()
    assert "by TLS" in calling.errors(), "the call did not go by TLS"
    killed = between()
    RELAYS[int(killed[-1]) - 1].kill()
    other, = {"relay-2", "relay-4"} - {killed}
    lab.wait_for(lambda: between() == other, 60,
                 lambda: f"the call to go on by {other}: {calling.errors()} {calling.events[-5:]} {answering.errors()}")
    talk_on()
    calling.interrupt()
    expect(f"exit: {calling.errors()}", calling.wait(20), 0)
    answering.interrupt()


@lab.check("if the first relay of the caller is dead, hidden calls and texts begin at the second")
def _():
    dead, = (relay for relay in (RELAYS[1], RELAYS[3]) if relay.ctl("status").returncode != 0)
    calls.PLACES["moved"] = "a"
    expect("id", calls.Run("moved", "id", "--relay", dead.address6, "--second-relay", HOMES["a"][0]).wait(10), 0)
    quiet = "--in", "tone", "--out", "none"
    waiting = calls.answer("b", *quiet), calls.Run("b", "listen")
    waiting[1].event("registered")
    runs = (calls.call("moved", "b", "--hidden", *quiet, "--duration", 1),
            calls.Run("moved", "send", calls.CARDS["b"], "--hidden", "--text", "x" * 2000))
    try:
        for run in runs:
            expect(f"exit: {run.errors()}", run.wait(90), 0)
            assert "trying other relays" in run.errors(), run.errors()
    finally:
        for run in waiting:
            run.interrupt()
            run.wait(10)


@lab.check("drain --wait at a relay between waits for its circuits, which the deadline ends")
def _():
    between, = (relay for relay in (RELAYS[1], RELAYS[3]) if relay.ctl("status").returncode == 0)
    calling, answering, _said = ring("a", "b", HOMES, "--hidden")
    try:
        status = told(between, "status")
        expect("calls there", (status["allocations"], status["registration"]["handles"]), (0, 0))
        expect("circuits before it", told(between, "circuits")["small"]["live"] > 0, True)
        expect("drain", between.ctl("drain", "--deadline", "2", "--wait").returncode, 0)
        expect("circuits after it", told(between, "circuits")["small"]["live"], 0)
    finally:
        for run in calling, answering:
            run.close()


lab.run_checks()
