# SPDX-License-Identifier: BSD-3-Clause
"""The relay on a modelled NIC (tests/nic). The test's process moves to a new network namespace and plays all other hosts.

    clients, peers -- TAP "cable" == modelled NIC -- dataplane -- TAP "relay0" -- the relay's kernel

A second uplink has "cable1", "relay1" and the network of SECOND. A bifurcated NIC has the interface "eth0" from the
start, and the dataplane makes no TAP for it.
"""
import contextlib
import fcntl
import ipaddress
import json
import os
import pathlib
import socket
import struct
import subprocess
import tempfile

import lab

BIN = lab.ROOT / "build/bin"
LISTEN = {4: "11.0.0.1", 6: "2a00:b10c::1"}
SECOND = "11.0.1.1"
HOSTS = {4: ipaddress.ip_network("12.0.0.0/8"), 6: ipaddress.ip_network("2a00:b10c:8::/48")}
TUNSETIFF, IFF_TAP_NO_PI, IFF_MULTI_QUEUE, IP_FREEBIND = 0x400454CA, 0x1002, 0x100, 15


def ip(*commands):
    subprocess.run(["ip", "-batch", "-"], input="\n".join(commands), text=True, check=True)


def new_namespace():
    """Moves this thread to a new network namespace, and returns a file that refers to it."""
    assert lab.LIBC.unshare(lab.CLONE_NEWNET) == 0, "network namespaces need root"
    ip("link set lo up")
    return open("/proc/thread-self/ns/net", "rb")


def enter(namespace):
    assert lab.LIBC.setns(namespace.fileno(), lab.CLONE_NEWNET) == 0


def host(family, draw):
    """Returns a UDP socket whose address and port come from the random generator `draw`."""
    sock = socket.socket(socket.AF_INET if family == 4 else socket.AF_INET6, socket.SOCK_DGRAM)
    sock.setsockopt(socket.SOL_IP, IP_FREEBIND, 1)
    sock.bind((str(HOSTS[family][draw.randrange(1, HOSTS[family].num_addresses - 1)]), draw.randrange(1024, 65536)))
    return sock


