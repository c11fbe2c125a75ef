#!/bin/bash
# SPDX-License-Identifier: BSD-3-Clause
# light
# The interface of a port is not an ordinary card: the relay serves all clients on it, or refuses to start and says what
# to do. What this kernel lacks (bonds, VLANs, WireGuard) is tried by tests/kernel.
set -euo pipefail
. "$(dirname "${BASH_SOURCE[0]}")/../lab.sh"
[ "$(id -u)" = 0 ] || skip "namespaces need root"
[ "$RELAY" != coturn ] || skip "turnserver has no ports"

. "$(dirname "${BASH_SOURCE[0]}")/interfaces.sh"

queues_that_are_not_combined() {
	wire numrxqueues 4 numtxqueues 4
	serves af_xdp:r0
	serves af_packet:r0
	# A client that arrives on a queue without a transmit queue would get no answer.
	lab_in relay ethtool -L r0 tx 2
	refuses 'af_xdp:r0: 2 of its receive queues have no transmit queue.*ethtool -L r0 rx 2"' af_xdp:r0
	serves af_packet:r0
	# What the message says is enough; the other end of a veth must not have more.
	lab_in world ethtool -L w0 tx 2
	lab_in relay ethtool -L r0 rx 2
	serves af_xdp:r0
}

large_mtu_on_af_packet() {
	local mtu
	wire
	for mtu in 1921 4000 9000; do
		ip -n "$LAB_NAME-relay" link set r0 mtu $mtu
		ip -n "$LAB_NAME-world" link set w0 mtu $mtu
		serves af_packet:r0
	done
	refuses 'MTU 9000 is more than AF_XDP.*port = af_packet:r0' af_xdp:r0
}

no_ethernet_frames() {
	ip -n "$LAB_NAME-relay" tuntap add mode tun name tun0
	ip -n "$LAB_NAME-relay" link set tun0 up
	local type
	for type in af_xdp af_packet; do
		refuses "port $type:tun0: it has no Ethernet frames" $type:tun0
		refuses "port $type:lo: .*name the Ethernet interface" $type:lo
	done
}

card_below_a_bridge() {
	wire
	ip -n "$LAB_NAME-relay" link add br0 type bridge
	ip -n "$LAB_NAME-relay" link set r0 master br0
	ip -n "$LAB_NAME-relay" link set br0 up
	ip -n "$LAB_NAME-relay" address flush dev r0
	lab_address relay br0 11.0.0.1/24
	local type
	for type in af_xdp af_packet; do
		refuses "it is a port of the bridge br0.*port = $type:br0" $type:r0
		serves $type:br0
	done
	ip -n "$LAB_NAME-relay" link del br0
}

datagrams_merged_by_the_kernel() {
	local feature
	wire
	for feature in rx-udp-gro-forwarding rx-gro-list; do
		lab_in relay ethtool -K r0 gro on $feature on
		serves af_packet:r0
		lab_in relay ethtool -K r0 $feature off
	done
}

container_without_ipc_lock() {
	local type without=(setpriv --bounding-set=-ipc_lock --inh-caps=-ipc_lock)
	wire
	for type in af_xdp af_packet; do
		refuses 'CAP_IPC_LOCK is missing.*--cap-add IPC_LOCK' $type:r0 prlimit --memlock=65536 "${without[@]}"
	done
	lab_in relay ip link set r0 mtu 9000
	serves af_packet:r0 prlimit --memlock=$((8 << 20)) "${without[@]}"
}

try "${CHECKS:-queues_that_are_not_combined large_mtu_on_af_packet no_ethernet_frames card_below_a_bridge
	datagrams_merged_by_the_kernel container_without_ipc_lock}"
