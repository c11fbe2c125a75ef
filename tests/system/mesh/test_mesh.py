#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Two relays that name each other get a trunk, as an operator sees it.

    relay 1 [federation] peer = 2   ==08== core ==08==   relay 2 [federation] peer = 1
"""
# light
# sanitizers
import json
import os
import re

import lab
import pairs
from lab import expect

pairs.enter("a=none", relays=2)
RELAYS = [pairs.relay(1), pairs.relay(2)]
FILES = [relay.directory / "blindrelay.conf" for relay in RELAYS]
WRITTEN = [path.read_text() for path in FILES]


def key(relay):
    return json.loads(relay.ctl("-j", "status").stdout)["registration"]["relay_key"]


def configure(number, *lines):
    """Relay 1 or 2 with this section, taken over while it runs."""
    FILES[number - 1].write_text(WRITTEN[number - 1] + "\n".join(["[federation]", *lines, ""]))
    done = RELAYS[number - 1].ctl("reload")
    expect("reload", done.returncode, 0)


def peers(number):
    done = RELAYS[number - 1].ctl("-j", "peers")
    expect("relayctl peers", done.returncode, 0)
    return json.loads(done.stdout)


def peer(number):
    """The only one of relay 1 or 2."""
    found = peers(number)
    expect("how many", len(found), 1)
    return found[0]


def reaches_others():
    """What relaycall netcheck says of relay 1."""
    relaycall, nobody = os.environ["LAB_BIN"] + "/relaycall", os.environ["LAB_DIR"] + "/none"
    done = pairs.host("a").run(relaycall, "--identity", nobody, "-j", "netcheck", RELAYS[0].address4, timeout=20)
    expect("netcheck", done.returncode, 0)
    return json.loads(done.stdout)["relay"]["reaches_others"]


def both_up():
    return all(peer(number)["way"] == "direct" for number in (1, 2))


KEYS = [key(relay) for relay in RELAYS]


@lab.check("without [federation] there are no other relays")
def _():
    expect("peers", peers(1), [])
    expect("told", RELAYS[0].ctl("peers").stdout, "no other relays: see [federation] in blindrelay.conf(5)\n")
    expect("status", "trunks" in RELAYS[0].ctl("status").stdout, False)
    expect("a client", reaches_others(), False)


@lab.check("two relays that name each other get a trunk")
def _():
    configure(1, "mode = closed", f"peer = {KEYS[1]} {RELAYS[1].address4}")
    lab.wait_for(lambda: peer(1)["state"] != "resting", 10, "relay 1 to dial")
    expect("alone", peer(1)["way"], "silent")
    configure(2, "mode = closed", f"peer = {KEYS[0]} {RELAYS[0].address4}")
    lab.wait_for(both_up, 20, "the trunk")
    expect("kind", peer(1)["kind"], "peer")
    told = RELAYS[0].ctl("status").stdout
    expect("status", [re.search(line, told) is not None for line in ("mode +closed", "trunks +to 1 of 1 peers")], [True, True])
    mesh = json.loads(RELAYS[0].ctl("-j", "status").stdout)["mesh"]
    expect("status -j", (mesh["mode"], mesh["trunks"]), ("closed", 1))
    expect("a client", reaches_others(), True)
    for number in 1, 2:
        lab.wait_for(lambda relay=number: peer(relay)["round_trip_us"] > 0, 5, "a round trip")
        expect("lost", peer(number)["lost"], 0)


@lab.check("a new control plane takes the trunk over")
def _():
    before = peer(2)
    RELAYS[0].stop_controlplane()
    RELAYS[0].start_controlplane()
    lab.wait_for(lambda: peer(1)["way"] == "direct", 5, "the trunk to be known again")
    after = peer(2)
    expect("relay 2 has noticed", after["since_ms"] >= before["since_ms"], True)
    expect("relay 1 dialled again", peer(1)["since_ms"] > after["since_ms"] - 2000, True)


@lab.check("a peer that is taken out is told, and may come back")
def _():
    configure(2, "mode = closed")
    lab.wait_for(lambda: peer(1)["trouble"] == "does not admit this relay", 10, "relay 1 to be told")
    expect("relay 2", peers(2), [])
    configure(2, "mode = closed", f"peer = {KEYS[0]} {RELAYS[0].address4}")
    lab.wait_for(both_up, 20, "the trunk")


@lab.check("a wrong key is told as such")
def _():
    wrong = KEYS[0][:-4] + ("AAE=" if KEYS[0][-4:] != "AAE=" else "AAI=")
    configure(2, "mode = closed")
    configure(1, "mode = closed", f"peer = {wrong} {RELAYS[1].address4}")
    lab.wait_for(lambda: peer(1)["trouble"] == "does not answer", 20, "relay 1 to give up")
    expect("way", peer(1)["way"], "silent")


@lab.check("[federation] can be taken out again")
def _():
    for path, text in zip(FILES, WRITTEN):
        path.write_text(text)
    for number in (1, 2):
        expect("reload", RELAYS[number - 1].ctl("reload").returncode, 0)
        expect("peers", peers(number), [])


lab.run_checks()
