#!/bin/bash
# SPDX-License-Identifier: BSD-3-Clause
# The simulation from the first seed that ever failed (seeds.txt), two at a time, and from one seed twice: it must
# repeat itself exactly. LONG=1 takes every seed of that file.
# limit: 300
# topic: registration
# needs: build/tests/sim
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
sim=build/tests/sim
out=$(mktemp -d)
trap 'rm -rf "$out"' EXIT

[[ -x $sim ]] || { echo "$sim is not built"; exit 1; }
for wrong in "--seed x" "--seed -1" "--clients 0" "--follow 3x"; do
	# shellcheck disable=SC2086  # two words
	said=$("$sim" $wrong 2>&1)
	if [[ $? != 2 || $said != *"expected a number from"* ]]; then
		echo "$wrong was not refused: $said"
		exit 1
	fi
done
first=(--max-count 1)
[[ -z ${LONG:-} ]] || first=()
runs() {
	echo "5 24 again"
	echo "5 24"
	grep -vE '^(#|$)' "${first[@]}" tests/sim/seeds.txt | awk '{print $1, $2}'
}
run() {
	"$sim" --quiet --seed "$1" --clients "$2" >"$out/$1.$2${3:+.$3}" 2>&1 || touch "$out/failed"
	cat "$out/$1.$2${3:+.$3}"
}
export -f run
export sim out
runs | sort -u | xargs -P 2 -L 1 bash -c 'run "$@"' run
[[ ! -e $out/failed ]] || exit 1
digest() {
	grep -o 'digest .*' "$1"
}
if [[ "$(digest "$out/5.24")" != "$(digest "$out/5.24.again")" ]]; then
	echo "seed 5 did not repeat itself"
	exit 1
fi
