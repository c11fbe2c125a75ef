#!/bin/bash
# SPDX-License-Identifier: BSD-3-Clause
# light
# Installing what labs and tests need never leaves a second relay on the machine: coturn's server does not start
# at boot, unless an administrator wants it. Everything happens in a mount namespace, on a copy of /etc and an empty
# folder for the marks of Debian's maintainer scripts.
set -u
cd "$(dirname "$0")/../../.." || exit 1
[ "$(id -u)" = 0 ] && unshare -m true 2>/dev/null || { echo "needs root and mount namespaces"; exit 77; }

if [ -z "${INSIDE:-}" ]; then
	INSIDE=1 exec unshare -m bash "$0"
fi

failed=0
links=/etc/systemd/system
marks=/var/lib/systemd/deb-systemd-helper-enabled
mount -t tmpfs none /mnt && mkdir /mnt/etc /mnt/work && mount -t tmpfs none $marks || exit 1
mount -t overlay none -o lowerdir=/etc,upperdir=/mnt/etc,workdir=/mnt/work /etc || { echo "needs overlayfs"; exit 77; }

# The state behind the first installation, as deb-systemd-helper(1p) makes it: the unit is enabled, then the same
# path among its marks says that this has been done.
as_installed() {
	rm -rf $links/multi-user.target.wants/coturn.service ${marks:?}/*
	systemctl --quiet enable coturn.service 2>/dev/null
	mkdir $marks/multi-user.target.wants
	touch $marks/multi-user.target.wants/coturn.service
	[ -L $links/multi-user.target.wants/coturn.service ] || { echo "coturn was not enabled to begin with"; exit 1; }
}

starts_at_boot() { [ -L $links/multi-user.target.wants/coturn.service ]; }

expect() { # yes|no WHAT
	local is=no
	scripts/install test >/mnt/log 2>&1 || { cat /mnt/log; failed=1; }
	! starts_at_boot || is=yes
	[ $is = "$1" ] || { echo "$2: starts at boot: $is, expected $1"; cat /mnt/log; failed=1; }
}

test_what_the_package_switched_on_is_switched_off() {
	as_installed
	expect no "as the package left it"
	grep -q "systemctl enable coturn" /mnt/log || { echo "nothing tells how to have it back: $(cat /mnt/log)"; failed=1; }
	expect no "the second time"
	[ ! -s /mnt/log ] || { echo "told twice: $(cat /mnt/log)"; failed=1; }
}

test_an_administrators_choice_stays() {
	as_installed
	rm $links/multi-user.target.wants/coturn.service
	touch -d '1 hour ago' $marks/multi-user.target.wants/coturn.service
	systemctl --quiet enable coturn.service 2>/dev/null
	expect yes "enabled by an administrator"

	as_installed
	cp -p /etc/turnserver.conf /mnt/
	echo "realm=example.org" >>/etc/turnserver.conf
	expect yes "configured by an administrator"
	cp -p /mnt/turnserver.conf /etc/
}

# systemctl(1): is-active exits 0 if the unit is active.
test_a_running_server_is_left_alone_with_a_warning() {
	as_installed
	mkdir /mnt/bin
	printf '#!/bin/sh\n[ "$1" = is-active ] || exec %s "$@"\n' "$(command -v systemctl)" >/mnt/bin/systemctl
	chmod 755 /mnt/bin/systemctl
	PATH=/mnt/bin:$PATH expect yes "running"
	grep -q "systemctl disable --now coturn" /mnt/log || { echo "no warning: $(cat /mnt/log)"; failed=1; }
}

test_building_needs_no_server() {
	! grep -E '^build (coturn|miniupnpd|tayga)' scripts/packages || failed=1
}

test_what_the_package_switched_on_is_switched_off
test_an_administrators_choice_stays
test_a_running_server_is_left_alone_with_a_warning
test_building_needs_no_server
exit $failed
