#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# needs: build/tests/nic.so
# light
# limit: 300
"""A pci port follows the MTU and the MAC addresses of its TAP, on models of NICs. nic_lab.py has the topology.

tests/kernel/whole_nic.py shows that, and VLANs, with real drivers.
"""
import os
import random
import re
import signal
import socket
import subprocess

import lab
import turn_client as turn
from fixtures import nic_lab
from fixtures.nic_lab import ip
from lab import check, expect

RELAY = nic_lab.LISTEN[4]
OWN_MAC, VRRP_MAC = "02:00:00:00:07:07", "00:00:5e:00:01:01"
DRAW = random.Random(os.environ.get("SEED", "1"))


def configure(relay, *commands):
    with relay.inside():
        ip(*commands)


def tap(relay):
    return relay.link("relay0")


def raise_mtu(relay, mtu):
    before = relay.restarts
    ip(f"link set cable mtu {mtu}")
    configure(relay, f"link set relay0 mtu {mtu}")
    relay.has_restarted(before + 1)


def is_set_back(relay, wanted, mtu, reason):
    before = relay.log().count(reason)
    configure(relay, f"link set relay0 mtu {wanted}")
    lab.wait_for(lambda: relay.log().count(reason) > before, 15, relay.log)
    expect("the MTU", tap(relay)["mtu"], mtu)
    lab.wait_for(lambda: "has set the MTU of relay0 back" in relay.warnings(), 15, "a warning")


def begin_call(relay):
    client, peer = turn.Client(nic_lab.host(4, DRAW), (RELAY, 3478)), nic_lab.host(4, DRAW)
    relay.callback(client.close)
    relay.callback(peer.close)
    expect("Allocate", client.allocate().code, 0)
    expect("ChannelBind", client.bind(0x4000, lab.endpoint(peer)).code, 0)
    return client, peer


def carries(relay, call, size):
    """A datagram of this size passes the call both ways, and so does TCP with the relay's kernel."""
    client, peer = call
    data = DRAW.randbytes(size)

    def passes():
        client.send_channel(0x4000, data)
        if lab.receive(peer, 1)[0] != data:
            return False
        peer.sendto(data, client.relayed[0])
        return client.receive(1) == ("channel", 0x4000, data)
    lab.wait_for(passes, 5, f"{size} bytes to pass")
    with relay.inside():
        server = socket.create_server((RELAY, 179))
    with server, socket.create_connection((RELAY, 179), lab.patient(5)) as outside, server.accept()[0] as inside:
        for sender, receiver in (outside, inside), (inside, outside):
            sender.sendall(data * 3)
            receiver.settimeout(lab.patient(5))
            with receiver.makefile("rb") as stream:
                assert stream.read(3 * size) == data * 3, "TCP has changed the data"


def answers_at(mac):
    """Tells if the relay answers a Binding request in a frame for this MAC address."""
    ip(f"neighbour replace {RELAY} lladdr {mac} dev cable")
    with nic_lab.host(4, DRAW) as sock:
        sock.sendto(turn.build(turn.BINDING), (RELAY, 3478))
        return lab.receive(sock, 0.3)[0] is not None


def add_macvlan(relay, name, mac):
    configure(relay, f"link add link relay0 name {name} address {mac} up type macvlan")


def has_macvlans():
    command = "ip tuntap add t mode tap && ip link add link t type macvlan"
    found = subprocess.run(["unshare", "-n", "sh", "-c", command], capture_output=True, check=False).returncode == 0
    if not found:
        print("        skipped: this kernel has no macvlan")
    return found


@check("jumbo frames pass; the call, the MTU and the operator's MAC address outlive the change and a crash")
def _():
    with nic_lab.Relay("i40e", 2, (4,), memory=400, keep_calls="yes") as relay:
        configure(relay, f"link set relay0 address {OWN_MAC}")
        lab.wait_for(lambda: answers_at(OWN_MAC), 5, "an answer at the operator's MAC address")
        call = begin_call(relay)
        raise_mtu(relay, 9000)
        carries(relay, call, 8960)
        is_set_back(relay, 9800, 9000, "the NIC takes 9702 at most")
        relay.restart_dataplane()
        carries(relay, call, 8960)
        expect("MTU, MAC address, restarts", (tap(relay)["mtu"], tap(relay)["address"], relay.restarts), (9000, OWN_MAC, 1))


