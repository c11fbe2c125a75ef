#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""A relay loses its memory while pushes wait. It reports their number, and the sender's next fetch wakes the device."""
import json
import shutil
import signal
import time

from fixtures import letters, waking
from fixtures.push_provider import Device, Provider, error
from lab import check, expect, run_checks, wait_for

waking.isolate()
RELAY = letters.Relay()
PROVIDER = Provider(RELAY.folder, waking.PUBLIC)
HOUR, DAY = 3600, 86400
CLOCK = {"LD_PRELOAD": waking.FAKETIME, "FAKETIME_DONT_FAKE_MONOTONIC": "1"}


def relaycall(who, *arguments, **how):
    return waking.relaycall(RELAY, who, *arguments, **how, **CLOCK)


def boot(seconds_later):
    shutil.rmtree(RELAY.folder / "run")
    (RELAY.folder / "run").mkdir()
    PROVIDER.ahead += seconds_later
    CLOCK["FAKETIME"] = f"+{PROVIDER.ahead}"
    RELAY.start("controlplane").start("services", **CLOCK).client().close()


def reboot(number, seconds_later):
    for name in "services", "controlplane":
        RELAY.kill(name, number)
    boot(seconds_later)


def write_to(name, refusals=1):
    """Lets alice write to a new contact, whose provider refuses the push. Returns the contact's device."""
    device = Device(PROVIDER, "web")
    relaycall("alice", "contacts", "add", name, relaycall(name, "id", "--relay", "%s:%d" % RELAY.place)[0]["contact"])
    relaycall(name, "wake", "on", "-", text=json.dumps(device.subscription))
    relaycall(name, "wake", "push", device.next().payload)
    device.answers = [error("web", 429, "", 600)] * refusals
    relaycall("alice", "send", name, "--later", "--text", "hello")
    device.next()
    return device


def expect_woken(name, device):
    assert "hello" in [event.get("text") for event in relaycall(name, "wake", "push", device.next().payload)]


def expect_lost(count):
    wait_for(lambda: waking.counted(RELAY, "wakes", "abandoned") == count, 10, lambda: RELAY.relayctl("push").stdout)
    expect("the log tells it", f"pushes lost at the last stop: {count};" in RELAY.logs(), count > 0)


@check("a reboot while the provider refuses")
def _():
    device = write_to("bob", refusals=2)
    wait_for(lambda: waking.counted(RELAY, "web", "throttled") == 1, 10, "the refusal")
    reboot(signal.SIGTERM, 700)
    device.next()  # the last try before the stop
    relaycall("alice", "mail")
    expect_woken("bob", device)
    expect_lost(1)


@check("a power cut of three hours: no push for a device that has fetched")
def _():
    fetched = write_to("carol")
    relaycall("carol", "mail")  # alice is a stranger, and gets no receipt
    sleeping = {name: write_to(name) for name in ("dave", "erin")}
    wait_for(lambda: (RELAY.folder / "state-store/push-count").read_bytes() == b"\2\0\0\0", 10, "the count on disk")
    reboot(signal.SIGKILL, 3 * HOUR)
    expect_lost(2)
    expect("pushes without the sender", [device.pushes for device in sleeping.values()], [[], []])
    relaycall("alice", "mail")
    for name, device in sleeping.items():
        expect_woken(name, device)
    expect("other pushes", fetched.pushes, [])


@check("a loss is reported once")
def _():
    reboot(signal.SIGTERM, 0)
    expect_lost(0)


with RELAY:
    RELAY.write_config(PROVIDER.lines + "delay = 0\n")
    boot(DAY if time.time() % (30 * DAY) > 29 * DAY else 0)  # reminders end with the letter's month
    relaycall("alice", "id", "--relay", "%s:%d" % RELAY.place)
    run_checks()
