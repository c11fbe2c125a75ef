#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Chromium calls with the snippets of docs/operators/webrtc.md, while the relay's machine has the ruleset of
docs/operators/firewall.md."""
import base64
import hmac
import json
import pathlib
import re
import socket
import time

import lab
from fixtures import browser
from lab import check, expect

lab.enter(auth="rest", front_lines="enabled = yes")
if lab.coturn():
    lab.skip("the pages are about our own programs")
DIR = pathlib.Path(lab.LAB_DIR)
EXPIRY = int(time.time()) + 86400


def snippet(page, language):
    text = re.search(f"```{language}\n(.*?)```", pathlib.Path(lab.ROOT, "docs/operators", page).read_text(), re.S)[1]
    return text.replace("relay.example.org", lab.RELAY4).replace("SECRET", lab.LAB_SECRET)


def call(urls, username, credential):
    servers = [{"urls": url, "username": username, "credential": credential} for url in urls]
    expect("calls", [PAGE.evaluate(f"({browser.CALL})({json.dumps(server)}, 5)") for server in servers],
           [{"received": 5, "ways": [transport]} for transport in ("udp", "tls")])


def call_as_application(language, pattern, username):
    """Calls by each scheme, host, port and transport that the pattern finds in an application's settings."""
    urls = ["{}:{}:{}?transport={}".format(*found) for found in re.findall(pattern, snippet("webrtc.md", language))]
    call(urls, username, base64.b64encode(hmac.digest(lab.LAB_SECRET.encode(), username.encode(), "sha1")).decode())


@check("the Python function makes iceServers that work")
def _():
    names = {}
    exec(snippet("webrtc.md", "python"), names)
    call(**names["ice_servers"]("4711")[0])


@check("the addresses for Synapse work with a Matrix id, which has colons of its own")
def _():
    call_as_application("yaml", r"(turns?):(.+):(\d+)\?transport=(\w+)", f"{EXPIRY}:@user:example.org:8448")


@check("the addresses for Nextcloud Talk work with a random name")
def _():
    call_as_application("sh", r"add (\w+) (.+):(\d+) (\w+)", f"{EXPIRY}:q7+Zk/09aBcDeFgH")


@check("the addresses for Prosody work with the expiry alone")
def _():
    call_as_application("lua", r'type = "(\w+)", host = "(.+)", port = (\d+), transport = "(\w+)"', str(EXPIRY))


@check("the ruleset admits the HTTP challenge of an ACME server")
def _():
    with lab.namespace("relay"):
        server = socket.create_server((lab.RELAY4, 80))
    with server, lab.namespace("client"):
        socket.create_connection((lab.RELAY4, 80), timeout=10).close()


expect("nft", lab.run_in("relay", "nft", "-f", "-", input=snippet("firewall.md", "nft")).stderr, "")
browser.certify(DIR)
with browser.Browser(DIR) as chromium:
    PAGE = chromium.open("about:blank")
    lab.run_checks()
