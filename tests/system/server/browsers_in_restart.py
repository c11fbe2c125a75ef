#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Chromium and Firefox talk on by UDP, TCP and TLS through a crash and a restart of the dataplane. ICE never restarts."""
import pathlib

import lab
from fixtures import browser, endless_calls, firefox
from fixtures.restart_lab import restart

lab.enter(workers=2, front_lines="enabled = yes")
DIR = pathlib.Path(lab.LAB_DIR)


def await_messages(calls):
    """Waits for more new messages at each end than can have been on their way, or uncounted, before."""
    before = {name: call.status()[0] for name, call in calls.items()}

    def silent():
        return [name for name, call in calls.items() if any(now < then + 10 for now, then in zip(call.status()[0], before[name]))]
    lab.wait_for(lambda: not silent(), 15, lambda: f"messages by {silent()}")


browser.certify(DIR, firefox.HOST)
for program, host in (browser.Browser, lab.RELAY4), (firefox.Firefox, firefox.HOST):
    urls = {"udp": f"turn:{lab.RELAY4}", "tcp": f"turn:{lab.RELAY4}?transport=tcp", "tls": f"turns:{host}:443?transport=tcp"}
    with program(DIR) as running:
        tab = running.open(f"https://{lab.RELAY4}/")
        calls = {transport: endless_calls.InBrowser(tab, {"urls": url, "username": lab.LAB_USER, "credential": lab.LAB_PASSWORD})
                 for transport, url in urls.items()}
        await_messages(calls)
        for signal in "KILL", "TERM":
            restart(signal)
            await_messages(calls)
            print(f"{program.__name__} talks on after SIG{signal}", flush=True)
