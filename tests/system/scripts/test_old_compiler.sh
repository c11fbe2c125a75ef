#!/bin/bash
# SPDX-License-Identifier: BSD-3-Clause
# light
# make refuses a compiler that is too old, and says what to install.
set -euo pipefail
cd "$(dirname "$0")/../../.."
# shellcheck source=tests/packages/verdict.sh
. tests/packages/verdict.sh
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT

start() { MAKEFLAGS='' make -s OUT="$dir" CC="$1" "$dir/packaged" 2>&1; }
refuses() { # COMPILER REASON
	! said=$(start "$1") || fail "$1 is accepted"
	[[ $said = *"$2. Install GCC"* ]] || fail "$1: $said"
}

said=$(start gcc) || fail "today's compiler is refused: $said"
refuses 'gcc -U__GNUC__ -D__GNUC__=13' 'is GCC 13'
refuses 'gcc -D__clang_major__=21' 'is Clang 21'
refuses absent 'does not run'
said=$(OLDEST_GCC=14 start 'gcc -U__GNUC__ -D__GNUC__=14') || fail "the compiler of Debian 13 is refused in its root: $said"
