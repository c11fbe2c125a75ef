#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# topic: front
"""What clients by TCP and TLS leave behind: when their connections have ended, relay-front and relay-dataplane hold no
address, no key of TLS, and nothing that they sent or got. While they are connected the search does find their addresses
and keys, which shows that it can. The front's memory stays out of swap and of core dumps.

    client 185.233.147.211 == TURN and native protocol by TCP, TLS ==> relay-front ==> relay == UDP ==> peer 91.199.173.137
"""
import hmac
import os
import pathlib
import re

import lab
from fixtures import front_lab
from lab import expect
from tests.privacy.search import Search, until

lab.enter(front_lines="enabled = yes\nproxy = 11.0.0.4")
if lab.coturn():
    lab.skip("relay-front is not coturn's")
CLIENT4, CLIENT6 = "185.233.147.211", "2a0d:9e3b:71c5:d2f7:8a91:6cb3:e54d:97f1"
PEER4, PATIENCE = "91.199.173.137", 30
DATA = {f"data {way} the client": os.urandom(32) for way in ("from", "to")}
FRONT = lab.pid("front")
for where, prefix, via in (("client", "185.233.147.0/24", lab.CLIENT4), ("client", "2a0d:9e3b:71c5:d2f7::/64", lab.CLIENT6),
                           ("peer", "91.199.173.0/24", lab.PEER4)):
    for arguments in ([where, "ip", "route", "add", "local", prefix, "dev", "lo"],
                      ["relay", "ip", "route", "add", prefix, "via", via]):
        done = lab.run_in(*arguments)
        assert done.returncode == 0, done.stderr

search = Search([CLIENT4, CLIENT6, PEER4], {name: data[:24] for name, data in DATA.items()})
expect("found before any traffic", search.in_memory(FRONT)[0], [])

peer = lab.udp("peer", PEER4)
TLS = front_lab.unchecked()
TLS.keylog_filename = os.path.join(lab.LAB_DIR, "secrets")
PROXIED = [{"address": lab.CLIENT4B, "header": front_lab.proxy_header(version, (address, 4000))}
           for version, address in ((2, CLIENT6), (1, CLIENT4))]
for how in ({}, {"tls": TLS}, {"server": lab.RELAY6, "address": CLIENT6, "tls": TLS, "port": 443}, *PROXIED):
    client = front_lab.turn(**{"address": CLIENT4, **how})
    expect("Allocate", client.allocate().code, 0)
    expect("ChannelBind", client.bind(0x4000, lab.endpoint(peer)).code, 0)
    for number in range(100):
        client.send_channel(0x4000, DATA["data from the client"] + b"%d" % number)
        got, source = lab.receive(peer)
        expect("at the peer", got, DATA["data from the client"] + b"%d" % number)
        peer.sendto(DATA["data to the client"] + b"%d" % number, source)
        expect("at the client", client.receive()[2], DATA["data to the client"] + b"%d" % number)
    client.sock.send_bytes(b"\0\1")  # half a message stays with the front
native = front_lab.device(tls=True, address=CLIENT4)
native.register()
KEYS = {}
for label, session, secret in re.findall(r"(\w+_TRAFFIC_SECRET_0) (\w+) (\w+)", pathlib.Path(TLS.keylog_filename).read_text()):
    KEYS[f"{label} {session}"] = bytes.fromhex(secret)
    KEYS[f"key of {label} {session}"] = hmac.digest(bytes.fromhex(secret), b"\0\x10\x09tls13 key\0\1", "sha256")[:16]
expect("secrets and keys of two sessions", len(KEYS), 8)
search = Search([CLIENT4, CLIENT6, PEER4], {name: data[:24] for name, data in (DATA | KEYS).items()})
living = search.in_memory(FRONT)[0]
for name in CLIENT4, CLIENT6, *KEYS:
    assert any(hit.startswith(name) for hit in living), f"the search does not find {name}, which is in use"
print(f"while they are connected: {len(living)} places")

text = pathlib.Path(f"/proc/{FRONT}/status").read_text()
memory = {key: int(re.search(rf"^{key}:\s+(\d+) kB", text, re.M)[1]) for key in ("VmRSS", "VmLck", "VmSwap")}
limits = pathlib.Path(f"/proc/{FRONT}/limits").read_text()
# Its unit has no limit. Where this machine has one, only what the front starts with is locked.
needed = memory["VmRSS"] if re.search("^Max locked memory +unlimited", limits, re.M) else 1
assert memory["VmLck"] >= needed and memory["VmSwap"] == 0, f"memory is not locked: {memory}"
assert re.search(r"^Max core file size +0 +0 ", limits, re.M), "it may dump core"

native.withdraw()  # a lease outlives its connection, and holds the address
front_lab.release()
lab.release()
lab.wait_for(lambda: lab.status()["allocations"] == 0, 10, "the allocations to end")
for daemon in "front", "dataplane":
    until(lambda: not search.in_memory(lab.pid(daemon))[0], PATIENCE)
    left, size, unreadable = search.in_memory(lab.pid(daemon))
    for hit in left[:40]:
        print("  LEFT", hit)
    assert not left, f"{len(left)} traces are left in relay-{daemon}"
    print(f"afterwards: nothing, in {size >> 20} MiB of relay-{daemon}; cannot be read: {', '.join(unreadable) or 'nothing'}")
