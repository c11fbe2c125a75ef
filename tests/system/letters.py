# SPDX-License-Identifier: BSD-3-Clause
"""A client of docs/protocol/services.md, written from that page alone, and the two programs that it needs, on loopback."""
import base64
import ctypes
import functools
import hashlib
import http.client
import itertools
import os
import pathlib
import re
import shutil
import signal
import ssl
import struct
import subprocess
import tempfile
import time

from cryptography import x509
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

import ceph_lab
import lab
import native_keys
from native_keys import SODIUM, blake3, sodium

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
STARTED = itertools.count()
IN_CEPH = os.environ.get("STORE") == "ceph"  # each Relay then has a pool of its own
SIZES = 960, 4032, 16320
STORED, ALREADY_THERE, QUEUE_FULL = range(3)
MALFORMED, NOT_THE_KEY, SIGNATURE = 1, 3, 4
CREDIT_WANTED, NOT_FOUND, WRONG_SIZE = 32, 33, 35


class Refused(Exception):
    """An answer with another status than 200."""

    def __init__(self, status, body):
        self.status = status
        self.reason, _, self.detail = struct.unpack("!HHI", body[:8])
        self.node = body[8:]
        super().__init__(f"status {status}, reason {self.reason}, detail {self.detail}")


def unchecked():
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    context.minimum_version = ssl.TLSVersion.TLSv1_3
    context.set_alpn_protocols(["http/1.1"])
    return context


CONTEXT = unchecked()  # of all clients


@functools.cache
def key_hash_of(certificate):
    key = x509.load_der_x509_certificate(certificate).public_key()
    return hashlib.sha256(key.public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo)).digest()


def proof_of(request, relay_key, body):
    return b"Blindrelay services 1\0" + request.encode() + b"\0" + relay_key + blake3(body)


class Client:
    """One connection, which is opened again when it has ended. relay_key: of the contact card; source: own address."""

    def __init__(self, relay_key, place, timeout=60, source=None):
        self.relay_key, self.place, self.timeout, self.source = relay_key, place, timeout, source and (source, 0)
        self.connection, self.node = None, None

    def connect(self):
        self.connection = http.client.HTTPSConnection(*self.place, timeout=self.timeout, context=CONTEXT,
                                                      source_address=self.source)
        self.connection.connect()
        self.read_node(self.exchange("GET", "/v1/node"))

    def close(self):
        if self.connection:
            self.connection.close()
        self.connection = None

    def read_node(self, node):
        """Checks who answers."""
        version, self.admission, self.difficulty, self.services = node[:4]
        self.time, self.epoch_seconds, self.epochs, zero = struct.unpack("!IIHH", node[4:16])
        self.cookie, self.credit, signer, tls_key = node[16:32], node[32:64], node[64:96], node[96:128]
        valid_until, signature = struct.unpack("!I", node[128:132])[0], node[144:208]
        signed = b"Blindrelay services key 1\0" + node[96:132]
        if len(node) != 256 or version != 1 or zero or any(node[132:144]) or any(node[208:]):
            raise AssertionError("the node body is malformed")
        if sodium("crypto_sign_ed25519_pk_to_curve25519", 32, signer) != self.relay_key:
            raise AssertionError("this is another relay")
        if key_hash_of(self.connection.sock.getpeercert(True)) != tls_key or valid_until < time.time():
            raise AssertionError("the signature is for another TLS key, or too old")
        if SODIUM.crypto_sign_verify_detached(signature, signed, ctypes.c_ulonglong(len(signed)), signer):
            raise AssertionError("the TLS key is not signed by the relay")
        self.node = node

    def exchange(self, method, path, body=None):
        """The body of the answer."""
        self.connection.request(method, path, body)
        answer = self.connection.getresponse()
        data = answer.read()
        if answer.status != 200:
            raise Refused(answer.status, data)
        return data

    def post(self, path, make):
        """make() builds the body, which is built again if cookie or credit were too old."""
        if self.connection is None:
            self.connect()
        try:
            return self.exchange("POST", path, make())
        except Refused as refused:
            if refused.reason != CREDIT_WANTED:
                raise
            self.read_node(refused.node)
            return self.exchange("POST", path, make())

    def epoch(self):
        return int(time.time()) // self.epoch_seconds

    def put(self, *letters, solution=None):
        """(address, letter)...; a result for each. solution: of the postage, or 0 to ask for the price."""
        postage = bytes(9) if solution is None else struct.pack("<BQ", 1, solution)

        def make():
            return self.credit + struct.pack("!HH", len(letters), 0) + b"".join(
                address + bytes(23) + postage + bytes([SIZES.index(len(letter)), 0, 0, 0]) + letter
                for address, letter in letters)
        return list(self.post("/v1/letters", make))

    def pull(self, *queues, most=255, wait=0, request="POST /v1/letters/pull", relay_key=None):
        """(epoch key, seen)...; whether there is more, and (place of the queue, number, letter) of each."""
        def make():
            body = self.cookie + struct.pack("!HBB", len(queues), wait, most)
            for key, seen in queues:
                body += struct.pack("!I", key.epoch) + key.address + key.public + struct.pack("!Q", seen)
            proven = proof_of(request, relay_key or self.relay_key, body)
            return body + b"".join(key.sign(proven, b"") for key, _ in queues)
        return read_pulled(self.post("/v1/letters/pull", make))


