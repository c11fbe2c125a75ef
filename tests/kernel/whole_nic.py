#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""What `relayctl setup --cards` writes starts and serves, after the appliance's script has prepared hugepages and NICs.
Runs in the machines of tests/kernel/matrix. CHECKS has words:

    pci, af_xdp     the port that setup is to choose; the test then configures pci in either case
    ipv6            the relay has both families
    queues          the NIC has two
    node1           the NIC is on the second NUMA node
    small-pages     hugepages = no
    second-port     an af_xdp port stands before the NIC in the configuration
    shared-group    another device is in the NIC's IOMMU group, and vm.nr_hugepages reserves the pages
    jumbo           the port can have an MTU of 9,000
    no-driver       at the end, DPDK loses its driver for the NIC
"""
import pathlib
import re

from guest import CONFIG, DAEMONS, LOG, RELAY, RELAY6, ROUTER6, WORDS, answers, check_calls_survive, check_if
from guest import check_tls_and_a_letter, give_addresses, lay_network, open_channel, pci_address, report_reset, says, shell
from guest import restart_when_asked, start, start_dataplane, stop_dataplane, wait_until_it_serves
import lab
from lab import check, expect

WHOLE = "shared-group" not in WORDS
CALLS = []


def cards(verb, variables=""):
    script = lab.ROOT / "scripts/packaging/image.d/root/usr/lib/blindrelay-image/cards"
    return shell(f"PATH=$LAB_BIN:$PATH {variables} bash <(sed s,/etc/blindrelay/,/run/, {script}) {verb}")


def open_calls():
    shell("ip -n card-world neighbour flush all")
    CALLS[:] = [open_channel() for _ in range(2)]
    if "ipv6" in WORDS:
        CALLS.extend(open_channel(RELAY6, ROUTER6, ROUTER6) for _ in range(2))


def talk():
    assert CALLS, "no call is open"
    for client, peer in CALLS:
        for number in range(7):
            data = b"%d" % number + bytes(200 * number)
            client.send_channel(0x4000, data)
            expect("at the peer", lab.receive(peer, 30)[0], data)
            peer.sendto(data, client.relayed[0])
            expect("at the client", (client.receive(30) or [None] * 3)[2], data)


def expect_fallback():
    says(LOG.read_text(), f"port pci:{ADDRESS}: .* falling back to af_xdp:eth0")
    lab.wait_for(lambda: "has fallen back to net_af_xdp" in str(lab.status()["warnings"]), 60, "a warning in status")
    told = lab.relayctl("reload")
    expect("reload, and its demand for a restart", (told.returncode, "restart" in told.stdout), (0, False))


lay_network()
ADDRESS = pci_address("eth0")


@check("the configuration of setup starts")
def _():
    lab.wait_for(lambda: "state UP" in shell("ip link show eth0"), 60, "the link")
    text = lab.relayctl("setup", "--cards").stdout
    says(text, "\nport = pci:" if "pci" in WORDS else "does not take over the whole NIC eth0.*\n.*\nport = af_xdp:eth0")
    text = text.replace("port = af_xdp:eth0", f"port = pci:{ADDRESS},kernel=eth0")
    if "small-pages" in WORDS:
        text = text.replace("hugepages = auto", "hugepages = no")
    if "second-port" in WORDS:
        shell("ip link add near up type veth peer name far; ip link set far up")
        text = text.replace("[dataplane]", "[dataplane]\nport = af_xdp:near")
    if "jumbo" in WORDS:
        text = re.sub(r"^memory = \d+", "memory = 512", text, flags=re.M)
    CONFIG.touch(mode=0o600)
    CONFIG.write_text(text)
    said = cards("take")
    pages = int(re.search(r"^memory = (\d+)", text, re.M)[1]) // 2
    if "small-pages" not in WORDS:
        path = f"/sys/devices/system/node/node{int('node1' in WORDS)}/hugepages/hugepages-2048kB/nr_hugepages"
        expect("hugepages of the node, and of all", shell(f"cat {path} /proc/sys/vm/nr_hugepages").split(), [str(pages)] * 2)
    if not WHOLE:
        says(said, "is in its IOMMU group")
        shell(f"sysctl -qw vm.nr_hugepages=0 vm.nr_hugepages={pages}")
    start_dataplane()
    start("controlplane")
    wait_until_it_serves()
    says(LOG.read_text(), ", hugepages" if WHOLE and "small-pages" not in WORDS else ", no hugepages")
    says(LOG.read_text(), f"port {'pci:' + ADDRESS if WHOLE else 'af_xdp:eth0'}: {1 + ('queues' in WORDS)} queue")
    says(pathlib.Path(f"/proc/{DAEMONS['dataplane'].pid}/status").read_text(), r"Seccomp:\s2")


@check("a router without neighbour entries finds the relay, and calls lose nothing")
def _():
    open_calls()
    talk()


@check_if(not WHOLE, "the relay says that it has neither the whole NIC nor hugepages")
def _():
    expect_fallback()
    says(LOG.read_text(), "NUMA node 0 has only .*node0/hugepages")


@check_if(WHOLE, "calls go on after each of two resets inside the sandbox")
def _():
    assert CALLS, "no call is open"
    for count in (1, 2):
        if count == 2:
            shell("ip link set eth0 address 02:00:00:00:00:99; ip -n card-world neighbour flush all")
            answers(RELAY)  # the NIC takes the operator's address, also after the reset
        report_reset(ADDRESS)
        lab.wait_for(lambda: LOG.read_text().count("is open again") == count or DAEMONS["dataplane"].poll(), 120, "the port")
        shell("ip -n card-world neighbour flush all")
        wait_until_it_serves()
        if "ipv6" in WORDS:
            expect("ping by IPv6", lab.run_in("world", "ping", "-c1", "-w30", RELAY6).returncode, 0)
        talk()


@check_if(WHOLE, "a VLAN and the MAC address of VRRP are reachable, and the port follows an MTU of 9,000 or sets it back")
def _():
    world = "ip -n card-world"
    shell(f"""ip link add link eth0 name tagged up type vlan id 100; ip address add 11.0.100.1/24 dev tagged
              {world} link add link wire name tagged up type vlan id 100; {world} address add 11.0.100.2/24 dev tagged""")
    try:
        answers("11.0.100.1")  # before the macvlan, whose promiscuous mode lets in each VLAN
        shell("ip link set eth0 mtu 9000")
        if "jumbo" in WORDS:
            restart_when_asked()
            shell(f"{world} link set wire mtu 9000")
            answers(RELAY, 8972)
        else:
            lab.wait_for(lambda: "is back at 1500" in LOG.read_text(), 60, "the MTU to go back")
            says(shell("ip link show eth0"), "mtu 1500")
        answers("11.0.100.1", 1472)
        shell(f"""ip link add link eth0 name vrrp address 00:00:5e:00:01:01 up type macvlan; ip address add 11.0.0.9/32 dev vrrp
                  {world} neighbour replace 11.0.0.9 lladdr 00:00:5e:00:01:01 dev wire""")
        answers("11.0.0.9")
        talk()
    finally:
        shell(f"ip link delete tagged; ip link delete vrrp || true; {world} link set wire mtu 1500")


@check("the dataplane stops cleanly; after its second start it relays by UDP and TLS, and a letter arrives")
def _():
    stop_dataplane()
    start_dataplane()
    wait_until_it_serves()
    open_calls()
    talk()
    check_tls_and_a_letter()


@check("calls by each transport survive kill -9")
def _():
    try:
        check_calls_survive(start_dataplane)
    finally:
        stop_dataplane()


@check_if("no-driver" in WORDS, "if DPDK cannot drive the NIC, the log has its reason, and the next start serves by af_xdp")
def _():
    shell("rm /run/drivers/librte_net_e1000*")
    start_dataplane()
    code = DAEMONS["dataplane"].wait(240)
    says(LOG.read_text(), "DPDK says: .*cannot attach the device")
    cards("return", f"EXIT_STATUS={code}")
    give_addresses()
    says(cards("take"), "the kernel keeps them")
    start_dataplane()
    wait_until_it_serves()
    open_calls()
    talk()
    expect_fallback()


try:
    lab.run_checks()
finally:
    print(LOG.read_text())
