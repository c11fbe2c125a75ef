#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""The relay serves by af_packet without CAP_NET_ADMIN and CAP_BPF, as in a container with Docker's default capabilities."""
import pathlib
import re

import lab
from fixtures.restart_lab import Call, silence
from lab import check, endpoint, expect, receive

lab.enter(port="af_packet")
if lab.coturn():
    lab.skip("the capabilities are not turnserver's")


def set_relay_ports(ports):
    config = pathlib.Path(lab.LAB_CONFIG)
    text = re.sub(r"(?m)^(relay-ports|hugepages) = .*\n", "", config.read_text())
    config.write_text(f"{text}\n[address]\nrelay-ports = {ports}\n[dataplane]\nhugepages = no\n".replace("af_xdp:", "af_packet:"))


def spawn(name):
    lab.shell(f'lab_spawn {name} relay setpriv --bounding-set=-all,+net_raw,+chown "$LAB_BIN/relay-{name}" -c "$LAB_CONFIG"')


lab.shell("lab_stop controlplane; lab_stop dataplane")
set_relay_ports("61000-61099")
lab.run_in("relay", "ip", "neighbour", "flush", "all")
spawn("dataplane")
spawn("controlplane")
lab.wait_for(lambda: lab.relayctl("status").returncode == 0, 60, "the relay")

for near, far in (lab.CLIENT4, lab.PEER4), (lab.CLIENT6, lab.PEER4):
    @check(f"{near} reaches {far}: the relay finds both neighbours, and its kernel refuses no datagram")
    def _(near=near, far=far):
        client, there = lab.client(near), lab.udp("peer", far)
        expect("Allocate", client.allocate().code, 0)
        expect("permission", client.permit(endpoint(there)).code, 0)
        there.connect(client.relayed[0])  # a connected socket reports "port unreachable"
        for number in range(3):
            client.send(endpoint(there), b"out %d" % number)
            expect("at the peer", receive(there), (b"out %d" % number, client.relayed[0]))
            there.send(b"back %d" % number)
            expect("at the client", client.receive(), ("data", endpoint(there), b"back %d" % number))


@check("a call survives a crash of the dataplane, and the kernel stays silent")
def _():
    call = Call()
    with silence(call):
        lab.shell("lab_stop dataplane KILL")
        spawn("dataplane")
        call.goes_on()


@check("each port has a socket that queues nothing, and status does not take it for another program's")
def _():
    rows = [line.split() for line in lab.run_in("relay", "ss", "-Hlun").stdout.splitlines()]
    queued = {row[3]: row[1] for row in rows}
    for address in lab.RELAY4, f"[{lab.RELAY6}]":
        for port in 3478, 3480, *range(61000, 61100):
            expect(f"bytes at {address}:{port}", queued.get(f"{address}:{port}"), "0")
    warnings = "\n".join(lab.status()["warnings"])
    assert "other program" not in warnings and "CAP_BPF" in warnings, warnings


@check("a reload may narrow the relayed ports; further ports need a restart")
def _():
    set_relay_ports("61000-61199")
    refused = lab.relayctl("reload")
    assert refused.returncode == 1 and "restart the relay" in refused.stderr, refused
    set_relay_ports("61000-61049")
    expect("fewer ports", lab.relayctl("reload").returncode, 0)


lab.run_checks()
