#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""A call wakes a sleeping contact, whose relay does not see the caller.

  a -- own relay == mesh, with a middle relay == far relay -- b, and the push provider
"""
import json
import time
import urllib.request

import lab
import pairs
from fixtures import mesh_lab, people
from fixtures.people import QUIET, Run
from fixtures.push_provider import Device, Provider, error
from lab import check, expect

pairs.enter("a=none b=none", relays=3, front_lines="enabled = yes\nmetrics = 127.0.0.1:9478",
            services_lines="enabled = yes", quiet=1)
if lab.coturn():
    lab.skip("relay-services is not coturn's")
OWN, FAR, _ = RELAYS = [pairs.relay(number) for number in (1, 2, 3)]
with lab.namespace("b"):
    PROVIDER = Provider(people.folder("push"), pairs.host("b").address4)
FAR.configure("[services]", PROVIDER.lines + PROVIDER.key_lines + "[names]\npuzzle = 8\n[services]")
for one in RELAYS:
    mesh_lab.join(one, *[f"seed = {mesh_lab.key(OWN)} {OWN.address4}"] * (one is not OWN))
lab.wait_for(lambda: all(mesh_lab.told(one, "mesh")["records"] == 2 for one in RELAYS), 30, "the mesh")
lab.wait_for(lambda: "accepted" in FAR.ctl("push").stdout, 10, "relay-services")
people.HOSTS.update(alice="a", carol="a", bob="b")
lab.AFTER_CHECK.append(people.close_all)
for who, other, relay in ("alice", "bob", OWN), ("bob", "alice", FAR):
    said = Run(who, "id", "--relay", relay.address4, "--relay-key", mesh_lab.key(relay)).ends(0)
    Run(other, "contacts", "add", who, "blindrelay:" + said.split("blindrelay:")[1].split()[0]).ends(0)
# The metrics lag by some seconds, so the failure that the last check reads happens now.
REFUSED = Device(PROVIDER, "apns")
REFUSED.answers = [error("apns", 400, "BadTopic")]
people.place("subscription").write_text(json.dumps(REFUSED.subscription))
Run("bob", "wake", "on", people.place("subscription")).ends(2)


def metrics():
    with lab.namespace(FAR.space):
        return urllib.request.build_opener(urllib.request.ProxyHandler({})).open("http://127.0.0.1:9478/metrics").read().decode()


def subscribe(**more):
    device = Device(PROVIDER, "web", **more)
    people.place("subscription").write_text(json.dumps(device.subscription))
    Run("bob", "wake", "on", people.place("subscription")).ends(0)
    Run("bob", "wake", "push", device.next().payload).ends(0, "wakes this device")
    return device


@check("a call wakes the contact and is answered, also a hidden one")
def _():
    rules = ("add table inet seen; add chain inet seen out { type filter hook output priority 0; };"
             f"add rule inet seen out ip daddr {FAR.address4} counter")
    expect("nft", lab.run_in("a", "nft", rules).stderr, "")
    for options in [], ["--hidden"]:
        device, begun = subscribe(calls=True), time.time()
        caller = Run("alice", "call", "bob", *QUIET, "--duration", "1", *options)
        push = device.next()
        expect("urgency and lifetime", (push.headers["urgency"], push.headers["ttl"]), ("high", "30"))
        lab.timed("wake-call", round(1000 * (push.time - begun)), 2000, case="".join(options))
        callee = Run("bob", "answer", "--auto", "--once", *QUIET)
        caller.ends(0, "waking the contact's device")
        callee.ends(0)
    assert "packets 0 " in lab.run_in("a", "nft", "list table inet seen").stdout


@check("a stranger calls a name at the far relay, which does not see the lookup either")
def _():
    at = f"@{FAR.address4}#{mesh_lab.key(FAR)}"
    Run("bob", "name", "claim", "bob").ends(0)
    Run("carol", "id", "--relay", OWN.address4, "--relay-key", mesh_lab.key(OWN)).ends(0)
    Run("carol", "call", "@nobody" + at, *QUIET).ends(4, "no such name")
    Run("carol", "call", "@b", *QUIET).ends(2, "3 to 30")
    Run("carol", "call", f"@bob@{FAR.address4}", "--hidden", *QUIET).ends(3, "#KEY")
    for options, is_first in (["--hidden", "-v"], True), ([], False):
        device = subscribe(calls=True)
        caller = Run("carol", "call", "@Bob" + at, *QUIET, "--duration", "1", *options)
        device.next()
        Run("bob", "answer", "--auto", "--once", *QUIET).ends(0)
        said = caller.ends(0, "answered")
        expect(said, ("found @bob" in said, "hidden by way of" in said), (is_first, is_first))
    assert "packets 0 " in lab.run_in("a", "nft", "list table inet seen").stdout


@check("the caller gives up if the contact sleeps on, and the user can end the wait")
def _():
    subscribe(calls=True)
    Run("alice", "call", "bob", *QUIET, "--timeout", "3").ends(4, "waking")
    Run("alice", "call", "bob", *QUIET).says("waking").interrupt().ends(130)


@check("a covered call wakes no device, and no call wakes one that takes only letters")
def _():
    for calls, options in (True, ["--cover", "call"]), (False, []):
        device = subscribe(calls=calls)
        assert "waking" not in Run("alice", "call", "bob", *QUIET, *options).ends(4)
        expect("pushes", device.pushes, [])


@check("a forwarded letter wakes after the default delay, and the metrics count it")
def _():
    device, begun = subscribe(calls=True), time.time()
    Run("alice", "send", "bob", "--text", "good morning").ends(0)
    push = device.next()
    assert push.headers["ttl"] == "86400" and push.time - begun > 2.9
    lab.timed("wake-letter", round(1000 * (push.time - begun)), 12000)
    assert int(metrics().split('blindrelay_pushes_total{provider="web",result="accepted"} ')[1].split()[0]) > 0


@check("the metrics have the provider's reason")
def _():
    lab.wait_for(lambda: 'push_error_status{provider="apns",reason="BadTopic"} 400' in metrics(), 25, "the reason")


lab.run_checks()
