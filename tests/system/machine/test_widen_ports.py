#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""The relayed ports include all ports that the kernel gives to the machine's own sockets, and none is reserved.

    proxy, media server, the relay's probe --> relay (on the same machine) --> peer
"""
import pathlib

import lab
import native
import native_lab
from fixtures import front_lab, health_lab
from lab import check, endpoint, expect, receive
from turn_client import Client

NARROW, WIDE = "61000-65535", "32768-65535"
health_lab.enter("port = 3478", relay_ports=NARROW, workers=2, peers_lines="allow = 11.0.0.1")
if lab.coturn():
    lab.skip("this is about our own programs")


def reserved():
    return lab.run_in("relay", "sysctl", "-n", "net.ipv4.ip_local_reserved_ports").stdout.strip()


def local_client():
    lab.CLIENTS.append(Client(lab.udp("relay", lab.RELAY4), (lab.RELAY4, 3478), lab.LAB_USER, lab.LAB_PASSWORD))
    return lab.CLIENTS[-1]


def call(client, peer):
    expect("Allocate", client.allocate().code, 0)
    expect("ChannelBind", client.bind(0x4000, endpoint(peer)).code, 0)
    return client, peer


def talk(client, peer):
    client.send_channel(0x4000, b"there")
    expect("at the peer", receive(peer, 10)[0], b"there")
    peer.sendto(b"back", client.relayed[0])
    expect("at the client", client.receive(10), ("channel", 0x4000, b"back"))


def local_calls():
    return [call(front_lab.turn(where="relay"), lab.udp("peer", lab.PEER4)), call(local_client(), lab.udp("peer", lab.PEER4))]


def serves_new_clients():
    for client, peer in local_calls():
        talk(client, peer)
    here, there = native_lab.registered("relay", lab.RELAY4), native_lab.registered("peer", lab.PEER4)
    there.send(native.call(here, there)[1], b"voice")
    assert native_lab.arrived(here, b"voice") is not None
    health_lab.wait_for_ready()
    expect("advice about ports", [text for text in lab.status()["warnings"] if "relayed ports" in text], [])
    expect("reserved ports", reserved(), NARROW)


@check("a reload widens the range, and local clients and peers go on")
def _():
    health_lab.wait_for_ready()
    calls = [*local_calls(), call(lab.client(), lab.udp("relay", lab.RELAY4))]
    with health_lab.configured(NARROW, WIDE):
        for one in calls:
            talk(*one)
        serves_new_clients()


@check("the relay starts with the wide range")
def _():
    with health_lab.configured(NARROW, WIDE):
        done = lab.shell("lab_stop front; lab_stop controlplane; lab_stop dataplane; rm -f $LAB_DIR/run/*.sock; lab_relay_start")
        expect(f"restart: {done.stderr}", done.returncode, 0)
        health_lab.wait_for_ready()
        serves_new_clients()


@check("allocations take the kernel's ports last, and a port of another program does not count as free")
def _():
    def allocate(count):
        clients = [lab.client() for _ in range(count)]
        expect("Allocate", [client.allocate().code for client in clients], [0] * count)
        return sorted(client.relayed[0][1] for client in clients)
    with lab.udp("relay", lab.RELAY4, 32775), health_lab.configured(NARROW, "32760-32775"):
        lab.wait_for(lambda: lab.status()["relay_ports_free_ipv4"] == 15, 15, "15 free ports")
        expect("below the kernel's range", allocate(8), list(range(32760, 32768)))
        expect("in that range", allocate(7), list(range(32768, 32775)))
        expect("free ports", lab.status()["relay_ports_free_ipv4"], 0)
        lab.release()


@check("if the ports are reserved, a reload reserves the new range")
def _():
    def relayctl(*words):
        expect(words, lab.run_in("relay", f"{lab.LAB_BIN}/relayctl", "-s", lab.LAB_CONTROL, *words).returncode, 0)
    config = pathlib.Path(lab.LAB_CONFIG)
    relayctl("config", "reserve", config)
    config.write_text(config.read_text().replace(NARROW, WIDE))
    relayctl("reload")
    expect("reserved ports", reserved(), f"3480-3495,{WIDE}")
    relayctl("config", "release", config)
    expect("after the release", reserved(), NARROW)


lab.run_checks()
