#!/bin/bash
# SPDX-License-Identifier: BSD-3-Clause
# light
# scripts/lint-tidy skips a file only if a cold run would pass it, too: in a small checkout of the test's own.
set -euo pipefail
tidy=$(realpath "$(dirname "$0")/../../../scripts/lint-tidy")
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
mkdir -p "$dir"/{bin,one/tests}
printf '#!/bin/sh\necho >>"%s/runs"\nexec "%s" "$@"\n' "$dir" "$(command -v clang-tidy-22)" >"$dir/bin/clang-tidy-22"
chmod +x "$dir/bin/clang-tidy-22"
export PATH=$dir/bin:$PATH XDG_CACHE_HOME=$dir/cache

expect() { # WHAT VERDICT RUNS FLAG...
	local verdict=passes
	: >"$dir/runs"
	"$tidy" -I. "${@:4}" <<<a.c >/dev/null || verdict=fails
	[ "$verdict $(wc -l <"$dir/runs")" = "$2 $3" ] ||
		{ echo "FAIL $1: expected '$2' after $3 runs, saw '$verdict' after $(wc -l <"$dir/runs")" && exit 1; }
}

cd "$dir/one"
echo 'Checks: -*,clang-analyzer-core.DivideZero' | tee .clang-tidy >tests/.clang-tidy
printf '#ifndef PARTS\n#define PARTS 2\n#endif\n' >a.h
printf '#include "a.h"\nint share(int all) { int parts = PARTS; return all / parts + (all - all); }\n' >a.c
expect "at first" passes 1
expect "unchanged" passes 0
expect "with another flag" fails 1 -DPARTS=0

cp -r . ../two
cd ../two
expect "in a copy" passes 0
sed -i 's/= PARTS/= 0/' a.c
expect "with a fault in the copy" fails 1

cd ../one
sed -i 's/PARTS 2/PARTS 0/' a.h
expect "with a fault in the header" fails 1
expect "with that fault again" fails 1
sed -i 's/PARTS 0/PARTS 2/' a.h
expect "corrected" passes 0
echo 'Checks: -*,misc-redundant-expression' >.clang-tidy
expect "with another check" fails 1
