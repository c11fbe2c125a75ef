#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Counts what a day of relaycall costs a site, for the sizing in controlplane/site/README.md. `make test-long T=ceph`.

The store is 40 days old. Two contacts with push tokens each send 20 texts and fetch 20 times.
The OSD's log counts the operations.
"""
import collections
import json
import pathlib
import re

from fixtures import ceph_lab, shared_store, waking
from fixtures.push_provider import Device, Provider
from lab import check, expect, run_checks, wait_for

waking.isolate()
TEXTS, DAY_S, USERS = 20, 86400, {"alice": "bob", "bob": "alice"}
CEPH, CLOCK = ceph_lab.cluster(), {}
CEPH.run("ceph", "config", "set", "osd", "debug_ms", "1")


def set_clock(seconds):
    """Restarts relay-services with a clock that is so far ahead."""
    CLOCK.update(shared_store.clock(f"{seconds:+}"))
    PROVIDER.ahead = seconds
    if "services" in RELAY.processes:
        RELAY.kill()
    if seconds == 0:  # the step of 40 days would not be trusted
        CEPH.rados(RELAY.rados.split()[1], "rm", "clocks")
    RELAY.start("services", **CLOCK)


def run(who, *words, **how):
    return waking.relaycall(RELAY, f"{who}/identity", *words, **how, **CLOCK)


def meters():
    """Returns the accepted TCP connections, and the CPU time of the event loop."""
    names, values = re.findall("^Tcp: (.*)", pathlib.Path("/proc/net/snmp").read_text(), re.M)
    loop_ns = int(pathlib.Path(f"/proc/{RELAY.processes['services'].pid}/schedstat").read_text().split()[0])
    return collections.Counter({"connections": int(dict(zip(names.split(), values.split()))["PassiveOpens"]),
                                "ms of the event loop": loop_ns / 1e6})


def operations():
    """Counts the OSD's answers, without those to the beat and the sweep."""
    counts = collections.Counter()
    log = (CEPH.folder / "osd.0.log").read_text(errors="replace")
    for kind, steps in re.findall(r"--> .* osd_op_reply\(\d+ (letters|pile|records)\.\S+ \[(.*?)\]", log):
        if "truncate" in steps:  # if a month begins on this day
            counts["uploads of prekeys"] += 1
        elif "omap-cmp" in steps:
            counts[f"writes of {kind}"] += 1
        elif "by-keys" in steps:
            counts[f"reads of {kind}"] += 1
    return counts


@check("a text and its receipt take one prekey, and five writes at most")
def _():
    counts, earlier = collections.Counter(), operations()
    for number in range(1, TEXTS + 1):
        set_clock(number * (DAY_S + 600) // TEXTS)
        RELAY.client().close()
        before = meters()
        for who, other in USERS.items():
            run(who, "send", other, "--later", "--text", f"text {number}")
            expect("texts", [one["text"] for one in run(other, "mail") if one.get("event") == "text"], [f"text {number}"])
        counts += meters() - before
    counts += operations() - earlier
    for name, count in sorted(counts.items()):
        print(f"        {count / len(USERS):6.1f} {name} for each user")
    expect("prekeys", counts["writes of pile"], len(USERS) * TEXTS)
    assert counts["writes of letters"] <= 4 * len(USERS) * TEXTS


def subscribe(who):
    device = Device(PROVIDER, "apns")
    run(who, "wake", "on", "-", text=json.dumps(device.subscription))
    run(who, "wake", "push", device.next().payload)
    return device


@check("a new push token rewrites no hourly address, and wakes")
def _():
    earlier = operations()
    device = subscribe("bob")
    run("alice", "send", "bob", "--later", "--text", "wake up")
    device.next()
    writes = (operations() - earlier)["writes of records"]
    print(f"        {writes} writes")
    assert 0 < writes <= 3  # the token in two months, and an hour that may have begun


with shared_store.Machine("", ceph_lab.new_pool()) as RELAY:
    PROVIDER = Provider(RELAY.folder, waking.PUBLIC)
    RELAY.write_config(f"{PROVIDER.lines}{PROVIDER.key_lines}allow = {waking.PUBLIC}\n")
    RELAY.start("controlplane")
    set_clock(-40 * DAY_S)
    wait_for(lambda: b"clocks" in CEPH.rados(RELAY.rados.split()[1], "ls"), 30, "the store")
    set_clock(0)
    RELAY.client().close()
    CARDS = {user: run(user, "id", *RELAY.options())[0]["contact"] for user in USERS}
    for user, contact in USERS.items():
        run(user, "contacts", "add", contact, CARDS[contact])
        subscribe(user)
    run_checks()
