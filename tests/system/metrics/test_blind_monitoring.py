#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""What operators see identifies no client: metrics, the log at debug and the report are searched while clients talk, by UDP,
TCP, TLS and the native protocol. The report also tells no secret and no address of the relay, wherever they stood.
"""
# light
# sanitizers
import base64
import hashlib
import hmac
import http.client
import os
import pathlib
import re
import time
import urllib.parse

import lab
from fixtures import front_lab
from lab import check, endpoint, expect, wait_for
from native import call
from native_lab import arrived, registered
from tests.privacy.search import Search

lab.enter(auth="static rest", node_lines="log = debug", front_lines="enabled = yes\nmetrics = 127.0.0.1:9478",
          turn_lines="# secret = secret-of-last-year", relay_ports="50000-50999")

HOSTS = lab.CLIENT4, lab.CLIENT6, lab.PEER4, lab.PEER6
FOLDER = pathlib.Path(lab.LAB_DIR)
PORTS, SECRETS = set(), {}


def know(name, value):
    """In the forms that a program might write it in."""
    value = value if isinstance(value, bytes) else value.encode()
    forms = {"as it is": value, "hexadecimal": value.hex().encode(), "HEXADECIMAL": value.hex().upper().encode(),
             "base64": base64.b64encode(value).rstrip(b"="), "in an URL": urllib.parse.quote_from_bytes(value).encode()}
    SECRETS.update({f"{name} ({form})": text[:64] for form, text in forms.items()})


def rest_client():
    name = f"{int(time.time()) + 600}:carol.white"
    know("name of a REST user", "carol.white")
    secret = hmac.new(lab.LAB_SECRET.encode(), name.encode(), hashlib.sha1).digest()
    return lab.client(user=name, password=base64.b64encode(secret).decode())


def talk():
    """All clients have a call, and some are refused."""
    know("name of a static user", lab.LAB_USER)
    know("name of a stranger", "mallory.black")
    peer = lab.udp("peer", lab.PEER4)
    clients = [lab.client(), rest_client(), front_lab.turn(), front_lab.turn(tls=True)]
    for one in clients:
        expect("Allocate", one.allocate().code, 0)
        expect("ChannelBind", one.bind(0x4000, endpoint(peer)).code, 0)
        for _ in range(20):
            one.send_channel(0x4000, b"words")
        PORTS.update((one.sock.getsockname()[1], one.relayed[0][1]))
    expect("a stranger", lab.client(user="mallory.black", password="x").allocate().code, 401)
    PORTS.add(endpoint(peer)[1])
    caller, callee = registered("client"), registered("peer", lab.PEER6)
    ours, _, _ = call(caller, callee)
    caller.send(ours, b"by handle")
    assert arrived(callee, b"by handle")
    for one in caller, callee:
        know("address of the native protocol", one.address)
        PORTS.add(endpoint(one.sock)[1])


def page():
    with lab.namespace("relay"):
        connection = http.client.HTTPConnection("127.0.0.1", 9478, timeout=5)
        connection.request("GET", "/metrics")
        return connection.getresponse().read().decode()


def logs():
    return "".join(path.read_text() for path in sorted(FOLDER.glob("*.log")))


def search(what, text, addresses=HOSTS):
    expect(f"traces in {what}", Search(addresses, SECRETS).in_text(text, what), [])
    # One may also be a count. If ports were told, most would be found.
    found = [port for port in PORTS if re.search(rf"(?<![\d,]){port}(?![\d,])", text)]
    assert len(found) <= 2 < len(PORTS) // 2, f"{what} tells ports of clients: {found}"


@check("metrics and the log at debug tell what happened, and of whom nothing")
def _():
    talk()
    wait_for(lambda: re.search(r'allocations{transport="tls"} 1\n', page()), 25, "the metrics to tell of it")
    wait_for(lambda: "Allocate granted" in logs() and "401, because neither user nor secret" in logs(), 25, logs)
    search("the metrics", page())
    search("the logs", logs())


@check("a report tells neither clients nor secrets nor own addresses, wherever they stood")
def _():
    realm, old = lab.LAB_REALM, "secret-of-last-year"
    for name, value in {"secret": lab.LAB_SECRET, "password": lab.LAB_PASSWORD, "realm": realm, "earlier secret": old}.items():
        know(name, value)
    lab.run_in("relay", "ip", "link", "set", "r0", "alias", lab.LAB_SECRET)
    programs = FOLDER / "programs"
    programs.mkdir()
    (programs / "journalctl").write_text(f"""#!/bin/sh
cat {FOLDER}/*.log
echo 'relay-controlplane: "{lab.LAB_SECRET}" {lab.LAB_PASSWORD.upper()} {old} {realm} [{lab.RELAY6}]:3478 {lab.CLIENT4}:99'
""")
    (programs / "journalctl").chmod(0o755)
    out = FOLDER / "report.txt"
    result = lab.run_in("relay", "env", f"PATH={programs}:{os.environ['PATH']}", lab.LAB_BIN + "/relayctl", "-s", lab.LAB_CONTROL,
                        "report", str(out), "--file", lab.LAB_CONFIG, timeout=60)
    expect("relayctl report", (result.returncode, result.stderr), (0, ""))
    expect("mode", out.stat().st_mode & 0o777, 0o600)
    text = out.read_text()
    for part in "serving", "[dataplane]", "allocate_ok", "af_xdp:r0", "state UP", "in the last 10 s", "<secret>", "<realm>":
        assert part in text, f"{part} is not in the report:\n{text}"
    search("the report", text, (*HOSTS, lab.RELAY4, lab.RELAY6))


lab.run_checks()
