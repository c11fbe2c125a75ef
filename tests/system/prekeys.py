# SPDX-License-Identifier: BSD-3-Clause
"""The requests of docs/protocol/services.md for prekeys, written from that page alone."""
import os
import struct

import letters
from letters import CREDIT_WANTED, Refused

BUNDLE, ITEM = 2048, 1708
WRONG_EPOCH, CONFLICT = 2, 34


def month_of(client):
    return client.epoch() // 720


def month_key(owner, month):
    return owner.at(0x80000000 + month)


def items(count):
    return [os.urandom(ITEM) for _ in range(count)]


def again_if_old(client, ask):
    """ask() builds and sends the request, and does so again if cookie or credit were too old."""
    if client.connection is None:
        client.connect()
    try:
        return ask()
    except Refused as refused:
        if refused.reason != CREDIT_WANTED:
            raise
        client.read_node(refused.node)
        return ask()


def read_left(data):
    """(version, items left, takes without one)"""
    version, left = struct.unpack("!II", data)
    return version, left >> 24, left & 0xFFFFFF


def put_body(client, key, month, version, bundle, some, signer=None):
    body = client.cookie + client.credit + struct.pack("!I", month) + key.address + key.public
    body += struct.pack("!IBBH", version, len(some), 0, 0) + bundle + b"".join(some)
    return body + (signer or key).sign(letters.proof_of("PUT /v1/prekeys", client.relay_key, body), b"")


def put(client, key, month, version, bundle, some=()):
    return read_left(again_if_old(client, lambda: client.exchange(
        "PUT", "/v1/prekeys", put_body(client, key, month, version, bundle, some))))


def left(client, key, month):
    def ask():
        body = client.cookie + struct.pack("!I", month) + key.address + key.public
        proof = key.sign(letters.proof_of("POST /v1/prekeys/left", client.relay_key, body), b"")
        return client.exchange("POST", "/v1/prekeys/left", body + proof)
    return read_left(again_if_old(client, ask))


def take(client, address):
    """(version, bundle, item or None)"""
    data = again_if_old(client, lambda: client.exchange("POST", "/v1/prekeys/take", client.credit + address))
    version, has_item, *zero = struct.unpack("!IBBBB", data[:8])
    bundle, item = data[8:8 + BUNDLE], data[8 + BUNDLE:]
    if has_item > 1 or any(zero) or len(item) != ITEM or (not has_item and any(item)):
        raise AssertionError("the answer is malformed")
    return version, bundle, item if has_item else None


def new_credit(client):
    """As another client has it. The relay gives one with each node body."""
    if client.connection is None:
        client.connect()
    else:
        client.read_node(client.exchange("GET", "/v1/node"))
