# SPDX-License-Identifier: BSD-3-Clause
"""A closed network for the appliance, with servers for DHCP, DNS and NTP.

    this side: GATEWAY with the servers, CLIENT, PEER == TAP or veth == the appliance, which gets RELAY
"""
import contextlib
import socket
import struct
import subprocess
import threading
import time

from tests.image.clients import CLIENT, CLIENT6, CLIENT_MAC, GATEWAY, PEER, RELAY
from tests.image.machine import run

TAP, MAC = "relay-card", "52:54:00:17:33:01"
NTP_TO_UNIX = 2208988800


def add_addresses(interface):
    for address in GATEWAY, CLIENT, PEER:
        run("ip", "address", "add", f"{address}/24", "dev", interface)
    run("ip", "address", "add", f"{CLIENT6}/64", "dev", interface, "nodad")


def tap(machine, queues=1):
    """Makes the TAP, and returns QEMU's netdev `card` for it."""
    run("ip", "tuntap", "add", TAP, "mode", "tap", *["multi_queue"] * (queues > 1))
    machine.at_end.callback(run, "ip", "link", "delete", TAP)
    run("ip", "link", "set", TAP, "address", CLIENT_MAC, "up")
    add_addresses(TAP)
    return f"tap,id=card,ifname={TAP},script=no,downscript=no,queues={queues}"


@contextlib.contextmanager
def dhcp_and_dns(address=RELAY):
    with subprocess.Popen(
            ["dnsmasq", "--no-daemon", "--conf-file=/dev/null", "--no-resolv", "--no-hosts", "--leasefile-ro", "--no-ping",
             "--dhcp-authoritative", f"--dhcp-range={address},{address},255.255.255.0", f"--host-record=peer.test,{PEER}",
             *(f"--dhcp-option=option:{name},{GATEWAY}" for name in ("router", "dns-server", "ntp-server"))],
            stderr=subprocess.DEVNULL) as server:
        try:
            yield
        finally:
            server.kill()


@contextlib.contextmanager
def ntp():
    """Answers as a server of stratum 1 (RFC 4330)."""
    def serve():
        while not ended.is_set():
            with contextlib.suppress(TimeoutError):
                request, client = server.recvfrom(512)
                now = struct.pack(">Q", int((time.time() + NTP_TO_UNIX) * 2**32) % 2**64)
                server.sendto(struct.pack(">BBBbII4s", 0x24, 1, 4, -20, 0, 0, b"LOCL") + now + request[40:48] + now + now, client)

    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as server:
        server.bind((GATEWAY, 123))
        server.settimeout(0.5)
        ended, thread = threading.Event(), threading.Thread(target=serve)
        thread.start()
        try:
            yield
        finally:
            ended.set()
            thread.join()


def connect(machine, nic, queues=1):
    """Gives an emulated machine this NIC of QEMU in the network, and no other."""
    machine.network = "-netdev", tap(machine, queues), "-device", f"{nic},netdev=card,mac={MAC},romfile="
    machine.relay, machine.ssh_host, machine.ssh_port = (RELAY, 3478), RELAY, 22
    machine.at_end.enter_context(dhcp_and_dns())
    machine.at_end.enter_context(ntp())
