#!/bin/bash
# SPDX-License-Identifier: BSD-3-Clause
# light
# The bundled programs run in a root that has no other file. tests/packages/bundle installs the real packages.
set -euo pipefail
cd "$(dirname "$0")/../../.."
unshare --mount --net true 2>/dev/null || { echo "needs root and namespaces"; exit 77; }
[ -n "${INSIDE:-}" ] || INSIDE=1 exec unshare --mount --net --pid --fork --kill-child "tests/system/scripts/${0##*/}"
# shellcheck source=tests/packages/verdict.sh
. tests/packages/verdict.sh

mount -t tmpfs -o mode=755 none /mnt
mkdir -p /mnt/{usr/bin,dev,proc,sys,run/blindrelay,var/lib/blindrelay}
cp build/bin/relay{-*,ctl} /mnt/usr/bin
# A bundle is made in a root of Debian's packages. Here GCC 16 may have brought a libstdc++ that dpkg does not know.
mkdir /mnt/info
cp /var/lib/dpkg/info/*.list /mnt/info
realpath "/usr/lib/$(uname -m)-linux-gnu/libstdc++.so.6" >/mnt/info/compiler.list
mount --bind /mnt/info /var/lib/dpkg/info
packages=$(scripts/packaging/bundle-libraries /mnt)
for name in libc6 libsodium23 librados2; do grep -qx $name <<<"$packages" || fail "$name is not listed for the SBOM"; done
for folder in dev sys; do mount --rbind /$folder /mnt/$folder; done
mount -t proc none /mnt/proc
ip link set lo up

for program in /mnt/usr/bin/*; do chroot /mnt "${program#/mnt}" --version; done
chroot /mnt relayctl setup lo --write --file /relay.conf
for daemon in dataplane controlplane; do chroot /mnt relay-$daemon -c /relay.conf & done
serves() { [[ $(chroot /mnt relayctl -j status 2>&1) = *'"serving"'* ]]; }
wait_for 60 serves || fail "the relay does not serve"
