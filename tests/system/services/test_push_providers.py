#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# limit: 300
# light
# races
"""Pushes reach the imitated providers, and each of their errors has its effect. The clock of relay-services jumps."""
import time

from fixtures import letters, waking
from fixtures.push_provider import HANG, RESET, Device, Provider, error
from fixtures.waking import GONE, LATER, OK, UNKNOWN, Sleeper, counted
from lab import check, expect, run_checks, wait_for

waking.isolate()
RELAY = letters.Relay()
PROVIDER = Provider(RELAY.folder, waking.PUBLIC)
CLOCK = RELAY.folder / "clock"


def sleeper(platform, **more):
    if platform == "fcm":
        more["visible"] = True  # or its push would be repeated during a later check
    return Sleeper(RELAY, Device(PROVIDER, platform, **more)).register()


def settle():
    """Sends a letter's push through the store and the push thread, behind all that is due."""
    Sleeper(RELAY, Device(PROVIDER, "web")).letter()
    expect("a test push", Sleeper(RELAY, Device(PROVIDER, "web")).test()[0], OK)
    time.sleep(0.05)


def jump(seconds):
    settle()
    PROVIDER.ahead += seconds
    CLOCK.with_suffix(".new").write_text(f"+{PROVIDER.ahead}")
    CLOCK.with_suffix(".new").rename(CLOCK)
    settle()


