#!/bin/bash
# SPDX-License-Identifier: BSD-3-Clause
# light
# Without Debian's package manager, make names what is missing, and goes on if nothing is.
set -euo pipefail
cd "$(dirname "$0")/../../.."
unshare --mount true 2>/dev/null || { echo "needs root and mount namespaces"; exit 77; }
[ -n "${INSIDE:-}" ] || INSIDE=1 exec unshare --mount "tests/system/scripts/${0##*/}"
# shellcheck source=tests/packages/verdict.sh
. tests/packages/verdict.sh

mount -t tmpfs none /mnt
echo ID=other >/mnt/os-release
mount --bind /mnt/os-release /etc/os-release
for program in apt-get dpkg-query; do mount --bind /bin/false /usr/bin/$program; done
scripts/install build || fail "a complete system is refused"

mount -t tmpfs none /usr/include/xdp
! said=$(MAKEFLAGS='' make -s dependencies 2>&1) || fail "a missing header is not noticed"
[ "$(grep '^  ' <<<"$said")" = '  xdp/libxdp.h (in Debian: libxdp-dev)' ] || fail "$said"

! said=$(CC=absent PKG_CONFIG_LIBDIR=/mnt scripts/install build 2>&1) || fail "a missing compiler is not noticed"
for package in gcc $(sed -n 's/^build[^ ]* \([^ ]*-dev\).*/\1/p' scripts/packages); do
	[[ $said = *"Debian: $package)"* ]] || fail "scripts/check-client does not look for $package"
done
