#!/bin/bash
# SPDX-License-Identifier: BSD-3-Clause
# One server in a lab network, and browser_load against it. This is a lab of labs.py.
#
#   browser_trial.sh af_xdp|af_packet|coturn CALLS
#
#   clients and peers [c0] ==veth== [r0] server
#
# The relay runs the configuration that `relayctl setup r0` proposes. Only its folders, its secret and the type of its
# port are replaced. lab_cores.sh says what runs on which core.
set -euo pipefail
system=$1 calls=$2
[ "$system" != coturn ] || export RELAY=coturn
export LAB_AUTH=rest LAB_SECRET=queen-of-hearts-and-her-tarts LIMIT_SECONDS=3600
export LAB_COTURN_LINES="no-software-attribute"$'\n'"${COTURN_OPTIONS:-relay-threads=1}"
. "$(dirname "${BASH_SOURCE[0]}")/lab_cores.sh"

configure_as_setup() {
	lab_in relay "$LAB_BIN/relayctl" setup r0 | sed -e "s|^\[node\]|&\nstate = $LAB_DIR/state\nrun = $LAB_DIR/run|" \
		-e "s/^port = af_[a-z]*:/port = $system:/; s/^secret = .*/secret = $LAB_SECRET/" >"$LAB_CONFIG"
}

# coturn has a socket for each allocation.
ulimit -n "$(ulimit -Hn)"
lab_names
trap lab_exit EXIT
lab_network
lab_configure
if [ "$system" = coturn ]; then
	# The lab's option would make it compute a CRC for clients that ask for none.
	sed -i '/^fingerprint$/d' "$LAB_DIR/turnserver.conf"
else
	configure_as_setup
fi
lab_relay_start >&2
server_prefer
server_route "$CLIENT4" 11.64.0.0/16
server_route "$CLIENT6" 2a00:b10c:64::/48
server_announce
preferred "$LAB_ROOT/build/perf/browser_load" "$NS_CLIENT" c0 "$(mac relay r0)" "$RELAY4:3478" "[$RELAY6]:3478" "$LAB_SECRET" "$calls"
