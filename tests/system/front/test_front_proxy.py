#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""The PROXY protocol, with this test as the proxy.

    127.0.0.1, 11.0.0.4 (named) == header, then TCP or TLS ==> relay-front, 3 threads ==> relay
    127.0.0.2, 11.0.0.2 (not named)
"""
# light
# sanitizers
import contextlib
import itertools
import json
import socket

import lab
from fixtures import front_lab
from fixtures.front_lab import proxy_header
from lab import check, expect, wait_for
from turn_client import BINDING, build, parse

FRONT = "enabled = yes\nthreads = 3\nprefix-connections = 5\nlisten = 127.0.0.1:5555\nproxy = 127.0.0.1, 11.0.0.4"
lab.enter(listen="v4", second=1, auth="static rest", front_lines=FRONT, turn_lines="prefix-quota = 2",
          guard_lines="block = 12.9.0.0/16")
if lab.coturn():
    lab.skip("relay-front is not coturn's")
NETWORKS = ((f"12.0.{number}.1", 40000) for number in itertools.count())
V2 = proxy_header(2, ("12.1.0.1", 1))


def proxied(header, address="127.0.0.1", **how):
    return front_lab.turn("127.0.0.1", port=5555, where="relay", address=address, header=header, **how)


def mapped(header, source="127.0.0.1", server=("127.0.0.1", 5555)):
    """Sends the header and a Binding request in one segment. Returns XOR-MAPPED-ADDRESS, or None if the relay closes."""
    with lab.namespace("relay" if source.startswith("127.") else "client"), contextlib.suppress(ConnectionError), \
            socket.create_connection(server, 30, (source, 0)) as tcp:
        tcp.sendall(header + build(BINDING))
        return parse(answer).address() if (answer := tcp.recv(4096)) else None


def counted(name, wanted):
    def counters():
        return json.loads(lab.relayctl("-j", "stats").stdout)["services"]
    wait_for(lambda: counters().get(f"front_{name}") == wanted, 10, lambda: f"{name} = {wanted}: {counters()}")


def warned(words):
    wait_for(lambda: words in str(lab.status()["warnings"]), 10, lambda: f"{words}: {lab.status()['warnings']}")


wait_for(lambda: mapped(V2), 10, "the listener on loopback")


@check("both versions name the client, before TCP and TLS, on loopback and on a public port")
def _():
    for version, tls in itertools.product((1, 2), (None, True)):
        source = next(NETWORKS)
        client = proxied(proxy_header(version, source, lab.RELAY4B), tls=tls)
        expect("Allocate", (client.allocate().address(), client.relayed[0][0]), (source, lab.RELAY4B))
        expect("a public port", mapped(proxy_header(version, source), lab.CLIENT4B, (lab.RELAY4, 443)), source)
        expect("an IPv4-mapped address", mapped(proxy_header(version, (f"::ffff:{source[0]}", 7))), (source[0], 7))
    expect("the longest header", mapped(proxy_header(2, source, extensions=b"\4\x0f\xe1" + bytes(4065))), source)
    expect("port 0", mapped(proxy_header(1, ("12.2.0.1", 0)))[0], "12.2.0.1")


@check("a header may come byte by byte, and waiting headers do not count for the proxy's network")
def _():
    clients = [(proxied(b""), version, next(NETWORKS)) for version in (1, 2) * 4]
    witness = proxied(V2)
    for at in range(50):
        for client, version, source in clients:
            client.sock.send_bytes(proxy_header(version, source)[at:at + 1])
        witness.binding()
    for client, _, source in clients:
        expect("XOR-MAPPED-ADDRESS", client.binding().address(), source)


@check("without a named client, the connection's own address counts")
def _():
    for header in b"PROXY UNKNOWN\r\n", V2[:12] + b"\x20" + V2[13:], V2[:13] + bytes(3):
        expect(header, mapped(header, lab.CLIENT4B, (lab.RELAY4, 443))[0], lab.CLIENT4B)
    expect("on loopback", proxied(b"", "127.0.0.2").allocate().address()[0], "192.0.0.8")


@check("quotas and the guard count for the client")
def _():
    blocked = proxied(proxy_header(2, ("12.9.0.1", 1)))
    blocked.send_raw(build(BINDING))
    codes = [proxied(proxy_header(2, (f"12.3.0.{host}", 1))).allocate().code for host in range(1, 6)]
    expect("allocations of one network", codes, [0, 0, 486, 486, 486])
    expect("its sixth connection", mapped(proxy_header(2, ("12.3.0.6", 1))), None)
    expect("another network", proxied(proxy_header(2, next(NETWORKS))).allocate().code, 0)
    expect("an answer to the blocked client", blocked.wait(lambda data, _: data, 0.1), None)


@check("connections with the same address and port share no allocation")
def _():
    header = proxy_header(2, next(NETWORKS))
    first = proxied(header)
    expect("the first", first.allocate().code, 0)
    expect("the next two", [proxied(header).refresh(0).code for _ in range(2)], [437, 437])
    expect("the fourth", mapped(header), None)
    warned("same address and port")
    expect("the first, afterwards", first.refresh().code, 0)


@check("forged, missing and malformed headers close the connection, and the operator learns why")
def _():
    line = proxy_header(1, ("12.1.0.1", 1))
    for header in line, V2:
        expect("from a stranger", mapped(header, lab.CLIENT4, (lab.RELAY4, 443)), None)
        expect("behind the proxy's own", mapped(proxy_header(2, next(NETWORKS)) + header), None)
    malformed = [b"", b"PROXY " + b"x" * 101, V2[:12] + b"\x22" + V2[13:], V2[:13] + b"\x41" + V2[14:],
                 V2[:14] + b"\0\x0b" + V2[16:], V2[:14] + b"\x0f\xf1" + V2[16:],
                 *(line.replace(*change) for change in ((b"\r", b""), (b"\r", b" \r"), (b"\r", b"\0\r"), (b"TCP4", b"TCP6"),
                                                        (b" 1 ", b" 65536 "), (b" 1 ", b" 01 "), (b" 443", b"")))]
    for header in malformed:
        expect(header, mapped(header), None)
    expect("IPv6 at a relay without it", mapped(proxy_header(2, (lab.CLIENT6, 1))), None)
    counted("proxy_unnamed", 4)
    counted("proxy_malformed", len(malformed))
    counted("refused_family", 1)
    warned("no valid PROXY header")
    warned("address family")
    warned("an address that may not")


@check("a reload changes proxies and listeners, names a busy port, and ends no connection")
def _():
    client = proxied(V2)
    expect("Allocate", client.allocate().code, 0)
    with lab.namespace("relay"), socket.create_server(("127.0.0.1", 5556)):
        front_lab.configure(FRONT.replace("proxy = 127.0.0.1", "listen = 127.0.0.1:5556\nproxy = 127.0.0.2"))
        warned("take the port out of [front] listen")
    wait_for(lambda: mapped(V2, "127.0.0.2", ("127.0.0.1", 5556)), 10, "the new listener")
    expect("the former proxy", mapped(V2), None)
    expect("Refresh", client.refresh().code, 0)


@check("relayctl credential prints the proxy's port")
def _():
    for lines, port in ("", 5349), ("proxy = 127.0.0.1", 443), ("proxy = 127.0.0.1\npublic-port = 8443", 8443):
        front_lab.configure(f"enabled = yes\nport = 5349\n{lines}")
        answer = json.loads(lab.relayctl("-j", "credential", "anna", "--file", lab.LAB_CONFIG).stdout)
        expect(lines, (answer["urls"][-1], answer["test_page"].split("/")[2]),
               (f"turns:{lab.RELAY4}:{port}?transport=tcp", f"{lab.RELAY4}:{port}".removesuffix(":443")))


lab.run_checks()
