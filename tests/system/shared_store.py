# SPDX-License-Identifier: BSD-3-Clause
"""Machines that share a store in Ceph, as docs/operators/ceph.md sets them up, and what an outsider finds in its pool."""
import ctypes
import os
import shutil
import signal
import struct

import rados

import ceph_lab
import letter_files
import letters
import token_client
from lab import expect, wait_for
from native_keys import blake3_derive, sodium

FAKETIME = "/usr/lib/x86_64-linux-gnu/faketime/libfaketimeMT.so.1"
BUSY, TOKEN_BAD, TOKEN_SPENT = (429, 12), (403, 9), (403, 10)


def clock(offset):
    """Returns the environment for a program whose clock is off, by "+365d" or by what a file says."""
    how = {"FAKETIME": offset} if isinstance(offset, str) else {"FAKETIME_TIMESTAMP_FILE": str(offset), "FAKETIME_NO_CACHE": "1"}
    return {"LD_PRELOAD": FAKETIME, "FAKETIME_DONT_FAKE_MONOTONIC": "1", "FAKETIME_FORCE_MONOTONIC_FIX": "0", **how}


def refusal(function, *arguments):
    """Returns (status, reason), or None if the relay has answered with 200."""
    try:
        function(*arguments)
    except letters.Refused as refused:
        return refused.status, refused.reason
    return None


class Machine(letters.Relay):
    def __init__(self, lines, value, first=None):
        """value: of [store] rados. first: the machine whose key this one gets."""
        super().__init__(lines, value)
        self.lines, self.store = lines, self.folder / "state-store"
        if first:
            (self.folder / "state").mkdir(mode=0o700)
            shutil.copy(first.folder / "state/node.key", self.folder / "state")

    def verb(self, *words):
        """Returns the arguments of relayctl for a verb of `store` that reads the configuration."""
        return "store", *words, "--file", self.folder / "blindrelay.conf"

    def says(self, text):
        wait_for(lambda: text in self.relayctl("store").stdout, 30, lambda: f'"{text}" in {self.relayctl("store").stdout}')
        return self

    def join(self, other):
        done = self.relayctl(*self.verb("join", other.store / "chain"))
        assert done.returncode == 0, done.stderr
        return self

    def use(self, value):
        """Changes [store] rados, as an operator does."""
        self.rados = value
        self.write_config(self.lines)
        self.kill("controlplane", signal.SIGTERM)
        return self.start("controlplane")

    def files(self):
        self.client().close()
        client = letter_files.Client(self.key(), self.place)
        client.connect()
        return client

    def issue(self, count):
        request = token_client.Request(count)
        return request.take(wait_for(lambda: self.relayctl("token", "issue", text=request.text).stdout, 60, "tokens"))


def cookies(client, count):
    """Returns cookies of different seconds. A token that comes with two of them is spent for two things."""
    found = {client.cookie}
    wait_for(lambda: found.add(client.exchange("GET", "/v1/node")[16:32]) or len(found) == count, 10 + count, "cookies")
    return sorted(found)


def spend(client, token, cookie):
    covered = cookie + b"\2\0\0\0" + token.start
    return client.exchange("POST", "/v1/credit", covered + token.mac(covered))


# ---- the pool ----

def dump(ceph, pool):
    """Returns {name: (data, {key: value}, time of change)} of all objects."""
    objects = {}
    with rados.Rados(conffile=str(ceph.conf)) as cluster, cluster.open_ioctx(pool) as context:
        context.set_namespace(ceph_lab.NAMESPACE)
        for name in [found.key for found in context.list_objects()]:
            try:
                values, after = {}, ""
                while page := read_keys(context, name, after):
                    values |= page
                    after = max(page)
                size, changed = context.stat(name)
                objects[name] = context.read(name, size) if size else b"", values, changed
            except rados.ObjectNotFound:
                pass
    return objects


def read_keys(context, name, after):
    with rados.ReadOpCtx() as operation:
        values, _ = context.get_omap_vals(operation, after, "", 512)
        context.operate_read_op(operation, name)
        return {key: value or b"" for key, value in values}


def expect_unreadable(objects, secrets):
    """Searches names, keys, values and data for each secret, as bytes and as hex digits."""
    everything = b"\n".join(part for name, (data, values, _) in objects.items()
                            for part in (name.encode(), data, *map(str.encode, values), *values.values()))
    # A set of all 8-byte pieces at even steps finds any secret of 16 bytes in one pass.
    pieces = {everything[at:at + 8] for at in range(0, len(everything), 8)}
    found = [secret.hex() for secret in secrets for form in (secret[:16], secret[:16].hex().encode())
             if any(form[at:at + 8] in pieces for at in range(8)) and form in everything]
    expect("secrets in the pool", found, [])


def opened_letters(objects, chain, epochs):
    """Returns the letters that open with any key that a machine's file `chain` gives for so many epochs."""
    secret, keys = chain[12:44], []
    for _ in range(epochs):
        keys.append(blake3_derive("Blindrelay 2026-12 store letters", secret))
        secret = blake3_derive("Blindrelay 2026-12 store chain", secret)
    sealed = [(key, value) for name, (_, values, _) in objects.items() if name.startswith("letters.")
              for key, value in values.items() if key.startswith("l")]
    opened = (sodium("crypto_aead_xchacha20poly1305_ietf_decrypt", len(value) - 40, None, None, value[24:],
                     ctypes.c_ulonglong(len(value) - 24), bytes.fromhex(name[10:42] + name[-2:]), ctypes.c_ulonglong(17),
                     value[:24], key) for name, value in sealed for key in keys)
    return [letter for letter in opened if letter]


def first_epoch(machine):
    """Returns the oldest epoch of which the machine has the keys."""
    return struct.unpack("<I", (machine.store / "chain").read_bytes()[8:12])[0]


def letter():
    return os.urandom(960)
