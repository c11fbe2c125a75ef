#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""Draws files for turnserver, and compares it with the relay after `config import`. SEED=7 draws other files.

    client == each address, port and transport ==> turnserver, then the relay ==> peers: public, private, on its machine

The relay serves each client of turnserver, unless a line "not served" names it. Such a line has to be true. The relay
refuses each credential and each peer that turnserver refuses.
"""
import contextlib
import importlib
import itertools
import os
import random
import sqlite3
import ssl

import lab
from fixtures import front_lab
from lab import expect
from turn_client import BINDING, REQUESTED_ADDRESS_FAMILY, Client, Silence, build, rest_credentials

lab.enter(quiet=1, second=1)
if lab.coturn():
    lab.skip("it starts turnserver itself")
servers = importlib.import_module("fixtures.coturn_lab")
SEED, FILES = int(os.environ.get("SEED", 1)), 3
ADDRESSES = [lab.RELAY4, lab.RELAY4B, lab.RELAY6, lab.RELAY6B, "11.0.1.1", "127.0.0.1"]
SECRETS = ["the-secret-of-the-file", "the-secret-of-the-database"]
CREDENTIALS = {"none": (None, None), "file's user": ("anna", "of-the-file"), "database's user": ("bert", "of-the-database"),
               "overruled user": ("anna", "of-the-database"), "other realm": ("carl", "of-the-database"),
               "file's secret": rest_credentials(SECRETS[0]), "database's secret": rest_credentials(SECRETS[1])}
# Each peer's namespace, and the words by which the import may give it up.
PEERS = {(lab.CLIENT4B, 7000): ("client", None), (lab.CLIENT6B, 7000): ("client", None),
         ("10.1.0.7", 7000): ("client", None), ("192.168.1.7", 7000): ("client", None), ("100.64.0.7", 7000): ("client", None),
         ("fd00::7", 7000): ("client", "fc00::/7"), ("198.18.0.7", 7000): ("client", "198.18.0.0/15"),
         (lab.PEER4, 7000): ("peer", None), (lab.PEER6, 7000): ("peer", None),
         (lab.RELAY4, 10000): ("relay", None), (lab.RELAY6, 10000): ("relay", None), ("11.0.1.1", 10000): ("relay", None),
         (lab.RELAY4, 50050): ("relay", None),
         ("127.0.0.1", 10000): ("relay", "peers on loopback")}
RANGES = ["10.0.0.0-10.255.255.255", "10.1.0.7", "192.168.0.0-192.168.1.6", "192.168.0.0-192.168.255.255", lab.RELAY4,
          "11.0.0.0-11.0.0.255", "11.0.1.0-11.0.1.255", "fd00::-fd00::ffff", "2a00:b10c:1::-2a00:b10c:1::ff",
          "1.0.0.0-255.255.255.255"]
SOURCE_PORTS = itertools.count(20000)  # turnserver holds on to a 5-tuple after its allocation has ended


def draw_database(dice):
    servers.DATABASE.unlink(missing_ok=True)
    for user, realm in ("anna", "relay.lab"), ("bert", "relay.lab"), ("carl", "other.lab"):
        servers.turnadmin("-a", "-u", user, "-r", realm, "-p", "of-the-database")
    servers.turnadmin("-s", SECRETS[1], "-r", "relay.lab")
    with contextlib.closing(sqlite3.connect(servers.DATABASE)) as database, database:
        for kind in dice.sample(["allowed", "denied"], dice.randrange(3)):
            row = dice.choice(["", "relay.lab", "other.lab"]), dice.choice(RANGES)
            print("database:", kind, row)
            database.execute(f"INSERT INTO {kind}_peer_ip VALUES (?, ?)", row)


def draw_file(dice):
    """Returns the lines, and credentials that they admit."""
    credentials, auth = dice.choice([
        ("none", "no-auth"), ("database's user", "lt-cred-mech"), ("file's user", "user=anna:of-the-file"),
        ("database's secret", "use-auth-secret"), ("file's secret", f"static-auth-secret={SECRETS[0]} user=anna:of-the-file")])
    first = f"listening-ip={lab.RELAY4}"
    choices = [
        ["", "", f"relay-ip={lab.RELAY4}", "listening-ip=0.0.0.0", "listening-ip=::", first,
         f"{first} listening-ip={lab.RELAY6}", f"{first} listening-ip={lab.RELAY4B}",
         f"{first} listening-ip=127.0.0.1 relay-ip={lab.RELAY4}", f"{first} external-ip=11.9.0.9/{lab.RELAY4}",
         f"{first} external-ip=11.9.0.9 external-ip=11.9.0.10"],
        ["", "", "listening-port=80", "listening-port=443"], ["", "tls-listening-port=443"],
        ["", f"cert={servers.CERTIFICATE} pkey={servers.KEY}", "cert=tls.pem pkey=tls.key"], ["", "no-rfc5780"],
        ["", "min-port=50000 max-port=50999"]]
    rare = ["alt-listening-port=3500", "alt-tls-listening-port=5400", f"aux-server={lab.RELAY4}:8443", "no-tcp", "no-tls",
            "no-dtls", "no-tlsv1_2", "keep-address-family", "allow-loopback-peers", "tcp-proxy-port=5555"]
    lines = " ".join([auth, *map(dice.choice, choices)]).split() + [line for line in rare if dice.random() < 0.2]
    lines += [f"{kind}-peer-ip={one}" for kind in ("denied", "allowed") for one in dice.sample(RANGES, dice.randrange(3))]
    return ["realm=relay.lab", *lines], CREDENTIALS[credentials]


def connect(address, port, transport, credentials):
    where, source = ("relay", address) if address == "127.0.0.1" else ("client", lab.CLIENT6 if ":" in address else lab.CLIENT4)
    if transport == "UDP":
        made = Client(lab.udp(where, source, next(SOURCE_PORTS)), (address, port), *credentials)
        lab.CLIENTS.append(made)
        return made
    tls = front_lab.unchecked() if transport.startswith("TLS") else None
    if transport == "TLS 1.2":
        tls.maximum_version = ssl.TLSVersion.TLSv1_2
    header = front_lab.proxy_header(2, (lab.CLIENT4, next(SOURCE_PORTS))) if transport == "PROXY" else b""
    stream = front_lab.Stream(address, port, tls=tls, where=where, address=source, header=header)
    front_lab.MADE.append(Client(stream, stream.server, *credentials))
    return front_lab.MADE[-1]


def allocates(place, credentials, seconds):
    """Returns the kind of address that a client gets without naming a family, or None."""
    try:
        one = connect(*place, credentials)
        one.exchange(build(BINDING), seconds)
        if one.allocate().code:
            return None
    except (Silence, OSError):
        return None
    address = one.relayed[0][0]
    return "IPv6" if ":" in address else address if address.startswith("11.9.") else "IPv4"


def reaches(peer, place, credentials, seconds):
    """Returns "both ways", "refused", or None."""
    one, sock = connect(*place, credentials), SOCKETS[peer]
    if one.allocate((REQUESTED_ADDRESS_FAMILY, bytes([2 if ":" in peer[0] else 1, 0, 0, 0]))).code:
        return None
    if one.bind(0x4000, peer).code:
        return "refused"
    for _ in range(max(1, int(seconds / 0.2))):  # a first packet may wait for the neighbour's address
        one.send_channel(0x4000, b"there")
        while source := lab.receive(sock, 0.2)[1]:
            sock.sendto(b"back", source)
            if one.receive(0.2) == ("channel", 0x4000, b"back"):
                return "both ways"
    return None


def places_of_coturn(lines):
    """Yields each address, port and transport at which turnserver has a socket."""
    has_tls = "no-tls" not in lines and any(line.startswith("cert") for line in lines)
    streams = ["PROXY"] if "tcp-proxy-port=5555" in lines else ["TCP"] * ("no-tcp" not in lines) + ["TLS", "TLS 1.2"] * has_tls
    for kind, transports in ("u", ["UDP"]), ("t", streams):
        for listener in sorted(servers.listeners(kind) - OF_PEERS):
            bound, port = listener.rsplit(":", 1)
            for address, transport in itertools.product(ADDRESSES, transports):
                if bound.strip("[]") in (address, "*", "::" if ":" in address else "0.0.0.0"):
                    yield address, int(port), transport


def excuses(address, port, transport):
    """Returns the words by which the import may give up such a client."""
    words = [f"clients at {address}:", f"clients by {'UDP' if transport == 'UDP' else 'TCP or TLS'} on port {port}:"]
    if address == "127.0.0.1":
        return words
    return words + ["clients of a proxy"] * (transport == "PROXY")


def compare(number):
    dice = random.Random(f"{SEED} {number}")
    lines, credentials = draw_file(dice)
    route = dice.choice(["replace", "del"])
    print(f"seed {SEED}, file {number}, default route: {route}:", *lines, flush=True)
    draw_database(dice)
    for router in lab.CLIENT4, lab.CLIENT6:
        lab.run_in("relay", "ip", "route", route, "default", "via", router)
    main = lab.RELAY4, next((int(line[15:]) for line in lines if line.startswith("listening-port")), 3478), "UDP"

    def needs_tls13(place):
        """turnserver 4.6 lets each such handshake time out, so the relay is held to what the option means."""
        return place[2].startswith("TLS") and "no-tlsv1_2" in lines

    def admitted():
        return [name for name, one in CREDENTIALS.items() if connect(*main, one).allocate().code == 0]

    def look():
        places, one = sorted(set(places_of_coturn(lines))), connect(*main, credentials)
        expect("turnserver's first client", one.allocate().code, 0)
        seen = ({place: None if needs_tls13(place) else allocates(place, credentials, 1) for place in places},
                {peer: reaches(peer, main, credentials, 1) for peer in PEERS}, admitted())
        lab.release()
        front_lab.release()
        return seen

    places, peers, users = servers.with_coturn("\n".join(lines) + "\n", look)
    said = servers.replace_coturn().split("systemctl disable --now coturn")[0]
    print(said)
    expect("the main port", bool(allocates(main, credentials, 30)), True)
    expect("credentials", admitted(), users)
    given_up, compared = {}, 0
    for place, theirs in places.items():
        named = [words for words in excuses(*place) if "not served: " + words in said]
        for words in named:
            given_up.setdefault(words, []).append(place)
        if theirs and not named:
            # On ::, turnserver takes an IPv4 client for one of IPv6. The relay keeps the true family.
            mapped = {"listening-ip=::", "keep-address-family"} <= set(lines) and ":" not in place[0]
            expect(place, allocates(place, credentials, 30), "IPv4" if mapped else theirs)
            compared += 1
        elif needs_tls13(place) and not named:
            expect(place, bool(allocates(place, credentials, 30)), place[2] != "TLS 1.2")
    for words, named in given_up.items():
        expect(f"served in spite of {words!r}", all(allocates(place, credentials, 0.1) for place in named), False)
    wrong = {peer: (theirs, ours) for peer, theirs in peers.items()
             if theirs == "refused" or theirs and not (PEERS[peer][1] and PEERS[peer][1] in said)
             if (ours := reaches(peer, main, credentials, 10)) != theirs}
    expect("peers that differ", wrong, {})
    print(f"{compared} of {len(places)} places served alike; turnserver's peers: {list(peers.values())}")


for host in "10.1.0.7", "192.168.1.7", "100.64.0.7", "198.18.0.7", "fd00::7":
    servers.run(f"lab_in client ip address add {host} dev lo; "
                f"lab_in relay ip route add {host} via {lab.CLIENT6 if ':' in host else lab.CLIENT4}")
servers.run("lab_stop controlplane; lab_stop dataplane")
SOCKETS = {peer: lab.udp(where, *peer) for peer, (where, _) in PEERS.items()}
OF_PEERS = servers.listeners("u")
for file in range(FILES):
    lab.check(f"file {file}")(lambda number=file: compare(number))
lab.run_checks()
