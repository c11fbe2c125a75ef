#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# limit: 300
# light
"""Pushes pass each platform's rules, directly and through a gateway. The clock of both relays jumps.

    home relay ==> gateway ==> provider, or Apple's sandbox
"""
import struct

from fixtures import letters, waking
from fixtures.push_provider import CONTACT, KEY_ID, TEAM, TOPIC, RESET, Device, Provider, error
from fixtures.waking import GONE, LATER, OK, REJECTED, Sleeper, counted
from lab import check, expect, run_checks, wait_for

PROXY, DEVELOPMENT = "11.0.0.10", "11.0.0.11"
waking.isolate(PROXY, DEVELOPMENT)
HOME, GATEWAY = letters.Relay(), letters.Relay()
PROVIDER, SANDBOX = Provider(GATEWAY.folder, waking.PUBLIC), Provider(HOME.folder, DEVELOPMENT)
LINES = PROVIDER.lines + "delay = 0\n"
GATEWAY_LINES = LINES + PROVIDER.key_lines + f"gateway = https://{PROXY}"
CLOCK = HOME.folder / "clock"


def direct(device):
    return Sleeper(GATEWAY, device)


def by_gateway(device):
    return Sleeper(HOME, device, waking.endpoint(GATEWAY, device.subscription))


def asleep(route, platform, **more):
    one = route(Device(PROVIDER, platform, **more)).register()
    one.device.asleep = True
    return one


def settle(platform):
    """Sends a push through both relays, behind those that are under way."""
    expect("a test push", by_gateway(Device(PROVIDER, platform)).test()[0], OK)


def jump(seconds, platform="apns"):
    """Moves the clock once no request can time out by that. A request to each relay then makes its timers fire."""
    settle(platform)
    PROVIDER.ahead = SANDBOX.ahead = PROVIDER.ahead + seconds
    CLOCK.with_suffix(".new").write_text(f"+{PROVIDER.ahead}")
    CLOCK.with_suffix(".new").rename(CLOCK)
    for relay in GATEWAY, HOME:
        relay.client().close()


def reason(code, name):
    return struct.pack("!HH", code, len(name)) + name.encode()


def status(relay):
    return " ".join(relay.relayctl("status").stdout.split())


def config_check(lines):
    with letters.Relay(lines) as relay:
        done = relay.relayctl("config", "check", str(relay.folder / "blindrelay.conf"))
    return " ".join((done.stdout + done.stderr).split())


@check("a letter reaches Chrome on a dozing Android, and does not ring through a gateway")
def _():
    asleep(direct, "web", system="android").letter().next()
    voip = Device(PROVIDER, "apns")
    push = asleep(by_gateway, "apns", visible=True, voip=voip.name).letter().next()
    expect("type and calls", (push.headers["apns-push-type"], voip.pushes), ("alert", []))


@check("FCM delays no push of a long chat, and the first ones are collapsible")
def _():
    phones = asleep(direct, "web", system="android"), asleep(direct, "fcm"), asleep(by_gateway, "fcm")
    for number in range(26):
        web, *apps = (one.letter().next() for one in phones)
        assert number >= 10 or ("topic" in web.headers and all("collapse_key" in app.body["android"] for app in apps))
        jump(31, "fcm")


@check("FCM wakes an iPhone for letters and calls")
def _():
    for route in direct, by_gateway:
        asleep(route, "fcm", system="iphone").letter().next()
        one = asleep(route, "fcm", system="iphone", visible=True, calls=True)
        letter = one.letter().next()
        expect("the call", one.ring(), OK)
        expect("alerts", [push.body["apns"]["payload"]["aps"]["alert"]["loc-key"] for push in (letter, one.device.next())],
               ["New message", "Incoming call"])


@check("an iPhone gets each alert, but three background pushes an hour; a letter beyond them wakes later")
def _():
    quiet = [asleep(route, "apns") for route in (direct, by_gateway)]
    loud = asleep(by_gateway, "apns", visible=True)
    for number in range(5):
        for device in [one.letter() for one in quiet]:
            if number < 2:
                device.next()
        loud.letter().next()
        jump(60)
    expect("early pushes", [one.device.pushes for one in quiet], [[], []])
    expect("a limit is no failure", [one.query() for one in quiet], [bytes([OK])] * 2)
    jump(2200)
    for one in quiet:
        one.device.next()


