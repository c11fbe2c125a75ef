#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""A site whose TURN clients pay with tokens, before and while its Ceph is cut off. `make test-long T=site`.

    client, peer ==== router ==== relay, relay2, relay3 ==== Ceph
"""
import subprocess

import lab
import token_client
import turn_client
from fixtures import site_lab
from lab import check, expect, wait_for

lab.enter(site=3, site_osds=1, auth="token")
MACHINES = site_lab.machines()
ECHO = site_lab.Echo()


def issue(count):
    request = token_client.Request(count)
    return request.take(wait_for(lambda: subprocess.run(
        [lab.LAB_BIN + "/relayctl", "-s", MACHINES[1].folder / "run/control.sock", "token", "issue"], input=request.text,
        text=True, capture_output=True, check=False).stdout, 20, "tokens"))


def client(machine, token):
    return turn_client.Client(lab.udp("client", lab.CLIENT4), (machine.own4, 3478), token.user, token.password)


@check("a token buys one allocation in the whole site")
def _():
    for first, token in enumerate(issue(3)):
        expect("codes", [client(MACHINES[(first + n) % 3], token).allocate().code for n in range(3)], [0, 486, 486])
    wait_for(lambda: all(one.told("token keys")[0]["spent"] == 3 for one in MACHINES), 10, "each machine to count all three")


@check("a listener at the home address learns at once of a letter that another machine took")
def _():
    with site_lab.People() as people:
        other = next(one for one in MACHINES if one.number != site_lab.holder().number)
        people.relaycall("peer", "mail")  # leaves prekeys
        # The sender's HTTPS goes to the other machine.
        rules = ("add table ip detour; add chain ip detour out { type nat hook output priority 0; }; "
                 f"add rule ip detour out ip daddr {lab.HOME4} tcp dport 443 counter dnat to {other.own4}")
        expect("nft", lab.run_in("client", "nft", rules).stderr, "")
        people.relaycall("client", "send", people.card, "--later", "--text", "by way of Ceph")
        expect("no detour", "packets 0 " in lab.run_in("client", "nft", "list table ip detour").stdout, False)
        lab.run_in("client", "nft", "delete table ip detour")
        wait_for(lambda: "by way of Ceph" in people.log.read_text(), 10, "the letter")


@check("Ceph is cut off: calls go on, also through a restart of the control plane; no address moves; the token is kept")
def _():
    paid, kept = issue(2)
    caller, holder = client(MACHINES[0], paid), site_lab.holder()
    expect("a call", [caller.allocate().code, caller.bind(site_lab.CHANNEL, ECHO.place).code], [0, 0])
    lab.run_in("back", "ip", "link", "set", "to-ceph", "nomaster")
    wait_for(lambda: all("Ceph does not answer" in one.relayctl("status").stdout for one in MACHINES), 20, "the warnings")
    expect("a new call", client(MACHINES[1], kept).allocate().code, 508)
    lab.stays(lambda: len(site_lab.announced()) == 3 and holder.has(lab.HOME4), 6, "the site's addresses")
    MACHINES[0].run("systemctl restart relay-controlplane")
    wait_for(lambda: "Ceph does not answer" in MACHINES[0].relayctl("status").stdout, 20, "the new control plane")
    expect("Refresh", caller.refresh(600).code, 0)
    caller.send_channel(site_lab.CHANNEL, b"still here")
    assert caller.receive(), "the call has ended"
    with site_lab.People() as people:
        people.reach()
    lab.run_in("back", "ip", "link", "set", "to-ceph", "master", "b0")
    wait_for(lambda: client(MACHINES[1], kept).allocate().code == 0, 60, "the token to be taken")


lab.run_checks()
