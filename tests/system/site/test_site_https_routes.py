#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# limit: 600
"""Letters between a site and another relay pass a standby, in both directions. Only the standby announces the entrance.

    alice ==> entrance: standby ==== route === far <== bob
              home:     holder  ==== trunk ===='
"""
import contextlib
import os
import pathlib
import signal
import time

import lab
from fixtures import site_lab
from fixtures.site_lab import relaycall
from lab import check, expect, wait_for

lab.enter(site=2, site_osds=1, site_bfd=5000, site_delay=0, site_keepalived="no", federation_lines="mode = open")
(HOLDER, STANDBY), FAR = site_lab.machines(), site_lab.Machine(9)
OTHER = {"alice": "bob", "bob": "alice"}


def key_of(machine):
    return machine.told("status")["registration"]["relay_key"]


def exchange(sender):
    text = f"text {time.monotonic_ns()}"
    relaycall(sender, "send", OTHER[sender], "--later", "--text", text, "--timeout", "60")
    came = []
    wait_for(lambda: came.append(relaycall(OTHER[sender], "mail")) or text in came[-1], 30, "the letter")


@contextlib.contextmanager
def frozen(machine):
    os.kill(machine.pid("services"), signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(machine.pid("services"), signal.SIGCONT)


def count(machine, name):
    return machine.told("stats")["services"][f"services_{name}"]


def open_routes():
    names = "forwarded", "sealed_requests"
    before = {name: count(STANDBY, name) for name in names}
    wait_for(lambda: exchange("alice") or all(count(STANDBY, name) > before[name] + 9 for name in names), 60, "both HTTPS routes")


@check("the standby forwards texts and files, and receives them")
def _():
    open_routes()
    path = pathlib.Path(lab.LAB_SITE_DIR, "file")
    path.write_bytes(os.urandom(3 << 20))
    for sender, reader in OTHER.items():
        relaycall(sender, "send", reader, "--later", path, "--timeout", "60")
        relaycall(reader, "mail", "--dir", path.parent / reader)
        assert (path.parent / reader / "file").read_bytes() == path.read_bytes()


@check("letters take the trunk while the standby hangs, and the HTTPS routes return")
def _():
    with frozen(STANDBY):
        exchange("bob")
    open_routes()


if os.environ.get("LONG"):
    @check("HTTPS routes last for longer than one answer through the trunk, and spare the holder")
    def _():
        def counts():
            loop_ns = int(pathlib.Path(f"/proc/{STANDBY.pid('services')}/schedstat").read_text().split()[0])
            return [count(one, "forwarded") + count(one, "sealed_requests") for one in (HOLDER, STANDBY)] + [loop_ns]
        before, end = counts(), time.monotonic() + 70
        while time.monotonic() < end:
            for sender in OTHER:
                exchange(sender)
        by_trunk, by_route, loop_ns = (now - then for now, then in zip(counts(), before))
        print(f"        {by_trunk} requests at the holder, {by_route} at the standby; {loop_ns / by_route / 1000:.0f} us each")
        assert by_trunk * 20 < by_route

    @check("a relay follows a site to a public entrance, but not to a private one")
    def _():
        line = f"{lab.ENTRANCE4} entrance"
        for address, is_asked in ("11.0.7.7", True), ("10.7.7.7", False):
            lab.run_in("far", "nft", "flush ruleset; add table ip seen; add chain ip seen out { type filter hook output "
                       f"priority 0; }}; add rule ip seen out ip daddr {address} counter drop")
            HOLDER.reload(line, f"{line} external={address}")
            STANDBY.run("lab_stop services; lab_services_start")  # ends the HTTPS route
            for _ in range(15):
                exchange("bob")
                time.sleep(1)
            expect(address, "packets 0 " not in lab.run_in("far", "nft", "list ruleset").stdout, is_asked)
            HOLDER.reload(f" external={address}", "")

    @check("a refused relay loses its HTTPS route")
    def _():
        def is_refused():
            try:
                relaycall("bob", "send", "alice", "--later", "--text", "unwanted", "--timeout", "3")
            except AssertionError as error:
                return str(error)
        open_routes()
        expect("the failure before the refusal", is_refused(), None)
        HOLDER.reload("mode = open", f"mode = open\nrefuse = {key_of(FAR)}")
        print("       ", wait_for(is_refused, 45, "the HTTPS route to end"))


HOLDER.run("lab_stop bird")
expect("the home address", lab.run_in(HOLDER.space, "ip", "address", "add", lab.HOME4, "dev", "r0").stderr, "")
lab.run_in(HOLDER.space, "ip", "address", "add", lab.HOME6, "dev", "r0", "nodad")
HOLDER.run(f"lab_site_far 'mode = open\nseed = {key_of(HOLDER)} {lab.HOME4}'")
wait_for(lambda: site_lab.announced() == [2] and any(row["state"] == "up" for row in HOLDER.told("peers")), 60, "the trunk")
CARDS = {who: relaycall(who, "id", "--relay", address, "--relay-key", key_of(machine))
         for who, address, machine in (("alice", lab.HOME4, HOLDER), ("bob", "11.0.2.2", FAR))}
for user, contact in OTHER.items():
    relaycall(user, "contacts", "add", contact, CARDS[contact])
    relaycall(user, "contacts", "privacy", contact, "relay")  # forbids a direct connection
    relaycall(user, "mail")
lab.run_checks()
