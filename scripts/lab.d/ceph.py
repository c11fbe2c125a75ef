# SPDX-License-Identifier: BSD-3-Clause
"""A small Ceph cluster from Debian's packages, for labs, tests and benchmarks: one monitor and some OSDs in one folder.

As a program, `ceph.py ADDRESS OSDS FILE` runs a cluster with the pool "site" until SIGTERM, and links FILE to its client's file.
"""
import base64
import os
import pathlib
import shutil
import signal
import struct
import subprocess
import sys
import tempfile
import time
import uuid
from collections.abc import Sequence
from types import TracebackType

NAMESPACE = "blindrelay"  # of the relay's objects
START_S = 180

# One busy machine runs all daemons, so they get few threads. Failures are noticed in seconds.
SETTINGS = """[global]
fsid = {fsid}
mon host = v2:{address}:{port}
ms bind msgr1 = false
run dir = {folder}
admin socket =
log file = {folder}/$name.log
mon cluster log file = /dev/null
crash dir = {folder}
keyring = {folder}/keyring
ms async op threads = 1
mon allow pool size one = true
mon data avail crit = 0
paxos propose interval = 0.05
paxos min wait = 0.01
osd crush chooseleaf type = 0
osd pool default size = {copies}
osd pool default pg autoscale mode = off
osd heartbeat interval = 1
osd heartbeat grace = {grace}
osd mon report interval = 1
mon osd min down reporters = 1
mon osd adjust heartbeat grace = false
mon osd reporter subtree level = osd
osd max markdown count = 1000
[mon]
mon data = {folder}/mon
[mgr]
mgr data = {folder}/mgr
[osd]
osd data = {folder}/osd$id
osd objectstore = {objectstore}
memstore device bytes = 2147483648
bluestore block size = 4294967296
bluestore block create = true
osd op num shards = 1
osd op num threads per shard = 2
osd open classes on start = false
osd crush initial weight = 1
osd class update on start = false
osd max object name len = 256
osd max object namespace len = 64
"""


def secret() -> str:
    """Returns a cephx key: type AES, time of creation, length, bytes."""
    return base64.b64encode(struct.pack("<HIIH", 1, int(time.time()), 0, 16) + os.urandom(16)).decode()


