#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""TURN, the native protocol, letters and the test page share port 443, with every ALPN list, server name and TLS version.

    client == TLS 443 ==> relay-front --> TURN, native protocol, test page
                              '-- the connection, unread --> relay-services --> letters, test page
"""
# light
# sanitizers
import http.client
import itertools
import re
import socket
import ssl

import lab
import native
from fixtures import front_lab
from lab import check, expect, wait_for
from turn_client import BINDING, REQUEST, build

lab.enter(listen="v4", front_lines="enabled = yes", services_lines="enabled = yes")
if lab.coturn():
    lab.skip("relay-services is not coturn's")
OLD, NEW = ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3
HTTP = ("http/1.1",)
LISTS = [names for count in range(4) for names in itertools.permutations(("http/1.1", "h2", "stun.turn", "webrtc"), count)]
OFFERS = list(itertools.product(LISTS, (None, "relay.lab"), ((OLD, OLD), (OLD, NEW), (NEW, NEW))))
LETTERS = [(HTTP, name, (least, NEW)) for name in (None, "relay.lab") for least in (NEW, OLD)]
PAGE = (lab.ROOT / "edge/page/index.html").read_bytes()


def offering(protocols, versions):
    context = front_lab.unchecked()
    context.minimum_version, context.maximum_version = versions
    context.set_alpn_protocols(protocols)
    return context


def connect(protocols, name, versions):
    with lab.namespace("client"):
        tcp = socket.create_connection((lab.RELAY4, 443), 30)
    tcp.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return offering(protocols, versions).wrap_socket(tcp, server_hostname=name)


def get(offer, path):
    """Returns status, headers and body."""
    with connect(*offer) as tls:
        tls.sendall(f"GET {path} HTTP/1.1\r\nHost: relay.lab\r\n\r\n".encode())
        answer = http.client.HTTPResponse(tls)
        answer.begin()
        return answer.status, {name: value for name, value in answer.getheaders() if name != "Date"}, answer.read()


def letters_are_served():
    try:
        return get(LETTERS[0], "/v1/node")[0] == 200
    except OSError:
        return False


wait_for(letters_are_served, 30, "relay-services")


@check("clients of letters reach relay-services, and so does a browser with TLS 1.2")
def _():
    for offer in *LETTERS, (HTTP, "relay.lab", (OLD, OLD)):
        status, _, node = get(offer, "/v1/node")
        expect(offer, (status, len(node)), (200, 256))


@check("all other clients reach the relay, see one certificate, and get stun.turn if they offer it")
def _():
    certificates = set()
    for offer in OFFERS:
        if offer not in LETTERS:
            with connect(*offer) as tls:
                certificates.add(tls.getpeercert(True))
                expect(offer, tls.selected_alpn_protocol(), next((one for one in ("stun.turn", *HTTP) if one in offer[0]), None))
                tls.sendall(build(BINDING, REQUEST))
                expect(offer, tls.recv(4096)[:2], b"\1\1")
    expect("certificates", len(certificates), 1)


@check("every client gets the same test page with the same headers")
def _():
    headers = get(OFFERS[0], "/")[1]
    assert "Content-Security-Policy" in headers, headers
    for offer in OFFERS:
        status, seen, body = get(offer, "/?from=mail")
        expect(offer, (status, seen, body == PAGE), (200, headers, True))


@check("a native client that offers http/1.1 beside h2 registers")
def _():
    expect("REGISTER", front_lab.device(port=443, tls=offering(("h2", *HTTP), (OLD, NEW))).register().kind, native.REGISTERED)


@check("coturn's client, which offers http/1.1 beside stun.turn, relays")
def _():
    done = lab.run_in("client", "turnutils_uclient", "-u", lab.LAB_USER, "-w", lab.LAB_PASSWORD,
                      *"-y -s -c -n 2 -z 300 -t -S -p 443".split(), lab.RELAY4, timeout=60)
    assert re.search("tot_recv_msgs=[1-9]", done.stdout), done


lab.run_checks()
