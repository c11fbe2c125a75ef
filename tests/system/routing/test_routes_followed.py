#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""What `ip route` and `ip rule` say of the relay's packets is what the relay does with them.

The topology is the lab's (scripts/lab.d/lab.sh) with two IPv4 listen addresses: 11.0.0.1 and 11.0.0.3. The peer 11.0.3.9 is
behind 11.0.1.2; a packet to it that leaves towards 11.0.0.2 is seen in the client's namespace."""
import socket

import lab
import turn_client
from lab import check, expect, wait_for

lab.enter(second=1)
PEER = "11.0.3.9"


def relay(*command):
    done = lab.run_in("relay", "ip", *command)
    expect(f"ip {' '.join(command)}: {done.stderr}", done.returncode, 0)


def reached(client, peer, data):
    """Whether the peer gets it at last; the mirror needs a moment."""
    def arrives():
        client.send(lab.endpoint(peer), data)
        return lab.receive(peer, 0.3)[0] == data
    wait_for(arrives, 10, f"{data} at the peer")


@check("a route that was put before another one counts (ip route prepend)")
def _():
    peer, client = lab.udp("peer", PEER), lab.client()
    expect("Allocate", client.allocate().code, 0)
    expect("permission", client.permit(lab.endpoint(peer)).code, 0)
    relay("route", "replace", "11.0.3.0/24", "via", "11.0.1.99")
    relay("route", "prepend", "11.0.3.0/24", "via", lab.PEER4)
    reached(client, peer, b"by the first route")
    relay("route", "del", "11.0.3.0/24", "via", "11.0.1.99")


@check("each address sends by the gateway that its rule names (ip rule from ADDRESS)")
def _():
    relay("route", "add", "default", "via", lab.CLIENT4, "table", "100")
    relay("rule", "add", "from", lab.RELAY4B, "lookup", "100", "priority", "1000")
    peer, frames = lab.udp("peer", PEER), lab.Frames("client", "c0")
    first, second = lab.client(), lab.client(server=lab.RELAY4B)
    for client in (first, second):
        expect("Allocate", client.allocate().code, 0)
        expect("permission", client.permit(lab.endpoint(peer)).code, 0)
    expect("relayed from", second.relayed[0][0], lab.RELAY4B)

    def leaves():
        second.send(lab.endpoint(peer), b"by the rule")
        return frames.next(lambda p: p["destination"] == PEER and p["source"] == lab.RELAY4B, 0.3)
    wait_for(leaves, 10, "the packet at the other gateway")
    reached(first, peer, b"by table main")
    expect("warnings of rules", [w for w in lab.status()["warnings"] if "routing rule" in str(w)], [])
    relay("rule", "del", "priority", "1000")
    reached(second, peer, b"by table main again")


@check("IPv6 source routes count: the longest destination first, then the longest source")
def _():
    far, frames = "2a00:b10c:4::9", {lab.CLIENT6: lab.Frames("client", "c0"), lab.PEER6: lab.Frames("peer", "p0")}
    peer, client = lab.udp("peer", far), lab.client(server=lab.RELAY6)
    expect("Allocate", client.allocate((turn_client.REQUESTED_ADDRESS_FAMILY, bytes([2, 0, 0, 0]))).code, 0)
    expect("permission", client.permit(lab.endpoint(peer)).code, 0)
    own = client.relayed[0][0]

    def leads_to(gateway, change):
        def leaves():
            client.send(lab.endpoint(peer), change.encode())
            return frames[gateway].next(lambda p: p["destination"] == far and p.get("data") == change.encode(), 0.3)
        relay("-6", "route", *change.split())
        wait_for(leaves, 10, f"the packet at {gateway} after {change}")
    relay("-6", "route", "add", "blackhole", far, "from", "2a99::/64")
    leads_to(lab.CLIENT6, f"add 2a00:b10c:4::/64 from 2a00::/16 via {lab.CLIENT6} metric 2000")
    leads_to(lab.PEER6, f"add 2a00:b10c:4::/64 from {own} via {lab.PEER6} metric 3000")
    leads_to(lab.CLIENT6, f"del 2a00:b10c:4::/64 from {own}")
    leads_to(lab.PEER6, f"add 2a00:b10c:4::/80 via {lab.PEER6}")


@check("status warns of a rule that is not followed")
def _():
    def warned():
        return [w for w in lab.status()["warnings"] if "routing rule with priority 900" in str(w) and lab.RELAY4B in str(w)]
    relay("rule", "add", "from", lab.RELAY4B, "to", "11.0.3.0/24", "lookup", "100", "priority", "900")
    wait_for(warned, 10, "the warning")
    relay("rule", "add", "from", lab.RELAY4B, "lookup", "main", "priority", "899")
    wait_for(lambda: not warned(), 10, "the end of the warning, as it advised")
    relay("rule", "del", "priority", "899")
    relay("rule", "del", "priority", "900")


@check("tables behind main count, in the order of their rules")
def _():
    peer, client = lab.udp("peer", PEER), lab.client()
    expect("Allocate", client.allocate().code, 0)
    expect("permission", client.permit(lab.endpoint(peer)).code, 0)

    def lost():
        client.send(lab.endpoint(peer), b"lost")
        return lab.receive(peer, 0.5)[0] is None
    relay("route", "del", "11.0.3.0/24")
    wait_for(lost, 10, "no way")
    relay("route", "add", "default", "via", lab.PEER4, "table", "default")
    reached(client, peer, b"by table default")
    relay("rule", "add", "lookup", "main", "priority", "999")
    relay("rule", "add", "from", lab.RELAY4, "lookup", "201", "priority", "20000")
    relay("route", "add", "blackhole", "11.0.3.0/24", "table", "201")
    wait_for(lost, 10, "the blackhole of the table before it")
    relay("route", "replace", "throw", "11.0.3.0/24", "table", "201")
    relay("route", "add", "throw", "11.0.3.0/24")
    reached(client, peer, b"past two routes that throw")
    expect("warnings of rules", [w for w in lab.status()["warnings"] if "routing rule" in str(w)], [])
    relay("rule", "del", "priority", "999")
    relay("rule", "del", "priority", "20000")
    relay("route", "replace", "11.0.3.0/24", "via", lab.PEER4)


@check("a route's own MTU is kept to (ip route ... mtu 1300)")
def _():
    relay("route", "replace", "11.0.2.0/24", "via", lab.CLIENT4, "mtu", "1300")
    peer, client, frames = lab.udp("peer", PEER), lab.client("11.0.2.9"), lab.Frames("client", "c0")
    peer.setsockopt(socket.IPPROTO_IP, 10, 0)  # IP_MTU_DISCOVER: may be cut on the way
    expect("Allocate", client.allocate().code, 0)
    expect("ChannelBind", client.bind(0x4000, lab.endpoint(peer)).code, 0)

    def cut():
        peer.sendto(b"z" * 1400, client.relayed[0])
        first = frames.next(lambda p: p["destination"] == "11.0.2.9" and p["ip_length"] > 1000, 0.5)
        return first and first["ip_length"] <= 1300
    wait_for(cut, 10, "packets of 1300 bytes")
    relay("route", "replace", "11.0.2.0/24", "via", lab.CLIENT4)


lab.run_checks()
