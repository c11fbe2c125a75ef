#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Rules that change under live calls: a peer that is no longer permitted is cut off, and the other peers lose nothing.

    clients == UDP (channel cache), TCP, TLS ==> relay, two workers ==> a peer that stays, and one that is cut off
"""
# light
# sanitizers
import json
import pathlib

import lab
from fixtures import front_lab
from lab import check, expect, wait_for
from turn_client import IPV4, IPV6, REQUESTED_ADDRESS_FAMILY, u8x4

lab.enter(cache=1, workers=2, front_lines="enabled = yes")
if lab.coturn():
    lab.skip("this is about our own programs")
CONFIG = pathlib.Path(lab.LAB_CONFIG)
PLAIN, DATA = CONFIG.read_text(), bytes(100)


def told(verb):
    return json.loads(lab.relayctl("-j", verb).stdout)


def live():
    workers = told("workers")
    return [sum(worker[what] for worker in workers) for what in ("permissions", "channels")]


def reload(rules):
    CONFIG.write_text(f"{PLAIN}[peers]\n{rules}\n")
    done = lab.relayctl("reload")
    expect(done.stderr, done.returncode, 0)


def restart(rules):
    CONFIG.write_text(f"{PLAIN}[peers]\n{rules}\n")
    expect("restart", lab.shell("lab_stop controlplane; lab_controlplane_start; lab_wait 30 status lab_ctl status").returncode, 0)


class Flow:
    """One peer of a client: by a channel, or without one by indications."""

    def __init__(self, client, peer, channel=None):
        self.client, self.peer, self.channel = client, peer, channel
        expect("granted", self.ask(), 0)

    def ask(self):
        at = lab.endpoint(self.peer)
        return (self.client.bind(self.channel, at) if self.channel else self.client.permit(at)).code

    def send(self, data):
        if self.channel:
            self.client.send_channel(self.channel, data)
        else:
            self.client.send(lab.endpoint(self.peer), data)
        self.peer.sendto(data, self.client.relayed[0])

    def exchange(self):
        self.send(DATA)
        expect("at the peer, and at the client", (lab.receive(self.peer, 20)[0], (self.client.receive(20) or [None] * 3)[2]),
               (DATA, DATA))

    def is_cached(self):
        before = told("stats")["system"]["events"].get("steer_cached", 0)
        self.exchange()
        return told("stats")["system"]["events"].get("steer_cached", 0) == before + 2


def cut_off(change, before, after, address, where="peer"):
    reload(before)
    wait_for(lambda: live() == [0, 0], 10, "earlier allocations to end")
    server, other, family = (lab.RELAY6, lab.PEER6, IPV6) if ":" in address else (lab.RELAY4, lab.PEER4, IPV4)
    clients, kept, ended = [lab.client(server=server), front_lab.turn(), front_lab.turn(tls=True)], [], []
    for one in clients:
        expect("Allocate", one.allocate((REQUESTED_ADDRESS_FAMILY, u8x4(family))).code, 0)
        kept += [Flow(one, lab.udp("peer", other), channel) for channel in (0x4000, None)]
        # More channels than a worker judges in one step.
        for channel in *range(0x4001, 0x4014), None:
            ended.append(Flow(one, lab.udp(where, address, 20000 + len(ended)), channel))
    for flow in kept + ended:
        flow.exchange()
    for flow in (kept[0], ended[0]) if where == "peer" else ():
        wait_for(flow.is_cached, 10, "the channel cache")
    change(after)

    def are_gone():
        for flow in kept:
            flow.exchange()
        return live() == [6 if address == lab.RELAY4 else 3, 3]  # clients may still reach each other
    wait_for(are_gone, 5, lambda: f"the end of permissions and channels: {live()}")
    for flow in ended:
        flow.send(b"cut off" * 20)
    for flow in kept:
        flow.exchange()
    expect("at the clients", [one.receive(0.1) for one in clients], [None] * 3)
    expect("at the peers", [flow.channel for flow in ended if lab.receive(flow.peer, 0.001)[0]], [])
    expect("binding again", ended[0].ask(), 403)
    reload(before)
    expect("with the earlier rules", ended[0].ask(), 0)
    ended[0].exchange()
    for flow in kept + ended:
        flow.peer.close()


@check("a deny by reload, as the last of 1,024")
def _():
    others = "".join(f"deny = 9.{n // 256}.{n % 256}.1\n" for n in range(1023))
    cut_off(reload, others, f"{others}deny = {lab.PEER4B}", lab.PEER4B)


@check("a deny of IPv6 by a restart of the control plane")
def _():
    cut_off(restart, "", f"deny = {lab.PEER6B}", lab.PEER6B)


@check("an allow that is removed")
def _():
    lab.run_in("peer", "ip", "address", "add", "10.7.0.1/32", "dev", "p0")
    lab.run_in("relay", "ip", "route", "add", "10.7.0.0/24", "via", lab.PEER4)
    cut_off(reload, "allow = 10.7.0.0/24", "", "10.7.0.1")


@check("programs on the relay's machine are closed when only their network stays allowed")
def _():
    cut_off(reload, f"allow = {lab.RELAY4}", "allow = 11.0.0.0/24", lab.RELAY4, "relay")


lab.run_checks()
