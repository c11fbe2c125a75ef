#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""An af_xdp port on a NIC with more queues than workers, under the kernel's own driver. guest.py has the topology.

CHECKS: the method that the NIC allows (rss or hand-off), and "no-table" if it has no RSS table. The two workers run on
different NUMA nodes.
"""
import collections
import json
import os
import pathlib
import random
import re
import signal

import guest
import lab
from fixtures.front_lab import Stream
from guest import CLIENT, CONFIG, DAEMONS, PEER, RELAY, WORDS, shell
from turn_client import Client

CALLS, QUEUE_BUFFERS = 60, 6400
ROW = re.compile(r"^ *\d+: +(.*)\n", re.M)


def start(workers, more=""):
    CONFIG.touch(0o600)
    CONFIG.write_text(f"""[dataplane]\nport = af_xdp:eth0\nworkers = {workers}\nmemory = 512\nhugepages = no\nmappings = 4096
                          channel-cache = no\n[address]\nlisten = {RELAY}\n[turn]\nauth = open\nquota = 0\n{more}""")
    guest.start("dataplane")
    if "controlplane" not in DAEMONS:
        guest.start("controlplane")
    guest.wait_until_it_serves()


def stop(number=signal.SIGINT):
    DAEMONS["dataplane"].send_signal(number)
    DAEMONS["dataplane"].wait(120)
    lab.wait_for(lambda: json.loads(lab.relayctl("-j", "status").stdout)["state"] != "serving", 60, "the relay to stop")


def set_channels(count):
    """A configured table would forbid fewer. virtio_net does not adapt its table by itself."""
    shell(f"ethtool -L eth0 combined {count}" + ("" if "no-table" in WORDS else "; ethtool -X eth0 default"))


def ask(command):
    return json.loads(lab.relayctl("-j", command).stdout)


def counts(name):
    return [worker[name] for worker in ask("workers")]


def table():
    return [int(queue) for row in ROW.findall(shell("ethtool -x eth0 2>&1 || true")) for queue in row.split()]


def affinities():
    """Returns the queue and the CPUs of each of the NIC's interrupts."""
    found = re.findall(r"^ *(\d+):.*(?:eth0-(?:TxRx|rx|tx)-|put\.)(\d)$", pathlib.Path("/proc/interrupts").read_text(), re.M)
    own = shell("ls /sys/bus/pci/devices/$(ethtool -i eth0 | sed -n 's/^bus-info: //p')/msi_irqs").split()
    return sorted((int(queue), pathlib.Path(f"/proc/irq/{number}/smp_affinity_list").read_text().strip())
                  for number, queue in found if number in own)


def settings():
    """Of the table, only the queues' shares count: the kernel's default has another order than igb's."""
    text = shell("ethtool -l eth0; ethtool -g eth0; ethtool -x eth0 2>&1 || true; ethtool -n eth0 rx-flow-hash udp4 2>&1 || true")
    return ROW.sub("", text), collections.Counter(table())


def pages_on_nodes():
    """Returns the pages of DPDK's memory on the nodes 0 and 1. It is the mapping with the most pages."""
    lines = pathlib.Path(f"/proc/{DAEMONS['dataplane'].pid}/numa_maps").read_text().splitlines()
    return max(([sum(map(int, re.findall(rf" N{node}=(\d+)", line))) for node in (0, 1)] for line in lines), key=sum)


def make_calls():
    """Returns how many of the calls' packets each worker has received, and how many they have handed over."""
    draw = random.Random(1)
    received, handed = counts("rx_packets"), sum(counts("handoffs_out"))
    for port in draw.sample(range(10000, 30000), CALLS):
        client, peer = Client(lab.udp("world", CLIENT, port), (RELAY, 3478)), lab.udp("world", PEER, port)
        lab.expect("Allocate", client.allocate().code, 0)
        lab.expect("ChannelBind", client.bind(0x4000, lab.endpoint(peer)).code, 0)
        client.send_channel(0x4000, b"ping")
        lab.expect("at the peer", lab.receive(peer, 30)[0], b"ping")
        peer.sendto(b"pong", client.relayed[0])
        lab.expect("at the client", client.receive(30), ("channel", 0x4000, b"pong"))
        client.refresh(0)
        client.close()
        peer.close()
    return [now - then for now, then in zip(counts("rx_packets"), received)], sum(counts("handoffs_out")) - handed


