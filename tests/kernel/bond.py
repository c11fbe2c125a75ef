# SPDX-License-Identifier: BSD-3-Clause
"""The members of a real bond are af_xdp ports. Calls go on while members fail, return, leave and join.

    relay: bond0 -+- r0 ---- w0 -+- switch: clients and their peers      `switch` is a bond or a bridge
                  +- r1 ---- w1 -+
                  +- r2 ---- w2 -+                                       r2 is never a port

tests/kernel/interfaces.sh runs it in its namespaces. Packet sockets on w0 to w2 see which member carries each flow.
"""
import contextlib
import json
import os
import pathlib
import socket
import struct
import subprocess
import sys
import time

import lab
from lab import check, expect
from turn_client import REQUESTED_ADDRESS_FAMILY, Client, u8x4

FOLDER = pathlib.Path(lab.LAB_DIR)
CONFIG = FOLDER / "bond.conf"
RELAY, WORLD = {4: "11.0.0.1", 6: "2a00:b10c:1::1"}, {4: "11.0.0.2", 6: "2a00:b10c:1::2"}
CALLS, CHANNEL, MEDIA = 24, 0x4000, b"media of a call " * 6
LACP = "bond mode 802.3ad lacp_rate fast miimon 100 xmit_hash_policy layer3+4"
ETH_P_ALL = 3
os.environ["LAB_CONTROL"] = str(FOLDER / "bond/control.sock")


def run(where, commands):
    done = lab.run_in(where, "bash", "-ec", commands)
    assert done.returncode == 0, f"{commands}: {done.stderr}"
    return done.stdout


def counter(name):
    return json.loads(lab.relayctl("-j", "stats").stdout)["system"]["events"].get(name, 0)


def warns(text):
    return any(text in str(warning) for warning in lab.status()["warnings"])


