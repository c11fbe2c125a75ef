#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# needs: build/tests/nic.so
# light
# limit: 300
"""A ConnectX serves the relay and the kernel at once, or falls back. The NIC is a model; nic_lab.py has the topology."""
import contextlib
import os
import pathlib
import random
import re
import shutil
import signal
import socket
import subprocess
import time

import lab
import turn_client as turn
from fixtures import nic_lab
from fixtures.nic_lab import LISTEN, ip
from fixtures.numbered_stream import Stream
from lab import check, expect

DRAW = random.Random(os.environ.get("SEED", "1"))
FAMILIES = {4: socket.AF_INET, 6: socket.AF_INET6}
CODES = {4: turn.IPV4, 6: turn.IPV6}
VRRP_MAC = "00:00:5e:00:01:01"


def begin_call(relay, family=4):
    client, peer = turn.Client(nic_lab.host(family, DRAW), (LISTEN[family], 3478)), nic_lab.host(family, DRAW)
    relay.callback(client.close)
    relay.callback(peer.close)
    expect("Allocate", client.allocate((turn.REQUESTED_ADDRESS_FAMILY, turn.u8x4(CODES[family]))).code, 0)
    expect("ChannelBind", client.bind(0x4000, lab.endpoint(peer)).code, 0)
    return client, peer


def passes(call, size=100, seconds=None):
    (client, peer), data, seconds = call, DRAW.randbytes(size), seconds or lab.patient(3)
    client.send_channel(0x4000, data)
    if lab.receive(peer, seconds)[0] != data:
        return False
    peer.sendto(data, client.relayed[0])
    return client.receive(seconds) == ("channel", 0x4000, data)


def resumes(call, size=100):
    def tries():
        for sock in call[0].sock, call[1]:  # a reopening may have delayed the datagram of an earlier try
            while lab.receive(sock, 0.001)[0] is not None:
                pass
        return passes(call, size, 0.5)
    lab.wait_for(tries, 15, "the call to go on")


def port(relay):
    return relay.ask("ports")[0]


def drivers_of(relay):
    return [each["driver"] for each in relay.ask("ports") or [] if "up" in each and each["up"]]


def by_dpdk(relay, call, size=100):
    """Returns how many of a round trip's two datagrams the workers took from the port. The kernel brought the others."""
    before = kernel_datagrams(relay)
    assert passes(call, size), "the call is silent"
    return 2 - (kernel_datagrams(relay) - before)


def kernel_datagrams(relay):
    with relay.inside():
        v4, v6 = (pathlib.Path("/proc/thread-self/net", name).read_text().splitlines() for name in ("snmp", "snmp6"))
    return int([line for line in v4 if line.startswith("Udp:")][1].split()[1]) + \
        int(next(line for line in v6 if line.startswith("Udp6InDatagrams")).split()[1])


def open_ssh(relay, family=4):
    """Returns a function that proves that a TCP connection to the relay's kernel lives."""
    with relay.inside():
        server = relay.enter_context(socket.create_server((LISTEN[family], 22), family=FAMILIES[family]))
    near = relay.enter_context(socket.create_connection((LISTEN[family], 22), lab.patient(5)))
    far = relay.enter_context(server.accept()[0])
    far.settimeout(lab.patient(5))

    def lives():
        for sender, receiver in (near, far), (far, near):
            sender.sendall(b"x")
            expect("by TCP", receiver.recv(1), b"x")
    return lives


def kernel_gets(relay, address, number):
    with relay.inside():
        server = socket.socket(type=socket.SOCK_DGRAM)
    with server, nic_lab.host(4, DRAW) as sender:
        server.bind((address, number))
        sender.sendto(b"hello", (address, number))
        return lab.receive(server, lab.patient(3))[0] == b"hello"


def reload(relay, *settings):
    relay.settings = settings
    relay.write_config()
    relay.controlplane.send_signal(signal.SIGHUP)


def has_fallen_back(relay, logged, shown, driver="af_xdp"):
    lab.wait_for(lambda: f"has fallen back to net_{driver} on eth0" in relay.warnings(), 15, relay.log)
    assert shown in relay.warnings(), relay.warnings()
    assert logged in relay.log() and f"falling back to {driver}:eth0" in relay.log(), relay.log()
    assert not port(relay)["exception_tap"]


