#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# limit: 420
"""Two rounds of tests/soak, always the same ones: mixed traffic while everything around the relay fails, and
afterwards nothing is left over. `make soak` goes on for longer, with other seeds."""
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "soak"))
import soak

sys.exit(soak.main(["--minutes", "0.1", "--seed", "1"]))
