#!/bin/bash
# SPDX-License-Identifier: BSD-3-Clause
# Letters under faults: three small runs, one of them twice, and a tiny one with the real public-key primitives.
# computes
# topic: mail
# needs: build/tests/sim-messages
set -euo pipefail
cd "$(dirname "$0")/../.."
sim=build/tests/sim-messages

for seed in 1 2 3; do
	said=$($sim --seed $seed --people 8) || { echo "$said" && exit 1; }
	echo "$said"
done
[ "$($sim --seed 3 --people 8)" = "$said" ] || { echo "seed 3 did not repeat itself" && exit 1; }
# A full disk keeps a message out of the outbox.
$sim --seed 269 --people 20 --letters-only || exit 1
$sim --seed 4 --people 3 --days 10 --real-crypto
