#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""The checks of shared_machine.py with ports of the kind af_packet."""
import lab
from fixtures import shared_machine

shared_machine.enter(port="af_packet", workers=2)
shared_machine.own_interface_checks()
lab.run_checks()
