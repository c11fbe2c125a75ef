#!/bin/bash
# SPDX-License-Identifier: BSD-3-Clause
# Meshes of relays from every seed that ever failed (mesh_seeds.txt), and one of them twice: it must repeat itself
# exactly. `make test-long T=seeds` has more seeds.
# limit: 120
# topic: mesh
# needs: build/tests/sim-mesh
set -uo pipefail
cd "$(dirname "$0")/../.." || exit 1
sim=build/tests/sim-mesh
out=$(mktemp -d)
trap 'rm -rf "$out"' EXIT

[[ -x $sim ]] || { echo "$sim is not built"; exit 1; }
runs() {
	echo "8 100"
	echo "8 100 again"
	grep -vE '^(#|$)' tests/sim/mesh_seeds.txt | awk '{print $1, $2}'
}
run() {
	"$sim" --quiet --seed "$1" --relays "$2" >"$out/$1.$2${3:+.$3}" 2>&1 || touch "$out/failed"
	cat "$out/$1.$2${3:+.$3}"
}
export -f run
export sim out
runs | sort -u | xargs -P 2 -L 1 bash -c 'run "$@"' run
[[ ! -e $out/failed ]] || exit 1
if ! cmp -s "$out/8.100" "$out/8.100.again"; then
	echo "seed 8 did not repeat itself"
	exit 1
fi
