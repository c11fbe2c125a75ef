#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""The size of the store, with the file that `relayctl setup` writes. The disk is small, and mounted for this test alone.

    senders of many networks == HTTPS on loopback ==> relay-services --> 48 MiB
"""
# light
import itertools
import os
import pathlib
import shutil
import subprocess

import lab
from fixtures import letters, prekeys
from fixtures.letters import STORED, Refused
from lab import check, expect, run_checks, wait_for

CLONE_NEWNS = 0x20000
MIB = 1 << 20
DISK = pathlib.Path("/mnt")
FULL, BUSY = 507, 429
NETWORKS = itertools.count(256)

if lab.LIBC.unshare(CLONE_NEWNS | lab.CLONE_NEWNET):
    lab.skip("namespaces cannot be made")
subprocess.run(["sh", "-ec", f"""mount --make-rprivate /; mount -t tmpfs -o size={48 * MIB} disk {DISK}; ip link set lo up
    ip link add r0 up type veth peer name c0; ip link set c0 up; ip address add 11.0.0.1/24 dev r0"""], check=True)
RELAY = letters.Relay()
SETUP = subprocess.check_output([RELAY.bin / "relayctl", "setup", "--external", "none"], text=True)
KEPT = []  # (epoch key, letters)


def start(line=""):
    """Starts the daemons, or reloads them and restarts relay-services, which then has measured its store."""
    (RELAY.folder / "blindrelay.conf").write_text(f"""{SETUP}
[node]
run = {RELAY.folder}/run
state = {RELAY.folder}/state
[services]
enabled = yes
listen = {RELAY.place[0]}:{RELAY.place[1]}
[store]
folder = {DISK}/store
{line}
""")
    if RELAY.processes:
        RELAY.kill()
        expect("reload", RELAY.relayctl("reload").returncode, 0)
        RELAY.start("services")
    else:
        RELAY.start()


def leave_letters(client):
    key, sent = letters.owner().at(client.epoch()), [os.urandom(16320) for _ in range(4)]
    expect("put", client.put(*[(key.address, letter) for letter in sent]), [STORED] * len(sent))
    KEPT.append((key, sent))


def leave_prekeys(client):
    month = prekeys.month_of(client)
    prekeys.put(client, prekeys.month_key(letters.owner(), month), month, 1, bytes(prekeys.BUNDLE), prekeys.items(30))


def from_new_network(leave, times):
    """Returns the status of the refusal, or None."""
    client = RELAY.client(source="127.{}.{}.1".format(*divmod(next(NETWORKS), 256)))
    try:
        for _ in range(times):
            leave(client)
    except Refused as refused:
        return refused.status
    finally:
        client.close()
    return None


def fill(leave, mib):
    """Leaves data until the store is full, which it has to be at about `mib`."""
    while (end := from_new_network(leave, 16)) != FULL:
        assert end in (None, BUSY), end
        assert shutil.disk_usage(DISK).used < (mib + 2) * MIB, "it takes more than its size"
    assert shutil.disk_usage(DISK).used > (mib - 1) * MIB, "it was full too early"
    is_full(mib)


def is_full(allowed):
    wait_for(lambda: f"[store] size allows {allowed} MiB" in RELAY.relayctl("status").stdout, 20, "a word in status")
    expect("a letter", from_new_network(leave_letters, 1), FULL)


@check("prekeys count for the size")
def _():
    start("size = 2")
    fill(leave_prekeys, 2)


@check("without a size, the store takes letters until it has half of the disk")
def _():
    start()
    fill(leave_letters, 24)


@check("a store above its size loses nothing, and a reload with a larger size lets it grow")
def _():
    start("size = 1")
    is_full(1)
    client = RELAY.client()
    for key, sent in KEPT:
        expect("letters", [letter for _, _, letter in client.pull((key, 0))[1]], sent)
    client.close()
    path = RELAY.folder / "blindrelay.conf"
    path.write_text(path.read_text().replace("\nsize = 1\n", "\nsize = 1G\n"))
    expect("reload", RELAY.relayctl("reload").returncode, 0)
    wait_for(lambda: "takes letters" in RELAY.relayctl("store").stdout, 20, "the larger size")
    expect("a letter", from_new_network(leave_letters, 1), None)


with RELAY:
    run_checks()
