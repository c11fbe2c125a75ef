# SPDX-License-Identifier: BSD-3-Clause
"""VPP as a NAT behind two memif ports (two_ports.py): NAT44-ED, or the newer NAT of its stateful dataplane, SFDP.

The configuration favours VPP. It has one polling worker, so no packet changes thread. Port 0 is inside and port 1
outside, so a packet takes one look-up. The heap and the counters are on hugepages, the tables are made for the number of
flows, and only the plugins that it needs are loaded.
"""
import os
import pathlib
import re

import rig
from harness import two_ports

PROGRAM = os.environ.get("VPP", "")
OUTSIDE = "13.0.0.1"
INTERFACES = "memif1/0", "memif2/0"
BUFFER_MEMORY = 128  # MiB
SESSION_SECONDS = 600  # longer than a benchmark


def version() -> str:
    """Returns such as "VPP 26.06"."""
    found = re.search(r"v(\d+\.\d+)", rig.command(PROGRAM, "--version"))
    return f"VPP {found[1]}" if found else rig.fail(f"{PROGRAM} does not print a version of VPP; correct VPP=PATH")


def plugin_folder() -> pathlib.Path:
    prefix = pathlib.Path(PROGRAM).resolve().parents[1]
    for pattern in "lib*/vpp_plugins", "lib/*/vpp_plugins":
        for folder in prefix.glob(pattern):
            return folder
    rig.fail(f"{prefix}/lib has no folder vpp_plugins; VPP=PATH must name bin/vpp of a build or an installation")


class Nat(rig.Device):
    ports = len(two_ports.PORTS)
    worker_name = "vpp_wk"
    plugins: tuple[str, ...] = ()

    def __init__(self, sessions: int) -> None:
        """sessions: a power of two."""
        self.sessions = sessions
        self.heap, self.counters = 512 + sessions // 1024, 64 + sessions // 4096  # MiB
        super().__init__(rig.Rig(self.heap + self.counters + BUFFER_MEMORY))

    def nat_commands(self) -> list[str]:
        raise NotImplementedError

    def sections(self) -> list[str]:
        path = self.rig.path
        return [f"unix {{ nodaemon nosyslog runtime-dir {path('')} cli-listen {path('cli.sock')} exec {path('commands')} }}",
                f"api-segment {{ prefix {self.rig.namespace} }}",
                f"statseg {{ socket-name {path('stats.sock')} size {self.counters}M page-size 2M }}",
                "cpu { main-core 0 corelist-workers 1 }",
                f"memory {{ main-heap-size {self.heap}M main-heap-page-size 2M }}",
                f"plugins {{ path {plugin_folder()} plugin default {{ disable }}",
                *(f"plugin {name}_plugin.so {{ enable }}" for name in ("memif", *self.plugins)), "}"]

    def port_commands(self, port: int) -> list[str]:
        name, network = INTERFACES[port], two_ports.NETWORKS4[port]
        return [f"create memif socket id {port + 1} filename {self.sockets()[port]}",
                f"create interface memif id 0 socket-id {port + 1} hw-addr {self.mac} master",
                f"set interface ip address {name} {network}1/24", f"set interface state {name} up",
                f"set ip neighbor {name} {network}2 {rig.GENERATOR_MAC} static",
                f"ip route add {two_ports.FLOW_ROUTES[port]} via {network}2 {name}"]

    def start(self) -> None:
        commands = [line for port in two_ports.PORTS for line in self.port_commands(port)] + self.nat_commands()
        for name, lines in ("commands", commands), ("vpp.conf", self.sections()):
            pathlib.Path(self.rig.path(name)).write_text("\n".join(lines) + "\n", encoding="utf-8")
        # `ip netns exec` has made a mount namespace. With a /dev/shm of its own, VPP leaves no file behind.
        process = self.spawn("vpp", "sh", "-c", 'mount -t tmpfs none /dev/shm && exec "$0" -c "$1"', PROGRAM,
                             self.rig.path("vpp.conf"))
        rig.wait_for("VPP", lambda: INTERFACES[1] in self.ctl("show", "ip", "neighbors"), process=process)
        self.prefer_workers(process)

    def ctl(self, *words: str) -> str:
        return rig.command(f"{PROGRAM}ctl", "-s", self.rig.path("cli.sock"), *words, check=False)

    def driven_words(self, *options: str) -> list[str]:
        return two_ports.flow_generator(self, [self.mac for _ in two_ports.PORTS], "nat", *options)


class Nat44Ed(Nat):
    name, plugins = "NAT44-ED", ("nat",)

    def nat_commands(self) -> list[str]:
        return [f"nat44 plugin enable sessions {self.sessions}", f"set nat timeout udp {SESSION_SECONDS}",
                f"nat44 add address {OUTSIDE}", f"set interface nat44 in {INTERFACES[0]} out {INTERFACES[1]}"]


class Sfdp(Nat):
    name, plugins = "SFDP-NAT", ("sfdp_services", "acl")  # it does not start without acl, but no packet passes that

    def sections(self) -> list[str]:
        return [*super().sections(),
                f"sfdp {{ sessions-log2 {self.sessions.bit_length() - 1} eviction-sessions-margin 64 tenants-log2 4 }}"]

    def nat_commands(self) -> list[str]:
        return ["sfdp tenant add 1 context 1", "sfdp tenant add 2 context 2", f"sfdp nat alloc-pool add 1 {OUTSIDE}",
                *(f"set sfdp timeout tenant 1 {state} {SESSION_SECONDS}" for state in ("embryonic", "established")),
                "set sfdp services tenant 1 sfdp-l4-lifecycle sfdp-nat-output forward",
                "set sfdp services tenant 1 sfdp-l4-lifecycle ip4-lookup reverse",
                "set sfdp nat snat tenant 1 outside-tenant 2 table 0 alloc-pool 1",
                f"set sfdp interface-input {INTERFACES[0]} tenant 1",
                f"set sfdp nat external-interface {INTERFACES[1]} tenant 2"]


def sfdp_lack() -> str | None:
    """Returns why this VPP cannot run the SFDP NAT between two plain interfaces, or None."""
    for name in Sfdp.plugins:
        if not (plugin_folder() / f"{name}_plugin.so").exists():
            return f"this VPP lacks the plugin {name}"
    probe = Sfdp(1024)
    with probe.rig, probe:
        services = probe.ctl("show", "sfdp", "services")
    if services.find("ip4-lookup") < services.find("sfdp-nat-early-rewrite"):
        return "this VPP routes a reply before it translates it; make its service ip4-lookup run after sfdp-nat-early-rewrite"
    return None
