# SPDX-License-Identifier: BSD-3-Clause
"""Calls through a relay that took its files from the firmware of a virtual machine, and what they leave behind."""
import contextlib

from fixtures import deployed_calls
from tests.image.clients import CLIENT, CLIENT_MAC, GATEWAY, PEER, RELAY, SECRET, USER, call, files_of_node, takes_letters
from tests.image.container import Container
from tests.image.machine import run, wait_for
from tests.image.network import add_addresses

# Names and line ends as other systems make them, and a mistake. The relay finds its port and address by itself.
FILES = {
    "blindrelay.conf.txt": f"[node]\r\nname = mirabelle\r\n[turn]\r\nauth = rest\r\nsecret = {SECRET}\r\nchannels = rfc5766\r\n",
    "network": f"[Match]\nName=host0\n[Network]\nAddress={RELAY}/24\nGateway={GATEWAY}\n",
    "other.network.txt": "Address=192.168.8.1/24\n",
}


def traces():
    """What would tell about a client, and the relay's own name: if that is not found, the search shows nothing."""
    address = bytes(map(int, CLIENT.split(".")))
    return {"own name": b"mirabelle", "address as text": CLIENT.encode(), "address": address,
            "address, little-endian": address[::-1], "peer as text": PEER.encode(), "name": USER.encode(),
            "MAC": bytes.fromhex(CLIENT_MAC.replace(":", ""))}


def found_in(folders):
    """Which traces the files have."""
    found, words = set(), traces()
    for file in (file for folder in folders for file in folder.rglob("*") if file.is_file() and not file.is_symlink()):
        text = file.read_bytes()
        found |= {name for name, word in words.items() if word in text}
    return found


def test_calls_survive_the_dataplane(machine):
    with contextlib.closing(Container(machine)) as box:
        box.address = RELAY
        box.start_with({**files_of_node(box.folder), "network": FILES["network"],
                        "authorized_keys": machine.key.with_suffix(".pub").read_text()})
        add_addresses("ve-box")
        wait_for(lambda: takes_letters(RELAY), "the relay", pause=2)
        deployed_calls.systemd(deployed_calls.Calls(box.ssh, RELAY, CLIENT))


def test_calls_leave_nothing_behind(machine):
    with contextlib.closing(Container(machine)) as box:
        files = {"authorized_keys": machine.key.with_suffix(".pub")}
        for name, text in FILES.items():
            files[name] = machine.folder / name
            files[name].write_text(text, newline="")
        box.address = RELAY
        box.start(**files)
        run("ip", "link", "set", "ve-box", "address", CLIENT_MAC)
        for address in CLIENT, PEER, GATEWAY:
            run("ip", "address", "add", f"{address}/24", "dev", "ve-box")
        box.wait_for_text(f"{RELAY}:3478")
        assert "other.network.txt of the firmware was not imported: it has no section [Match]" in box.said()
        assert call(400) == 400
        # What it writes at its end is searched, too.
        box.ssh("systemctl stop relay-controlplane relay-dataplane")
        assert found_in((box.folder / "state", box.folder / "root/var", box.folder / "root/etc")) == {"own name"}
