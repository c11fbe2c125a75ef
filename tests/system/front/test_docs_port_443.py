#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Runs each recipe of docs/operators/port-443.md as the page has it. Only the folder of the certificates is another one.

    client == TLS 443 ==> nginx or HAProxy == PROXY ==> relay-front ==> relay == UDP ==> peer
                                  '========== PROXY ==> nginx as the web server
"""
# light
import base64
import contextlib
import http.client
import os
import pathlib
import re
import socket
import textwrap

import lab
import native
from fixtures import front_lab, letters
from fixtures.authority import ISSUER, Certificate, trusting
from lab import check, expect, wait_for

lab.enter(front_lines="enabled = yes", services_lines="enabled = yes\n[letters]\ncount = 4")
if lab.coturn():
    lab.skip("relay-front is not coturn's")
DIR, WEB, RELAY = pathlib.Path(lab.LAB_DIR), "www.example.org", "relay.example.org"
PAGE = (lab.ROOT / "docs/operators/port-443.md").read_text().replace("/etc/ssl", lab.LAB_DIR)
BLOCKS = {part.split("\n")[0]: textwrap.dedent("".join(re.findall(r"(?m)^    .*\n", part))) for part in PAGE.split("\n## ")}
WEB_LINES = " ".join(re.findall("`([^`]*(?:127.0.0.1|proxy_protocol);)`", PAGE))
PEER = lab.udp("peer", lab.PEER4)


def listens(endpoint):
    return bool(lab.run_in("relay", "ss", "-Hltn", "src", endpoint).stdout)


@contextlib.contextmanager
def running(name, program, text, port):
    path = DIR / f"{name}.conf"
    if program == "nginx":
        text = f"""load_module /usr/lib/nginx/modules/ngx_stream_module.so;
            daemon off; master_process off; pid {path}.id; events {{}}\n{text}"""
    path.write_text(text)
    lab.shell(f"lab_spawn {name} relay {program} {'-e stderr -c' if program == 'nginx' else '-db -n 100 -f'} {path}")
    try:
        wait_for(lambda: listens(f":{port}"), 10, (DIR / f"{name}.log").read_text)
        yield
    finally:
        lab.shell(f"lab_stop {name} KILL")


def web_server(tls):
    folders = "".join(f"{kind}_temp_path {DIR}/temp; " for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    return f"""http {{ {folders} access_log off; server {{ {WEB_LINES if tls else WEB_LINES.replace(" ssl", "")}
        ssl_certificate {DIR}/both.pem; ssl_certificate_key {DIR}/both.pem.key; return 200 $remote_addr; }} }}"""


def browse(name):
    with lab.namespace("client"):
        tcp = socket.create_connection((lab.RELAY4, 443), 30, (lab.CLIENT4, 0))
    context = trusting()
    context.set_alpn_protocols(["h2", "http/1.1"])
    with context.wrap_socket(tcp, server_hostname=name) as tls:
        tls.sendall(f"GET / HTTP/1.1\r\nHost: {name}\r\n\r\n".encode())
        answer = http.client.HTTPResponse(tls)
        answer.begin()
        return answer.read().decode()


def call(server, tls):
    client = front_lab.turn(server, port=443, tls=tls, name=RELAY)
    expect("XOR-MAPPED-ADDRESS", client.allocate().address(), client.sock.name)
    expect("ChannelBind", client.bind(0x4000, lab.endpoint(PEER)).code, 0)
    client.send_channel(0x4000, b"ping")
    PEER.sendto(*lab.receive(PEER, 30))
    expect("the echo", client.receive(30), ("channel", 0x4000, b"ping"))


def store_letters():
    """A source network may fill half of a queue, so this shows which address relay-services counts."""
    key, queue = base64.b64decode(lab.status()["registration"]["relay_key"]), os.urandom(32)
    for source, stored in (lab.CLIENT4, 2), (lab.CLIENT4B, 0), ("11.0.2.9", 1):
        with lab.namespace("client"), contextlib.closing(letters.Client(key, (lab.RELAY4, 443), source=source)) as client:
            client.connect()
            results = client.put(*[(queue, os.urandom(960)) for _ in range(stored or 1)])
            expect(f"letters from {source}", results.count(letters.STORED), stored)


Certificate(ISSUER, RELAY).write(DIR / "relay.pem", DIR / "relay.key")
Certificate(ISSUER, WEB, RELAY).write(DIR / "both.pem", DIR / "both.pem.key")
front_lab.configure(BLOCKS["Set up the relay"].removeprefix("[front]\n"))
wait_for(lambda: listens("127.0.0.1:5349"), 10, "the listener on loopback")

for title in (f"{proxy} {how}" for proxy in ("nginx", "HAProxy") for how in ("terminates TLS", "passes TLS through")):
    @check(title)
    def _(title=title):
        passes = "passes" in title
        with running("web", "nginx", web_server(passes), 8443), running("proxy", title.split()[0].lower(), BLOCKS[title], 443):
            expect("the web server's client", browse(WEB).removeprefix("::ffff:"), lab.CLIENT4)
            expect("the test page", browse(RELAY) == (lab.ROOT / "edge/page/index.html").read_text(), True)
            call(lab.RELAY4, trusting())
            call(lab.RELAY6, trusting())
            expect("REGISTER", front_lab.device(port=443, tls=True, name=None).register().kind, native.REGISTERED)
            if passes:
                call(lab.RELAY4, None)
                store_letters()
            if title == "nginx passes TLS through":
                known = {"USER": lab.LAB_USER, "PASSWORD": lab.LAB_PASSWORD, RELAY: lab.RELAY4}
                done = lab.run_in("client", *(known.get(word, word) for word in BLOCKS["Test from a client"].split()), timeout=90)
                assert done.returncode == 0 and re.search(r"tot_recv_msgs=[1-9]", done.stdout), done

lab.run_checks()
