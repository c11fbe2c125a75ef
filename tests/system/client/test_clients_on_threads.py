#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# limit: 300
# needs: build/tsan/tests/clients_on_threads
"""Four clients on four threads of one process share no state, as ThreadSanitizer and their contacts see it.

    a -> b -> c -> d -> a        letters, live texts, files and a call, with one relay
"""
import os
import pathlib

import lab
from lab import check, expect

lab.enter(front_lines="enabled = yes", services_lines="enabled = yes")
if lab.coturn():
    lab.skip("turnserver knows nothing of the native protocol")
DIR = pathlib.Path(lab.LAB_DIR)
NEXT = dict(zip("abcd", "bcda"))


def run(*command):
    done = lab.run_in("client", *command, cwd=DIR, timeout=240, umask=0o027)
    assert done.returncode == 0, f"exit {done.returncode}: {done.stderr}"
    return done.stdout.strip()


def relaycall(who, *words):
    return run(lab.LAB_BIN + "/relaycall", "--identity", f"{who}/identity", *words)


@check("each client gets the messages of its own contact, and no others")
def _():
    cards = {who: relaycall(who, "id", "--relay", lab.RELAY4) for who in NEXT}
    for sender, reader in NEXT.items():
        relaycall(sender, "contacts", "add", "next", cards[reader])
        relaycall(reader, "contacts", "add", "previous", cards[sender])
        (DIR / sender / "file").write_bytes(os.urandom(1_100_000))  # large enough for QUIC
        (DIR / reader / "in").mkdir()
    lines = run("setarch", "-R", lab.ROOT / "build/tsan/tests/clients_on_threads", *NEXT).splitlines()
    for sender, reader in NEXT.items():
        expect("texts", [line for line in lines if line.startswith(reader)],
               [f"{reader} got {kind} {i} of {sender}" for kind in ("letter", "text") for i in range(5)])
        sent = (DIR / sender / "file").read_bytes()
        expect("files", [(file.read_bytes() == sent, file.stat().st_mode & 0o777) for file in (DIR / reader / "in").iterdir()],
               [(True, 0o640)] * 2)


lab.run_checks()
