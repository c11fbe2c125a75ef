#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""relay-front has fewer file descriptors than [front] connections, as in a container with a low limit.

    client == TCP ==> relay-front
"""
# light
import pathlib
import resource
import time

import lab
from fixtures import front_lab

lab.enter(front_lines="enabled = yes\nthreads = 1")
if lab.coturn():
    lab.skip("relay-front is not coturn's")
PROCESS = pathlib.Path("/proc", str(lab.pid("front")))


def descriptors():
    return [int(file.name) for file in (PROCESS / "fd").iterdir()]


def sleeps():
    time.sleep(0.005)
    return "State:\tS" in (PROCESS / "status").read_text()


@lab.check("without a free descriptor the front sleeps, status names the limit, and the waiting client is served later")
def _():
    limit = max(descriptors()) + 4
    resource.prlimit(lab.pid("front"), resource.RLIMIT_NOFILE, (limit, limit))
    others = [front_lab.Stream(lab.RELAY4) for _ in range(limit - len(descriptors()) + 1)]
    waiting = front_lab.turn()
    lab.wait_for(lambda: len(descriptors()) == limit, 5, "all descriptors to be in use")
    lab.wait_for(lambda: all(sleeps() for _ in range(8)) and len(descriptors()) == limit, 2,
                 "the front to sleep between its tries")
    lab.wait_for(lambda: "relay-front had too many open files: raise" in lab.relayctl("status").stdout, 10,
                 "status to name the limit")
    for other in others:
        other.close()
    lab.wait_for(lambda: len(descriptors()) < limit, 10, "a free descriptor")
    lab.expect("XOR-MAPPED-ADDRESS", waiting.binding().address(), waiting.sock.getsockname())


lab.run_checks()
