#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""The first check of test_restart.py on the socket port, where the replay binds each relayed port again."""
import os
import pathlib

TEST = pathlib.Path(__file__).with_name("test_restart.py")
os.execve(TEST, [TEST, "media goes on"], dict(os.environ, LAB_PORT="socket"))
