#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""A relay behind 1:1 NAT, as on most clouds: the machine has one address, the world sees another. Clients and peers only
ever know the public one. Each edge translates what it sends there and what comes from there, as the provider would; the
relay itself sees nothing but its own address.

    client -- 11.9.0.9 becomes 11.0.0.1 --> relay (has 11.0.0.1) <-- 11.9.0.9 becomes 11.0.0.1 -- peer
"""
import pathlib
import re
import subprocess

import lab
import native
import native_lab
from lab import check, endpoint, expect, receive

PUBLIC, OTHER_PUBLIC = "11.9.0.9", "11.9.0.10"
lab.enter(listen="v4", address_lines=f"external = {PUBLIC}")
if lab.coturn():
    lab.skip("the configuration is not turnserver's")

for place in "client", "peer":
    done = lab.run_in(place, "nft", "-f", "-", input=f"""table ip provider {{
        chain out {{ type nat hook output priority -100; ip daddr {{ {PUBLIC}, {OTHER_PUBLIC} }} dnat to {lab.RELAY4}; }}
        chain in {{ type nat hook input priority 100; ip saddr {lab.RELAY4} snat to {PUBLIC}; }}
    }}""")
    expect(f"nft in {place}: {done.stderr}", done.returncode, 0)


def client():
    one = lab.client(server=PUBLIC)
    expect("Allocate", one.allocate().code, 0)
    return one


@check("a client is told the public address, and a peer reaches it there")
def _():
    one, peer = client(), lab.udp("peer", lab.PEER4)
    expect("relayed address", one.relayed[0][0], PUBLIC)
    expect("permission", one.permit(endpoint(peer)).code, 0)
    one.send(endpoint(peer), b"out")
    expect("at the peer", receive(peer), (b"out", one.relayed[0]))
    peer.sendto(b"back", one.relayed[0])
    expect("at the client", one.receive(), ("data", endpoint(peer), b"back"))


@check("two clients of the relay reach each other by the addresses that they were told")
def _():
    one, two = client(), client()
    expect("permission", one.permit(two.relayed[0]).code, 0)
    expect("permission", two.permit(one.relayed[0]).code, 0)
    one.send(two.relayed[0], b"hello")
    expect("by indication", two.receive(), ("data", one.relayed[0], b"hello"))
    expect("ChannelBind", two.bind(0x4001, one.relayed[0]).code, 0)
    two.send_channel(0x4001, b"channel")
    expect("from a channel", one.receive(), ("data", two.relayed[0], b"channel"))
    one.send(two.relayed[0], b"again")
    expect("to a channel", two.receive(), ("channel", 0x4001, b"again"))


@check("no port of the relay but relayed ones is a peer, by neither address")
def _():
    one = client()
    for address in PUBLIC, lab.RELAY4:
        expect(f"ChannelBind to {address}:3478", one.bind(0x4002, (address, 3478)).code, 403)


@check("the native protocol: registration, a call by handle, the relay's list")
def _():
    one = native_lab.registered("client", server=PUBLIC)
    other = native_lab.registered("peer", server=PUBLIC, address=lab.PEER4)
    ours, theirs, _invite = native.call(one, other)
    one.send(ours, b"voice")
    got = other.receive(lambda message: message.kind is None)
    expect("by handle", got and got.payload, b"voice")
    other.send(theirs, b"answer")
    got = one.receive(lambda message: message.kind is None)
    expect("and back", got and got.payload, b"answer")


def relaycall(where, who, *arguments):
    return subprocess.run(
        ["ip", "netns", "exec", f"{lab.LAB_NAME}-{where}", lab.LAB_BIN + "/relaycall", "--identity", f"{lab.LAB_DIR}/{who}.id",
         *arguments], text=True, capture_output=True, check=False, timeout=60, stdin=subprocess.DEVNULL)


@check("relaycall: a call by the relay alone, and netcheck")
def _():
    key = lab.status()["registration"]["relay_key"]
    card = relaycall("peer", "bob", "id", "--relay", PUBLIC, "--relay-key", key).stdout.strip()
    silent = "--in", "silence", "--out", "none"
    heard = pathlib.Path(lab.LAB_DIR, "bob.log")
    with heard.open("w") as log:
        bob = subprocess.Popen(["ip", "netns", "exec", lab.NS_PEER, lab.LAB_BIN + "/relaycall", "--identity",
                                f"{lab.LAB_DIR}/bob.id", "answer", "--auto", *silent], stdout=log, stderr=log,
                               stdin=subprocess.DEVNULL)
    try:
        lab.wait_for(lambda: "registered" in heard.read_text(), 15, f"bob to be registered: {heard.read_text()}")
        done = relaycall("client", "alice", "call", card, "--relay-only", "--duration", "1", *silent)
        expect(f"call: {done.stdout}{done.stderr}{heard.read_text()}", done.returncode, 0)
        for said in done.stdout, heard.read_text():
            assert "path: relay, " in said and "searching" not in said, said
    finally:
        bob.terminate()
        bob.wait()
    seen = relaycall("client", "alice", "netcheck", PUBLIC)
    expect(f"netcheck: {seen.stdout}{seen.stderr}", seen.returncode, 0)


@check("the public address changes without a restart")
def _():
    config = pathlib.Path(lab.LAB_CONFIG)
    before, one = config.read_text(), client()
    try:
        config.write_text(re.sub(r"(?m)^external = .*", f"external = {OTHER_PUBLIC}", before))
        done = lab.relayctl("reload")
        expect(f"reload: {done.stdout}{done.stderr}", done.returncode, 0)
        two = client()
        expect("relayed address", two.relayed[0][0], OTHER_PUBLIC)
        # The earlier client is known by the new name, too, and what it has goes on.
        named = OTHER_PUBLIC, one.relayed[0][1]
        expect("permission", two.permit(named).code, 0)
        expect("permission", one.permit(two.relayed[0]).code, 0)
        two.send(named, b"hello")
        expect("to the earlier client", one.receive(), ("data", two.relayed[0], b"hello"))
    finally:
        config.write_text(before)
        expect("reload", lab.relayctl("reload").returncode, 0)


lab.run_checks()
