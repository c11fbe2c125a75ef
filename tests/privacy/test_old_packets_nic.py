#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# needs: build/tests/nic.so
# topic: port
"""old_packets.py on a modelled NIC that holds buffers in its rings (tests/nic/rings.h)."""
import os
import random

import lab
import turn_client
from fixtures import nic_lab
from tests.privacy import old_packets

os.environ["NIC_RINGS"] = "1"
DRAW = random.Random(1)


def begin_call():
    client, peer = turn_client.Client(nic_lab.host(4, DRAW), (nic_lab.LISTEN[4], 3478)), nic_lab.host(4, DRAW)
    return old_packets.begin_call(client, peer)


with nic_lab.Relay("ice", 1, (4,), memory=128) as relay:
    assert "a receive ring of 4096 buffers" in relay.log(), relay.log()
    for name, gap in old_packets.FOLLOWING.items():
        lab.check(f"then {name}")(lambda gap=gap: old_packets.check(
            relay.dataplane.pid, lambda: sum(relay.counters("tx_packets")), (begin_call(), begin_call()), gap))

    @lab.check("a call loses nothing while the receive ring is wiped")
    def _():
        for _ in range(3):
            old_packets.check_nothing_is_lost(
                relay.dataplane.pid, lambda: sum(relay.counters("tx_packets")), (begin_call(), begin_call()))

    lab.run_checks()
