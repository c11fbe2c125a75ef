#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# limit: 300
# light
# sanitizers
"""Relays forward sealed requests as docs/users/forwarding.md says, and each one sees one end.

  a -- own relay == mesh, with a middle relay == far relay -- b
"""
import base64
import contextlib
import os
import re
import ssl
import time
from unittest import mock

import lab
import pairs
from fixtures import forwarding, letter_files, letter_peer, letters, mesh_lab, people, postage, waking
from fixtures.people import Run
from lab import check, expect

pairs.enter("a=none b=none", relays=3, front_lines="enabled = yes", services_lines="enabled = yes", quiet=1)
if lab.coturn():
    lab.skip("relay-services is not coturn's")
OWN, FAR, MIDDLE = RELAYS = [pairs.relay(number) for number in (1, 2, 3)]
KEYS = {relay: base64.b64decode(mesh_lab.key(relay)) for relay in RELAYS}
UNKNOWN, CONFLICT, NOT_SERVED = 20, 34, 37
for one in RELAYS:
    mesh_lab.join(one, *[f"seed = {mesh_lab.key(OWN)} {OWN.address4}"] * (one is not OWN))
lab.wait_for(lambda: all(mesh_lab.told(one, "mesh")["records"] == 2 for one in RELAYS), 30, "the mesh")


def eventually(act):
    """Repeats `act` while a daemon starts."""
    errors = []

    def attempt():
        try:
            return act()
        except (OSError, letters.Refused) as error:
            errors.append(error)
            return None
    return lab.wait_for(attempt, 30, lambda: f"an answer after {errors[-1:]}")


def at(relay, host="a"):
    client = letter_files.Client(KEYS[relay], (relay.address4, 443))
    with lab.namespace(host):
        eventually(lambda: client.connect() or True)
    return client


def through(*relays, host="a"):
    def greet():
        client = at(OWN, host)
        for relay in relays:
            client = forwarding.Client(client, KEYS[relay])
        return client
    return eventually(greet)


def refusal(act, *arguments):
    try:
        act(*arguments)
    except letters.Refused as refused:
        return refused.status, refused.reason
    return None


def reload(relay, old, new):
    relay.configure(old, new)
    expect("exit of reload", relay.ctl("reload").returncode, 0)


def leave_chunk(client, size):
    """Returns the bytes that the own relay has sent to the far one by TCP."""
    chunk = letter_files.Chunk(client.epoch(), size)
    mesh_lab.nft(f"""table ip tally {{ chain f {{ type filter hook postrouting priority filter;
        ip saddr {OWN.address4} ip daddr {FAR.address4} meta l4proto tcp counter
    }}
    }}""")
    expect("announced", client.announce(chunk), 0)
    expect("left", client.leave(chunk)[0], 204)
    assert at(FAR, "b").fetch(chunk) == (200, chunk.data), "the chunk has changed"
    listed = lab.run_in("core", "nft", "list table ip tally").stdout
    mesh_lab.nft("delete table ip tally")
    return int(listed.split(" bytes ")[1].split()[0])


@check("letters of each size arrive through one relay and through two")
def _():
    for sender in through(FAR), through(MIDDLE, FAR):
        queue, sent = letters.owner().at(sender.epoch()), [os.urandom(size) for size in letters.SIZES]
        expect("results", sender.put(*((queue.address, letter) for letter in sent)), [letters.STORED] * 3)
        assert [letter for *_, letter in at(FAR, "b").pull((queue, 0))[1]] == sent
    listed = at(OWN).exchange("GET", "/v1/relays")
    expect("middle relays", sorted([listed[:32], listed[32:]]), sorted([KEYS[FAR], KEYS[MIDDLE]]))


@check("a client that fills a queue on all its paths does not close it for another client with its IP address")
def _():
    def fill(sender):
        return sum(1 for _ in iter(lambda: sender.put((postage.ADDRESS, os.urandom(16320))), [letters.QUEUE_FULL]))

    if time.time() % 3600 > 3570:  # a new epoch begins a new queue
        time.sleep(3601 - time.time() % 3600)
    paths = through(MIDDLE, FAR), through(FAR), at(FAR)
    expect("the flooder's letters", [fill(sender) for sender in paths], [64, 64, 4])
    for friend, bits in zip(paths, (17, 20, 21)):
        expect("no postage", friend.put((postage.ADDRESS, os.urandom(960)), solution=0), [16])
        expect("with postage", postage.put(friend, bits), letters.STORED)


