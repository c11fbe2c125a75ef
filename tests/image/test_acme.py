# SPDX-License-Identifier: BSD-3-Clause
"""The appliance gets its certificate from Pebble by itself, renews it, and keeps it through restarts and an update."""
import contextlib
import socket

from fixtures import authority
from fixtures.pebble import PORT, Pebble
from test_update import disk_with, update
from tests.image.clients import GATEWAY, NAME, RELAY, TURN, files_of_node, takes_ssh
from tests.image.container import Container
from tests.image.machine import wait_for
from tests.image.network import connect
from tests.image.versions import Versions

HERE = "10.0.2.2"
LINES = "journalctl -q -o cat -t relayctl RELAYCTL_ACTION='certificate renew'"


def files_for(url):
    return {"acme.conf": f"name = {NAME}\r\nserver = {url}\r\n", "acme-ca.pem": authority.ROOT.pem.decode(),
            "blindrelay.conf": TURN + "[front]\nenabled = yes\ncertificate = /etc/blindrelay/acme.pem /etc/blindrelay/acme.pem\n"}


def wait_for_new(server, address, old=None):
    wait_for(lambda: server.served(address, NAME) not in (None, old), "a new certificate", pause=2)
    return server.served(address, NAME)


def wait_for_check(machine):
    """Waits until the timer has run the unit since the machine's start."""
    def has_run():
        shown = machine.ssh("systemctl show relay-acme -p InactiveEnterTimestampMonotonic -p ActiveState")
        return "Monotonic=0\n" not in shown and "=inactive" in shown
    wait_for(has_run, "the timer's check", pause=3)


def has_port_80(address):
    with socket.socket() as one:
        one.settimeout(30)
        return one.connect_ex((address, 80)) == 0


def container_of(machine):
    """Returns a container that has not started, and its files."""
    box = machine.at_end.enter_context(contextlib.closing(Container(machine)))
    return box, {"network": f"[Match]\nName=host0\n[Network]\nAddress={box.address}/24\nGateway={HERE}\n",
                 "authorized_keys": machine.key.with_suffix(".pub").read_text(), **files_for(f"https://{HERE}:{PORT}/dir")}


def test_the_timer_gets_and_renews_a_certificate(machine):
    box, files = container_of(machine)
    box.start_with({**files, "acme.conf": "name = *.example.org\n"})
    box.wait_until_serving()
    wait_for(lambda: takes_ssh(box.address), "ssh")
    assert "acme.conf of the firmware was not imported: line 1: " in box.ssh("cat /run/first-start.notes")
    assert not has_port_80(box.address)
    box.close()

    # The server is away at the first try. Its certificates are due after two minutes.
    box.start_with(files)
    wait_for(lambda: takes_ssh(box.address), "ssh")
    assert "acme" not in box.ssh("cat /run/first-start.notes")
    wait_for(lambda: "failed" in box.ssh(LINES), "a failed try", pause=2)
    server = machine.at_end.enter_context(contextlib.closing(Pebble(box.folder, HERE, box.address, lifetime=180)))
    first = wait_for_new(server, box.address)
    box.ssh("printf '[Timer]\\nOnUnitInactiveSec=20s\\n' | systemctl edit --runtime --stdin relay-acme.timer")
    wait_for_new(server, box.address, first)
    wait_for(lambda: box.ssh(LINES).count("certificate renew: done, by root") >= 2, "the lines", pause=2)
    assert HERE not in box.ssh("journalctl -u relay-acme-challenge")


def test_acme_replaces_a_certificate_at_the_second_start(machine):
    box, files = container_of(machine)
    box.start_with({name: text for name, text in files.items() if "acme" not in name} | files_of_node(box.folder))
    server = machine.at_end.enter_context(contextlib.closing(Pebble(box.folder, HERE, box.address)))
    box.wait_until_serving()
    box.close()
    box.start_with(files)
    wait_for(lambda: takes_ssh(box.address), "ssh")
    assert "blindrelay.conf of the firmware was not imported" in box.ssh("cat /run/first-start.notes")
    wait_for(lambda: "done" in box.ssh(LINES), "the certificate", pause=2)
    box.close()
    box.start_with(files)
    wait_for_new(server, box.address)
    wait_for_check(box)
    assert server.issued() == 1


def test_the_certificate_outlasts_a_power_cut_and_an_update(machine):
    connect(machine, "virtio-net-pci")
    server = machine.at_end.enter_context(contextlib.closing(Pebble(machine.folder, GATEWAY, RELAY)))
    (machine.folder / "updates").mkdir()
    Versions(machine).make_update(machine.folder / "updates/new", "7.2")
    disk = disk_with(machine.folder / "updates")
    machine.fill_stick(files_for(server.url))
    machine.start(*disk)
    machine.wait_until_serving()
    first = wait_for_new(server, RELAY)
    wait_for(lambda: "done" in machine.ssh(LINES), "the line", pause=3)

    machine.end()
    machine.start(*disk)
    machine.wait_until_serving()
    assert wait_for_new(server, RELAY) == first
    update(machine, "new", "7.2")
    assert wait_for_new(server, RELAY) == first
    wait_for_check(machine)
    assert server.issued() == 1
    said = machine.ssh("relayctl certificate renew 2>&1 || { date; relayctl status; journalctl -b -u 'relay-*'; }")
    assert "The relay serves it" in said, said
    assert server.served(RELAY, NAME) not in (None, first)
