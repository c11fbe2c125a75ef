#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Four workers on two pci ports with DPDK's real drivers: steering, a VLAN, jumbo frames, and a reset of the first NIC.
Runs in the machines of tests/kernel/matrix. The second NIC is virtio with RSS.

    clients, peers (namespace world)    wire  == first NIC  -- dataplane -- TAP eth0    11.0.0.0/24, VLAN 100: 11.0.100.0/24
                                        wire1 == second NIC -- dataplane -- TAP eth1    11.0.1.0/24

CHECKS has words:

    igb                the first NIC is an igb
    virtual-function   the first port is a virtual function of an igb, whose physical function stays with the kernel
    small-pages        hugepages = no, with more pages than vfio grants mappings
"""
import contextlib
import json
import mmap
import os
import pathlib
import random
import subprocess

import lab
from fixtures import nic_lab
from guest import (CONFIG, LOG, RELAY, RELAY6, ROUTER, ROUTER6, WORDS, answers, check_if, find_nic, give_to_vfio, lay_network,
                   pci_address, report_reset, restart_when_asked, says, serves, shell, start, start_dataplane, stop_dataplane,
                   wait_until_it_serves)
from lab import check, expect
from steady_traffic import Traffic
from turn_client import REQUESTED_ADDRESS_FAMILY, Client, u8x4

VIRTUAL = "virtual-function" in WORDS
WORKERS, MEMORY = 4, 640
CLIENTS, SHARE_MAX = 400, 1.3
# The relay's address and the world's.
FIRST, SECOND, TAGGED, FIRST6 = (RELAY, ROUTER), ("11.0.1.1", "11.0.1.2"), ("11.0.100.1", "11.0.100.2"), (RELAY6, ROUTER6)
EIMS, EIAC, EIAM, IVAR_MISC, RETA = 0x1524, 0x152C, 0x1530, 0x1740, 0x5C00
WORLD = "ip -n card-world"
DRAW = random.Random(1)
PORTS = iter(DRAW.sample(range(1024, 65536), 10000))
CALLS = {}  # one for each network, which lasts through all checks


def make_virtual_function():
    """Renames the igb to pf, and gives its MAC address to a virtual function."""
    shell(f"""ip link set {find_nic(1)} name pf address 02:00:00:00:00:0f mtu 9000 up; cd /sys/class/net/pf/device
              echo 0 >sriov_drivers_autoprobe; echo 1 >sriov_numvfs; echo 1 >sriov_drivers_autoprobe
              ip link set pf vf 0 mac 02:00:00:00:00:01; basename $(readlink virtfn0) >/sys/bus/pci/drivers_probe""")
    lab.wait_for(lambda: find_nic(1), 60, "the virtual function")


def ask(command):
    return json.loads(lab.relayctl("-j", command).stdout)


def counters(name):
    return [worker[name] for worker in ask("workers")]


def status_line(name):
    return " ".join(line["text"] for line in lab.status()["services"] if line["name"] == name)


def host(network):
    if network != FIRST6:
        return lab.udp("world", network[1], next(PORTS))
    with lab.namespace("world"):  # beside IPv4, the key spreads IPv6 by addresses alone
        return nic_lab.host(6, DRAW)


def allocate(network):
    client = Client(host(network), (network[0], 3478))
    expect("Allocate", client.allocate((REQUESTED_ADDRESS_FAMILY, u8x4(2 if ":" in network[0] else 1))).code, 0)
    return client


def begin_call(network):
    client, peer = allocate(network), host(network)
    expect("ChannelBind", client.bind(0x4000, lab.endpoint(peer)).code, 0)
    return client, peer


def talk(call, size=100):
    client, peer = call
    data = random.Random(size).randbytes(size)
    client.send_channel(0x4000, data)
    assert lab.receive(peer, 30)[0] == data, f"the peer lacks {size} bytes from {client.server[0]}"
    peer.sendto(data, client.relayed[0])
    assert client.receive(30) == ("channel", 0x4000, data), f"the client lacks {size} bytes from {client.server[0]}"


def talk_in_all_calls():
    assert CALLS, "no call is open"
    for network, call in CALLS.items():
        answers(network[0])
        expect("Refresh", call[0].refresh(3600).code, 0)
        expect("ChannelBind", call[0].bind(0x4000, lab.endpoint(call[1])).code, 0)
        talk(call)


def handoffs():
    # The workers' handoffs_out would include what they send through another worker's queue.
    return sum(worker["events"]["handoff_out"] for worker in ask("stats")["workers"])


def count_handoffs(network):
    """Makes 40 calls, and returns how many of their packets the workers have handed to each other."""
    before = handoffs()
    for _ in range(40):
        call = begin_call(network)
        talk(call)
        for end in call:
            end.close()
    return handoffs() - before


def expect_method(port, method):
    expect(f"the method of port {port}", ask("ports")[port]["steering_ipv4"], method)
    says(status_line("steering"), f"{ADDRESSES[port]}[^;]*IPv4 {method}")


def expect_steering(port):
    handed = count_handoffs((FIRST, SECOND)[port])
    if VIRTUAL and port == 0:  # the driver has no RSS
        expect_method(port, "hand-off")
    else:
        expect_method(port, "rss")
        expect(f"hand-offs of port {port}", handed, 0)


def expect_even_shares(network):
    before = counters("allocations")
    for _ in range(CLIENTS):
        allocate(network).close()
    counts = [now - then for now, then in zip(counters("allocations"), before)]
    print(f"        the workers' clients at {network[0]}: {counts}")
    assert max(counts) <= SHARE_MAX * CLIENTS / WORKERS, "one worker has too many clients"


@contextlib.contextmanager
def registers():
    """Yields the first NIC's registers as words. Their offsets are from the data sheet of the 82576."""
    with open(f"/sys/bus/pci/devices/{ADDRESSES[0]}/resource0", "r+b") as file, mmap.mmap(file.fileno(), 0) as space:
        with memoryview(space).cast("I") as words:
            yield words