@check("a relay is no open proxy, and forwarding gives no credit at the target")
def _():
    sender, secret = through(FAR), os.urandom(32)
    sealed = sender.seal(secret, "GET", "/v1/node")
    expect("a third hop", refusal(forwarding.Client, through(MIDDLE, FAR), KEYS[OWN]), (400, letters.MALFORMED))
    for target in os.urandom(32), bytes(32), KEYS[OWN]:
        expect("no relay of the mesh", refusal(forwarding.Client, at(OWN), target), (502, UNKNOWN))
    expect("without credit", refusal(sender.forward, sealed, bytes(32)), (401, letters.CREDIT_WANTED))
    expect("altered", refusal(sender.forward, sealed[:-1] + bytes([sealed[-1] ^ 1])), (502, CONFLICT))
    assert sender.forward(sealed)[:12] != sender.forward(sealed)[:12], "a repeated request repeats the answer's nonce"
    for request in ("POST", "/v1/letters/pull"), ("PUT", "/v1/prekeys"), ("POST", "/v1/credit"), ("POST", "/v1/sealed"):
        expect(request[1], sender.ask(*request)[0], 404)
    direct = at(FAR, "b")
    expect("the target's credit", direct.ask("POST", "/v1/prekeys/take", sender.credit + bytes(32))[0], 401)
    expect("a credit as a pass", direct.ask("POST", "/v1/sealed", direct.credit + bytes(16) + b"\1\0\0\0" + sealed)[0], 403)


@check("a chunk takes TCP, also after a client has given up in the middle of one")
def _():
    leaving = through(FAR).through
    head = b"POST /v1/forward HTTP/1.1\r\nHost: relay\r\nContent-Length: 1000000\r\n\r\n"
    leaving.connection.sock.sendall(head + leaving.credit + KEYS[FAR][:16] + bytes(400_000))
    leaving.close()
    assert leave_chunk(through(FAR), 1) > letter_files.BLOCK
    leave_chunk(through(MIDDLE, FAR), 3)


@check("a chunk by TCP waits for [node] bandwidth")
def _():
    reload(OWN, "[node]", "[node]\nbandwidth = 2Mbit")
    assert leave_chunk(through(FAR), 1) > letter_files.BLOCK
    lab.wait_for(lambda: mesh_lab.told(OWN, "stats")["services"]["services_paced_bytes"] > 4 * letter_files.BLOCK,
                 10, "the charge")
    reload(OWN, "bandwidth = 2Mbit", "")


@check("a blocked relay gets no chunk by TCP, and no frame by its trunk")
def _():
    def dropped():
        return mesh_lab.counted(OWN, "drops", "to_blocked")

    sender, size = through(FAR).through, 2 * letter_files.BLOCK
    witness = at(OWN, "b").connection.sock
    for address in FAR.address4, pairs.host("b").address4:
        expect("block", OWN.ctl("guard", "block", address).returncode, 0)
    with contextlib.suppress(ConnectionError, ssl.SSLError):
        expect("relay-services has the rules", witness.recv(1), b"")
    seen, before = pairs.Capture("relay2", f"src {OWN.address4} and ip and (udp or greater 200)"), dropped()
    head = b"POST /v1/forward HTTP/1.1\r\nHost: relay\r\nContent-Length: %d\r\n\r\n" % size
    sender.connection.sock.sendall(head + (sender.credit + KEYS[FAR][:16]).ljust(size, b"\0"))
    try:
        lab.wait_for(lambda: dropped() > before + 8 or seen.path.stat().st_size > 200, 30, "the chunk's forwarded requests")
        expect("packets to the blocked relay", len(seen.packets()), 0)
    finally:
        sender.close()
        for address in FAR.address4, pairs.host("b").address4:
            OWN.ctl("guard", "remove", address)


@check("without TCP a chunk takes the trunk, which loses each 20th frame")
def _():
    ends = f"{{ {OWN.address4}, {FAR.address4} }}"
    mesh_lab.nft(f"""table ip wall {{ chain f {{ type filter hook forward priority filter;
        ip saddr {ends} ip daddr {ends} meta l4proto tcp reject with tcp reset
        ip saddr {ends} ip daddr {ends} numgen inc mod 20 0 drop
    }}
    }}""")
    expect("bytes by TCP", leave_chunk(through(FAR), 2), 0)
    mesh_lab.nft("delete table ip wall")


@check("a restart of the target's control plane wipes the sealing key")
def _():
    sender = through(FAR)
    FAR.stop_controlplane("TERM")
    FAR.start_controlplane()
    assert through(FAR).sealing_key != sender.sealing_key
    expect("the old key", refusal(sender.ask, "GET", "/v1/node"), (502, CONFLICT))


@check("relaycall sends a hidden file without a request from the own relay to the far one")
def _():
    people.HOSTS.update(alice="a", bob="b")
    lab.AFTER_CHECK.append(people.close_all)
    for who, other, home in ("alice", "bob", OWN), ("bob", "alice", FAR):
        said = Run(who, "id", "--relay", home.address4, "--relay-key", mesh_lab.key(home)).ends(0)
        Run(other, "contacts", "add", who, said[said.index("blindrelay:"):].split()[0]).ends(0)
    Run("bob", "mail").ends(0)
    Run("alice", "contacts", "hide", "bob").ends(0)
    seen = pairs.Capture("relay2", f"src {OWN.address4} or src {pairs.host('a').address4}")
    Run("alice", "send", "bob", "--later", people.file("plan", 900_000)).ends(0)
    assert sum(len(packet) for _, packet in seen.packets()) < letter_files.BLOCK, "more than chaff and gossip"
    Run("bob", "mail", "--dir", people.folder("kept")).ends(0)
    assert people.place("kept/plan").read_bytes() == people.place("plan").read_bytes()


