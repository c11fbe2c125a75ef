# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
# shellcheck disable=SC2034  # lab.sh reads what is set here
# What lab.sh draws when LAB_NETWORKS is set: hosts behind NATs around a core, and perhaps further
# relays. Sourced by lab.sh; tests/lab has the networks.

# Hosts behind NATs, with a wire program between them and the core (tests/lab/build.py).
lab_networks() {
	[ -x "$LAB_ROOT/build/tests/wire" ] || lab_die "build/tests/wire is missing: make build/tests/wire"
	case $LAB_PORT in
	af_xdp | af_packet | socket) ;;
	*) lab_die "LAB_PORT=$LAB_PORT: expected af_xdp, af_packet or socket with LAB_NETWORKS" ;;
	esac
	LAB_PROBE=core LAB_ONE_SEGMENT=1
	lab_namespace core
	lab_spawn wire core "$LAB_ROOT/build/tests/wire" "$LAB_DIR/wire.sock"
	/usr/bin/python3 "$LAB_ROOT/tests/lab/build.py" || lab_die "the networks could not be made"
	[ -n "${LAB_CACHE:-}" ] || return 0
	# A veth takes the frames of an XDP program only if it has GRO on.
	local link
	for link in $(lab_in core ls /sys/class/net | grep ^to-relay); do
		lab_in core ethtool -K "$link" gro on >/dev/null
	done
}

# lab_further_relay N: what follows is about that relay, from 2 to LAB_RELAYS, within a subshell.
lab_further_relay() {
	local net4 net6
	net4=11.0.$(($1 + 7)) net6=$(printf '2a00:b10c:%x:' $(($1 + 7)))
	LAB_DIR=$LAB_DIR/relay$1 LAB_RELAY_SPACE=relay$1 RELAY4=$net4.1 RELAY6=$net6:1
	RELAY4B=$net4.3 RELAY6B=$net6:3
	mkdir -p "$LAB_DIR"
	lab_files
}
