#!/bin/bash
# SPDX-License-Identifier: BSD-3-Clause
# Members of a room: three small rooms and a full one.
# computes
# topic: rooms
# needs: build/tests/sim-rooms
set -euo pipefail
cd "$(dirname "$0")/../.."

for members in 3 8 9 32; do
	build/tests/sim-rooms --seed "$members" --members "$members"
done
