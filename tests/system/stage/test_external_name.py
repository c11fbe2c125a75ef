#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""[address] external is a host name, and its address changes.

    client ==> relay; relay-services --> this test's hosts file, and its DNS server on the relay's loopback
"""
import json
import pathlib
import socket
import struct
import threading

import lab
from lab import check, expect
from turn_client import REQUESTED_ADDRESS_FAMILY

NAME = "home.relay.test"
lab.enter(quiet=1, address_lines=f"external = Home.Relay.test\nexternal = {NAME}/2a00:b10c:1::1",
          peers_lines="allow = 11.9.0.66", front_lines="enabled = yes\nmetrics = 127.0.0.1:9478")
if lab.coturn():
    lab.skip("the configuration is not turnserver's")
DIR, CONFIG = pathlib.Path(lab.LAB_DIR), pathlib.Path(lab.LAB_CONFIG)
A, AAAA = 1, 28
RECORDS = {A: ["11.9.0.9"], AAAA: ["2a00:b10c:9::9"]}
FILES = {"hosts": "11.9.0.77 listed.relay.test\n", "resolv.conf": "nameserver 127.0.0.1\n", "nsswitch.conf": "hosts: files dns\n"}


def serve_dns(sock):
    sock.settimeout(None)
    while True:
        query, source = sock.recvfrom(512)
        end = query.index(0, 12) + 5
        kind = query[end - 3]
        found = [socket.inet_pton(socket.AF_INET if kind == A else socket.AF_INET6, one) for one in RECORDS[kind]]
        sock.sendto(query[:2] + struct.pack("!5H", 0x8180, 1, len(found), 0, 0) + query[12:end] +
                    b"".join(struct.pack("!3HIH", 0xC00C, kind, 1, 0, len(one)) + one for one in found), source)


def run(script):
    done = lab.shell("set -e; " + script)
    expect(f"{script}: {done.stderr}", done.returncode, 0)


def start_resolver():
    """`ip netns exec` gives relay-services a mount namespace of its own."""
    for name, text in FILES.items():
        (DIR / name).write_text(text)
    mounts = "".join(f"mount --bind {DIR}/{name} /etc/{name}; " for name in FILES)
    run(f"lab_spawn services relay sh -ec '{mounts} exec {lab.LAB_BIN}/relay-services -r {DIR}/run'")


def client(family=1):
    one = lab.client()
    expect("Allocate", one.allocate((REQUESTED_ADDRESS_FAMILY, bytes([family, 0, 0, 0]))).code, 0)
    return one


def wait_for_status(words):
    lab.wait_for(lambda: words in lab.relayctl("status").stdout, 15, lambda: f"{words!r} in {lab.relayctl('status').stdout}")


def wait_for_ready(words):
    lab.wait_for(lambda: words in lab.run_in("relay", "curl", "-sw", "code %{http_code}", "--noproxy", "*",
                                             "http://127.0.0.1:9478/ready").stdout, 15, f"{words!r} at /ready")


def expect_call(address, family=1):
    """Two clients get this address, and the dataplane knows them by it."""
    one, two = client(family), client(family)
    expect("relayed address", one.relayed[0][0], address)
    expect("permissions", (one.permit(two.relayed[0]).code, two.permit(one.relayed[0]).code), (0, 0))
    one.send(two.relayed[0], b"hello")
    expect("data", two.receive(10), ("data", one.relayed[0], b"hello"))


def reload():
    done = lab.relayctl("reload")
    expect(f"reload: {done.stderr}", done.returncode, 0)
    return done.stdout


@check("the status names a missing resolver; with it, clients get the name's address of each family")
def _():
    wait_for_status("systemctl start relay-services")
    wait_for_ready("external has no address")
    start_resolver()
    wait_for_ready("code 200")
    for family, address in (1, "11.9.0.9"), (2, "2a00:b10c:9::9"):
        wait_for_status(f"{NAME} is {address}")
        expect_call(address, family)
    expect("warnings", [text for text in lab.status()["warnings"] if "external" in text], [])


@check("a change is followed by itself, while the file has a mistake and a call goes on")
def _():
    run("lab_stop front; lab_front_start")  # its probe now learns the first address
    wait_for_ready("code 200")
    one, peer, text = client(), lab.udp("peer", lab.PEER4), CONFIG.read_text()
    expect("ChannelBind", one.bind(0x4000, lab.endpoint(peer)).code, 0)
    CONFIG.write_text(text + "half a line")
    RECORDS[A] = ["11.9.0.10"]
    try:
        wait_for_status("is 11.9.0.10")
    finally:
        CONFIG.write_text(text)
    expect_call("11.9.0.10")
    one.send_channel(0x4000, b"still here")
    expect("at the peer", lab.receive(peer, 10)[0], b"still here")
    sent = lab.status()["to_clients"]["packets"]
    lab.wait_for(lambda: lab.status()["to_clients"]["packets"] >= sent + 5, 5, "the relay's probe to go on")


@check("the address stays through a failed look-up, a restart, a loopback answer and a second record")
def _():
    RECORDS[A] = []
    expect("the reload sees a change", "external" in reload(), False)
    wait_for_status("keeps its last address")
    run("lab_controlplane_stop KILL; lab_controlplane_start; lab_wait 30 status lab_ctl status")
    expect_call("11.9.0.10")
    RECORDS[A] = ["127.0.1.1"]
    wait_for_status("its address is loopback")
    RECORDS[A] = ["11.9.0.8", "11.9.0.10"]
    reload()
    lab.wait_for(lambda: "keeps its last" not in lab.relayctl("status").stdout, 15, "the warning to end")
    expect_call("11.9.0.10")


@check("an answer that [peers] allow names does not open this machine")
def _():
    RECORDS[A] = ["11.9.0.66"]
    reload()
    wait_for_status("is 11.9.0.66")
    reload()
    expect("ChannelBind", client().bind(0x4000, (lab.RELAY4, 161)).code, 403)


@check("a reload switches to an address, and to a name of the hosts file")
def _():
    text = CONFIG.read_text().replace(f"external = {NAME}", "#")
    CONFIG.write_text(text.replace("Home.Relay.test", "11.9.0.5"))
    reload()
    expect_call("11.9.0.5")
    lab.wait_for(lambda: not (DIR / "run/resolver.sock").exists(), 10, "the socket to go")
    CONFIG.write_text(text.replace("Home.Relay.test", "listed.relay.test"))
    reload()
    wait_for_status("listed.relay.test is 11.9.0.77")
    expect_call("11.9.0.77")


@check("credentials have the name, and a report hides it")
def _():
    CONFIG.write_text(CONFIG.read_text().replace("auth = static", "auth = static rest\nsecret = " + "0f" * 16))
    urls = json.loads(lab.relayctl("-j", "credential", "anna", "--file", str(CONFIG)).stdout)["urls"]
    expect("URL", urls[0], "turn:listed.relay.test:3478?transport=udp")
    lab.relayctl("report", str(DIR / "report"), "--file", str(CONFIG))
    report = (DIR / "report").read_text()
    expect("in the report", ("external4" in report, "listed.relay" in report), (True, False))


threading.Thread(target=serve_dns, args=[lab.udp("relay", "127.0.0.1", 53)], daemon=True).start()
lab.run_checks()
