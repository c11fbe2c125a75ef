# SPDX-License-Identifier: BSD-3-Clause
"""The appliance sends its journal to the collector that the operator's files name."""
import contextlib

from fixtures.collector import Collector, client_files
from tests.image.clients import takes_ssh
from tests.image.container import Container
from tests.image.machine import wait_for

HERE, PORT = "10.0.2.2", 19532


def test_actions_reach_the_collector(machine):
    box = machine.at_end.enter_context(contextlib.closing(Container(machine)))
    files = {"network": f"[Match]\nName=host0\n[Network]\nAddress={box.address}/24\n",
             "authorized_keys": machine.key.with_suffix(".pub").read_text()}
    box.start_with({**files, "journal-url": f"http://{HERE}:{PORT}\n"})
    wait_for(lambda: takes_ssh(box.address), "ssh")
    assert "journal-url of the firmware was not imported" in box.ssh("cat /run/first-start.notes")
    assert "ConditionResult=no" in box.ssh("systemctl show systemd-journal-upload")
    box.close()

    box.start_with({**files, "journal-url": f"https://{HERE}:{PORT}\r\n", **client_files()})
    wait_for(lambda: takes_ssh(box.address), "ssh")
    assert "journal" not in box.ssh("cat /run/first-start.notes")
    # The collector is away during each action.
    for command, action in ("guard block user mallory", "guard block user"), ("undrain", "undrain"):
        restarts = box.ssh("systemctl show -p NRestarts systemd-journal-upload")
        box.ssh(f"relayctl {command} || true")
        wait_for(lambda: box.ssh("systemctl show -p NRestarts systemd-journal-upload") != restarts, "a failed upload", pause=1)
        with contextlib.closing(Collector(box.folder, HERE, PORT, checks_clients=True)) as collector:
            wait_for(lambda: action in collector.actions(), f"the line of {command}", pause=1)
            assert "mallory" not in str(collector.entries())
