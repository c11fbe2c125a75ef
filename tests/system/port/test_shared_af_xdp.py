#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# sanitizers
"""The checks of shared_machine.py with ports of the kind af_xdp."""
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
import lab
import shared_machine

shared_machine.enter(port="af_xdp")
shared_machine.own_interface_checks()
lab.run_checks()