@check("the port takes only the relay's whole datagrams; the kernel keeps TCP, other UDP, fragments and ICMP")
def _():
    with nic_lab.Relay("mlx5", 2, (4, 6), settings=["icmp-errors = yes", "[address]", "relay-ports = 50001-50998"]) as relay:
        expect("the port", [port(relay)[key] for key in ("driver", "kernel_interface", "exception_tap")],
               ["mlx5_pci", "eth0", False])
        for family in 4, 6:
            ssh, call = open_ssh(relay, family), begin_call(relay, family)
            expect("whole datagrams by DPDK", by_dpdk(relay, call), 2)
            expect("datagrams in fragments by DPDK", by_dpdk(relay, call, 1800), 0)
            ssh()
            client, peer = begin_call(relay, family)
            gone = lab.endpoint(peer)
            peer.close()
            client.send_channel(0x4000, b"to a closed port")
            expect("the ICMP error", (client.receive(lab.patient(3)) or ())[:2], ("icmp", gone))
        with relay.inside():
            ip("address add 11.0.0.7/24 dev eth0")
        for address, number in (LISTEN[4], 50000), (LISTEN[4], 50999), (LISTEN[4], 3477), ("11.0.0.7", 3478):
            assert kernel_gets(relay, address, number), f"the kernel does not get {address}:{number}"
        assert "fallen back" not in relay.warnings(), relay.warnings()

        # A new range of relayed ports, beside a call in the old one.
        reload(relay, "[address]", "relay-ports = 60000-60999")
        lab.wait_for(lambda: begin_call(relay)[0].relayed[0][1] >= 60000, 15, "the new range")
        expect("the old and a new call by DPDK", (by_dpdk(relay, call), by_dpdk(relay, begin_call(relay))), (2, 2))

        # A frame for another machine's MAC address is not the relay's, until the kernel has that address.
        client, _ = begin_call(relay)
        ip(f"neighbour replace {LISTEN[4]} lladdr {VRRP_MAC} dev cable")
        client.send_raw(turn.build(turn.BINDING))
        expect("the answer to another MAC address", lab.receive(client.sock, 0.3)[0], None)
        with relay.inside():
            ip(f"link add link eth0 name vrrp0 address {VRRP_MAC} up type macvlan")
        call = begin_call(relay)
        lab.wait_for(lambda: by_dpdk(relay, call) == 2, 15, "rules for the further MAC address")


@check("the port keeps and follows the kernel's MTU, outlives a reset, and falls back if it stays away")
def _():
    with nic_lab.Relay("mlx5", 2, (4,), memory=512, mtu=2000, keep_calls="yes") as relay:
        ssh, call = open_ssh(relay), begin_call(relay)
        expect("the MTU, and datagrams by DPDK", (relay.link("eth0")["mtu"], by_dpdk(relay, call, 1900)), (2000, 2))
        with relay.inside():
            ip("link set eth0 mtu 3000")
        ip("link set cable mtu 3000")
        relay.has_restarted()
        resumes(call)
        expect("larger datagrams by DPDK", by_dpdk(relay, call, 2900), 2)
        relay.dataplane.send_signal(signal.SIGUSR1)
        lab.wait_for(lambda: "00.0 is open again" in relay.log(), 15, relay.log)
        expect("after the reset by DPDK", by_dpdk(relay, call), 2)
        assert "keeps sent packets" not in relay.log(), "the driver inlines packets, and nothing wipes them"
        with relay.inside():
            ip("link set eth0 mtu 10001")
        lab.wait_for(lambda: "cannot follow the MTU" in relay.warnings(), 15, relay.log)
        expect("the kernel's MTU", relay.link("eth0")["mtu"], 10001)
        with relay.inside():
            ip("link set eth0 mtu 3000")
        lab.wait_for(lambda: "cannot follow the MTU" not in relay.warnings(), 15, relay.warnings)
        (relay.folder / "nic0.away").touch()
        relay.dataplane.send_signal(signal.SIGUSR1)
        has_fallen_back(relay, "DPDK cannot drive this NIC", "DPDK could not drive the NIC")
        resumes(call)
        ssh()