def expect_served(workers):
    received, handed = make_calls()
    port = ask("ports")[0]
    print(f"        {port['queues']} queues, {port['steering_ipv4']}: received {received}, handed over {handed}")
    lab.expect("queues", port["queues"], workers)
    lab.expect("method", port["steering_ipv4"], WORDS[0])
    assert sum(received) >= 5 * CALLS, "packets came by a queue without a socket"
    assert "no-table" in WORDS or min(received) >= CALLS / 2, "the workers' shares are uneven"
    assert handed == 0 or WORDS[0] != "rss", "peers' packets came to other workers"


guest.lay_network()
# NUMA balancing would move the buffers to the main thread's node, if it scans them during a slow start.
shell("""mount -t debugfs none /sys/kernel/debug; cd /sys/kernel/debug/sched/numa_balancing
         echo 1 >scan_delay_ms; echo 10 >scan_period_min_ms; echo 10 >scan_period_max_ms; echo 4096 >scan_size_mb""")
OWN = settings()


@lab.check("the NIC receives on one queue for each worker, and gets its settings back")
def _():
    own_affinities = affinities()
    start(2)
    assert settings() != OWN
    lab.expect("the interrupts of the two queues", sorted({pair for pair in affinities() if pair[0] < 2}),
               list(enumerate(map(str, counts("core")))))
    most, _, size, _ = map(int, re.findall(r"^[RT]X:\s+(\d+)", shell("ethtool -g eth0"), re.M))
    lab.expect("the receive ring", size, min(most, 1024))
    assert min(pages_on_nodes()) > QUEUE_BUFFERS, f"each worker's buffers should lie on its node: {pages_on_nodes()}"
    expect_served(2)
    stop()
    lab.expect("settings", settings(), OWN)
    lab.expect("affinities", affinities(), own_affinities)
    set_channels(1)
    set_channels(4)


@lab.check("the settings also come back after a crash")
def _():
    start(3)
    stop(signal.SIGKILL)
    start(2)
    expect_served(2)
    stop()
    lab.expect("settings", settings(), OWN)


@lab.check("a NIC with too few channels gets more")
def _():
    set_channels(1)
    few = settings()
    start(2)
    expect_served(2)
    stop()
    lab.expect("settings", settings(), few)
    set_channels(4)


if "no-table" not in WORDS:
    @lab.check("a table that leads to queues without a socket is corrected")
    def _():
        start(2)
        before = table()
        shell("ethtool -X eth0 equal 4")
        lab.wait_for(lambda: table() == before, 60, "the table to return")
        expect_served(2)
        stop()


@lab.check("the front's thread runs on a worker's NUMA node, and gives that worker its connections")
def _():
    start(2, "[front]\nenabled = yes\n")  # on CPU 1 of node 0, and CPU 2 of node 1
    DAEMONS["controlplane"].send_signal(signal.SIGHUP)  # it has run since the first check
    guest.start("front")
    lab.wait_for(lambda: ":3478" in shell("ss -Hltn"), 120, "the front to listen")
    lab.expect("the front's CPUs", sorted(os.sched_getaffinity(DAEMONS["front"].pid)), [0])
    clients = [Client(Stream(RELAY, 3478, where="world", address=CLIENT), (RELAY, 3478)) for _ in range(6)]
    for client in clients:
        lab.expect("Allocate", client.allocate().code, 0)
    near, far = counts("allocations")  # with those of the relay's own probes
    assert near >= len(clients) and far < len(clients) / 2, f"the workers have {near} and {far} allocations"
    DAEMONS["front"].terminate()
    stop()


lab.run_checks()
