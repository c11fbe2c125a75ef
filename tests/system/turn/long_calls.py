#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Real clients talk through the relay for 70 minutes, side by side: `make test-long T=lifetimes`. MINUTES sets another length.

The calls outlast each default lifetime: of a permission, a channel and an allocation. Each call has a shared-secret
credential that expires after its first minute. Both ends must receive packets in each interval.

werift 0.24 cannot renew a nonce, with any server. It ignores an unsigned 438, and answers a signed one with a wrong FINGERPRINT.

    one end == TURN ==> [ relayed a <-> relayed b ] <== TURN == other end
     client                      relay                          client
"""
import base64
import contextlib
import functools
import hashlib
import hmac
import os
import pathlib
import sys
import time

import lab
from fixtures import browser, endless_calls, firefox
from lab import expect

lab.enter(auth="rest", front_lines="enabled = yes", coturn_tls="yes")
DIR = pathlib.Path(lab.LAB_DIR)
SECONDS = 60 * float(os.environ.get("MINUTES", "70"))
INTERVAL, CREDENTIAL_SECONDS = 30, 60
UDP, TCP = f"turn:{lab.RELAY4}:3478", f"turn:{lab.RELAY4}:3478?transport=tcp"
TLS, TLS_BY_NAME = (f"turns:{host}:5349?transport=tcp" for host in (lab.RELAY4, firefox.HOST))
WITHOUT_TLS = {
    "libjuice": "it has TURN only over UDP",
    "libnice": "its TURN_TLS is no real TLS, so it calls by TCP instead",
    "baresip": "version 1.0 has TURN only over UDP",
}


class Watched:
    """A call, and how far it has come."""

    def __init__(self, name, start, url):
        self.name, self.expiry = name, int(time.time()) + CREDENTIAL_SECONDS
        self.user = f"{self.expiry}:{name.replace(' ', '-')}"
        self.password = base64.b64encode(hmac.digest(lab.LAB_SECRET.encode(), self.user.encode(), hashlib.sha1)).decode()
        self.call = start({"urls": url, "username": self.user, "credential": self.password})
        try:
            lab.wait_for(lambda: all(self.call.status()[0]), 15, lambda: f"the first packets of {name}: {self.call.status()}")
        except AssertionError:
            self.call.close()
            raise
        self.began, self.received, self.failure = time.monotonic(), [0, 0], None
        print(f"{name} talks", flush=True)

    def age(self):
        return "%d:%02d" % divmod(time.monotonic() - self.began, 60)

    def look(self):
        """Fails the call if one of its ends has received nothing since the last look."""
        try:
            received, state = self.call.status()
            assert all(now > before for now, before in zip(received, self.received)), \
                f"its ends had received {self.received} packets, and now {received}; the client says: {state}"
            self.received = received
        except (AssertionError, OSError) as error:
            self.failure = f"stopped before {self.age()}: {error}"
            print(f"{self.name} {self.failure}", flush=True)


def clients(stack):
    """Returns for each client what starts a call, and the URL of each transport."""
    chromium, fox = (functools.partial(endless_calls.InBrowser, stack.enter_context(program(DIR)).open("about:blank"))
                     for program in (browser.Browser, firefox.Firefox))
    return {
        "Chromium": (chromium, {"UDP": UDP, "TLS": TLS}),
        "Firefox": (fox, {"UDP": UDP, "TLS": TLS_BY_NAME}),
        "aiortc": (endless_calls.Aiortc, {"UDP": UDP, "TLS": TLS}),
        "werift": (functools.partial(endless_calls.InNode, "werift"), {"UDP": UDP, "TLS": TLS}),
        "werift 0.24": (functools.partial(endless_calls.InNode, "werift-0.24"), {"UDP": UDP, "TLS": TLS}),
        "libjuice": (endless_calls.Libjuice, {"UDP": UDP}),
        "libnice": (endless_calls.Libnice, {"UDP": UDP, "TCP": TCP}),
        "baresip": (endless_calls.Baresip, {"UDP": UDP}),
    }


def dial(name, start, url):
    """werift's DTLS handshake can fail when a busy machine makes it repeat a message. So werift may dial twice."""
    if name.startswith("werift"):
        try:
            return Watched(name, start, url)
        except AssertionError as error:
            print(f"{name} dials again: {error}", flush=True)
    return Watched(name, start, url)


def start_calls(stack):
    calls = []
    for client, (start, urls) in clients(stack).items():
        if "TLS" not in urls:
            print(f"{client} makes no call by TLS: {WITHOUT_TLS[client]}", flush=True)
        for transport, url in urls.items():
            calls.append(dial(f"{client} by {transport}", start, url))
            stack.callback(calls[-1].call.close)
    return calls


def watch(calls):
    """Looks at the calls until the youngest is SECONDS old, or all have stopped."""
    youngest, talking = calls[-1], calls
    while talking and time.monotonic() < youngest.began + SECONDS:
        time.sleep(INTERVAL)
        for one in talking:
            one.look()
        talking = [one for one in calls if not one.failure]
        print(f"{youngest.age()}  " + ", ".join("%s %d/%d" % (one.name, *one.received) for one in talking), flush=True)


def main():
    assert SECONDS >= CREDENTIAL_SECONDS + INTERVAL, "MINUTES must be 1.5 or more, so that the calls outlast their credentials"
    browser.certify(DIR, firefox.HOST)
    os.environ.update(SSL_CERT_FILE=str(DIR / "ca.pem"), NODE_EXTRA_CA_CERTS=str(DIR / "ca.pem"),
                      NODE_PATH=str(lab.ROOT / "build/webrtc/node_modules"))
    endless_calls.forbid_direct_paths()
    with contextlib.ExitStack() as stack:
        calls = start_calls(stack)
        watch(calls)
        for one in calls:
            print(f"FAIL    {one.name} {one.failure}" if one.failure else f"ok      {one.name} talked for {one.age()}")
        sys.stdout.flush()
        for one in calls:
            expect(f"a new allocation with the credential of {one.name}",
                   lab.client(user=one.user, password=one.password).allocate().code, 401)
    failed = sum(bool(one.failure) for one in calls)
    print(f"{failed} of {len(calls)} calls stopped")
    return 1 if failed else 0


sys.exit(main())
