#!/bin/bash
# SPDX-License-Identifier: BSD-3-Clause
# Searches between a thousand random pairs of NATs, always the same, and between every pair that ever failed
# (punch_seeds.txt), two programs at a time; and a few pairs twice: they must repeat themselves exactly.
# limit: 120
# topic: punch
# needs: build/tests/sim-punch
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
sim=build/tests/sim-punch
out=$(mktemp -d)
trap 'rm -rf "$out"' EXIT

[[ -x $sim ]] || { echo "$sim is not built"; exit 1; }
runs() {
	echo "101 900"
	echo "1 100 again"
	echo "1 100 and-again"
	grep -vE '^(#|$)' tests/sim/punch_seeds.txt | awk '{print $1, 1}'
}
run() {
	local log=$out/$1.$2${3:+.$3}
	"$sim" --seed "$1" --pairs "$2" >"$log" 2>&1 || touch "$out/failed"
	cat "$log"
}
export -f run
export sim out
runs | xargs -P 2 -L 1 bash -c 'run "$@"' run
[[ ! -e $out/failed ]] || exit 1
if ! cmp -s "$out/1.100.again" "$out/1.100.and-again"; then
	echo "seeds 1 to 100 did not repeat themselves"
	exit 1
fi
