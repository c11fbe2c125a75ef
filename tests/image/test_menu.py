# SPDX-License-Identifier: BSD-3-Clause
"""First start of a small machine with nothing but a console: a person types, also what is wrong."""
import contextlib
import subprocess

from tests.image.container import Container
from tests.image.machine import PATIENCE

MENU = "5  restart the machine"


class Person:
    """Reads what is new at the console, and answers it."""

    def __init__(self, machine):
        self.machine, self.read = machine, 0

    def sees(self, *texts):
        """Waits until the console has said all of it, in this order."""
        for text in texts:
            self.machine.wait_for_text(text, self.read)
            self.read = self.machine.said().index(text, self.read) + len(text)

    def answers(self, line, *texts):
        self.machine.type(line)
        self.sees(*texts)


def test_first_start_by_the_menu(machine):
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", machine.folder / "second"], check=True)
    second = (machine.folder / "second.pub").read_text().strip()
    box = Container(machine)
    with contextlib.closing(box):
        box.start("--cpu-affinity=0", authorized_keys=machine.key.with_suffix(".pub"))
        person = Person(box)
        person.sees("The relay has no configuration yet: choose 3", "one processor core", "root, with 1 key", MENU)
        person.answers("/bin/sh", "There is no /bin/sh in the menu", MENU)

        person.answers("2", "The public key, in one line")
        person.answers("-----BEGIN OPENSSH PRIVATE KEY-----", "That is a private key", "The public key")
        person.answers("ssh-ed25519 AAAA", "That is not a public key", "The public key")
        person.answers(second, "SHA256:", "root, with 2 key", MENU)

        person.answers("1", "Address of ")
        person.answers("10.0.2.300/24", "That is not an", "Address of ")
        person.answers("10.0.2.15", "That is not an", "Address of ")
        person.answers("10.0.2.15/24", "Gateway")
        person.answers("10.0.2.2/24", "That is not an", "Gateway")
        person.answers("10.0.2.2", "DNS server")
        person.answers("10.0.2.53", "NTP server")
        person.answers("", MENU)

        person.answers("3", "Which address do clients on the Internet see?")
        person.answers("the blue one", "That is not an")
        person.answers("", "is written", "Enter: back to the menu")
        person.answers("", "The relay serves clients at:", "10.0.2.15:3478")
        box.wait_until_serving()

        person.answers("4", "Enter: back to the menu")
        person.answers("", MENU)
        assert second in box.ssh("cat /state/ssh/authorized_keys")
        assert "nameserver 10.0.2.53" in box.ssh("cat /etc/resolv.conf")

        # The relay follows an address that is typed later.
        box.address = "10.0.2.16"
        for line, then in ("1", "Address of "), ("10.0.2.16/24", "Gateway"), ("10.0.2.2", "DNS"), ("", "NTP"):
            person.answers(line, then)
        person.answers("", "10.0.2.16:3478")
        box.wait_until_serving()

        state = box.folder / "state"
        own_key = (state / "ssh/ssh_host_ed25519_key").read_text()
        for name in "image/oldest", "store/letters", "lib/key":
            (state / name).write_text("7.2")
        person.answers("9", "Type erase")
        person.answers("yes", "Nothing was changed", MENU)
        person.answers("9", "Type erase")
        box.type("erase")
        box.process.wait(PATIENCE)
        box.close()
        box.start()
        person.sees("no configuration yet", "was reset", "no key yet")
        assert {file.name for file in state.rglob("*") if file.is_file()} == {
            "oldest", "80-ask.network", "ssh_host_ed25519_key", "ssh_host_ed25519_key.pub"}
        assert (state / "ssh/ssh_host_ed25519_key").read_text() != own_key
