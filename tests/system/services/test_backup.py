#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""relayctl store backup and restore, as an operator uses them whose relay is gone: the new one has the same key."""
# light
import json
import os
import re
import shutil
import signal
import subprocess

from fixtures import letters
from lab import check, expect, run_checks, wait_for

RELAY = letters.Relay("[registration]\nadmission = token\n").start("controlplane")
CONFIG, STATE, SAVED = RELAY.folder / "blindrelay.conf", RELAY.folder / "state", RELAY.folder / "saved"


def store(*words, config=CONFIG, **how):
    return subprocess.run([RELAY.bin / "relayctl", "store", *words, "--file", config], capture_output=True, text=True,
                          check=False, timeout=60, **how)


def known():
    """What clients and the application know of the relay."""
    return [RELAY.relayctl("-j", "token", verb).stdout for verb in ("public", "keys")], RELAY.key()


@check("a relay that runs is saved, for root alone, and b2sum knows the files")
def _():
    wait_for(lambda: RELAY.relayctl("token", "rotate").returncode == 0, 20, RELAY.logs)
    result = store("backup", SAVED)
    expect("backup", (result.returncode, result.stderr), (0, ""))
    for word in "node.key", "tokens.mdb", "blindrelay.conf", "no letters":
        expect(word, word in result.stdout, True)
    expect("others may read", [path for path in (SAVED, *SAVED.iterdir()) if path.stat().st_mode & 0o77], [])
    expect("b2sum", subprocess.run(["b2sum", "-c", "--quiet", "backup"], cwd=SAVED, check=False).returncode, 0)
    again = store("backup", SAVED)
    expect("again", (again.returncode, "is not empty" in again.stderr), (1, True))
    as_json = json.loads(store("backup", RELAY.folder / "other", "-j").stdout)
    expect("JSON", "node.key" in as_json["files"], True)


@check("the relay is lost, and comes back on a new machine")
def _():
    before = known()
    running = store("restore", SAVED)
    expect("while it runs", (running.returncode, "systemctl stop" in running.stderr), (1, True))
    RELAY.kill("controlplane", signal.SIGTERM)
    shutil.rmtree(STATE)
    CONFIG.rename(RELAY.folder / "lost.conf")
    result = store("restore", SAVED)
    expect("restore", (result.returncode, result.stderr), (0, ""))
    expect("the configuration", CONFIG.read_bytes(), (RELAY.folder / "lost.conf").read_bytes())
    RELAY.start("controlplane")
    wait_for(lambda: RELAY.relayctl("token", "public").returncode == 0, 20, RELAY.logs)
    expect("what clients know", known(), before)
    RELAY.kill("controlplane", signal.SIGTERM)


@check("backup and restore list the secret files that the backup lacks")
def _():
    before = CONFIG.read_text()
    CONFIG.write_text(re.sub("(?m)^auth = .*", "auth = rest", before) + "[turn]\nsecret-file = /none/secret\n"
                      "tenant = acme secret-file=/none/acme\n[front]\ncertificate = /none/chain /none/key\n")
    results = [store(verb, RELAY.folder / "with-files", *more) for verb, *more in (["backup"], ["restore", "--replace"])]
    CONFIG.write_text(before)
    for result in results:
        expect(result, re.findall(r"/none/(\w+)", result.stdout), ["secret", "acme", "chain", "key"])


@check("the files for ACME come back on a new machine, but not the certificate's key")
def _():
    lost, new, saved = (RELAY.folder / name for name in ("lost", "new", "with-acme"))
    files = {"acme.conf": "name = relay.example.org\n", "acme-account.key": "an account", "acme-ca.pem": "an authority",
             "blindrelay.conf": CONFIG.read_text() + f"[front]\ncertificate = {new}/acme.pem {new}/acme.pem\n"}
    lost.mkdir()
    for name, text in {**files, "acme.pem": "a key"}.items():
        (lost / name).write_text(text)
    for verb, folder in ("backup", lost), ("restore", new):
        result = store(verb, saved, config=folder / CONFIG.name)
        expect(result, (result.returncode, "orders a new certificate" in result.stdout, "yourself" in result.stdout),
               (0, True, False))
    expect("the files", {file.name: file.read_text() for file in new.iterdir()}, files)
    expect("others may read", [file for file in new.iterdir() if file.stat().st_mode & 0o77], [])


@check("another key is replaced only if the operator says so, and is kept")
def _():
    old, other = (STATE / "node.key").read_bytes(), os.urandom(32)
    (STATE / "node.key").write_bytes(other)
    result = store("restore", SAVED)
    expect("restore", (result.returncode, "--replace" in result.stderr), (1, True))
    expect("the key", (STATE / "node.key").read_bytes(), other)
    expect("--replace", store("restore", SAVED, "--replace").returncode, 0)
    expect("both keys", [(STATE / name).read_bytes() for name in ("node.key", "node.key.old")], [old, other])
    deep = RELAY.folder / ("d" * 100) / ("f" * 100)
    result = subprocess.run([RELAY.bin / "relayctl", "store", "restore", SAVED, "--file", deep], capture_output=True, text=True,
                            check=False)
    expect("a long path", (result.returncode, result.stderr, deep.exists()), (0, "", True))


@check("a backup that was interrupted, damaged or had no room is none")
def _():
    half = RELAY.folder / "half"
    (STATE / "mesh.book").unlink(missing_ok=True)
    os.mkfifo(STATE / "mesh.book")  # where it waits
    for number, left in (signal.SIGINT, False), (signal.SIGKILL, True):
        with subprocess.Popen([RELAY.bin / "relayctl", "store", "backup", half, "--file", CONFIG], stderr=subprocess.DEVNULL,
                              stdout=subprocess.DEVNULL) as process:
            wait_for(lambda: (half / "node.key").exists() and (half / "node.key").stat().st_size == 32, 20, "the first file")
            process.send_signal(number)
        expect(f"signal {number}", half.exists(), left)
    result = store("restore", half)
    expect("restore", (result.returncode, "is not a complete backup" in result.stderr), (1, True))
    (STATE / "mesh.book").unlink()
    key = SAVED / "node.key"
    first, *rest = key.read_bytes()
    key.write_bytes(bytes([first ^ 1, *rest]))
    result = store("restore", SAVED, "--replace")
    expect("damaged", (result.returncode, "node.key is not what was saved" in result.stderr), (1, True))
    full = RELAY.folder / "full"
    full.mkdir()
    command = 'mount -t tmpfs -o size=8k,mode=700 none "$1" && "$2" store backup "$1" --file "$3"; echo $?; ls "$1"'
    result = subprocess.run(["unshare", "-m", "sh", "-c", command, "sh", full, RELAY.bin / "relayctl", CONFIG],
                            capture_output=True, text=True, check=False)
    expect("full", (result.stdout, "is full" in result.stderr), ("1\n", True))


with RELAY:
    run_checks()