@check("FCM repeats a background push once if no fetch follows, so an iPhone beyond its limit wakes later")
def _():
    iphones, androids, loud = ([asleep(route, "fcm", **more) for route in (direct, by_gateway)]
                               for more in ({"system": "iphone"}, {}, {"system": "iphone", "visible": True}))
    for number in range(4):
        for one in androids + iphones * (number < 3):
            one.letter().next()
            one.pull()
        jump(31, "fcm")
    for one in iphones + loud:
        one.letter()
    wait_for(lambda: all(one.device.dropped for one in iphones), 10, "the fourth push")
    for one in loud:
        one.device.next()
    for seconds, woken in (3000, []), (700, iphones), (3700, []):
        jump(seconds, "fcm")
        for one in woken:
            one.device.next()
        settle("fcm")
        expect("other pushes", [one.device.pushes for one in iphones + androids + loud], [[]] * 6)


@check("a push that waits for its repetition outlasts a reload")
def _():
    device = asleep(direct, "fcm").letter()
    device.next()
    settle("fcm")
    waking.reload(GATEWAY, GATEWAY_LINES + "\ndeny = 11.0.0.99")
    device.next()
    jump(3700, "fcm")
    device.next()


@check("failed background pushes do not count at a gateway")
def _():
    one = by_gateway(Device(PROVIDER, "apns")).register()
    one.device.answers = [error("apns", 500, "InternalServerError")] * 2
    one.letter().next()
    for _ in range(2):
        jump(60)
        one.device.next()
    settle("apns")
    expect("after a success", one.query(), bytes([OK]))


@check("a reload at the gateway ends an app's pause within 75 s, and one at the device's relay at once")
def _():
    def refused(one):
        before = counted(HOME, "web", "throttled")
        one.device.answers = [error("fcm", 403)]
        one.letter().next()
        wait_for(lambda: counted(HOME, "web", "throttled") > before, 10, "the gateway's 503")

    def asks_again(act):
        before = counted(HOME, "web", "throttled"), counted(GATEWAY, "fcm", "paused")
        act()
        wait_for(lambda: counted(HOME, "web", "throttled") > before[0] and counted(GATEWAY, "fcm", "paused") > before[1], 10,
                 "another try")

    def reload(relay):
        expect("the reload", relay.relayctl("reload").returncode, 0)

    def resume_gateway():
        reload(GATEWAY)
        wait_for(lambda: "resumes in" not in GATEWAY.relayctl("push").stdout, 10, "the end of the pause")

    first, second = (asleep(by_gateway, "fcm", visible=True) for _ in range(2))
    refused(first)
    for _ in range(4):  # a relay that backed off would wait longer now
        asks_again(lambda: jump(76))
    resume_gateway()
    jump(76)
    first.device.next()
    refused(second)
    asks_again(lambda: reload(HOME))
    resume_gateway()
    reload(HOME)
    second.device.next()


@check("a push that Edge throttles comes later")
def _():
    one = asleep(direct, "web", system="edge")
    one.letter()
    wait_for(lambda: counted(GATEWAY, "web", "throttled") == 1, 10, "the 406")
    jump(400)
    one.device.next()


@check("config check warns of a contact that Apple refuses")
def _():
    asleep(direct, "web", system="safari").letter().next()
    for contact in "mailto:a.b@localhost", "https://localhost:8443/a.html", "mailto:a@relay.INVALID", "mailto:a.org":
        assert "Safari" in config_check(LINES.replace(CONTACT, contact)), contact
    assert "Safari" in config_check(LINES.replace("contact =", "# contact ="))
    for contact in CONTACT, "https://example.org:8443/a.test":
        assert "Safari" not in config_check(LINES.replace(CONTACT, contact)), contact


