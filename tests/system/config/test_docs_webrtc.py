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
from xml.etree import ElementTree

import lab
from fixtures import browser
from lab import check, expect

lab.enter(auth="rest", front_lines="enabled = yes")
if lab.coturn():
    lab.skip("the pages are about our own programs")
DIR = pathlib.Path(lab.LAB_DIR)
EXPIRY = int(time.time()) + 86400
PASSWORD = "5f1d0c9b7a3e48e2" * 2
URL = r"(turns?):([^:]+):(\d+)\?transport=(\w+)"


def snippet(page, language, heading=""):
    """Returns the first block in this language below the heading."""
    text = pathlib.Path(lab.ROOT, "docs/operators", page).read_text()
    text = re.search(f"# {heading}.*?```{language}\n(.*?)```", text, re.S)[1].replace("PASSWORD", PASSWORD)
    return text.replace("relay.example.org", lab.RELAY4).replace("SECRET", lab.LAB_SECRET)


def call(urls, username, credential, ways=("udp", "tls")):
    servers = [{"urls": url, "username": username, "credential": credential} for url in urls]
    expect("calls", [PAGE.evaluate(f"({browser.CALL})({json.dumps(server)}, 5)") for server in servers],
           [{"received": 5, "ways": [transport]} for transport in ways])


def call_by_secret(addresses, username):
    """Calls by each scheme, host, port and transport."""
    urls = ["{}:{}:{}?transport={}".format(*address) for address in addresses]
    call(urls, username, base64.b64encode(hmac.digest(lab.LAB_SECRET.encode(), username.encode(), "sha1")).decode())


def call_as_application(language, pattern, username):
    """Calls by each address that the pattern finds in an application's settings."""
    call_by_secret(re.findall(pattern, snippet("webrtc.md", language)), username)


@check("the Python function makes iceServers that work")
def _():
    names = {}
    exec(snippet("webrtc.md", "python"), names)
    call(**names["ice_servers"]("4711")[0])


@check("the addresses for Synapse work with a Matrix id, which has colons of its own")
def _():
    call_as_application("yaml", URL, f"{EXPIRY}:@user:example.org:8448")


@check("the addresses for Nextcloud Talk work with a random name")
def _():
    call_as_application("sh", r"add (\w+) (.+):(\d+) (\w+)", f"{EXPIRY}:q7+Zk/09aBcDeFgH")


@check("the addresses for Prosody work with the expiry alone")
def _():
    call_as_application("lua", r'type = "(\w+)", host = "(.+)", port = (\d+), transport = "(\w+)"', str(EXPIRY))


@check("the addresses for LiveKit work with a participant's id")
def _():
    servers = re.findall(r"host: (.+), port: (\d+), protocol: (\w+)", snippet("webrtc.md", "yaml", "LiveKit"))
    call_by_secret([("turns", host, port, "tcp") if protocol == "tls" else ("turn", host, port, protocol)
                    for host, port, protocol in servers], f"{EXPIRY}:PA_4711")


@check("the addresses for BigBlueButton and pion work, and the first are in well-formed XML")
def _():
    ElementTree.fromstring(snippet("webrtc.md", "xml"))
    for language in "xml", "go":
        call_as_application(language, URL, f"{EXPIRY}:w_4711")


@check("the fixed user for Asterisk works by TCP")
def _():
    config = pathlib.Path(lab.LAB_CONFIG)
    config.write_text(re.sub(r"(?m)^auth = .*\n", "", config.read_text()) + snippet("webrtc.md", "ini", "Asterisk"))
    done = lab.relayctl("reload")
    expect(done.stderr, done.returncode, 0)
    asterisk = dict(re.findall(r"turn(\w+) = (.+)", snippet("webrtc.md", "ini", "Asterisk.*?rtp.conf")))
    call([f"turn:{asterisk['addr']}?transport=tcp"], asterisk["username"], asterisk["password"], ["tcp"])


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
