#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# limit: 400
"""One relay gets and renews its certificate by ACME. Each check builds on those before it. `make test-long T=acme` has a site.

    Pebble <== HTTPS == uacme <-- relayctl certificate renew --> acme.pem --> relay <== TLS == a call
       +====== TCP 80 ==> socat --> acme-challenge
"""
import base64
import contextlib
import os
import pathlib
import random
import re
import shutil
import socket
import subprocess

import lab
from fixtures import acme_lab, front_lab, journal_lab, numbered_stream, pebble
from lab import check, expect, wait_for

lab.enter(front_lines="enabled = yes")
if lab.coturn():
    lab.skip("turnserver has no relayctl")
DIR, NAME, PATH = pathlib.Path(lab.LAB_DIR), "relay.example.org", b"/.well-known/acme-challenge/"
PEBBLE = acme_lab.start(lab.RELAY4)
UNITS = acme_lab.Units("relay", DIR)
SETTINGS = f"name = {NAME}\nserver = {PEBBLE.url}\n"
ROUNDS = 500 if os.environ.get("LONG") else 30


def served():
    with lab.namespace("client"):
        return PEBBLE.served(lab.RELAY4, NAME)


def expect_lines(*results):
    wait_for(lambda: acme_lab.lines() == list(results), 10, lambda: f"{results} in the journal, not {acme_lab.lines()}")


@check("the first certificate comes while the relay runs without one")
def _():
    UNITS.settings.write_text(SETTINGS)
    expect("before", (served(), UNITS.is_due()), (None, True))
    assert UNITS.line in UNITS.renews()
    expect("modes", [oct(file.stat().st_mode & 0o777) for file in (UNITS.certificate, UNITS.account)], ["0o600"] * 2)
    front_lab.configure(f"enabled = yes\n{UNITS.line}")
    wait_for(served, 10, "a certificate that the client accepts")
    expect_lines("done")


@check("a renewal is due in the last third of the lifetime, and for other names or another server")
def _():
    expect("after 0, 59 and 61 of 90 days", [UNITS.is_due(days) for days in (0, 59, 61)], [False, False, True])
    for text in SETTINGS + "name = b.example.org\n", SETTINGS.replace("/dir", "/other"):
        UNITS.settings.write_text(text)
        assert UNITS.is_due(), text
    UNITS.settings.write_text(SETTINGS)


@check("a failed renewal keeps the certificate, and names the cause")
def _():
    before = served(), UNITS.certificate.read_text()
    with UNITS.unproven_name(), UNITS.port_closed():
        done = UNITS.renew()
    expect(done.stderr, (done.returncode, "relay-acme-challenge does not answer" in done.stderr), (1, True))
    expect("the certificate", (served(), UNITS.certificate.read_text()), before)
    expect_lines("done", "failed")


@check("a renewal changes the served certificate and its key, and a call by TLS loses no packet")
def _():
    def key():
        return re.search("BEGIN PRIVATE KEY.*END PRIVATE KEY", UNITS.certificate.read_text(), re.S)[0]
    before, old_key, peer = served(), key(), lab.udp("peer", lab.PEER4)
    call = front_lab.turn(port=443, tls=PEBBLE.trusting(), name=NAME)
    expect("Allocate and ChannelBind", (call.allocate().code, call.bind(0x4000, lab.endpoint(peer)).code), (0, 0))
    with numbered_stream.Stream(call, peer) as stream:
        assert "The relay serves it" in UNITS.renews()
        assert served() not in (None, before) and key() != old_key
    stream.burst()
    expect_lines("done", "failed", "done")


@check("if a challenge fails on its way to the relay, the advice is about DNS and the firewall")
def _():
    with UNITS.unproven_name(), UNITS.port_closed("iifname != lo"):
        done = UNITS.renew()
    expect(done.stderr, (done.returncode, "each name leads to this relay" in done.stderr), (1, True))


