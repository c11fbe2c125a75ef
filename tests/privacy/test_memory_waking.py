#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# topic: services
"""Three minutes after devices were woken, the memory of relay-services holds no token, key or address of theirs.
While a push hangs the search does find its token, which shows that it can."""
import lab
from fixtures import letters, waking
from fixtures.push_provider import HANG, Device, Provider
from tests.privacy.search import Search

waking.isolate()
with letters.Relay() as relay:
    provider, secrets = Provider(relay.folder, waking.PUBLIC), {}
    relay.write_config(provider.lines + provider.key_lines + "delay = 0")
    clock, later = relay.folder / "clock", relay.folder / "later"
    clock.write_text("+0")
    later.write_text("+180")
    relay.start("controlplane").start("services", LD_PRELOAD=waking.FAKETIME, FAKETIME_TIMESTAMP_FILE=str(clock),
                                      FAKETIME_NO_CACHE="1")
    pid = relay.processes["services"].pid
    for platform in "apns", "fcm", "web":
        one = waking.Sleeper(relay, Device(provider, platform)).register()
        push = one.letter().next()
        one.pull()
        secrets |= {f"{platform} token": one.device.name.encode()[20:44], f"{platform} secret": one.secret[:24],
                    f"{platform} address": one.key.address[:24]}
    secrets |= {"auth": one.device.auth, "VAPID secret": one.token[85:109],
                "VAPID key": push.headers["authorization"][-24:].encode()}
    later.replace(clock)
    provider.ahead = 180
    search = Search([], secrets)
    lab.wait_for(lambda: not search.in_memory(pid)[0], 5, lambda: "no trace:\n" + "\n".join(search.in_memory(pid)[0]))

    waking.Sleeper(relay, Device(provider, "fcm")).register()  # by a new connection
    one = waking.Sleeper(relay, Device(provider, "web")).register()
    one.device.answers = [HANG]
    one.letter().next()
    assert Search([], {"token": one.device.name.encode()[20:44]}).in_memory(pid)[0], "the search is blind"
