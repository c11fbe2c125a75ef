#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""The second implementation of letters makes the vectors that are kept in tests/vectors. The unit test
test_letter_vectors holds endpoint/mail to them."""
import pathlib
import sys

try:
    from fixtures import letter_peer
except ImportError as error:
    print(f"python3-cryptography is not installed: {error}")
    sys.exit(77)

KEPT = pathlib.Path(__file__).resolve().parents[2] / "vectors" / "letters.h"

# clang-format may change the white space.
kept, made = ("".join(text.split()) for text in (KEPT.read_text(), letter_peer.header()))
good = kept == made
print(f"{'pass' if good else 'FAIL'}  {KEPT.name} is what letter_peer.py makes")
sys.exit(not good)
