#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""The channel cache on real AF_XDP ports: the XDP program relays a channel's packets, and the relay counts, blocks,
follows neighbours and ends them as if a worker did.

    client -- r0 [XDP program] r1 -- peer       a second peer is behind r0, so its packets leave by the port that they came by
"""
import json
import pathlib
import re

import lab
from lab import check, expect
from turn_client import IPV4, IPV6, REQUESTED_ADDRESS_FAMILY, u8x4

lab.enter(cache=1, workers=2)
if lab.coturn():
    lab.skip("turnserver has no channel cache")
CHANNEL, PLAIN = 0x4000, bytes(range(101))


def told(verb):
    return json.loads(lab.relayctl("-j", verb).stdout)


def cached():
    return told("stats")["system"]["events"].get("steer_cached", 0)


class Call:
    def __init__(self, server=None, where="peer", peer=lab.PEER4):
        self.peer, self.client = lab.udp(where, peer), lab.client(server=server)
        expect("Allocate", self.client.allocate((REQUESTED_ADDRESS_FAMILY, u8x4(IPV6 if ":" in peer else IPV4))).code, 0)
        expect("ChannelBind", self.client.bind(CHANNEL, lab.endpoint(self.peer)).code, 0)

    def exchange(self, data=PLAIN):
        self.client.send_channel(CHANNEL, data)
        expect("at the peer", lab.receive(self.peer, 10), (data, self.client.relayed[0]))
        self.peer.sendto(data, self.client.relayed[0])
        expect("at the client", (self.client.receive(10) or [None] * 3)[2], data)

    def arrives(self):
        self.client.send_channel(CHANNEL, PLAIN)
        return lab.receive(self.peer, 1)[0]

    def is_cached(self):
        before = cached()
        self.exchange()
        return cached() == before + 2

    def warm(self):
        lab.wait_for(self.is_cached, 10, "the XDP program to relay both directions")
        return self

    def end(self):
        expect("Refresh 0", self.client.refresh(0).code, 0)


@check("both families are relayed by the program, between two ports and back out of one")
def _():
    for server, where, peer in ((lab.RELAY4, "peer", lab.PEER4), (lab.RELAY6, "peer", lab.PEER6),
                                (lab.RELAY4, "client", lab.CLIENT4B), (lab.RELAY6, "client", lab.CLIENT6B)):
        call = Call(server, where, peer).warm()
        for length in (0, 1, 17, 18, 19, 1001, 1440, 3000):
            call.exchange(bytes(n % 251 for n in range(length)))
        call.end()


@check("status and ports count the program's packets")
def _():
    def counts():
        status, ports = lab.status(), {port["name"][-2:]: port for port in told("ports")}
        return [status[way][what] for way in ("to_peers", "to_clients") for what in ("packets", "bytes")] + [
            ports["r1"][what] for what in ("rx_packets", "rx_bytes", "tx_packets", "tx_bytes")]
    call = Call().warm()
    before = counts()
    for _ in range(20):
        call.exchange(bytes(100))
    wanted = [a + b for a, b in zip(before, [20, 2000, 20, 2000, 20, 2840, 20, 2840])]
    lab.wait_for(lambda: counts() == wanted, 5, lambda: f"{wanted}, not {counts()}")
    call.end()


@check("a block and the end of the allocation stop the packets at once")
def _():
    call = Call().warm()
    expect("block", lab.relayctl("guard", "block", lab.CLIENT4).returncode, 0)
    call.client.send_channel(CHANNEL, b"blocked" * 10)
    expect("remove", lab.relayctl("guard", "remove", lab.CLIENT4).returncode, 0)
    call.warm().end()  # the blocked packet would have arrived first
    before = cached()
    call.client.send_channel(CHANNEL, bytes(100))
    call.peer.sendto(bytes(100), call.client.relayed[0])
    expect("after the end", (lab.receive(call.peer, 0.3)[0], call.client.receive(0.3), cached()), (None, None, before))


@check("the program follows a neighbour that gets another MAC")
def _():
    call, mac = Call().warm(), "02:00:00:00:77:01"
    lab.run_in("peer", "ip", "link", "set", "p0", "address", mac)
    lab.run_in("relay", "ip", "neighbour", "replace", lab.PEER4, "lladdr", mac, "dev", "r1")
    lab.wait_for(call.arrives, 10, "a packet at the new MAC")
    call.warm().end()


@check("a call is cached again behind an interface that was made again")
def _():
    call, log = Call().warm(), pathlib.Path(lab.LAB_DIR, "dataplane.log")
    lab.run_in("relay", "ip", "link", "del", "r1")
    lab.wait_for(lambda: "its interface was deleted" in log.read_text(), 15, "the dataplane to notice")
    done = lab.shell(f"lab_wire peer p0 relay r1; lab_address peer p0 {lab.PEER4}/24; lab_address relay r1 11.0.1.1/24; "
                     "lab_ip peer 'route add default via 11.0.1.1'")
    expect(done.stderr, done.returncode, 0)
    lab.wait_for(lambda: "r1 is open again" in log.read_text(), 15, "the port to be open again")
    lab.wait_for(call.arrives, 15, "a packet on the new wire")
    call.warm().end()


@check("the kernel frees the cache when the dataplane is killed, and the next one has a new cache")
def _():
    def exists(map_id):
        return lab.run_in("relay", "bpftool", "map", "show", "id", map_id).returncode == 0
    Call().warm()
    texts = [path.read_text() for path in pathlib.Path(f"/proc/{lab.pid('dataplane')}/fdinfo").iterdir() if path.exists()]
    table, = [re.search(r"map_id:\s*(\d+)", text)[1] for text in texts if re.search(r"value_size:\s*512\b", text)]
    expect("the table is there", exists(table), True)
    expect("kill", lab.shell("lab_stop dataplane KILL").returncode, 0)
    lab.wait_for(lambda: not exists(table), 15, "the kernel to free the table")
    expect("start", lab.shell("lab_dataplane_start").returncode, 0)
    lab.wait_for(lambda: lab.relayctl("status").returncode == 0, 15, "a serving relay")
    Call().warm().end()


lab.run_checks()