class Relay(contextlib.ExitStack):
    """The network, both daemons and the calls, within a `with` block."""

    def __init__(self, bond, switch, vlan=False, cache="no", workers=1):
        super().__init__()
        self.kinds, self.vlan, self.cache, self.workers = {"relay": bond, "world": switch}, vlan, cache, workers

    def __enter__(self):
        try:
            self.lay_network()
            self.start()
            self.calls = [self.call(6 if n % 3 == 2 else 4, n) for n in range(CALLS)]
        except BaseException:
            self.__exit__(*sys.exc_info())
            raise
        return self

    def __exit__(self, kind, *rest):
        if kind:
            print(*(path.read_text() for path in FOLDER.glob("bond-*.log")), sep="\n")
        return super().__exit__(kind, *rest)

    def lay_network(self):
        self.callback(run, "relay", "for name in r0 r1 r2 bond0; do ip link del $name; done")
        self.callback(run, "world", "ip link del switch")
        for n in range(3):
            self.lay_cable(n)
        for where, master, end, own in ("relay", "bond0", "r", RELAY), ("world", "switch", "w", WORLD):
            top = f"{master}.7" if self.vlan else master
            run(where, f"""ip link add {master} type {self.kinds[where]}
                           for n in 0 1; do ip link set {end}$n master {master}; ip link set {end}$n up; done
                           ip link set {end}2 up; ip link set {master} up
                           [ {top} = {master} ] || ip link add {top} up link {master} type vlan id 7
                           ip address add {own[4]}/24 dev {top}; ip address add {own[6]}/64 dev {top} nodad""")
        run("world", "sysctl -qw net.ipv4.conf.switch.rp_filter=1")  # or it would accept a frame that lacks its VLAN tag
        self.taps = {n: self.enter_context(self.tap(f"w{n}")) for n in range(3)}
        for address in RELAY.values():
            lab.wait_for(lambda: lab.run_in("world", "ping", "-c1", "-W1", address).returncode == 0, 60, "the bond")

    @staticmethod
    def lay_cable(n):
        run("relay", f"ip link add r{n} type veth peer name w{n} netns {lab.LAB_NAME}-world")
        # XDP sees no offloaded VLAN tag, and a veth takes the frames of XDP_TX only with GRO.
        run("world", f"ethtool -K w{n} txvlan off gro on")

    @staticmethod
    def tap(name):
        with lab.namespace("world"):
            sock = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, 0)
            sock.bind((name, ETH_P_ALL))
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 21)
        sock.setblocking(False)
        return sock

    def start(self):
        CONFIG.write_text(f"[node]\nname = bond\nrun = {FOLDER}/bond\n[dataplane]\nport = af_xdp:r0\nport = af_xdp:r1\n"
                          f"workers = {self.workers}\nchannel-cache = {self.cache}\nidle = sleep\nhugepages = no\nmemory = 320\n"
                          "routes = 4096\nmappings = 4096\n[registration]\nleases = 4096\nhandles = 4096\n"
                          f"[address]\nlisten = {RELAY[4]}\nlisten = {RELAY[6]}\n[turn]\nauth = open\n")
        daemons = []
        for name in "dataplane", "controlplane":
            with open(FOLDER / f"bond-{name}.log", "w") as log, lab.namespace("relay"):
                daemons.append(subprocess.Popen([f"{lab.LAB_BIN}/relay-{name}", "-c", CONFIG], stdout=log, stderr=log))
            self.callback(daemons[-1].wait)
            self.callback(daemons[-1].terminate)

        def serves():
            assert all(daemon.poll() is None for daemon in daemons), "a daemon has ended"
            told = lab.relayctl("-j", "status").stdout
            return told and json.loads(told)["state"] == "serving"
        lab.wait_for(serves, 240, "the relay to serve")

    def call(self, family, n):
        client = Client(self.enter_context(lab.udp("world", WORLD[family], 20000 + n)), (RELAY[family], 3478))
        peer = self.enter_context(lab.udp("world", WORLD[family], 30000 + n))
        expect("Allocate", client.allocate((REQUESTED_ADDRESS_FAMILY, u8x4(1 if family == 4 else 2))).code, 0)
        expect("ChannelBind", client.bind(CHANNEL, lab.endpoint(peer)).code, 0)
        return client, peer

    def sent(self):
        """Yields the member and the frame for all that has come from the relay since the last call."""
        for member, tap in self.taps.items():
            while True:
                try:
                    frame, origin = tap.recvfrom(2048)
                except BlockingIOError:
                    break
                except OSError:  # reported once after the interface was down
                    continue
                if origin[2] != socket.PACKET_OUTGOING:
                    yield member, frame

    def exchange(self):
        """Sends a packet each way in each call. Returns each flow's member, or None if a packet is lost."""
        mark = os.urandom(8)
        for client, peer in self.calls:
            client.send_channel(CHANNEL, MEDIA + mark)
            peer.sendto(MEDIA + mark, client.relayed[0])
        deadline = time.monotonic() + 3
        for sock in (sock for client, peer in self.calls for sock in (client.sock, peer)):
            while not (data := lab.receive(sock, max(deadline - time.monotonic(), 0.01))[0]) or not data.endswith(mark):
                if data is None:
                    return None
        flows = [(struct.unpack_from("!H", frame, 36 if frame[12] == 8 else 56)[0], member)
                 for member, frame in self.sent() if frame.endswith(mark)]
        expect("frames on the wires", len(flows), 2 * CALLS)
        return dict(flows)

    def settles_on(self, *members):
        """Waits until all calls work by just these members. Returns each flow's member, which must not change."""
        seen = []

        def settled():
            seen[:] = [self.exchange(), self.exchange()]
            return seen[0] and seen[0] == seen[1] and set(seen[0].values()) == set(members)
        lab.wait_for(settled, 20, lambda: f"flows on {members}, not {seen}")
        for _ in range(3):
            expect("the members of the flows", self.exchange(), seen[0])
        return seen[0]

    def bypasses_kernel(self):
        before = counter("host_datagrams"), counter("host_to_kernel")
        return self.exchange() and before == (counter("host_datagrams"), counter("host_to_kernel"))

    def runs_on(self, *members):
        flows = self.settles_on(*members)
        lab.wait_for(self.bypasses_kernel, 10, "all packets to bypass the kernel")
        return flows

    def answers_to_binding_on(self, member):
        """Puts a Binding request on one wire, as a flooding switch would. Returns the members that answer."""
        transaction = os.urandom(12)
        ip = struct.pack("!BxHIBB2x4s4s", 0x45, 48, 0, 64, 17, socket.inet_aton(WORLD[4]), socket.inet_aton(RELAY[4]))
        ip = ip[:10] + struct.pack("!H", -sum(struct.unpack("!10H", ip)) % 0xFFFF) + ip[12:]
        macs = run("relay", "cat /sys/class/net/bond0/address") + run("world", "cat /sys/class/net/switch/address")
        self.taps[member].send(bytes.fromhex(macs.replace(":", "") + "0800") + ip +
                               struct.pack("!6HI", 4000, 3478, 28, 0, 1, 0, 0x2112A442) + transaction)
        time.sleep(2)
        return [member for member, frame in self.sent() if transaction in frame]


