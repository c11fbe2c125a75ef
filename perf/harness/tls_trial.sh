#!/bin/bash
# SPDX-License-Identifier: BSD-3-Clause
# One server in a lab network, and clients by TLS. Prints a JSON line of tls_load for each trial.
# Without trials as arguments, it reads one from each line of its input.
#
#   tls_trial.sh coturn|blindrelay ["idle N"|"new N"]... ["calls N" "CALLS SECONDS [mix]"...]
#
#   clients (core 0) == TLS, ChannelData ==> server (core 1) == UDP ==> peer (core 0), and back
set -euo pipefail
export RELAY=$1 LAB_IDLE=sleep LAB_TABLES=usual LAB_RELAY_PORTS=20480-36863 LAB_TURN_LINES=$'quota = 0\nprefix-quota = 0'
export LAB_FRONT_LINES=$'enabled = yes\nprefix-connections = 1000000' LAB_COTURN_TLS=yes
export LAB_GUARD_LINES=$'punts = 4000000\npunts-with-allocation = 4000000\npunts-total = 4000000\nnew-allocations = 4000000'
export LAB_COTURN_LINES="no-software-attribute"$'\n'"${COTURN_OPTIONS:-relay-threads=1}"
shift
ulimit -n "$(ulimit -Hn)"
. "$(dirname "${BASH_SOURCE[0]}")/../lab_cores.sh"
server_up
# The clients' prefixes are all in this namespace.
ip -n "$NS_CLIENT" route add local 11.64.0.0/11 dev lo
ip -n "$NS_PEER" route add local 11.128.0.0/16 dev lo
ip -n "$NS_RELAY" route add 11.128.0.0/16 via "$PEER4"

[ -z "${WATCH:-}" ] || eval "$WATCH" # a profiler, say
server_announce
[ $# = 0 ] || exec < <(printf '%s\n' "$@")
while read -r trial; do
	# shellcheck disable=SC2086
	preferred taskset -c 0 "$LAB_ROOT/build/perf/tls_load" "$NS_CLIENT" "$NS_PEER" 11.128.0.0 "$RELAY4:5349" "$LAB_USER" "$LAB_PASSWORD" \
		"$(server_pids | paste -sd,)" $trial
done
[ -z "${STATS:-}" ] || [ "$RELAY" = coturn ] || lab_ctl stats >&2
