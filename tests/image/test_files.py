# SPDX-License-Identifier: BSD-3-Clause
"""The operator's files decide what runs. They come as cloud-init data here."""
import base64
import contextlib
import json

from fixtures.ceph import Ceph
from tests.image.clients import GATEWAY, RELAY, check_node, files_of_node, leave_letter
from tests.image.container import Container
from tests.image.machine import run, wait_for
from tests.image.network import add_addresses

NETWORK = f"""version: 1
config:
  - type: physical
    name: host0
    subnets: [{{type: static, address: {RELAY}, netmask: 255.255.255.0, gateway: {GATEWAY}}}]
"""
MONITOR = "11.77.93.203"
BIRD = "router id 10.0.0.1;\nprotocol kernel { ipv4 { export all; }; }\nprotocol static { ipv4; route 10.71.0.0/16 blackhole; }\n"
FRR = "ip route 10.72.0.0/16 blackhole\nrouter bgp 64512\n"
OPENSTACK = {"links": [{"id": "a", "type": "phy", "ethernet_mac_address": "52:54:00:00:00:0a"}],
             "networks": [{"id": "b", "link": "a", "type": "ipv4", "ip_address": "10.8.0.5", "netmask": "255.255.255.0"}]}
ADVISED = ("systemctl enable --now relay-dataplane relay-controlplane relay-front relay-services", "systemctl reload relay-front",
           "journalctl -u relay-dataplane", "timedatectl", "ethtool -k host0", "ss -lunp", "tc qdisc", "sysctl vm.nr_hugepages",
           "openssl rand -hex 32", "dpdk-devbind.py --help", "man 5 blindrelay.conf", "editor --version",
           "relayctl report /tmp/report")


def test_cloud_init_data_starts_a_whole_node(machine):
    box = machine.at_end.enter_context(contextlib.closing(Container(machine)))
    box.address = RELAY
    files = {**files_of_node(box.folder), "bird.conf": BIRD, "frr.conf": FRR}
    box.start_with({"network-config": NETWORK, "blindrelay.cfg": "[turn]\n", "user-data": "\ufeff#cloud-config\r\n" + json.dumps({
        "ssh_authorized_keys": [machine.key.with_suffix(".pub").read_text()], "runcmd": ["true"],
        "users": ["default", {"name": "guest"}],
        "write_files": [{"path": f"/etc/{name}", "encoding": "b64", "content": base64.b64encode(text.encode()).decode()}
                        for name, text in files.items()]})})
    add_addresses("ve-box")
    box.wait_for_text("key(s)")
    for text in "blindrelay.cfg of the firmware was ignored", "were ignored: runcmd", "guest was ignored":
        assert text in box.said(), text
    assert "not imported" not in box.said()
    box.wait_until_serving()
    box.close()

    # Files with mistakes change nothing.
    mistakes = {"bird.conf": "rooter id 1;\n", "frr.conf": "rooter bgp 1\n", "privkey.pem": "none\n", "user-data": "#!/bin/sh\n",
                "network-config": "version: 2\nethernet: {}\n"}
    before = len(box.said())
    box.start_with(mistakes)
    add_addresses("ve-box")
    box.wait_for_text("key(s)", before)
    for name in mistakes:
        assert any(name in line and "not imported" in line for line in box.said()[before:].splitlines()), name
    leave_letter(box.folder)
    check_node(box.folder)
    wait_for(lambda: box.ssh("ip route").count("blackhole") == 2, "the routes of BIRD and FRR", pause=2)
    assert "bgpd" in box.ssh("vtysh -c 'show daemons'")
    assert "200 OK" in box.ssh(r"exec 3<>/dev/tcp/127.0.0.1/9478; "
                               r"printf 'GET /metrics HTTP/1.1\r\nHost: a\r\n\r\n' >&3; head -n 1 <&3")
    for command in ADVISED:
        box.ssh(command)
    box.close()

    # Another network replaces the first one.
    before = len(box.said())
    box.start_with({"network_data.json": json.dumps(OPENSTACK), "meta_data.json": json.dumps(
        {"public_keys": dict.fromkeys("ab", machine.key.with_suffix(".pub").read_text())})})
    box.wait_for_text("with 2 key(s)", before)
    network = "".join(file.read_text() for file in (box.folder / "state/network").iterdir())
    assert "Address=10.8.0.5/24" in network and RELAY not in network


def test_renewals_keep_what_works(machine):
    box = machine.at_end.enter_context(contextlib.closing(Container(machine)))
    state = box.folder / "state"
    run("mount", "-t", "tmpfs", "-o", "size=16M,mode=755", "none", state)
    machine.at_end.callback(run, "umount", "--lazy", state)
    key = machine.key.with_suffix(".pub").read_text()
    cloud = {"user-data": "#cloud-config\n" + json.dumps({"ssh_authorized_keys": [f"{key.strip()} leaver"]})}
    old, new = files_of_node(box.folder), files_of_node(box.folder)

    def start(files):
        """Returns what the console says at a start with the cloud's data and these files."""
        before = len(box.said())
        box.start_with({**cloud, **files})
        box.wait_for_text("key(s)", before)
        box.close()
        return box.said()[before:]

    def has(files):
        return all((state / "blindrelay" / name).read_text().split() == files[name].split()
                   for name in ("fullchain.pem", "privkey.pem"))

    start(old)
    assert "leaver" in (state / "ssh/authorized_keys").read_text()
    said = start({"fullchain.pem": new["fullchain.pem"], "authorized_keys": f"{key}{key[:40]}\n{key[40:]}"})
    assert has(old) and "does not belong to the certificate" in said
    assert "with 1 key(s)" in said and "lines that are not keys" in said
    start(new)
    assert has(new) and "leaver" not in (state / "ssh/authorized_keys").read_text()

    with contextlib.suppress(OSError):
        (state / "ballast").write_bytes(bytes(16 << 20))
    assert "privkey.pem of the firmware was not imported: /state is full" in start(old)
    assert has(new)


def test_a_file_connects_the_store_to_ceph(machine):
    box = machine.at_end.enter_context(contextlib.closing(Container(machine)))
    box.address = RELAY
    files = files_of_node(box.folder)
    mounts = []  # the container has no fstab
    for name, place in ("lib", "blindrelay"), ("store", "blindrelay-store"):
        (box.folder / "state" / name).mkdir()
        mounts.append(f"--bind={box.folder}/state/{name}:/var/lib/{place}")
    box.start_with({"network-config": NETWORK, "authorized_keys": machine.key.with_suffix(".pub").read_text(), **files}, *mounts)
    add_addresses("ve-box")
    leave_letter(box.folder)
    box.close()

    run("ip", "address", "add", f"{MONITOR}/32", "dev", "lo")
    machine.at_end.callback(run, "ip", "address", "delete", f"{MONITOR}/32", "dev", "lo")
    ceph = machine.at_end.enter_context(Ceph(hosts=[(MONITOR, ())]).start("site"))
    box.start_with({"ceph.conf": "\ufeff" + ceph.client_conf().read_text().replace("\n", "\r\n"),
                    "blindrelay.conf": files["blindrelay.conf"] + "[store]\nreserve = 0\nrados = /etc/ceph/ceph.conf site\n"},
                   *mounts)
    add_addresses("ve-box")
    box.wait_until_serving()
    wait_for(lambda: "relayctl store move" in box.ssh("relayctl store 2>&1 || true"), "the request to move", 120, pause=2)
    box.ssh("relayctl store move")
    check_node(box.folder)
    assert b"letters." in ceph.rados("site", "ls")
