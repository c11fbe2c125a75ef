# SPDX-License-Identifier: BSD-3-Clause
"""Calls through a card that the relay drives whole, with its files from a cloud's disk, and the interfaces beside that card.

    this side, relay-card, 11.77.93.254 == virtio card behind an IOMMU, 11.77.93.1 == the relay
    networks of QEMU                    == two more cards: one for ssh, one in a bond
"""
import json
import mmap
import os
import time

from fixtures.deployed_calls import Calls
from test_calls import traces
from tests.image.clients import CLIENT, GATEWAY, RELAY, SECRET, call, takes_ssh
from tests.image.machine import partition, wait_for
from tests.image.network import tap

CARD, BONDED, SSH = "52:54:00:77:93:01", "52:54:00:77:93:02", "52:54:00:12:34:56"
FILES = {
    "blindrelay.conf": f"[node]\nname = mirabelle\n[turn]\nauth = rest\nsecret = {SECRET}\nchannels = rfc5766\n"
                       "[front]\nenabled = yes\n",
    "card.network": f"[Match]\nMACAddress={CARD}\n[Network]\nAddress={RELAY}/24\nGateway={GATEWAY}\n",
    "ssh.network": f"[Match]\nMACAddress={SSH}\n[Network]\nDHCP=ipv4\nIPv6AcceptRA=no\n",
    "bond.netdev": "[NetDev]\nName=bond1\nKind=bond\n[Bond]\nMode=active-backup\nMIIMonitorSec=100ms\n",
    "bonded.network": f"[Match]\nPermanentMACAddress={BONDED}\n[Network]\nBond=bond1\n",
    "bond.network": "[Match]\nName=bond1\n[Network]\nDHCP=ipv4\nVLAN=vlan77\n",
    "vlan.netdev": "[NetDev]\nName=vlan77\nKind=vlan\n[VLAN]\nId=77\n",
    "vlan.network": "[Match]\nName=vlan77\n[Network]\nAddress=10.77.1.1/24\n",
    "dummy.netdev": "[NetDev]\nName=dummy1\nKind=dummy\n",
    "dummy.network": "[Match]\nName=dummy1\n[Network]\nAddress=10.77.2.1/32\n",
}
# The bond has its address from a DHCP server, so packets pass through it.
ADDRESSES = {"bond1": "10.0.9.15", "vlan77": "10.77.1.1", "dummy1": "10.77.2.1"}


def addresses(machine):
    """The first IPv4 address of each interface that is up."""
    return {one["ifname"]: one["addr_info"][0]["local"] for one in json.loads(machine.ssh("ip -json -4 address show up"))
            if one.get("addr_info")}


def tell_start(machine, begun, took):
    """Prints where the seconds from power to serving have gone."""
    def at(name, unit=""):
        return int(machine.ssh(f"systemctl show --value --property={name}TimestampMonotonic {unit}")) / 1e6
    uptime = float(machine.ssh("cat /proc/uptime").split()[0])
    firmware = time.monotonic() - begun - uptime
    kernel, system, relay = at("Userspace"), at("ActiveEnter", "basic.target"), at("InactiveExit", "relay-dataplane")
    print(f"      serves {took:.0f} s after power: firmware and loader {firmware:.0f}, kernel {kernel:.0f}, systemd until its "
          f"basic.target {system - kernel:.0f}, network and setup {relay - system:.0f}, relay {took - firmware - relay:.0f}")


def test_calls_through_a_whole_card(machine):
    card, machine.cpus = tap(machine), 2
    machine.fill_stick(FILES, label="CIDATA")
    size = os.path.getsize(machine.disk)
    os.truncate(machine.disk, size + (1 << 30))

    begun = time.monotonic()
    machine.start("-netdev", card,
                  "-device", f"virtio-net-pci,netdev=card,mac={CARD},iommu_platform=on,disable-legacy=on",
                  "-netdev", "user,id=bonded,net=10.0.9.0/24,ipv6=off",
                  "-device", f"virtio-net-pci,netdev=bonded,mac={BONDED}", first=("-device", "intel-iommu,intremap=on"))
    machine.relay = RELAY, 3478
    machine.wait_until_serving()
    took = time.monotonic() - begun
    tell_start(machine, begun, took)
    assert "pci:" in machine.ssh("relayctl config show /etc/blindrelay/blindrelay.conf")
    assert call(400) == 400
    calls = Calls(machine.ssh, RELAY, CLIENT)
    calls.survive_command("kill -9", "kill -9 $old")
    calls.survive_command("systemctl restart", "systemctl restart relay-dataplane")
    machine.ssh("systemctl stop relay-dataplane")
    assert ":" not in machine.ssh("ls /sys/bus/pci/drivers/vfio-pci"), "the kernel does not get its NIC back"
    wait_for(lambda: takes_ssh(RELAY), "ssh through that NIC", pause=2)

    wait_for(lambda: addresses(machine).items() >= ADDRESSES.items(), f"the addresses {ADDRESSES}")
    assert int(machine.ssh("df --output=size -B 1M /state").split()[-1]) > 1024
    # What it writes at its end is searched, too.
    machine.ssh("systemctl stop relay-controlplane relay-dataplane; sync")
    machine.end()
    begin = partition(machine.disk, "state")
    with open(machine.disk, "rb") as file, mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ) as disk:
        assert {name for name, word in traces().items() if disk.find(word, begin) >= 0} == {"own name"}
