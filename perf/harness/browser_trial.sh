#!/bin/bash
# SPDX-License-Identifier: BSD-3-Clause
# One server in a lab network, and browser_load against it. This is a lab of labs.py.
#
#   browser_trial.sh af_xdp|af_packet|coturn PERCENT-OF-CALLS-BETWEEN-TWO-CLIENTS
#
#   clients and peers [c0, c1] ==veth== [r0, r2] server
#
# The relay has its defaults and `idle = sleep`, as `relayctl setup` proposes. lab_cores.sh says what runs on which core.
set -euo pipefail
system=$1 paired=$2
if [ "$system" = coturn ]; then export RELAY=coturn; else export LAB_PORT=$system; fi
export LAB_AUTH=rest LAB_SECRET=queen-of-hearts-and-her-tarts LAB_TABLES=usual LIMIT_SECONDS=3600
export LAB_COTURN_LINES="no-software-attribute"$'\n'"${COTURN_OPTIONS:-relay-threads=1}"
. "$(dirname "${BASH_SOURCE[0]}")/../lab_cores.sh"

# coturn has a socket for each allocation.
ulimit -n "$(ulimit -Hn)"
lab_names
trap lab_exit EXIT
lab_network
lab_configure
# The lab's option would make coturn compute a CRC for clients that ask for none.
sed -i '/^fingerprint$/d' "$LAB_DIR/turnserver.conf"
# The peers are behind the uplinks, too.
sed -i '/^port = .*:r1$/d' "$LAB_CONFIG"
lab_relay_start >&2
server_prefer
server_route "$CLIENT4" 11.64.0.0/16
server_route "$CLIENT6" 2a00:b10c:64::/48
tenants=0 uplinks=(c0 "$(mac relay r0)")
if lab_is_carrier; then
	uplinks+=(c1 "$(mac relay r2)")
	[ "$system" = coturn ] || tenants=$LAB_TENANTS
fi
server_announce
preferred "$LAB_ROOT/build/perf/browser_load" "$NS_CLIENT" "$RELAY4:3478" "[$RELAY6]:3478" "$LAB_SECRET" "$tenants" "$paired" \
	"${uplinks[@]}"
