# SPDX-License-Identifier: BSD-3-Clause
"""Further versions of the appliance, made of the parts of the one on a disk. A build of its own would take minutes for each.

They have the same files in their roots. What differs is the root's hash, because its salt does, and the kernel's command line."""
import pathlib
import re
import subprocess

from tests.image.machine import partition, run

PARTS = pathlib.Path(__file__).resolve().parents[2] / "scripts/packaging/image.d"
BLOCK = 4096
SECTIONS = "cmdline", "osrel", "linux", "initrd"


class Versions:
    """Takes the version on the machine's disk apart, and lets it accept updates that are signed with a new key."""

    def __init__(self, machine):
        self.folder, self.disk = machine.folder, machine.disk
        self.signer = self.folder / "image-key"
        if not self.signer.exists():
            run("openssl", "genpkey", "-algorithm", "ed25519", "-out", self.signer)
        key = subprocess.run([PARTS / "public-key", self.signer], capture_output=True, text=True, check=True).stdout.strip()
        esp = f"{self.disk}@@{partition(self.disk, 'esp')}"
        name, kernel = "::EFI/Linux/blindrelay_1.efi", self.folder / "kernel"
        run("mcopy", "-n", "-i", esp, name, kernel)
        for part in SECTIONS:
            run("objcopy", "-O", "binary", f"--only-section=.{part}", kernel, self.folder / part)
        run("objcopy", *(f"--remove-section=.{part}" for part in SECTIONS), kernel, self.folder / "stub")
        self.name = re.search("^VERSION_ID=(.*)", (self.folder / "osrel").read_text(), re.M)[1]
        self.line = re.sub(r"relay\.key=\S+ ", "", (self.folder / "cmdline").read_text().strip("\0\n")) + f" relay.key={key}"
        self.root = self.folder / "root"
        self.blocks = int(re.search(r"relay\.blocks=(\d+)", self.line)[1])
        run("dd", f"if={self.disk}", f"of={self.root}", "bs=1M", "iflag=skip_bytes,count_bytes",
            f"skip={partition(self.disk, 'root-a')}", f"count={self.blocks * BLOCK}", "status=none")
        self.make_kernel(self.name, self.line, kernel)
        run("mcopy", "-o", "-i", esp, kernel, name)

    def make_kernel(self, name, line, out):
        (self.folder / "line").write_text(line + "\n")
        run(PARTS / "kernel", name, *(self.folder / part for part in ("stub", "line", "linux", "initrd")), out)

    def make_update(self, out, name, *words):
        """An update to this version, which has further words on its command line; how long its root is."""
        root, kernel, salt = self.folder / "other-root", self.folder / "other-kernel", name.encode().hex().zfill(64)
        run("cp", self.root, root)
        said = subprocess.run(
            ["veritysetup", "format", root, root, f"--hash-offset={self.blocks * BLOCK}", "--no-superblock",
             f"--data-blocks={self.blocks}", f"--salt={salt}"], capture_output=True, text=True, check=True).stdout
        line = re.sub(r"relay\.salt=\S+", f"relay.salt={salt}", self.line)
        line = re.sub(r"relay\.root=\S+", "relay.root=" + re.search(r"^Root hash:\s*(\S+)", said, re.M)[1], line)
        self.make_kernel(name, " ".join((line, *words)), kernel)
        with open(out, "wb") as file:
            subprocess.run([PARTS / "update", name, root, kernel, self.signer], stdout=file, check=True)
        return root.stat().st_size
