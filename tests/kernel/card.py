#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""A relay on a card, as `relayctl setup` configures it: calls flow with pauses, the dataplane is killed and started again, and
afterwards its memory holds no address. Runs in the machines of tests/kernel/matrix.

CHECKS has words: the port is to be `copy`, `zero-copy` or `pci`; the machine has `hugepages`, an `old-cpu` or `little-memory`.
"""
import base64
import json
import pathlib
import re
import time

import lab
from fixtures import relay_peer
from guest import (CLIENT, CONFIG, DAEMONS, PEER, RELAY, ROUTER, WORDS, check_calls_survive, check_tls_and_a_letter, give_to_vfio,
                   lay_network, open_channel, serves, shell, start, wait_until_it_serves)
from lab import check, expect
from tests.privacy.search import Search

BURST, BURSTS = 50, 40  # a call's packets both ways go once through all frames of a queue


def cached():
    return json.loads(lab.relayctl("-j", "stats").stdout)["system"]["events"].get("steer_cached", 0)


def call(pause):
    """Makes a call of two parts with a pause between. Every packet has to arrive. Returns the client."""
    client, peer = open_channel()

    def is_cached():
        before = cached()
        client.send_channel(0x4000, bytes(100))
        assert lab.receive(peer, 30)[0], "the peer lacks a first packet"
        peer.sendto(bytes(100), client.relayed[0])
        assert client.receive(30), "the client lacks a first packet"
        return cached() == before + 2
    if "copy" in WORDS:
        lab.wait_for(is_cached, 60, "the channel cache to relay both directions")
    for part in range(2):
        time.sleep(pause * part)
        for burst in range(BURSTS):
            # Each has the client's address at its end, too, behind zeros.
            sent = [b"%d %d " % (burst, number) + bytes(number * 20) + CLIENT.encode() for number in range(BURST)]
            for data in sent:
                client.send_channel(0x4000, data)
            for data in sent:
                assert lab.receive(peer, 30)[0] == data, f"the peer lacks {data[:6]} of part {part}"
            for data in sent:
                peer.sendto(data, client.relayed[0])
            for data in sent:
                assert (client.receive(30) or [None] * 3)[2] == data, f"the client lacks {data[:6]} of part {part}"
    return client, peer


@check("setup writes a configuration that starts")
def _():
    lay_network()
    text = lab.relayctl("setup", *["--cards"] * ("pci" in WORDS)).stdout
    memory = int(re.search(r"^memory = (\d+)", text, re.M)[1])
    if "little-memory" in WORDS:
        text = text.replace(f"memory = {memory}", "memory = 80")
    if "hugepages" in WORDS:
        shell(f"sysctl -qw vm.nr_hugepages={memory // 2}")
    expect("setup names the missing instruction", "PCLMULQDQ" in text, "old-cpu" in WORDS)
    CONFIG.touch(mode=0o600)
    CONFIG.write_text(text + "[federation]\nmode = closed\n")
    port = re.search(r"^port = (\w+):([^,\n]+)", text, re.M)
    expect("the port", port[1], "pci" if "pci" in WORDS else "af_xdp")
    if "pci" in WORDS:
        give_to_vfio(port[2])
    start("dataplane")
    start("controlplane")
    wait_until_it_serves()
    expect("works without copies", "zc:1" in shell("ss --xdp -e"), "zero-copy" in WORDS)
    held = re.search(r"HugetlbPages:\s*(\d+)", pathlib.Path(f"/proc/{DAEMONS['dataplane'].pid}/status").read_text())
    expect("has hugepages", int(held[1]) > 0, "hugepages" in WORDS)


@check("another relay dials, and status says if the CPU cannot serve it")
def _():
    key = base64.b64decode(lab.status()["registration"]["relay_key"])
    try:
        relay_peer.Peer(lab.udp("world", ROUTER), (RELAY, 3478), None, key).dial()
        answered = True
    except relay_peer.Silence:
        answered = False
    expect("an answer", answered, "old-cpu" not in WORDS)
    expect("a warning", "PCLMULQDQ" in " ".join(lab.status()["warnings"]), "old-cpu" in WORDS)
    expect("it serves", serves(), True)


@check("a call with a pause loses nothing, and the fill ring is never empty")
def _():
    client, _ = call(pause=3)
    expect("Refresh", client.refresh(0).code, 0)
    expect("the channel cache has relayed it", cached() > BURST * BURSTS, "copy" in WORDS)
    sockets = lab.xdp_statistics(DAEMONS["dataplane"].pid)
    expect("AF_XDP sockets", len(sockets), int("pci" not in WORDS))
    for counted in sockets:
        del counted["tx_ring_empty"]  # a worker wakes the kernel with nothing to send
        expect("what the kernel has counted", counted, dict.fromkeys(counted, 0))


@check("after kill -9 it serves again, and after that call its memory holds no address")
def _():
    DAEMONS["dataplane"].kill()
    DAEMONS["dataplane"].wait()
    start("dataplane")
    wait_until_it_serves()
    client, _ = call(pause=0)
    search, hits = Search([CLIENT, PEER]), []

    def is_clean():
        hits[:] = [hit for daemon in DAEMONS.values() for hit in search.in_memory(daemon.pid)[0]]
        return not hits
    assert not is_clean(), "the search does not find the addresses of a live call"
    expect("Refresh", client.refresh(0).code, 0)
    lab.wait_for(is_clean, 90, lambda: f"these to be wiped: {len(hits)}, such as {hits[:6]}")


check("after that second start it relays by TLS and delivers a letter")(check_tls_and_a_letter)
check("calls by each transport survive kill -9")(lambda: check_calls_survive(lambda: start("dataplane")))
lab.run_checks()
