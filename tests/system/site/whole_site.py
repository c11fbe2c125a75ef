#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""A site with Ceph and the default timers: upgraded under load, and with machines that die. `make test-long T=site`.

    client, peer ==== router ==== relay, relay2, relay3
"""
import os
import signal
import time

import lab
from fixtures import site_lab
from lab import check, expect, wait_for

lab.enter(site=3, site_osds=3, site_delay=10, federation_lines="mode = open", turn_lines="quota = 0\nprefix-quota = 0")
MACHINES = site_lab.machines()
ECHO = site_lab.Echo()


@check("all three relays are upgraded under load, and no TURN call by UDP fails or loses a packet")
def _():
    with site_lab.People() as people:
        fetch_letter = people.leave_letter()
        load = site_lab.Load(40, 10)
        try:
            done, folder = site_lab.upgrade()
        finally:
            load.stop()
        print(load)
        expect("relay-upgrade", done.returncode, 0)
        expect("programs", [site_lab.runs_from(one) for one in MACHINES], [{folder}] * 3)
        expect("failed calls", load.failures, [])
        expect("packets that came back", load.back, load.sent)
        expect("machines that carried calls", sorted(load.calls), [one.own4 for one in MACHINES])
        people.reach()
        fetch_letter()


@check("a failed upgrade puts its machine back into service, and leaves the others alone")
def _():
    before = [one.pid("dataplane") for one in MACHINES]
    done, _ = site_lab.upgrade("--run", "false", capture_output=True)
    expect("exit", (done.returncode, "failed on relay1" in done.stderr), (1, True))
    site_lab.wait_until_whole()
    expect("dataplanes", [one.pid("dataplane") for one in MACHINES], before)


@check("a reload or a restart of the control plane moves no address; after a stop, the entrances expire and await their delay")
def _():
    holder = site_lab.holder()
    others = [one.number for one in MACHINES if one.number != holder.number]
    holder.reload("prefix-quota = 0", "prefix-quota = 5000")
    holder.reload("entrance-delay = 10", "entrance-delay = 600")
    lab.stays(lambda: len(site_lab.announced()) == 3, 2, "the announcement")
    holder.run("systemctl restart relay-controlplane")
    lab.stays(lambda: holder.has(lab.HOME4) and len(site_lab.announced()) == 3, 20, "the home address and the entrances")
    holder.run("lab_stop controlplane")
    wait_for(lambda: site_lab.announced() == site_lab.announced(lab.ENTRANCE6) == others, 8, "the routes to expire")
    wait_for(lambda: not holder.has(lab.ENTRANCE4) and not holder.has(lab.ENTRANCE6), 8, "the addresses to expire")
    holder.run("lab_controlplane_start")
    lab.stays(lambda: site_lab.announced() == others, 15, "the delay")
    holder.reload("entrance-delay = 600", "entrance-delay = 10")
    holder.run("systemctl restart relay-controlplane")
    site_lab.wait_until_whole()


@check("a machine gives up its addresses while it drains, lacks relay-front, or has a hung dataplane")
def _():
    for fault, repair in (("relayctl drain", "relayctl undrain"), ("lab_stop front", "lab_front_start"),
                          ('kill -STOP "$(<"$LAB_DIR/dataplane.pid")"', 'kill -CONT "$(<"$LAB_DIR/dataplane.pid")"')):
        holder = site_lab.holder()
        holder.run(fault)
        try:
            wait_for(lambda: not holder.has(lab.HOME4) and holder.number not in site_lab.announced(), 20, fault)
            assert site_lab.holder().number != holder.number
        finally:
            holder.run(repair)
        site_lab.wait_until_whole()


@check("when the holder dies, calls on the other machines lose nothing, and new TURN and native calls work")
def _():
    for home in lab.HOME4, lab.HOME6:
        with site_lab.People(home) as people:
            people.reach()
            fetch_letter = people.leave_letter()
            spared = [one for one in MACHINES if one.number != site_lab.holder().number]
            load = site_lab.Load(4, 60, servers=[one.own4 for one in spared])
            victim, turn, native = site_lab.fail_over(people, ECHO)
            load.stop()
            print(f"{victim} died: TURN calls after {turn:.1f} s, native calls after {native:.1f} s; other machines: {load}")
            expect("calls on the other machines", (load.failures, load.back, load.sent > 0), ([], load.sent, True))
            fetch_letter()
            victim.boot()
            site_lab.wait_until_whole()
            expect("the returned machine holds the home address", victim.has(lab.HOME4), False)
            people.reach()


@check("a hung control plane loses the home address; a fault of all machines moves no address")
def _():
    holder = site_lab.holder()
    for one in MACHINES:
        one.run("lab_stop services")
    lab.stays(lambda: holder.has(lab.HOME4) and holder.number in site_lab.announced(), 20, "the machine's part in the site")
    for one in MACHINES:
        one.run("lab_services_start")
    os.kill(holder.pid("controlplane"), signal.SIGSTOP)
    try:
        wait_for(lambda: not holder.has(lab.HOME4), 10, "the home address to move")
    finally:
        os.kill(holder.pid("controlplane"), signal.SIGCONT)
    site_lab.wait_until_whole()


@check("a relay of the open mesh gets a trunk to each new holder, and its clients reach the site's")
def _():
    def has_trunk(machine):
        return any(row["state"] == "up" for row in machine.told("peers"))
    key = MACHINES[0].told("status")["registration"]["relay_key"]
    MACHINES[0].run(f"lab_site_far 'mode = open\nseed = {key} {lab.HOME4}'")
    with site_lab.People(callers_relay="11.0.2.2") as people:
        for leave, come_back in ("lab_site_kill", "lab_site_boot"), ("relayctl drain", "relayctl undrain"):
            old = site_lab.holder()
            wait_for(lambda: has_trunk(old), 15, "the trunk")
            began = time.monotonic()
            old.run(leave)
            wait_for(lambda: any(has_trunk(one) for one in MACHINES if one.number != old.number), 30, "the new trunk")
            print(f"{leave}: a new trunk after {time.monotonic() - began:.1f} s")
            people.reach()
            old.run(come_back)
            site_lab.wait_until_whole()
            expect("machines with a trunk", [one.number for one in MACHINES if has_trunk(one)], [site_lab.holder().number])
    for one in MACHINES:
        expect("warnings of a copied key", [text for text in one.told("status")["warnings"] if "key" in text], [])


@check("FRR announces and withdraws the entrances in the place of BIRD")
def _():
    machine = MACHINES[2]
    machine.run("lab_stop bird")
    wait_for(lambda: site_lab.announced() == site_lab.announced(lab.ENTRANCE6) == [1, 2], 5, "BIRD's routes to go")
    machine.run("lab_site_frr")
    site_lab.wait_until_whole()
    machine.run("relayctl drain")
    wait_for(lambda: site_lab.announced() == site_lab.announced(lab.ENTRANCE6) == [1, 2], 5, "the withdrawal")
    machine.run("relayctl undrain")
    site_lab.wait_until_whole()
    machine.run("systemctl restart relay-controlplane")
    lab.stays(lambda: site_lab.announced() == site_lab.announced(lab.ENTRANCE6) == [1, 2, 3], 35, "the announcement")
    machine.run("lab_stop controlplane KILL")
    wait_for(lambda: site_lab.announced() == site_lab.announced(lab.ENTRANCE6) == [1, 2], 32, "the routes to expire")
    machine.run("lab_controlplane_start")
    site_lab.wait_until_whole()


lab.run_checks()
