#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""A file goes from one host behind a NAT to another without the relay, and goes on where it was: when the NAT rebinds, and
when the sender is stopped and started. A call beside it keeps its part of a narrow line. Only contacts get it that way:
others do not learn where somebody is. A voice may travel by QUIC, too.

    a (cone) == NAT == core == NAT == (cone) b; s (no contact of b) beside a
"""
import collections
import json
import os
import pathlib
import signal
import subprocess

import calls
import lab
import pairs
from fixtures import quality_lab

pairs.enter("a=cone b=cone s=@a")
RELAY = pairs.relay()
KEY = json.loads(RELAY.ctl("-j", "status").stdout)["registration"]["relay_key"]
FOLDER = pathlib.Path(os.environ["LAB_DIR"], "files")
FOLDER.mkdir()
SIZE = 12_000_000
PIECES = os.urandom(1 << 20)


def relaycall(who, *arguments):
    return [os.environ["LAB_BIN"] + "/relaycall", "-j", "--identity", str(FOLDER.parent / f"{who}.id"), *map(str, arguments)]


def run(who, *arguments):
    done = pairs.host(who).run(*relaycall(who, *arguments))
    assert done.returncode == 0, done.stderr
    return [json.loads(line) for line in done.stdout.splitlines()]


def file(name, size):
    path = FOLDER.parent / name
    path.write_bytes((PIECES * (size // len(PIECES) + 1))[:size])
    return path


CARDS = {who: run(who, "id", "--relay", RELAY.address4, "--relay-key", KEY)[0]["contact"] for who in "abs"}
run("b", "contacts", "add", "a", CARDS["a"])
LISTEN = pairs.host("b").popen(*relaycall("b", "listen", "--dir", FOLDER), stdout=subprocess.PIPE, text=True)
assert json.loads(LISTEN.stdout.readline())["event"] == "registered"


def arrived(path):
    said = {"event": ""}
    while said["event"] != "file":  # it may tell of its relay as well
        said = json.loads(LISTEN.stdout.readline())
    got = pathlib.Path(said["path"])
    assert got.read_bytes() == path.read_bytes(), f"{got} is not what was sent"
    got.unlink()
    return said


@lab.check("a file goes directly, while the NAT rebinds")
def _():
    film = file("film.mkv", SIZE)
    sending = pairs.host("a").popen(*relaycall("a", "send", CARDS["b"], film), stdout=subprocess.PIPE, text=True)
    part = wait_for_part(SIZE // 8)
    pairs.host("a").rebind()
    said = json.loads(sending.communicate(timeout=90)[0])
    lab.expect("exit of send", sending.returncode, 0)
    lab.expect("way", (said["result"], said["way"]), ("sent", "direct"))
    lab.expect("hash at both ends", arrived(film)["blake3"], said["blake3"])
    assert not part.exists()


def wait_for_part(size):
    """The hidden file that grows in the folder."""
    def found():
        return [path for path in FOLDER.glob(".relaycall-*") if path.stat().st_size > size]
    lab.wait_for(found, 30, f"{size} bytes to arrive")
    return found()[0]


@lab.check("the sender is stopped, and goes on where it was")
def _():
    film = file("second.mkv", 2 * SIZE)
    sending = pairs.host("a").popen(*relaycall("a", "send", CARDS["b"], film), stdout=subprocess.PIPE, text=True)
    part = wait_for_part(SIZE // 4)
    sending.send_signal(signal.SIGINT)
    lab.expect("exit of an interrupted send", sending.wait(30), 130)
    there = part.stat().st_size
    before = pairs.host("a").seen_by_wire()["out"]["put"]
    said = run("a", "send", CARDS["b"], film)[0]
    packets = pairs.host("a").seen_by_wire()["out"]["put"] - before
    lab.expect("result", (said["result"], said["way"]), ("sent", "direct"))
    arrived(film)
    assert packets * 1200 < 2 * SIZE - there + SIZE // 4, f"{packets} packets for what was left of {2 * SIZE - there} bytes"


@lab.check("a file that changes while it is read is not sent, and nothing stays of it")
def _():
    film = file("changed.mkv", SIZE)
    pairs.host("a").set("out", rate=40000, queue=500)
    sending = pairs.host("a").popen(*relaycall("a", "send", CARDS["b"], film), stdout=subprocess.DEVNULL,
                                    stderr=subprocess.PIPE, text=True)
    wait_for_part(SIZE // 8)
    with open(film, "r+b") as saved:
        saved.write(b"another version")
    said = sending.communicate(timeout=90)[1]
    pairs.host("a").set("out", rate=0)
    lab.expect("exit of send", sending.returncode, 1)
    assert "changed while it was read" in said, said
    lab.wait_for(lambda: not list(FOLDER.iterdir()), 15, "the part to be removed")


@lab.check("the sender is killed, and goes on where it was")
def _():
    film = file("killed.mkv", 2 * SIZE)
    sending = pairs.host("a").popen(*relaycall("a", "send", CARDS["b"], film), stdout=subprocess.DEVNULL)
    wait_for_part(SIZE // 4)
    sending.kill()
    sending.wait()

    def sent():
        return pairs.host("a").run(*relaycall("a", "send", CARDS["b"], film)).returncode == 0
    lab.wait_for(sent, 8, "the file to be taken again")  # its call lives for half a minute
    arrived(film)


@lab.check("the same file twice at once arrives once, and a full disk keeps no part")
def _():
    film = file("twice.mkv", SIZE)
    pairs.host("a").set("out", rate=20000, queue=500)
    first = pairs.host("a").popen(*relaycall("a", "send", CARDS["b"], film), stdout=subprocess.DEVNULL)
    wait_for_part(SIZE // 8)
    second = pairs.host("a").run(*relaycall("a", "send", CARDS["b"], film))
    lab.expect("exit of the second", second.returncode, 4)
    assert "is already receiving it" in second.stderr, second.stderr
    pairs.host("a").set("out", rate=0)
    lab.expect("exit of the first", first.wait(60), 0)
    arrived(film)
    with open(file("huge", 0), "wb") as huge:
        huge.truncate(5 * 10**12)  # a hole, larger than the disk
    third = pairs.host("a").run(*relaycall("a", "send", CARDS["b"], huge.name))
    assert third.returncode == 4 and "no free space" in third.stderr, third.stderr
    lab.expect("left in the folder", list(FOLDER.iterdir()), [])


@lab.check("somebody who is no contact sends by the relay")
def _():
    photo = file("photo.jpg", 1_500_000)
    said = run("s", "send", CARDS["b"], photo)[0]
    lab.expect("result", (said["result"], said.get("way")), ("sent", None))
    arrived(photo)


@lab.check("a file leaves room for a call on the same narrow line")
def _():
    # Without it the queue is half a second long, and packets get lost. A busy machine makes some of it by itself.
    calls.PLACES.update(a="a", b="b")
    calls.CARDS.update(CARDS)
    calling, answering = quality_lab.talk("a", "b", "speech", "none")
    pairs.host("a").set("out", rate=2000, queue=500)
    before = pairs.host("a").seen_by_wire()["out"]
    sending = pairs.host("a").popen(*relaycall("a", "send", CARDS["b"], file("third.mkv", SIZE)), stdout=subprocess.DEVNULL)
    wait_for_part(200_000)
    wire = pairs.host("a").seen_by_wire()["out"]
    sending.send_signal(signal.SIGINT)
    lab.expect("exit of an interrupted send", sending.wait(30), 130)
    pairs.host("a").set("out", rate=0)
    lab.expect("packets that the line has dropped", wire["lost"] - before["lost"], 0)
    lab.timed("file-queue", wire["waited ms"], 150)
    calling.interrupt()
    lab.expect("exits", (calling.wait(30), answering.wait(30)), (0, 0))


@lab.check("a voice travels by QUIC")
def _():
    calling, answering = quality_lab.talk("a", "b", "speech", "none", "--quic")
    lab.wait_for(lambda: calling.is_on("direct"), 30, "the direct path")
    seen = []

    def quic_alone():
        """Looks at the direct path for a second or two. If a pause of the machine makes it seem dead, QUIC leaves it."""
        capture = pairs.Capture("a", f"udp and host {pairs.host('b').outside4}")
        calling.event("status", len([event for event in calling.events if event.get("event") == "status"]) + 2)
        first = [packet[28] for _, packet in capture.packets() if len(packet) > 150]  # a frame, not a check
        seen.append(collections.Counter("QUIC" if byte & 0x40 else "other" for byte in first))
        return seen[-1]["QUIC"] > 20 and seen[-1]["other"] == 0
    lab.wait_for(quic_alone, 15, lambda: f"a second in which all voice travels by QUIC: {seen}")
    calling.interrupt()
    lab.expect("exits", (calling.wait(30), answering.wait(30)), (0, 0))
    for run in calling, answering:
        lab.expect("frames lost", run.record()["voice"]["lost"], 0)


@lab.check("listen ends in order")
def _():
    LISTEN.send_signal(signal.SIGINT)
    lab.expect("exit of listen", LISTEN.wait(20), 0)


@lab.check("listen --once ends after a file, and its sender knows that it was kept")
def _():
    film = file("last.mkv", SIZE)
    listening = pairs.host("b").popen(*relaycall("b", "listen", "--dir", FOLDER, "--once"), stdout=subprocess.PIPE, text=True)
    assert json.loads(listening.stdout.readline())["event"] == "registered"
    sending = pairs.host("a").popen(*relaycall("a", "send", CARDS["b"], film), stdout=subprocess.DEVNULL)
    lab.expect("exit of listen --once", listening.wait(30), 0)
    lab.expect("exit of send", sending.wait(10), 0)


lab.run_checks()
