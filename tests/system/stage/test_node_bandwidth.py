#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""[node] bandwidth covers rooms, native calls, letters, downloads, TLS handshakes and the test page.
A slow machine only widens the bounds.

    clients == UDP, HTTPS ==> relay, two workers ==> clients
"""
# light
# sanitizers
import concurrent.futures
import contextlib
import http.client
import os
import pathlib
import socket
import struct
import time

import lab
import native
from fixtures import front_lab, letter_files, letters
from fixtures.room_member import SEATS, Member
from lab import check, expect, wait_for
from native_keys import Owner, sodium
from native_lab import counted, registered, settle, take

lab.enter(workers=2, front_lines="enabled = yes\nmetrics = 127.0.0.1:9478", services_lines="enabled = yes")
if lab.coturn():
    lab.skip("this is about our own programs")
CONFIG = pathlib.Path(lab.LAB_CONFIG)
PLAIN = CONFIG.read_text()
FRONT, SERVICES = "stun.turn", "http/1.1"


def limit(kbit, more=""):
    """Returns a function that gives the most bytes that may have left since."""
    began = time.monotonic()
    CONFIG.write_text(f"{PLAIN}\n[node]\nbandwidth = {kbit}kbit\n{more}\n")
    done = lab.relayctl("reload")
    expect(done.stdout + done.stderr, done.returncode, 0)
    lab.status()  # the dataplane answers in order
    return lambda: kbit * 125 * (1 + time.monotonic() - began)


def dropped():
    return counted("drops")["node_bandwidth"]


def metrics():
    with lab.namespace("relay"), contextlib.suppress(OSError):
        connection = http.client.HTTPConnection("127.0.0.1", 9478, timeout=10)
        connection.request("GET", "/metrics")
        return connection.getresponse().read().decode()
    return ""


def connect():
    def attempt():
        with lab.namespace("client"), contextlib.suppress(OSError):
            client.connect()
            return client
        return None
    key = sodium("crypto_scalarmult_base", 32, pathlib.Path(lab.LAB_DIR, "state/node.key").read_bytes())
    client = letter_files.Client(key, (lab.RELAY4, 443))
    return wait_for(attempt, 20, "relay-services")


def stored_chunk():
    client = connect()
    chunk = letter_files.Chunk(client.epoch(), 1)
    expect("stored", (client.announce(chunk), client.leave(chunk)[0]), (0, 204))
    return chunk


@check("by default a lease has 8 seats")
def _():
    room, client = Owner(), registered()
    expect("refusals", [Member(client, room).refusal for _ in range(9)], [None] * 8 + [SEATS])


@check("rooms and calls share the limit, requests are answered, and each drop is counted")
def _():
    room, sender, receiver, data, frame = Owner(), registered(), registered("peer"), os.urandom(500), None
    speaker, handle = Member(sender, room), native.call(sender, receiver)[0]
    for _ in range(4):
        Member(receiver, room).measure()
    most = limit(64)
    for _ in range(20):
        frame = speaker.send(data)
        sender.send(handle, data)
        sender.send_to(receiver.address, data)

    def accounted():
        settle(sender, receiver)
        return dropped() + sum(message.get("payload") in (frame, data) for message in receiver.inbox)
    wait_for(lambda: accounted() == 120, 20, "each packet to arrive or to be counted")
    came = take(receiver, frame) + take(receiver, data)
    assert 10 <= came <= most() / 550 + 40, f"{came} packets passed"  # a burst passes as a whole
    wait_for(lambda: "blindrelay_rooms 1\n" in metrics() and "blindrelay_room_seats 5\n" in metrics(), 30, "the series")
    wait_for(lambda: "raise [node] bandwidth" in lab.relayctl("status").stdout, 30, "the warning")


@check("downloads and letters share the limit, and arrive whole")
def _():
    most = limit(3000)
    chunk, client = stored_chunk(), connect()
    queue, sent = letters.owner().at(client.epoch()), [os.urandom(size) for size in letters.SIZES]
    client.put(*((queue.address, letter) for letter in sent))
    with concurrent.futures.ThreadPoolExecutor() as pool:
        fetches = [pool.submit(connect().fetch, chunk) for _ in range(4)]
        assert [letter for *_, letter in client.pull((queue, 0))[1]] == sent
        assert all(fetch.result() == (200, chunk.data) for fetch in fetches)
    assert 4 * len(chunk.data) <= most(), "the downloads have exceeded the limit"


def open_tls(protocol, wants_page=False):
    """Returns the page's status, or else the bytes of the handshake. ALPN chooses the program."""
    context = front_lab.unchecked()
    context.set_alpn_protocols([protocol])
    with lab.namespace("client"), context.wrap_socket(socket.create_connection((lab.RELAY4, 443), 30)) as sock:
        if wants_page:
            sock.sendall(b"GET / HTTP/1.1\r\nHost: relay\r\n\r\n")
            return int(sock.recv(12)[9:])
        return struct.unpack_from("Q", sock.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 136), 128)[0]  # tcpi_bytes_received


def check_handshakes(protocol, count, debt):
    most = limit(120)
    came = sum(open_tls(protocol) for _ in range(count))
    assert count * 400 < came <= most() + debt, f"{came} bytes passed, of {most() + debt:.0f}"


def check_page(protocol):
    limit(64)
    expect("the first page", open_tls(protocol, True), 200)
    wait_for(lambda: open_tls(protocol, True) == 503, 10, "a refusal")


@check("relay-services holds its handshakes and the test page to the limit")
def _():
    check_handshakes(SERVICES, 40, 0)
    check_page(SERVICES)
    limit(0)
    wait_for(lambda: open_tls(SERVICES, True) == 200, 10, "the page")


@check("so does relay-front")
def _():
    check_page(FRONT)
    check_handshakes(FRONT, 95, 34000)  # the pages have used the other half of the highest debt
    limit(0)
    wait_for(lambda: open_tls(FRONT, True) == 200, 10, "the page")


@check("waiting downloads and handshakes survive the end of the limit, and do not block new settings")
def _():
    chunk = stored_chunk()
    for kbit, more in (0, ""), (64, "[letters]\ndays = 2"):
        limit(64)
        client = connect()
        client.connection.request("GET", chunk.path(chunk.readers[0]))
        answer = client.connection.getresponse()
        head = answer.read(3000)
        with concurrent.futures.ThreadPoolExecutor(20) as pool:
            handshakes = [pool.submit(open_tls, SERVICES) for _ in range(20)]
            next(concurrent.futures.as_completed(handshakes))
            limit(kbit, more)
        if kbit == 0:
            assert all(one.result() for one in handshakes)
            assert head + answer.read() == chunk.data
    with contextlib.suppress(OSError):
        while client.connection.sock.recv(65536):
            pass
    connect()


lab.run_checks()
