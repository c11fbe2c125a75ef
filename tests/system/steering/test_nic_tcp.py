#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# needs: build/tests/nic.so
# light
# limit: 300
"""A pci port spreads TCP over its workers, and keeps each connection's frames in order. nic_lab.py has the topology.

LONG=1 runs each profile that has a TAP, with IPv4, IPv6 and both.
"""
import itertools
import os
import random

import lab
from fixtures import nic_lab, nic_tcp

WORKERS, CONNECTIONS, SHARE_MAX, OTHER_PORT = 16, 2000, 1.3, 8080
SMALL = [("i40e", (4,))]
FULL = itertools.product(("ice", "i40e", "iavf", "bnxt", "ena"), ((4,), (6,), (4, 6)))


def stays_in_order(relay, family, draw, port):
    # So few frames are under way that no queue overflows. A loss would look like a wrong order.
    connections = [[relay.enter_context(end) for end in ends] for ends in nic_tcp.connect(relay, family, 4, draw, port)]
    for _ in range(10):
        nic_tcp.exchange(connections, draw.randbytes(12000))
    with relay.inside():
        lab.expect("segments out of order at the relay", nic_tcp.out_of_order(), 0)
    lab.expect("segments out of order at the clients", nic_tcp.out_of_order(), 0)


def add_check(profile, families):
    @lab.check(f"{profile}, {' and '.join(f'IPv{family}' for family in families)}")
    def _():
        draw = random.Random(os.environ.get("SEED", "1"))
        with nic_lab.Relay(profile, WORKERS, families, settings=nic_tcp.FRONT) as relay:
            for family in families:
                share, handed = nic_tcp.spread(relay, family, CONNECTIONS, draw)
                print(f"        IPv{family}, {relay.method(family)}: the busiest receives {share:.2f} of the mean")
                assert share <= SHARE_MAX, f"one worker has {share:.2f} of the mean share"
                if family != families[0] and relay.method(families[0]) == "rss":  # the key is for IPv4
                    assert handed > 0.5, f"workers hand over only {handed:.2f} of the other family's frames"
                else:
                    lab.expect("frames that workers hand over", handed, 0)
            if relay.method(families[0]) == "rss":  # the plan brings this port to one queue
                handed = nic_tcp.spread(relay, families[0], 100, draw, OTHER_PORT)[1]
                assert handed > 0.5, f"its worker hands over only {handed:.2f} of another port's frames"
            for family, port in itertools.product(families, (nic_tcp.FRONT_PORT, OTHER_PORT)):
                stays_in_order(relay, family, draw, port)


for row in FULL if os.environ.get("LONG") else SMALL:
    add_check(*row)
lab.run_checks()
