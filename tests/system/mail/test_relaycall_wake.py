#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""relaycall wake: bob subscribes at both of his relays, and alice writes to him."""
import functools
import json
import os
import shutil
import subprocess

from fixtures import letters, waking
from fixtures.push_provider import HANG, Device, Provider, error
from lab import check, expect, run_checks, wait_for

waking.isolate()
FIRST, SECOND = letters.Relay(), letters.Relay()
PROVIDER = Provider(FIRST.folder, waking.PUBLIC)
LINES = PROVIDER.lines + PROVIDER.key_lines + "delay = 0"
CLOCK = {}
RECORDS = FIRST.folder / "state-store/records"
PHONE, BROWSER = Device(PROVIDER, "apns"), Device(PROVIDER, "web")


def run(who, *arguments, **how):
    return waking.relaycall(FIRST, who, *arguments, **how, **CLOCK)


alice, bob = functools.partial(run, "alice"), functools.partial(run, "bob")


def states(events):
    return {event["relay"]: event["state"] for event in events if event.get("event") == "waking"}


def subscribe(who, subscription, **how):
    return states(who("wake", "on", "-", text="\ufeff" + json.dumps(subscription, indent=1).replace("\n", "\r\n"), **how))


def restart(days=None, wipe=False, records=None):
    """Also resets the limits of tokens."""
    FIRST.kill()
    if wipe:
        shutil.rmtree(FIRST.folder / "state-store")
    if records:
        shutil.rmtree(RECORDS)
        records.rename(RECORDS)
    if days:
        CLOCK.update(LD_PRELOAD=waking.FAKETIME, FAKETIME=f"+{days}d", FAKETIME_DONT_FAKE_MONOTONIC="1")
        PROVIDER.ahead = days * 86400
    FIRST.start("services", **CLOCK).client().close()


def wakes(text):
    BROWSER.pushes.clear()
    alice("send", "bob", "--later", "--text", text)
    assert text in [event.get("text") for event in bob("wake", "push", BROWSER.next().payload)]


def is_silent(device):
    waking.Sleeper(FIRST, Device(PROVIDER, "web")).register().letter().next()
    expect("pushes", device.pushes, [])


@check("each mistake has a message that names it")
def _():
    alice("wake", "key", code=3, said="[push] enabled")
    assert "switched off" in FIRST.relayctl("push").stdout
    waking.reload(FIRST, LINES)
    for wrong, code, said in (("", 2, "not a JSON object"), ({}, 2, "names no device"), ({"apns": "xy"}, 2, "in hex"),
                              (BROWSER.subscription | {"keys": {}}, 2, "p256dh"),
                              (PHONE.subscription | {"topic": "other"}, 3, "gateway"),
                              (Device(PROVIDER, "web", vapid="another").subscription, 2, "VAPID key")):
        subscribe(alice, wrong, code=code, said=said)
    alice("wake", "push", "nonsense", code=2, said="32 hex digits")


@check("one VAPID key serves both relays, and each test push confirms its own")
def _():
    BROWSER.vapid = bob("wake", "key")[0]["key"]
    expect("states", subscribe(bob, BROWSER.subscription), {0: "pending", 1: "pending"})
    first, second = BROWSER.next(), BROWSER.next()
    expect("after another payload", states(bob("wake", "push", "0" * 32)), {})
    expect("after the second", states(bob("wake", "push", second.payload.upper() + "\r\n")), {1: "active"})
    expect("after the first", states(bob("wake", "push", first.payload)), {0: "active"})
    expect("once more", (subscribe(bob, BROWSER.subscription), BROWSER.pushes), ({0: "active", 1: "active"}, []))
    expect("the key", bob("wake", "key")[0]["key"], BROWSER.vapid)
    bob("id", "--no-second-relay")


@check("a letter wakes, and its receipt does not")
def _():
    subscribe(alice, PHONE.subscription | {"apns": PHONE.name.upper()})
    expect("alice", states(alice("wake", "push", PHONE.next().payload)), {0: "active"})
    wakes("one")
    is_silent(PHONE)
    alice("mail")
    assert "received" in json.dumps(alice("sent"))
    wait_for(lambda: waking.counted(FIRST, "wakes", "followed") == 1, 5, "the count")


@check("a fetch restores the token at a relay that has lost its store")
def _():
    restart(wipe=True)
    expect("states", states(bob("mail")), {0: "active"})
    wakes("two")


