#!/bin/bash
# SPDX-License-Identifier: BSD-3-Clause
# light
# STUN clients see their own address: coturn's over both families, and Debian's, which speaks RFC 3489.
#
#   turnutils_stunclient, stun -- Binding --> relay
. "$(dirname "$0")/../lab.sh"
lab_up
for pair in "$CLIENT4 $RELAY4" "$CLIENT6 $RELAY6"; do
	read -r client server <<<"$pair"
	timeout --foreground 20 ip netns exec "$NS_CLIENT" turnutils_stunclient -L "$client" "$server" >"$LAB_DIR/stunclient.log" 2>&1 ||
		fail "turnutils_stunclient $server ended with $?"
	grep -F "UDP reflexive addr:" "$LAB_DIR/stunclient.log"
	grep -qF "UDP reflexive addr: ${client}" <(tr -d '[]' <"$LAB_DIR/stunclient.log") ||
		fail "expected the reflexive address $client"
done

# Its exit code tells the kind of network, not success. The port is its own choice: no NAT changes it.
timeout --foreground 20 ip netns exec "$NS_CLIENT" stun "$RELAY4" 1 -v -p 41234 -i "$CLIENT4" >"$LAB_DIR/classic.log" 2>&1
grep -F "mappedAddr=$CLIENT4:41234" "$LAB_DIR/classic.log" || fail "stun got no MAPPED-ADDRESS: $(tail -n 5 "$LAB_DIR/classic.log")"
