#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""relayctl probe names what is wrong with a relay. Each of its addresses has another fault, so the probes run side by side.

    outside 11.0.5.2 ======+
                           router (the lab's client): firewall, and 1:1 NAT from 11.9.0.N ==== 10.0.0.N relay
    office 192.168.7.2 ====+  and a NAT with random ports for the office
"""
import concurrent.futures
import json
import pathlib
import shlex
import socket
import struct
import threading

import lab
from fixtures import authority
from fixtures.waking import FAKETIME
from lab import check, expect, wait_for
from turn_client import rest_credentials

GOOD, NO_EXTERNAL, WRONG, CLOSED, WRONG_AND_CLOSED, MUTE, RENUMBERED, DROPPED, REJECTED = (f"11.9.0.{n}" for n in range(1, 10))
EXTERNALS = {n: f" external=11.9.0.{n}" for n in (1, 4, 6, 7)} | {2: "", 3: " external=11.9.9.3", 5: " external=11.9.9.5"}
lab.enter(quiet=1, auth="static rest", front_lines="enabled = yes",
          address_lines="\n".join(f"listen = 10.0.0.{n}{external}" for n, external in EXTERNALS.items()))
if lab.coturn():
    lab.skip("the configuration is not turnserver's")
DIR, CONFIG = pathlib.Path(lab.LAB_DIR), pathlib.Path(lab.LAB_CONFIG)
LOGIN = "--user", lab.LAB_USER, "--password", lab.LAB_PASSWORD
ROUTER = f"""table ip router {{
    chain arriving {{
        type nat hook prerouting priority dstnat
        dnat to ip daddr map {{ {", ".join(f"11.9.0.{n} : 10.0.0.{n}" for n in range(1, 10))} }}
    }}
    chain leaving {{
        type nat hook postrouting priority srcnat
        ip saddr 192.168.7.2 ip daddr != {lab.RELAY4} masquerade fully-random
    }}
    chain renumbering {{
        type filter hook postrouting priority 200
        ip saddr {RENUMBERED} udp sport 49152-65535 udp sport set 1234
    }}
    chain firewall {{
        type filter hook forward priority filter
        ip daddr {{ 10.0.0.4, 10.0.0.5 }} udp dport 49152-65535 ct direction original drop
        ip saddr 10.0.0.6 udp sport 49152-65535 drop
        ip daddr 10.0.0.8 drop
        ip daddr 10.0.0.9 reject
    }}
}}"""


def build_network():
    (DIR / "router.nft").write_text(ROUTER)
    (DIR / "hosts").write_text(f"{GOOD} relay.test other.test own.test known.test crossed.test lapsed.test new.test\n"
                               f"{lab.RELAY6} relay.test\n")
    (DIR / "nsswitch.conf").write_text("hosts: files\n")
    (DIR / "host.conf").write_text("multi on\n")
    (DIR / "root.pem").write_bytes(authority.ROOT.pem)
    done = lab.shell(f"""set -e; lab_namespace outside; lab_namespace office
        lab_wire outside o0 client c1; lab_wire office o0 client c2
        lab_address outside o0 11.0.5.2/24 2a00:b10c:5::2/64; lab_address client c1 11.0.5.1/24 2a00:b10c:5::1/64
        lab_address office o0 192.168.7.2/24; lab_address client c2 192.168.7.1/24
        lab_address relay r0 {" ".join(f"10.0.0.{n}/24" for n in EXTERNALS)}
        lab_ip outside "route add default via 11.0.5.1" "route add default via 2a00:b10c:5::1"
        lab_ip office "route add default via 192.168.7.1"
        lab_ip client "route add 10.0.0.0/24 dev c0" "route add blackhole 11.9.9.0/24"
        lab_ip relay "route add default via $CLIENT4" "route add default via $CLIENT6"
        lab_in client sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1 net.ipv4.icmp_ratelimit=0
        lab_in client nft -f {DIR}/router.nft""")
    expect(done.stderr, done.returncode, 0)


def reload(lines):
    CONFIG.write_text(CONFIG.read_text() + lines + "\n")
    done = lab.relayctl("reload")
    expect(done.stderr, done.returncode, 0)


def run(*words, where="outside", before=(f"SSL_CERT_FILE={DIR}/root.pem",), given=""):
    """`ip netns exec` has a mount namespace of its own, so only this command gets the names."""
    names = f'for file in hosts nsswitch.conf host.conf; do mount --bind {DIR}/$file /etc/$file; done; exec env "$@"'
    return lab.run_in(where, "sh", "-ec", names, "sh", *before, f"{lab.LAB_BIN}/relayctl", *words, input=given, timeout=100)


def probe(*words, login=LOGIN, **how):
    done = run("-j", "probe", *words, *login, **how)
    assert done.stdout and not done.stderr, done
    answer = json.loads(done.stdout)
    expect(f"the exit status of {answer}", done.returncode, 0 if answer["ok"] else 1)
    expect("ok", answer["ok"], not causes(answer["checks"]))
    return answer["checks"]


def causes(checks):
    return [one["cause"] for one in checks if one["result"] == "failed"]


def relayed(checks):
    """Returns the transports and addresses by which packets have passed a relayed port."""
    return {(one["transport"], one["address"]) for one in checks if (one["check"], one["result"]) == ("relayed port", "ok")}


def names(cause, text, *words, **how):
    checks = probe(*words, **how)
    failed = [one for one in checks if one["result"] == "failed"]
    assert causes(checks) == [cause] and text in failed[0]["text"], f"{words}: expected {cause} with '{text}', saw {checks}"
    return checks


def serve(kind, port, answer):
    """Answers at the router's address like a server of another kind."""
    with lab.namespace("client"):
        sock = socket.socket(type=kind)
    sock.bind(("11.0.5.1", port))
    if kind == socket.SOCK_STREAM:
        sock.listen()

    def loop():
        while kind == socket.SOCK_DGRAM:
            request, source = sock.recvfrom(2000)
            sock.sendto(answer(request), source)
        while True:
            with sock.accept()[0] as one:
                one.sendall(answer(one.recv(2000)))
    threading.Thread(target=loop, daemon=True).start()


@check("a good relay passes by UDP, TCP and TLS in both families, and keeps no allocation")
def _():
    checks = probe("relay.test")
    expect("failures", causes(checks), [])
    ways = ("udp", 3478), ("tcp", 3478), ("tls", 443)
    expect("what has passed", sorted(relayed(checks)),
           sorted((way, f"{host}:{port}") for way, port in ways for host in (GOOD, f"[{lab.RELAY6}]")))
    expect("certificates", sum(one["check"] == "certificate" for one in checks), 2)
    wait_for(lambda: lab.status()["allocations"] == 0, 10, "the end of the allocations")


@check("it also passes from behind a NAT without IPv6, and takes the password from standard input")
def _():
    checks = probe(" Relay.Test\r", where="office", login=(*LOGIN[:3], "-"), given=f"\ufeff{lab.LAB_PASSWORD}\r\n")
    expect("failures, passed and skipped", (causes(checks), len(relayed(checks)), str(checks).count("skipped")), ([], 3, 3))


@check("relayctl credential prints the command, and status the external address")
def _():
    (DIR / "one.conf").write_text(f"""[dataplane]\nport = socket\n[address]\nlisten = 10.0.0.1 external={GOOD}
[turn]\nauth = rest\nsecret = {lab.LAB_SECRET}\n[front]\nenabled = yes\n{CERTIFICATES[0]}\n""")
    (DIR / "one.conf").chmod(0o600)
    line, = (line for line in lab.relayctl("credential", "Anna O'Hara", "--file", DIR / "one.conf").stdout.splitlines()
             if "relayctl probe" in line)
    done = run(*shlex.split(line)[1:])
    expect(done.stdout, done.returncode, 0)
    for way in f"udp {GOOD}:3478", f"tcp {GOOD}:3478", f"tls {GOOD}:443":
        assert f"ok       {way}  relayed port: packets pass in both directions\n" in done.stdout, done.stdout
    assert "11.9.9.3 for 10.0.0.3\n" in lab.relayctl("status").stdout


@check("it names each fault of the firewall, the NAT and the external address")
def _():
    cases = [("external_missing", f"probably {NO_EXTERNAL}", f"turn:{NO_EXTERNAL}"),
             ("external_wrong", f"set [address] external to {WRONG}", f"turn:{WRONG}"),
             ("external_wrong", "send to 11.9.9.3", f"turn:{WRONG}?transport=tcp"),
             ("ports_closed", "relay-ports", f"turn:{CLOSED}"),
             ("ports_closed", "relay-ports", f"turn:{CLOSED}?transport=tcp"),
             ("external_or_ports", f"neither at 11.9.9.5 nor at {WRONG_AND_CLOSED}", f"turn:{WRONG_AND_CLOSED}"),
             ("outbound_closed", "let the relay send", f"turn:{MUTE}"),
             ("source_changed", f"from {RENUMBERED}:1234", f"turn:{RENUMBERED}"),
             ("no_answer", "UDP port 3478", f"turn:{DROPPED}"),
             ("no_answer", "TCP port 5349", f"turns:{DROPPED}"),
             ("refused", "UDP port 3478", f"turn:{REJECTED}"),
             ("refused", "[front]", f"turn:{GOOD}:99?transport=tcp")]
    with concurrent.futures.ThreadPoolExecutor(len(cases)) as pool:
        list(pool.map(lambda case: names(*case), cases))
    names("peer_denied", "as 192.168.7.2", f"turn:{lab.RELAY4}", where="office")
    names("no_address", "DNS", "nowhere.test")
    names("no_route", lab.RELAY6, f"turn:[{lab.RELAY6}]", where="office")


@check("it names each fault of the certificate, and still tests the relayed port")
def _():
    trust = f"SSL_CERT_FILE={DIR}/root.pem"
    later = trust, f"LD_PRELOAD={FAKETIME}", "FAKETIME=+100d"
    for cause, text, host, before in (("wrong_name", "for relay.test, not for other.test", "other.test", [trust]),
                                      ("wrong_name", f"not for {GOOD}", GOOD, [trust]),
                                      ("self_signed", "[front] certificate", "own.test", [trust]),
                                      ("untrusted", "full chain", "relay.test", []),
                                      ("expired", "has expired", "relay.test", later)):
        assert relayed(names(cause, text, f"turns:{host}:443", where="office", before=before))


@check("it warns of a root that libwebrtc lacks, unless the chain leads on to one that it has")
def _():
    for host, trusted, is_known in (("known.test", KNOWN_ROOT, True), ("new.test", NEW_ROOT, False),
                                    ("crossed.test", NEW_ROOT, True), ("crossed.test", KNOWN_ROOT, True),
                                    ("lapsed.test", NEW_ROOT, False)):
        (DIR / "roots.pem").write_bytes(trusted.pem)
        checks = probe(f"turns:{host}:443", where="office", before=[f"SSL_CERT_FILE={DIR}/roots.pem"])
        apps, = (one for one in checks if one["check"] == "mobile apps")
        expect(host, (causes(checks), apps["result"], apps["cause"]),
               ([], "ok", None) if is_known else ([], "warning", "root_not_in_apps"))
        assert ("(USERTrust ECC" if is_known else "(ISRG Root X1)") in apps["text"], apps


@check("it warns that libwebrtc accepts no certificate for an IP address")
def _():
    checks = probe(f"turns:[{lab.RELAY6}]:443")
    apps, = (one for one in checks if one["check"] == "mobile apps")
    expect("the results", (causes(checks), apps["result"], apps["cause"]), ([], "warning", "address_not_in_apps"))


@check("it names a port of another program, and a loop of redirects")
def _():
    serve(socket.SOCK_STREAM, 80, lambda _: b"HTTP/1.1 400 Bad Request\r\n\r\n")
    names("not_turn", "TCP port 80", "turn:11.0.5.1:80?transport=tcp")
    names("handshake", "TCP port 80", "turns:11.0.5.1:80")
    # RFC 8489 14.8 and 14.15: ERROR-CODE 300, and ALTERNATE-SERVER.
    body = struct.pack("!HHHBB", 9, 4, 0, 3, 0) + struct.pack("!HHHH4B", 0x8023, 8, 1, 3478, 11, 0, 5, 1)
    serve(socket.SOCK_DGRAM, 3478, lambda request: struct.pack("!HH", 0x113, len(body)) + request[4:20] + body)
    names("redirect_loop", "alternate-server", "turn:11.0.5.1")


@check("it names why the relay refuses an allocation")
def _():
    def login(user, password):
        return {"login": ("--user", user, "--password", password)}
    names("no_credential", "--user", f"turn:{GOOD}", login=())
    names("wrong_credential", "secret", f"turn:{GOOD}", **login(lab.LAB_USER, "wrong"))
    names("expired_credential", "expired", f"turn:{GOOD}", **login("1000:alice", rest_credentials(lab.LAB_SECRET)[1]))
    for command, undo, cause in ("guard block user alice", "guard remove user alice", "blocked"), ("drain", "undrain", "full"):
        expect(command, lab.relayctl(*command.split()).returncode, 0)
        try:
            names(cause, "relayctl", f"turn:{GOOD}")
        finally:
            lab.relayctl(*undo.split())


@check("it follows a redirect, as at a site's entrance")
def _():
    reload(f"[turn]\nalternate-server = {GOOD}:3478")
    checks = probe(f"turn:{CLOSED}")
    expect("failures and what has passed", (causes(checks), relayed(checks)), ([], {("udp", f"{GOOD}:3478")}))


@check("wrong usage is named before anything is sent")
def _():
    for words, text in ([], "SERVER"), ([GOOD, "--user", "a"], "--password"), ([GOOD, "turn:[a"], '"turn:[a" is not a server'):
        done = run("probe", *words)
        assert (done.returncode, done.stdout) == (2, "") and text in done.stderr, done


build_network()
# These have the names of real roots. CROSSED and LAPSED are NEW_ROOT, signed by KNOWN_ROOT.
KNOWN_ROOT = authority.Certificate(None, subject="USERTrust ECC Certification Authority", extensions=[authority.CA])
NEW_ROOT = authority.Certificate(None, subject="ISRG Root X1", extensions=[authority.CA])
CROSSED, LAPSED = (authority.Certificate(KNOWN_ROOT, subject="ISRG Root X1", key=NEW_ROOT.key, extensions=[authority.CA],
                                         days=days) for days in ((-9, 99), (-9, -1)))
CERTIFICATES = [authority.Certificate(authority.ISSUER, "relay.test", lab.RELAY6).write(DIR / "relay.pem", DIR / "relay.key"),
                authority.Certificate(None, "own.test", subject="own").write(DIR / "own.pem", DIR / "own.key"),
                *(authority.Certificate(issuer, f"{name}.test").write(DIR / f"{name}.pem", DIR / f"{name}.key")
                  for name, issuer in (("known", KNOWN_ROOT), ("new", NEW_ROOT), ("crossed", CROSSED), ("lapsed", LAPSED)))]
reload("\n".join(["[front]", *CERTIFICATES]))
wait_for(lambda: not causes(probe("turns:relay.test:443")), 20, lambda: probe("turns:relay.test:443"))
lab.run_checks()
