# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
# How the tests of this folder wait, report and end.

cannot() {
	echo "this cannot be tested here: $*"
	exit 77
}
fail() {
	echo "FAILED: $*"
	exit 1
}
say() { printf '%4d s  %s\n' $SECONDS "$*"; }

need() { # PROGRAM...
	local program
	[ "$(id -u)" = 0 ] || cannot "a container needs root"
	for program; do
		command -v "$program" >/dev/null || cannot "$program is missing; run make build package-dependencies test-dependencies"
	done
}

calls_survive() { # SCENARIO NAMESPACE PID [COMMAND]: see deployed_calls.py
	ip netns exec "$2" tests/system/fixtures/deployed_calls.py "$1" "${@:3}" || fail "calls do not survive the dataplane ($1)"
	say "calls by UDP, TCP and TLS survive the dataplane"
}

has_nic_drivers() { # PID: of the dataplane, as `inside` sees it
	local library maps
	maps=$(inside cat "/proc/$1/maps")
	for library in librte_net_mlx5 libibverbs libmlx5 librte_net_ice; do
		[[ $maps = *"/$library.so"* ]] || fail "the dataplane has not loaded $library"
	done
	say "the dataplane has the drivers for ConnectX and E810"
}

wait_for() { # SECONDS COMMAND...
	local until=$((SECONDS + $1))
	shift
	until "$@"; do
		[ $SECONDS -lt $until ] || return 1
		sleep 0.2
	done
}
