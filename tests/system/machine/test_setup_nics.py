#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# needs: build/tests/nic.so build/tests/driver.so
# light
"""What `relayctl setup` writes for a modelled NIC serves after a reboot, and the appliance's scripts agree with it.

nic_machine.py has the machine. LONG=1 runs each NIC with and without --cards.
"""
import itertools
import os
import re

import lab
from fixtures import nic_machine
from fixtures.nic_machine import CONFIG, NICS, SCRIPTS, Machine
from lab import expect

SMALL = [("ena", False), ("i40e", True), ("mlx5", True)]


def ports():
    return re.findall(r"(?m)^port = (.*)", CONFIG.read_text())


def set_up(profile, cards):
    """The first boot. With --cards, the appliance finds the same ports by itself."""
    with Machine(profile) as machine:
        machine.set_up(*["--cards"] * cards)
        machine.run(SCRIPTS / "complete", "mark")
        text, written = CONFIG.read_text(), ports()
        if cards:
            CONFIG.write_text(text[text.index("\n[turn]"):])
            assert "restart" in machine.complete(), "the appliance does not start the relay"
            expect("the ports that the appliance finds", ports(), written)
            CONFIG.write_text(text)
    print(f"        port = {', '.join(written)}")
    return written[0]


def serves_after_a_reboot(profile, cards):
    port = set_up(profile, cards)
    pci, text = port.startswith("pci:"), CONFIG.read_text()
    whole = pci and profile != "mlx5"
    with Machine(profile, taps=pci and not whole) as machine:
        defaults = machine.nic_settings()
        expect("what `complete` does before the start", machine.complete(), "")
        expect("cards take", machine.cards("take"), ("", "vfio-pci" if whole else None))
        machine.serve(whole)
        machine.relays()
        expect("the ports", [row["name"] for row in machine.ask("ports")], [port.split(",")[0]])
        expect("warnings about the port", re.findall(r"[^.]*\b(?:eth0|ee:00\.0)\b[^.]*", machine.warnings()), [])
        expect("what `complete` does beside the relay", (machine.complete(), CONFIG.read_text()), ("", text))
        machine.stop()
        expect("cards return", machine.cards("return"), ("", machine.driver if whole else None))
        if not whole:
            expect("the NIC's settings after the stop", machine.nic_settings(), defaults)


def serves_without_the_iommu():
    set_up("i40e", True)
    with Machine("i40e", iommu=False) as machine:
        said, driver = machine.cards("take")
        expect(f"cards take ({said})", ("no IOMMU" in said, driver), (True, None))
        machine.serve()
        machine.relays()
        expect("what `complete` does beside the relay", machine.complete(), "")


nic_machine.enter()
for case in itertools.product(NICS, (False, True)) if os.environ.get("LONG") else SMALL:
    lab.check(f"{case[0]}, setup{' --cards' * case[1]}")(lambda case=case: serves_after_a_reboot(*case))
if os.environ.get("LONG"):
    lab.check("the file for a whole NIC also serves after the IOMMU was switched off")(serves_without_the_iommu)
lab.run_checks()
