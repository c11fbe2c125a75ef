#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""A peer line that gives no trunk: the relay names the cause, and is silent once that is mended."""
# light
import json

import lab
import pairs
from fixtures.mesh_lab import key, told
from lab import check, expect, wait_for

pairs.enter("a=none", relays=2, quiet=1)
FIRST, SECOND = pairs.relay(1), pairs.relay(2)
WRITTEN = {relay: (relay.directory / "blindrelay.conf").read_text() for relay in (FIRST, SECOND)}


def name_peer(relay, peer, mode="mode = closed"):
    """Returns what reload says."""
    lines = f"[federation]\n{mode}\npeer = {key(peer)} {peer.address4}\n"
    (relay.directory / "blindrelay.conf").write_text(WRITTEN[relay] + lines)
    done = relay.ctl("reload")
    expect(f"reload ({done.stderr})", done.returncode, 0)
    return done.stdout


def warnings():
    return json.dumps(told(FIRST, "status")["warnings"])


def second_starts_with(node_key):
    SECOND.shell("lab_stop controlplane; lab_stop dataplane")
    (SECOND.directory / "state/node.key").write_bytes(node_key)
    SECOND.start()


@check("peer without mode is named by config check, reload and status")
def _():
    reloaded = name_peer(FIRST, SECOND, mode="")
    checked = lab.run_in(FIRST.space, lab.LAB_BIN + "/relayctl", "config", "check", str(FIRST.directory / "blindrelay.conf"))
    for said in reloaded, checked.stdout, warnings():
        expect(said, "peer does nothing with mode = off" in said, True)


@check("a peer with the relay's own key")
def _():
    second_starts_with((FIRST.directory / "state/node.key").read_bytes())
    name_peer(FIRST, SECOND)
    wait_for(lambda: "another relay has this relay's key" in warnings(), 20, warnings)


@check("a peer whose key has changed")
def _():
    second_starts_with(bytes(range(32)))
    name_peer(FIRST, SECOND)
    second_starts_with(bytes(range(32, 64)))
    name_peer(SECOND, FIRST)
    wait_for(lambda: "its key are right" in warnings(), 90, warnings)
    name_peer(FIRST, SECOND)
    wait_for(lambda: told(FIRST, "peers")[0]["state"] == "up" and "key" not in warnings(), 60, warnings)


lab.run_checks()
