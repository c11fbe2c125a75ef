#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""A floating address (VRRP): the relay listens on an address that another machine has now. When the address comes, clients
are served there without a restart, and when it returns after it was away, its calls go on.

    client == relay (11.0.0.1 always; 11.0.0.9 comes and goes) == peer
"""
import lab
from lab import check, endpoint, expect, receive

FLOATING = "11.0.0.9"
lab.enter(listen="v4", address_lines=f"listen = {FLOATING}")
if lab.coturn():
    lab.skip("the configuration is not turnserver's")


def address(verb):
    done = lab.run_in("relay", "ip", "address", verb, f"{FLOATING}/24", "dev", "r0")
    expect(f"ip address {verb}: {done.stderr}", done.returncode, 0)
    if verb == "add":  # as keepalived tells the neighbours
        lab.run_in("client", "ip", "neighbour", "flush", "dev", "c0")


def warned():
    return any(FLOATING in warning and "no interface" in warning for warning in lab.status()["warnings"])


def carries(client, there):
    client.send(endpoint(there), b"out")
    expect("at the peer", receive(there), (b"out", client.relayed[0]))
    there.sendto(b"back", client.relayed[0])
    expect("at the client", client.receive(), ("data", endpoint(there), b"back"))


@check("the address is missing: a warning; it comes: clients are served; it returns: their calls go on")
def _():
    lab.wait_for(warned, 15, "the warning")
    there = lab.udp("peer", lab.PEER4)
    address("add")
    try:
        client = lab.client(server=FLOATING)
        expect("Allocate", client.allocate().code, 0)
        expect("relayed address", client.relayed[0][0], FLOATING)
        expect("permission", client.permit(endpoint(there)).code, 0)
        carries(client, there)
        lab.wait_for(lambda: not warned(), 15, "the warning to end")
        address("delete")
        lab.wait_for(warned, 15, "the warning to return")
        address("add")
        carries(client, there)
        expect("Refresh", client.refresh().code, 0)
    finally:
        lab.release()
        lab.run_in("relay", "ip", "address", "delete", f"{FLOATING}/24", "dev", "r0")


lab.run_checks()