def step(title):
    print("        " + title, flush=True)


@check("LACP with a VLAN on the bond")
def _():
    with Relay(LACP, LACP, vlan=True) as relay:
        step("both members carry calls")
        both = relay.runs_on(0, 1)
        assert not warns("bond"), lab.status()["warnings"]
        expect("Binding", relay.calls[0][0].binding().code, 0)
        assert "rx-vlan-offload: off" in run("relay", "ethtool -k r0")
        proposal = run("relay", f"{lab.LAB_BIN}/relayctl setup bond0.7 </dev/null").splitlines()
        expect("the ports of setup", [line[7:] for line in proposal if line.startswith("port = ")], ["af_xdp:r0", "af_xdp:r1"])
        for member in 0, 1:
            step(f"r{member} is pulled, and returns with its flows")
            run("world", f"ip link set w{member} down")
            relay.runs_on(1 - member)
            run("world", f"ip link set w{member} up")
            expect("the members of the flows", relay.runs_on(0, 1), both)

        step("the partner of r0 goes silent, and its link stays up")
        run("world", "tc qdisc add dev w0 clsact; tc filter add dev w0 egress protocol 0x8809 bpf da bytecode '1,6 0 0 2'")
        relay.runs_on(1)
        assert "LOWER_UP" in run("relay", "ip link show r0")
        lab.wait_for(lambda: warns("r0 has a link, but LACP"), 20, "a warning")
        run("world", "tc qdisc del dev w0 clsact")
        relay.runs_on(0, 1)

        step("r1 leaves the bond, and joins it again")
        run("relay", "ip link set r1 nomaster; ip link set r1 up")
        relay.runs_on(0)
        run("relay", "ip link set r1 down; ip link set r1 master bond0")
        relay.runs_on(0, 1)

        step("r1 is deleted and made again, as when its driver is reloaded")
        del relay.taps[1]
        run("relay", "ip link del r1")
        relay.runs_on(0)
        relay.lay_cable(1)
        run("relay", "ip link set r1 master bond0")
        run("world", "ip link set w1 master switch")
        relay.taps[1] = relay.enter_context(relay.tap("w1"))
        expect("the members of the flows", relay.runs_on(0, 1), both)

        step("r2 joins, and is no port")
        run("relay", "ip link set r2 down; ip link set r2 master bond0")
        run("world", "ip link set w2 down; ip link set w2 master switch")
        lab.wait_for(lambda: relay.exchange() and counter("host_datagrams") and not relay.bypasses_kernel(), 20, "packets by r2")
        relay.settles_on(0, 1)
        lab.wait_for(lambda: warns('add "port = af_xdp:r2"'), 20, "a warning")
        step("only r2 is left")
        run("world", "ip link set w0 down; ip link set w1 down")
        relay.settles_on(2)
        expect("allocations", lab.status()["allocations"], CALLS)


@check("LACP with the channel cache")
def _():
    def is_cached():
        before = counter("steer_cached")
        return relay.exchange() and counter("steer_cached") == before + 2 * CALLS

    with Relay(LACP, LACP, cache="yes") as relay:
        lab.wait_for(is_cached, 20, "the XDP programs to relay all packets")
        relay.runs_on(0, 1)
        run("world", "ip link set w0 down")
        relay.runs_on(1)
        lab.wait_for(is_cached, 20, "the XDP program of r1 to relay all packets")
        run("world", "ip link set w0 up")
        relay.runs_on(0, 1)


@check("active-backup")
def _():
    with Relay("bond mode active-backup miimon 100", "bridge") as relay:
        for active in 1, 0:
            run("relay", f"ip link set bond0 type bond active_slave r{active}")
            relay.runs_on(active)
            expect("answers to the active member's request", relay.answers_to_binding_on(active), [active])
            expect("answers to the backup's request", relay.answers_to_binding_on(1 - active), [])
        run("relay", "ip link set bond0 type bond all_slaves_active 1")
        expect("answers with all_slaves_active", relay.answers_to_binding_on(1), [0])
        run("world", "ip link set w0 down")
        relay.runs_on(1)


@check("balance-xor with two workers")
def _():
    xor = "bond mode balance-xor miimon 100 xmit_hash_policy layer3+4"
    with Relay(xor, xor, workers=2) as relay:
        relay.runs_on(0, 1)
        run("world", "ip link set w1 down")
        relay.runs_on(0)


lab.run_checks()
