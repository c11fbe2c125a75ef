#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""As test_door_af_xdp.py, on TAP ports: what is the kernel's reaches it by the exception TAPs."""

# light
import lab

lab.enter(port="tap", workers=2)
from fixtures import large_datagrams  # noqa: E402,F401

lab.run_checks()
