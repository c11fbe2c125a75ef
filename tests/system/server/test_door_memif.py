#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
"""As test_door_af_xdp.py, on memif ports. The process at their other end puts IPv4 fragments together and drops what does
not fit its frames, so this is about IPv6."""
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
# light
import lab

lab.enter(port="memif", offload="off")
import large_datagrams  # noqa: E402,F401

lab.run_checks("IPv6:")
