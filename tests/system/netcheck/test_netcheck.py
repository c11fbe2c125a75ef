#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""relaycall netcheck says of every network of tests/lab what it is.

    one host for each network == its router == core == relay with two addresses of each family
"""
import concurrent.futures
import json
import os
import pathlib
import random
import select
import sys
import threading

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
import lab
import pairs
from lab import check, expect

EI, AD, APD = "endpoint-independent", "address-dependent", "address-and-port-dependent"
DIRECT, MOST, SOME, RELAYED, NONE = "direct", "after a search", "to some", "by the relay", "none"
PRESERVING, RANDOM, SEQUENTIAL = ("preserving", None, None, None), ("random", None, 1024, 65535), ("sequential", 1, None, None)
UNSEEN = (None, None, None, None)


def block(ports):
    return "block", None, 40960, 40959 + ports


# What routers say to (PCP, NAT-PMP, UPnP).
SILENT = (None, None, None)
# network: mapping, filtering, (allocation, step, low, high), what calls will do; and what else differs from a household's
HOUSEHOLD = {"nat": True, "hairpin": False, "mtu": 1500, "udp": "open", "udp_elsewhere": "open", "double_nat": False,
             "nat64": None, "port_mapping": SILENT}
EXPECTED = {
    "none": (EI, EI, PRESERVING, DIRECT, {"nat": False, "hairpin": None, "udp_elsewhere": None, "port_mapping": None}),
    "full-cone": (EI, EI, PRESERVING, DIRECT),
    "address-restricted": (EI, AD, PRESERVING, DIRECT),
    "cone": (EI, APD, PRESERVING, DIRECT),
    "eim": (EI, APD, UNSEEN, DIRECT),
    "symmetric": (APD, APD, RANDOM, SOME),
    "symmetric-block": (APD, APD, block(512), MOST),
    "symmetric-block-2048": (APD, APD, block(2048), MOST),
    "symmetric-sequential": (APD, APD, SEQUENTIAL, MOST),
    # The neighbour has used up what the core tells that address by ICMP.
    "sequential-shared": (APD, APD, SEQUENTIAL, MOST, {"udp_elsewhere": {None, "open"}, "double_nat": {None, False}}),
    "address-dependent": (AD, APD, UNSEEN, SOME),
    "hairpin": (EI, EI, PRESERVING, DIRECT, {"hairpin": True}),
    "open-router": (EI, APD, PRESERVING, DIRECT),
    "short-binding": (EI, APD, PRESERVING, DIRECT),
    "udp-blocked": (EI, APD, PRESERVING, RELAYED, {"udp_elsewhere": "dropped"}),
    "udp-rejected": (EI, APD, PRESERVING, RELAYED, {"udp_elsewhere": "refused"}),
    "mapped": (EI, APD, PRESERVING, DIRECT, {"port_mapping": ("granted", "spoken", "spoken")}),
    "mapped-symmetric": (APD, APD, RANDOM, DIRECT, {"port_mapping": ("granted", "spoken", "spoken")}),
    "mapped-natpmp": (EI, APD, PRESERVING, DIRECT, {"port_mapping": (None, "granted", None)}),
    "mapped-upnp": (EI, APD, PRESERVING, DIRECT, {"port_mapping": (None, None, "granted")}),
    "mapped-denied": (EI, APD, PRESERVING, DIRECT, {"port_mapping": ("denied", "denied", "denied")}),
    "mapped-double": (EI, APD, PRESERVING, DIRECT, {"port_mapping": ("granted", "spoken", "spoken"), "double_nat": True}),
    "double-nat": (EI, APD, PRESERVING, DIRECT, {"double_nat": True}),
    "double-symmetric": (APD, APD, block(512), MOST, {"double_nat": True}),
}
BLOCKED = {"udp-blocked-all": "dropped", "udp-rejected-all": "refused", "tcp-only": "dropped"}
NETWORKS = [*EXPECTED, *BLOCKED, "cone/v6", "v6", "v6-open", "nat64"]
HOSTS = {network: f"h{number}" for number, network in enumerate(NETWORKS)}
pairs.enter(" ".join(f"{host}={network}" for network, host in HOSTS.items()), delay=10, addresses=2, front_lines="enabled = yes")
if lab.coturn():
    lab.skip("netcheck asks a relay")

RELAY = pairs.relay()
IDENTITY = pathlib.Path(os.environ["LAB_DIR"], "identity")


def relaycall(network, *arguments, code=0):
    program = os.environ["LAB_BIN"] + "/relaycall"
    done = pairs.host(HOSTS[network]).run(program, "--identity", str(IDENTITY), *arguments, timeout=60)
    said = f"{network}: {' '.join(arguments)}: exit {done.returncode}, expected {code}: {done.stdout}{done.stderr}"
    assert done.returncode == code, said
    return done.stdout


def netcheck(network, *arguments, code=0):
    return json.loads(relaycall(network, "-j", "netcheck", *arguments, code=code))


def seed_ports(network, low, high):
    """Makes the outermost router give the same random ports at each run.

    With the kernel's draws, netcheck would miss each end of a range once in a hundred runs (endpoint/behaviour/range.c).
    With this seed, the first 17 mappings show each range. The later ones depend on timing."""
    host, drawn = pairs.host(HOSTS[network]), random.Random(2).sample(range(low, high + 1), 256)
    ports = ", ".join(f"{n} : {port}" for n, port in enumerate(drawn))
    rule = f'oifname "wan" meta l4proto udp snat to {host.outside4} : numgen inc mod {len(drawn)} map {{ {ports} }}'
    done = lab.run_in(host.routers[0], "nft", "-f", "-", input=f"insert rule ip nat post {rule}\n")
    expect(f"nft in {network}: {done.stderr}", done.returncode, 0)


for name, (_, _, (allocation, _, *ends), *_) in EXPECTED.items():
    if allocation in ("random", "block"):
        seed_ports(name, *ends)
# Both of the relay's families; that it has two addresses of each it says itself.
relaycall("none", "id", "--relay", RELAY.address4, "--relay", f"[{RELAY.address6}]")
with concurrent.futures.ThreadPoolExecutor(4) as pool:
    LONG = pool.submit(netcheck, "short-binding", "--long")  # waits most of its time
    SEEN = dict(zip(NETWORKS, pool.map(netcheck, NETWORKS)))


def check_round_trip(network, relay):
    """The wire takes 20 ms, and a busy machine adds to that."""
    assert relay["rtt_ms"] >= 20, relay
    lab.timed("netcheck-round-trip", relay["rtt_ms"], 200, case=network)


for name, row in EXPECTED.items():
    @check(f"{name}: every field")
    def _(name=name, row=row):
        seen, (mapping, filtering, ports, calls), others = SEEN[name], row[:4], {**HOUSEHOLD, **(row[4] if len(row) > 4 else {})}
        v4, host = seen["ipv4"], pairs.host(HOSTS[name])
        expect("address", v4["address"].split(":")[0], host.address4)
        expect("mapped", v4["mapped"].split(":")[0], host.outside4)
        expect("mapping", v4["mapping"], mapping)
        expect("filtering", v4["filtering"], filtering)
        expect("ports", tuple(v4[key] for key in ("allocation", "step", "low", "high")), ports)
        expect("calls", seen["calls"], calls)
        router = seen["port_mapping"]
        if router:
            expect("router", router["router"], host.uplink["gateway4"])
            seen["port_mapping"] = tuple(router[key] for key in ("pcp", "nat_pmp", "upnp"))
        for key, wanted in others.items():
            expect(key, v4[key] if key in v4 else seen[key], wanted)
        expect("ipv6", seen["ipv6"], None)
        expect("relays", [(one["address"], one["chosen"]) for one in seen["relays"]], [(f"{RELAY.address4}:3478", True)])
        expect("relay", seen["relay"]["address"], f"{RELAY.address4}:3478")
        check_round_trip(name, seen["relay"])


@check("no UDP at all: dropped or refused, and calls go by TLS")
def _():
    for network, how in BLOCKED.items():
        seen = SEEN[network]
        expect(network, (seen["ipv4"]["udp"], seen["calls"], seen["relay"]["by"], seen["relay"]["tls_port"]),
               (how, RELAYED, "tls", 443))
        check_round_trip(network, seen["relay"])
        assert "by TLS: this network lets no UDP out" in seen["sentence"], seen["sentence"]
    assert "by TLS on port 443: UDP is blocked" in relaycall("tcp-only", "netcheck")


@check("IPv6: no NAT, a firewall or none; beside IPv4 or alone")
def _():
    for network, filtering in ("v6", APD), ("v6-open", EI), ("cone/v6", APD):
        v6 = SEEN[network]["ipv6"]
        expect(network, (v6["udp"], v6["nat"], v6["mapping"], v6["filtering"], v6["mtu"]), ("open", False, EI, filtering, 1500))
        expect(f"IPv4 of {network}", SEEN[network]["ipv4"] is None, network != "cone/v6")
        assert network == "cone/v6" or "has IPv6" in SEEN[network]["sentence"], SEEN[network]["sentence"]


@check("NAT64: its prefix, and the relay behind it where it has no IPv6 address")
def _():
    expect("prefix", SEEN["nat64"]["nat64"], "64:ff9b::/96")
    seen = netcheck("nat64", "11.0.0.17", code=3)  # nobody
    expect("prefix without a relay", seen["nat64"], None)
    IDENTITY.rename(f"{IDENTITY}.away")
    try:
        seen = netcheck("nat64", RELAY.address4)
    finally:
        pathlib.Path(f"{IDENTITY}.away").rename(IDENTITY)
    expect("relay", seen["relay"]["address"], "[64:ff9b::b00:1]:3478")
    assert not IDENTITY.with_suffix(".contacts").exists(), "netcheck has made something"


def serve_prefix():
    """A NAT64 of the provider, and the resolver that knows of it: 2a00:b10c:8::/96, of which every address may be bound in the
    core."""
    dns, relay = lab.udp("core", "2a00:b10c:8::53", 53), lab.udp("core", "2a00:b10c:8::b00:1", 3478)
    known = bytes.fromhex("2a00b10c0008000000000000c00000aa")  # 192.0.0.170
    while True:
        for sock in select.select([dns, relay], [], [])[0]:
            data, source = sock.recvfrom(2048)
            if sock is dns:  # the question again, and one AAAA
                end = data.index(b"\0", 12) + 5
                aaaa = data[end - 4:end - 2] == b"\0\x1c"
                answer = b"\xc0\x0c\0\x1c\0\1\0\0\0\0\0\x10" + known if aaaa else b""
                sock.sendto(data[:2] + b"\x81\x80\0\1\0" + bytes([aaaa]) + bytes(4) + data[12:end] + answer, source)
            elif data[:2] == b"\0\1":  # it has been seen as 11.9.9.9:0x2112
                seen = bytes([11 ^ 0x21, 9 ^ 0x12, 9 ^ 0xA4, 9 ^ 0x42])
                sock.sendto(b"\1\1\0\x0c" + data[4:20] + b"\0\x20\0\x08\0\1\0\0" + seen, source)


@check("NAT64: a prefix that only DNS knows")
def _():
    threading.Thread(target=serve_prefix, daemon=True).start()
    resolver = pathlib.Path(os.environ["LAB_DIR"], "resolv.conf")
    resolver.write_text("nameserver 2a00:b10c:8::53\n")
    done = pairs.host(HOSTS["v6-open"]).run("unshare", "--mount", "sh", "-c", f"mount --bind {resolver} /etc/resolv.conf && exec "
                                            f"{os.environ['LAB_BIN']}/relaycall -j --identity /nowhere netcheck 11.0.0.1")
    seen = json.loads(done.stdout)
    expect("prefix", seen["nat64"], "2a00:b10c:8::/96")
    expect("relay", seen["relay"]["address"], "[2a00:b10c:8::b00:1]:3478")


@check("a narrow link on the way")
def _():
    router = pairs.host(HOSTS["full-cone"]).routers[0]
    assert lab.run_in(router, "ip", "link", "set", "wan", "mtu", "1400").returncode == 0
    expect("mtu", netcheck("full-cone")["ipv4"]["mtu"], 1400)


@check("--long: how long a silent mapping lives; and for people")
def _():
    expect("lifetime", LONG.result()["binding_lifetime"], {"at_least_s": 4, "less_than_s": 7})
    text = relaycall("symmetric-sequential", "netcheck")
    for words in "in sequence, each +1", "a different outside port for each destination address and port", "find a direct path to most people":
        assert words in text, text


@check("a relay that is not there, beside one that is")
def _():
    seen = netcheck("cone", "11.0.8.7", code=3)
    expect("relay", seen["relay"]["rtt_ms"], None)
    expect("relays", [(one["rtt_ms"] is None, one["chosen"]) for one in seen["relays"]], [(False, True), (True, False)])
    expect("calls", seen["calls"], "unknown")


@check("no UDP, and the relay serves nobody by TLS: no calls, and what to do")
def _():
    lab.shell("lab_stop front KILL")
    seen = netcheck("udp-blocked-all", code=3)
    relay = seen["relay"]
    expect("seen", (seen["ipv4"]["udp"], seen["calls"], relay["by"], relay["rtt_ms"]), ("dropped", NONE, None, None))
    text = relaycall("udp-rejected-all", "netcheck", code=3)
    for words in "no answer by UDP, and its host refuses TLS", "name it in https_proxy":
        assert words in text, text


lab.run_checks()
