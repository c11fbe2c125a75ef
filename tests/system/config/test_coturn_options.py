#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Options that change what clients meet: turnserver runs with them, then the relay with the imported file.

    client == UDP, TCP, TLS ==> turnserver, then the relay ==> peer
"""
# light
import importlib
import itertools
import ssl
import subprocess
import time

import lab
from fixtures import front_lab
from lab import check, expect
from turn_client import ALLOCATE, BINDING, REFRESH, Client, Silence, build, rest_credentials

lab.enter(listen="v4", quiet=1)
if lab.coturn():
    lab.skip("it starts turnserver itself")
servers = importlib.import_module("fixtures.coturn_lab")
SECRET = "0123456789abcdef0123456789abcdef"
SOURCE_PORTS = itertools.count(20000)


def client():
    lab.CLIENTS.append(Client(lab.udp("client", lab.CLIENT4, next(SOURCE_PORTS)), (lab.RELAY4, 3478), *rest_credentials(SECRET)))
    return lab.CLIENTS[-1]


def both(lines, look):
    """Runs `look` against turnserver, and then against the relay."""
    def run(name):
        print(name, flush=True)
        look()
        lab.release()
        front_lab.release()
    servers.with_coturn(f"static-auth-secret={SECRET}\nrealm=a\nlistening-ip={lab.RELAY4}\n{lines}", lambda: run("turnserver"))
    servers.replace_coturn()
    run("the relay")


def allocated():
    one = client()
    # With a short lifetime, a stalled machine may let the first nonce go stale.
    lab.wait_for(lambda: one.allocate().code == 0, 30, "an allocation")
    return one


def hears(one, peer, seconds):
    word = str(time.monotonic()).encode()
    peer.sendto(word, one.relayed[0])
    while got := one.receive(seconds):
        if got[-1] == word:
            return got[0]
    return None


def is_stale(one):
    return one.exchange(one.message(REFRESH)).code == 438


@check("permission-lifetime and stale-nonce end permissions and nonces, but no channel")
def _():
    def look():
        by_permission, by_channel, peer = allocated(), allocated(), lab.udp("peer", lab.PEER4)
        lab.wait_for(lambda: by_channel.bind(0x4000, lab.endpoint(peer)).code == 0, 30, "a channel")
        lab.wait_for(lambda: by_permission.permit(lab.endpoint(peer)).code == 0 and hears(by_permission, peer, 1), 30, "data")
        lab.wait_for(lambda: not hears(by_permission, peer, 1), 15, "the end of the permission")
        lab.wait_for(lambda: is_stale(by_channel), 15, "a stale nonce")
        lab.wait_for(lambda: by_channel.refresh().code == 0, 30, "a Refresh with the new nonce")
        expect("the channel", hears(by_channel, peer, 30), "channel")
    both("permission-lifetime=2\nstale-nonce=2\n", look)


@check("channel-lifetime ends a channel and its permission, but no other permission")
def _():
    def look():
        by_permission, by_channel, peer = allocated(), allocated(), lab.udp("peer", lab.PEER4)
        expect("CreatePermission", by_permission.permit(lab.endpoint(peer)).code, 0)
        lab.wait_for(lambda: by_channel.bind(0x4000, lab.endpoint(peer)).code == 0 and hears(by_channel, peer, 1), 30, "data")
        lab.wait_for(lambda: not hears(by_channel, peer, 1), 15, "the end of the channel")
        assert hears(by_permission, peer, 30), "the other permission has ended"
        expect("a stale nonce", is_stale(by_permission), False)
    both("channel-lifetime=2\nstale-nonce=0\n", look)


def by_stream(port=3478, tls=False):
    stream = front_lab.Stream(lab.RELAY4, port, tls=front_lab.unchecked() if tls else None)
    front_lab.MADE.append(Client(stream, stream.server, *rest_credentials(SECRET)))
    return front_lab.MADE[-1]


def is_ignored(one, method):
    try:
        one.exchange(build(method), 0.5)
    except (Silence, ConnectionRefusedError):
        return True
    return False


def expect_call(one):
    peer = lab.udp("peer", lab.PEER4)
    expect("Allocate and ChannelBind", (one.allocate().code, one.bind(0x4000, lab.endpoint(peer)).code), (0, 0))
    expect("data", hears(one, peer, 30), "channel")


@check("no-udp silences UDP, and clients by TCP still reach their peers")
def _():
    def look():
        expect_call(by_stream())
        expect("Binding by TCP", by_stream().binding().code, 0)
        expect("ignored by UDP", [is_ignored(client(), method) for method in (BINDING, ALLOCATE)], [True, True])
    both("no-udp\n", look)
    said = servers.relayctl("credential", "anna", "--file", str(servers.NEW)).stdout
    expect(said, (f"turn:{lab.RELAY4}:3478?transport=tcp" in said, "transport=udp" in said), (True, False))


@check("no-stun silences Binding requests, and TURN goes on")
def _():
    def look():
        expect_call(client())
        expect_call(by_stream())
        expect("ignored", [is_ignored(one, BINDING) for one in (client(), by_stream())], [True, True])
    both("no-stun\n", look)


@check("a key with a password serves TLS, also after a renewal, and the password is shown nowhere")
def _():
    chain, key, password = servers.DIR / "locked.pem", servers.DIR / "locked.key", "open; #sesame"

    def issue(kind, *encryption):
        plain = subprocess.run(["openssl", "req", "-x509", "-newkey", *kind.split(), "-nodes", "-subj", "/CN=lab", "-out", chain,
                                "-keyout", "-"], check=True, capture_output=True).stdout
        subprocess.run(["openssl", "pkey", *encryption, "-passout", f"pass:{password}", "-out", key], input=plain, check=True)
        return ssl.PEM_cert_to_DER_cert(chain.read_text())

    def served():
        with lab.namespace("client"):
            return ssl.PEM_cert_to_DER_cert(ssl.get_server_certificate((lab.RELAY4, 5349), timeout=30))
    issue("rsa:2048", "-aes256")
    both(f"cert={chain}\npkey={key}\npkey-pwd={password}\n", lambda: expect_call(by_stream(5349, tls=True)))
    expect("the certificate", served(), ssl.PEM_cert_to_DER_cert(chain.read_text()))
    for kind in "rsa:2048", "ec -pkeyopt ec_paramgen_curve:prime256v1":
        renewed = issue(kind, "-traditional", "-aes128")
        lab.wait_for(lambda wanted=renewed: served() == wanted, 15, f"the renewed certificate with {kind}")
    expect("shown", "sesame" in servers.relayctl("config", "show", str(servers.NEW)).stdout, False)
    servers.NEW.write_text(servers.NEW.read_text().replace("sesame", "barley"))
    refusal = lab.relayctl("reload").stderr
    expect(refusal, ("key-password does not open" in refusal, "barley" in refusal), (True, False))
    servers.NEW.write_text(servers.NEW.read_text().replace("barley", "sesame"))


lab.run_checks()
