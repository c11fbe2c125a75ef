#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# topic: port
"""old_packets.py on af_xdp. The calls have no channel, so the channel cache relays none of their packets."""
import json

import lab
from tests.privacy import old_packets

lab.enter(port="af_xdp", workers=1)


def begin_call():
    return old_packets.begin_call(lab.client(), lab.udp("peer", lab.PEER4))


def relayed():
    return sum(worker["tx_packets"] for worker in json.loads(lab.relayctl("-j", "workers").stdout))


for name, gap in old_packets.FOLLOWING.items():
    lab.check(f"then {name}")(lambda gap=gap: old_packets.check(
        lab.pid("dataplane"), relayed, (begin_call(), begin_call()), gap))
lab.run_checks()
