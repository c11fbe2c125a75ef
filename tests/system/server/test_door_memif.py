#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""As test_door_af_xdp.py, on memif ports. The process at their other end puts IPv4 fragments together and drops what does
not fit its frames, so this is about IPv6."""

# light
import lab

lab.enter(port="memif", offload="off")
from fixtures import large_datagrams  # noqa: E402,F401

lab.run_checks("IPv6:")
