#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# topic: port
"""test_memory_native.py on the socket port, whose pool does not scrub."""
# limit: 240
import os
import pathlib

TEST = pathlib.Path(__file__).with_name("test_memory_native.py")
os.execve(TEST, [TEST], dict(os.environ, LAB_PORT="socket"))