class Relay(contextlib.ExitStack):
    """Both daemons, with a pci port for each uplink. `states` are files of tests/nic/bus.h.

    They serve within the `with` block. If `late`, a second bifurcated NIC is missing until `plug_in`.
    """

    def __init__(self, profile, workers, families, memory=0, keep_calls="no", uplinks=1, states=(), mtu=1500, settings=(),
                 kernel_queues=1, late=False):
        super().__init__()
        self.kernel_queues, self.late = kernel_queues, late
        self.memory, self.keep_calls = memory or 256 + 56 * workers, keep_calls
        self.profile, self.workers, self.families = profile, workers, families
        self.folder = pathlib.Path(self.enter_context(tempfile.TemporaryDirectory(prefix="nic.")))
        self.uplinks, self.mtu, self.settings = uplinks, mtu, list(settings)
        self.bifurcated = profile.startswith("mlx5")
        for state in states:
            (self.folder / state).touch()

    def __enter__(self):
        try:
            self.outside = self.enter_context(new_namespace())
            self.cables = self.lay_cables()
            self.own = self.enter_context(new_namespace())
            self.kernels = [self.add_interface(nic) for nic in range(self.uplinks)] if self.bifurcated else []
            self.start()
            stem = "eth" if self.bifurcated else "relay"
            ip(f"address add {LISTEN[4]}/24 dev {stem}0", "route add default via 11.0.0.2",
               f"address add {LISTEN[6]}/64 dev {stem}0 nodad", "route add default via 2a00:b10c::2")
            if self.uplinks == 2 and not self.late:
                ip(f"address add {SECOND}/24 dev {stem}1")
            enter(self.outside)
        except BaseException:
            self.close()
            raise
        return self

    @contextlib.contextmanager
    def inside(self):
        """Moves this thread to the relay's network namespace for a `with` block."""
        enter(self.own)
        try:
            yield
        finally:
            enter(self.outside)

    def open_tap(self, name, queues=1):
        """Returns the last queue. The model reads no other."""
        for _ in range(queues):
            tap = os.open("/dev/net/tun", os.O_RDWR)
            self.callback(os.close, tap)
            fcntl.ioctl(tap, TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TAP_NO_PI | IFF_MULTI_QUEUE * (queues > 1)))
        ip(f"link set {name} mtu {self.mtu}")
        return tap

    def add_interface(self, nic):
        """Plays the kernel's driver of a bifurcated NIC."""
        tap = self.open_tap(f"eth{nic}", self.kernel_queues)
        ip(f"link set eth{nic} address 02:00:00:0{nic}:00:01")
        if self.late and nic == 1:
            (self.folder / "nic1.away").touch()
        else:
            self.plug_in(nic)
            ip(f"link set eth{nic} up")
        return tap

    def plug_in(self, nic):
        """Shows a bifurcated NIC and its interface in /sys."""
        for path in f"devices/0000:ee:00.{nic}/net/eth{nic}", f"drivers/mlx5_core/0000:ee:00.{nic}":
            (self.folder / "sys/bus/pci" / path).mkdir(parents=True)

    def lay_cables(self):
        cables = [self.open_tap(name) for name in ("cable", "cable1")[:self.uplinks]]
        if self.uplinks == 2:
            ip("link set cable1 up", "address add 11.0.1.2/24 dev cable1")
        ip("link set cable up", "address add 11.0.0.2/24 dev cable", "address add 2a00:b10c::2/64 dev cable nodad",
           *(f"route add local {network} dev lo" for network in HOSTS.values()))
        return cables

    def start(self):
        for name in "run", "state":
            (self.folder / name).mkdir()
        self.start_dataplane()
        self.controlplane = self.spawn("controlplane")
        self.wait_until_it_serves()

    def write_config(self):
        config = self.folder / "relay.conf"
        config.touch(0o600)
        config.write_text("\n".join([
            "[node]", f"run = {self.folder}/run", f"state = {self.folder}/state",
            "[dataplane]", *(f"port = pci:0000:ee:00.{nic}" for nic in range(self.uplinks)),
            f"workers = {self.workers}", f"memory = {self.memory}",
            "hugepages = no", "mappings = 32768", f"keep-calls = {self.keep_calls}", "idle = sleep",
            "[address]", *(f"listen = {LISTEN[family]}" for family in self.families),
            *[f"listen = {SECOND}"] * (self.uplinks - 1),
            "[turn]", "auth = open", "quota = 0", *self.settings, ""]))

    def start_dataplane(self):
        self.write_config()
        model = {"LD_PRELOAD": str(lab.ROOT / "build/tests/nic.so"), "NIC_PROFILE": self.profile,
                 "NIC_CABLES": " ".join(map(str, self.cables)), "NIC_KERNELS": " ".join(map(str, self.kernels)),
                 "RUNTIME_DIRECTORY": str(self.folder)}
        self.dataplane = self.spawn("dataplane", env=os.environ | model, pass_fds=self.cables + self.kernels)

    def restart_dataplane(self):
        """Kills the dataplane and starts it again. With keep_calls, the new one joins the TAP."""
        self.dataplane.kill()
        self.dataplane.wait()
        lab.wait_for(lambda: not self.serves(), 15, "the control plane to miss the dataplane")
        with self.inside():
            self.start_dataplane()
        self.wait_until_it_serves()

    def serves(self):
        return (self.ask("status") or {}).get("state") == "serving"

    def wait_until_it_serves(self):
        def serves():
            assert self.dataplane.poll() is None and self.controlplane.poll() is None, f"a daemon has ended: {self.log()}"
            return self.serves()
        lab.wait_for(serves, 60, lambda: f"the relay to serve: {self.log()}")

    def spawn(self, name, **how):
        with open(self.folder / "log", "ab") as log:
            daemon = subprocess.Popen([BIN / f"relay-{name}", "-c", self.folder / "relay.conf"], stderr=log, **how)
        self.callback(daemon.wait)
        self.callback(daemon.kill)
        return daemon

    def log(self):
        return (self.folder / "log").read_text()

    def ask(self, command):
        """Returns the answer of `relayctl -j`, or None."""
        done = subprocess.run([BIN / "relayctl", "-j", "-s", self.folder / "run/control.sock", command],
                              capture_output=True, check=False, timeout=60)
        return json.loads(done.stdout or "null")

    def warnings(self):
        return " ".join(self.ask("status")["warnings"])

    def link(self, name, *options):
        """Returns what `ip -j link` tells of an interface of the relay."""
        with self.inside():
            return json.loads(subprocess.check_output(["ip", "-j", *options, "link", "show", name]))[0]

    def method(self, family):
        return self.ask("ports")[0][f"steering_ipv{family}"]

    def counters(self, name):
        """Returns one figure of `relayctl workers` for each worker."""
        return [worker[name] for worker in self.ask("workers")]
