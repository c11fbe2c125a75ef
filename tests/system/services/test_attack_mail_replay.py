#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""A thief has recorded what an owner sent, and sends it again: later, to another path, with another body, to another
relay; and spends a token twice."""
# light
import os
import struct
import subprocess

import token_client
from fixtures import letters
from fixtures.letters import CREDIT_WANTED, SIGNATURE, Refused
from lab import check, expect, run_checks, wait_for

PUZZLE, TOKEN_BAD, TOKEN_SPENT = 7, 9, 10
RELAY = letters.Relay().start()


def pull_body(client, key, seen=(1 << 64) - 1, cookie=None, relay_key=None, request="POST /v1/letters/pull"):
    queue = struct.pack("!HBBI", 1, 0, 9, key.epoch) + key.address + key.public + struct.pack("!Q", seen)
    body = (cookie or client.cookie) + queue
    return body + key.sign(letters.proof_of(request, relay_key or client.relay_key, body), b"")


def reason(client, body, path="/v1/letters/pull"):
    try:
        client.exchange("POST", path, body)
    except Refused as refused:
        return refused.reason
    return 0


@check("a proof is for one relay, one request and one body")
def _():
    client, owner = RELAY.client(), letters.owner()
    key, letter = owner.at(client.epoch()), os.urandom(960)
    client.put((key.address, letter))
    expect("of another relay", reason(client, pull_body(client, key, relay_key=os.urandom(32))), SIGNATURE)
    expect("of another request", reason(client, pull_body(client, key, request="POST /v1/letters")), SIGNATURE)
    harmless = pull_body(client, key, seen=0)
    changed = harmless[:20 + 68] + b"\xff" * 8 + harmless[20 + 76:]  # deletes what was only read
    expect("of another body", reason(client, changed), SIGNATURE)
    expect("the letter", [one for _, _, one in client.pull((key, 0))[1]], [letter])
    # Again within the life of its cookie: it does what it did, and nothing more.
    expect("the same again", [reason(client, harmless), len(client.pull((key, 0))[1])], [0, 1])
    client.close()


@check("a proof ends with its cookie, and nobody else makes cookies or credit")
def _():
    client, key = RELAY.client(), letters.owner().at(7)
    old = struct.pack("!I", client.time - 601) + client.cookie[4:]
    expect("an old time in a cookie", reason(client, pull_body(client, key, cookie=old)), CREDIT_WANTED)
    for place in (0, 8, 12, 31):  # id, expiry, KiB, hash
        credit = bytearray(client.credit)
        credit[place] ^= 1
        put = bytes(credit) + b"\0\1\0\0" + key.address + bytes(36 + 960)
        expect(f"credit with another byte {place}", reason(client, put, "/v1/letters"), CREDIT_WANTED)
    client.close()


def admitted_by(kind, lines):
    """A client that has to buy credit, which relay-services asks for as soon as it has its new settings."""
    RELAY.write_config(f"[registration]\nadmission = {lines}\n")
    RELAY.kill("controlplane")
    RELAY.start("controlplane")

    def client():
        found = RELAY.client()
        if found.admission == kind:
            return found
        found.close()
        return None
    return wait_for(client, 20, "the other settings")


@check("without a puzzle's solution there is no credit")
def _():
    client = admitted_by(1, "pow")
    expect("credit in the node body", client.credit, bytes(32))
    expect("no solution", reason(client, client.cookie + b"\1\0\0\0" + bytes(8), "/v1/credit"), PUZZLE)
    client.close()


@check("a token buys credit once")
def _():
    client = admitted_by(2, "token")
    wait_for(lambda: "issuing" in RELAY.relayctl("token", "keys").stdout, 20, "a key of tokens")  # Ceph gives it a moment later
    request = token_client.Request(1)
    answer = subprocess.run([str(RELAY.bin / "relayctl"), "-s", str(RELAY.folder / "run/control.sock"), "token", "issue"],
                            input=request.text, capture_output=True, text=True, check=True)
    token = request.take(answer.stdout)[0]

    def purchase():
        covered = client.cookie + b"\2\0\0\0" + token.start
        return covered + token.mac(covered)
    body = purchase()
    client.credit = client.exchange("POST", "/v1/credit", body)
    expect("the same again buys nothing new", client.exchange("POST", "/v1/credit", body), client.credit)
    expect("put", client.put((letters.owner().at(7).address, os.urandom(960))), [letters.STORED])
    expect("forged", reason(client, body[:-1] + bytes([body[-1] ^ 1]), "/v1/credit"), TOKEN_BAD)
    cookie = client.cookie
    while client.cookie == cookie:  # they are of one second each
        client.read_node(client.exchange("GET", "/v1/node"))
    expect("with another cookie", reason(client, purchase(), "/v1/credit"), TOKEN_SPENT)
    client.close()


with RELAY:
    run_checks()
