# SPDX-License-Identifier: BSD-3-Clause
"""Finds out from outside how the lab's relay serves, for the values of config_walk.py. Two relays with the same key and the
same configuration give equal results. A probe gives back what it has taken, so it may be repeated."""
import contextlib
import http.client
import json
import os
import re
import subprocess

from cryptography import x509

import config_walk
import front_lab
import lab
import letters
import native
import native_lab
import relay_peer
import token_client
import turn_client
from config_walk import value_in

SILENCE = 0.3  # seconds; the caller repeats a probe whose result is not the expected one
IPV4 = turn_client.REQUESTED_ADDRESS_FAMILY, turn_client.u8x4(1)
BYE_IDLE = bytes([4, 0, 0, 0])
# Warnings that tell of past events, or that come when other relays have been missing for some time. That about threads asks
# for a restart, and a fresh start with the values in force needs none. The last two tell of a refused file that is still there.
PASSING = re.compile("in the last 5 minutes|no trunk to relay|none answers|names none|in no mesh yet|number of threads|"
                     "the configuration was refused|differs from the settings in force")
# Fields of relayctl that tell the past or the moment, and not how the relay serves.
HISTORY = {"guard drops", *(f"status {name}" for name in (
    "controlplane_uptime_ms", "dataplane_uptime_ms", "to_clients", "to_peers", "dropped", "buffers_free",
    "registration load", "mesh public", "mesh signatures_per_s", "mesh gossip_bytes_per_min",
    # A caller cannot hang up after a reload has taken its credentials or its service away.
    "allocations", "relay_ports_free", "relay_ports_free_ipv4", "relay_ports_free_ipv6",
    "registration leases", "registration handles"))}


def token():
    request = token_client.Request(1)
    return request.take(subprocess.check_output([lab.LAB_BIN + "/relayctl", "-s", lab.LAB_CONTROL, "token", "issue"],
                                                input=request.text, text=True, timeout=60))[0]


def credentials(config, caller=False):
    """Returns a name and a password that the configuration admits. Callers have another name, and so another quota."""
    if "static" in config["turn auth"]:
        return config["turn user"].split()[-1 if caller else 0].split(":")
    if "rest" in config["turn auth"]:
        return turn_client.rest_credentials(config["turn secret"].split()[0], "caller" if caller else "probe")
    if "token" in config["turn auth"]:
        bought = token()
        return bought.user, bought.password
    return None, None


def turn_by_udp(user, password):
    return lab.client(address="11.0.2.1", user=user, password=password)


def register(config, device):
    return device.register(lifetime=3600, token=token() if value_in(config, "registration admission") == "token" else None)


def admission(_config, _key):
    seen, bought = {}, token()
    for name, proof in {"none": (None, None), "token": (bought.user, bought.password),
                        **{user: user.split(":") for user in config_walk.USERS},
                        **{secret: turn_client.rest_credentials(secret) for secret in config_walk.SECRETS}}.items():
        client = turn_by_udp(*proof)
        seen[name] = client.allocate().code, client.realm
        lab.release()
    return seen


def allocations(config, _key):
    client = turn_by_udp(*credentials(config))
    answer = client.allocate(IPV4, (turn_client.LIFETIME, turn_client.u32(86400)))
    if answer.code:
        return {"code": answer.code}
    first, last = map(int, config["address relay-ports"].split("-"))
    more = [turn_by_udp(*credentials(config)) for _ in range(4)]
    return {"address": client.relayed[0][0], "port in range": first <= client.relayed[0][1] <= last,
            "lifetime": answer.number(turn_client.LIFETIME), "high channel": client.bind(0x7000, (lab.PEER4, 9)).code,
            "peers": [client.permit((peer, 9)).code for peer in ("10.1.0.1", "10.1.0.2", "10.2.0.1", "11.0.3.1", "11.0.3.99")],
            "quota and family": [one.allocate().code or one.relayed[0][0] for one in more]}


def guard(_config, _key):
    seen = {}
    for source in "11.0.2.1", "11.0.2.130", "11.0.2.200", "2a00:b10c:3::1":
        with contextlib.suppress(turn_client.Silence):
            seen[source] = lab.client(address=source).exchange(turn_client.build(turn_client.BINDING), SILENCE).code
    return seen


