#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""relay-services on a disk that fills up, and on one that fails, while letters come and go. The disk is small, and mounted for
this test alone.

    senders, owners == HTTPS on loopback ==> relay-services --> 24 MiB <-- another program's file
"""
# light
# sanitizers
import ctypes
import itertools
import os
import pathlib
import shutil
import subprocess
import threading

import lab
from fixtures import letters, prekeys
from fixtures.letters import STORED, Refused
from lab import check, expect, run_checks, wait_for

CLONE_NEWNS = 0x20000
MIB = 1 << 20
DISK, OTHER = pathlib.Path("/mnt"), pathlib.Path("/mnt/other")
FULL, CANNOT_WRITE, BUSY = (507, 11), (503, 36), (429, 12)
NETWORKS = itertools.count(256)

if lab.LIBC.unshare(CLONE_NEWNS):
    lab.skip(f"a mount namespace cannot be made: {os.strerror(ctypes.get_errno())}")
for words in ["--make-rprivate", "/"], ["-t", "tmpfs", "-o", f"size={24 * MIB}", "disk", DISK]:
    subprocess.run(["mount", *words], check=True)
RELAY = letters.Relay(f"[store]\nfolder = {DISK}/store\n").start()
KEPT = []  # (epoch key, letters) that were answered and not deleted


def put(client, key, sent):
    """None, or what it was refused with."""
    try:
        expect("put", client.put(*[(key.address, letter) for letter in sent]), [STORED] * len(sent))
    except Refused as refused:
        return refused.status, refused.reason
    return None


def from_new_network():
    return RELAY.client(source="127.{}.{}.1".format(*divmod(next(NETWORKS), 256)))


def one_more():
    client = from_new_network()
    try:
        return put(client, letters.owner().at(client.epoch()), [os.urandom(960)])
    finally:
        client.close()


def read(client, key, wanted):
    """The number of the last one."""
    _, got = client.pull((key, 0))
    expect("letters", [letter for _, _, letter in got], wanted)
    return got[-1][1]


class Sender(threading.Thread):
    """Leaves letters from one network after the other, until the disk is full."""

    def __init__(self, answered):
        super().__init__()
        self.answered, self.end = answered, None
        self.start()

    def run(self):
        client = from_new_network()
        while self.end is None:
            key, sent = letters.owner().at(client.epoch()), [os.urandom(16320) for _ in range(4)]
            self.end = put(client, key, sent)
            if self.end is None:
                self.answered.append((key, sent))
            elif self.end == BUSY:
                client.close()
                client, self.end = from_new_network(), None
        client.close()


@check("one network gets a quarter of the 6 MiB that the store may use, and another one can still leave a letter")
def _():
    client, kib = from_new_network(), 0
    while not (end := put(client, letters.owner().at(client.epoch()), [os.urandom(16320) for _ in range(4)])):
        kib += 64
    expect(f"after {kib} KiB", (end, 1024 <= kib <= 1536, one_more()), (BUSY, True, None))
    client.close()


@check("the disk fills up while letters come and go: new ones are refused, none that was answered is lost")
def _():
    answered, reader, at = [], RELAY.client(), 0
    senders = [Sender(answered) for _ in range(2)]
    while at < len(answered) or any(sender.is_alive() for sender in senders):
        if at == len(answered):
            senders[0].join(0.01)
            continue
        key, sent = answered[at]
        last = read(reader, key, sent)
        if at % 8:
            expect("after deleting", reader.pull((key, last)), (False, []))
        else:
            KEPT.append((key, sent))
        at += 1
    expect("how it ended", [sender.end for sender in senders], [FULL] * 2)
    wait_for(lambda: "has less free space than [store] reserve requires" in RELAY.relayctl("status").stdout, 20,
             "a word in status")
    print(f"        {at * 4} letters of 16 KiB, {shutil.disk_usage(DISK).free >> 20} MiB free")
    assert at > 50, "it was full too early"
    reader.close()


@check("another program takes the rest, and relay-services is killed: letters can be read and deleted all the same")
def _():
    with open(OTHER, "wb", buffering=0) as file:
        try:
            while True:
                file.write(bytes(4096))
        except OSError:
            pass
    expect("free", shutil.disk_usage(DISK).free, 0)
    RELAY.kill()
    RELAY.start("services")
    client = RELAY.client()
    for key, sent in KEPT:
        read(client, key, sent)
    key, sent = KEPT.pop()
    expect("deleting", client.pull((key, read(client, key, sent))), (False, []))
    expect("deleted", client.pull((key, 0)), (False, []))
    expect("a new one", one_more(), FULL)
    client.close()
    RELAY.kill()
    RELAY.start("services")
    client = RELAY.client()
    expect("still deleted", client.pull((key, 0)), (False, []))
    read(client, *KEPT[0])
    client.close()


@check("the other program goes, and the room of deleted letters comes back: new ones are taken")
def _():
    OTHER.unlink()
    wait_for(lambda: one_more() is None, 30, "a letter to be taken")
    client = RELAY.client()
    for key, sent in KEPT:
        read(client, key, sent)
    client.close()


@check("the disk fails: nothing more is written until a restart, status says so, and letters can be read")
def _():
    if not shutil.which("strace"):
        print("        not tried: strace is not installed")
        return
    process = RELAY.processes["services"].pid
    tracer = subprocess.Popen(["strace", "-f", "-qq", "-o", "/dev/null", "-e", "trace=fdatasync", "-e",
                               "inject=fdatasync:error=EIO", "-p", str(process)], stdin=subprocess.DEVNULL)
    try:
        wait_for(lambda: all("TracerPid:\t0" not in path.read_text()
                             for path in pathlib.Path(f"/proc/{process}/task").glob("*/status")), 20, "strace")
        expect("a letter", one_more(), CANNOT_WRITE)
    finally:
        tracer.terminate()
        tracer.wait(10)
    expect("the next one, though the disk works again", one_more(), CANNOT_WRITE)
    wait_for(lambda: "the disk of [store] folder fails" in RELAY.relayctl("status").stdout, 20, "a word in status")
    client = RELAY.client()
    read(client, *KEPT[0])
    client.close()
    RELAY.kill()
    RELAY.start("services")
    expect("after a restart", one_more(), None)


@check("the disk is dead, and a new one is empty: the relay serves, and clients learn that their prekeys are gone")
def _():
    client, owner = RELAY.client(), letters.owner()
    month = prekeys.month_of(client)
    key = prekeys.month_key(owner, month)
    expect("prekeys", prekeys.put(client, key, month, 1, bytes(prekeys.BUNDLE)), (1, 0, 0))
    client.close()
    RELAY.kill()
    for path in (DISK / "store").iterdir():
        shutil.rmtree(path) if path.is_dir() else path.unlink()
    RELAY.start("services")
    client = RELAY.client()
    expect("an old letter", client.pull((KEPT[0][0], 0)), (False, []))
    try:
        raise AssertionError(f"prekeys are there: {prekeys.left(client, key, month)}")
    except Refused as refused:
        expect("prekeys", refused.status, 404)
    expect("the same version again", prekeys.put(client, key, month, 1, bytes(prekeys.BUNDLE)), (1, 0, 0))
    expect("a new letter", one_more(), None)
    client.close()


with RELAY:
    run_checks()