@check("one app has devices in Apple's sandbox and in production, and a fault in one environment spares the other")
def _():
    line = f"apns = {TEAM} {KEY_ID} {HOME.folder}/apns.p8 {TOPIC} {SANDBOX.url}\n"

    def tested(provider, *answers):
        device = Device(provider, "apns")
        device.answers = [error("apns", *answer) for answer in answers]
        return Sleeper(HOME, device).test()[0]
    for wrong in line.replace(TOPIC, ""), line.strip() + " org.example.other", line.replace("https", "http"):
        assert "TOPIC... [URL]" in config_check(LINES + wrong), wrong
    waking.reload(HOME, LINES + line + PROVIDER.key_lines)
    for provider in PROVIDER, SANDBOX:
        Sleeper(HOME, Device(provider, "apns")).register().letter().next()
    expect("unknown in both", tested(SANDBOX, (400, "BadDeviceToken")), GONE)
    expect("with a refused key", (tested(SANDBOX, (403, "InvalidProviderToken")), tested(PROVIDER)), (LATER, OK))
    waking.reload(HOME, LINES + line + PROVIDER.key_lines.replace("apns.p8", "missing.p8"))
    expect("with a missing key", (tested(SANDBOX), tested(PROVIDER)), (OK, LATER))


@check("the provider's reason for a test, a letter and a call passes the gateway")
def _():
    one = by_gateway(Device(PROVIDER, "fcm", calls=True))
    one.device.answers = [error("fcm", 401, "THIRD_PARTY_AUTH_ERROR")]
    expect("the test", one.test()[17:], reason(401, "THIRD_PARTY_AUTH_ERROR"))
    one.device.next()
    one.register()
    for act, result, *answer in (one.ring, OK, 400, "INVALID_ARGUMENT"), (one.letter, GONE, 404, "UNREGISTERED"):
        one.device.answers = [error("fcm", *answer)]
        act()
        expect("the reason", wait_for(lambda: one.query()[1:], 10, "the failure"), reason(*answer))
        wait_for(lambda result=result: one.query() == bytes([result]), 10, "the token's state")


@check("a reason outlasts a reload, but not its subscription")
def _():
    kept, removed = asleep(direct, "fcm"), asleep(direct, "fcm")
    for one in kept, removed:
        one.device.answers = [error("fcm", 400, "INVALID_ARGUMENT")]
        one.letter().next()
    settle("fcm")
    removed.ask("POST", "/v1/wake/remove", lambda _: removed.secret)
    removed.put(removed.key)
    waking.reload(GATEWAY, GATEWAY_LINES.replace(CONTACT, "mailto:other@example.org"))
    waking.reload(GATEWAY, GATEWAY_LINES)
    expect("answers", [one.query() for one in (kept, kept, removed)],
           [bytes([OK]) + reason(400, "INVALID_ARGUMENT"), bytes([OK]), bytes([OK])])


@check("a client does not learn why a server gave no answer")
def _():
    expect("a blocked host", direct(Device(PROVIDER, "web", url="https://127.0.0.1")).test()[17:], b"")
    one = asleep(direct, "web")
    one.device.answers = [RESET]
    one.letter().next()
    expect("a broken stream", wait_for(lambda: one.query()[1:], 10, "the failure"), bytes(2))
    one.pull()


@check("status has the reason of an exhausted quota and of a Web Push server, but no text that a client chose")
def _():
    for platform, code, name, shown in (("fcm", 429, "QUOTA_EXCEEDED", "QUOTA_EXCEEDED (HTTP 429)"),
                                        ("web", 418, "Call_this_number", "an error (HTTP 418)")):
        for _ in range(3):
            one = direct(Device(PROVIDER, platform))
            one.device.answers = [error(platform, code, name)]
            one.test()
        wait_for(lambda shown=shown: shown in status(GATEWAY), 10, shown)
        asleep(direct, platform)
    wait_for(lambda: "(HTTP" not in status(GATEWAY), 10, "the warnings to end")
    waking.reload(HOME, LINES.replace(CONTACT, "mailto:admin@localhost"))
    expect("Safari", Sleeper(HOME, Device(PROVIDER, "web", system="safari")).test()[0], REJECTED)
    wait_for(lambda: "BadJwtToken (HTTP 403): if users miss pushes, check [push] contact" in status(HOME), 10, "the advice")
    jump(901)
    wait_for(lambda: "BadJwtToken" not in status(HOME), 10, "the warning to expire")


with HOME, GATEWAY:
    CLOCK.write_text("+0")
    waking.publish(GATEWAY, PROXY)
    HOME.write_config(LINES)
    GATEWAY.write_config(GATEWAY_LINES)
    for each in HOME, GATEWAY:
        each.start("controlplane")
        each.start("services", LD_PRELOAD=waking.FAKETIME, FAKETIME_TIMESTAMP_FILE=str(CLOCK), FAKETIME_NO_CACHE="1")
    run_checks()
