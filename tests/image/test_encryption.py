# SPDX-License-Identifier: BSD-3-Clause
"""The appliance encrypts its state. The tests judge that by the raw disk, and by machines with other TPMs."""
import base64
import json
import mmap
import os
import random
import shutil

from test_menu import MENU, Person
from test_update import disk_with, install, update, versions_of
from tests.image.clients import SECRET
from tests.image.machine import CONFIGURATION, partition, wait_for
from tests.image.versions import Versions

DELETED = b"a deleted file, in the last free block of the state"
PROMPT = "Recovery key (not shown): "


def start(machine, *more):
    machine.start(*more)
    machine.wait_until_serving()
    wait_for(machine.logs_in, "ssh", pause=1)


def stick_as_disk(machine):
    """Returns QEMU's arguments for a copy of the stick. A very slow machine finds a USB stick too late."""
    copy = shutil.copy(machine.stick, machine.folder / "first-files")
    return "-drive", f"if=virtio,format=raw,readonly=on,file={copy}"


def refusal(machine, command):
    return machine.ssh(f"! relayctl {command} 2>&1")


def relay_key(machine):
    return base64.b64decode(machine.ssh("base64 /var/lib/blindrelay/node.key"))


def read(machine, offset, size):
    with open(machine.disk, "rb") as disk:
        return os.pread(disk.fileno(), size, offset)


def on_disk(machine, secrets):
    """Returns the names of the secrets that the raw disk holds."""
    with open(machine.disk, "rb") as disk, mmap.mmap(disk.fileno(), 0, prot=mmap.PROT_READ) as raw:
        return {name for name, secret in secrets.items() if raw.find(secret) >= 0}


def wait_until_encrypted(machine):
    wait_for(lambda: "The state is encrypted." in machine.ssh("journalctl -u relay-encrypt"), "the encryption's end", pause=2)


def end_while_encrypting(machine, data, last):
    """Starts it with a slow disk, and cuts the power when the first block is encrypted and the last one is not."""
    def has_ext4_magic():
        assert machine.process.poll() is None, "the machine has ended"
        machine.wake()
        return read(machine, data + 1080, 2) == b"\x53\xef"

    assert read(machine, data + 1080, 2) == b"\x53\xef"
    storage, machine.storage = machine.storage, ("-drive", f"{machine.storage[1]},throttling.bps-write={10 << 20}")
    machine.start()
    wait_for(lambda: not has_ext4_magic(), "the first encrypted block", pause=0.05)
    machine.end()
    machine.storage = storage
    assert read(machine, last, len(DELETED)) == DELETED, "all was encrypted before the power cut"


