#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Requests that never end, that are too long, and connections by the thousand, against relay-services. Other clients are served
all the while.

    attackers 127.0.0.1, 127.0.7.1 == TCP, TLS ==> relay-services <== HTTPS == client 127.0.8.1
"""
# light
import os
import resource
import signal
import socket
import ssl
import subprocess
import time

from fixtures import letters
from fixtures.letters import STORED, WRONG_SIZE, Refused
from lab import busy_seconds, check, expect, run_checks, timed, wait_for

SHARE, SILENT_S, BODIES_MIB = 2048, 30, 256
LONGEST = 36 + 64 * (68 + 16320)  # of a request that leaves letters
BLOCK = 64 << 10
FAKETIME = "/usr/lib/x86_64-linux-gnu/faketime/libfaketime.so.1"
HALF_A_HANDSHAKE = bytes.fromhex("160301020001000100")
RELAY = letters.Relay().start()
resource.setrlimit(resource.RLIMIT_NOFILE, (2 * SHARE, resource.getrlimit(resource.RLIMIT_NOFILE)[1]))


def tcp(source="127.0.0.1"):
    return socket.create_connection(RELAY.place, 20, (source, 0))


def tls(said, source="127.0.0.1"):
    sock = letters.unchecked().wrap_socket(tcp(source))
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
    # Room grows by doubling: 2 MiB each.
    held = [tls(part, f"127.0.{16 + number % 8}.1") for number in range(BODIES_MIB // 2)]
    client = RELAY.client()
    try:
        wait_for(lambda: refused(client) == 503, 20, "a request to be refused")
    finally:
        for sock in held:
            sock.close()
    wait_for(lambda: refused(client) is None, 20, "it to be taken")
    client.close()


@check("one network gets its share of that memory, and others are served")
def _():
    part = header(LONGEST) + bytes(LONGEST - 1)
    held = [tls(part, "127.0.9.1") for _ in range(BODIES_MIB // 4 // 2 + 8)]
    same, other = RELAY.client(source="127.0.9.2"), RELAY.client(source="127.0.10.1")
    try:
        wait_for(lambda: refused(same) == 503, 20, "a request of that network to be refused")
        expect("refusal for another network", refused(other), None)
    finally:
        for sock in held:
            sock.close()
    wait_for(lambda: refused(same) is None, 20, "that network to be served again")
    same.close()
    other.close()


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


@check("a body that drips in is ended, and one with 64 KiB a minute is not")
def _():
    clock = RELAY.folder / "clock"
    clock.write_text("+0")
    RELAY.kill()
    RELAY.start("services", LD_PRELOAD=FAKETIME, FAKETIME_TIMESTAMP_FILE=str(clock), FAKETIME_NO_CACHE="1",
                FAKETIME_DONT_FAKE_MONOTONIC="1")
    check_others()
    dripping, steady = (tls(header(size)[:-2] + b"Expect: 100-continue\r\n\r\n") for size in (2, 2 * BLOCK))
    for sock in dripping, steady:
        expect("the first answer", sock.recv(4096)[:12], b"HTTP/1.1 100")
    for seconds in 35, 70:
        clock.with_suffix(".new").write_text(f"+{seconds}")
        clock.with_suffix(".new").replace(clock)
        dripping.sendall(bytes(1))
        steady.sendall(bytes(BLOCK))
        wait_for(lambda: is_read(steady), 20, "the relay to read the block")
        check_others()
    expect("answer to the dripping body", dripping.recv(4096)[:12], b"")
    expect("answer to the steady body of zeros", steady.recv(4096)[:12], b"HTTP/1.1 400")


def is_read(sock):
    """Tells whether the relay has read all that was sent."""
    address = "%s:%d" % sock.getsockname()
    ours, its = (subprocess.check_output(["ss", "-Htn", side, address, other, RELAY.place[0]]).split()
                 for side, other in (("src", "dst"), ("dst", "src")))
    return ours[2] == b"0" and its[1:2] in ([], [b"0"])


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
