#!/bin/bash
# SPDX-License-Identifier: BSD-3-Clause
# light
# A client behind a tunnel that is smaller than the relay's own links. Routers say so by ICMP, and what peers send with
# DF, as Linux does, arrives all the same.
#
#   far [f1] == MTU 1300 == [f0] client [c0] ---- [r0] relay [r1] ---- peer
#    11.0.5.2, 2a00:b10c:5::2
. "$(dirname "$0")/../lab.sh"
eval "lab_plain_$(declare -f lab_network)"
lab_network() {
	lab_plain_lab_network
	lab_namespace far
	lab_wire client f0 far f1
	ip -n "$NS_CLIENT" link set f0 mtu 1300
	ip -n "$LAB_NAME-far" link set f1 mtu 1300
	lab_address client f0 11.0.5.1/24 2a00:b10c:5::1/64
	lab_address far f1 11.0.5.2/24 2a00:b10c:5::2/64
	ip -n "$LAB_NAME-far" route add default via 11.0.5.1
	ip -n "$LAB_NAME-far" route add default via 2a00:b10c:5::1
	ip -n "$NS_RELAY" route add 11.0.5.0/24 via $CLIENT4
	ip -n "$NS_RELAY" route add 2a00:b10c:5::/64 via $CLIENT6
	lab_in client sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1
}
lab_up
cd "$(dirname "$0")/.." || exit
/usr/bin/python3 - <<'PY'
import os
import socket

import lab
from lab import check, endpoint, expect
from turn_client import IPV4, IPV6, REQUESTED_ADDRESS_FAMILY, Client, u8x4

IP_MTU_DISCOVER, DO_NOT, WANT = 10, 0, 1


def open_call(far, server, here):
    """A client behind the tunnel with a channel to a peer."""
    client = Client(lab.udp("far", far), (server, 3478), os.environ["LAB_USER"], os.environ["LAB_PASSWORD"])
    family = u8x4(IPV6 if ":" in here else IPV4)
    expect("Allocate", client.allocate((REQUESTED_ADDRESS_FAMILY, family)).code, 0)
    peer = lab.udp("peer", here)
    expect("CreatePermission", client.permit(endpoint(peer)).code, 0)
    expect("ChannelBind", client.bind(0x4000, endpoint(peer)).code, 0)
    return client, peer


def tries_until_it_arrives(client, peer, size):
    """How often the peer must send a datagram of that size until the client has it; 0: in vain."""
    for tries in range(1, 11):
        try:
            peer.sendto(bytes([tries]) * size, client.relayed[0])
        except OSError:  # the peer's kernel has just heard how much may be sent
            continue
        got = client.receive(0.3)
        if got and len(got[2]) == size:
            return tries
    return 0


def each_size_arrives(far, server, here):
    client, peer = open_call(far, server, here)
    expect("a small one", tries_until_it_arrives(client, peer, 1000), 1)
    first = tries_until_it_arrives(client, peer, 1350)
    print(f"1350 bytes arrive at try {first}")
    expect("a larger one than the tunnel takes", 0 < first <= 5, True)
    expect("the next one", tries_until_it_arrives(client, peer, 1350), 1)


@check("a peer's large datagrams with DF arrive behind the tunnel")
def _():
    each_size_arrives("11.0.5.2", lab.RELAY4, lab.PEER4)


@check("the same over IPv6")
def _():
    each_size_arrives("2a00:b10c:5::2", lab.RELAY6, lab.PEER6)


@check("without DF they are cut")
def _():
    client, peer = open_call("11.0.5.2", lab.RELAY4, lab.PEER4)
    peer.setsockopt(socket.IPPROTO_IP, IP_MTU_DISCOVER, DO_NOT)
    expect("each", [tries_until_it_arrives(client, peer, size) for size in (1350, 1400, 1350)], [1, 1, 1])


lab.run_checks()
PY
