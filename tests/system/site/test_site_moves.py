#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# limit: 300
"""With default settings, a site serves clients that do not follow error 300, and their calls by UDP survive when the router
chooses another machine.

    client, peer ==== router ==== relay, relay2, relay3
"""
import contextlib

import agent_peers
import lab
import turn_client
from fixtures import site_faults, site_lab
from lab import check, expect, wait_for

lab.enter(site=3, site_bfd=5000, site_delay=0, workers=2, services_lines="")
ONE, TWO, THREE = MACHINES = site_lab.machines()
ENTRANCES, ECHO = (lab.ENTRANCE4, lab.ENTRANCE6), site_lab.Echo()


def routed_to(machine):
    """Makes the router send all packets for the entrances to one machine."""
    ways = ("-4", lab.ENTRANCE4, machine.own4), ("-6", lab.ENTRANCE6, machine.own6)
    return site_faults.changed(
        "router", ";".join(f"ip {ip} route replace {to} via {via} table 80; ip {ip} rule add table 80" for ip, to, via in ways),
        "ip -4 rule delete table 80; ip -6 rule delete table 80")


def events(machine, name):
    return sum(worker["events"].get(name, 0) for worker in machine.told("stats")["workers"])


@contextlib.contextmanager
def aioice_call():
    """Yields two connected agents that have only relayed candidates from the entrance, and those candidates' addresses."""
    with contextlib.ExitStack() as stack:
        agents = [stack.enter_context(contextlib.closing(agent_peers.Aioice("client", first, lab.ENTRANCE4, only_relay=True)))
                  for first in (True, False)]
        descriptions = [agent.description() for agent in agents]
        for agent, description in zip(agents, reversed(descriptions)):
            agent.accept(description)
        for agent in agents:
            agent.connected()
        yield agents, {candidate.split()[4] for description in descriptions for candidate in description[2]}


def talk(agents, word):
    """Sends each packet once, and waits for all of them."""
    texts = {f"{word} {number}" for number in range(20)}
    for text in sorted(texts):
        for agent in agents:
            agent.send(text)
    wait_for(lambda: all(texts <= set(agent.received()) for agent in agents), 10, f"all packets: {word}")


def echoes(call, data):
    call.send_channel(site_lab.CHANNEL, data)
    expect("the echo", call.receive(lab.patient(5)), ("channel", site_lab.CHANNEL, data))


@check("a call of aioice loses no packet while the router moves it through all machines")
def _():
    site_lab.wait_until_well()
    with contextlib.ExitStack() as stack:
        with routed_to(ONE):
            agents, relayed = stack.enter_context(aioice_call())
            expect("relayed addresses", sorted(relayed), [ONE.own4])
            talk(agents, "at first")
        for machine in TWO, THREE, ONE:
            with routed_to(machine):
                talk(agents, str(machine))
        expect("machines that have forwarded", [events(one, "site_forwarded") >= 40 for one in MACHINES], [False, True, True])


@check("after a move, requests, Send indications and the largest datagrams arrive, by IPv4 and IPv6")
def _():
    for entrance, largest in zip(ENTRANCES, (1468, 1448)):
        with routed_to(TWO):
            call, response = site_lab.allocate(entrance)
        with call.sock, routed_to(THREE), lab.udp("peer", lab.PEER4) as peer:
            expect("Allocate", (response.code, call.server[0], call.relayed[0][0]), (0, entrance, TWO.own4))
            nonce = call.nonce
            expect("CreatePermission", call.permit(lab.endpoint(peer)).code, 0)
            call.send(lab.endpoint(peer), b"ping")
            expect("at the peer", lab.receive(peer, lab.patient(5)), (b"ping", call.relayed[0]))
            expect("ChannelBind", call.bind(site_lab.CHANNEL, ECHO.place).code, 0)
            echoes(call, bytes(largest))
            expect("Refresh", (call.refresh().code, call.refresh(0).code, call.nonce), (0, 0, nonce))


@check("a machine accepts the nonce of another one, because Chromium and aioice give up if an Allocate draws 438")
def _():
    call, udp = lab.client(server=lab.ENTRANCE4), [(turn_client.REQUESTED_TRANSPORT, turn_client.transport(turn_client.UDP))]
    with routed_to(ONE):
        call.learn(call.exchange(call.message(turn_client.ALLOCATE, udp)))
    with call.sock, routed_to(TWO):
        expect("Allocate", (call.exchange(call.message(turn_client.ALLOCATE, udp)).code, call.refresh(0).code), (0, 0))


@check("calls at the entrances and the home address go on while their machine drains, and when it returns")
def _():
    machine = site_lab.holder()
    others = [one.number for one in MACHINES if one.number != machine.number]
    ways = [(site_lab.allocate, server) for server in (*ENTRANCES, lab.HOME4, lab.HOME6)]
    with site_lab.calls_on(machine, ECHO, ways) as calls:
        machine.relayctl("drain")
        try:
            wait_for(lambda: site_lab.announced() == site_lab.announced(lab.ENTRANCE6) == others and not machine.has(lab.HOME4),
                     20, "the addresses to leave")
            site_lab.holder()
            site_lab.go_on(calls, "in the drain")
        finally:
            machine.relayctl("undrain")
        site_lab.wait_until_whole()
        site_lab.go_on(calls, "afterwards")


@check("a moved call goes on when the list of machines changes; without other machines, status warns")
def _():
    def line(machine):
        return f"machine = {machine.own4} {machine.own6}\n"

    def warns():
        return "calls by UDP end when the site's routes change" in str(ONE.told("status")["warnings"])
    with routed_to(THREE):
        call, by_ipv6 = (site_lab.allocate(entrance)[0] for entrance in ENTRANCES)
    with call.sock, by_ipv6.sock, routed_to(ONE):
        expect("ChannelBind", call.bind(site_lab.CHANNEL, ECHO.place).code, 0)
        whole = ONE.config.read_text()
        try:
            ONE.reload(line(TWO), "")
            for number in range(50):
                echoes(call, bytes([number]))
            expect("Refresh, and the warning", (call.refresh(0).code, warns()), (0, False))
            ONE.reload(line(THREE), "")
            wait_for(lambda: warns() and by_ipv6.refresh().code == 437, 10, "the warning, and the end of forwarding")
            ONE.reload(line(ONE), f"machine = {ONE.own4} {THREE.own4}\n")
            wait_for(lambda: by_ipv6.refresh(0).code == 0, 10, "a list of IPv4 to serve a client by IPv6")
        finally:
            ONE.reload(ONE.config.read_text(), whole)


@check("a full machine passes aioice on to the machines with room")
def _():
    def is_passed_on():
        call, response = site_lab.allocate(lab.ENTRANCE4)
        with call.sock:
            is_served = response.code == 0 and call.refresh(0).code == 0
        return is_served and call.server[0] == lab.ENTRANCE4 and call.relayed[0][0] != ONE.own4
    site_lab.wait_until_well()
    with site_faults.at_quota(ONE), routed_to(ONE):
        wait_for(is_passed_on, 15, "the machine to know that it is full")
        with aioice_call() as (agents, relayed):
            assert relayed <= {TWO.own4, THREE.own4}, relayed
            talk(agents, "through a full machine")


lab.run_checks()