@check("with too little memory the MTU goes back, and the advised memory is enough")
def _():
    with nic_lab.Relay("ena", 4, (4,), memory=256, keep_calls="yes") as relay:
        ip("link set cable mtu 9000")
        is_set_back(relay, 9000, 1500, "set [dataplane] memory")
        assert "raise [dataplane] memory" in relay.warnings(), relay.warnings()
        carries(relay, begin_call(relay), 1400)
        relay.memory = int(re.search(r"memory = (\d+) or more", relay.log())[1])
        relay.restart_dataplane()
        raise_mtu(relay, 9000)
        carries(relay, begin_call(relay), 8960)
        lab.wait_for(lambda: "has set the MTU" not in relay.warnings(), 15, "the warning to end")


@check("the advised memory is also enough if the NIC grants fewer queues than there are workers")
def _():
    with nic_lab.Relay("iavf-2", 4, (4,), memory=256, keep_calls="yes") as relay:
        is_set_back(relay, 9000, 1500, "set [dataplane] memory")
        relay.memory = int(re.search(r"memory = (\d+) or more", relay.log())[1])
        relay.restart_dataplane()
        raise_mtu(relay, 9000)
        carries(relay, begin_call(relay), 8960)
        expect("restarts", relay.restarts, 1)


@check("an MTU that the NIC reports and refuses is tried once; a MAC address that the host has changed reaches the TAP")
def _():
    with nic_lab.Relay("iavf", 1, (4,), keep_calls="yes") as relay:
        call = begin_call(relay)
        for _ in range(2):
            is_set_back(relay, 9500, 1500, "the NIC did not start with it")
        (relay.folder / "nic0.renamed").touch()
        relay.dataplane.send_signal(signal.SIGUSR1)
        lab.wait_for(lambda: "is open again" in relay.log(), 15, relay.log)
        expect("MAC address, restarts", (tap(relay)["address"], relay.restarts), ("02:00:00:00:01:01", 1))
        ip("neighbour flush dev cable")
        carries(relay, call, 1400)


@check("the MAC address of VRRP is reachable while its macvlan exists, also on an untrusted virtual function")
def _():
    if not has_macvlans():
        return
    with nic_lab.Relay("iavf", 1, (4,)) as relay:
        lab.wait_for(lambda: answers_at(tap(relay)["address"]), 5, "an answer at the NIC's MAC address")
        assert not answers_at(VRRP_MAC), "the model lets in any MAC address"
        add_macvlan(relay, "vrrp", VRRP_MAC)
        lab.wait_for(lambda: answers_at(VRRP_MAC), 5, "an answer at the MAC address of VRRP")
        for number in range(2, 6):
            add_macvlan(relay, f"more{number}", f"00:00:5e:00:01:0{number}")
        lab.wait_for(lambda: "has refused a MAC address" in relay.warnings(), 15, "a warning")
        configure(relay, "link delete vrrp", *(f"link delete more{number}" for number in range(2, 6)))
        lab.wait_for(lambda: "has refused" not in relay.warnings() and not answers_at(VRRP_MAC), 15, "the filter to close")


@check("a TAP that was renamed stays the port's: calls pass the NIC, which follows its MAC address and MTU, also after a reset")
def _():
    with nic_lab.Relay("iavf", 1, (4,), memory=400, keep_calls="yes") as relay:
        call = begin_call(relay)
        configure(relay, "link set relay0 down", "link set relay0 name wan", f"link set wan address {OWN_MAC} up",
                  "route add default via 11.0.0.2")
        lab.wait_for(lambda: answers_at(OWN_MAC), 5, "an answer at the new MAC address")
        carries(relay, call, 1400)
        lab.wait_for(lambda: not any(words in relay.warnings() for words in ("is down or gone", "has no link")), 5,
                     relay.warnings)
        relay.dataplane.send_signal(signal.SIGUSR1)
        lab.wait_for(lambda: "is open again" in relay.log(), 15, relay.log)
        ip("link set cable mtu 9000")
        configure(relay, "link set wan mtu 9000")
        relay.has_restarted()
        carries(relay, call, 8960)
        expect("the port's interface", relay.ask("ports")[0]["kernel_interface"], "wan")
        before = relay.link("wan", "-s")["stats64"]["tx"]["packets"]
        for _ in range(50):
            call[0].send_channel(0x4000, b"ping")
            expect("at the peer", lab.receive(call[1], lab.patient(3))[0], b"ping")
        assert relay.link("wan", "-s")["stats64"]["tx"]["packets"] - before < 50, "the kernel sends the call's packets"


lab.run_checks()
