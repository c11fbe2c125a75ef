# SPDX-License-Identifier: BSD-3-Clause
"""Devices behind two memif ports, for the generators that play a recording (generator/replay.h).

    generator (core 0)  == port 0: 11.0.0.0/24, 2a00:b10c:1::/64 ==  the device (forwarding core 1)
                        == port 1: 11.0.4.0/24, 2a00:b10c:5::/64 ==

On each network the device has host 1, and the generator is the router at host 2. Each device needs a rig of its own.
"""
import contextlib
import os
import pathlib
from collections.abc import Iterator

import rig
from harness import paired

PORTS = range(2)
NETWORKS4, NETWORKS6 = ("11.0.0.", "11.0.4."), ("2a00:b10c:1::", "2a00:b10c:5::")
FLOW_ROUTES = "11.64.0.0/10", "12.0.0.0/8"  # flow_replay's clients and peers
CALL_ROUTES = "11.64.0.0/16", "2a00:b10c:64::/48"  # generator/call_ends.h
SECRET = "queen-of-hearts-and-her-tarts"
LAB = os.path.join(rig.ROOT, "scripts", "lab.d")
BUSY_MOST = 0.9  # a generator that has work for more of its time may have limited the capacity


def generator(program: str, device: rig.Device, macs: list[str], *arguments: str) -> list[str]:
    ports = [word for port in zip(device.sockets(), macs) for word in port]
    return ["taskset", "-c", "0", os.path.join(rig.ROOT, "build", "perf", program), *ports, f"{rig.ADDRESS}:3478", *arguments]


def flow_generator(device: rig.Device, macs: list[str], kind: str, *flows_and_frame: str) -> list[str]:
    return generator("flow_replay", device, macs, rig.USER, rig.PASSWORD, kind, *flows_and_frame)


@contextlib.contextmanager
def driver(device: rig.Device, *options: str) -> Iterator[paired.Driver]:
    """Sets the device up in its rig, as paired.driver() does."""
    with device.rig, paired.driver(device, *options) as made:
        yield made


def capacity(trials: list[rig.Figure]) -> rig.Figure:
    """Returns the mean rate of these trials, and the share of its time in which the generator had work."""
    return {"capacity": sum(trial["back"] for trial in trials) / len(trials), "lost": sum(trial["lost"] for trial in trials),
            "busy": rig.median(trial["busy"] for trial in trials)}


def limits(rounds: list[rig.Figure]) -> list[str]:
    """Returns what limited the capacity in these rounds."""
    return sorted({"generator" if its["busy"] > BUSY_MOST else "device" for its in rounds})


class Relay(rig.Relay):
    """The relay with clients behind port 0 and peers behind port 1."""
    ports = len(PORTS)
    networks: tuple[tuple[str, str], ...] = (NETWORKS4,)

    def add_address(self, address: str, port: int) -> None:
        self.rig.ip("address", "add", *((f"{address}/64", "nodad") if ":" in address else (f"{address}/24",)),
                    "dev", f"relay{port}")

    def connect(self) -> None:
        for port in PORTS:
            self.rig.ip("link", "set", f"relay{port}", "up")
            for network in self.networks:
                self.add_address(f"{network[port]}1", port)
                self.rig.ip("neighbour", "replace", f"{network[port]}2", "lladdr", rig.GENERATOR_MAC, "dev", f"relay{port}",
                            "nud", "permanent")

    def route(self) -> None:
        self.connect()
        for prefix, network in zip(FLOW_ROUTES, NETWORKS4):
            self.rig.ip("route", "add", prefix, "via", f"{network}2")

    def macs(self) -> list[str]:
        return [self.mac_of(f"relay{port}") for port in PORTS]

    def driven_words(self, *options: str) -> list[str]:
        return flow_generator(self, self.macs(), "relay", *options)


def of_carrier(command: str) -> list[str]:
    """Returns the lines that a command prints with the functions of the lab's carrier.sh."""
    return rig.command("bash", "-c", f'LAB_SECRET={SECRET}; . "$0"; {command}', os.path.join(LAB, "carrier.sh")).splitlines()


class Carrier(Relay):
    """The relay as a carrier's server (scripts/lab.d/carrier.sh). Both ports are uplinks with equal-cost routes."""
    networks = NETWORKS4, NETWORKS6
    login = "auth = rest", f"secret = {SECRET}"
    # With the defaults, one worker and one relayed address hold 16,384 allocations each.
    changed = {"dataplane": ["allocations = 65536"], "address": ["relay-ports = 10240-65535"]}

    route_options: tuple[str, ...] = ()

    # A pci port gives all ports the pool that wipes its buffers, also while its NIC is missing. No machine has this one.
    missing_nic = "port = pci:ffff:ff:1f.7,kernel=missing0"

    def __init__(self, bench: rig.Rig, programs: str = rig.BIN, wipes: bool = False) -> None:
        self.programs = programs
        self.addresses = of_carrier("lab_carrier_addresses")[0].split()
        listen = [f"listen = {address}" for address in (f"{NETWORKS6[0]}1", *self.addresses)]
        super().__init__(bench, dataplane=self.changed["dataplane"] + [self.missing_nic] * wipes,
                         address=self.changed["address"] + listen, turn=of_carrier("lab_carrier_tenants"),
                         guard=of_carrier("lab_carrier_rules"))

    def route(self) -> None:
        self.connect()
        for address in self.addresses:
            self.add_address(address, 0)
        for prefix, (first, second) in zip(CALL_ROUTES, self.networks):
            self.rig.ip("route", "add", prefix, *self.route_options,
                        "nexthop", "via", f"{first}2", "nexthop", "via", f"{second}2")

    def start(self) -> None:
        super().start()
        pid_file = pathlib.Path(self.rig.path("controlplane.pid"))
        pid_file.write_text(str(self.processes["controlplane"].pid), encoding="ascii")
        self.spawn("routes", "taskset", "-c", "0", "/usr/bin/python3", os.path.join(LAB, "route_changes.py"),
                   f"{NETWORKS4[0]}2", f"{NETWORKS6[0]}2", str(pid_file))

    def threads_beside(self) -> list[int]:
        """Returns all threads, because each route change passes them. The route changer's child is `ip`."""
        pids = [process.pid for process in self.processes.values()]
        pids += map(int, rig.command("pgrep", "-P", str(self.processes["routes"].pid), check=False).split())
        return [int(thread) for pid in pids for thread in os.listdir(f"/proc/{pid}/task")]

    def driven_words(self, *options: str, program: str = "call_replay") -> list[str]:
        return generator(program, self, self.macs(), f"[{NETWORKS6[0]}1]:3478", SECRET, *of_carrier("echo $LAB_TENANTS"))


class Testpmd(rig.Testpmd):
    """Sends each packet out of the other port, with addresses and ports swapped."""
    ports = len(PORTS)

    def driven_words(self, *options: str) -> list[str]:
        return flow_generator(self, [self.mac for _ in PORTS], "reflector", *options)
