#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# needs: build/tests/nic.so build/tests/bond.so
# light
# limit: 300
"""Both ports of one ConnectX in a bond. The NIC is a model.

    clients, peers -- cable  == function 0 -- eth0 --+
                   \\- cable1 == function 1 -- eth1 --+-- bond0 -- bond0.7

The test is the switch, and chooses the cable to the relay by a route. A kernel without bonds gets a bridge and a
macvlan, which tests/nic/kernel/bond.c disguises. `make test-kernel` runs the test with Linux's bonding driver.
"""
import fcntl
import os
import pathlib
import random
import re
import shutil
import signal
import socket
import struct
import subprocess
import time

import lab
import turn_client as turn
from fixtures import nic_lab
from fixtures.nic_lab import LISTEN, ip
from lab import check, expect

DRAW = random.Random(os.environ.get("SEED", "1"))
DISGUISE = str(lab.ROOT / "build/tests/bond.so")
CABLES = "cable", "cable1"
RELAY_MAC, SWITCH_MAC = "02:00:00:00:00:01", "02:00:00:00:00:02"
BOTH_LINES = ["port = pci:0000:ee:00.0", "port = pci:0000:ee:00.1"]  # as the setup of 0.5.0 wrote them
MERGED, APART = ["mlx5_bond_0", None], ["mlx5_0", "mlx5_1"]
TUNSETCARRIER, SOL_PACKET, PACKET_AUXDATA, ETH_P_ALL = 0x400454E2, 263, 8, 3


class Relay(nic_lab.Relay):
    """`lines` are its port lines; None: those of `setup --cards`. `rdma` has each function's RDMA device."""

    def __init__(self, lines=None, rdma=MERGED, **how):
        super().__init__("mlx5", 2, (4,), memory=768, uplinks=2, keep_calls="yes", **how)
        self.lines, self.rdma = lines, rdma

    def __enter__(self):
        try:
            self.outside = self.enter_context(nic_lab.new_namespace())
            self.cables = self.lay_cables()
            self.own = self.enter_context(nic_lab.new_namespace())
            self.kernels = [self.add_interface(nic) for nic in range(2)]
            self.make_bond()
            (self.folder / "sys/module/mlx5_ib").mkdir(parents=True)
            self.show_rdma(self.rdma)
            self.lines = self.lines or self.propose()
            self.start()
            nic_lab.enter(self.outside)
        except BaseException:
            self.close()
            raise
        return self

    def lay_cables(self):
        cables = [self.open_tap(name) for name in CABLES]
        for name in "all", *CABLES:
            pathlib.Path(f"/proc/sys/net/ipv4/conf/{name}/rp_filter").write_text("0")
        for name in CABLES:
            ip(f"link set {name} address {SWITCH_MAC} up", f"address add 11.0.0.2/24 dev {name}",
               f"neighbour add {LISTEN[4]} lladdr {RELAY_MAC} dev {name}")
        ip(f"route add local {nic_lab.HOSTS[4]} dev lo")
        return cables

    def make_bond(self):
        self.has_bonds = subprocess.run("ip link add bond0 type bond mode balance-xor miimon 100".split(),
                                        capture_output=True, check=False).returncode == 0
        if not self.has_bonds:
            ip("link add bond0 type bridge")
        for name in "eth0", "eth1":
            self.add_member(name)
        ip(f"link set bond0 address {RELAY_MAC} mtu {self.mtu} up", f"address add {LISTEN[4]}/24 dev bond0",
           "route add default via 11.0.0.2")

    def add_member(self, name):
        ip(f"link set {name} down", f"link set {name} address {RELAY_MAC} master bond0", f"link set {name} up",
           *[f"link set {name} type bridge_slave isolated on"] * (not self.has_bonds))

    def show_rdma(self, names):
        for nic, name in enumerate(names):
            folder = self.folder / f"sys/bus/pci/devices/0000:ee:00.{nic}/infiniband"
            shutil.rmtree(folder, ignore_errors=True)
            if name:
                (self.folder / f"nic{nic}.no_rdma").unlink(missing_ok=True)
                (folder / name).mkdir(parents=True)
            else:
                (self.folder / f"nic{nic}.no_rdma").touch()

    def replace_rdma(self, names):
        """Does what mlx5_do_bond does. A program that has a removed device open gets a fatal event."""
        restarts, resets = self.restarts, self.log().count("the NIC was reset")
        self.show_rdma([None, None])
        for reset in signal.SIGUSR1, signal.SIGUSR2:
            self.dataplane.send_signal(reset)
        lab.wait_for(lambda: self.log().count("the NIC was reset") > resets, 15, self.log)
        time.sleep(1)  # the new devices come after the dataplane's quick attempts
        self.show_rdma(names)
        self.has_restarted(restarts + 1)

    def propose(self):
        text = subprocess.check_output([nic_lab.BIN / "relayctl", "setup", "--cards", "--file", self.folder / "none"],
                                       env=os.environ | {"LD_PRELOAD": DISGUISE}, text=True)
        return re.findall("^port = .*", text, re.M)

    def write_config(self):
        super().write_config()
        config = self.folder / "relay.conf"
        text = config.read_text().replace(f"listen = {nic_lab.SECOND}\n", "")
        config.write_text(text.replace("\n".join(BOTH_LINES), "\n".join(self.lines)))

    def spawn(self, name, env=os.environ, **how):
        return super().spawn(name, env=env | {"LD_PRELOAD": f"{DISGUISE} {env.get('LD_PRELOAD', '')}"}, **how)

    def plug(self, nic, plugged):
        ip(f"link set {CABLES[nic]} {'up' if plugged else 'down'}",
           *[f"neighbour replace {LISTEN[4]} lladdr {RELAY_MAC} dev {CABLES[nic]}"] * plugged)
        fcntl.ioctl(self.kernels[nic], TUNSETCARRIER, struct.pack("i", plugged))

    def has_ports(self, *wanted):
        """Waits until the open pci ports have these drivers and interfaces."""
        def ports():
            return [(port["driver"], port["kernel_interface"]) for port in self.ask("ports") or []
                    if port["up"] and port["name"].startswith("pci:")]
        lab.wait_for(lambda: ports() == list(wanted) and self.serves(), 20, lambda: f"{wanted}, not {ports()}: {self.log()}")

    def complaints(self):
        """Returns the warnings of `status` about ports and interfaces."""
        return [text for text in self.ask("status")["warnings"] if re.search(r"eth\d|bond0|pci:", text)]

    def kernel_datagrams(self):
        with self.inside():
            lines = pathlib.Path("/proc/thread-self/net/snmp").read_text().splitlines()
        return int([line for line in lines if line.startswith("Udp:")][1].split()[1])


