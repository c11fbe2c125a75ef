#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
"""One round of perf/scenarios/push: pushes for each second of CPU against nginx, and letters beside a hanging provider."""
import os
import statistics
import subprocess
import time

import lab
import letters
import waking
from push_provider import HANG, Device, Provider, tls_context

NGINX, DEVICES = "11.0.0.10", 50
waking.isolate(NGINX)


def rates(folder):
    tls_context(folder, NGINX)
    # `mirror` makes nginx read the body before it answers, as a provider has to.
    (folder / "nginx.conf").write_text(
        f"daemon off; master_process off; pid {folder}/nginx.pid; events {{}} http {{ access_log off; keepalive_requests 100000;"
        f"server {{ listen {NGINX}:443 ssl http2; ssl_certificate provider.pem; ssl_certificate_key provider.key;"
        "location / { mirror /answer; empty_gif; error_page 405 = /answer; } location /answer { return 200 '{}'; } } }")
    with waking.running("nginx", "-e", "stderr", "-c", folder / "nginx.conf"):
        lab.wait_for((folder / "nginx.pid").exists, 10, "nginx")
        for name in "bare", "apns", "floor", "web", "web-again":
            rate = subprocess.check_output(["taskset", "-c", str(max(os.sched_getaffinity(0))), lab.ROOT / "build/perf/push",
                                            name, f"https://{NGINX}", folder / "ca.pem", folder / "apns.p8", folder / name],
                                           timeout=90)
            lab.timed(name, int(rate), None, "pushes/s")


def delays(provider, **relays):
    """The relays take turns at storing a letter for a sleeping device."""
    clients, times = {name: relay.client() for name, relay in relays.items()}, {name: [] for name in relays}
    sleepers = [(name, waking.Sleeper(relay, Device(provider, "web")).register())
                for _ in range(DEVICES) for name, relay in relays.items()]
    for name, one in sleepers * 4:
        one.device.answers = [HANG] * (name == "hanging")
        begun = time.perf_counter()
        lab.expect("result", clients[name].put((one.key.address, os.urandom(960))), [letters.STORED])
        times[name].append(1000 * (time.perf_counter() - begun))
        time.sleep(0.005)  # the provider shares this process
    lab.wait_for(lambda: waking.counted(relays["hanging"], "web", "waiting") == DEVICES, 2, "pushes that hang")
    for name, values in times.items():
        lab.timed(name, statistics.mean(values), None)


with letters.Relay() as FIRST, letters.Relay() as SECOND:
    PROVIDER = Provider(FIRST.folder, waking.PUBLIC)
    rates(FIRST.folder)
    for each in FIRST, SECOND:
        each.write_config(PROVIDER.lines + "delay = 0")
    delays(PROVIDER, hanging=FIRST.start(), answering=SECOND.start())
