#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Clients by TCP and TLS: they are served as others are, with their real address, and what ends with a connection ends.

    client == TCP, TLS ==> relay-front == rings ==> relay == UDP ==> peer
    client == UDP ======================================^
"""
# light
# sanitizers
import json
import os
import pathlib
import signal
import socket
import ssl
import subprocess
from concurrent.futures import ThreadPoolExecutor

import lab
import native
from fixtures import front_lab
from lab import check, expect, wait_for
from native_lab import registered
from turn_client import ALLOCATE, BINDING, REFRESH, REQUEST, REQUESTED_TRANSPORT, build, parse, transport

lab.enter(workers=2, front_lines="enabled = yes")
if lab.coturn():
    lab.skip("relay-front is not coturn's")
PEER = lab.udp("peer", lab.PEER4, 3480)


def allocations():
    return lab.status()["allocations"]


def echo(client, size=160, channel=0x4001):
    """Data to the peer and back by a channel."""
    data = os.urandom(size)
    client.send_channel(channel, data)
    got, source = lab.receive(PEER)
    expect("what reached the peer", got == data, True)
    PEER.sendto(data[::-1], source)
    expect("what came back", client.receive(), ("channel", channel, data[::-1]))
    return source


def allocated(client):
    expect("Allocate", client.allocate().code, 0)
    expect("ChannelBind", client.bind(0x4001, lab.endpoint(PEER)).code, 0)
    return client


@check("the relay sees the client's own address, on each port, by TCP and TLS, over IPv4 and IPv6")
def _():
    for server in lab.RELAY4, lab.RELAY6:
        for port in 443, 5349, 3478:
            for tls in None, True:
                client = front_lab.turn(server, port=port, tls=tls)
                expect("XOR-MAPPED-ADDRESS", client.binding().address(), client.sock.getsockname())


@check("calls by TCP, by TLS and over IPv6; datagrams of 1 to 8,000 bytes, both ways")
def _():
    for how in {}, {"tls": True, "port": 443}, {"server": lab.RELAY6}:
        client = allocated(front_lab.turn(**how))
        for size in 1, 160, 1200, 1472, 8000:
            echo(client, size)


@check("two clients with the same address and port, one by TCP and one by UDP, are two")
def _():
    by_tcp = front_lab.turn()
    by_udp = lab.client(port=by_tcp.sock.getsockname()[1])
    allocated(by_tcp)
    allocated(by_udp)
    assert echo(by_tcp) != echo(by_udp), "they share a relayed address"


@check("messages in pieces, and many at once")
def _():
    client = front_lab.turn()
    request = build(BINDING, REQUEST)
    for byte in request[:-1]:
        client.sock.send_bytes(bytes([byte]))
    client.sock.send_bytes(request[-1:] + request * 50)
    for _ in range(51):
        assert client.wait(lambda data, _: data[8:20] == request[8:20] or None, 5), "a response is missing"


@check("an allocation ends with its connection")
def _():
    client = allocated(front_lab.turn())
    expect("allocations", allocations(), 1)
    client.close()
    wait_for(lambda: allocations() == 0, 5, "the allocation to end")


@check("a client that leaves before its Allocate is answered keeps nothing")
def _():
    def allocated_ever():
        return json.loads(lab.relayctl("-j", "stats").stdout)["turn"].get("allocate_ok", 0)
    before, clients = allocated_ever(), 5
    for _ in range(clients):
        client = front_lab.turn()
        client.refresh()  # learns the nonce
        client.send_raw(client.message(ALLOCATE, [(REQUESTED_TRANSPORT, transport())]))
        client.close()
    wait_for(lambda: allocated_ever() == before + clients, 5, "the requests to be served")
    wait_for(lambda: allocations() == 0, 5, "the allocations to end")


@check("what is neither TURN nor TLS is closed; so is a message that is too long")
def _():
    for data in b"SSH-2.0-x\r\n", b"\x40\x01\xff\xff", b"\x16\x03\x01\x00\x05hello":
        stream = front_lab.Stream(lab.RELAY4)
        stream.send_bytes(data)
        assert stream.ended.wait(5), f"the connection with {data} stays open"
        stream.close()
    half = front_lab.Stream(lab.RELAY4)
    half.send_bytes(b"\x16\x03\x01\x02\x00\x01")
    half.tcp.shutdown(socket.SHUT_WR)
    assert half.ended.wait(5), "a ClientHello that will never be whole is waited for"
    half.close()


def ask(request):
    """Head and body of what relay-front answers to a browser."""
    context = front_lab.unchecked()
    context.set_alpn_protocols(["h2", "http/1.1"])
    with lab.namespace("client"):
        plain = socket.create_connection((lab.RELAY4, 443), 5)
    with context.wrap_socket(plain, server_hostname="relay.lab") as secure:
        expect("ALPN", secure.selected_alpn_protocol(), "http/1.1")
        secure.sendall(f"{request} HTTP/1.1\r\nHost: relay.lab\r\n\r\n".encode())
        answer = b""
        while part := secure.recv(4096):
            answer += part
    head, body = answer.split(b"\r\n\r\n", 1)
    return head.decode(), body


@check("a browser without a call gets the test page: small, whole, and never stored")
def _():
    head, body = ask("GET /?from=mail")
    page = (lab.ROOT / "edge/page/index.html").read_bytes()
    assert head.startswith("HTTP/1.1 200 OK\r\n") and f"\r\nContent-Length: {len(page)}\r\n" in head, head
    assert "\r\nCache-Control: no-store\r\n" in head and "default-src 'none'; script-src 'sha256-" in head, head
    assert body == page and len(page) <= 20 * 1024, len(page)
    expect("HEAD", ask("HEAD /"), (head, b""))
    assert ask("GET /favicon.ico")[0].startswith("HTTP/1.1 404 "), "there is another page"


@check("with relay-services, its clients' connections go there unread, and browsers still get the page")
def _():
    def page():
        context = front_lab.unchecked()
        context.set_alpn_protocols(["http/1.1"])
        with lab.namespace("client"):
            plain = socket.create_connection((lab.RELAY4, 443), 5)
        with context.wrap_socket(plain) as secure:
            secure.sendall(b"GET / HTTP/1.1\r\n\r\n")
            return secure.recv(4096), secure.getsockname()

    def serve():
        """In the place of relay-services, for one connection."""
        byte, files, _, _ = socket.recv_fds(front, 16, 4)
        with context.wrap_socket(socket.socket(fileno=files[0]), server_side=True) as secure:
            secure.recv(4096)
            secure.sendall(repr((byte, len(files), secure.getpeername())).encode())
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(*make_certificate("services.lab"))
    path = os.path.join(lab.LAB_DIR, "run/services.sock")
    for _ in range(2):
        with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as listener, ThreadPoolExecutor() as pool:
            listener.bind(path)
            listener.listen()
            listener.settimeout(5)
            client = pool.submit(page)
            front, _ = listener.accept()
            with front:
                serve()
                answer, address = client.result(5)
                expect("what relay-services was given", answer.decode(), repr((b"\0", 1, address)))
                expect("a browser's page", ask("HEAD /")[0].startswith("HTTP/1.1 200 OK"), True)
                client = pool.submit(page)
                serve()
                client.result(5)
        os.unlink(path)
        try:
            answer = page()[0]
        except OSError as error:
            raise AssertionError(f"{error}; {json.loads(lab.relayctl('-j', 'stats').stdout).get('services')}") from None
        assert answer.startswith(b"HTTP/1.1 200 OK"), "the page is not back"


@check("native clients by TLS and by UDP reach each other, by address and by handle")
def _():
    one, other = front_lab.device(tls=True, port=443), registered("peer")
    expect("REGISTER", one.register().kind, native.REGISTERED)
    for caller, callee in (one, other), (other, one):
        ours, theirs, _ = native.call(caller, callee)
        for sender, receiver, handle in (caller, callee, ours), (callee, caller, theirs):
            payload = os.urandom(160)
            sender.send(handle, payload)
            assert receiver.receive(lambda m, p=payload: p in m.raw), "data by handle is missing"


def make_certificate(name):
    """A pair of files."""
    chain, key = (pathlib.Path(lab.LAB_DIR, f"{name}.{kind}") for kind in ("pem", "key"))
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days",
                    "2", "-subj", f"/CN={name}", "-addext", f"subjectAltName=DNS:{name}", "-keyout", key, "-out", chain],
                   check=True, capture_output=True)
    return chain, key


@check("the control plane is killed: a client by TCP, which asks only once, is answered when it is back")
def _():
    def answer(client, request):
        """What comes to the request that was sent before; None: nothing."""
        return client.wait(lambda data, _: parse(data).code if data[8:20] == request[8:20] else None, lab.patient(5))
    one, other, third = allocated(front_lab.turn()), front_lab.turn(), front_lab.turn()
    third.refresh()  # learns the nonce
    lab.shell("lab_controlplane_stop KILL")
    refresh = one.message(REFRESH)
    first, second = (client.message(ALLOCATE, [(REQUESTED_TRANSPORT, transport())]) for client in (other, third))
    one.send_raw(refresh)
    other.send_raw(first)
    third.send_raw(second)
    echo(one)  # has passed the worker behind the Refresh
    other.binding()
    third.binding()
    lab.shell("lab_controlplane_start")
    expect("Refresh", answer(one, refresh), 0)
    expect("the first Allocate", answer(other, first), 401)
    expect("the second Allocate", answer(third, second), 0)


@check("the front is killed: clients by UDP notice nothing, and others are served again when it is back")
def _():
    by_udp, by_tcp = allocated(lab.client()), allocated(front_lab.turn())
    os.kill(lab.pid("front"), signal.SIGKILL)
    assert by_tcp.sock.ended.wait(5), "the connection stays open"
    wait_for(lambda: allocations() == 1, 5, "the allocation by TCP to end")
    echo(by_udp)
    expect("start", lab.shell("lab_front_start").returncode, 0)
    echo(allocated(front_lab.turn()))
    echo(by_udp)


@check("relayctl status names a port that another program has, and a front that does not run")
def _():
    path = pathlib.Path(lab.LAB_CONFIG)
    text = path.read_text()

    def warns(words):
        return any(words in warning for warning in lab.status()["warnings"])
    with lab.namespace("relay"):
        taken = socket.create_server((lab.RELAY4, 8443))
    path.write_text(text.replace("enabled = yes", "enabled = yes\nport = 8443 3478"))
    expect("reload", lab.relayctl("reload").returncode, 0)
    wait_for(lambda: warns("cannot listen on TCP port 8443, because another program does"), 10, "the warning")
    log = pathlib.Path(lab.LAB_DIR, "front.log").read_text()
    expect("its log", "cannot listen on TCP port 8443: Address already in use" in log, True)
    front_lab.turn().binding()
    taken.close()
    wait_for(lambda: not warns("8443"), 10, "the port to be taken over")
    front_lab.turn(port=8443).binding()
    lab.shell("lab_stop front")
    wait_for(lambda: warns("relay-front does not run"), 15, "the other warning")
    expect("start", lab.shell("lab_front_start").returncode, 0)
    path.write_text(text)
    expect("reload", lab.relayctl("reload").returncode, 0)
    wait_for(lambda: lab.run_in("relay", "ss", "-Hltn", "sport = :5349").stdout, 5, "the ports of before")


@check("switched off and on by reload")
def _():
    path = pathlib.Path(lab.LAB_CONFIG)
    text = path.read_text()
    client = front_lab.turn()
    client.binding()
    path.write_text(text.replace("enabled = yes", "enabled = no"))
    expect("reload", lab.relayctl("reload").returncode, 0)
    assert client.sock.ended.wait(5), "the connection stays open"
    wait_for(lambda: lab.shell("lab_front_listens").returncode != 0, 5, "the ports to be closed")
    log = pathlib.Path(lab.LAB_DIR, "front.log").read_text()
    assert "[front] enabled is no: all connections end" in log.splitlines()[-1], log
    path.write_text(text)
    expect("what has changed", lab.relayctl("reload").stdout.split(), ["[front]", "enabled", "applied"])
    wait_for(lambda: lab.shell("lab_front_listens").returncode == 0, 5, "the ports to be open")
    front_lab.turn().binding()


lab.run_checks()
