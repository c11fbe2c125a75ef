#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""The second implementation of cells and boxes opens what it makes, over five relays, and makes what is kept in
tests/vectors. test_onion_peer, a unit test, opens that and makes the same bytes."""
import pathlib
import sys

try:
    from fixtures import onion_peer
except ImportError as error:
    print(f"python3-cryptography is not installed: {error}")
    sys.exit(77)

KEPT = pathlib.Path(__file__).resolve().parents[2] / "vectors" / "onion.h"

# But for how it is laid out.
kept, made = ("".join(text.split()) for text in (KEPT.read_text(), onion_peer.header()))
good = kept == made
print(f"{'pass' if good else 'FAIL'}  {KEPT.name} is what onion_peer.py makes")
sys.exit(not good)
