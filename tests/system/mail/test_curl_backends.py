#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""relaycall exchanges letters with each installed TLS backend of libcurl. A server with another TLS key is asked for
nothing but the node body, even if it replays the relay's signed one, or takes over after the key was checked.

    relaycall == TLS ==> relay-services, or an impostor that knows the relay's node body
"""
import base64
import contextlib
import glob
import pathlib
import select
import socket
import ssl
import subprocess
import threading

from fixtures import letters
from fixtures.curl_shim import shim
from lab import check, expect, patient, run_checks

RELAY = letters.Relay().start()
PROGRAM, OTHER_PEM = RELAY.bin / "relaycall", RELAY.folder / "other.pem"


def encrypted_records(stream):
    count = 0
    while stream:
        count += stream[0] == 23  # application_data
        stream = stream[5 + int.from_bytes(stream[3:5], "big"):]
    return count


def forward(client):
    """Passes the TLS handshake and one request on to the relay, and cuts the connection at the next request."""
    with contextlib.suppress(OSError), client, socket.create_connection(RELAY.place) as relay:
        sent = b""
        while True:
            source = select.select([client, relay], [], [])[0][0]
            data = source.recv(65536)
            sent += data if source is client else b""
            if not data or encrypted_records(sent) > 2:  # Finished, and the first request
                return
            (relay if source is client else client).sendall(data)


def impostor(genuine):
    """Forwards the first `genuine` connections, and then replays the node body under another TLS key. Returns its
    place, and the request lines that it has read."""
    client, asked = RELAY.client(), []
    node = client.exchange("GET", "/v1/node")
    client.close()
    listener = socket.create_server((RELAY.place[0], 0))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(OTHER_PEM)

    def serve():
        for _ in range(genuine):
            threading.Thread(target=forward, args=[listener.accept()[0]], daemon=True).start()
        while True:
            with contextlib.suppress(OSError), context.wrap_socket(listener.accept()[0], server_side=True) as sock:
                while request := sock.recv(65536):
                    asked.append(request.split(b"\r\n")[0])
                    sock.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s" % (len(node), node))
    threading.Thread(target=serve, daemon=True).start()
    return listener.getsockname(), asked


def with_backend(library):
    preload, name = shim(library, PROGRAM, RELAY.folder), pathlib.Path(library).name

    def run(who, *words, code=0):
        done = subprocess.run([PROGRAM, "--identity", RELAY.folder / f"{who}-{name}", *words], env={"LD_PRELOAD": preload},
                              capture_output=True, text=True, timeout=patient(60))
        assert done.returncode == code, (words, done.returncode, done.stderr)
        return done.stderr if code else done.stdout.strip()

    def card(who, place, key):
        return run(who, "id", "--relay", "%s:%d" % place, "--relay-key", base64.b64encode(key).decode())

    bob = card("bob", RELAY.place, RELAY.key())
    card("alice", RELAY.place, RELAY.key())
    run("bob", "mail")
    run("alice", "send", bob, "--later", "--text", "hello")
    assert "hello" in run("bob", "mail")
    card("carol", RELAY.place, bytes([9] * 32))
    assert "with another key" in run("carol", "mail", code=3)
    for genuine in 0, 1 if "gnutls" in name else 2:
        place, asked = impostor(genuine)
        card("carol", place, RELAY.key())
        said = run("carol", "mail", "--timeout", "30", code=3)
        expect(f"requests after {genuine} genuine connections", sorted(set(asked)), [b"GET /v1/node HTTP/1.1"])
        assert "with another key" in said, said


for found in sorted(glob.glob("/usr/lib/x86_64-linux-gnu/libcurl*.so.4")):
    check(pathlib.Path(found).name)(lambda library=found: with_backend(library))

with RELAY:
    assert glob.glob("/usr/lib/x86_64-linux-gnu/libcurl.so.4"), "libcurl with OpenSSL is missing: scripts/install test"
    RELAY.client().close()
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj",
                    "/CN=other", "-keyout", OTHER_PEM, "-out", OTHER_PEM], check=True, capture_output=True)
    run_checks()