def begin_calls(relay, count=20):
    calls = [(turn.Client(nic_lab.host(4, DRAW), (LISTEN[4], 3478)), nic_lab.host(4, DRAW)) for _ in range(count)]
    for client, peer in calls:
        relay.callback(client.close)
        relay.callback(peer.close)
        expect("Allocate", client.allocate().code, 0)
        expect("ChannelBind", client.bind(0x4000, lab.endpoint(peer)).code, 0)
    return calls


def passes(call, size, seconds):
    (client, peer), data = call, DRAW.randbytes(size)
    for sock in client.sock, peer:  # an earlier try may have been late
        while lab.receive(sock, 0.001)[0] is not None:
            pass
    client.send_channel(0x4000, data)
    if lab.receive(peer, seconds)[0] != data:
        return False
    peer.sendto(data, client.relayed[0])
    return client.receive(seconds) == ("channel", 0x4000, data)


def frames_from_relay():
    lines = pathlib.Path("/proc/thread-self/net/dev").read_text().splitlines()
    counts = {line.split(":")[0].strip(): int(line.split(":")[1].split()[1]) for line in lines[2:]}
    return [counts[name] for name in CABLES]


def served(relay, calls, cables=(0, 1), size=100):
    """The workers take and send each call's packets themselves, by whichever of these cables they come."""
    for cable in cables:
        ip(f"route replace {LISTEN[4]} dev {CABLES[cable]}")
        for call in calls:
            lab.wait_for(lambda: passes(call, size, 0.5), 15, lambda: f"the call to go on: {relay.log()}")
        by_kernel, before = relay.kernel_datagrams(), frames_from_relay()
        assert all(passes(call, size, lab.patient(3)) for call in calls), "a packet is lost"
        expect("datagrams that the kernel took", relay.kernel_datagrams() - by_kernel, 0)
    used = [nic for nic, count in enumerate(frames_from_relay()) if count > before[nic]]
    assert set(used) >= set(cables), f"the relay has sent only by the cables {used}"


def kernel_answers(relay):
    with relay.inside():
        server = socket.create_server((LISTEN[4], 0))
    with server:
        for cable in CABLES:
            ip(f"route replace {LISTEN[4]} dev {cable}")
            socket.create_connection(server.getsockname(), lab.patient(5)).close()


