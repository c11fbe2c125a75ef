#!/bin/bash
# SPDX-License-Identifier: BSD-3-Clause
# light
# make refuses a compiler that is too old, and says where to get a newer one.
set -euo pipefail
cd "$(dirname "$0")/../../.."
# shellcheck source=tests/packages/verdict.sh
. tests/packages/verdict.sh
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT

start() { MAKEFLAGS='' make -s OUT="$dir" CC="$1" MODE_FLAGS= "$dir/obj/lib/wire/base64.o" 2>&1; }
refuses() { # COMPILER REASON
	! said=$(start "$1") || fail "$1 is accepted"
	[[ $said = *"$2. Install GCC 16 or Clang 22"*'apt-get install clang-22'*scripts/toolchain* ]] || fail "$1: $said"
}

refuses 'gcc -U__GNUC__ -D__GNUC__=15' 'is GCC 15'
refuses 'gcc -D__clang_major__=21' 'is Clang 21'
refuses absent 'does not run'
for compiler in "${CC:-gcc}" clang-22; do
	said=$(start "$compiler") || fail "$compiler is refused: $said"
done
