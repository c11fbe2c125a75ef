#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""The names that callers are shown by: contacts, strangers, an impostor, a contact who is reached elsewhere, and another
person's card under bob's roof. relaycall refuses before either side hears the other.

    alice, carol (client) 11.0.0.2 == 11.0.0.1 relay 11.0.1.1 == 11.0.1.2 bob (peer)
"""
import contextlib
import os
import pathlib
import re
import socket
import subprocess
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
import calls
import lab

lab.enter()
calls.begin()
# These two get no calls, and have keys of other people.
calls.PLACES["mallory"] = "client"
calls.PLACES["impostor"] = "peer"


def contacts(who, *arguments):
    done = subprocess.run([lab.LAB_BIN + "/relaycall", "-j", "--identity", calls.path(who + ".id"), "contacts", *arguments],
                          stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=10)
    assert done.returncode == 0, done.stderr
    return done.stdout


def seeds_of(name, identity, delivery):
    """An identity file with the identity of one and the delivery key of another."""
    files = {part: pathlib.Path(calls.path(who + ".id")).read_text()
             for part, who in (("identity", identity), ("delivery", delivery))}
    line = re.search("^delivery-seed = .*$", files["delivery"], re.M).group()
    text = re.sub("^delivery-seed = .*$", line, files["identity"], flags=re.M)
    file = pathlib.Path(calls.path(name + ".id"))
    file.touch(mode=0o600)
    file.write_text(re.sub("^namespace = .*$", re.search("^namespace = .*$", files["delivery"], re.M).group(), text, flags=re.M))
    run = calls.Run(name, "id")
    lab.expect(f"exit of {name}'s id", run.wait(10), 0)
    calls.CARDS[name] = run.events[0]["contact"]


def talk(caller, whom, *arguments):
    """A call of a second that ends well."""
    run = calls.Run(caller, "call", whom, "--in", "tone", "--out", "none", "--duration", "1", *arguments)
    lab.expect(f"exit of {caller}'s call", run.wait(20), 0)
    return run


@lab.check("by name, and shown by name; a stranger is shown by its fingerprint")
def by_name():
    contacts("alice", "add", "Bob", calls.CARDS["bob"])
    contacts("bob", "add", "alice", calls.CARDS["alice"])
    bob = calls.answer("bob", "--in", "tone", "--out", "none")
    alice = talk("alice", "bob")
    lab.expect("who was called", alice.record()["peer"]["name"], "Bob")
    lab.expect("who calls", (bob.event("incoming")["name"], bob.event("incoming")["known"]), ("alice", True))
    talk("carol", calls.CARDS["bob"])
    stranger = bob.event("incoming", 2)
    shown = subprocess.run([lab.LAB_BIN + "/relaycall", "--identity", calls.path("carol.id"), "id", "--fingerprint"],
                           capture_output=True, text=True).stdout
    lab.expect("who calls", (stranger["name"], stranger["known"]), ("unknown " + shown[:9], False))
    bob.event("ended", 2)
    bob.interrupt()
    lab.expect("bob's exit", bob.wait(10), 0)


def bob_shows_address(caller, *options):
    """Tells whether a packet of bob's own host reaches the caller's during a call that he answers."""
    bob = calls.Run("bob", "answer", "--auto", "--once", "--in", "tone", "--out", "none", *options)
    bob.event("registered")
    with lab.namespace("client"):
        wire = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK, socket.htons(3))
    with wire, contextlib.suppress(BlockingIOError):
        wire.setsockopt(socket.SOL_SOCKET, 33, 1 << 24)  # SO_RCVBUFFORCE
        talk(caller, calls.CARDS["bob"])
        lab.expect("bob's exit", bob.wait(10), 0)
        while packet := wire.recv(40):
            if packet[12:16] == socket.inet_aton(lab.PEER4) or packet[8:24] == socket.inet_pton(socket.AF_INET6, lab.PEER6):
                return True
    return False


@lab.check("a stranger's call stays on the relay, unless bob chooses otherwise; a contact's does not")
def address():
    lab.expect("a stranger, a contact, a stranger with the option",
               [bob_shows_address("carol"), bob_shows_address("alice"), bob_shows_address("carol", "--direct-strangers")],
               [False, True, True])


@lab.check("--known: a stranger is declined, and nothing rings; noted meanwhile, it is answered")
def known_only():
    bob = calls.answer("bob", "--known", "--in", "tone", "--out", "none")
    carol = calls.Run("carol", "call", calls.CARDS["bob"], "--in", "tone", "--out", "none")
    lab.expect("exit of carol's call", carol.wait(20), 4)
    contacts("bob", "add", "carol", calls.CARDS["carol"])
    talk("carol", calls.CARDS["bob"])
    lab.expect("who rang first", bob.event("incoming")["name"], "carol")
    bob.event("ended")
    contacts("bob", "remove", "carol")
    bob.interrupt()
    lab.expect("bob's exit", bob.wait(10), 0)


@lab.check("another identity where a contact is reached: refused, and said why")
def changed():
    seeds_of("mallory", "carol", "alice")
    book = contacts("bob", "list")
    bob = calls.answer("bob", "--in", "tone", "--out", "none")
    mallory = calls.Run("mallory", "call", calls.CARDS["bob"], "--in", "tone", "--out", "none")
    lab.expect("exit of mallory's call", mallory.wait(20), 4)
    talk("alice", "bob")
    lab.expect("who rang first", bob.event("incoming")["name"], "alice")
    bob.event("ended")
    bob.interrupt()
    lab.expect("bob's exit", bob.wait(10), 0)
    for words in ("a call was refused: alice is somebody else now", "relaycall contacts accept alice CARD"):
        assert words in bob.errors(), bob.errors()
    lab.expect("bob's book", contacts("bob", "list"), book)


@lab.check("a card with bob's relay and delivery key and another identity: nobody talks")
def not_bob():
    seeds_of("impostor", "nowhere", "bob")
    # With bob's relay: the other identity names one that is not there.
    relay = calls.Run("impostor", "id", "--relay", lab.RELAY4)
    lab.expect("exit of id", relay.wait(10), 0)
    bob = calls.answer("bob", "--in", "tone", "--out", "none")
    # Carol has not noted bob, so only the call itself can show it.
    carol = calls.Run("carol", "call", relay.events[0]["contact"], "--in", "tone", "--out", "none", "--timeout", "5")
    lab.expect("exit of carol's call", carol.wait(30), 4)
    lab.expect("what carol is told", carol.record()["ended"], "refused")
    alice = calls.Run("alice", "call", relay.events[0]["contact"], "--in", "tone", "--out", "none")
    lab.expect("exit of alice's call", alice.wait(10), 1)
    assert "Bob is somebody else now" in alice.errors(), alice.errors()
    bob.interrupt()
    lab.expect("bob's exit", bob.wait(10), 0)
    lab.expect("calls that rang", [e for e in bob.events if e.get("event") == "incoming"], [])


@lab.check("a contact who is reached elsewhere now: known, but only the user changes its card")
def moved():
    seeds_of("alice", "alice", "carol")
    assert calls.CARDS["alice"] not in contacts("bob", "list")
    bob = calls.answer("bob", "--in", "tone", "--out", "none")
    talk("alice", "bob")
    lab.expect("who calls", (bob.event("incoming")["name"], bob.event("incoming")["known"]), ("alice", True))
    bob.event("ended")
    bob.interrupt()
    lab.expect("bob's exit", bob.wait(10), 0)
    assert "alice shows another card without proof" in bob.errors(), bob.errors()
    assert calls.CARDS["alice"] not in contacts("bob", "list"), contacts("bob", "list")
    beside = sorted(name for name in os.listdir(lab.LAB_DIR) if name.startswith("bob.id"))
    lab.expect("files beside bob's identity", beside, ["bob.id", "bob.id.account", "bob.id.contacts", "bob.id.seen"])


@lab.check("a blocked contact and a blocked stranger do not ring until they are unblocked")
def blocked():
    contacts("bob", "remove", "alice")
    bob = calls.answer("bob", "--in", "tone", "--out", "none")
    talk("carol", calls.CARDS["bob"])
    for count, name in enumerate((bob.event("incoming")["name"], "carol"), 1):
        bob.event("ended", count)
        contacts("bob", "block", name)
        carol = calls.Run("carol", "call", calls.CARDS["bob"], "--in", "tone", "--out", "none")
        lab.expect("exit of carol's call", carol.wait(20), 4)
        contacts("bob", "unblock", name)
        talk("carol", calls.CARDS["bob"])
        contacts("bob", "add", "carol", calls.CARDS["carol"])
    bob.event("ended", 3)
    bob.interrupt()
    lab.expect("bob's exit", bob.wait(10), 0)
    lab.expect("calls that rang", sum(e.get("event") == "incoming" for e in bob.events), 3)


lab.run_checks()