def vlan_to_peer(relay, call):
    """Routes a call's peer over bond0.7. Returns the VLAN of its next packet, which only the DPDK port may send."""
    client, peer = call
    with relay.inside():
        ip(f"link add link bond0 name bond0.7 up type {'vlan id 7' if relay.has_bonds else 'macvlan'}",
           "address add 11.0.7.1/24 dev bond0.7", f"neighbour add 11.0.7.2 lladdr {SWITCH_MAC} dev bond0.7",
           f"route add {lab.endpoint(peer)[0]} via 11.0.7.2")
    with socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(ETH_P_ALL)) as capture:
        capture.setsockopt(SOL_PACKET, PACKET_AUXDATA, 1)
        capture.settimeout(lab.patient(3))

        def tag():
            data = DRAW.randbytes(20)
            client.send_channel(0x4000, data)
            while True:
                frame, notes, _, address = capture.recvmsg(2000, 100)
                if address[2] != socket.PACKET_OUTGOING and data in frame:
                    return struct.unpack_from("H", notes[0][2], 16)[0]  # tp_vlan_tci
        lab.wait_for(tag, 10, "a tagged frame")
        before, by_kernel = relay.ask("ports")[0]["tx_packets"], relay.link("bond0.7", "-s")["stats64"]["tx"]["packets"]
        tags = {tag() for _ in range(30)}
        assert relay.ask("ports")[0]["tx_packets"] - before >= 30, "the port has not sent the packets"
        assert relay.link("bond0.7", "-s")["stats64"]["tx"]["packets"] - by_kernel < 30, "the kernel has sent the packets"
        return list(tags)


@check("setup's one line gives one DPDK port, which serves the bond and its VLAN, also while either member is down")
def _():
    with Relay(mtu=9000) as relay:
        expect("setup's ports", relay.lines, BOTH_LINES[:1])
        relay.has_ports(("mlx5_pci", "bond0"))
        calls = begin_calls(relay)
        served(relay, calls, size=8900)
        kernel_answers(relay)
        expect("warnings", relay.complaints(), [])
        for nic in 0, 1:
            relay.plug(nic, False)
            served(relay, calls, [1 - nic])
            relay.has_ports(("mlx5_pci", "bond0"))
            lab.wait_for(lambda: [text.split(":")[0] for text in relay.complaints()] ==
                         [f"eth{nic}, a member of the bond bond0, has no link"], 15, relay.complaints)
            relay.plug(nic, True)
        expect("the VLAN", vlan_to_peer(relay, calls[0]), [7])
        assert relay.restarts == 0 and "open again" not in relay.log(), relay.log()


@check("the two lines of 0.5.0 give that port too; calls outlive a reset, and a member that leaves and joins the bond")
def _():
    with Relay([*BOTH_LINES, "port = ring"]) as relay:
        def interfaces():
            return [port["kernel_interface"] for port in relay.ask("ports")]
        relay.has_ports(("mlx5_pci", "bond0"))
        expect("interfaces and warnings", (interfaces(), relay.complaints()), (["bond0", "relay2"], []))
        calls = begin_calls(relay)
        served(relay, calls)
        relay.dataplane.send_signal(signal.SIGUSR1)
        lab.wait_for(lambda: "00.0 is open again" in relay.log(), 15, relay.log)
        served(relay, calls)
        with relay.inside():
            ip("link set eth1 nomaster", "link set eth1 up")
        relay.replace_rdma(APART)
        relay.has_ports(("mlx5_pci", "eth0"), ("mlx5_pci", "eth1"))
        served(relay, calls, [0])
        with relay.inside():
            relay.add_member("eth1")
        relay.replace_rdma(["rocep238s0f0", None])  # as udev renames it
        relay.has_ports(("mlx5_pci", "bond0"))
        served(relay, calls)
        expect("the interfaces", interfaces(), ["bond0", "relay2"])


@check("one line serves both members if Linux has not merged them")
def _():
    with Relay(rdma=APART) as relay:
        relay.has_ports(("mlx5_pci", "eth0"), ("mlx5_pci", "eth1"))
        served(relay, begin_calls(relay))
        expect("warnings", relay.complaints(), [])


def has_fallen_back(relay, driver, calls):
    relay.has_ports((driver, "eth0"), (driver, "eth1"))
    served(relay, calls, size=relay.mtu - 100)
    kernel_answers(relay)
    lab.wait_for(lambda: {"has fallen back" in text for text in relay.complaints()} == {True}, 15, relay.complaints)
    relay.plug(0, False)
    served(relay, calls, [1])
    relay.plug(0, True)


@check("a NIC that refuses the rules serves by af_xdp on both members, and the next start takes the programs off them")
def _():
    with Relay(BOTH_LINES, states=["nic0.refuses"]) as relay:
        has_fallen_back(relay, "net_af_xdp", begin_calls(relay))
        (relay.folder / "nic0.refuses").unlink()
        relay.restart_dataplane()
        relay.has_ports(("mlx5_pci", "bond0"))
        expect("XDP programs", [relay.link(name).get("xdp") for name in ("eth0", "eth1")], [None, None])


@check("a running port with jumbo frames falls back to af_packet on both members")
def _():
    with Relay(mtu=9000) as relay:
        calls = begin_calls(relay)
        (relay.folder / "nic0.away").touch()
        relay.dataplane.send_signal(signal.SIGUSR1)
        relay.has_restarted()
        has_fallen_back(relay, "net_af_packet", calls)


lab.run_checks()
