# SPDX-License-Identifier: BSD-3-Clause
"""Kinds of servers. After its second start, each one relays by UDP and TLS and delivers a letter."""
import re
import shutil

from test_menu import MENU, Person
from tests.image.clients import CLIENT6, RELAY6, call, check_node, files_of_node, leave_letter
from tests.image.machine import FIRMWARE, partition, run
from tests.image.network import MAC, connect
from tests.image.versions import PARTS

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


def install(machine, kind):
    """Installs by the menu to the disk whose line of the list has this word."""
    person = Person(machine)
    person.sees("The boot medium is read-only", MENU)
    person.answers("8", kind, "Disk (")
    disk = next(line for line in reversed(machine.said().splitlines()) if kind in line and " 4G " in line).split()[0]
    person.answers(f"/dev/{disk}", "Type erase")
    person.answers("erase", "back to the menu")
    assert f"is installed on {disk}" in machine.said()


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
    install(machine, "nvme0n1")

    start_again(machine)  # with the medium still in
    assert machine.ssh("ls /sys/block/dm-0/slaves; findmnt -no SOURCE /state").split() == ["nvme0n1p2", "/dev/nvme0n1p4"]
    assert "Secure boot enabled" in machine.ssh("dmesg")
    assert "runs" in machine.ssh("relayctl image")
    leave_letter(machine.folder)
    check_node(machine.folder)


def test_installs_from_a_cd_to_pvscsi_with_vmxnet3(machine):
    machine.disk.unlink()
    run("truncate", "--size=4G", machine.disk)
    pvscsi = "-device", "pvscsi", *drive(machine.disk, "scsi-hd,product=INSIDE")
    machine.storage = *pvscsi, *drive(machine.image.with_suffix(".iso"), "usb-storage", ",media=cdrom")
    connect(machine, "vmxnet3")
    machine.fill_stick(files_of_node(machine.folder))
    machine.start()
    install(machine, "INSIDE")

    # OVMF has no driver for PVSCSI, so it gets a copy of the installed partition `esp`.
    run("dd", f"if={machine.disk}", f"of={machine.folder}/esp", "bs=1M", "skip=1", "count=256", "conv=sparse", "status=none")
    machine.storage = *pvscsi, *drive(machine.folder / "esp", "usb-storage,bootindex=0")
    start_again(machine)
    assert "vmw_pvscsi" in machine.ssh("udevadm info --attribute-walk $(findmnt -no SOURCE /state)")
    leave_letter(machine.folder)
    check_node(machine.folder)


def test_scsi_two_numa_nodes_and_a_whole_nic_with_queues_dhcp_and_ipv6(machine):
    machine.storage, machine.cpus = ("-device", "virtio-scsi-pci", *drive(machine.disk, "scsi-hd")), 3
    nodes = ("-smp 3,sockets=3 -m 3G -object memory-backend-ram,id=first,size=1536M -numa node,cpus=0,memdev=first "
             "-object memory-backend-ram,id=second,size=1536M -numa node,cpus=1-2,memdev=second").split()
    connect(machine, "virtio-net-pci,mq=on,iommu_platform=on,disable-legacy=on", queues=2)
    network = f"[Match]\nMACAddress={MAC}\n[Network]\nDHCP=ipv4\nAddress={RELAY6}/64\nGateway={CLIENT6}\n"
    machine.fill_stick({**files_of_node(machine.folder), "network": network})
    machine.start(*nodes, first=("-device", "intel-iommu,intremap=on"))
    machine.wait_until_serving()
    leave_letter(machine.folder, RELAY6)

    start_again(machine)
    check_node(machine.folder, RELAY6)
    # ssh needs the DHCP server's only lease, which the NIC had before its TAP.
    assert re.search(r"port pci:\S+ 2 queues", machine.ssh("journalctl -u relay-dataplane"))
    assert call(100) == 100
