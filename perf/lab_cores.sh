# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
# One server in a lab network (scripts/lab.d/lab.sh, whose knobs are set before) for clients by the ten thousand: who runs where, and
# the generator's start. server_up comes first.
#
# The generator has core 0. LAYOUT says what the server has: `one` (default): everything of it core 1; `two`: Blindrelay's workers core 1,
# its main thread and the control plane core 0 beside the generator; coturn's threads both cores.
#
# The server is a carrier's (scripts/lab.d/carrier.sh). An empty LAB_PROFILE gives the plain lab. UPLINKS=1 routes all clients by c0,
# for a generator that has only that interface.

export LAB_PROFILE=${LAB_PROFILE-carrier}
. "$(dirname "${BASH_SOURCE[0]}")/../scripts/lab.d/lab.sh"

server_pids() {
	local name
	for name in turnserver nginx dataplane controlplane front services; do
		[ ! -e "$LAB_DIR/$name.pid" ] || cat "$LAB_DIR/$name.pid"
	done
}

server_tasks() {
	local pid
	for pid in $(server_pids); do
		ls -d "/proc/$pid"/task/*
	done
}

# Whatever else the machine does, both sides go first; where the kernel groups threads by session, the sessions do.
server_prefer() {
	local task pid cores
	for task in $(server_tasks); do
		cores=1
		if [ "${LAYOUT:-one}" = two ]; then
			cores=0,1
			case $(cat "$task/comm") in
			relay-controlpl | relay-dataplane) cores=0 ;;
			lcore-worker* | rte-worker*) cores=1 ;;
			esac
		fi
		taskset -cp "$cores" "${task##*/}" >/dev/null
		renice -n -20 -p "${task##*/}" >/dev/null
	done
	for pid in $(server_pids); do
		echo -20 >"/proc/$pid/autogroup" || true
	done
	! lab_is_carrier || echo -20 >"/proc/$(cat "$LAB_DIR/routes.pid")/autogroup" || true
}

mac() { lab_in "$1" cat "/sys/class/net/$2/address"; }

# server_route NEXT-HOP PREFIX: puts clients behind c0, and at equal cost behind c1. An AF_XDP socket takes ARP too, so the
# neighbours are permanent.
server_route() {
	local hops=(nexthop via "$1") second=$UPLINK4
	[[ $1 != *:* ]] || second=$UPLINK6
	ip -n "$NS_RELAY" neighbour replace "$1" lladdr "$(mac client c0)" dev r0 nud permanent
	if lab_is_carrier && [ "${UPLINKS:-2}" = 2 ]; then
		ip -n "$NS_RELAY" neighbour replace "$second" lladdr "$(mac client c1)" dev r2 nud permanent
		hops+=(nexthop via "$second")
	fi
	ip -n "$NS_RELAY" route add "$2" "${hops[@]}"
}

server_up() {
	lab_up >&2
	server_prefer
	server_route "$CLIENT4" 11.64.0.0/11
}

# Tells labs.py that the server is up.
server_announce() { echo "{\"pids\":[$(server_pids | paste -sd,)]}"; }

preferred() { # COMMAND...
	setsid -w bash -c 'echo -20 >/proc/$$/autogroup || true; exec timeout -s KILL "${LIMIT_SECONDS:-300}" nice -n -20 "$@"' - "$@"
}

# clients_run GENERATOR ARGUMENTS...
clients_run() {
	local generator=$1 pid watched=()
	shift
	for pid in $(server_pids); do
		watched+=(--process "$pid")
	done
	preferred "$LAB_ROOT/build/perf/$generator" --client "$NS_CLIENT,c0" --server "$RELAY4:3478" --relay-mac "$(mac relay r0)" \
		--sources "${SOURCES:-11.64.0.0}" --core 0 "${watched[@]}" "$@"
}
