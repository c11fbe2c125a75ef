# SPDX-License-Identifier: BSD-3-Clause
"""How the appliance starts."""
import os
import shutil
import time

from tests.image.machine import partition, wait_for


def test_takes_its_configuration_from_a_stick(machine):
    machine.start()
    machine.wait_until_serving()


def test_waits_for_a_slow_stick(machine):
    slow = shutil.copy(machine.stick, machine.folder / "slow")
    machine.fill_stick({}, label="OTHER")
    machine.start("-drive", f"if=none,id=slow,format=raw,file={slow}")
    machine.wait_for_text("looking for a stick")
    time.sleep(8)
    with machine.commanded("device_add usb-storage,drive=slow"):
        machine.wait_until_serving()
    wait_for(machine.logs_in, "ssh with the stick's key", 300, pause=1)
    assert "name = appliance" in machine.ssh("cat /etc/blindrelay/blindrelay.conf")


def test_does_not_start_from_an_altered_root(machine):
    with open(machine.disk, "r+b") as file:
        # Its first block, which is read in any case.
        file.seek(partition(machine.disk, "root-a") + 100)
        was = file.read(1)
        file.seek(-1, os.SEEK_CUR)
        file.write(bytes([was[0] ^ 1]))
    machine.start()
    machine.wait_for_text("missing or altered")


def test_says_that_its_disk_is_too_small(machine):
    os.truncate(machine.disk, 1200 << 20)
    machine.start()
    machine.wait_for_text("1200 MiB, which is too small for this image")


def test_says_that_it_needs_uefi(machine):
    machine.start("-machine", "graphics=off", uefi=False)  # so the BIOS writes to the serial console
    machine.wait_for_text("In the machine's setup, choose UEFI")
