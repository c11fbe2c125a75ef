#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""What `relayctl setup` writes starts, with many queues and with a large MTU. So does a dataplane with just the memory that
`config check` asks for. A driver that refuses XDP makes the port fall back. A machine with two NUMA nodes
gets the cores and hugepages of the right one.

    eth0 == wire, both in a namespace that each case makes anew
"""
import contextlib
import os
import pathlib
import re
import subprocess
import tempfile

import lab
from lab import check, expect

BIN = lab.ROOT / "build/bin"


class Machine:
    def __init__(self, holder, folder):
        self.enter = "nsenter", "-t", str(holder.pid), "-m", "-n"
        self.file = pathlib.Path(folder, "blindrelay.conf")
        self.file.touch(mode=0o600)

    def relayctl(self, *words):
        done = subprocess.run([*self.enter, BIN / "relayctl", *words], stdin=subprocess.DEVNULL, capture_output=True, text=True,
                              check=True)
        return done.stdout + done.stderr * (words[0] != "setup")

    def configure(self, **keys):
        """Writes what setup proposes, with other values for some keys. Returns the text."""
        text = self.relayctl("setup")
        for key, value in {"hugepages": "no", **keys}.items():
            text = re.sub(f"^{key} = .*", f"{key} = {value}", text, flags=re.M)
        if "workers" in keys:
            text = re.sub("^cores = .*", "", text, flags=re.M)
        self.file.write_text(text)
        return text

    def fake(self, folder, files):
        """Replaces a folder of sysfs by one with these files, until unfake."""
        script = f"mount -t tmpfs none {folder}; cd {folder}"
        for name, text in files.items():
            script += f"; mkdir -p $(dirname {name}); echo {text} >{name}"
        subprocess.run([*self.enter, "sh", "-ec", script], check=True)

    def unfake(self, *folders):
        subprocess.run([*self.enter, "umount", *folders], check=True)

    def replace(self, text):
        """Returns what setup makes of a file. A second run must change nothing."""
        self.file.write_text(text)
        self.relayctl("setup", "--replace", "--file", self.file)
        text = self.file.read_text()
        self.relayctl("setup", "--replace", "--file", self.file)
        expect("a second time", self.file.read_text(), text)
        return text

    def start(self):
        """Returns what the dataplane says until it serves or ends."""
        said = ""
        command = *self.enter, BIN / "relay-dataplane", "-c", self.file
        with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as daemon:
            for line in daemon.stderr:
                said += line
                if "serving UDP port" in line:
                    daemon.terminate()
        return said


@contextlib.contextmanager
def machine(queues=1, mtu=1500, far_mtu=None):
    each = f"numrxqueues {queues} numtxqueues {queues}"
    commands = f"""mount -t tmpfs none /run; mount -t tmpfs none /var/lib; ip link set lo up
        ip link add eth0 {each} type veth peer name wire mtu {far_mtu or mtu} {each}; ip link set eth0 mtu {mtu} up
        ip link set wire up; ip address add 11.0.0.1/24 dev eth0; ip address add 11.0.0.3/24 dev eth0
        ip route add default via 11.0.0.2; echo; exec cat"""
    with tempfile.TemporaryDirectory() as folder, \
            subprocess.Popen(["unshare", "-mn", "sh", "-ec", commands], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
        assert holder.stdout.readline(), "the namespace was not made"
        yield Machine(holder, folder)


def assert_starts(one):
    said = one.start()
    assert "serving UDP port" in said, said


@check("the proposal starts, and has both addresses of the network")
def _():
    for queues, mtu, port in (32, 1500, "af_xdp"), (2, 3400, "af_xdp"), (8, 9001, "af_packet"), (65, 1500, "af_packet"):
        with machine(queues, mtu) as one:
            text = one.configure()
            expect("the port", re.findall("^port = (.*)", text, re.M), [f"{port}:eth0"])
            expect("addresses", re.findall("^listen = (.*)", text, re.M), ["11.0.0.1", "11.0.0.3"])
            assert_starts(one)


@check("config check and the dataplane name the same memory, which is enough")
def _():
    for mtu, workers in (1500, 15), (9001, 7):
        with machine(4, mtu) as one:
            one.configure(workers=workers, memory=128)
            least, ample = re.search(r"need (\d+) MiB: set \[dataplane\] memory = (\d+)",
                                     one.relayctl("config", "check", one.file)).groups()
            said = one.start()
            assert re.search(rf"raise \[dataplane\] memory .*to {ample}\b", said), said
            one.configure(workers=workers, memory=least)
            assert "set [dataplane] memory" not in one.relayctl("config", "check", one.file)
            assert_starts(one)


@check("a driver that refuses XDP: the port falls back to af_packet")
def _():
    with machine(far_mtu=9000) as one:
        one.configure()
        said = one.start()
        for words in "the driver refuses XDP: veth: Peer MTU is too large", "falling back to af_packet:eth0", "serving UDP port":
            assert words in said, said


RELEASED = """[dataplane]
port = af_xdp:eth0
# This machine has 64 CPUs. The number of workers is also limited by the ports' queues.
workers = 32
# The relay uses hugepages, which are faster, if 256 pages are free on NUMA node 0.
hugepages = auto
[address]
listen = 11.0.0.1
[front]
# Clients by TCP and TLS get the CPUs that the dataplane leaves.
threads = 31
"""
CPUS = sorted(os.sched_getaffinity(0))[:2]
SYSTEM, PCI = "/sys/devices/system", "/sys/bus"


def check_with_two_cpus(title):
    return check(title) if len(CPUS) == 2 else lambda function: None


@contextlib.contextmanager
def two_nodes(with_memory):
    """Each node has one of CPUS. The PCI device 0000:81:00.0 is on node 1, which has 7 free hugepages."""
    with machine() as one:
        one.enter += "taskset", "-c", "{},{}".format(*CPUS)
        one.fake(SYSTEM, {"cpu/online": "{},{}".format(*CPUS), "node/online": "0-1", "node/has_memory": with_memory,
                          "node/node0/cpulist": CPUS[0], "node/node1/cpulist": CPUS[1],
                          "node/node1/hugepages/hugepages-2048kB/free_hugepages": 7})
        one.fake(PCI, {"pci/devices/0000:81:00.0/numa_node": 1})
        yield one


def expect_node_1(text):
    expect("the sizes", sorted(re.findall("^(?:workers|cores|threads) = .*", text, re.M)),
           [f"cores = {CPUS[1]},{CPUS[0]}", "workers = 1"])
    expect("the advice", re.findall(r"free on NUMA node (\d+)\.(?: (\d+) are free.*/node(\d+)/)?", text), [("1", "7", "1")])


@check_with_two_cpus("two NUMA nodes: a file of a released version moves to the node with memory, and starts")
def _():
    with two_nodes(with_memory="1") as one:
        text = one.replace(RELEASED)
        expect_node_1(text)
        assert "does not tell the NUMA node of eth0" in text, text
        assert "error" not in one.relayctl("config", "check", one.file)
        one.unfake(SYSTEM, PCI)
        one.file.write_text(text.replace("hugepages = auto", "hugepages = no"))
        assert_starts(one)


@check_with_two_cpus("two NUMA nodes: a pci port that stays gets the node of its NIC")
def _():
    with two_nodes(with_memory="0-1") as one:
        text = RELEASED.replace("af_xdp:eth0", "pci:0000:81:00.0,kernel=eth0").replace("workers = 32", "workers = 1")
        expect_node_1(one.replace(text))


lab.run_checks()
