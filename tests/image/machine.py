# SPDX-License-Identifier: BSD-3-Clause
"""The appliance's image in an emulated machine. Without KVM a start takes some minutes.

The host reaches the relay by UDP through the machine's virtio card."""
import contextlib
import functools
import os
import pathlib
import re
import shutil
import socket
import struct
import subprocess
import threading
import time

FIRMWARE = pathlib.Path("/usr/share/OVMF")
PATIENCE = 1200  # seconds, for a machine without KVM beside other work
FIRMWARE_PATIENCE = 180  # seconds from a start to the firmware's first words, which take 6 s on a quiet machine
PROCESSOR = "qemu64,+ssse3,+sse4.1,+sse4.2,+popcnt,+aes,+pclmulqdq,+rdrand"  # a plain one, because QEMU emulates AVX slowly
INTERFACE = "enp0s3"
CONFIGURATION = f"""[node]\r
name = appliance\r
[dataplane]\r
port = af_packet:{INTERFACE}\r
memory = 128\r
[address]\r
listen = 10.0.2.15\r
[turn]\r
auth = open\r
"""


def run(*command):
    subprocess.run([str(word) for word in command], check=True, stdout=subprocess.DEVNULL)


def free_port(kind=socket.SOCK_DGRAM):
    with socket.socket(socket.AF_INET, kind) as one:
        one.bind(("127.0.0.1", 0))
        return one.getsockname()[1]


def wait_for(condition, what, patience=PATIENCE, pause=0.2):
    begun = time.monotonic()
    while not condition():
        assert time.monotonic() - begun < patience, f"waited {patience} s for {what}"
        time.sleep(pause)


def answers(address, port=3478):
    """Whether the relay tells us our address (RFC 8489) within a second."""
    with socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, socket.SOCK_DGRAM) as one:
        one.settimeout(1)
        request = struct.pack(">HHI", 1, 0, 0x2112A442) + os.urandom(12)
        try:
            one.sendto(request, (address, port))
            answer = one.recv(2000)
        except OSError:
            return False
        return answer[:2] == b"\x01\x01" and answer[8:20] == request[8:20]


def partition(disk, name):
    """At which byte of the disk it begins."""
    table = subprocess.run(["sfdisk", "--dump", str(disk)], capture_output=True, text=True, check=True).stdout
    return int(re.search(rf'start=\s*(\d+),.*name="{name}"', table)[1]) * 512


class Skipped(Exception):
    """The test lacks something that it cannot make. The text says what."""