def read_pulled(data):
    count, more, _ = struct.unpack("!HBB", data[:4])
    at, letters = 4, []
    for _ in range(count):
        queue, size, _, number = struct.unpack("!HBBQ", data[at:at + 12])
        letters.append((queue, number, data[at + 12:at + 12 + SIZES[size]]))
        at += 12 + SIZES[size]
    if at != len(data):
        raise AssertionError("the answer is longer than its letters")
    return bool(more), letters


def on_disk(function):
    """Marks a check that looks at the files of the local store."""
    return (lambda: print("        left out: it looks at the files of the local store")) if IN_CEPH else function


class Relay:
    """relay-controlplane and relay-services. There is no dataplane, because letters need none."""

    def __init__(self, lines="", rados=None):
        """rados: the value of that key."""
        self.rados = rados or (ceph_lab.new_pool() if IN_CEPH else None)
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="brletters"))
        self.bin = ROOT / os.environ.get("LAB_BIN", "build/bin")
        # An address of loopback that no other test has: a port that is free now may be taken a moment later.
        pid = os.getpid()
        self.place = f"127.{64 | pid >> 16}.{pid >> 8 & 255}.{pid & 255}", 20000 + next(STARTED)
        self.processes, self.enter = {}, []  # the command that enters its network namespace
        (self.folder / "run").mkdir()
        self.write_config(lines)

    def write_config(self, lines=""):
        path = self.folder / "blindrelay.conf"
        path.touch(mode=0o600)
        path.write_text(f"""[node]
run = {self.folder}/run
state = {self.folder}/state
[dataplane]
port = tap:brletters0
[address]
listen = 192.0.2.1
[turn]
auth = open
[services]
enabled = yes
listen = {self.place[0]}:{self.place[1]}
{lines}
""" + (f"[store]\nrados = {self.rados}\n" if self.rados else ""))

    def start(self, *names, **environment):
        commands = {"controlplane": ["relay-controlplane", "-c", str(self.folder / "blindrelay.conf")],
                    "services": ["relay-services", "-r", str(self.folder / "run")]}
        for name in names or commands:
            with open(self.folder / f"{name}.log", "a", encoding="utf-8") as log:
                program, *options = commands[name]
                self.processes[name] = subprocess.Popen([*self.enter, str(self.bin / program), *options], stdout=log,
                                                        stderr=log, stdin=subprocess.DEVNULL, env={**os.environ, **environment})
        return self

    def kill(self, name="services", number=signal.SIGKILL):
        process = self.processes.pop(name)
        process.send_signal(number)
        return process.wait(lab.patient(20))

    def key(self):
        """What contact cards have."""
        secret = (self.folder / "state/node.key").read_bytes()
        return sodium("crypto_scalarmult_base", 32, secret)

    def options(self):
        """Returns the options of `relaycall id` that choose this relay."""
        return "--relay", "{}:{}".format(*self.place), "--relay-key", base64.urlsafe_b64encode(self.key()).decode().rstrip("=")

    def client(self, seconds=20, **how):
        """Connected, as soon as that is possible."""
        deadline = time.monotonic() + lab.patient(seconds)
        while True:
            try:
                client = Client(self.key(), self.place, **how)
                client.connect()
                return client
            except (OSError, http.client.HTTPException) as error:
                if time.monotonic() > deadline:
                    raise AssertionError(f"relay-services does not answer: {error}\n{self.logs()}") from error
                time.sleep(0.02)

    def relayctl(self, *arguments, text=None):
        return subprocess.run([str(self.bin / "relayctl"), "-s", str(self.folder / "run/control.sock"), *arguments],
                              input=text, capture_output=True, text=True, check=False, timeout=lab.patient(20))

    def owners_waiting(self):
        """As relay-services tells the control plane each second; None before the first time."""
        found = re.search(r"clients that wait for a letter: (\d+)", self.relayctl("status").stdout)
        return found and int(found[1])

    def logs(self):
        return "".join(path.read_text() for path in sorted(self.folder.glob("*.log")))

    def __enter__(self):
        return self

    def __exit__(self, kind, error, trace):
        codes = {name: self.kill(name, signal.SIGTERM) for name in list(self.processes)}
        if any(codes.values()) or (kind is not None and getattr(error, "code", 1)):
            print(codes, self.logs())
        reported = "Sanitizer:" in self.logs()
        shutil.rmtree(self.folder)
        assert not reported, "a sanitizer has reported"


def owner():
    return native_keys.Owner()
