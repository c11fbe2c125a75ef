#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Both TLS servers agree only on keys with forward secrecy (RFC 8489 6.2.3), and send an alert when they refuse (RFC 8446 6.2).

    OpenSSL == TLS 443 ==> relay-front, with an RSA certificate -- ALPN http/1.1 --> relay-services
"""
# light
# sanitizers
import ctypes
import os
import pathlib
import re
import socket
import ssl
import subprocess

import lab
from fixtures import front_lab
from lab import check, expect, wait_for

lab.enter(listen="v4", front_lines="enabled = yes", services_lines="enabled = yes")
if lab.coturn():
    lab.skip("relay-front is not coturn's")
HANDSHAKE_FAILURE, ILLEGAL_PARAMETER, DECODE_ERROR, PROTOCOL_VERSION = 40, 47, 50, 70
SERVICES = "-tls1_3 -alpn http/1.1"


def s_client(options):
    done = lab.run_in("client", "openssl", "s_client", "-connect", f"{lab.RELAY4}:443", *options.split(), input="", timeout=30)
    return done.stdout + done.stderr


def alert(options):
    found = re.search(r"alert number (\d+)", s_client(options))
    return found and int(found[1])


def connect():
    with lab.namespace("client"):
        return socket.create_connection((lab.RELAY4, 443), 30)


def agreed(suites):
    """Returns the suite of TLS 1.2 that the relay chooses, or OpenSSL's name for the failure."""
    context = front_lab.unchecked()
    context.maximum_version = ssl.TLSVersion.TLSv1_2
    context.set_ciphers(suites)
    try:
        with context.wrap_socket(connect()) as tls:
            return tls.cipher()[0]
    except ssl.SSLError as error:
        return error.reason


def gnutls_handshake(priorities):
    """Returns GnuTLS's result as a client. Not every build of OpenSSL has DHE."""
    library, session, credentials = ctypes.CDLL("libgnutls.so.30"), ctypes.c_void_p(), ctypes.c_void_p()
    client, by_certificate = 2, 1
    library.gnutls_init(ctypes.byref(session), client)
    library.gnutls_certificate_allocate_credentials(ctypes.byref(credentials))
    library.gnutls_credentials_set(session, by_certificate, credentials)
    expect(priorities, library.gnutls_priority_set_direct(session, priorities.encode(), None), 0)
    with connect() as tcp:
        tcp.setblocking(True)
        library.gnutls_transport_set_int2(session, tcp.fileno(), tcp.fileno())
        return library.gnutls_handshake(session)


subprocess.run("openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=rsa.lab -keyout rsa.key -out rsa.pem".split(),
               cwd=lab.LAB_DIR, check=True, capture_output=True)
config = pathlib.Path(lab.LAB_CONFIG)
pair = f"{lab.LAB_DIR}/rsa.pem {lab.LAB_DIR}/rsa.key"
config.write_text(config.read_text().replace("[front]\n", f"[front]\ncertificate = {pair}\n"))
expect("reload", lab.relayctl("reload").returncode, 0)
wait_for(lambda: "rsa.lab" in s_client(""), 30, "the RSA certificate")
wait_for(lambda: re.search("CN ?= ?relay\n", s_client(SERVICES)), 30, "relay-services")


@check("TLS 1.2: ECDHE wins in any order, and all suites without forward secrecy are refused")
def _():
    for suites in "DEFAULT", "kRSA:kDHE:kECDHE":
        expect(suites, agreed(suites), "ECDHE-RSA-AES128-GCM-SHA256")
    expect("the others", agreed("ALL:eNULL:!ECDHE:!DHE:@SECLEVEL=0"), "SSLV3_ALERT_HANDSHAKE_FAILURE")


@check("TLS 1.2: each suite without an AEAD cipher is refused")
def _():
    expect("CBC", agreed("ALL:eNULL:!AESGCM:!AESCCM:!CHACHA20:@SECLEVEL=0"), "SSLV3_ALERT_HANDSHAKE_FAILURE")
    for suite in "ECDHE-RSA-AES256-GCM-SHA384", "ECDHE-RSA-CHACHA20-POLY1305":
        expect(suite, agreed(f"ECDHE-RSA-AES128-SHA:{suite}"), suite)


policy = pathlib.Path("/etc/gnutls/config")
if policy.exists() and re.search(r"^tls-disabled-kx *= *DHE-RSA", policy.read_text(), re.M):
    print(f"skipped the mandatory DHE suite: {policy} disables DHE-RSA on this system")
else:
    @check("TLS 1.2: the mandatory DHE suite works, with and without a group of RFC 7919")
    def _():
        for group in "FFDHE2048", "X25519":
            expect(group, gnutls_handshake(f"NONE:+VERS-TLS1.2:+DHE-RSA:+AES-128-GCM:+AEAD:+SIGN-ALL:+GROUP-{group}"), 0)


@check("an old version gets protocol_version")
def _():
    for options in "-tls1", "-tls1_1", "-tls1_1 -alpn http/1.1":
        expect(options, alert(options + " -cipher ALL:@SECLEVEL=0"), PROTOCOL_VERSION)


for server, offer in ("relay-front", "-tls1_3"), ("relay-services", SERVICES):
    @check(f"{server} sends an alert without a common suite or signature, and for a malformed server name")
    def _(offer=offer):
        # OpenSSL 3.5 offers a suite with a short tag only at level 0.
        for options, wanted in (("-ciphersuites TLS_AES_128_CCM_8_SHA256 -cipher DEFAULT:@SECLEVEL=0", HANDSHAKE_FAILURE),
                                ("-sigalgs ed448", HANDSHAKE_FAILURE), ("-servername relay/lab", ILLEGAL_PARAMETER)):
            expect(options, alert(f"{offer} {options}"), wanted)


@check("a malformed ClientHello gets decode_error, and no reset")
def _():
    with connect() as tcp:
        tcp.sendall(b"\x16\3\1\0\6\1\0\0\2\3\3")
        expect("the answer", tcp.makefile("rb").read(), bytes([21, 3, 3, 0, 2, 2, DECODE_ERROR]))


@check("a damaged record gets bad_record_mac")
def _():
    with front_lab.unchecked().wrap_socket(connect()) as tls:
        os.write(tls.fileno(), b"\x17\3\3\0\x20" + bytes(32))
        try:
            seen = tls.recv(1)
        except ssl.SSLError as error:
            seen = error.reason
        expect("the answer", seen, "SSLV3_ALERT_BAD_RECORD_MAC")


lab.run_checks()
