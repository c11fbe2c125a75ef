#!/bin/bash
# SPDX-License-Identifier: BSD-3-Clause
# Kinds of interfaces that the build machines' kernel does not have: bonds, VLANs, tunnels. The relay serves all clients
# on them, or refuses and names the port that serves. Runs in the machine that tests/kernel/run starts.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
. tests/system/lab.sh
. tests/system/port/interfaces.sh

# master KIND NAME [OPTION...]: both ends of the wire become its members, so that LACP finds a partner.
master() {
	local kind=$1 name=$2 end
	shift 2
	wire
	for end in relay:r0 world:w0; do
		local space=$LAB_NAME-${end%:*} card=${end#*:}
		ip -n "$space" address flush dev "$card"
		ip -n "$space" link add "$name" type "$kind" "$@"
		ip -n "$space" link set "$card" down
		ip -n "$space" link set "$card" master "$name"
		ip -n "$space" link set "$name" up
		ip -n "$space" link set "$card" up
	done
	lab_address relay "$name" 11.0.0.1/24
	lab_address world "$name" 11.0.0.2/24
	lab_wait 60 "the kernel behind $name" lab_in world ping -c 1 -W 1 11.0.0.1
}

unmaster() {
	ip -n "$LAB_NAME-relay" link del "$1"
	ip -n "$LAB_NAME-world" link del "$1"
}

bond() {
	local mode
	for mode in active-backup 802.3ad balance-alb; do
		master bond bond0 mode $mode miimon 100
		refuses 'it is a bond.*port = af_packet:bond0' af_xdp:bond0
		case $mode in
		active-backup) refuses 'frames of a backup member.*port = af_packet:bond0' af_packet:r0 ;;
		802.3ad)
			serves af_packet:r0
			serves af_xdp:r0
			[[ $(lab_in relay ethtool -k r0) = *'rx-vlan-offload: on'* ]] || fail "rxvlan is still off"
			;;
		balance-alb) refuses 'balance-alb rewrites MAC addresses.*port = af_packet:bond0' af_xdp:r0 ;;
		esac
		serves af_packet:bond0
		unmaster bond0
	done
}

bond_members() {
	ip -n "$LAB_NAME-relay" link del r0 2>/dev/null || true
	LAB_NAME=$LAB_NAME LAB_DIR=$LAB_DIR LAB_BIN=$LAB_BIN tests/python3 tests/kernel/bond.py
}

connectx_bond() {
	tests/system/port/test_nic_bond.py
}

vlan() {
	wire
	ip -n "$LAB_NAME-relay" address flush dev r0
	ip -n "$LAB_NAME-world" address flush dev w0
	ip -n "$LAB_NAME-relay" link add r0.7 link r0 type vlan id 7
	ip -n "$LAB_NAME-world" link add w0.7 link w0 type vlan id 7
	ip -n "$LAB_NAME-relay" link set r0.7 up
	ip -n "$LAB_NAME-world" link set w0.7 up
	lab_address relay r0.7 11.0.0.1/24
	lab_address world w0.7 11.0.0.2/24
	serves af_xdp:r0.7
	serves af_packet:r0.7
}

# As netplan does when a file of its changes.
vlan_made_again() {
	start af_xdp:r0.7
	answers_all af_xdp:r0.7
	ip -n "$LAB_NAME-relay" link del r0.7
	lab_wait 30 "a word about it" grep -q "its interface was deleted" "$LAB_DIR/dataplane.log"
	ip -n "$LAB_NAME-relay" link add r0.7 link r0 type vlan id 7
	ip -n "$LAB_NAME-relay" link set r0.7 up
	lab_address relay r0.7 11.0.0.1/24
	lab_wait 60 "the port" grep -q "r0.7 is open again" "$LAB_DIR/dataplane.log"
	answers_all af_xdp:r0.7
	stop
}

# An address of a service, on no card: routes lead to it, as with anycast.
dummy() {
	wire
	ip -n "$LAB_NAME-relay" link add service0 type dummy
	ip -n "$LAB_NAME-relay" link set service0 up
	lab_address relay service0 11.9.9.9/32
	ip -n "$LAB_NAME-world" route add 11.9.9.9 via 11.0.0.1
	LISTEN=11.9.9.9 serves af_xdp:r0
	LISTEN=11.9.9.9 serves af_packet:r0
}

tunnels() {
	local name type
	ip -n "$LAB_NAME-relay" link add wg0 type wireguard
	ip -n "$LAB_NAME-relay" link add ipip9 type ipip local 11.9.0.1 remote 11.9.0.2
	ip -n "$LAB_NAME-relay" link add gre9 type gre local 11.9.0.1 remote 11.9.0.2
	for name in wg0 ipip9 gre9; do
		ip -n "$LAB_NAME-relay" link set $name up
		for type in af_xdp af_packet; do
			refuses "port $type:$name: it has no Ethernet frames" $type:$name
		done
	done
}

try "${CHECKS:-bond bond_members connectx_bond vlan vlan_made_again dummy tunnels}"
