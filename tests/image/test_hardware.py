# SPDX-License-Identifier: BSD-3-Clause
"""Kinds of servers. After its second start, each one relays by UDP and TLS and delivers a letter."""
import shutil

from clients import check_node, files_of_node, leave_letter
from machine import FIRMWARE, partition, run
from network import connect
from test_menu import MENU, Person
from versions import PARTS

KERNEL, LOADER = "::EFI/Linux/blindrelay_1.efi", "::EFI/BOOT/BOOTX64.EFI"


def drive(file, device, options=""):
    return "-drive", f"if=none,id={file.name},format=raw,file={file}{options}", "-device", f"{device},drive={file.name}"


def esp(machine):
    return f"{machine.disk}@@{partition(machine.disk, 'esp')}"


def start_again(machine):
    """Shuts it down by the power button, and starts it without its stick's files."""
    machine.press_power_button()
    machine.fill_stick({}, label="OTHER")
    machine.switched_on()
    machine.wait_until_serving()


def switch_secure_boot_on(machine):
    """Gives it a firmware that trusts only the test key of Debian's ovmf. Returns QEMU's further arguments."""
    machine.firmware = "OVMF_CODE_4M.snakeoil.fd"
    shutil.copy(FIRMWARE / "OVMF_VARS_4M.snakeoil.fd", machine.folder / "variables")
    return "-machine", "smm=on", "-global", "driver=cfi.pflash01,property=secure,value=on"


def sign(machine):
    key, file, test_key = machine.folder / "db.key", machine.folder / "program", "/usr/share/ovmf/PkKek-1-snakeoil"
    run("openssl", "pkey", "-in", f"{test_key}.key", "-passin", "pass:snakeoil", "-out", key)  # see ovmf's README.Debian
    for name in KERNEL, LOADER:
        run("mcopy", "-n", "-i", esp(machine), name, file)
        run(PARTS / "sign", key, f"{test_key}.pem", file)
        run("mcopy", "-o", "-i", esp(machine), file, name)


def test_installs_to_4k_nvme_with_secure_boot_and_e1000e(machine):
    internal = machine.folder / "internal"
    run("truncate", "--size=4G", internal)
    nvme = drive(internal, "nvme,serial=inside,logical_block_size=4096,physical_block_size=4096")
    machine.storage = *nvme, *drive(machine.disk, "usb-storage", ",readonly=on")  # as a BMC's virtual medium
    machine.serial = 1
    sign(machine)
    connect(machine, "e1000e")
    machine.fill_stick(files_of_node(machine.folder))
    machine.start(*switch_secure_boot_on(machine))
    person = Person(machine)
    person.sees("The boot medium is read-only", MENU)
    person.answers("8", "nvme0n1", "Disk (")
    person.answers("/dev/nvme0n1", "Type erase")
    person.answers("erase", "back to the menu")
    assert "is installed on nvme0n1" in machine.said()

    start_again(machine)  # with the medium still in
    assert machine.ssh("ls /sys/block/dm-0/slaves; findmnt -no SOURCE /state").split() == ["nvme0n1p2", "/dev/nvme0n1p4"]
    assert "Secure boot enabled" in machine.ssh("dmesg")
    assert "runs" in machine.ssh("relayctl image")
    leave_letter(machine.folder)
    check_node(machine.folder)
