#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Requests that never end, that are too long, and connections by the thousand, against relay-services. Other clients are served
all the while.

    attackers 127.0.0.1, 127.0.7.1 == TCP, TLS ==> relay-services <== HTTPS == client 127.0.8.1
"""
# light
import os
import pathlib
import resource
import signal
import socket
import ssl
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
import letters
from lab import busy_seconds, check, expect, run_checks, timed, wait_for
from letters import STORED, WRONG_SIZE, Refused

SHARE, SILENT_S, BODIES_MIB = 2048, 30, 256
LONGEST = 36 + 64 * (68 + 16320)  # of a request that leaves letters
HALF_A_HANDSHAKE = bytes.fromhex("160301020001000100")
RELAY = letters.Relay().start()
resource.setrlimit(resource.RLIMIT_NOFILE, (2 * SHARE, resource.getrlimit(resource.RLIMIT_NOFILE)[1]))


def tcp(source="127.0.0.1"):
    return socket.create_connection(RELAY.place, 20, (source, 0))


def tls(said):
    sock = letters.unchecked().wrap_socket(tcp())
    sock.sendall(said)
    return sock


def is_ended(sock):
    """Whether the relay has closed it. What it has said before is thrown away."""
    sock.setblocking(False)
    try:
        while sock.recv(65536):
            pass
        return True
    except (BlockingIOError, ssl.SSLWantReadError):
        return False
    except OSError:
        return True


def header(size):
    return b"POST /v1/letters HTTP/1.1\r\nHost: x\r\nContent-Length: %d\r\n\r\n" % size


def check_others():
    client = RELAY.client(source="127.0.8.1")
    expect("another client", client.put((letters.owner().at(client.epoch()).address, os.urandom(960))), [STORED])
    client.close()


check_others()
BEGUN = time.monotonic()
SLOW = {"nothing": tcp(), "half a handshake": tcp(), "half a header": tls(header(9)[:40]),
        "half a body": tls(header(9) + b"half")}
SLOW["half a handshake"].sendall(HALF_A_HANDSHAKE)


@check("one network gets its share of connections, and others are served")
def _():
    flood = [tcp("127.0.7.1") for _ in range(SHARE + 50)]
    # Several threads accept connections, and each may take one too many.
    wait_for(lambda: 40 <= sum(map(is_ended, flood)) <= 50, 20, "50 of them to be refused")
    check_others()
    for sock in flood:
        sock.close()
    wait_for(lambda: not is_ended(tcp("127.0.7.1")), 20, "that network to be served again")


@check("a request that is too long is refused before it has come")
def _():
    client = RELAY.client()
    client.connection.putrequest("POST", "/v1/letters")
    client.connection.putheader("Content-Length", str(LONGEST + 1))
    client.connection.endheaders()
    answer = client.connection.getresponse()
    expect("status and reason", (answer.status, Refused(answer.status, answer.read()).reason), (413, WRONG_SIZE))
    client.close()


@check("long requests that never end take so much memory, and no more")
def _():
    part = header(LONGEST) + bytes(LONGEST - 1)
    held = [tls(part) for _ in range(BODIES_MIB // 2)]  # room grows by doubling: 2 MiB each
    client = RELAY.client()
    try:
        wait_for(lambda: refused(client) == 503, 20, "a request to be refused")
    finally:
        for sock in held:
            sock.close()
    wait_for(lambda: refused(client) is None, 20, "it to be taken")
    client.close()


def refused(client):
    """A long request: a short one may find room that no long one had use for."""
    address = letters.owner().at(client.epoch()).address
    try:
        client.put(*[(address, bytes(16320))] * 64)
    except Refused as answer:
        return answer.status
    return None


@check("a client that makes no progress for 30 s is gone")
def _():
    process = RELAY.processes["services"].pid
    before, since = busy_seconds(process), time.monotonic()
    wait_for(lambda: all(map(is_ended, SLOW.values())), 4 * SILENT_S,
             lambda: f"these to be closed: {[name for name, sock in SLOW.items() if not is_ended(sock)]}")
    assert time.monotonic() - BEGUN > SILENT_S - 2, "they were closed too early"
    busy, waited = busy_seconds(process) - before, time.monotonic() - since
    timed("waiting-cpu", 100 * busy / waited, 10, "%", "relay-services with silent clients")
    check_others()


@check("a program that connects in its place and says nothing does not keep it away from the control plane")
def _():
    RELAY.kill("services")
    with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as silent:
        silent.connect(str(RELAY.folder / "run/desk.sock"))
        RELAY.start("services")
        check_others()


@check("it stops at once while handshakes wait")
def _():
    waiting = [tcp() for _ in range(8)]
    for sock in waiting:
        sock.sendall(HALF_A_HANDSHAKE)
    check_others()
    expect("exit code", RELAY.kill("services", signal.SIGTERM), 0)
    wait_for(lambda: all(map(is_ended, waiting)), 5, "them to be closed")


with RELAY:
    run_checks()
