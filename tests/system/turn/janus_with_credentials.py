#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Debian's Janus gets a tenant's credentials by HTTP, and echoes a call through the relay: make test-long T=janus.

    Janus == HTTPS, then TURN ==> relay <== UDP == aiortc, which learns only Janus's relayed candidates
    client, or the relay's machine                  peer
"""
import asyncio
import contextlib
import http.client
import json
import pathlib
import re
import subprocess

from aiortc import RTCConfiguration, RTCPeerConnection, RTCSessionDescription
from aiortc.mediastreams import AudioStreamTrack

import lab
from fixtures import authority
from lab import check, expect, wait_for

lab.enter(auth="rest", front_lines="enabled = yes")
CONFIG, FOLDER = pathlib.Path(lab.LAB_CONFIG), pathlib.Path(lab.LAB_DIR)
KEY, FRAMES = "3c" * 32, 50
LIBRARIES = next(pathlib.Path("/usr/lib").glob("*/janus"))
CERTIFICATE = authority.Certificate(authority.ISSUER, "relay.lab").write(FOLDER / "chain.pem", FOLDER / "key.pem")
CONFIG.write_text(f"{CONFIG.read_text()}[front]\n{CERTIFICATE}\n[turn]\ntenant = janus secret={'5a' * 32} api-key={KEY}\n"
                  "[services]\nenabled = yes\n")
(FOLDER / "root.pem").write_bytes(authority.ROOT.pem)
(FOLDER / "hosts").write_text(f"127.0.0.1 localhost\n{lab.RELAY4} relay.lab\n")
expect("the reload", lab.relayctl("reload").returncode, 0)
lab.shell("lab_services_start")  # it must not get Janus's connections


def post(where, path, **message):
    """Sends a request to Janus's own API. Without a message, it waits for the session's next event."""
    with lab.namespace(where), contextlib.closing(http.client.HTTPConnection("127.0.0.1", 8088, timeout=60)) as connection:
        connection.request("POST" if message else "GET", f"/janus{path}",
                           json.dumps({"transaction": "t", **message}) if message else None)
        return json.load(connection.getresponse())


@contextlib.contextmanager
def janus(where, url, method):
    folder = FOLDER / "janus"
    for kind, name in ("plugins", "echotest"), ("transports", "http"):
        (folder / kind).mkdir(parents=True, exist_ok=True)
        (link := folder / kind / f"libjanus_{name}.so").unlink(missing_ok=True)
        link.symlink_to(LIBRARIES / kind / link.name)
    (folder / "janus.transport.http.jcfg").write_text('general: { http = true; port = 8088; ip = "127.0.0.1"; }\n')
    (folder / "janus.jcfg").write_text(f"""
        general: {{ plugins_folder = "{folder}/plugins"; transports_folder = "{folder}/transports"; }}
        nat: {{ turn_rest_api = "{url}"; turn_rest_api_key = "{KEY}"; turn_rest_api_method = "{method}";
                allow_force_relay = true; }}\n""")
    # `ip netns exec` has made a mount namespace.
    script = (f"mount --bind {FOLDER}/root.pem /etc/ssl/certs/ca-certificates.crt; mount --bind {FOLDER}/hosts /etc/hosts; "
              f"exec janus -F {folder} -C {folder}/janus.jcfg")

    def answers():
        with contextlib.suppress(OSError):
            return post(where, "/info")
    with (FOLDER / "janus.log").open("a") as log:
        process = subprocess.Popen(["ip", "netns", "exec", f"{lab.LAB_NAME}-{where}", "sh", "-ec", script], cwd=folder,
                                   stdout=log, stderr=log)
    try:
        wait_for(answers, 30, "Janus")
        yield
    finally:
        process.kill()
        process.wait()


async def echo(where):
    session = f"/{post(where, '', janus='create')['data']['id']}"
    handle = f"{session}/{post(where, session, janus='attach', plugin='janus.plugin.echotest')['data']['id']}"
    caller, track = RTCPeerConnection(RTCConfiguration([])), asyncio.Future()
    caller.on("track", track.set_result)
    caller.addTrack(AudioStreamTrack())
    try:
        await caller.setLocalDescription(await caller.createOffer())
        post(where, handle, janus="message", body={"audio": True},
             jsep={"type": "offer", "sdp": caller.localDescription.sdp, "trickle": False, "force_relay": True})
        while "jsep" not in (event := post(where, session)):
            assert event["janus"] not in ("error", "hangup", "keepalive"), event
        expect("Janus's candidates", sorted(set(re.findall(r" typ (\w+)", event["jsep"]["sdp"]))), ["relay"])
        await caller.setRemoteDescription(RTCSessionDescription(event["jsep"]["sdp"], "answer"))
        for _ in range(FRAMES):
            await (await track).recv()
    finally:
        await caller.close()


def call(where, url, method):
    def billed():
        row, = json.loads(lab.relayctl("-j", "tenants").stdout)
        return row["to_peer_bytes"], row["to_client_bytes"]
    before = billed()
    with janus(where, url, method), lab.namespace("peer"):
        asyncio.run(asyncio.wait_for(echo(where), 120))
    wait_for(lambda: all(now - then > FRAMES * 12 for now, then in zip(billed(), before)), 10, "the tenant's bill")


@check("Janus on another machine, by HTTPS with POST")
def _():
    call("client", "https://relay.lab:5349/credentials", "POST")


@check("Janus on another machine, by HTTPS with GET")
def _():
    call("client", "https://relay.lab/credentials", "GET")


@check("Janus on the relay's machine, by HTTP")
def _():
    call("relay", "http://127.0.0.1:9480/credentials", "POST")


@check("a front that replaces another serves Janus, too")
def _():
    old = lab.pid("front")
    done = lab.run_in("relay", "sh", "-c", 'exec "$0" -r "$1" --replace >>"$2" 2>&1', lab.LAB_BIN + "/relay-front",
                      FOLDER / "run", FOLDER / "front.log")
    expect("the replacement", done.returncode, 0)
    new, = set(re.findall(r"pid=(\d+)", lab.run_in("relay", "ss", "-Hltnp", "sport = :9480").stdout)) - {str(old)}
    (FOLDER / "front.pid").write_text(new)
    call("relay", "http://127.0.0.1:9480/credentials", "GET")
    call("client", "https://relay.lab:5349/credentials", "POST")


lab.run_checks()
