#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# topic: turn
"""A tenant is billed, and no daemon keeps its user's name. The dataplane never keeps the tenant's secret."""
import lab
from lab import expect
from tests.privacy.search import Search, until
from turn_client import rest_credentials

lab.enter(auth="rest")
if lab.coturn():
    lab.skip("turnserver has no tenants")
SECRET, USER = "Zq7-secret-of-a-tenant", "Xk9-name-of-a-person"
with open(lab.LAB_CONFIG, "a") as config:
    config.write(f"[turn]\nallocation-bandwidth = 1Mbit\ntenant = acme secret={SECRET}\n")
expect("restart", lab.shell("lab_stop controlplane; lab_stop dataplane; lab_dataplane_start; lab_controlplane_start; "
                            "lab_wait 30 status lab_ctl status").returncode, 0)


def hits(text, *daemons):
    return [hit for name in daemons for hit in Search([], {name: text.encode()}).in_memory(lab.pid(name))[0]]


user, password = rest_credentials(SECRET, USER)
client, peer = lab.client(user=user, password=password), lab.udp("peer", lab.PEER4)
expect("Allocate", client.allocate().code, 0)
expect("ChannelBind", client.bind(0x4000, lab.endpoint(peer)).code, 0)
client.send_channel(0x4000, bytes(777))
lab.wait_for(lambda: "777" in lab.relayctl("-j", "tenants").stdout, 10, "the tenant's sum")
lab.release()
assert hits(SECRET, "controlplane"), "the search does not find what is there"
expect("the secret in the dataplane", hits(SECRET, "dataplane"), [])
until(lambda: not hits(USER, "dataplane", "controlplane"), 60)
expect("the user's name", hits(USER, "dataplane", "controlplane"), [])