@check("a NIC that DPDK cannot open, or that refuses the rules, serves by af_xdp, or by af_packet with jumbo frames")
def _():
    for state, mtu, logged, driver in (("away", 1500, "DPDK cannot drive this NIC. Install librte-net-mlx5", "af_xdp"),
                                       ("refuses", 9000, "refused a flow rule", "af_packet")):
        with nic_lab.Relay("mlx5", 2, (4,), memory=512, mtu=mtu, states=[f"nic0.{state}"]) as relay:
            has_fallen_back(relay, logged, "DPDK could not drive the NIC", driver)
            expect("datagrams by the fallback", by_dpdk(relay, begin_call(relay), mtu - 100), 2)
            open_ssh(relay)()


@check("a NIC that fails the audit falls back to af_xdp; calls and TCP go on")
def _():
    with nic_lab.Relay("mlx5-deaf", 4, (4,), keep_calls="yes") as relay:
        ssh, calls = open_ssh(relay), []
        while "does not steer" not in relay.log() and "other queues" not in relay.log():
            assert len(calls) < 200, "the audit has not noticed"
            calls.append(begin_call(relay))
            resumes(calls[-1])
        has_fallen_back(relay, "does not steer as its flow rules say", "other queues than its flow rules say")
        for call in calls:
            resumes(call)
        expect("a new call by af_xdp", by_dpdk(relay, begin_call(relay)), 2)
        # One queue is left. By the old homes, its worker would draw only every fourth pair of ports.
        assert len({begin_call(relay)[0].relayed[0][1] // 2 % 4 for _ in range(20)}) > 1, "the old homes still hold"
        ssh()


@check("a rule that is refused at a reload causes a fallback, a restart ends it, and no port starts without isolation")
def _():
    with nic_lab.Relay("mlx5", 2, (4,), keep_calls="yes") as relay:
        call = begin_call(relay)
        (relay.folder / "nic0.refuses").touch()
        reload(relay, "[address]", "relay-ports = 40000-65535")
        has_fallen_back(relay, "refused a flow rule", "DPDK could not drive the NIC")
        resumes(call)
        (relay.folder / "nic0.refuses").unlink()
        relay.restart_dataplane(signal.SIGTERM)
        resumes(call)
        expect("driver, XDP program, datagrams by DPDK", (port(relay)["driver"], relay.link("eth0").get("xdp"),
                                                          by_dpdk(relay, call)), ("mlx5_pci", None, 2))

        # The interface comes after the dataplane has looked for it.
        shutil.rmtree(relay.folder / "sys")
        relay.dataplane.kill()
        relay.dataplane.wait()
        with relay.inside():
            relay.start_dataplane()
        expect("exit code", relay.dataplane.wait(lab.patient(10)), 1)
        assert "has got a kernel interface since the start" in relay.log(), relay.log()


@check("when the machine begins to forward, both NICs fall back, so that the kernel's NAT gets its ports")
def _():
    with nic_lab.Relay("mlx5", 2, (4,), memory=768, mtu=9000, uplinks=2, keep_calls="yes") as relay:
        call = begin_call(relay)
        with relay.inside():
            pathlib.Path("/proc/sys/net/ipv4/ip_forward").write_text("1")
        lab.wait_for(lambda: "leaves relayed ports to the kernel" in relay.warnings(), 15, relay.log)
        lab.wait_for(lambda: drivers_of(relay) == ["net_af_packet"] * 2, 15, relay.log)
        resumes(call)
        expect("by af_packet", by_dpdk(relay, call), 2)
        assert kernel_gets(relay, LISTEN[4], call[0].relayed[0][1] ^ 2), "the kernel does not get an unallocated port"


@contextlib.contextmanager
def undisturbed(relay, call):
    """Within the block, the call loses nothing and the first port stays open: its counter would begin anew."""
    before = port(relay)["tx_packets"]
    with Stream(*call) as stream:
        yield
    expect("restarts", relay.restarts, 0)
    assert port(relay)["tx_packets"] - before >= stream.packets, "the first port has not sent the whole stream"


def set_up_second(relay):
    with relay.inside():
        ip("link set eth1 up", f"address add {nic_lab.SECOND}/24 dev eth1")


def second_serves(relay, driver, size=100):
    """The second port has this driver and no TAP, and both receives and sends the packets of new calls."""
    def is_open():
        second = (relay.ask("ports") if relay.serves() else [{}, {}])[1]
        return [second.get(key) for key in ("driver", "kernel_interface", "exception_tap", "up")] == [driver, "eth1", False, True]

    def sent_by_kernel():
        return relay.link("eth1", "-s")["stats64"]["tx"]["packets"]
    lab.wait_for(is_open, 20, relay.log)
    lab.wait_for(lambda: not any(words in relay.warnings() for words in ("is down or gone", "has no link")), 5,
                 relay.warnings)
    ends = [relay.enter_context(socket.socket(type=socket.SOCK_DGRAM)) for _ in range(2)]
    for end, number in zip(ends, DRAW.sample(range(1024, 65536), 2)):
        end.bind(("11.0.1.2", number))
    call = turn.Client(ends[0], (nic_lab.SECOND, 3478)), ends[1]
    expect("Allocate", call[0].allocate().code, 0)
    expect("ChannelBind", call[0].bind(0x4000, lab.endpoint(call[1])).code, 0)
    before = sent_by_kernel()
    expect("datagrams by the second port", sum(by_dpdk(relay, call, size) for _ in range(20)), 40)
    assert driver != "mlx5_pci" or sent_by_kernel() - before < 20, "the kernel sends the call's packets"
    with relay.inside():
        lab.wait_for(lambda: "relay1" not in dict(socket.if_nameindex()).values(), 5, "the TAP to go")
    return call


@check("a NIC that is missing at the start becomes a DPDK port when its interface is up, with its MTU and ICMP errors")
def _():
    with nic_lab.Relay("mlx5", 2, (4,), memory=768, mtu=3000, uplinks=2, late=True, keep_calls="yes",
                       settings=["icmp-errors = yes"]) as relay:
        call = begin_call(relay)
        with undisturbed(relay, call):
            relay.plug_in(1)
            (relay.folder / "nic1.away").unlink()
            lab.wait_for(lambda: "ip link set eth1 up" in relay.log(), 15, relay.log)
        set_up_second(relay)
        relay.has_restarted()
        client, peer = second_serves(relay, "mlx5_pci", 2900)
        resumes(call)
        expect("the MTU, the method", (relay.link("eth1")["mtu"], relay.ask("ports")[1]["steering_ipv4"]), (3000, "rules"))
        expect("the first port's call by DPDK", by_dpdk(relay, call), 2)
        gone = lab.endpoint(peer)
        peer.close()
        client.send_channel(0x4000, b"to a closed port")
        expect("the ICMP error", (client.receive(lab.patient(3)) or ())[:2], ("icmp", gone))


@check("a late NIC that DPDK cannot open falls back to af_xdp; one that comes after a fallback joins it")
def _():
    for states, mtu, driver in ([], 1500, "af_xdp"), (["nic0.refuses"], 9000, "af_packet"):
        with nic_lab.Relay("mlx5", 2, (4,), memory=768, mtu=mtu, uplinks=2, late=True, states=states, keep_calls="yes") as relay:
            call = begin_call(relay)
            relay.plug_in(1)
            set_up_second(relay)
            relay.has_restarted()
            second_serves(relay, f"net_{driver}")
            resumes(call)
            assert f"falling back to {driver}:eth1" in relay.log(), relay.log()


@check("a late NIC whose MTU needs too much memory waits for a lower one, and the other port goes on")
def _():
    with nic_lab.Relay("mlx5", 4, (4,), memory=256, uplinks=2, late=True, keep_calls="yes") as relay:
        call = begin_call(relay)
        with relay.inside():
            ip("link set eth1 mtu 9000")
        relay.plug_in(1)
        (relay.folder / "nic1.away").unlink()
        set_up_second(relay)
        lab.wait_for(lambda: "set [dataplane] memory" in relay.log(), 15, relay.log)
        expect("the MTU, and datagrams by DPDK", (relay.link("eth1")["mtu"], by_dpdk(relay, call)), (9000, 2))
        with relay.inside():
            ip("link set eth1 mtu 1500")
        relay.has_restarted()
        second_serves(relay, "mlx5_pci")


@check("a NIC falls back to af_packet beside one that has jumbo frames, because af_xdp cannot share its buffers")
def _():
    with nic_lab.Relay("mlx5", 2, (4,), memory=768, uplinks=2, keep_calls="yes") as relay:
        call = begin_call(relay)
        with relay.inside():
            ip("link set eth1 mtu 9000")
        relay.has_restarted()
        with relay.inside():
            pathlib.Path("/proc/sys/net/ipv4/ip_forward").write_text("1")
        relay.has_restarted(2)
        resumes(call)
        expect("drivers, and datagrams by the port", (drivers_of(relay), by_dpdk(relay, call)), (["net_af_packet"] * 2, 2))


@check("if the fallback could not start, the port stays as it is, and the log says so once")
def _():
    with nic_lab.Relay("mlx5", 2, (4,), keep_calls="yes", settings=["[dataplane]", "port = af_xdp:v0"]) as relay:
        call = begin_call(relay)
        with undisturbed(relay, call):
            with relay.inside():
                ip("link add v0 mtu 9000 up type veth peer name v1")
                lab.wait_for(lambda: "ip link set v0 mtu" in relay.log(), 15, relay.log)
                pathlib.Path("/proc/sys/net/ipv4/ip_forward").write_text("1")
            lab.wait_for(lambda: "The port stays as it is" in relay.log(), 15, relay.log)
            lab.stays(lambda: relay.log().count("The port stays as it is") == 1, 1.5, "the log says it once")
        with relay.inside():
            ip("link delete v0")
        has_fallen_back(relay, "the kernel needs the unallocated", "leaves relayed ports to the kernel")
        resumes(call)


def falls_back_with(memory, states):
    with nic_lab.Relay("mlx5", 16, (4,), memory=memory, uplinks=2, kernel_queues=16, states=states) as relay:
        if not states:
            with relay.inside():
                pathlib.Path("/proc/sys/net/ipv4/ip_forward").write_text("1")
            relay.has_restarted()
        return relay.log(), drivers_of(relay)


if os.environ.get("LONG"):
    @check("two NICs with 16 workers fall back to af_xdp with just the memory that the log asks for")
    def _():
        log, drivers = falls_back_with(640, [])
        expect("drivers", drivers, ["net_af_packet"] * 2)
        for states in [], ["nic0.refuses"]:  # after a restart, and within the start
            expect("drivers", falls_back_with(max(map(int, re.findall(r"memory = (\d+)", log))), states)[1], ["net_af_xdp"] * 2)

    @check("an af_xdp port with more queues serves while a NIC's driver blocks, and returns before the next one blocks")
    def _():
        def ethtool(queues):
            with relay.inside():
                subprocess.run(["ethtool", "-L", "v0", "rx", str(queues), "tx", str(queues)], check=True)

        def logs(words, count=1):
            lab.wait_for(lambda: relay.log().count(words) == count, 15, relay.log)
        with nic_lab.Relay("mlx5", 2, (4,), memory=768, uplinks=2, settings=["[dataplane]", "port = af_xdp:v0"]) as relay:
            with relay.inside():
                ip("link add v0 numrxqueues 2 numtxqueues 2 type veth peer name v1 numrxqueues 2 numtxqueues 1")
            ethtool(1)
            with relay.inside():
                ip("link set v1 up", "link set v0 up")
            logs("v0 is open again")
            for nic, reset in enumerate((signal.SIGUSR1, signal.SIGUSR2)):
                (relay.folder / f"nic{nic}.blocks").touch()
                relay.dataplane.send_signal(reset)
                logs(f"00.{nic}: the NIC was reset")
                time.sleep(1)  # for the thread to close the first NIC, and to begin its probe
            ethtool(2)
            logs("has got more queues")
            expect("open ports", drivers_of(relay), ["net_af_xdp"])
            (relay.folder / "nic0.blocks").unlink()
            logs("v0 is open again", 2)
            expect("queues", relay.ask("ports")[2]["queues"], 2)


lab.run_checks()