def test_converts_through_a_power_cut_then_updates_and_falls_back(machine):
    versions, files = Versions(machine), machine.folder / "updates"
    files.mkdir()
    for name in "7.1", "7.2", "7.3":
        versions.make_update(files / name, name)
    versions.make_update(files / "silent", "7.4", "systemd.mask=relay-dataplane.service", "relay.patience=10")
    (files / "letters").write_bytes(random.Random(1).randbytes(48 << 20))
    updates = disk_with(files)
    data = partition(machine.disk, "state")
    last = data + (256 << 20) - 4096
    with open(machine.disk, "r+b") as disk:
        os.pwrite(disk.fileno(), DELETED, last)
    machine.fill_stick({"blindrelay.conf": CONFIGURATION.replace("auth = open", f"auth = rest\nsecret = {SECRET}")})

    # The system runs from root-b, whose end the header takes. An older version is in root-a.
    start(machine, *updates, *stick_as_disk(machine))
    assert "has no TPM 2.0" in refusal(machine, "image encrypt")
    machine.ssh("mount /dev/vdb /mnt && cp /mnt/letters /state/")
    assert "7.2 starts next" in machine.ssh("relayctl image install /mnt/7.2 --no-restart")
    machine.press_power_button()
    machine.tpm = "own"
    machine.fill_stick({}, label="OTHER")
    start(machine, *updates)
    wait_for(lambda: versions_of(machine) == {"7.2": "runs", versions.name: "previous"}, "the end of the trial", pause=2)
    secrets = {"relay key": relay_key(machine), "TURN secret": SECRET.encode(), "deleted file": DELETED,
               "ssh host key": machine.ssh("sed -n 4p /state/ssh/ssh_host_ed25519_key").encode()}
    assert on_disk(machine, secrets) == set(secrets)

    secrets["recovery key"] = machine.ssh("relayctl image encrypt").strip().encode()
    assert "image encrypt: done" in machine.ssh("journalctl -t relayctl")
    assert "already prepared" in refusal(machine, "image encrypt")
    assert "no other version" in refusal(machine, "image previous")
    assert "7.1 is no longer allowed" in install(machine, "7.1")
    machine.ssh("echo after the header > /state/late")
    machine.press_power_button()

    end_while_encrypting(machine, data, last)
    start(machine, *updates)
    wait_until_encrypted(machine)
    assert on_disk(machine, secrets) == set()
    assert "already encrypted" in refusal(machine, "image encrypt")

    update(machine, "7.3", "7.3")
    wait_for(machine.logs_in, "ssh", pause=1)
    wait_for(lambda: versions_of(machine) == {"7.3": "runs", "7.2": "previous"}, "the end of the trial", pause=2)
    update(machine, "silent", "7.4")
    wait_for(machine.logs_in, "ssh", pause=1)
    assert versions_of(machine) == {"7.3": "runs", "7.4": "failed"}
    assert relay_key(machine) == secrets["relay key"]
    assert machine.ssh("mount /dev/vdb /mnt && cmp /mnt/letters /state/letters && cat /state/late") == "after the header\n"
    assert PROMPT not in machine.said()
    machine.end()
    assert on_disk(machine, secrets) == set()


def move_to(machine, tpm):
    """Puts the disk into a machine with this TPM. Returns the person at its console, who is asked for the recovery key."""
    machine.press_power_button()
    machine.tpm = tpm
    person = Person(machine)
    person.read = len(machine.said())
    machine.start()
    person.sees("The state is encrypted, and this machine's TPM does not open it", "Type the recovery key", PROMPT)
    assert not machine.answers()
    return person


def recover(person, key):
    person.answers(key, "Enrol this machine's TPM")
    person.answers("yes", "The TPM is enrolled", MENU)
    person.machine.wait_until_serving()
    wait_for(person.machine.logs_in, "ssh", pause=1)


def test_another_tpm_needs_the_recovery_key(machine):
    machine.tpm = "first"
    start(machine, *stick_as_disk(machine))
    own_key = relay_key(machine)
    first = json.loads(machine.ssh("relayctl -j image encrypt"))["recovery_key"]

    # The mainboard is replaced before the encryption has ended.
    recover(move_to(machine, "second"), first)
    wait_until_encrypted(machine)
    key = machine.ssh("systemd-cryptenroll --unlock-tpm2-device=auto --recovery-key --wipe-slot=recovery "
                      "/run/encrypted-state").strip()

    person = move_to(machine, "third")
    person.answers("hunter2", "That is not a recovery key", PROMPT)
    person.answers(first, "That key does not open this disk", PROMPT)
    recover(person, f" {key.upper().replace('-', ' ')} ")
    assert first not in machine.said() and key[:8] not in machine.said().lower()
    assert sorted(machine.ssh("systemd-cryptenroll /run/encrypted-state").split()[3::2]) == ["recovery", "tpm2"]

    # It starts unattended with the new TPM, also after a power cut, and takes the rest of a larger disk.
    machine.end()
    os.truncate(machine.disk, 3 << 30)
    start(machine)
    assert relay_key(machine) == own_key
    assert int(machine.ssh("systemctl start relay-grow && findmnt -bno SIZE /state")) > 1 << 30
