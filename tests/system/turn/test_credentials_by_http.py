#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Credentials by HTTP, and the times of secrets in the status, as docs/operators/credentials.md and tenants.md promise.

    application server == HTTP on loopback, or HTTPS ==> relay-front ==> relay-controlplane
    client, with the answer == TURN ==> relay ==> peer
"""
# light
# sanitizers
# races
import concurrent.futures
import contextlib
import http.client
import json
import os
import pathlib
import re
import signal
import socket
import ssl
import time
import urllib.parse

import lab
from fixtures import authority, front_lab
from lab import check, expect, wait_for
from turn_client import rest_credentials

lab.enter(auth="rest", secret="the-old-secret-of-the-relay", front_lines="enabled = yes\nthreads = 2",
          services_lines="enabled = yes")
if lab.coturn():
    lab.skip("this is about our own programs")
CONFIG, FOLDER = pathlib.Path(lab.LAB_CONFIG), pathlib.Path(lab.LAB_DIR)
CERTIFICATE = authority.Certificate(authority.ROOT, "relay.lab").write(FOLDER / "chain.pem", FOLDER / "key.pem")
PLAIN = re.sub(r"(?m)^secret = .*\n", "", CONFIG.read_text()) + f"[front]\n{CERTIFICATE}\n"
OLD, NEW, ACME = lab.LAB_SECRET, "the-new-secret-of-the-relay", "the-secret-of-the-tenant"
KEY, NEXT_KEY, ACME_KEY = "conspicuous-key-of-janus", "conspicuous-key-of-tomorrow", "conspicuous-key-of-acme"
FORM = {"Content-Type": "application/x-www-form-urlencoded"}
TLS = authority.trusting()
TLS.set_alpn_protocols(["http/1.1"])  # as Python does, and as a client of letters does


def reload(*lines, secrets=(OLD,), tenants=(f"acme secret={ACME} api-key={ACME_KEY}",), keys=(KEY,)):
    CONFIG.write_text("\n".join((PLAIN, "[turn]", *(f"secret = {one}" for one in secrets),
                                 *(f"tenant = {one}" for one in tenants),
                                 "[credentials]", *(f"api-key = {one}" for one in keys), *lines, "")))
    done = lab.relayctl("reload")
    expect(done.stdout + done.stderr, done.returncode, 0)


def connect(tls=False, port=9480):
    connection = http.client.HTTPConnection("relay.lab", timeout=30)
    with lab.namespace("client" if tls else "relay"):
        connection.sock = socket.create_connection((lab.RELAY4, 5349) if tls else ("127.0.0.1", port), 30)
    if tls:
        connection.sock = (TLS if tls is True else tls).wrap_socket(connection.sock, server_hostname="relay.lab")
    return connection


def ask(query, method="GET", body=None, headers=FORM, **how):
    """Returns the status and the body, or (None, the error)."""
    try:
        with contextlib.closing(connect(**how)) as connection:
            connection.request(method, f"/credentials?{query}", body, headers)
            answer = connection.getresponse()
            return answer.status, answer.read()
    except (OSError, http.client.HTTPException) as error:
        return None, error


def fetch(key=KEY, name="alice", **how):
    status, body = ask(urllib.parse.urlencode({"service": "turn", "username": name, "key": key}), **how)
    expect(body, status, 200)
    return json.loads(body)


def switch_on(*lines, **what):
    reload(*lines, **what)
    wait_for(lambda: ask("")[0] == 403, 10, "the port")


def relays(answer, make=lab.client):
    """Sends a datagram each way, with what a browser would take from the answer."""
    client, peer = make(), lab.udp("peer", lab.PEER4)
    client.user, client.password = answer["iceServers"][0]["username"], answer["iceServers"][0]["credential"]
    expect("Allocate", client.allocate().code, 0)
    expect("ChannelBind", client.bind(0x4000, lab.endpoint(peer)).code, 0)
    client.send_channel(0x4000, b"ping")
    expect("at the peer", lab.receive(peer, 20)[0], b"ping")
    peer.sendto(b"pong", client.relayed[0])
    expect("at the client", client.receive(20), ("channel", 0x4000, b"pong"))
    return client


def is_made_of(secret, answer):
    expiry, name = answer["username"].split(":", 1)
    return rest_credentials(secret, name, 0, int(expiry)) == (answer["username"], answer["password"])


def told(*verb):
    return json.loads(lab.relayctl("-j", *verb).stdout)


def secret_lines():
    return re.findall(r"(?m)^secret (\w+) +(.*)", lab.relayctl("status").stdout)


def uses():
    return ["last used" in text for _, text in secret_lines()]


def allocate_with(secret, lifetime=3600):
    return lab.client(None, None, *rest_credentials(secret, "bob", lifetime)).allocate().code


def restart():
    expect("restart", lab.shell("lab_controlplane_start; lab_wait 30 status lab_ctl status").returncode, 0)


@check("without an API key, no port is open and no path answers")
def _():
    reload(keys=(), tenants=())
    wait_for(lambda: ask(f"key={KEY}", tls=authority.trusting())[0] == 404, 10, "the certificate, and status 404")
    expect("the port", type(ask(f"key={KEY}")[1]), ConnectionRefusedError)


@check("the draft's request gets a credential that relays, on loopback and by HTTPS")
def _():
    switch_on("lifetime = 2h")
    for tls in False, True:
        before = int(time.time())
        answer = fetch(tls=tls)
        expect("the expiry", before <= int(answer["username"].removesuffix(":alice")) - 7200 <= time.time(), True)
        ipv4, ipv6 = f"turn:{lab.RELAY4}:3478?transport=udp", f"turn:[{lab.RELAY6}]:3478?transport=udp"
        turns = "turns:relay.lab:443?transport=tcp"
        expect("for Janus, which an IPv6 address would crash", (answer["ttl"], answer["uris"]), (7200, [ipv4, turns]))
        expect("for browsers", answer["iceServers"],
               [{"urls": [ipv4, ipv6, turns], "username": answer["username"], "credential": answer["password"]}])
        relays(answer, (lambda: front_lab.turn(port=443, tls=authority.trusting())) if tls else lab.client)
    with contextlib.closing(connect(tls=True)) as connection:
        for _ in range(3):
            connection.request("GET", f"/credentials?key={KEY}")
            answer = connection.getresponse()
            expect("the head", (answer.getheader("Content-Type"), answer.getheader("Cache-Control")),
                   ("application/json", "no-store"))
            nameless = json.loads(answer.read())
    expect("a name without a user", nameless["username"].isdigit(), True)
    relays(nameless)


@check("Janus's requests and a plain form work, and others are refused with their reason")
def _():
    switch_on()
    janus = f"service=turn&api={KEY}&key={KEY}&username=a%20b"
    for tls in False, True:
        for query, method, body in ((janus, "GET", None), (janus, "POST", janus), ("", "POST", f"key={KEY}&username=a+b"),
                                    (f"service=turn&api={KEY}&username=a%20b", "POST", None)):
            status, text = ask(query, method, body, tls=tls)
            expect(f"{method} {query}", (status, b':a b"' in text), (200, True))
    for key in "", "key", "key=", f"key={KEY[:-1]}", f"key={KEY}x", f"key={KEY.upper()}", f"key={OLD}", f"key={KEY}{'x' * 200}":
        expect(key, ask(key)[0], 403)
    expect("a zero byte behind the key", ask(f"key={KEY}%00")[0], 400)
    expect("another service", ask(f"key={KEY}&service=stun")[0], 400)
    expect("JSON", ask(f"key={KEY}", "POST", '{"username": "a"}', {"Content-Type": "application/json"})[0], 400)
    expect("a long body", ask(f"key={KEY}", "POST", None, {**FORM, "Content-Length": "2049"})[0], 413)
    expect("PUT", ask(f"key={KEY}", "PUT")[0], 405)


@check("no port takes a key from the network without TLS")
def _():
    switch_on()
    listening = lab.run_in("relay", "ss", "-Hltn", "sport = :9480").stdout
    expect("the listeners", re.findall(r"\S+:9480", listening), ["127.0.0.1:9480"])
    with lab.namespace("client"), socket.create_connection((lab.RELAY4, 443), 30) as plain:
        plain.sendall(f"GET /credentials?key={KEY} HTTP/1.0\r\n\r\n".encode())
        with contextlib.suppress(ConnectionResetError):
            expect("the answer", plain.recv(100), b"")


@check("the status warns of a port without TLS that is not on loopback")
def _():
    reload(f"listen = {lab.RELAY4}:9480")
    expect("the warning", "API keys cross the network unencrypted" in " ".join(lab.status()["warnings"]), True)


@check("port 443 still takes clients of letters to relay-services")
def _():
    switch_on()
    with lab.namespace("client"), socket.create_connection((lab.RELAY4, 443), 30) as sock:
        try:
            TLS.wrap_socket(sock, server_hostname="relay.lab").close()
        except ssl.SSLCertVerificationError:
            return
    raise AssertionError("the connection got the operator's certificate")


@check("a name stays a name")
def _():
    switch_on()
    for name in "1", "9999999999", "a:9999999999", "4102444800000000:", '"},\\{&key=%s', "@zoë:例え.jp 😀", "é" * 64, "x@acme":
        answer = fetch(name=name)
        expect("the name", answer["username"].split(":", 1)[1], name)
        posted = ask("", "POST", urllib.parse.urlencode({"key": KEY, "username": name}))[1]
        expect("in a form", json.loads(posted)["username"][11:], name)
        relays(answer)
    expect("the tenant's allocations", told("tenants")[0]["allocations"], 0)
    for name in b"x" * 129, b"x" * 1000, b"a\0b", b"a\r\nb", b"\xff", b"\xed\xa0\x80":
        query = urllib.parse.urlencode({"key": KEY, "username": name})
        expect(name, (ask(query)[0], ask("", "POST", query)[0]), (400, 400))


@check("a tenant's key gives credentials of the tenant's secret")
def _():
    switch_on(keys=())
    answer = fetch(ACME_KEY, tls=True)
    expect("made of its secret", is_made_of(ACME, answer), True)
    relays(answer)
    wait_for(lambda: told("tenants")[0]["to_peer_bytes"] == 4, 10, "the tenant's bill")


@check("each key has its own rate, and wrong keys and silent strangers use up none")
def _():
    switch_on("rate = 1")
    began = time.monotonic()
    expect("wrong keys", [ask(f"key={KEY}{number}")[0] for number in range(100)], [403] * 100)
    statuses = [ask(f"key={KEY}")[0] for _ in range(10)]
    expect("the burst", statuses, [200] * 10)
    while statuses[-1] == 200:
        statuses.append(ask(f"key={KEY}")[0])
        assert statuses.count(200) <= 11 + time.monotonic() - began, statuses
    expect("above the rate", statuses[-1], 429)
    silent = [connect() for _ in range(300)]
    fetch(ACME_KEY)
    for connection in silent:
        connection.close()
    wait_for(lambda: ask(f"key={KEY}")[0] == 200, 10, "the bucket to fill")


@check("64 requests at once each get their own answer")
def _():
    switch_on()
    with concurrent.futures.ThreadPoolExecutor(64) as pool:
        names = list(pool.map(lambda number: fetch(name=f"u{number}", tls=number % 4 == 0)["username"][11:], range(256)))
    expect("the names", names, [f"u{number}" for number in range(256)])


@check("a reload changes keys, secrets and the port")
def _():
    switch_on()
    expect("the old secret", is_made_of(OLD, fetch()), True)
    reload(secrets=(NEW, OLD), keys=(NEXT_KEY,))
    expect("the old key", ask(f"key={KEY}")[0], 403)
    expect("the new secret", is_made_of(NEW, fetch(NEXT_KEY)), True)
    with lab.namespace("relay"), socket.create_server(("127.0.0.1", 9481)):
        reload("listen = 127.0.0.1:9481")
        wait_for(lambda: "credentials are not served at 127.0.0.1:9481" in lab.relayctl("status").stdout, 10, "a warning")
    wait_for(lambda: ask(f"key={KEY}", port=9481)[0] == 200, 10, "the new port")
    expect("the old port", type(ask(f"key={KEY}")[1]), ConnectionRefusedError)
    wait_for(lambda: "not served" not in lab.relayctl("status").stdout, 10, "the warning to end")


@check("the status tells the hour of each secret's last use, through reloads, and what a restart has forgotten")
def _():
    reload(secrets=("a-secret-for-a-moment",), tenants=(), keys=())
    reload()
    expect("a wrong and an expired credential", (allocate_with(NEW), allocate_with(OLD, -10), uses()), (401, 401, [False, False]))
    hours = {int(time.time()) // 3600 * 3600}
    call = relays(fetch())
    hours.add(int(time.time()) // 3600 * 3600)
    reload(secrets=(NEW, OLD))
    expect("the new secret, the old one, the tenant's", uses(), [False, True, False])
    expect("the line", secret_lines()[1],
           {("2", time.strftime("last used %F, %H:00 to %H:59 UTC", time.gmtime(hour))) for hour in hours})
    expect("the list", told("service", "secret", "list")[1]["last_used"], hours)
    expect("the tenant", (allocate_with(ACME), uses()), (0, [False, True, True]))
    stopped = int(time.time())
    lab.shell("lab_controlplane_stop")
    restart()
    expect("after a restart", ["earlier use is unknown" in text for _, text in secret_lines()], [True] * 3)
    expect("known since the start", [row["known_since"] >= stopped for row in told("service", "secret", "list")], [True] * 3)
    expect("a live call's Refresh", (call.refresh(600).code, uses()), (0, [False, True, False]))


@check("with 1,024 tenants, each key works and the status stays short")
def _():
    switch_on(tenants=[f"t{n} secret=secret-of-tenant-{n} api-key=the-key-of-tenant-{n}" + f" secret={NEW}" * (n == 1000)
                       for n in range(1024)])
    for n in 0, 511, 1023:
        expect(f"tenant {n}", is_made_of(f"secret-of-tenant-{n}", fetch(f"the-key-of-tenant-{n}")), True)
    expect("Allocate", allocate_with(NEW), 0)
    lines = secret_lines()
    expect("the lines", (len(lines), lines[2][0], lines[2][1][:26]), (11, "2", "of tenant t1000: last used"))
    rows = told("service", "secret", "list")
    expect("the list", (len(rows), [(row["tenant"], row["secret"]) for row in rows[1:] if row["last_used"]]),
           (1026, [("t1000", 2)]))


@check("a request waits for the control plane, and gets 503 if that hangs")
def _():
    switch_on()
    os.kill(lab.pid("controlplane"), signal.SIGSTOP)
    try:
        expect("the status", ask(f"key={KEY}&username=late")[0], 503)
        waiting = connect()
        waiting.request("GET", f"/credentials?key={KEY}&username=next")
    finally:
        os.kill(lab.pid("controlplane"), signal.SIGCONT)
    expect("the next answer", json.loads(waiting.getresponse().read())["username"][11:], "next")
    lab.shell("lab_controlplane_stop KILL")
    restart()
    relays(fetch())


@check("no log and no output has a key, a secret or a name")
def _():
    switch_on("[node]", "log = debug")
    fetch(name="conspicuous-person", tls=True)
    ask("key=conspicuous-and-wrong")
    outputs = [lab.relayctl(*words) for words in (["status"], ["-j", "status"], ["stats"], ["service", "secret", "list"],
                                                  ["config", "show", str(CONFIG)])]
    expect("the exit codes", [done.returncode for done in outputs], [0] * len(outputs))
    text = "".join([done.stdout + done.stderr for done in outputs] + [file.read_text() for file in FOLDER.glob("*.log")])
    expect("what was searched", ("api-key" in text, "relay-front" in text), (True, True))
    expect("found", re.findall(r".*(?:conspicuous|secret-of-the).*", text), [])


lab.run_checks()
