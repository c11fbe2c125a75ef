#!/bin/bash
# SPDX-License-Identifier: BSD-3-Clause
# light
# A developer who is not root installs the client into a folder of their own. All else is read-only, and there is no network.
set -u
cd "$(dirname "$0")/../../.." || exit 1
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
failed=0

wrong() {
	echo "$*"
	failed=1
}

# Runs a command as nobody in the checkout, with /mnt/home as the only place to write to.
as_developer() {
	# shellcheck disable=SC2016
	unshare --mount --net bash -ec 'mount -t tmpfs none /mnt; mkdir /mnt/home /mnt/source
		mount --bind "$0" /mnt/home; mount --no-canonicalize --rbind -o ro . /mnt/source
		for place in /etc /usr /tmp /var; do mount --bind $place $place; mount -o remount,bind,ro $place; done
		cd /mnt/source
		exec setpriv --reuid 65534 --regid 65534 --clear-groups --inh-caps +dac_read_search --ambient-caps +dac_read_search \
			env -i PATH="$PATH" CC="${CC:-gcc}" HOME=/mnt/home "$@"' "$dir/home" "$@" 2>&1
}

if [ "$(id -u)" != 0 ] || ! unshare --mount --net true 2>/dev/null; then
	echo "skipped: another user and a read-only machine need root and namespaces"
	exit 125
fi
install -d -o 65534 "$dir/home"
prefix=$dir/home/.local

# What it would build in a fresh checkout names nothing of the daemons.
plan=$(env -u MAKEFLAGS make -n OUT="$dir/build" "$dir/build/bin/relaycall" "$dir/build/lib/libendpoint.so.$(sed -n 's/^INTERFACE := //p' Makefile)")
[[ $plan == *endpoint/relaycall/relaycall.c* ]] || wrong "make -n plans no relaycall: $plan"
grep -oiE 'dpdk|rte_|bpf|seccomp|systemd|inih|lib/config/' <<<"$plan" | sort -u | grep . && wrong "the client needs these"

# shellcheck disable=SC2088 # as a shell leaves it that does not expand it
said=$(as_developer make install-client 'PREFIX=~/.local') || wrong "make install-client: $said"
for file in bin/relaycall lib/libendpoint.so include/blindrelay/endpoint/endpoint.h share/man/man3/endpoint_send.3; do
	[ -s "$prefix/$file" ] || wrong "$file was not installed"
done
find "$prefix" -name 'relay-*' -o -name 'relayctl*' | grep . && wrong "these are no part of the client"

# shellcheck disable=SC2016
said=$(as_developer sh -c 'export PKG_CONFIG_PATH=$HOME/.local/lib/pkgconfig TMPDIR=$HOME
	gcc endpoint/example/note.c $(pkg-config --cflags --libs endpoint) -o $HOME/note && $HOME/note')
[[ $said == "usage: note"* ]] || wrong "a program built with the installed library: $said"

said=$(as_developer make install-client PREFIX=/usr) && wrong "an install into /usr did not fail"
[[ $said == *"run this as root, or with PREFIX"* ]] || wrong "an install into /usr: $said"
said=$(CC='gcc -nostdinc' scripts/check-client 2>&1) && wrong "missing headers were not noticed"
[[ $said == *"apt-get install"*libsodium-dev* ]] || wrong "missing headers: $said"

# The whole relay goes there, too, and the client leaves it alone.
said=$(as_developer env PREFIX=/mnt/home/.local scripts/install-files) || wrong "the whole install: $said"
said=$(as_developer env PREFIX=/mnt/home/.local scripts/install-files client) || wrong "the client once more: $said"
[ -x "$prefix/sbin/relay-dataplane" ] || wrong "the client has removed the relay"
said=$(as_developer env PREFIX=/mnt/home/.local scripts/uninstall-files) || wrong "uninstall: $said"
[ ! -e "$prefix" ] || wrong "uninstall has left: $(find "$prefix")"
exit $failed
