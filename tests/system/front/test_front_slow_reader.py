#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""A client by TCP or TLS that reads nothing loses its own packets, and nobody else's. What it gets later is whole.

    peer == 20 MB in packets ==> relay ==> relay-front ==> a client that does not read
    peer == 50 packets/s =================================> clients that do
"""
# light
import time

import lab
from fixtures import front_lab
from lab import check, expect
from native_lab import counted
from steady_traffic import Traffic
from turn_client import Client

lab.enter(front_lines="enabled = yes")
if lab.coturn():
    lab.skip("relay-front is not coturn's")
PACKETS, SIZE = 20000, 1000


def dropped():
    return counted("services")["front_slow_reader_drops"]


def with_channel(client, peer):
    expect("Allocate", client.allocate().code, 0)
    expect("ChannelBind", client.bind(0x4000, lab.endpoint(peer)).code, 0)
    peer.setblocking(False)
    return client, peer


class Idler(front_lab.Stream):
    """It can stop reading."""

    idle = False

    def read(self):
        if not self.idle:
            return super().read()
        time.sleep(0.02)
        return None


@check("a reader that stops, by TCP and by TLS")
def _():
    clients = lab.client(), front_lab.turn(), front_lab.turn(tls=True)
    pairs = [with_channel(client, lab.udp("peer", lab.PEER4)) for client in clients]
    witness, mark = with_channel(lab.client(), lab.udp("peer", lab.PEER4))
    for tls in None, True:
        flood = lab.udp("peer", lab.PEER4)
        stream = Idler(lab.RELAY4, tls=tls)
        slow, _ = with_channel(Client(stream, stream.server, lab.LAB_USER, lab.LAB_PASSWORD), flood)
        stream.idle = True
        before, traffic = dropped(), Traffic(pairs)
        for number in range(PACKETS):
            try:
                flood.sendto(number.to_bytes(4, "big") + bytes(SIZE - 4), slow.relayed[0])
            except BlockingIOError:
                pass
            if number % 100 == 0:
                # What was sent before has been taken then: the relay's own port never overflows.
                mark.sendto(b"mark", witness.relayed[0])
                assert witness.receive(5) is not None, "the relay's port has lost a packet"
        traffic.finish()
        lab.wait_for(lambda b=before: dropped() > b, 5, "drops to be counted")
        # It reads again: datagrams are missing, none is torn, and the answer to a request is there.
        stream.idle = False
        expect("Binding", slow.binding().code, 0)
        numbers = [int.from_bytes(item[2][:4], "big") for item in iter(slow.take, None)]
        expect("order", numbers, sorted(numbers))
        assert 0 < len(numbers) < PACKETS, f"{len(numbers)} packets came"
        stream.close()


lab.run_checks()
