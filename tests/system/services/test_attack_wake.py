#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# sanitizers
"""Only its owner directs an address's pushes, and only to a device that agrees. The gateway hides the token.

    home relay == Web Push ==> TLS proxy ==> gateway == APNs, FCM ==> provider
"""
import copy
import pathlib
import signal

from fixtures import letters, waking
from fixtures.push_provider import HANG, Device, Provider, b64, error, unb64
from fixtures.waking import GONE, LATER, NO_KEY, OK, REJECTED, UNKNOWN, WRONG_CODE, Sleeper
from lab import check, expect, run_checks, wait_for

PROXY = "11.0.0.10"
waking.isolate(PROXY)
HOME, GATEWAY = letters.Relay(), letters.Relay()
PROVIDER = Provider(GATEWAY.folder, waking.PUBLIC)
GATEWAY_LINES = PROVIDER.lines + PROVIDER.key_lines + f"gateway = HTTPS://{PROXY}/"


def sleeper(**more):
    return Sleeper(HOME, Device(PROVIDER, "web", **more))


def refusal(act, *arguments, **more):
    try:
        return act(*arguments, **more)
    except letters.Refused as refused:
        return refused.status, refused.reason


def endpoint(subscription, relay=GATEWAY):
    return waking.endpoint(relay, subscription)


@check("a token counts only with the code of its own test push, and a device gets few of those")
def _():
    one = sleeper(calls=True)
    expect("tests", [refusal(one.test)[0] for _ in range(5)], [OK] * 4 + [429])
    other = sleeper().register()
    one.code, one.secret = other.code, other.secret
    expect("with another token's code", (one.put(one.key), one.ring()), (WRONG_CODE, UNKNOWN))


@check("a contact cannot redirect or remove the pushes of an address")
def _():
    owner, contact = sleeper().register(), sleeper().register()
    forged = copy.copy(contact.key)
    forged.address = owner.key.address
    expect("with its own key", refusal(contact.put, contact.key, forged), (403, letters.NOT_THE_KEY))
    forged.public = owner.key.public
    expect("with the owner's", refusal(contact.put, forged), (403, letters.SIGNATURE))
    expect("far ahead", refusal(contact.put, contact.key, months_ahead=3), (400, 2))
    expect("last addresses", [contact.put(last=one.key.address) for one in (contact, owner)], [OK, UNKNOWN])
    contact.ask("POST", "/v1/wake/remove", lambda _: owner.key.address)
    owner.letter().next()


@check("a flood of letters and calls makes few pushes")
def _():
    one = sleeper(calls=True).register()
    begun = PROVIDER.now()
    for _ in range(10):
        one.letter()
        one.ring()
    wait_for(lambda: len(one.device.pushes) >= 2, 10, "two pushes")
    sleeper().register()
    assert len(one.device.pushes) <= 2 + (PROVIDER.now() - begun) // 4, len(one.device.pushes)


@check("a token survives kill -9, and no file or log shows it")
def _():
    one = sleeper().register()
    HOME.kill()
    HOME.start("services")
    one.letter().next()
    for path in filter(pathlib.Path.is_file, HOME.folder.rglob("*")):
        assert not any(part in path.read_bytes() for part in (one.device.name.encode(), one.key.address, one.secret)), path


@check("the gateway wakes an app for a relay that has no key of it")
def _():
    voip = Device(PROVIDER, "apns")
    for platform, more in ("apns", {"voip": voip.name}), ("fcm", {"calls": True}):
        device = Device(PROVIDER, platform, **more)
        expect("without the gateway", Sleeper(HOME, device).test()[0], NO_KEY)
        subscription = endpoint(device.subscription)
        expect("asked again", endpoint(device.subscription), subscription)
        assert device.name.encode() not in unb64(subscription["endpoint"].rpartition("/")[2])
        one = Sleeper(HOME, device, subscription).register()
        expect("a call", one.ring(), OK)
        (voip if platform == "apns" else device).next()
        device.answers = [error("apns", 410) if platform == "apns" else error("fcm", 404, "UNREGISTERED")]
        one.letter().next()
        wait_for(lambda one=one: one.put() == GONE, 10, "the token to go at the home relay")


@check("the gateway refuses other apps, changed paths, and pushes without the subscription's secret")
def _():
    device = Device(PROVIDER, "apns")
    good = endpoint(device.subscription)
    expect("statuses", [refusal(endpoint, *wrong)[0] for wrong in (
        [device.subscription | {"topic": "org.example"}], [good], [[]], [device.subscription, HOME])], [400, 400, 400, 404])
    expect("results", [Sleeper(HOME, device, good | wrong).test()[0] for wrong in (
        {"endpoint": good["endpoint"] + "AAAA"}, {"keys": good["keys"] | {"auth": b64(bytes(16))}})], [GONE, REJECTED])
    expect("pushes", device.pushes, [])


@check("a reload reads a key again, names a bad one, and ends no subscription")
def _():
    device, file = Device(PROVIDER, "apns"), GATEWAY.folder / "apns.p8"
    one, key = Sleeper(HOME, device, endpoint(device.subscription)), file.read_bytes()
    file.write_text("no key")
    GATEWAY.relayctl("reload")
    wait_for(lambda: "apns.p8 holds no usable key" in " ".join(GATEWAY.relayctl("status").stdout.split()), 5, "the warning")
    expect("with the earlier key", Sleeper(GATEWAY, Device(PROVIDER, "apns")).test()[0], OK)
    assert "apns.p8 holds no usable key" in GATEWAY.relayctl("config", "check", str(GATEWAY.folder / "blindrelay.conf")).stdout
    GATEWAY.kill("controlplane")
    GATEWAY.start("controlplane")
    wait_for(lambda: "not woken" in GATEWAY.relayctl("status").stdout, 10, "the end of the earlier key")
    expect("without a key", one.test()[0], LATER)
    file.write_bytes(key)
    waking.reload(GATEWAY, GATEWAY_LINES)
    one.register()
    device.answers = [HANG]
    one.letter().next()
    expect("exits while a push hangs", [relay.kill("services", signal.SIGTERM) for relay in (HOME, GATEWAY)], [0, 0])
    GATEWAY.start("services").client().close()
    HOME.start("services")
    device.next()  # that push again


with HOME, GATEWAY:
    waking.publish(GATEWAY, PROXY)
    HOME.write_config(PROVIDER.lines + "delay = 0")
    GATEWAY.write_config(GATEWAY_LINES)
    HOME.start()
    GATEWAY.start()
    run_checks()
