#!/bin/bash
# SPDX-License-Identifier: BSD-3-Clause
# One relay in a lab network, one run of the generator against it. Prints turn_load's JSON lines.
#
#   lab_trial.sh blindrelay|cache|coturn|xdp|testpmd TURN_LOAD-ARGUMENTS...
#
#   client [c0] ==veth== [r0] relay under test [r1] ==veth== [p0] peer
#
# xdp is a program on r0 and r1 that relays bound channels inside the kernel (xdp/channels.bpf.c).
#
# The generator, both ends of it, has core 0; everything of the relay under test has core 1, and both go first there whatever else the machine does.
# On veth the sender's core also runs the receiver's interrupt work, so core 0 pays for what comes into r0 and core 1 for what goes out of it as far
# as p0's XDP socket. Neighbours are permanent on the relay's side: AF_XDP takes every frame at the ends, ARP too.
#
# The XDP program runs where r0 receives, which would be core 0. So a thread on core 1 receives r0's packets (threaded NAPI), and core 1 pays for
# that, too. Receive packet steering (RPS) would interrupt core 1 for nearly every packet, which slows a virtual machine's generator to a quarter.
# cache is blindrelay with the channel cache, and with that thread.
#
# SENDER=peer reverses the direction. SENDER=local does too, and puts the peer on the relay's machine.
set -euo pipefail
export RELAY=$1 LAB_IDLE=${LAB_IDLE:-poll}
# Core 1 is the server's alone.
[ "$LAB_IDLE" = poll ] || export LAB_DATAPLANE_LINES=${LAB_DATAPLANE_LINES:-real-time = yes}
shift
export LAB_COTURN_LINES="no-software-attribute"$'\n'"${COTURN_OPTIONS:-relay-threads=1}"
. "$(dirname "${BASH_SOURCE[0]}")/../scripts/lab.d/lab.sh"

[ "${SENDER:-}" != local ] || export LAB_PEERS_LINES="allow = 11.0.0.1/32"

PLAIN_PORT=30000

# Where the kernel groups threads by session, a session has to be preferred, not a thread.
prefer() { echo -20 >"/proc/$1/autogroup" 2>/dev/null || true; }

mac() { lab_in "$1" cat "/sys/class/net/$2/address"; }

# Kernel threads are in nobody's namespace; this one carries the number of a NAPI context made since.
napi_threads() {
	local all
	all=$(pgrep '^napi/r0-') && comm -13 <(sort <<<"$NAPI_BEFORE") <(sort <<<"$all") | grep .
}

# Moves r0's NAPI, which must exist, into a thread on core 1.
receive_on_core_1() {
	local pid
	NAPI_BEFORE=$(pgrep '^napi/r0-' || true)
	lab_in relay sh -c 'echo 1 >/sys/class/net/r0/threaded'
	lab_wait 5 "the thread of r0's NAPI" napi_threads
	for pid in $(napi_threads); do
		taskset -cp 1 "$pid" >/dev/null
		renice -n -20 -p "$pid" >/dev/null
	done
}

xdp_serving() { grep -qx serving "$LAB_DIR/xdp.log"; }
xdp_serving_or_gone() { xdp_serving || lab_gone "$LAB_PID"; }

# Sets features of c0 and p0.
ends() {
	lab_in client ethtool -K c0 "$@" >/dev/null
	lab_in peer ethtool -K p0 "$@" >/dev/null
}

xdp() {
	lab_names
	trap lab_exit EXIT
	lab_network
	lab_spawn xdp relay "$LAB_ROOT/build/perf/xdp_relay" "$LAB_ROOT/build/obj/perf/xdp/channels.bpf.o" "$RELAY4" \
		"r0,$(mac relay r0),$(mac client c0)" "r1,$(mac relay r1),$(mac peer p0)"
	lab_wait 10 "the XDP program" xdp_serving_or_gone
	xdp_serving || lab_die "xdp_relay did not start: $(cat "$LAB_DIR/xdp.log")"
	# A veth takes redirected frames only if it has NAPI: by GRO for the check, later by the generator's XDP program.
	ends gro on tx off
	"$LAB_ROOT/build/perf/xdp_check" "$NS_CLIENT" "$CLIENT4" "$NS_PEER" "$PEER4:4999" "$RELAY4:3478"
	ends gro off tx on
	receive_on_core_1
}

# DPDK's own forwarder, which decides nothing, on the relay's interfaces.
testpmd() {
	lab_names
	trap lab_exit EXIT
	lab_network
	lab_spawn testpmd relay dpdk-testpmd --no-pci --no-huge --no-shconf --no-telemetry -m 256 -l 0,1 --main-lcore 0 \
		--vdev=net_af_xdp0,iface=r0 --vdev=net_af_xdp1,iface=r1 -- --forward-mode=io --nb-cores=1 --burst=64 --rxd=2048 --txd=2048 \
		--auto-start --total-num-mbufs=16383 --no-mlockall --stats-period=600
	lab_wait 10 "testpmd to forward" grep -q "io packet forwarding" "$LAB_DIR/testpmd.log"
}

case $RELAY in
testpmd)
	testpmd >&2
	how=(--plain)
	port=$PLAIN_PORT
	;;
xdp)
	xdp >&2
	how=()
	port=3478
	;;
cache)
	RELAY=blindrelay LAB_DATAPLANE_LINES+=$'\n'"channel-cache = yes"
	lab_up >&2
	receive_on_core_1 >&2
	how=()
	port=3478
	;;
*)
	lab_up >&2
	how=()
	port=3478
	;;
esac

peer=$NS_PEER,p0,$PEER4
[ "${SENDER:-}" != local ] || peer=$NS_RELAY,lo,$RELAY4
[ "${SENDER:-client}" = client ] || how+=(--from-peer)

pids=
for name in turnserver dataplane controlplane testpmd; do
	[ -e "$LAB_DIR/$name.pid" ] || continue
	pid=$(cat "$LAB_DIR/$name.pid")
	pids+=${pids:+,}$pid
	prefer "$pid"
	for task in /proc/"$pid"/task/*; do
		taskset -cp 1 "${task##*/}" >/dev/null
		renice -n -20 -p "${task##*/}" >/dev/null
	done
done
! lab_is_carrier || prefer "$(cat "$LAB_DIR/routes.pid")"

ip -n "$NS_RELAY" neighbour replace $CLIENT4 lladdr "$(mac client c0)" dev r0 nud permanent
ip -n "$NS_RELAY" neighbour replace $PEER4 lladdr "$(mac peer p0)" dev r1 nud permanent

echo "{\"trial\":\"server\",\"pids\":[$pids]}"
prefer self
nice -n -20 timeout --foreground 300 "$LAB_ROOT/build/perf/turn_load" --client "$NS_CLIENT,c0,$CLIENT4" --peer "$peer" \
	--server "$RELAY4:$port" --relay-mac "$(mac relay r0)" --login "$LAB_USER:$LAB_PASSWORD" --core 0 --watch 1 "${how[@]}" "$@"