@check("a backup holds no token, and after a restore a fetch brings it back without a test push")
def _():
    def store(verb):
        done = FIRST.relayctl("store", verb, FIRST.folder / "backup", "--file", FIRST.folder / "blindrelay.conf")
        expect(done.stderr, done.returncode, 0)
    store("backup")
    for name, folder in ("services", "state-store"), ("controlplane", "state"):
        FIRST.kill(name)
        shutil.rmtree(FIRST.folder / folder)
    store("restore")
    FIRST.start().client().close()
    expect("states and pushes", (states(bob("mail")), BROWSER.pushes), ({0: "active"}, []))
    wakes("restored")


@check("a fetch repeats a test push that was lost an hour ago")
def _():
    lost = Device(PROVIDER, "fcm")
    subscribe(alice, lost.subscription)
    lost.next()
    expect("at once", (states(alice("mail")), lost.pushes), ({}, []))
    restart(days=1)
    expect("later", states(alice("mail")), {0: "pending"})
    lost.next()


@check("a test push confirms the subscription of an app that was killed before the relay's answer")
def _():
    device = Device(PROVIDER, "web")
    device.answers = [HANG]
    (FIRST.folder / "subscription").write_text(json.dumps(device.subscription))
    with subprocess.Popen([FIRST.bin / "relaycall", "--identity", FIRST.folder / "alice", "wake", "on",
                           FIRST.folder / "subscription"], env=os.environ | CLOCK) as app:
        push = device.next()
        app.kill()
    expect("states", states(alice("wake", "push", push.payload)), {0: "active"})


@check("the app learns the provider's reason: of a test push at once, and of a letter's push at the next fetch")
def _():
    def failures(events):
        return [(one["state"], one["reason"], one.get("answer")) for one in events if one.get("event") == "waking"]
    safari = Device(PROVIDER, "web", vapid="another", system="safari")
    expect("the test", failures(alice("wake", "on", "-", text=json.dumps(safari.subscription), code=2, said="(HTTP 403)")),
           [("failed", "PUSH_REJECTED", "VapidPkHashMismatch (HTTP 403)")])
    restart()
    BROWSER.pushes.clear()
    BROWSER.answers = [error("web", 403, "BadJwtToken")]
    alice("send", "bob", "--later", "--text", "missed")
    BROWSER.next()
    expect("the letter", wait_for(lambda: failures(bob("mail")), 10, "the report"),
           [("failed", "PUSH_MISSED", "BadJwtToken (HTTP 403)")])
    expect("once more", failures(bob("mail")), [])


@check("a fetch tells of a token that is gone")
def _():
    restart()
    BROWSER.answers = [error("web", 410)]
    wakes("three")
    wait_for(lambda: states(bob("mail")) == {0: "gone"}, 10, "the report")
    subscribe(bob, BROWSER.subscription)
    expect("states", states(bob("wake", "push", BROWSER.next().payload)), {0: "active"})


@check("each fetch renews for 30 days")
def _():
    for days in 29, 58:
        restart(days)
        wakes(f"day {days}")


@check("a fetch fills the gap at a relay whose store was rolled back")
def _():
    saved = shutil.copytree(RECORDS, FIRST.folder / "saved")
    restart(59)
    expect("a renewal", states(bob("mail")), {})
    restart(records=saved)
    expect("after the rollback", states(bob("mail")), {0: "active"})
    restart(88.5)
    wakes("in the gap")


@check("a fetch restores a token that has expired")
def _():
    restart(150)
    expect("states", states(bob("mail")), {0: "active"})
    wakes("two months later")


@check("a damaged record stops no letter, and waking can be turned off without it")
def _():
    restart()
    (FIRST.folder / "bob.waking").write_text("damaged")
    expect("states", (states(bob("mail")), states(bob("wake", "off"))), ({0: "failed"}, {0: "off"}))
    alice("send", "bob", "--later", "--text", "unheard")
    is_silent(BROWSER)


with FIRST, SECOND:
    SECOND.write_config(LINES + "\n[registration]\nadmission = pow")
    for relay in FIRST.start(), SECOND.start():
        relay.client().close()
    bob("contacts", "add", "alice", alice("id", "--relay", "%s:%d" % FIRST.place)[0]["contact"])
    alice("contacts", "add", "bob", bob("id", "--relay", "%s:%d" % FIRST.place,
                                        "--second-relay", "%s:%d" % SECOND.place)[0]["contact"])
    run_checks()
