#!/bin/bash
# SPDX-License-Identifier: BSD-3-Clause
# The simulation of calls from the first seed that ever failed (call_seeds.txt), with changing links from three others, and
# with failures, two at a time. One seed runs twice: it must repeat itself exactly. LONG=1 takes every seed of that file.
# limit: 120
# topic: phone
# needs: build/tests/sim-calls
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
sim=build/tests/sim-calls
out=$(mktemp -d)
trap 'rm -rf "$out"' EXIT

[[ -x $sim ]] || { echo "$sim is not built"; exit 1; }
first=(--max-count 1)
[[ -z ${LONG:-} ]] || first=()
runs() {
	local seed
	for seed in {1..3}; do # each has another kind of liar
		echo "$seed 3 --links"
	done
	echo "1 1 --failures"
	echo "21 4"
	echo "21 4 again"
	grep -vE '^(#|$)' "${first[@]}" tests/sim/call_seeds.txt | awk '{print $1, $2}'
}
run() {
	local scenario=()
	[[ ${3:-} != --* ]] || scenario=("$3")
	"$sim" --quiet --seed "$1" --pairs "$2" "${scenario[@]}" >"$out/$1.$2${3:+.$3}" 2>&1 || touch "$out/failed"
	cat "$out/$1.$2${3:+.$3}"
}
export -f run
export sim out
runs | sort -u | xargs -P 2 -L 1 bash -c 'run "$@"' run
[[ ! -e $out/failed ]] || exit 1
digest() {
	grep -o 'digest .*' "$1"
}
if [[ "$(digest "$out/21.4")" != "$(digest "$out/21.4.again")" ]]; then
	echo "seed 21 did not repeat itself"
	exit 1
fi
