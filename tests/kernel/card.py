#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
"""A relay on a card, as `relayctl setup` configures it: calls flow with pauses, the dataplane is killed and started again, and
afterwards its memory holds no address. Runs in the machines of tests/kernel/matrix.

    client, peer -- router (namespace world) == two virtio cards == eth0 relay

CHECKS has words: the port is to be `copy`, `zero-copy` or `pci`; the machine has `hugepages`, an `old-cpu` or `little-memory`.
"""
import base64
import json
import os
import pathlib
import re
import subprocess
import sys
import time

sys.path[:0] = [str(pathlib.Path(__file__).resolve().parent.parent / folder) for folder in ("system", "privacy")]
import lab  # noqa: E402
import relay_peer  # noqa: E402
from lab import check, expect  # noqa: E402
from search import Search  # noqa: E402
from turn_client import Client, Silence  # noqa: E402

WORDS = os.environ["CHECKS"].split()
RELAY, ROUTER, CLIENT, PEER = "11.0.0.1", "11.0.0.2", "185.233.147.211", "91.199.173.137"
CONFIG = pathlib.Path("/run/blindrelay.conf")
BURST, BURSTS = 50, 40  # a call's packets both ways go once through all frames of a queue
DAEMONS = {}
os.environ.update(LAB_NAME="card", LAB_BIN=str(lab.ROOT / "build/bin"), LAB_CONTROL="/run/blindrelay/control.sock")


def shell(commands):
    return subprocess.run(["bash", "-ec", commands], check=True, text=True, stdout=subprocess.PIPE).stdout


def give_addresses():
    shell(f"ip link set eth0 up; ip address replace {RELAY}/24 dev eth0; ip route replace default via {ROUTER}")


def lay_network():
    names = {path.read_text().strip()[-1]: path.parent.name for path in pathlib.Path("/sys/class/net").glob("eth*/address")}
    shell(f"""ip netns add card-world; ip link set {names["2"]} netns card-world name wire; ip link set {names["1"]} name eth0
              world="ip -n card-world"; $world link set lo up; $world link set wire up; $world address add {ROUTER}/24 dev wire
              $world address add {CLIENT}/32 dev lo; $world address add {PEER}/32 dev lo
              mount -t tmpfs none /var/lib; mkdir /run/blindrelay
              sysctl -qw net.ipv4.ip_local_reserved_ports=3480-3495,49152-65535""")
    give_addresses()
    # DPDK loads each driver that it finds, and an emulated machine reads them slowly.
    shell("""cd /usr/lib/x86_64-linux-gnu/dpdk/pmds-*; mkdir /run/drivers
             cp -P librte_{bus_{pci,vdev},mempool_ring,net_{af_packet,af_xdp,ring,tap,virtio}}.so* /run/drivers
             mount --bind /run/drivers .""")


def give_card_to_vfio(address):
    shell(f"""cd /sys/bus/pci; echo vfio-pci >devices/{address}/driver_override
              echo {address} >devices/{address}/driver/unbind; echo {address} >drivers_probe""")


def start(name):
    DAEMONS[name] = subprocess.Popen([lab.ROOT / f"build/bin/relay-{name}", "-c", CONFIG], stdin=subprocess.DEVNULL)


def serves():
    assert all(daemon.poll() is None for daemon in DAEMONS.values()), "a daemon has ended"
    told = lab.relayctl("-j", "status").stdout
    return told and json.loads(told)["state"] == "serving"


def wait_until_it_serves():
    lab.wait_for(serves, 240, "the relay to serve")
    if "pci" in WORDS:
        give_addresses()  # the kernel's interface is a new TAP
    lab.wait_for(lambda: lab.run_in("world", "ping", "-c1", "-W1", RELAY).returncode == 0, 60, "the kernel to answer")


def cached():
    return json.loads(lab.relayctl("-j", "stats").stdout)["system"]["events"].get("steer_cached", 0)


def call(pause):
    """Makes a call of two parts with a pause between. Every packet has to arrive. Returns the client."""
    credential = json.loads(lab.relayctl("-j", "credential", "alice", "--file", str(CONFIG)).stdout)
    client = Client(lab.udp("world", CLIENT), (RELAY, 3478), credential["username"], credential["credential"])
    peer = lab.udp("world", PEER)

    def answers():
        try:
            return client.binding()
        except Silence:
            return None
    lab.wait_for(answers, 60, "an answer")
    expect("Allocate", client.allocate().code, 0)
    expect("ChannelBind", client.bind(0x4000, lab.endpoint(peer)).code, 0)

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
        give_card_to_vfio(port[2])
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


lab.run_checks()