class Ceph:
    """durable: the OSDs use BlueStore and survive kill -9; else they keep their objects in memory.

    hosts: for the monitor and then for each OSD, its address and the command that enters its network namespace.
    """

    def __init__(self, osds: int = 1, durable: bool = False,
                 hosts: Sequence[tuple[str, Sequence[str]]] = ()) -> None:
        pid = os.getpid()  # gives an address of loopback that no other cluster has
        hosts = hosts or [(f"127.{128 | pid >> 16}.{pid >> 8 & 255}.{pid & 255}", ())]
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="brceph"))
        self.folder.chmod(0o755)
        self.osds, self.durable, self.hosts = osds, durable, hosts
        self.conf, self.fsid, self.port = self.folder / "ceph.conf", str(uuid.uuid4()), 3300
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        self.uuids = [str(uuid.uuid4()) for _ in range(osds)]
        self.keys = {name: secret() for name in ("mon.", "client.admin", "client.blindrelay", "mgr.a",
                                                 *(f"osd.{number}" for number in range(osds)))}

    def host(self, name: str) -> tuple[str, Sequence[str]]:
        return self.hosts[(int(name[4:]) + 1) % len(self.hosts) if name.startswith("osd.") else 0]

    def run(self, *command: str, seconds: float = START_S) -> bytes:
        """Runs a program of Ceph beside the monitor, and returns its output."""
        done = subprocess.run([*self.hosts[0][1], command[0], "-c", str(self.conf), *command[1:]], capture_output=True,
                              timeout=seconds, check=False, stdin=subprocess.DEVNULL)
        if done.returncode != 0:
            raise RuntimeError(f"{' '.join(command)} failed: {done.stderr.decode(errors='replace')[-2000:]}")
        return done.stdout

    def rados(self, pool: str, *words: str) -> bytes:
        return self.run("rados", "-p", pool, "-N", NAMESPACE, *words)

    def launch(self, name: str) -> None:
        """Starts mon.a, mgr.a or osd.N."""
        kind, number = name.split(".")
        address, enter = self.host(name)
        with open(self.folder / f"{name}.out", "ab") as log:
            self.processes[name] = subprocess.Popen(
                [*enter, f"ceph-{kind}", "-c", str(self.conf), "-f", "-i", number, "--public-addr",
                 f"v2:{address}:{self.port if kind == 'mon' else 0}"], stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def kill(self, name: str) -> None:
        process = self.processes.pop(name)
        process.kill()
        process.wait()

    def pause(self, name: str, paused: bool = True) -> None:
        self.processes[name].send_signal(signal.SIGSTOP if paused else signal.SIGCONT)

    def write_files(self) -> None:
        self.conf.write_text(SETTINGS.format(
            fsid=self.fsid, address=self.hosts[0][0], port=self.port, folder=self.folder, copies=self.osds,
            grace=4 if self.osds > 1 else 600, objectstore="bluestore" if self.durable else "memstore"))
        caps = {"mon.": {"mon": "allow *"}, "client.admin": {"mon": "allow *", "osd": "allow *", "mgr": "allow *"},
                "client.blindrelay": {"mon": "allow r", "osd": f"allow rw namespace={NAMESPACE}"},
                "mgr.a": {"mon": "allow profile mgr", "osd": "allow *"}}
        of_osd = {"mon": "allow profile osd", "mgr": "allow profile osd", "osd": "allow *"}
        (self.folder / "keyring").write_text("".join(
            f"[{name}]\nkey = {key}\n" + "".join(f'caps {kind} = "{cap}"\n' for kind, cap in caps.get(name, of_osd).items())
            for name, key in self.keys.items()))

    def start(self, *pools: str) -> "Ceph":
        """Returns when each pool takes writes."""
        try:
            self.write_files()
            monmap = str(self.folder / "monmap")
            self.run("monmaptool", "--create", "--addv", "a", f"[v2:{self.hosts[0][0]}:{self.port}]", "--fsid", self.fsid,
                     "--enable-all-features", monmap)
            self.run("ceph-mon", "--mkfs", "-i", "a", "--monmap", monmap, "--keyring", str(self.folder / "keyring"))
            self.launch("mon.a")
            for number, name in enumerate(self.uuids):
                (self.folder / f"osd{number}").mkdir()
                self.run("ceph-osd", "--mkfs", "--no-mon-config", "-i", str(number), "--osd-uuid", name)
                self.run("ceph", "osd", "new", name, str(number))
                self.launch(f"osd.{number}")
            for pool in pools:
                self.add_pool(pool)
        except BaseException:
            print(self.logs())
            self.stop()
            raise
        return self

    def add_pool(self, pool: str) -> None:
        groups = os.environ.get("LAB_SITE_GROUPS", "8" if self.osds > 1 else "1")
        self.run("ceph", "osd", "pool", "create", pool, groups, groups)
        self.run("rados", "-p", pool, "ls")  # asks each placement group, so it waits until all are active

    def client_conf(self, timeout: float = 0) -> pathlib.Path:
        """Writes the file for [store] rados. timeout: seconds for an operation; 0: the relay's default."""
        path = self.folder / f"client-{timeout}.conf"
        path.write_text(f"[global]\nmon host = v2:{self.hosts[0][0]}:{self.port}\n"
                        + (f"rados osd op timeout = {timeout}\n" if timeout else "")
                        + f"[client.blindrelay]\nkey = {self.keys['client.blindrelay']}\n")
        path.chmod(0o644)
        return path

    def logs(self) -> str:
        paths = sorted([*self.folder.glob("*.out"), *self.folder.glob("*.log")])
        return "".join(f"---- {path.name}\n{path.read_text(errors='replace')[-1500:]}" for path in paths)

    def stop(self) -> None:
        for name in list(self.processes):
            self.kill(name)
        shutil.rmtree(self.folder, ignore_errors=True)

    def __enter__(self) -> "Ceph":
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None) -> None:
        self.stop()


def main(address: str, osds: str, link: str) -> None:
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
    with Ceph(int(osds), hosts=[(address, ())]).start("site") as ceph:
        os.symlink(ceph.client_conf(), link)
        signal.pause()


if __name__ == "__main__":
    main(*sys.argv[1:])
