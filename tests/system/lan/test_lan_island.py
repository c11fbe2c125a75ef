#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# limit: 240
"""Identities that never had a relay call each other and send messages, on networks without a router.

    a == bridge == b     IPv4 alone                c == bridge == d     link-local IPv6 alone
"""
import subprocess

import calls
import lab
import pairs
from fixtures import lan_lab, mesh_lab, people
from lab import check, expect

pairs.enter("a=cone b=@a c=cone d=@c")
lab.AFTER_CHECK.append(calls.end)
lan_lab.make_island(4, "a", "b")
lan_lab.make_island(6, "c", "d")
FILES = people.file("large", 3_000_000), people.file("empty", 0)


def converse(*hosts):
    alice, bob = lan_lab.contacts(*hosts)
    listening = bob.waits("listen", "--dir", bob.folder)
    call = lan_lab.talk(alice, bob)
    expect("found", sorted((one["name"], one["takes"]) for one in alice.run("lan")),
           [(bob.name, "calls"), (bob.name, "messages")])
    expect("lost frames", mesh_lab.hang_up(*call), [0, 0])
    for number, text in enumerate(("grüß dich", "", "x" * 65536), 1):
        expect("way", alice.send(bob, "--text", text)["way"], "lan")
        shown = listening.event("text", number)
        expect("text", (shown["name"], shown["text"], shown["post_quantum"]), (alice.name, text, True))
    for file in FILES:
        alice.send(bob, file)
        assert (bob.folder / file.name).read_bytes() == file.read_bytes(), "the file has changed"
    listening.interrupt()
    expect("end of listen", (listening.wait(10), listening.errors()), (0, "relaycall: leaving\n"))


check("call, texts and files over IPv4 alone")(lambda: converse("a", "b"))
check("call, texts and files over link-local IPv6 alone")(lambda: converse("c", "d"))


@check("--ask, --once and the lack of --dir hold on the LAN")
def _():
    alice, bob = lan_lab.contacts("a", "b")
    listening = bob.waits("listen", "--ask", "--once", stdin=subprocess.PIPE)
    alice.run("send", bob.name, FILES[0], code=4, says="declined")
    for number, (reply, code) in enumerate((("n", 4), ("y", 0)), 1):
        sending = alice.start("send", bob.name, "--text", reply)
        lab.wait_for(lambda: listening.errors().count("has a text") == number, 10, listening.errors)
        listening.say(reply)
        expect("exit of send", sending.wait(10), code)
    expect("exit of listen", listening.wait(10), 0)
    expect("texts", [one["text"] for one in listening.events if "text" in one], ["y"])


@check("one of two devices rings, and its refusal ends the call")
def _():
    alice, bob = lan_lab.contacts("a", "b")
    devices = [bob.waits("answer", "--ask", *people.QUIET, stdin=subprocess.PIPE) for _ in range(2)]
    calling = alice.start("call", bob.name, *people.QUIET)
    lab.wait_for(lambda: [one for one in devices if one.last("incoming")], 10, "a ring")[0].say("n")
    expect("exit of call", (calling.wait(10), "declined" in calling.errors()), (4, True))
    expect("devices that rang", sum(bool(one.last("incoming")) for one in devices), 1)


@check("an identity with several devices takes a call and a text without any relay")
def _():
    alice, bob = lan_lab.contacts("a", "b")
    with open(calls.path(bob.name + ".id"), "a") as identity:
        identity.write(f"device = {'A' * 43}\n")
    listening = bob.waits("listen")
    mesh_lab.hang_up(*lan_lab.talk(alice, bob))
    alice.send(bob, "--text", "here")
    expect("text", listening.event("text")["text"], "here")


@check("each failure names its cause")
def _():
    alice, bob = lan_lab.contacts("a", "b")
    alice.run("send", bob.name, "--text", "x", "--timeout", 1, code=4, says="not found on this network")
    alice.run("call", bob.name, *people.QUIET, "--timeout", 1, code=4, says="not found on this network")
    alice.run("send", bob.name, "--text", "x", "--later", code=2, says="no relay that could store")
    alice.run("lan", "maybe", code=2, says="give on, off, find")
    alice.run("lan", "OFF")
    alice.run("send", bob.name, "--text", "x", code=2, says="relaycall lan on")
    alice.run("lan", code=2, says="relaycall lan on")


@check("a listener that starts without a network is found when it gets one")
def _():
    alice, bob = lan_lab.contacts("a", "b")
    lan_lab.ip("b", "address", "flush", "dev", "u0")
    listening = bob.waits("listen")
    bob.run("lan", code=3, says="no local network")
    bob.run("send", alice.name, "--text", "x", code=4, says="no local network")
    bob.run("call", alice.name, *people.QUIET, code=4, says="no local network")
    lan_lab.make_island(4, "b", "a")
    expect("reachable", [listening.event("lan", number)["reachable"] for number in (1, 2)], [False, True])
    alice.send(bob, "--text", "there")


lab.run_checks()
