#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""As test_door_af_xdp.py, on the socket port, which reads and writes merged datagrams itself."""

# light
# sanitizers
import lab

lab.enter(port="socket", workers=2)
from fixtures import large_datagrams  # noqa: E402,F401

lab.run_checks()