@check("a full disk uses up none of the certificates that the server allows")
def _():
    full, issued = DIR / "full", PEBBLE.issued()
    subprocess.run(["mount", "--mkdir", "-t", "tmpfs", "-o", "size=64k", "none", full], check=True)
    try:
        for file in UNITS.config, UNITS.settings, UNITS.account:
            shutil.copy(file, full)
        with contextlib.suppress(OSError):
            (full / "filling").write_bytes(bytes(65536))
        done = UNITS.run(*UNITS.command("relay-acme", "ExecStart"), "--file", full / UNITS.config.name)
    finally:
        subprocess.run(["umount", full], check=True)
    expect(done.stderr, (done.returncode, "No space left" in done.stderr, PEBBLE.issued()), (1, True, issued))


@check("a trial with a staging server keeps the trusted certificate, also on disk, and is not repeated each hour")
def _():
    untrusted, before = DIR / "acme-untrusted.pem", UNITS.certificate.read_text()
    (DIR / "staging").mkdir()
    with lab.namespace("peer"):
        staging = pebble.Pebble(DIR / "staging", lab.PEER4, lab.RELAY4)
    with contextlib.closing(staging):
        acme_lab.trust(PEBBLE)
        UNITS.settings.write_text(SETTINGS.replace(PEBBLE.url, staging.url))
        done = UNITS.renew()
        expect(done.stderr, (done.returncode, UNITS.certificate.read_text() == before, str(untrusted) in done.stderr),
               (1, True, True))
        expect("due, while the earlier one has 90 days left", UNITS.is_due(), False)
        acme_lab.trust(PEBBLE, staging)
        expect("due, once the machine trusts that server", UNITS.is_due(), True)
        assert "The relay serves it" in UNITS.renews() and not untrusted.exists()


@check("an external account binding opens the account, is needed only once, and is in no argument, environment or message")
def _():
    # The lengths: with and without padding in base64, and more than a block of SHA-256, which HMAC hashes first.
    keys = {f"kid-{size}": base64.urlsafe_b64encode(b"\0\xff\xfe\n" + random.randbytes(size - 4)).decode()
            for size in (32, 64, 99)}
    said, trace, account = [], DIR / "programs", UNITS.account.read_text()
    (DIR / "bound").mkdir()
    with lab.namespace("peer"):
        bound = pebble.Pebble(DIR / "bound", lab.PEER4, lab.RELAY4, bindings={kid: key.rstrip("=") for kid, key in keys.items()})

    def renew(code, words, kid=None, key=None, mode=0o600, watched=False):
        UNITS.settings.write_text(SETTINGS.replace(PEBBLE.url, bound.url) + "email = admin@example.org\n"
                                  + (f"eab-kid = {kid}\neab-hmac-key = {key or keys[kid]}\n" if kid else ""))
        UNITS.settings.chmod(mode)
        done = UNITS.run("strace", "-f", "--seccomp-bpf", "-e", "trace=execve", "-v", "-s", "9999", "-o", trace,
                         *UNITS.command("relay-acme", "ExecStart"), "--file", UNITS.config) if watched else UNITS.renew()
        said.append(done.stdout + done.stderr)
        expect(said[-1], (done.returncode, words in said[-1]), (code, True))

    with contextlib.closing(bound):
        acme_lab.trust(PEBBLE, bound)
        renew(1, "add eab-kid and eab-hmac-key")
        renew(1, "chmod o=", "kid-32", mode=0o644)
        renew(1, "has refused the new account", "kid-32", keys["kid-64"])
        renew(0, "The relay serves it", "kid-32", watched=True)
        with lab.namespace("client"):
            assert bound.served(lab.RELAY4, NAME)
        renew(0, "The relay serves it", "kid-32", keys["kid-64"])
        for kid in ("kid-64", "kid-99") if os.environ.get("LONG") else ():
            UNITS.account.unlink()
            renew(0, "The relay serves it", kid)
        UNITS.account.write_text(account)
    assert '"curl"' in trace.read_text()
    seen = "".join([*said, trace.read_text(), str(journal_lab.entries()), UNITS.certificate.read_text()]).lower()
    for key in keys.values():
        for form in key[8:24], base64.urlsafe_b64decode(key)[4:20].hex():
            assert form.lower() not in seen, form