def comes_after(device, last, seconds):
    """Asserts that the next push comes after that time, with its jitter, and not before."""
    jump(seconds * 6 // 10)
    jump(seconds * 7 // 10 + 2)
    push = device.next()
    assert push.time - last.time > seconds * 0.9, f"after {push.time - last.time:.0f} s, not {seconds}"
    return push


def failing(platform, *errors):
    one = sleeper(platform)
    one.device.answers = [error(platform, *each) for each in errors]
    return one, one.letter().next()


@check("letters and calls have the form of each provider, and a token for calls gets no test push")
def _():
    voip = Device(PROVIDER, "apns")
    web, fcm, apns = sleeper("web", calls=True), sleeper("fcm", calls=True), sleeper("apns", visible=True, voip=voip.name)
    silent = sleeper("apns")
    expect("Web Push", [*map(web.letter().next().headers.get, ("ttl", "topic", "urgency"))], ["86400", "wake", "high"])
    expect("FCM", fcm.letter().next().body["android"], {"priority": "high", "ttl": "86400s", "collapse_key": "w"})
    expect("APNs", [one.letter().next().headers["apns-push-type"] for one in (apns, silent)], ["alert", "background"])
    expect("pushes for calls", voip.pushes, [])
    expect("calls", [one.ring() for one in (web, fcm, apns, silent)], [OK, OK, OK, UNKNOWN])
    expect("their pushes", (web.device.next().headers["urgency"], fcm.device.next().body["android"]["ttl"],
                            voip.next().headers["apns-push-type"]), ("high", "30s", "voip"))


@check("letters within 30 s share one push; a pull cancels it; a receipt causes none")
def _():
    one = sleeper("web")
    first = one.letter().next()
    for _ in range(5):
        one.letter()
    assert comes_after(one.device, first, 30).payload != first.payload
    one.letter()
    one.pull()
    one.letter(wake=1)
    jump(100)
    expect("further pushes", one.device.pushes, [])
    wait_for(lambda: counted(RELAY, "wakes", "merged") >= 4, 5, "merged wakes")


@check("a token that is gone gets no further push, and its owner is told")
def _():
    gone = [failing(platform, answer)[0] for platform, *answer in (
        ("apns", 410, "Unregistered"), ("apns", 400, "BadDeviceToken"), ("apns", 400, "DeviceTokenNotForTopic"),
        ("fcm", 404, "UNREGISTERED"), ("fcm", 403, "SENDER_ID_MISMATCH"), ("web", 404), ("web", 410))]
    wait_for(lambda: all(one.put() == GONE for one in gone), 10, "the tokens to go")
    devices = [one.letter() for one in gone]
    jump(100)
    expect("pushes", sum(len(device.pushes) for device in devices), 0)


@check("a rejected push is not repeated, and stops no other")
def _():
    rejected = [failing(platform, answer)[0] for platform, *answer in (
        ("web", 401), ("web", 403), ("fcm", 401, "THIRD_PARTY_AUTH_ERROR"), ("fcm", 400, "INVALID_ARGUMENT"))]
    jump(100)
    expect("pushes and states", [(one.device.pushes, one.put()) for one in rejected], [([], OK)] * 4)
    wait_for(lambda: counted(RELAY, "web", "rejected") == 2, 5, "the count")


@check("a throttled token waits alone")
def _():
    for platform, answer, seconds in (("apns", (429, "TooManyRequests"), 3600), ("fcm", (429, "QUOTA_EXCEEDED"), 60),
                                      ("fcm", (429, "QUOTA_EXCEEDED", 300), 300), ("web", (429, "", 200), 200),
                                      ("web", (503, "", 100), 100), ("web", (507,), 10)):
        one, push = failing(platform, answer)
        sleeper(platform)
        comes_after(one.device, push, seconds)


@check("retries double their pause, and end after the eighth")
def _():
    one, push = failing("web", *[(500,)] * 10)
    for seconds in 10, 20, 40, 80, 160, 320, 640, 900:
        push = comes_after(one.device, push, seconds)
    jump(2000)
    expect("further pushes", one.device.pushes, [])


@check("a server error concerns one device; those of five pause the app, and status has the reason")
def _():
    for platform, reason in ("apns", "ServiceUnavailable"), ("fcm", "UNAVAILABLE"):
        one, push = failing(platform, (503, reason))
        settle()
        expect("another device", Sleeper(RELAY, Device(PROVIDER, platform)).test()[0], OK)
        comes_after(one.device, push, 10)
        for seconds, count in (10, 6), (20, 1):
            settle()
            for _ in range(count):
                other = Sleeper(RELAY, Device(PROVIDER, platform))
                other.device.answers = [error(platform, 503, reason)]
                expect("its own error", other.test()[0], LATER)
            jump(seconds - 9)
            expect("in the pause", Sleeper(RELAY, Device(PROVIDER, platform)).test()[0], LATER)
            jump(10)
        wait_for(lambda word=reason: word in RELAY.relayctl("status").stdout, 5, "the reason")
        sleeper(platform)


@check("a call's push is repeated after an error")
def _():
    for platform in "fcm", "web":
        one = sleeper(platform, calls=True)
        one.device.answers = [error(platform, 500)]
        expect("the call", one.ring(), OK)
        first = one.device.next()
        jump(3)
        expect("the same push", one.device.next().payload, first.payload)


@check("one broken stream does not pause the app")
def _():
    one = Sleeper(RELAY, Device(PROVIDER, "apns"))
    one.device.answers = [RESET]
    expect("two tests", (one.test()[0], one.test()[0]), (LATER, OK))


@check("a bearer token serves for 50 minutes, and is renewed early if the provider ends it")
def _():
    for platform, answer in ("apns", (403, "ExpiredProviderToken")), ("fcm", (401,)):
        jump(3001)
        first = sleeper(platform).letter().next().headers["authorization"]
        jump(2800)
        one, push = failing(platform, answer)
        assert first == push.headers["authorization"] != comes_after(one.device, push, 10).headers["authorization"]


@check("a reload without changes ends an app's pause and its warning, but not a token's pause")
def _():
    throttled, _ = failing("fcm", (429, "QUOTA_EXCEEDED", 86400))
    for platform, answer in ("apns", (403, "InvalidProviderToken")), ("fcm", (403,)):
        held = sleeper(platform, **({"visible": True} if platform == "apns" else {}))
        refused, _ = failing(platform, answer)
        wait_for(lambda: "then run relayctl reload" in RELAY.relayctl("status").stdout, 5, "the warning")
        before = counted(RELAY, platform, "paused")
        held.letter()
        wait_for(lambda name=platform, count=before: counted(RELAY, name, "paused") > count, 5, "a paused push")
        expect("the reload", RELAY.relayctl("reload").returncode, 0)
        held.device.next(), refused.device.next()
        wait_for(lambda: "not woken" not in RELAY.relayctl("status").stdout, 5, "the warning to end")
    expect("pushes to the throttled token", throttled.device.pushes, [])
    throttled.pull()


@check("a refused key stops its app for 20 minutes, with a warning")
def _():
    for platform, *errors in ("apns", (403, "InvalidProviderToken")), ("fcm", (403,)), ("fcm", (401,), (401,)):
        one, push = failing(platform, *errors)
        if len(errors) > 1:
            push = comes_after(one.device, push, 10)
        wait_for(lambda code=errors[0][0]: f"(HTTP {code})" in RELAY.relayctl("status").stdout, 5, "the warning")
        comes_after(one.device, push, 1200)
    wait_for(lambda: "not woken" not in RELAY.relayctl("status").stdout, 5, "the warning to end")
    jump(3001)
    PROVIDER.login_answers = [(400, {}, b'{"error":"invalid_grant"}')]
    expect("without a login", Sleeper(RELAY, Device(PROVIDER, "fcm")).test()[0], LATER)
    wait_for(lambda: "resumes in" in RELAY.relayctl("push").stdout, 5, "the pause")


@check("a push that hangs holds up no letter and no other push, and is repeated")
def _():
    one = sleeper("web")
    one.device.answers = [HANG]
    push = one.letter().next()
    sleeper("web").letter().next()
    jump(11)
    comes_after(one.device, push, 10)


with RELAY:
    CLOCK.write_text("+0")
    RELAY.write_config(PROVIDER.lines + PROVIDER.key_lines + "delay = 0")
    RELAY.start("controlplane")
    RELAY.start("services", LD_PRELOAD=waking.FAKETIME, FAKETIME_TIMESTAMP_FILE=str(CLOCK), FAKETIME_NO_CACHE="1")
    run_checks()
