#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# limit: 240
"""What others on the network learn from the LAN's datagrams, and what they gain by repeating them.

    a: alice == bridge == b: bob, with e: the observer
"""
import collections

import calls
import lab
import pairs
from fixtures import lan_lab, mesh_lab, people
from fixtures.lan_peer import HERE, SEEK, SETUP, Peer, identity_key
from lab import check, expect

pairs.enter("a=cone b=@a e=@a")
lab.AFTER_CHECK.append(calls.end)
SILENCE_S = 0.4


def captured(frames, *types):
    """Ends a capture, and returns its packets of these types."""
    found = list(iter(lambda: frames.next(lambda one: one["data"][:1] == b"\n" and one["data"][1] in types, 0), None))
    frames.close()
    return found


@check("no two announcements share any content, and their size tells nothing")
def _():
    (alice, bob), carol = lan_lab.contacts("a", "b"), lan_lab.person("e")
    carol.add(bob)
    carol.add(alice)
    bob.waits("listen")
    frames = lab.Frames("b", "u0")
    searches = [one.start("lan") for one in (alice, alice, carol, carol)]
    expect("exits", [one.wait(10) for one in searches], [0, 0, 4, 4])
    alice.send(bob, "--text", "hello")
    packets = captured(frames, SEEK, HERE)
    expect("forms", sorted({(one["data"][:4].hex(), len(one["data"]), one["ttl"]) for one in packets}),
           [("0a010000", 528, 1), ("0a020000", 36, 1)])
    # A HERE goes to the seeker, and then once to the group.
    copies = [one for one in packets if one["data"][1] == HERE and one["destination"] in lan_lab.GROUPS]
    packets = [one for one in packets if one not in copies]
    sent = [collections.Counter((one["source"], one["data"]) for one in some) for some in (copies, packets)]
    assert len(packets) >= 30, len(packets)
    expect("copies without an original", list(sent[0] - sent[1]), [])
    # A HERE ends with the nonce of the SEEK that it answers.
    contents = [one["data"][4:528 if one["data"][1] == SEEK else 24] for one in packets]
    pieces = collections.Counter(one[at:at + 6] for one in (*contents, *map(identity_key, (alice, bob, carol)))
                                 for at in range(len(one) - 5))
    expect("most copies of any six bytes", max(pieces.values()), 1)


@check("only a contact recognises the answer; a stranger with the card and a replay get the same noise")
def _():
    alice, bob = lan_lab.contacts("a", "b")
    bob.waits("listen")
    honest = Peer("a", alice, bob)
    seek = honest.make_seek()
    expect("alice", honest.ask(seek), "messages")
    expect("a replay from another address", Peer("e", alice, bob).ask(seek), "noise")
    expect("a stranger", Peer("e", lan_lab.person("e"), bob).ask(), "noise")
    for to in honest.listener, (honest.listener[0], lan_lab.PORT):
        expect("a SEEK that may have passed a router", honest.ask(to=to, seconds=SILENCE_S), None)


@check("a running listener follows each change of the contacts at once")
def _():
    alice, bob = lan_lab.contacts("a", "b")
    bob.add(lan_lab.person("e"))
    bob.waits("answer", "--auto", *people.QUIET)
    peer = Peer("a", alice, bob)
    for action, *more, wanted in (("privacy", "relay", "noise"), ("privacy", "hidden", "noise"), ("privacy", "direct", "calls"),
                                  ("remove", "noise"), ("add", alice.card, "calls"), ("block", "noise")):
        bob.run("contacts", action, alice.name, *more)
        expect(f"after {action} {more}", peer.ask(), wanted)
    bob.run("lan", "off")
    expect("after lan off", peer.ask(seconds=SILENCE_S), None)


@check("a recorded offer does not ring, even with a fresh tag; with another contact's tag it gets no answer")
def _():
    (alice, bob), carol = lan_lab.contacts("a", "b"), lan_lab.person("e")
    bob.add(carol)
    frames = lab.Frames("b", "u0")
    mesh_lab.hang_up(*lan_lab.talk(alice, bob))
    parts = {one["data"][24:] for one in captured(frames, SETUP) if not one["outgoing"]}
    answering = bob.waits("answer", "--auto", *people.QUIET)
    for person, seconds in (carol, SILENCE_S), (alice, 10):
        peer = Peer("e", person, bob)
        expect("role", peer.ask(), "calls")
        for part in parts:
            peer.send_setup(part)
        expect("an answer", lab.receive(peer.socket, seconds)[0] is not None, person is alice)
    lab.stays(lambda: not answering.last("incoming"), 1, "no ring")


@check("no datagram of the LAN leaves by default, or with --no-lan, --relay-only or --cover")
def _():
    relay = "--relay", pairs.relay().address4
    (alice, bob), carol = lan_lab.contacts("a", "b", *relay), lan_lab.person("b", *relay, lan=None)
    carol.add(alice)
    frames = lab.Frames("b", "u0")
    for person, *options in (carol,), (bob, "--no-lan"), (bob, "--relay-only"), (bob, "--cover", "call"):
        person.waits("answer", "--auto", *people.QUIET, *options, until="registered")
        person.run("call", alice.name, *people.QUIET, *options, code=4)
    alice.run("lan", code=4)
    expect("directions", sorted({one["outgoing"] for one in captured(frames, SEEK, HERE, SETUP)}), [False])


lab.run_checks()
