#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""A relay in a DMZ: turnserver runs with `relay-ip` and a loopback listener, then the relay with the import of that file.

    client == UDP, TCP ==> 11.0.0.1  relay  192.168.1.1 ==> media server, which has no route to the client
                                       ^-- 127.0.0.1, a program on the relay's machine
"""
# light
import importlib
import json
import re

import lab
from fixtures import front_lab, health_lab
from lab import check, expect
from turn_client import ALLOCATE, BINDING, OTHER_ADDRESS, REQUESTED_ADDRESS_FAMILY, Client

lab.enter(listen="v4", quiet=1)
if lab.coturn():
    lab.skip("it starts turnserver itself")
servers = importlib.import_module("fixtures.coturn_lab")
INNER, MEDIA, LOOPBACK, USER = "192.168.1.1", "192.168.1.20", "127.0.0.1", ("anna", "her-password")
HEAD = "user=anna:her-password\nrealm=relay.lab\nno-rfc5780\nmin-port=50000\nmax-port=50099\n"
servers.run(f"lab_ip relay 'address add {INNER}/24 dev r1'; lab_ip peer 'address add {MEDIA}/24 dev p0'")


def by_udp(where, address, server):
    lab.CLIENTS.append(Client(lab.udp(where, address), (server, 3478), *USER))
    return lab.CLIENTS[-1]


def by_tcp(where, address, server):
    stream = front_lab.Stream(server, where=where, address=address)
    front_lab.MADE.append(Client(stream, stream.server, *USER))
    return front_lab.MADE[-1]


def call(one):
    """Returns the relayed address that the client is told, and the one that the media server sees."""
    media = lab.udp("peer", MEDIA)
    expect("Allocate and ChannelBind", (one.allocate().code, one.bind(0x4000, lab.endpoint(media)).code), (0, 0))
    source = lab.wait_for(lambda: one.send_channel(0x4000, b"there") or lab.receive(media, 0.3)[1], 10, "the media server")
    media.sendto(b"back", source)
    expect("the answer", one.receive(lab.patient(3)), ("channel", 0x4000, b"back"))
    return one.relayed[0][0], source[0]


def observe():
    seen = {(connect.__name__, server): call(connect(where, address, server)) for connect in (by_udp, by_tcp)
            for where, address, server in (("client", lab.CLIENT4, lab.RELAY4), ("relay", LOOPBACK, LOOPBACK))}
    one = by_udp("client", lab.CLIENT4, lab.RELAY4)
    seen["IPv6"] = one.allocate((REQUESTED_ADDRESS_FAMILY, b"\2\0\0\0")).code
    seen["a peer on loopback"] = one.allocate().code, one.permit((LOOPBACK, 50000)).code
    seen["another address is named"] = one.binding().has(OTHER_ADDRESS)
    seen["TCP on the inner address"] = any(INNER in listener for listener in servers.listeners("t"))
    lab.release()
    front_lab.release()
    return seen


def imported(lines):
    """Returns the lines of [address] that name addresses."""
    (servers.DIR / "typed.conf").write_text(HEAD + "\n".join(lines.split()))
    done = servers.relayctl("-j", "config", "import", str(servers.DIR / "typed.conf"))
    expect(f"config import ({done.stderr})", done.returncode, 0)
    section = json.loads(done.stdout)["configuration"].split("\n[front]")[0]
    return sorted(re.findall(r"(?m)^(?:listen|relay|external|loopback) = [\d. a-z=/]+$", section))


@check("clients and local programs get relayed addresses on the inner interface, as with turnserver")
def _():
    text = HEAD + f"listening-ip={lab.RELAY4}\nlistening-ip={lab.RELAY6}\nlistening-ip={LOOPBACK}\nrelay-ip={INNER}\n"
    text += "denied-peer-ip=::1\n"
    wanted = servers.with_coturn(text, observe)
    expect("turnserver", wanted["by_udp", lab.RELAY4], (INNER, INNER))
    said = servers.replace_coturn()
    expect("the import warns", re.findall(r".*(?:clients on loopback|own address).*", said), [])
    lab.wait_for(lambda: len(servers.listeners("t")) >= 3, 10, "relay-front")
    expect("the relay", observe(), wanted)
    status = json.loads(lab.relayctl("-j", "status").stdout)
    expect("warnings", [text for text in status["warnings"] if re.search(f"(127.0.0.1|::1|{INNER}) is |own address", text)], [])
    expect("relayed ports", status["relay_ports_total"], 100)
    servers.NEW.write_text(servers.NEW.read_text().replace("metrics = no", "metrics = 127.0.0.1:9478"))
    expect("reload", lab.relayctl("reload").returncode, 0)
    health_lab.wait_for_ready()


@check("the inner address serves no client")
def _():
    one, before = by_udp("peer", MEDIA, INNER), by_udp("peer", MEDIA, lab.RELAY4)
    one.send_raw(one.message(BINDING))
    one.send_raw(one.message(ALLOCATE))
    expect("the public address answers later requests", (before.binding().code, before.allocate().code), (0, 0))
    expect("the inner address", lab.receive(one.sock, 0.1), (None, None))


@check("other programs keep the relayed port numbers on loopback")
def _():
    for address in LOOPBACK, "127.0.0.53":
        asker, resolver = lab.udp("relay", LOOPBACK, 50050), lab.udp("relay", address, 53)
        with asker, resolver:
            resolver.sendto(b"an answer", (LOOPBACK, 50050))
            expect(f"from {address}", lab.receive(asker, lab.patient(3))[0], b"an answer")


@check("the import writes relay and loopback only where coturn's file calls for them")
def _():
    public = f"listen = {lab.RELAY4}"
    expect("the same address", imported(f"listening-ip={lab.RELAY4} relay-ip={lab.RELAY4}"), [public])
    expect("all addresses", imported(f"relay-ip={INNER}"), [public, f"listen = {INNER}", "loopback = yes", f"relay = {INNER}"])
    expect("NAT", imported(f"listening-ip={lab.RELAY4} relay-ip={INNER} external-ip=11.9.0.9"),
           [f"external = 11.9.0.9/{INNER}", public, f"relay = {INNER}"])
    expect("no UDP", imported(f"listening-ip={lab.RELAY4} listening-ip={LOOPBACK} no-udp"), [public])


lab.run_checks()
