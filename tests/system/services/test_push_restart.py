#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# sanitizers
"""A waiting push survives the end of relay-services. No other device is woken, and no disk gets the address."""
import signal
import struct
import subprocess

from fixtures import letters, waking
from fixtures.push_provider import Device, Provider, error
from fixtures.waking import Sleeper, counted
from lab import check, expect, run_checks, wait_for

waking.isolate()
RELAY = letters.Relay()
PROVIDER = Provider(RELAY.folder, waking.PUBLIC)
LINES, RUN = PROVIDER.lines + "delay = 0\n", RELAY.folder / "run"


def sleeper():
    return Sleeper(RELAY, Device(PROVIDER, "web")).register()


def throttled(times=1):
    """Returns a sleeper whose push waits for its retry."""
    one = sleeper()
    one.device.answers = [error("web", 429, "", 600)] * times
    one.letter().next()
    return one


def paced():
    """Returns a sleeper whose second push waits for 30 s."""
    one = sleeper()
    one.letter().next()
    one.letter()
    return one


def wait_for_count(line, word, count):
    wait_for(lambda: counted(RELAY, line, word) == count, 10, lambda: RELAY.relayctl("push").stdout)


def restart(*names, number=signal.SIGKILL):
    for name in names:
        RELAY.kill(name, number)
    RELAY.start(*names)


def files_with(one):
    return [path for path in RELAY.folder.rglob("*")
            if path.is_file() and path.stat().st_size and one.key.address in path.read_bytes()]


@check("a crash: pushes in retry and in pacing go out, but none for a device that was woken or has fetched")
def _():
    waiting = throttled(), paced()  # first, or they would overwrite the slots of the others
    woken, fetched = sleeper(), throttled()
    woken.letter().next()
    fetched.pull()
    wait_for_count("web", "accepted", 6)
    expect("files with the address", files_with(waiting[0]), [RUN / "pushes"] if IS_IN_MEMORY else [])
    restart("services")
    for one in waiting:
        one.device.next()
    wait_for_count("wakes", "waiting", 0)
    expect("other pushes", woken.device.pushes + fetched.device.pushes, [])
    expect("lost pushes", counted(RELAY, "wakes", "abandoned"), 0)


@check("a repeated letter wakes, because a crash may fall between storing it and noting its push")
def _():
    one = sleeper()
    for no_wake, result in (1, letters.STORED), (0, letters.ALREADY_THERE):
        body = struct.pack("!H2x32sB35x960x", 1, one.key.address, no_wake)
        expect("result", one.ask("POST", "/v1/letters", lambda client, body=body: client.credit + body)[0], result)
    one.device.next()


@check("a reload with other settings")
def _():
    one = throttled()
    waking.reload(RELAY, LINES + "[letters]\ncount = 99")
    one.device.next()


@check("an update restarts one program after the other, while the provider refuses")
def _():
    one = throttled(2)
    restart("controlplane", number=signal.SIGTERM)
    wait_for_count("web", "throttled", 1)
    restart("services", number=signal.SIGTERM)
    one.device.next()
    one.device.next()


@check("the push goes out before a reboot")
def _():
    one = paced()
    wait_for_count("wakes", "waiting", 1)
    expect("exits", [RELAY.kill(name, signal.SIGTERM) for name in ("services", "controlplane")], [0, 0])
    subprocess.run(["mount", "-t", "tmpfs", "-o", "mode=755", "none", RUN], check=True)
    RELAY.start()
    one.device.next()


@check("with [node] run in memory, both programs may crash; the address goes with its push, or with [push]")
def _():
    one = throttled()
    restart("services", "controlplane")
    one.device.next()
    wait_for(lambda: not files_with(one), 10, "the address to go")
    one = throttled()
    expect("files and modes", [(path, path.stat().st_mode & 0o777) for path in files_with(one)], [(RUN / "pushes", 0o600)])
    waking.reload(RELAY, "")
    expect("files with the address", files_with(one), [])


with RELAY:
    IS_IN_MEMORY = subprocess.check_output(["stat", "-fc", "%T", RUN]).strip() == b"tmpfs"
    RELAY.write_config(LINES)
    RELAY.start()
    try:
        run_checks()
    finally:
        subprocess.run(["umount", "--lazy", "--quiet", RUN], check=False)
