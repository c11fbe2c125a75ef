#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# topic: port
"""test_memory.py on a relay whose workers have a pool each, so that hand-offs copy packets between pools."""
# limit: 240
import os
import pathlib

TEST = pathlib.Path(__file__).with_name("test_memory.py")
os.execve(TEST, [TEST], dict(os.environ, LAB_WORKERS="3", LAB_QUEUES="3"))
