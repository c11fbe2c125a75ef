#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Makes a test draw the same random bytes at each run. `SEED=7` draws others; the default is 1.

lab.py imports this. In a test's own process, os.urandom, secrets and random then follow the seed, also within the
libraries of others. Programs that the test starts keep the kernel's randomness, or two of them would draw the same keys.

A shell test runs `seed.py NAME COUNT`, which prints COUNT bytes that depend on the seed and on NAME.
"""
import hashlib
import itertools
import os
import random
import sys


def stream(name):
    """Returns a function like os.urandom. Threads may share it."""
    draws = itertools.count()
    return lambda size: hashlib.shake_128(f"{os.environ.get('SEED', 1)} {name} {next(draws)}".encode()).digest(size)


def follow(name):
    draw = os.urandom = random._urandom = stream(name)  # secrets reads the second one
    random.seed(draw(32))


if __name__ == "__main__":
    sys.stdout.buffer.write(stream(sys.argv[1])(int(sys.argv[2])))
elif os.path.basename(sys.argv[0]).startswith("test_"):
    follow([os.path.basename(sys.argv[0]), *sys.argv[1:]])
    # A child draws other bytes than its parent and the children before it.
    os.register_at_fork(after_in_child=lambda: follow(os.urandom(16)), after_in_parent=lambda: os.urandom(16))
