#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""A man in the middle ends the client's TLS connection, and begins another one to the relay. The client
notices from the first answer, because the relay's key signs the TLS key, and sends nothing more.

    client == TLS ==> the one in the middle, with a key of his own == TLS ==> relay-services
"""
# light
import ctypes
import datetime
import hashlib
import os
import pathlib
import socket
import ssl
import struct
import tempfile
import threading
import time

from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat, PublicFormat

from fixtures import letters
from lab import check, expect, run_checks
from native_keys import SODIUM

RELAY = letters.Relay().start()


class Middle:
    """Passes the node body on, changed by `change`, and keeps what clients have asked for."""

    def __init__(self, change):
        self.change, self.asked = change, []
        key, name = ec.generate_private_key(ec.SECP256R1()), x509.Name([])
        now = datetime.datetime.now(datetime.timezone.utc)
        certificate = (x509.CertificateBuilder().subject_name(name).issuer_name(name).public_key(key.public_key())
                       .serial_number(1).not_valid_before(now - datetime.timedelta(days=1))
                       .not_valid_after(now + datetime.timedelta(days=1)).sign(key, hashes.SHA256()))
        self.tls_key = hashlib.sha256(key.public_key().public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo)).digest()
        self.context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.context.set_alpn_protocols(["http/1.1"])
        with tempfile.TemporaryDirectory() as folder:
            path = pathlib.Path(folder, "pem")
            path.write_bytes(key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())
                             + certificate.public_bytes(Encoding.PEM))
            self.context.load_cert_chain(path)
        self.listener = socket.create_server((RELAY.place[0], 0))
        self.place = self.listener.getsockname()
        self.thread = threading.Thread(target=self.serve)
        self.thread.start()

    def serve(self):
        """One connection."""
        accepted, _ = self.listener.accept()
        with self.context.wrap_socket(accepted, server_side=True) as sock:
            sock.settimeout(20)
            while request := sock.recv(65536):
                self.asked.append(request.split(b"\r\n")[0])
                relay = RELAY.client()
                body = self.change(self, relay.exchange("GET", "/v1/node"))
                relay.close()
                sock.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n" % len(body) + body)


def notices(change):
    """What the client says of the one in the middle."""
    middle = Middle(change)
    client, said = letters.Client(RELAY.key(), middle.place, timeout=20), None
    try:
        client.put((letters.owner().at(7).address, os.urandom(960)))
    except AssertionError as error:
        said = str(error)
    client.close()
    middle.thread.join(20)
    middle.listener.close()
    expect("what he was asked for", middle.asked, [b"GET /v1/node HTTP/1.1"])
    return said


def signed(node, tls_key, seed):
    """A node body with another key in it, signed by whoever has that seed."""
    public, secret = ctypes.create_string_buffer(32), ctypes.create_string_buffer(64)
    SODIUM.crypto_sign_seed_keypair(public, secret, seed)
    covered = tls_key + struct.pack("!I", int(time.time()) + 9999)
    message, signature = b"Blindrelay services key 1\0" + covered, ctypes.create_string_buffer(64)
    SODIUM.crypto_sign_detached(signature, None, message, ctypes.c_ulonglong(len(message)), secret)
    return node[:64] + public.raw + covered + node[132:144] + signature.raw + node[208:]


OWN_SEED = os.urandom(32)
RELAY.client().close()


@check("he passes the relay's answer on as it is")
def _():
    expect("the client", notices(lambda _, node: node), "the signature is for another TLS key, or too old")


@check("he puts his own TLS key in its place")
def _():
    expect("the client", notices(lambda middle, node: node[:96] + middle.tls_key + node[128:]),
           "the TLS key is not signed by the relay")


@check("he signs it himself")
def _():
    expect("the client", notices(lambda middle, node: signed(node, middle.tls_key, OWN_SEED)), "this is another relay")


@check("he cannot have an older TLS spoken, which hides less")
def _():
    context = letters.unchecked()
    context.minimum_version = context.maximum_version = ssl.TLSVersion.TLSv1_2
    with socket.create_connection(RELAY.place, 20) as sock:
        try:
            raise AssertionError(f"the relay speaks {context.wrap_socket(sock).version()}")
        except ssl.SSLError:
            pass


with RELAY:
    run_checks()