def unmask_mailbox():
    """Lets the virtual function hear of its reset. DPDK uses vector 0 for that, but QEMU takes the vector for a bit mask.
    QEMU also masks the interrupt in the reset, and keeps it masked while the physical function is down."""
    with registers() as words:
        words[IVAR_MISC // 4] = 0x80 | 1
        for mask in EIAC, EIAM, EIMS:
            words[mask // 4] = 1


def reset_first_nic():
    before = LOG.read_text().count("is open again")

    def is_back():
        if VIRTUAL and LOG.read_text().count("was reset") == before:
            unmask_mailbox()
        return serves() and LOG.read_text().count("is open again") > before
    if VIRTUAL:
        shell("ip link set pf down")
        assert lab.run_in("world", "ping", "-c1", "-W1", RELAY).returncode != 0, "the virtual function is still alive"
        talk(begin_call(SECOND))
        unmask_mailbox()
        shell("ip link set pf up")
    else:
        report_reset(ADDRESSES[0])
    lab.wait_for(is_back, 120, "the port")
    shell(f"{WORLD} neighbour flush dev wire")
    answers(RELAY)


if VIRTUAL:
    make_virtual_function()
shell(f"ip link set {find_nic(3)} name second")
lay_network()
ADDRESSES = [pci_address("eth0"), pci_address("second")]
os.environ["RESET_NIC"] = ADDRESSES[0]


@check("both ports start, and relay")
def _():
    CONFIG.touch(mode=0o600)
    CONFIG.write_text("\n".join([
        "[dataplane]", *(f"port = pci:{address},kernel=eth{n}" for n, address in enumerate(ADDRESSES)),
        f"workers = {WORKERS}", f"memory = {MEMORY}", f"hugepages = {'no' if 'small-pages' in WORDS else 'yes'}",
        "mappings = 32768", "idle = sleep", "[address]", *(f"listen = {own}" for own, _ in (FIRST, SECOND, TAGGED, FIRST6)),
        "[turn]", "auth = open", "quota = 0", ""]))
    shell(f"""{WORLD} route add local {nic_lab.HOSTS[6]} dev lo
              ip link set {find_nic(4)} netns card-world name wire1
              {WORLD} link set wire1 up; {WORLD} address add {SECOND[1]}/24 dev wire1""")
    if VIRTUAL:  # QEMU gives no multicast to a virtual function that asks for all groups
        shell(f"{WORLD} neighbour add {RELAY6} lladdr 02:00:00:00:00:01 dev wire")
    if "small-pages" in WORDS:
        limit = int(pathlib.Path("/sys/module/vfio_iommu_type1/parameters/dma_entry_limit").read_text())
        assert MEMORY * 256 > limit, "vfio would grant a mapping for each page"
    else:
        shell(f"sysctl -qw vm.nr_hugepages={MEMORY // 2}")
    for address in ADDRESSES:
        give_to_vfio(address)
    start_dataplane()
    start("controlplane", stderr=subprocess.DEVNULL)
    wait_until_it_serves()
    shell(f"ip address add {SECOND[0]}/24 dev eth1")
    says(LOG.read_text(), ", no hugepages" if "small-pages" in WORDS else ", hugepages")
    for address, queues in zip(ADDRESSES, (2 if VIRTUAL else WORKERS, WORKERS)):
        says(LOG.read_text(), f"port pci:{address}: {queues} queue")
    for network in FIRST, SECOND, FIRST6:
        answers(network[0])
        CALLS[network] = begin_call(network)
    talk_in_all_calls()


@check("idle ports stay open")
def _():
    lab.stays(lambda: "opening it again" not in LOG.read_text(), 15, "both ports stay open")
    talk_in_all_calls()


@check("RSS brings each packet of IPv4 to its worker, clients spread evenly, and status shows it")
def _():
    for port in 0, 1:
        expect_steering(port)
    for network in [SECOND] if VIRTUAL else [FIRST, FIRST6, SECOND]:
        expect_even_shares(network)
    expect_method(1, "rss")  # the audit has seen enough flows by now
    expect_method(0, "hand-off" if VIRTUAL else "rss")
    received, shown = counters("rx_packets"), status_line("shares").partition("%")[0].split()
    expect("shares in status", len(shown), WORKERS)
    assert all(abs(int(share) - 100 * count / sum(received)) < 2 for share, count in zip(shown, received)), (shown, received)
    assert count_handoffs(FIRST6) > 0 or VIRTUAL, "the count misses the hand-offs of IPv6, which the key does not steer"


@check("calls on a VLAN are relayed and steered")
def _():
    shell(f"""ip link add link eth0 name tagged up type vlan id 100; ip address add {TAGGED[0]}/24 dev tagged
              {WORLD} link add link wire name tagged up type vlan id 100; {WORLD} address add {TAGGED[1]}/24 dev tagged""")
    answers(TAGGED[0], 1472)
    CALLS[TAGGED] = begin_call(TAGGED)
    handed = count_handoffs(TAGGED)
    assert VIRTUAL or handed == 0, f"{handed} hand-offs"


@contextlib.contextmanager
def second_uplink_loses_nothing():
    client, peer = begin_call(SECOND)
    for sock in client.sock, peer:
        sock.setblocking(False)
    traffic = Traffic([(client, peer)])
    try:
        yield
        assert traffic.is_alive(), "the second uplink's traffic has ended early"
    finally:
        traffic.finish()


@check("the first NIC gets jumbo frames, also on the VLAN, and all calls outlive the restart")
def _():
    shell(f"""ip link set eth0 mtu 9000; ip link set tagged mtu 9000
              {WORLD} link set wire mtu 9000; {WORLD} link set tagged mtu 9000""")
    restart_when_asked()
    for network in FIRST, SECOND:
        answers(network[0])
    talk_in_all_calls()
    for network in FIRST, TAGGED:
        answers(network[0], 8972)
        talk(CALLS[network], 8968)


@check("while the first NIC is reset, the second uplink loses nothing; then calls, steering, the VLAN and the MTU are back")
def _():
    with second_uplink_loses_nothing():
        for _ in range(2):
            reset_first_nic()
            talk_in_all_calls()
    talk(CALLS[TAGGED], 8968)
    for port in 0, 1:
        expect_steering(port)


@check_if("igb" in WORDS, "if the NIC has another table than the driver confirmed, the port returns to hand-off, and calls go on")
def _():
    reset_first_nic()  # begins a new audit
    with registers() as words:
        for word in range(32):
            words[RETA // 4 + word] ^= 0x01010101
    assert count_handoffs(FIRST) > 0, "the wrong table has no effect"
    lab.wait_for(lambda: "puts packets on other queues" in str(lab.status()["warnings"]), 60, "a warning in status")
    expect_method(0, "hand-off")
    expect_even_shares(FIRST)
    expect_steering(1)
    talk_in_all_calls()


check("the dataplane stops cleanly")(stop_dataplane)
try:
    lab.run_checks()
finally:
    print(LOG.read_text())
