# SPDX-License-Identifier: BSD-3-Clause
"""Updates of the appliance, from a disk that has them: a good one, whose writing a power cut ends at first, and bad ones."""
import os
import subprocess
import threading

from tests.image.clients import check_node, files_of_node, leave_letter, takes_ssh
from tests.image.machine import Skipped, partition, run, wait_for
from tests.image.network import connect
from tests.image.versions import BLOCK, Versions


def install(machine, file):
    """What `relayctl image install` says. If it takes the file, the restart may end the login before the command."""
    try:
        return machine.ssh(f"{{ mountpoint -q /mnt || mount /dev/vdb /mnt; }} && relayctl image install /mnt/{file} 2>&1")
    except subprocess.CalledProcessError as error:
        return error.stdout


def update(machine, file, version):
    """Installs it, and waits until the machine has started again and serves, with this version or the one before."""
    before = len(machine.said())
    said = install(machine, file)
    assert f"{version} starts next" in said, said
    machine.wait_for_text("BdsDxe: starting", before)  # the firmware says so
    machine.wait_until_serving()


def versions_of(machine):
    return dict(line.split(maxsplit=1) for line in machine.ssh("relayctl image").splitlines()[1:])


def disk_with(files):
    """Returns QEMU's arguments for a disk with the files of this folder."""
    run("mksquashfs", files, f"{files}.disk", "-quiet", "-no-progress", "-noD", "-noF")
    return "-drive", f"if=virtio,format=raw,readonly=on,file={files}.disk"


def end_while_writing(machine, file, length):
    """Cuts the power when the first block of the other root is on the disk, and the last one is not."""
    begin = partition(machine.disk, "root-b")

    def has(offset):
        with open(machine.disk, "rb") as disk:
            disk.seek(begin + offset)
            return any(disk.read(BLOCK))

    assert not has(0)
    writer = threading.Thread(target=install, args=(machine, file))
    writer.start()
    wait_for(lambda: has(0), "the first block of the update", pause=0.001)
    machine.end()
    writer.join()
    assert not has(length - BLOCK), "the update was written before the power cut"


def test_updates_and_returns(machine):
    versions, files = Versions(machine), machine.folder / "updates"
    files.mkdir()
    length = versions.make_update(files / "good", "7.2", "relay.oldest=7.2")
    versions.make_update(files / "older", "7.1")
    versions.make_update(files / "silent", "7.3", "systemd.mask=relay-dataplane.service", "relay.patience=10")
    altered = bytearray((files / "good").read_bytes())
    altered[len(altered) // 2] ^= 1
    (files / "altered").write_bytes(altered)
    disk = disk_with(files)

    machine.start(*disk)
    machine.wait_until_serving()
    end_while_writing(machine, "good", length)
    machine.start(*disk)
    machine.wait_until_serving()
    assert versions_of(machine) == {versions.name: "runs"}

    assert "altered; nothing was written" in install(machine, "altered")
    update(machine, "good", "7.2")
    wait_for(lambda: versions_of(machine) == {"7.2": "runs", versions.name: "previous"}, "the end of the trial", pause=2)
    assert "7.1 is no longer allowed" in install(machine, "older")

    update(machine, "silent", "7.3")
    assert versions_of(machine) == {"7.2": "runs", "7.3": "failed"}


def test_an_earlier_release_updates_with_its_state(machine):
    if "OLD" not in os.environ:
        raise Skipped("run `make image` in a checkout of that release, and name its blindrelay.img with OLD=FILE")
    files = machine.folder / "updates"
    files.mkdir()
    Versions(machine).make_update(files / "new", "7.2")
    run("cp", "--sparse=always", os.environ["OLD"], machine.disk)
    old = Versions(machine)
    node = files_of_node(machine.folder)
    machine.fill_stick(node)
    connect(machine, "virtio-net-pci")

    machine.start(*disk_with(files))
    machine.wait_for_text("key(s)")
    wait_for(lambda: takes_ssh(machine.ssh_host), "ssh", pause=3)
    machine.wait_until_serving()
    leave_letter(machine.folder)
    settings = "cat /etc/blindrelay/blindrelay.conf /state/ssh/*.pub"
    before = machine.ssh(settings)

    update(machine, "new", "7.2")
    wait_for(lambda: versions_of(machine) == {"7.2": "runs", old.name: "previous"}, "the end of the trial", pause=2)
    assert machine.ssh(settings) == before
    check_node(machine.folder)
