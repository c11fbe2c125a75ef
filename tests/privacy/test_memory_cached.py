#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# topic: ebpf
"""test_memory.py on a relay with the channel cache, whose table lies in the dataplane's memory."""
# limit: 240
import os
import pathlib

TEST = pathlib.Path(__file__).with_name("test_memory.py")
os.execve(TEST, [TEST], dict(os.environ, LAB_CACHE="1"))
