# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
# LAB_PROFILE=carrier: a carrier's server, on which the benchmarks run. perf/world/carrier.h has the same for counts.
#
#   client [c0] ==== 11.0.0.0/24, 2a00:b10c:1::/64 ==== [r0] relay [r1] ==== [p0] peer
#          [c1] ==== 11.0.4.0/24, 2a00:b10c:5::/64 ==== [r2]
#
# Each server has two uplinks, 16 listen addresses and 50 route changes a second. Blindrelay also has 1,000 block rules,
# and 100 tenants: tN has the secret $LAB_SECRET-N. Allocations, tenants and the relay have limits that no trial reaches.
# No rule matches the clients' networks, 11.64.0.0/11 and 2a00:b10c:64::/48. The uplinks have no VLAN tag, because some
# kernels lack VLANs.

# shellcheck disable=SC2034  # for the scripts that route by the second uplink
UPLINK4=11.0.4.2 UPLINK6=2a00:b10c:5::2
LAB_TENANTS=100

lab_is_carrier() { [ "${LAB_PROFILE:-}" = carrier ]; }

# Prints the listen addresses beyond RELAY4 and RELAY6.
lab_carrier_addresses() { echo 11.0.0.{21..27} 2a00:b10c:1::{21..27}; }

lab_carrier_network() {
	lab_wire client c1 relay r2
	lab_address client c1 $UPLINK4/24 $UPLINK6/64
	lab_address relay r2 11.0.4.1/24 2a00:b10c:5::1/64
	# shellcheck disable=SC2046  # one word each
	lab_address relay r0 $(lab_carrier_addresses)
	lab_ip client "route add $RELAY4 nexthop dev c0 nexthop via 11.0.4.1"
	# Core 1 is the server's in all benchmarks.
	lab_spawn routes relay taskset -c 1 /usr/bin/python3 "$LAB_ROOT/scripts/lab.d/route_changes.py" "$CLIENT4" "$CLIENT6" \
		"$LAB_DIR"/{controlplane,turnserver}.pid
}

# Prints lines of [turn].
lab_carrier_tenants() {
	local n
	printf '%s\n' "allocation-bandwidth = 1Gbit" "bandwidth = 100Gbit"
	for ((n = 0; n < LAB_TENANTS; n++)); do
		echo "tenant = t$n secret=$LAB_SECRET-$n quota=100000 bandwidth=10Gbit"
	done
}

# Prints lines of [guard]. A tenth of the rules are wide. The others name a subnet or a host near the clients.
lab_carrier_rules() {
	local n
	for ((n = 0; n < 50; n++)); do
		printf 'block = %s\n' "$((32 + n)).$n.0.0/16" "2a01:$n::/32"
	done
	for ((n = 0; n < 225; n++)); do
		printf 'block = %s\n' "11.$((96 + n % 32)).$n.0/24" "11.$((32 + n % 32)).$n.7" \
			"2a00:b10c:$((1000 + n))::/48" "2a00:b10c:$((2000 + n))::7"
	done
}