class Machine:
    """A disk with the image in `folder`, and a stick with `files`. `start` after `end` goes on with the same disk, as after a
    power cut."""

    def __init__(self, folder, image, files=None):
        self.folder, self.disk, self.port = folder, folder / "disk", free_port()
        self.image = image
        self.relay = "127.0.0.1", self.port
        self.console, self.process, self.terminal = folder / "console", None, None
        self.switched_on, self.begun, self.heard = None, 0, (-1, 0.0)
        self.key, self.ssh_port = folder / "key", free_port(socket.SOCK_STREAM)
        run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", self.key)
        run("cp", "--sparse=always", image, self.disk)
        shutil.copy(FIRMWARE / "OVMF_VARS_4M.fd", folder / "variables")
        # A test may choose other hardware before a start.
        self.firmware, self.ssh_host, self.serial = "OVMF_CODE_4M.fd", "127.0.0.1", 0
        self.tpm, self.swtpm = None, None  # the TPM's name; another name is another TPM
        self.cpus = 1  # QEMU emulates one CPU much faster than each of two
        self.storage = "-drive", f"if=virtio,format=raw,file={self.disk}"
        self.network = ("-netdev", f"user,id=net,hostfwd=udp:127.0.0.1:{self.port}-10.0.2.15:3478"
                                   f",hostfwd=tcp:127.0.0.1:{self.ssh_port}-10.0.2.15:22", "-device", "virtio-net-pci,netdev=net")
        self.at_end = contextlib.ExitStack()  # `run` closes it after the test
        self.stick = folder / "stick"
        self.fill_stick({"blindrelay.conf": CONFIGURATION} if files is None else files)

    def fill_stick(self, files, label="BLINDRELAY"):
        """A new stick with these files and the test's own ssh key."""
        self.stick.write_bytes(bytes(4 << 20))
        run("mkfs.vfat", "-n", label, self.stick)
        for name, text in {"authorized_keys": self.key.with_suffix(".pub").read_text(), **files}.items():
            (self.folder / "file").write_text(text, newline="")
            run("mcopy", "-i", self.stick, self.folder / "file", f"::{name}")

    def ssh(self, command, patience=PATIENCE):
        """What the command prints in the machine."""
        return subprocess.run(
            ["ssh", "-q", "-i", self.key, "-p", str(self.ssh_port), "-o", "StrictHostKeyChecking=no",
             "-o", "UserKnownHostsFile=/dev/null", "-o", "ConnectTimeout=60", f"root@{self.ssh_host}", command],
            check=True, capture_output=True, text=True, timeout=patience, stdin=subprocess.DEVNULL).stdout

    def logs_in(self):
        try:
            self.ssh("true")
        except subprocess.CalledProcessError:
            return False
        return True

    def start(self, *more, first=(), uefi=True):
        """Switches it on; `more` are further arguments of QEMU, and `first` those that have to stand before other devices.
        Without `uefi` its firmware is a BIOS."""
        self.switched_on = functools.partial(self.start, *more, first=first, uefi=uefi)
        self.begun, self.heard = len(self.said()), (-1, 0.0)
        firmware = ("-drive", f"if=pflash,format=raw,readonly=on,file={FIRMWARE}/{self.firmware}",
                    "-drive", f"if=pflash,format=raw,file={self.folder}/variables") if uefi else ()
        # Inside a virtual machine, KVM may be there and fail at the firmware. An IOMMU needs the split interrupt controller.
        cpu = ["-accel", "kvm,kernel-irqchip=split", "-cpu", "host"] if os.environ.get("KVM") == "1" else ["-cpu", PROCESSOR]
        self.process = subprocess.Popen(
            ["qemu-system-x86_64", "-M", "q35", *cpu, "-smp", str(self.cpus), "-m", "1500M", "-display", "none",
             "-chardev", f"socket,id=console,path={self.folder}/terminal,server=on,logfile={self.console},logappend=on",
             *("-serial", "null") * self.serial, "-serial", "chardev:console",
             "-monitor", f"unix:{self.folder}/buttons,server=on,wait=off", *first, *firmware,
             "-drive", f"if=none,id=stick,format=raw,file={self.stick}", "-device", "qemu-xhci",
             "-device", "usb-storage,drive=stick", *self.network, *self.storage, *self.start_tpm(), *more],
            stdin=subprocess.DEVNULL)
        # The machine waits for its terminal. What it says there is in the log as well, so it is only taken off the line.
        wait_for(self.connects, "the machine's terminal")
        threading.Thread(target=self.drain, args=[self.terminal], daemon=True).start()

    def start_tpm(self):
        """Returns QEMU's arguments for the TPM, if the machine has one."""
        if not self.tpm:
            return ()
        memory, plug = self.folder / f"tpm-{self.tpm}", self.folder / "tpm"
        if not memory.exists():
            memory.mkdir()
            # With all four banks, the emulated firmware would hash the kernel file four times.
            run("swtpm_setup", "--tpm2", "--tpmstate", memory, "--pcr-banks", "sha256")
        plug.unlink(missing_ok=True)
        self.swtpm = subprocess.Popen(["swtpm", "socket", "--tpm2", "--tpmstate", f"dir={memory}",
                                       "--ctrl", f"type=unixio,path={plug}"], stdin=subprocess.DEVNULL)
        wait_for(lambda: subprocess.check_output(["ss", "-Hlx", "src", plug]), "swtpm")
        return "-chardev", f"socket,id=tpm,path={plug}", "-tpmdev", "emulator,id=tpm,chardev=tpm", "-device", "tpm-tis,tpmdev=tpm"

    @staticmethod
    def drain(terminal):
        with contextlib.suppress(OSError):
            while terminal.recv(65536):
                pass

    def connects(self):
        self.terminal = socket.socket(socket.AF_UNIX)
        return self.terminal.connect_ex(str(self.folder / "terminal")) == 0

    def end(self):
        """As a power cut does."""
        if self.process:
            self.process.kill()
            self.process.wait()
            self.terminal.close()
            self.process = None
        if self.swtpm:
            self.swtpm.kill()
            self.swtpm.wait()
            self.swtpm = None

    def press_power_button(self):
        """Waits until the system has switched the machine off."""
        with self.commanded("system_powerdown"):
            assert self.process.wait(PATIENCE) == 0
        self.end()

    @contextlib.contextmanager
    def commanded(self, command):
        """Gives QEMU's monitor a command. The caller waits for its effect within the block."""
        with socket.socket(socket.AF_UNIX) as monitor:
            monitor.connect(f"{self.folder}/buttons")
            monitor.sendall(f"{command}\n".encode())
            yield

    def wake(self):
        """Switches it off and on if it has begun or restarted and stays silent. OVMF waits for ever for a processor that has
        missed its start signal, which happens on busy hosts (edk2, pull request 13164)."""
        said = self.said()
        if len(said) != self.heard[0]:
            self.heard = len(said), time.monotonic()
        begins = len(said) == self.begun or said.rstrip().endswith("reboot: Restarting system")
        if begins and self.serial == 0 and time.monotonic() - self.heard[1] > FIRMWARE_PATIENCE:
            print(f"      silent for {FIRMWARE_PATIENCE} s from its start on: switched off and on", flush=True)
            self.end()
            self.switched_on()

    def said(self):
        return self.console.read_text(errors="replace") if self.console.exists() else ""

    def type(self, line):
        """Types a line at the console."""
        self.terminal.sendall(line.encode() + b"\r")

    def answers(self):
        """Whether the relay answers a Binding request."""
        assert self.process.poll() is None, "the machine has ended"
        self.wake()
        return answers(*self.relay)

    def wait_until_serving(self):
        wait_for(self.answers, "an answer of the relay")

    def wait_for_text(self, text, behind=0):
        """Waits until the console has said it, after so many characters."""
        def has_said():
            assert self.process.poll() is None, "the machine has ended"
            self.wake()
            return text in self.said()[behind:]
        wait_for(has_said, f"“{text}” at the console")