@check("hidden and forwarded letters pass a flood, in pair queues that the relay cannot link")
def _():
    people.HOSTS["tablet"] = "a"
    card = re.search(r"blindrelay:\S+", Run("alice", "id").ends(0))[0]
    Run("alice", "mail").ends(0)
    joining = Run("tablet", "devices", "join", card).says("blindrelay-device:")
    Run("alice", "devices", "add", re.search(r"blindrelay-device:\S+", joining.said())[0]).ends(0)
    joining.ends(0)
    Run("bob", "send", "alice", "--later", "--text", "to both devices").ends(0)
    if time.time() % 3600 > 3540:
        time.sleep(3601 - time.time() % 3600)
    (alice, _), bob = (letter_peer.keys_of(people.place(who + ".id")) for who in ("alice", "bob"))
    flooder = at(FAR)
    for _ in range(3):
        flooder.put(*[(bob[1].at(flooder.epoch()).address, os.urandom(960)) for _ in range(64)])
    reload(FAR, "[services]", "[letters]\ncount = 2\n[services]")
    lab.wait_for(lambda: eventually(lambda: at(FAR).put(*zip([os.urandom(32)] * 2, (bytes(960), os.urandom(960)))))
                 == [letters.STORED, letters.QUEUE_FULL], 30, "the new limit")
    queues = [(letter_peer.pair_queue(alice, *bob, which).at(flooder.epoch()), 0) for which in range(6)]
    steps = [("alice", "relay", [1]), ("alice", "hidden", [1, 2]), ("tablet", "hidden", [1, 2]),
             ("alice", "hidden", [1, 2, 3]), ("tablet", "hidden", [1, 2, 3])]
    for step, (who, privacy, waiting) in enumerate(steps):
        Run(who, "contacts", "privacy", "bob", privacy).ends(0)
        Run(who, "send", "bob", "--later", "--text", f"step {step}").ends(4, "flooded")
        expect("the first device's queues with a letter", [which for which, *_ in at(FAR).pull(*queues)[1]], waiting)
    shown = re.findall(r"step (\d)", Run("bob", "mail").ends(0))
    expect("each device's texts", sorted(shown, key=lambda step: steps[int(step)][0]), list("01324"))
    Run("alice", "mail").ends(0)
    Run("bob", "mail").ends(0)


@check("relaycall pays postage for a hidden letter")
def _():
    for text in "without postage", "with postage":
        Run("alice", "send", "bob", "--later", "--text", text).ends(0)
    Run("bob", "mail").ends(0, "with postage")


@check("the reminder for a hidden letter reaches the far relay")
def _():
    def wake_requests():
        found = re.search(r"wakes +(\d+) waiting, (\d+) merged", FAR.ctl("push").stdout)
        return found and int(found[1]) + int(found[2])

    reload(FAR, "[letters]\ncount = 2", "[push]\nenabled = yes\ncontact = mailto:admin@example.org\ndelay = 60")
    lab.wait_for(lambda: wake_requests() == 0, 30, "[push]")
    Run("alice", "send", "bob", "--later", "--text", "unconfirmed").ends(0)
    later = {"LD_PRELOAD": waking.FAKETIME, "FAKETIME": "+700", "FAKETIME_DONT_FAKE_MONOTONIC": "1"}
    # A program with AddressSanitizer hangs at its start under libfaketime.
    with mock.patch.dict(os.environ, LAB_BIN=str(lab.ROOT / "build/bin")):
        Run("alice", "mail", env=os.environ | later).ends(0)
    lab.wait_for(lambda: wake_requests() == 2, 10, "the letter and its reminder")


@check("without services at a relay, the error names that relay")
def _():
    reload(MIDDLE, "[services]\nenabled = yes", "[services]\nenabled = no")
    lab.wait_for(lambda: refusal(forwarding.Client, at(OWN), KEYS[MIDDLE]) == (502, NOT_SERVED), 20, "the refusal")
    Run("alice", "send", "bob", "--later", "--text", "refused").ends(3, "must pass a middle relay")
    Run("alice", "send", "bob", "--text", "refused").ends(4, "must pass a middle relay")
    Run("bob", "send", "alice", "--later", "--text", "answer").ends(0)
    Run("alice", "mail").ends(0, "receipts or letters for bob cannot be sent")
    reload(OWN, "[services]\nenabled = yes", "[services]\nenabled = no")
    Run("alice", "contacts", "privacy", "bob", "relay").ends(0)
    Run("alice", "send", "bob", "--later", "--text", "refused", "--timeout", 5).ends(3, "your relay")
    Run("alice", "contacts", "privacy", "bob", "direct").ends(0)
    Run("alice", "send", "bob", "--later", "--text", "straight").ends(0, "sees your IP address")
    assert "refused" not in Run("bob", "mail").ends(0, "straight")


lab.run_checks()
