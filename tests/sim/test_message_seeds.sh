#!/bin/bash
# SPDX-License-Identifier: BSD-3-Clause
# The client under faults: two small runs, a short one twice, and a tiny one with the real public-key primitives.
# The script has to give the same events as in C and Node.
# computes
# topic: mail
# needs: build/tests/sim-messages
set -euo pipefail
cd "$(dirname "$0")/../.."
sim=build/tests/sim-messages

$sim --script tests/interop/scenario.txt
$sim --seed 1 --people 8
$sim --seed 2 --people 8
said=$($sim --seed 3 --people 5 --days 40) || { echo "$said" && exit 1; }
[ "$($sim --seed 3 --people 5 --days 40)" = "$said" ] || { echo "seed 3 did not repeat itself" && exit 1; }
$sim --seed 4 --people 3 --days 10 --real-crypto
for seed in {1..4}; do $sim --thief --seed "$seed" --days 20; done
for seed in {1..6}; do $sim --accounts --seed "$seed"; done
for seed in {1..8}; do $sim --absences --seed "$seed"; done