def checked(data):
    (DIR / "other.conf").write_bytes(data)
    done = UNITS.run(acme_lab.PREFIX / "share/blindrelay/acme-certificate", "check", DIR / "other.conf")
    return done.returncode, (done.stdout + done.stderr).strip()


def mutated(data):
    data = bytearray(data)
    for _ in range(random.randint(1, 4)):
        at = random.randrange(len(data) + 1)
        data[at:at + random.randint(0, 3)] = random.choice(
            [random.randbytes(1), b"", b"\n", b"\r", b" ", b"*", b"$(x)", b"../", b"<", b"-", b"a" * 600])
    return bytes(data)


@check("acme.conf may come as people write it, and a mistake is named with its line")
def _():
    text = f'# ours\n NAME="Relay.Example.org.", b.example.org # two\nname = {NAME}\n\nServer\t= {PEBBLE.url} '
    for data in (text.encode(), text.replace("\n", "\r\n").encode("utf-8-sig"), text.replace("\n", "\r\n").encode("utf-16"),
                 text.replace("\n", "\r").encode()):
        expect(data, checked(data), (0, f"{NAME} b.example.org from {PEBBLE.url}"))
    for text, words in {"": "has no name", "\nname = *.example.org": ":2: an HTTP challenge cannot", NAME: ":1: expected",
                        "name = bücher.example": "xn--", "name = 192.0.2.1": "not a DNS name", "name = -a.org": "not a DNS name",
                        "server = http://ca.test": "https://", "#" * 40000: "larger than",
                        "email = admin": "one email", "eab-kid = a b": "key id", "eab-hmac-key = HMAC-KEY": "base64url",
                        SETTINGS + "eab-kid = 1": "add the other",
                        "name = " + " ".join(f"a{n}.org" for n in range(101)): "at most 100"}.items():
        code, said = checked(text.encode())
        expect(f"{text[:40]}: {said}", (code, words in said), (1, True))
    for data in (mutated(f"{SETTINGS}email = a@b.org\neab-kid = 1\neab-hmac-key = {'k' * 43}\n".encode()) for _ in range(ROUNDS)):
        code, said = checked(data)
        wanted = r"([a-z0-9][a-z0-9.-]* )+from https://[!-~]+" if code == 0 else re.escape(f"{DIR}/other.conf") + "[: ].+"
        assert re.fullmatch(wanted, said), (data, code, said)


def answer(request, address=None):
    """Returns the body of an answer with status 200, else None."""
    with lab.namespace("client"), socket.create_connection((address or lab.RELAY4, 80), 60) as tcp:
        with contextlib.suppress(ConnectionError):
            tcp.sendall(request)
            tcp.shutdown(socket.SHUT_WR)
            head, _, body = tcp.makefile("rb").read().partition(b"\r\n\r\n")
            return body if head.startswith(b"HTTP/1.1 200 ") else None
    return None


@check("port 80 answers challenges by both families, and nothing else, also beside silent connections")
def _():
    thumbprint = (DIR / "run/acme-thumbprint").read_bytes()
    request = b"GET " + PATH + b"a-B_9 HTTP/1.1\r\nHost: relay.example.org\r\n\r\n"
    with contextlib.ExitStack() as silent, lab.namespace("client"):
        for _ in range(10):
            silent.enter_context(socket.create_connection((lab.RELAY4, 80), 60))
        expect("answers", [answer(request, address) for address in (lab.RELAY4, lab.RELAY6)], [b"a-B_9." + thumbprint] * 2)
    for token in b"", b"<script>", b"../acme.pem", b"a?b", b"a" * 600:
        expect(token, answer(request.replace(b"a-B_9", token)), None)
    for data in (mutated(request) for _ in range(ROUNDS)):
        token = re.match(b"GET " + re.escape(PATH) + rb"([\w-]+) ", data.replace(b"\0", b""))
        expect(data, answer(data), {None, token and token[1] + b"." + thumbprint})


lab.run_checks()
