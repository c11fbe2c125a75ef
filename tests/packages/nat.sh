# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash disable=SC2154
# The namespaces of a node behind a NAT. The test defines $net, and adds the node's address and the NAT's rules.

make_network() {
	local i
	for i in client host node; do
		ip netns add $net-$i
		ip -n $net-$i link set lo up
	done
	ip link add out netns $net-host type veth peer name eth0 netns $net-client
	ip link add inner netns $net-host type veth peer name eth0 netns $net-node
	ip -n $net-client address add 11.0.0.2/24 dev eth0
	ip -n $net-host address add 11.0.0.1/24 dev out
	ip -n $net-host address add 172.17.0.1/16 dev inner
	for i in client:eth0 node:eth0 host:out host:inner; do ip -n "$net-${i%:*}" link set "${i#*:}" up; done
	ip netns exec $net-host sysctl -qw net.ipv4.ip_forward=1
}
