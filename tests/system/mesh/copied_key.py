#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""A copy of a machine joins a closed mesh. The original, the copy and their peer report it, until the copy has a key of its own.

    original ==== peer ==== copy
"""
import lab
import pairs
from fixtures import health_lab
from lab import check, expect, wait_for

pairs.enter("a=none", relays=3, quiet=1, front_lines="enabled = yes\nmetrics = 127.0.0.1:9478")
ORIGINAL, PEER, COPY = RELAYS = [pairs.relay(number) for number in (1, 2, 3)]


def name_peer(relay, peer):
    relay.configure("[dataplane]\n", f"[federation]\nmode = closed\npeer = {peer.key()} {peer.address4}\n[dataplane]\n")
    expect("reload", relay.ctl("reload").returncode, 0)


def reports(relay):
    """Returns what status and the series say of the relay's own key, and then of a peer's."""
    warnings, series = str(relay.told("status")["warnings"]), health_lab.series(relay.space, relay.ctl)
    return ("another relay has this relay" in warnings, series.get('duplicate_keys{of="self"}'),
            "two relays at different addresses" in warnings, series.get('duplicate_keys{of="peer"}'))


def wait_for_reports(wanted, seconds):
    wait_for(lambda: list(map(reports, RELAYS)) == wanted, seconds, lambda: list(map(reports, RELAYS)))


@check("a copied key in a closed mesh")
def _():
    own, of_peer, none = (True, 1, False, 0), (False, 0, True, 1), (False, 0, False, 0)
    key = COPY.directory / "state/node.key"
    name_peer(ORIGINAL, PEER)
    name_peer(PEER, ORIGINAL)
    wait_for(lambda: PEER.told("peers")[0]["state"] == "up", 30, "the trunk")
    wait_for_reports([none] * 3, 30)
    COPY.stop_controlplane()
    key.write_bytes((ORIGINAL.directory / "state/node.key").read_bytes())
    COPY.start_controlplane()
    name_peer(COPY, PEER)
    wait_for_reports([own, of_peer, own], 120)
    COPY.stop_controlplane()
    key.unlink()
    COPY.start_controlplane()
    wait_for_reports([none] * 3, 300)


lab.run_checks()
