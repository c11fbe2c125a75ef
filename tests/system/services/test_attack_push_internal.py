#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# sanitizers
"""A push URL reaches no internal host. Each address is a listener of this test, in a namespace with only loopback."""
import pathlib
import re
import signal
import socket
import subprocess

from fixtures import authority, letters, waking
from fixtures.push_provider import Device, Provider, listen
from fixtures.waking import LATER, OK, PUBLIC, REJECTED, Sleeper
from lab import check, expect, run_checks, wait_for

INTERNAL = "10.1.2.3", "192.168.7.7", "100.64.7.7", "fd00::7", "64:ff9b::a01:203", "11.0.0.10"
waking.isolate(*INTERNAL, "11.0.0.11", "11.0.0.12")
RELAY = letters.Relay()
PROVIDER = Provider(RELAY.folder, PUBLIC)
LINES = PROVIDER.lines.replace("ca =", "# ca =") + "deny = 11.0.0.10\n"
NAMES = [f"other{number}.test" for number in range(4)]
REACHED = []


def note(connection):
    REACHED.append(connection.getsockname()[:2])
    connection.close()


def tried(url):
    return Sleeper(RELAY, Device(PROVIDER, "web", url=url)).test()[0]


@check("internal and denied addresses get no connection, however they are written, and other ports get none")
def _():
    hosts = [f"[{one}]" if ":" in one else one for one in INTERNAL]
    hosts += ["127.0.0.1", "localhost", "inside.test", "2130706433", "0x7f.1", "[::1]",
              "[::ffff:10.1.2.3]", "[::ffff:11.0.0.10]", PUBLIC + ":8443"]
    expect("results", [tried("https://" + host) for host in hosts], [LATER] * len(hosts))
    expect("with a user", tried(f"https://{PUBLIC}@10.1.2.3"), REJECTED)
    expect("reached", REACHED, [])
    wait_for(lambda: waking.counted(RELAY, "web", "blocked") == len(hosts), 5, lambda: RELAY.relayctl("push").stdout)


@check("other schemes, and line breaks, are malformed")
def _():
    for url in f"http://{PUBLIC}:443", f"https://{PUBLIC}/\r\nHost: a":
        try:
            raise AssertionError(f"result {tried(url)}")
        except letters.Refused as refused:
            expect("status", refused.status, 400)


@check("the relay follows no redirect, uses no proxy, and checks the certificate's name")
def _():
    moved, target = Device(PROVIDER, "web"), Device(PROVIDER, "web")
    moved.answers = [(307, {"location": target.subscription["endpoint"]}, b"")]
    expect("results", (tried(PROVIDER.url), Sleeper(RELAY, moved).test()[0], tried("https://11.0.0.11")), (OK, REJECTED, LATER))
    expect("reached", (REACHED, target.pushes, PROVIDER.faults), ([], [], []))


@check("an unknown CA or an expired certificate gets no request, and [push] ca adds to the system's CAs")
def _():
    folder, company = RELAY.folder / "own", authority.Certificate(None, subject="company", extensions=[authority.CA])
    folder.mkdir()
    own = Provider(folder, "11.0.0.12")

    def pushed(issuer, **how):
        authority.Certificate(issuer, "11.0.0.12", *NAMES, **how).write(folder / "chain", folder / "key")
        own.context.load_cert_chain(folder / "chain", folder / "key")
        device = Device(own, "web")
        return Sleeper(RELAY, device).test()[0], len(device.pushes)
    expect("refused", [pushed(company), pushed(None, subject="self"), pushed(authority.ISSUER, days=(-9, -2))], [(LATER, 0)] * 3)
    expect("a refused connection is not reused", pushed(authority.ISSUER), (OK, 1))
    (folder / "company.pem").write_bytes(company.pem)
    waking.reload(RELAY, LINES + f"ca = {folder}/company.pem")
    expect("both", (pushed(company), tried(PROVIDER.url)), ((OK, 1), OK))


@check("new connections do not read the CAs again")
def _():
    def bytes_read():
        return int(re.search(r"rchar: (\d+)", pathlib.Path(f"/proc/{RELAY.processes['services'].pid}/io").read_text())[1])
    size = (RELAY.folder / "ca.pem").write_bytes(authority.ROOT.pem + b"\n" * 1000000)
    before = bytes_read()
    for name in NAMES:
        tried(f"https://{name}")
    assert size <= bytes_read() - before < 2 * size, bytes_read() - before


@check("[push] allow opens one server")
def _():
    waking.reload(RELAY, LINES + "allow = 10.1.2.3")
    tried("https://10.1.2.3:8443")
    tried("https://192.168.7.7")
    expect("reached", REACHED, [("10.1.2.3", 8443)])


@check("a name server that hangs holds up neither other pushes nor a reload")
def _():
    with socket.socket(type=socket.SOCK_DGRAM) as silent:
        silent.bind((PUBLIC, 53))
        silent.settimeout(30)
        one, client = Sleeper(RELAY, Device(PROVIDER, "web", url="https://silent.test")), RELAY.client()
        client.connection.request("POST", "/v1/wake/test", client.credit + one.secret + one.token)
        silent.recv(512)
        expect("another push", tried(PROVIDER.url), OK)
        waking.reload(RELAY, LINES + "delay = 1")
        expect("exit", RELAY.kill("services", signal.SIGTERM), 0)


with RELAY:
    (RELAY.folder / "hosts").write_text(f"10.1.2.3 inside.test\nfd00::7 inside.test\n11.0.0.12 {' '.join(NAMES)}\n")
    (RELAY.folder / "resolv").write_text(f"nameserver {PUBLIC}\noptions timeout:30 attempts:5\n")
    for own, usual in ("hosts", "hosts"), ("resolv", "resolv.conf"), ("ca.pem", "ssl/certs/ca-certificates.crt"):
        subprocess.run(["mount", "--bind", RELAY.folder / own, "/etc/" + usual], check=True)  # in this namespace alone
    for place in [(one, 443) for one in (*INTERNAL, "127.0.0.1", "::1")] + [(PUBLIC, 8443), ("10.1.2.3", 8443)]:
        listen(*place, note)
    listen("11.0.0.11", 443, PROVIDER.serve)
    RELAY.write_config(LINES)
    RELAY.start(https_proxy="http://10.1.2.3:8443", no_proxy="", NO_PROXY="")
    run_checks()
