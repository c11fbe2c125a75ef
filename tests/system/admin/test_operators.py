#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""What scripts and operators are told: the exit code of `status`, lines and credentials that cannot be meant, and sockets that
come back after the run folder was deleted."""
import json
import pathlib
import shutil
import socket
import time

import lab
from fixtures import front_lab, letters
from lab import check, expect, wait_for
from native_keys import sodium
from turn_client import rest_credentials

lab.enter(listen="v4", auth="static rest", front_lines="enabled = yes", services_lines="enabled = yes")
if lab.coturn():
    lab.skip("turnserver has no relayctl")
RUN, CONFIG = pathlib.Path(lab.LAB_DIR, "run"), pathlib.Path(lab.LAB_CONFIG)


def ip(*words):
    expect(f"ip {words}", lab.run_in("relay", "ip", *words).returncode, 0)


def verdict():
    done = lab.relayctl("-j", "status")
    return lab.relayctl("status").returncode, done.returncode, json.loads(done.stdout)["can_serve"]


def warned(words):
    return [text for text in lab.status()["warnings"] if words in text]


@check("an allow line within a deny line is named by config check, reload and status")
def _():
    plain = CONFIG.read_text()
    CONFIG.write_text(plain + "[peers]\ndeny = 11.0.0.0-11.0.1.2\ndeny = 11.0.1.3-11.0.1.9\nallow = 11.0.1.1-11.0.1.4\n"
                      "allow = 11.0.1.0/24\n")
    for done in lab.run_in("relay", lab.LAB_BIN + "/relayctl", "config", "check", lab.LAB_CONFIG), lab.relayctl("reload"):
        said = done.stdout + done.stderr
        expect(said, (said.count("does nothing"), "allow 11.0.1.1-11.0.1.4 does nothing" in said), (1, True))
    expect("status", (len(warned("does nothing")), len(warned(f"deny includes {lab.RELAY4}, this relay's own"))), (1, 1))
    CONFIG.write_text(plain)
    expect("reload", lab.relayctl("reload").returncode, 0)


@check("credentials whose expiry is centuries ahead are served, counted and warned of")
def _():
    for now, count in (time.time(), 0), (time.time() * 100, 1):
        user, password = rest_credentials(lab.LAB_SECRET, now=now)
        expect("Allocate", lab.client(user=user, password=password).allocate().code, 0)
        expect("warnings", len(warned("1 credentials of the last 5 minutes never expire")), count)


def keeps_letters():
    client = letters.Client(sodium("crypto_scalarmult_base", 32, pathlib.Path(lab.LAB_DIR, "state/node.key").read_bytes()),
                            (lab.RELAY4, 443), timeout=10)
    with lab.namespace("client"):
        try:
            client.connect()
        except OSError:
            return False
    return True


@check("the daemons make their sockets again when the run folder is deleted, and a call goes on")
def _():
    def sockets():
        return {path.name: path.stat().st_mode for path in RUN.glob("*.sock")}

    client, peer = lab.client(), lab.udp("peer", lab.PEER4)
    expect("a call", (client.allocate().code, client.bind(0x4000, lab.endpoint(peer)).code), (0, 0))
    wait_for(keeps_letters, 10, "relay-services")
    before = sockets()
    for _ in range(2):
        RUN.rename(RUN.with_name("deleted"))  # at once: a socket that came back meanwhile would keep the folder
        shutil.rmtree(RUN.with_name("deleted"))
        wait_for(lambda: sockets() == before, 10, lambda: f"{sorted(before)}, not {sorted(sockets())}")
    expect("status", lab.relayctl("status").returncode, 0)
    wait_for(keeps_letters, 10, "relay-services again")
    with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as knock:
        knock.connect(str(RUN / "metrics.sock"))
    second = lab.run_in("relay", lab.LAB_BIN + "/relay-dataplane", "-c", lab.LAB_CONFIG, timeout=30)
    expect("the new folder is locked", "another relay-dataplane runs there" in second.stderr, True)
    done = lab.shell("set -e; lab_stop front; lab_controlplane_stop KILL; lab_controlplane_start; lab_front_start")
    expect(f"a new control plane and front ({done.stderr})", done.returncode, 0)
    expect("a client by TCP", front_lab.turn().allocate().code, 0)
    client.send_channel(0x4000, b"still there")
    expect("the call", lab.receive(peer)[0], b"still there")


@check("status fails, also in JSON, while no client can be served")
def _():
    wait_for(lambda: verdict() == (0, 0, True), 10, "a relay that serves")
    ip("link", "set", "r1", "down")
    wait_for(lambda: warned("r1 is down"), 10, "the warning")
    expect("with one port of two", verdict(), (0, 0, True))
    ip("link", "set", "r0", "down")
    wait_for(lambda: verdict() == (1, 1, False), 10, "a failure without ports")
    ip("link", "set", "r0", "up")
    wait_for(lambda: verdict() == (0, 0, True), 10, "a relay that serves again")
    ip("address", "del", f"{lab.RELAY4}/24", "dev", "r0")
    wait_for(lambda: verdict() == (1, 1, False), 10, "a failure without addresses")


lab.run_checks()
