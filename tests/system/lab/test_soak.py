#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# limit: 420
"""Two rounds of tests/soak, always the same ones: mixed traffic while everything around the relay fails, and
afterwards nothing is left over. `make soak` goes on for longer, with other seeds."""
import sys

from tests.soak import soak

sys.exit(soak.main(["--minutes", "0.1", "--seed", "1"]))