def registration(config, _key):
    device = native_lab.device()
    try:
        device.exchange(lambda number: native.build(native.SOLICIT, number), SILENCE)
    except native.Silence:
        return {}
    lease = register(config, device)
    listed = device.exchange(lambda number: native.build(native.LIST, number, cookie=device.cookie, n=900, padding=bytes(900)))
    return {"answer": native_lab.kind_of(lease), "admission": device.challenge.admission, "epoch": device.challenge.epoch_seconds,
            "lease": lease.get("lifetime"), "keepalive": lease.get("keepalive"), "relays": native.relays(listed)}


def verdict_on(peer):
    """Dials, and tells if the relay keeps the trunk."""
    peer.send(peer.hello())
    peer.receive(lambda data: True, SILENCE)
    peer.dial()
    while True:
        inside = peer.open(peer.receive(peer.open))
        if inside[:3] == bytes([4, 1, relay_peer.BYE]):
            return f"BYE {inside[12]}"
        if inside[:3] == bytes([4, 1, relay_peer.PING]):
            peer.send(peer.seal(peer.control(relay_peer.BYE, BYE_IDLE)))
            return "admitted"


def trunks(_config, key):
    """Dials as a relay that may be a peer, and as one that may be refused. The relay's record is left out, because it
    follows frequent changes only after minutes."""
    seen = {}
    for name, secret in ("first", config_walk.RELAY_SECRETS[0]), ("third", config_walk.RELAY_SECRETS[2]):
        with lab.udp("peer", lab.PEER4B) as sock:
            try:
                seen[name] = verdict_on(relay_peer.Peer(sock, (lab.RELAY4, 3478), secret, key))
            except relay_peer.Silence:
                break
    return seen


def tls(_config, _key):
    seen = {}
    for port in config_walk.FRONT_PORTS:
        with contextlib.suppress(OSError):
            client = front_lab.turn(port=port, tls=True)
            name = x509.load_der_x509_certificate(client.sock.tcp.getpeercert(True)).subject.rfc4514_string()
            # The relay's own certificate keeps the name that the relay had when it was made.
            seen[port] = client.binding().code, name if name.endswith(".example") else "own"
    return seen


def mail(_config, key):
    seen = {}
    for port in config_walk.FRONT_PORTS + config_walk.LETTER_PORTS:
        # Without relay-services, the front answers with status 404.
        with (contextlib.suppress(OSError, http.client.HTTPException, letters.Refused), lab.namespace("client"),
              contextlib.closing(letters.Client(key, (lab.RELAY4, port), timeout=10)) as client):
            client.connect()
            address = os.urandom(32)
            try:
                stored = client.put(*((address, os.urandom(letters.SIZES[0])) for _ in range(20)))
            except letters.Refused as refused:
                stored = refused.reason
            seen[port] = client.admission, client.difficulty, client.services, client.epochs, stored
    return seen


def metrics(_config, _key):
    seen = {}
    for port in config_walk.METRICS_PORTS:
        with (contextlib.suppress(OSError, http.client.HTTPException), lab.namespace("relay"),
              contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=10)) as connection):
            connection.request("GET", "/metrics")
            seen[port] = connection.getresponse().status
    return seen


def fields(value, path):
    if not isinstance(value, dict):
        yield path, value
        return
    for name, inner in value.items():
        if f"{path} {name}" not in HISTORY:
            yield from fields(inner, f"{path} {name}")


def status(_config, _key):
    seen = {}
    for verb in "status", "guard", "circuits":
        seen.update(fields(json.loads(lab.relayctl("-j", verb).stdout.replace(lab.LAB_DIR, "@")), verb))
    # The workers' shares of all packets tell the past, too.
    seen["status services"] = [line for line in seen["status services"] if line["name"] != "shares"]
    seen.update(dict.fromkeys((text for text in seen.pop("status warnings") if not PASSING.search(text)), "a warning"))
    return seen


PROBES = admission, allocations, guard, registration, tls, mail, metrics, trunks, status


def release():
    lab.release()
    native_lab.release()
    front_lab.release()
