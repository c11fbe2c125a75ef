# SPDX-License-Identifier: BSD-3-Clause
"""A client of docs/protocol/services.md, and a network namespace in which each address is the test's own."""
import contextlib
import json
import os
import re
import select
import socket
import struct
import subprocess
import sys

import lab
import letters
from native_keys import blake3
from push_provider import listen, tls_context, unb64

OK, UNKNOWN, GONE, WRONG_CODE, NO_KEY, REJECTED, LATER = range(7)
PUBLIC = "11.0.0.9"
FAKETIME = "/usr/lib/x86_64-linux-gnu/faketime/libfaketimeMT.so.1"


def isolate(*addresses):
    """Starts the test again in a namespace that has only loopback, with these addresses."""
    if "WAKING_ISOLATED" not in os.environ:
        os.execvpe("unshare", ["unshare", "--net", "--mount", sys.executable, *sys.argv], os.environ | {"WAKING_ISOLATED": "1"})
    lines = ["link set lo up", *(f"address add {one} dev lo" + " nodad" * (":" in one) for one in (PUBLIC, *addresses))]
    subprocess.run(["ip", "-batch", "-"], input="\n".join(lines) + "\n", text=True, check=True)


@contextlib.contextmanager
def running(*command):
    with subprocess.Popen(command) as process:
        try:
            yield
        finally:
            process.terminate()


def publish(gateway, address):
    """Serves a gateway at port 443 of the address, with a certificate that relays trust."""
    context = tls_context(gateway.folder, address)

    def proxy(plain):
        with contextlib.suppress(OSError), context.wrap_socket(plain, server_side=True) as outer, \
                letters.unchecked().wrap_socket(socket.create_connection(gateway.place)) as inner:
            while data := (ready := select.select([outer, inner], [], [])[0][0]).recv(65536):
                (inner if ready is outer else outer).sendall(data)
    listen(address, 443, proxy)


def endpoint(gateway, subscription):
    with contextlib.closing(gateway.client()) as client:
        return json.loads(client.exchange("POST", "/v1/wake/endpoint", json.dumps(subscription)))


def token(subscription):
    def texts(*names):
        return b"".join(struct.pack("!H", len(subscription[name])) + subscription[name].encode()
                        for name in names if name in subscription)
    flags = bytes([subscription.get("visible", 0), subscription.get("calls", "voip" in subscription)])
    if "apns" in subscription:
        return b"\1" + flags + texts("topic", "apns", "voip")
    if "fcm" in subscription:
        return b"\2" + flags + texts("project", "fcm")
    keys = subscription["keys"]
    return b"\3" + flags + unb64(keys["p256dh"]) + unb64(keys["auth"]) + b"\1" + os.urandom(31) + texts("endpoint")


class Sleeper:
    """The owner of one address. Each request has a new connection, so the relay's clock may jump."""

    def __init__(self, relay, device, subscription=None):
        self.relay, self.device, self.token = relay, device, token(subscription or device.subscription)
        self.secret, self.code, self.key = os.urandom(32), bytes(16), letters.owner().at(1)

    def ask(self, method, path, make):
        with contextlib.closing(self.relay.client()) as client:
            return client.exchange(method, path, make(client))

    def test(self):
        return self.ask("POST", "/v1/wake/test", lambda client: client.credit + self.secret + self.token)

    def body(self, client, keys, months_ahead=0, last=bytes(32)):
        month = client.time // client.epoch_seconds // 720 + months_ahead
        body = client.cookie + self.secret + self.code + struct.pack("!IH2x", month, len(keys)) + self.token
        body += b"".join(key.address + key.public for key in keys) or last
        proof = letters.proof_of("PUT /v1/wake", client.relay_key, body)
        return body + b"".join(key.sign(proof, b"") for key in keys)

    def put(self, *keys, **more):
        return self.ask("PUT", "/v1/wake", lambda client: self.body(client, keys, **more))[0]

    def query(self):
        return self.ask("PUT", "/v1/wake", lambda client: self.body(client, []))

    def register(self):
        answer = self.test()
        lab.expect(f"the test push {self.device.provider.faults}", answer[0], OK)
        self.code = bytes.fromhex(self.device.next().payload)
        lab.expect("the code's hash", answer[1:], blake3(self.code)[:16])
        lab.expect("filed", [self.put(self.key, months_ahead=ahead) for ahead in (0, 1)], [OK, OK])
        return self

    def letter(self, wake=0):
        head = struct.pack("!H2x32sB35x", 1, self.key.address, wake)
        lab.expect("stored", self.ask("POST", "/v1/letters", lambda client: client.credit + head + os.urandom(960)), b"\0")
        return self.device

    def pull(self):
        with contextlib.closing(self.relay.client()) as client:
            client.pull((self.key, 0))

    def ring(self):
        return self.ask("POST", "/v1/wake", lambda _: self.key.address)[0]


def counted(relay, line, word):
    """Returns a number of `relayctl push`, or -1 before the first report."""
    found = re.search(rf"^services {line}\b.*?(\d+) {word}", relay.relayctl("push").stdout, re.M)
    return int(found[1]) if found else -1


def reload(relay, lines):
    """Reloads, and waits until relay-services serves with the new settings."""
    before = relay.logs().count("relay-services: serving")
    relay.write_config(lines)
    said = relay.relayctl("reload")
    lab.wait_for(lambda: relay.logs().count("relay-services: serving") > before, 10, f"new settings after {said}")


def relaycall(relay, who, *arguments, code=0, said="", text=None, **environment):
    """Runs relaycall to its end, and returns its events."""
    done = subprocess.run([relay.bin / "relaycall", "-j", "--identity", relay.folder / who, *arguments], input=text or "",
                          encoding="utf-8", capture_output=True, timeout=120, env=os.environ | environment, check=False)
    assert done.returncode == code and said in done.stderr, f"exit {done.returncode}: {done.stdout} {done.stderr}"
    return [json.loads(line) for line in done.stdout.splitlines()]
