#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""The checks of shared_machine.py with ports of the kind tap."""
import lab
from fixtures import shared_machine

shared_machine.enter(port="tap")
lab.run_checks()
