#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""As test_door_af_xdp.py, on AF_PACKET ports, whose sockets see every frame before the kernel does."""

# light
import lab

lab.enter(port="af_packet", workers=2)
from fixtures import large_datagrams  # noqa: E402,F401

lab.run_checks()
