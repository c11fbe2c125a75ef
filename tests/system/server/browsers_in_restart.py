#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Chromium and Firefox talk on by UDP, TCP and TLS through a crash and a restart of the dataplane. ICE never restarts."""
import json
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
import browser  # noqa: E402
import firefox  # noqa: E402
import lab  # noqa: E402
from restart_lab import restart  # noqa: E402

lab.enter(workers=2, front_lines="enabled = yes")
DIR = pathlib.Path(lab.LAB_DIR)
# Each call writes the send time of its last echo into the document.
TALK = """async (server, name) => {
    const ends = [0, 1].map(() => new RTCPeerConnection({iceServers: [server], iceTransportPolicy: "relay"}));
    const [one, other] = ends;
    const [channel, echo] = ends.map(end => end.createDataChannel("talk", {negotiated: true, id: 0}));
    ends.forEach((end, i) => end.onicecandidate = event => event.candidate && ends[1 - i].addIceCandidate(event.candidate));
    echo.onmessage = event => echo.send(event.data);
    channel.onmessage = event => document.body.setAttribute(name, event.data);
    channel.onopen = () => setInterval(() => channel.send(String(Date.now())), 50);
    await one.setLocalDescription(await one.createOffer());
    await other.setRemoteDescription(one.localDescription);
    await other.setLocalDescription(await other.createAnswer());
    await one.setRemoteDescription(other.localDescription);
    return true;
}"""


def await_echoes(page, names):
    now = page.evaluate("Date.now()")

    def silent():
        return [name for name in names if page.evaluate(f"Number(document.body.getAttribute('{name}'))") <= now]
    lab.wait_for(lambda: not silent(), 15, lambda: f"an echo by {silent()}")


browser.certify(DIR, firefox.HOST)
for program, host in (browser.Browser, lab.RELAY4), (firefox.Firefox, firefox.HOST):
    urls = {"udp": f"turn:{lab.RELAY4}", "tcp": f"turn:{lab.RELAY4}?transport=tcp", "tls": f"turns:{host}:443?transport=tcp"}
    with program(DIR) as running:
        tab = running.open(f"https://{lab.RELAY4}/")
        for transport, url in urls.items():
            server = {"urls": url, "username": lab.LAB_USER, "credential": lab.LAB_PASSWORD}
            tab.evaluate(f"({TALK})({json.dumps(server)}, '{transport}')")
        await_echoes(tab, urls)
        for signal in "KILL", "TERM":
            restart(signal)
            await_echoes(tab, urls)
            print(f"{program.__name__} talks on after SIG{signal}", flush=True)
