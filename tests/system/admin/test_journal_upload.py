#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""The appliance's script sends the journal to a collector, by TLS and to no other server. tests/image has its unit.

    relayctl --> systemd-journald --> systemd-journal-upload == TLS, loopback ==> systemd-journal-remote
"""
import atexit
import contextlib
import os
import pathlib
import subprocess
import tempfile

import lab
from fixtures import authority, journal_lab
from fixtures.collector import Collector, client_files
from lab import check, expect, wait_for

SCRIPT = lab.ROOT / "scripts/packaging/image.d/root/usr/lib/blindrelay-image/journal-upload"
RELAYCTL = lab.ROOT / os.environ.get("LAB_BIN", "build/bin") / "relayctl"
DIR = pathlib.Path((TEMPORARY := tempfile.TemporaryDirectory()).name)
atexit.register(TEMPORARY.cleanup)
TRUST = {"journal-ca.pem": authority.ROOT.pem.decode()}
PORTS = iter(range(19532, 19600, 2))


@contextlib.contextmanager
def collector(**how):
    with contextlib.closing(Collector(DIR, "127.0.0.1", next(PORTS), **how)) as one:
        wait_for(one.listens, 10, "the collector")
        yield one


def upload(url, files):
    folder = pathlib.Path(tempfile.mkdtemp(dir=DIR))
    for name, text in {"journal-url": url, **files}.items():
        (folder / name).write_text(text, newline="")
    return journal_lab.spawn(SCRIPT, f"{folder}/", stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                             env={"PATH": os.environ["PATH"], "SYSTEMD_LOG_TARGET": "console"})


def refusal(url, files):
    process = upload(url, files)
    said = process.communicate(timeout=60)[0]
    expect(f"the exit status after {said}", process.returncode, 1)
    return said


def act(*words):
    subprocess.run([RELAYCTL, "-s", DIR / "nowhere", *words], check=False, capture_output=True)


@check("earlier and new actions reach the collector, without a client's name")
def _():
    act("guard", "block", "user", "mallory")
    with collector() as one:
        process = upload(f" {one.url.upper()} \r\n", TRUST)
        wait_for(lambda: one.actions() == ["guard block user"], 10, "the earlier action")
        act("drain")
        wait_for(lambda: one.actions() == ["guard block user", "drain"], 10, "the new action")
        process.kill()
        assert "mallory" not in str(one.entries())


@check("a collector that checks clients gets the journal only with the client certificate")
def _():
    act("undrain")
    with collector(checks_clients=True) as one:
        refusal(one.url, TRUST)
        expect("entries", one.entries(), [])
        process = upload(one.url, client_files())
        wait_for(lambda: "undrain" in one.actions(), 10, "the action")
        process.kill()


@check("a server with another name or an unknown authority gets nothing")
def _():
    for how, files in ({"name": "other.test"}, TRUST), ({"issuer": None}, TRUST), ({}, {}):
        with collector(**how) as one:
            assert "certificate" in refusal(one.url, files)
            expect("entries", one.entries(), [])


@check("an address without TLS, and a certificate without its key, are refused with the reason")
def _():
    for url in "http://127.0.0.1:19532", "127.0.0.1", "https://", "https://127.0.0.1:1\nhttps://127.0.0.1:2":
        assert "write it like https://" in refusal(url, TRUST)
    assert "add the other" in refusal("https://127.0.0.1:1", {"journal-cert.pem": client_files()["journal-cert.pem"]})


journal_lab.start(DIR)
lab.run_checks()
