# SPDX-License-Identifier: BSD-3-Clause
"""The system of the appliance's image in a container. It takes seconds where the emulated machine takes minutes, and shows what
needs neither the machine's kernel nor its disks.

    this side, 10.0.2.2 == veth == host0 of the container, without an address at first
"""
import contextlib
import os
import socket
import subprocess
import threading

from tests.image.machine import PATIENCE, Machine, answers, partition, run, wait_for

# What needs a kernel or a disk of its own. The container's console is the only one.
SYSTEM = ("fstab=no", "systemd.wants=relay-menu@console.service", *(f"systemd.mask={unit}" for unit in (
    "relay-grow.service", "relay-image-keep.service", "relay-menu@tty1.service", "relay-menu@ttyS0.service",
    "console-getty.service")))


class Container(Machine):
    """Starts the system in the image on this machine's disk, which stays as it is."""

    def __init__(self, machine):  # pylint: disable=super-init-not-called
        self.folder, self.key, self.process = machine.folder, machine.key, None
        self.console, self.address = self.folder / "console", "10.0.2.15"
        run("unsquashfs", "-quiet", "-no-progress", "-offset", partition(machine.disk, "root-a"), "-dest", self.folder / "root",
            machine.disk)
        for name, mode in ("", 0o755), ("blindrelay", 0o755), ("network", 0o755), ("ssh", 0o700):
            (self.folder / "state" / name).mkdir(mode)

    def start(self, *more, **credentials):
        """`more` are further options of systemd-nspawn. `credentials` are files, as a virtual machine's firmware has them."""
        self.terminal, inside = os.openpty()
        self.process = subprocess.Popen(
            ["systemd-nspawn", "--quiet", f"--directory={self.folder}/root", "--boot", "--register=no", "--keep-unit",
             "--machine=box", "--resolv-conf=off", "--console=interactive", "--network-veth", "--capability=all",
             "--system-call-filter=bpf perf_event_open", "--bind-ro=/sys/module", f"--bind={self.folder}/state:/state",
             *(f"--load-credential={name}:{file}" for name, file in credentials.items()), *more, *SYSTEM],
            stdin=inside, stdout=inside, stderr=inside, start_new_session=True,
            env={**os.environ, "SYSTEMD_NSPAWN_UNIFIED_HIERARCHY": "1"})  # the image's systemd refuses cgroup v1
        os.close(inside)
        threading.Thread(target=self.keep_log, args=[self.terminal], daemon=True).start()
        wait_for(lambda: "ve-box" in dict(map(reversed, socket.if_nameindex())), "the container's interface")
        run("ip", "link", "set", "ve-box", "up")
        run("ip", "address", "add", "10.0.2.2/24", "dev", "ve-box")

    def start_with(self, files, *more):
        """Starts it with a read-only root, as on its disk, and gives it these texts as credentials."""
        for name, text in files.items():
            (self.folder / name).write_text(text, newline="")
        self.start("--read-only", "--tmpfs=/var", *more, **{name: self.folder / name for name in files})

    def keep_log(self, terminal):
        with contextlib.suppress(OSError), open(self.console, "ab", buffering=0) as log:
            while text := os.read(terminal, 65536):
                log.write(text)

    def ssh(self, command, patience=PATIENCE):
        return subprocess.run(
            ["ssh", "-q", "-i", self.key, "-o", "StrictHostKeyChecking=no", "-o", "UserKnownHostsFile=/dev/null",
             f"root@{self.address}", command],
            check=True, capture_output=True, text=True, timeout=patience, stdin=subprocess.DEVNULL).stdout

    def wake(self):
        """It has no firmware that could stay silent."""

    def answers(self):
        return answers(self.address)

    def type(self, line):
        os.write(self.terminal, line.encode() + b"\r")

    def close(self):
        if self.process:
            self.process.terminate()  # shuts the system down
            try:
                self.process.wait(120)
            except subprocess.TimeoutExpired:
                self.process.kill()
                self.process.wait()
            os.close(self.terminal)
            self.process = None
            wait_for(lambda: "ve-box" not in dict(map(reversed, socket.if_nameindex())), "the end of its interface")
