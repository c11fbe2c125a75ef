# SPDX-License-Identifier: BSD-3-Clause
"""TCP connections across a modelled NIC. nic_lab.py has the topology.

The caller plays both ends. Its listener stands in for relay-front, whose frames the dataplane treats like all other TCP.
"""
import pathlib
import socket

import lab
import nic_lab

FRONT = ["[front]", "enabled = yes"]
FRONT_PORT = 443
KINDS = {4: socket.AF_INET, 6: socket.AF_INET6}
BATCH = 50  # connections that begin at the same time, which saves wake-ups


def begin(family, draw, port):
    """Returns a client that has sent its SYN. It has a random address, and an even port as on Linux."""
    client, hosts = socket.socket(KINDS[family]), nic_lab.HOSTS[family]
    client.setsockopt(socket.SOL_IP, nic_lab.IP_FREEBIND, 1)
    client.bind((str(hosts[draw.randrange(1, hosts.num_addresses - 1)]), draw.randrange(32768, 61000, 2)))
    client.setblocking(False)
    client.connect_ex((nic_lab.LISTEN[family], port))
    return client


def connect(relay, family, count, draw, port=FRONT_PORT):
    """Yields both ends of each new connection."""
    with relay.inside():
        listener = socket.create_server((nic_lab.LISTEN[family], port), family=KINDS[family], backlog=BATCH)
    with listener:
        listener.settimeout(lab.patient(10))
        for done in range(0, count, BATCH):
            clients = [begin(family, draw, port) for _ in range(min(BATCH, count - done))]
            servers = {address: server for server, address in (listener.accept() for _ in clients)}
            for client in clients:
                ends = client, servers[client.getsockname()]
                for end in ends:
                    end.settimeout(lab.patient(10))
                    end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                yield ends


def receive(sock, size):
    data = b""
    while len(data) < size:
        part = sock.recv(size - len(data))
        assert part, "the connection has ended"
        data += part
    return data


def exchange(connections, data):
    """Each end sends `data`, and then each end reads it."""
    ends = [end for connection in connections for end in connection]
    for end in ends:
        end.sendall(data)
    for end in ends:
        assert receive(end, len(data)) == data, "other bytes have arrived"


def spread(relay, family, count, draw, port=FRONT_PORT):
    """Opens and closes connections. Returns the busiest worker's received frames over the mean, and the share of hand-offs."""
    before = relay.ask("workers")
    for ends in connect(relay, family, count, draw, port):
        for end in ends:
            end.close()
    after = relay.ask("workers")
    received, handed = ([now[name] - then[name] for now, then in zip(after, before)] for name in ("rx_packets", "handoffs_out"))
    return max(received) * len(received) / sum(received), sum(handed) / sum(received)


def out_of_order():
    """Returns how many segments have overtaken another one in this thread's network namespace."""
    names, values = pathlib.Path("/proc/thread-self/net/netstat").read_text().splitlines()[:2]
    return int(values.split()[names.split().index("TCPOFOQueue")])
