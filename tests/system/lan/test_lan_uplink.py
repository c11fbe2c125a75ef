#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# limit: 300
"""The LAN beside a relay: each stands in for the other.

    a ==+== bridge, router -- uplink -- relay
    b ==+
"""
import pathlib

import calls
import lab
import pairs
from fixtures import lan_lab, mesh_lab, people
from lab import check, expect

pairs.enter("a=cone b=@a")
if lab.coturn():
    lab.skip("turnserver knows nothing of the native protocol")
UPLINK, RELAY = pairs.host("a"), pairs.relay()
lab.AFTER_CHECK += [calls.end, UPLINK.mend, lambda: lan_lab.keep_apart("a", False)]


def wait_for_leg():
    """Waits until a frame has passed the relay by handle."""
    capture = pairs.Capture("relay1", f"src host {RELAY.address4} and udp[8] = 6")
    try:
        lab.wait_for(lambda: capture.path.stat().st_size > 24, 30, "the relay's leg")
    finally:
        capture.stop()


@check("the uplink comes and goes during a call, and no frame is lost")
def _():
    UPLINK.cut()
    call = lan_lab.talk(*lan_lab.contacts("a", "b", "--relay", RELAY.address4))
    UPLINK.mend()
    wait_for_leg()
    UPLINK.cut()
    call[0].hears(75)
    UPLINK.mend()
    call[1].hears(25)
    expect("lost frames", mesh_lab.hang_up(*call), [0, 0])


@check("a text and a call need no name server; later the relay takes that call over")
def _():
    with lan_lab.own_names("a", "b") as set_names:
        alice, bob = lan_lab.contacts("a", "b", "--relay", "relay.test")
        listening = bob.waits("listen")
        expect("way", alice.send(bob, "--text", "hello")["way"], "lan")
        call = lan_lab.talk(alice, bob)
        set_names(f"{RELAY.address4} relay.test\n")
        listening.event("registered")
        wait_for_leg()
        lan_lab.keep_apart("a", True)
        lab.wait_for(lambda: all(side.is_on("relay") for side in call), 15, "the relay")
        call[0].hears(25)
        mesh_lab.hang_up(*call)


@check("on a network that keeps clients apart, the relay carries call, text and file")
def _():
    lan_lab.keep_apart("a", True)
    alice, bob = lan_lab.contacts("a", "b", "--relay", RELAY.address4)
    listening = bob.waits("listen", "--dir", bob.folder, until="registered")
    call = lan_lab.talk(alice, bob, until="registered")
    alice.run("lan", code=4, says="isolates clients from each other")
    assert call[0].is_on("relay"), call[0].last("path")
    expect("lost frames", mesh_lab.hang_up(*call), [0, 0])
    file = people.file("file", 1_100_000)
    alice.send(bob, "--text", "hello")
    expect("way of the file", alice.send(bob, file)["way"], "relay")
    expect("text", listening.event("text")["text"], "hello")
    assert (bob.folder / file.name).read_bytes() == file.read_bytes(), "the file has changed"


@check("without an uplink, a call and a text find a contact whose first answers are lost")
def _():
    UPLINK.cut()
    lan_lab.keep_apart("a", True)
    with lan_lab.own_names("a"):
        alice, bob = lan_lab.contacts("a", "b", "--relay", "relay.test")
        bob.waits("listen")
        bob.waits("answer", "--auto", *people.QUIET)
        frames = lab.Frames("a", "lo")
        sending, calling = alice.start("send", bob.name, "--text", "x"), alice.start("call", bob.name, *people.QUIET)
        assert frames.next(lambda one: one["destination_port"] == 53, 30), "the brief search has not ended"
        lan_lab.keep_apart("a", False)
        calling.event("answered")
        expect("send", (sending.wait(30), sending.events[0].get("way")), (0, "lan"))


@check("the relay completes a file whose LAN has failed")
def _():
    alice, bob = lan_lab.contacts("a", "b", "--relay", RELAY.address4)
    listening = bob.waits("listen", "--dir", bob.folder, until="registered")
    file, frames = people.file("broken", 2_000_000), lab.Frames("b", "u0")
    expect("tc", lab.run_in("a", *"tc qdisc add dev u0 root tbf rate 1mbit burst 70k latency 50ms".split()).returncode, 0)
    sending = alice.start("send", bob.name, file)
    for _ in range(20):
        assert frames.next(lambda one: len(one["data"]) > 1000, 30), "the file does not come"
    lan_lab.keep_apart("a", True)
    lab.run_in("a", *"tc qdisc del dev u0 root".split())
    expect("send", (sending.wait(90), sending.events[0].get("way"), sending.errors()), (0, "relay", ""))
    assert pathlib.Path(listening.event("file")["path"]).read_bytes() == file.read_bytes(), "the file has changed"


lab.run_checks()
