#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""perf/harness/staircase.py finds the loss-free rate of a made-up device, and names what limits it. No clock, no traffic."""
import random
import sys

sys.dont_write_bytecode = True
from harness.staircase import STEP, Staircase  # noqa: E402


def climbed(first, device, generator, pause=None):
    """Returns the staircase after 20 counted trials. The counted trial number `pause` loses packets at any rate."""
    stairs = Staircase(first)
    for _ in range(80):
        offered = min(stairs.rate, generator)
        stairs.add({"offered": offered, "generator_limit": offered < stairs.rate,
                    "lost": int(offered > device or len(stairs.counted) == pause)})
        if len(stairs.counted) == 20:
            return stairs
    raise AssertionError(f"the rate has not settled, from {first} to {min(device, generator)}")


def main():
    seeded = random.Random(1)
    for _ in range(200):
        rate = seeded.uniform(1e4, 1e7)
        first = rate * seeded.uniform(0.3, 3)
        for device, generator, limit in (rate, 9 * rate, "device"), (9 * rate, rate, "generator"):
            stairs = climbed(first, device, generator)
            assert rate / STEP < stairs.loss_free() <= rate and stairs.limits() == [limit], (rate, vars(stairs))
        # One pause hardly moves the result, but a single lost packet is never put down to the generator.
        stairs = climbed(first, 9 * rate, rate, pause=seeded.randrange(2, 20))
        assert 0.99 * rate / STEP < stairs.loss_free() <= rate, (rate, vars(stairs))
        assert stairs.limits() == ["device", "generator"], vars(stairs)
    print("the staircase settles within a step below the rate, from above and from below")


if __name__ == "__main__":
    sys.exit(main())
