# SPDX-License-Identifier: BSD-3-Clause
"""Networks that change while the appliance runs.

    this side, ve-box, DHCP        == host0: the clients' network
    this side, office, 10.9.0.2/24 == admin0, 10.9.0.1: the management network
"""
import contextlib

from test_menu import Person
from tests.image.clients import PEER, RELAY, call, files_of_node, takes_letters, takes_ssh
from tests.image.container import Container
from tests.image.machine import answers, run, wait_for
from tests.image.network import add_addresses, dhcp_and_dns

NEXT, ADMIN = "11.77.93.7", "10.9.0.1"


def test_late_cable_new_address_and_management_network(machine):
    box = machine.at_end.enter_context(contextlib.closing(Container(machine)))
    box.address, person = ADMIN, Person(box)
    box.start_with({**files_of_node(box.folder), "authorized_keys": machine.key.with_suffix(".pub").read_text(),
                    "management.txt": "admin0\r\n", "admin.network": f"[Match]\nName=admin0\n[Network]\nAddress={ADMIN}/24\n"},
                   "--network-veth-extra=office:admin0")
    run("ip", "link", "set", "ve-box", "down")
    person.sees("ssh only on admin0")
    run("ip", "link", "set", "office", "up")
    run("ip", "address", "add", "10.9.0.2/24", "dev", "office")
    person.sees("Only the management network has an address")

    add_addresses("ve-box")
    with dhcp_and_dns():
        run("ip", "link", "set", "ve-box", "up")
        person.sees("serves clients at", f"{RELAY}:3478")
        assert box.ssh("getent ahostsv4 peer.test").split()[0] == PEER
    assert takes_ssh(ADMIN) and not takes_ssh(RELAY)
    assert not answers(ADMIN)
    box.ssh(r"printf '[node]\nname = mirabelle\n' >>/etc/blindrelay/blindrelay.conf")

    run("ip", "link", "set", "ve-box", "down")
    person.sees(f"Clients cannot reach the relay at {RELAY}")
    with dhcp_and_dns(NEXT):
        run("ip", "link", "set", "ve-box", "up")
        person.sees("serves clients at", f"{NEXT}:3478")
    wait_for(lambda: takes_letters(NEXT), "TLS at the new address")
    assert call(100, NEXT) == 100
    assert "mirabelle" in box.ssh("relayctl status")

    person.answers("7", "Interface of the management network")
    box.type("")
    wait_for(lambda: takes_ssh(NEXT), "ssh by all interfaces")
