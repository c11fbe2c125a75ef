#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""What `relayctl setup` writes starts, with many queues and with a large MTU. So does a dataplane with just the memory that
`config check` asks for. A driver that refuses XDP is answered with the port that works.

    eth0 == wire, both in a namespace that each case makes anew
"""
import contextlib
import pathlib
import re
import subprocess
import sys
import tempfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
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
        self.file.write_text(text)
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


@check("a driver that refuses XDP: the message names af_packet, which starts")
def _():
    with machine(far_mtu=9000) as one:
        one.configure()
        said = one.start()
        assert "set port = af_packet:eth0" in said, said
        one.configure(port="af_packet:eth0")
        assert_starts(one)


lab.run_checks()
