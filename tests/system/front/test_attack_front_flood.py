#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Floods of connections, of TLS handshakes and of connections that say nothing, while calls by UDP go on: none of their
packets is lost, and clients of other networks still get in.

    600 addresses == TCP, TLS ==> relay-front          client == UDP, 50 packets/s ==> relay ==> peer
"""
# light
# limit: 60
import select
import socket
import ssl
import time

import lab
from fixtures import front_lab
from lab import busy_seconds, check, expect, stays, wait_for
from native_lab import counted
from steady_traffic import Traffic

lab.enter(front_lines="enabled = yes\nconnections = 300\nprefix-connections = 200")
if lab.coturn():
    lab.skip("relay-front is not coturn's")


def front(name):
    return counted("services")["front_" + name]


def connect(address, port=3478):
    """Without waiting for anything."""
    v6 = ":" in address
    with lab.namespace("client"):
        sock = socket.socket(socket.AF_INET6 if v6 else socket.AF_INET)
    sock.bind((address, 0))
    sock.settimeout(5)
    sock.connect((lab.RELAY6 if v6 else lab.RELAY4, port))
    return sock


def ended(socks):
    """Those that the relay has closed."""
    ready = select.select(socks, [], [], 0)[0]
    return [sock for sock in ready if is_ended(sock)]


def is_ended(sock):
    try:
        while sock.recv(65536, socket.MSG_DONTWAIT):
            pass
        return True
    except BlockingIOError:
        return False
    except OSError:
        return True


def calls():
    """Clients by UDP, and one by TLS, each with a peer."""
    pairs = []
    for client in lab.client(), lab.client(), front_lab.turn(tls=True, port=443):
        peer = lab.udp("peer", lab.PEER4)
        expect("Allocate", client.allocate().code, 0)
        expect("ChannelBind", client.bind(0x4000, lab.endpoint(peer)).code, 0)
        peer.setblocking(False)
        pairs.append((client, peer))
    return Traffic(pairs)


@check("one network gets its share of connections, and when all are taken the oldest without an allocation goes")
def _():
    traffic = calls()
    flood = [connect("11.0.2.7") for _ in range(250)]
    wait_for(lambda: len(ended(flood)) == 50, 5, "50 connections of one network to be refused")
    wait_for(lambda: front("refused_prefix") == 50, 5, "them to be counted")
    front_lab.turn().binding()
    others = [connect("2a00:b10c:3::7") for _ in range(199)]
    wait_for(lambda: front("refused_full") >= 90, 5, "old connections to make room")
    # It is the newest, so others go.
    client = front_lab.turn(tls=True)
    expect("a client in the middle of it", client.allocate().code, 0)
    traffic.finish()
    for sock in flood + others:
        sock.close()


@check("handshakes that are begun and never ended")
def _():
    traffic = calls()
    wait_for(lambda: front("connections") < 10, 5, "the connections before to end")
    context, flood = front_lab.unchecked(), []
    for _ in range(150):
        sock = connect("11.0.2.9", 443)
        out = ssl.MemoryBIO()
        try:
            context.wrap_bio(ssl.MemoryBIO(), out, server_hostname="x").do_handshake()
        except ssl.SSLWantReadError:
            sock.sendall(out.read())
        flood.append(sock)
    expect("a client in the middle of it", front_lab.turn(tls=True).allocate().code, 0)
    traffic.finish()
    # They get ten seconds.
    begun, silent = time.monotonic(), connect(lab.CLIENT4)
    wait_for(lambda: ended([silent]) and len(ended(flood)) == len(flood), 15, "the silent ones to be closed")
    assert time.monotonic() - begun > 8, "they were closed too early"
    for sock in flood:
        sock.close()


@check("a long ClientHello that comes byte by byte is kept while its end is missing, and is answered then")
def _():
    context, out = front_lab.unchecked(), ssl.MemoryBIO()
    context.set_alpn_protocols([f"{number:250}" for number in range(60)])
    try:
        context.wrap_bio(ssl.MemoryBIO(), out, server_hostname="relay.lab").do_handshake()
    except ssl.SSLWantReadError:
        hello = out.read()
    sock = connect(lab.CLIENT4, 443)
    sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    for at in range(len(hello) - 1):
        sock.send(hello[at:at + 1])
    before, since = busy_seconds(lab.pid("front")), time.monotonic()
    stays(lambda: not ended([sock]), 2, "the connection")
    busy, waited = busy_seconds(lab.pid("front")) - before, time.monotonic() - since
    lab.timed("waiting-cpu", 100 * busy / waited, 10, "%", "relay-front with half a ClientHello")
    sock.send(hello[-1:])
    expect("a ServerHello", sock.recv(6)[::5], b"\x16\2")
    sock.close()


lab.run_checks()
