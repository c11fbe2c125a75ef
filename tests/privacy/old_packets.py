# SPDX-License-Identifier: BSD-3-Clause
"""A call's packets leave no byte in the dataplane, whatever traffic follows them.

A peer sends long, marked packets as fast as it can, and stops at once. They then lie in the NIC's rings, in the pool and in
the worker's cache. Short packets of another call follow: none, a few, or as many as possible.
"""
import contextlib
import multiprocessing
import socket
import time
import typing

import lab
import turn_client
from tests.privacy.search import Search

MARK = b"\x7fOLD-PACKET"
LONG, SHORT = MARK * 100, b"short"
BUSY, PERIOD = 8192, 0.5  # as in dataplane/worker/launder.h
SEARCH = Search([], {"a packet of the call": MARK})
FOLLOWING = {"silence": None, "ten short packets a second": 0.1, "short packets at full rate": 0}  # seconds between two


class Call(typing.NamedTuple):
    client: turn_client.Client
    peer: socket.socket


def begin_call(client, peer):
    lab.expect("Allocate", client.allocate().code, 0)
    lab.expect("CreatePermission", client.permit(lab.endpoint(peer)).code, 0)
    return Call(client, peer)


def send(call, payload, gap):
    end = time.monotonic() + 100
    while time.monotonic() < end:
        call.peer.sendto(payload, call.client.relayed[0])
        if gap:
            time.sleep(gap)


@contextlib.contextmanager
def sending(call, payload, gap):
    sender = multiprocessing.get_context("fork").Process(target=send, args=(call, payload, gap), daemon=True)
    if gap is not None:
        sender.start()
    try:
        yield
    finally:
        if gap is not None:
            sender.kill()
            sender.join()


def fill_the_rings(received):
    """Returns when the worker has found its queue busy, and has then used each buffer of its rings twice."""
    for _ in range(3):
        begin, before = time.monotonic(), received()
        lab.wait_for(lambda before=before: received() >= before + 4 * BUSY, 60, "the packets to arrive")
        if time.monotonic() - begin < 2 * PERIOD:
            return
    print("        this machine is too slow to keep the queue busy, so its ring may have had only clean buffers")


def check_padding(client):
    """The first short packets were relayed in buffers that long ones had left. Their Data indications end with padding."""
    data = lab.receive(client.sock, lab.patient(3))[0]
    assert data, "no short packet has arrived"
    while data:
        lab.expect("the end of a Data indication", data[-8:], SHORT + bytes(3))
        data = lab.receive(client.sock, 0.01)[0]


def check(pid, received, calls, gap):
    """Takes two calls. received() counts the packets that the dataplane has relayed."""
    def found():
        return SEARCH.in_memory(pid)[0]

    with sending(calls[0], LONG, 0):
        lab.wait_for(found, 30, "the search to find packets while they come")
        fill_the_rings(received)
    with sending(calls[1], SHORT, gap):
        lab.wait_for(lambda: not found(), 4, lambda: "no trace of the call:\n" + "\n".join(found()[:5]))
    if gap is not None:
        check_padding(calls[1].client)


def check_nothing_is_lost(pid, received, calls):
    """The worker wipes its receive ring while a second call goes on. That call is too slow to use the ring up."""
    with sending(calls[0], LONG, 0):
        fill_the_rings(received)
    client, peer = calls[1]
    lab.expect("Refresh", client.refresh().code, 0)  # its answer follows the first call's last packet
    end, number = time.monotonic() + 5 * PERIOD, 0
    while time.monotonic() < end:
        payloads = [f"{number + i:08}".encode() * 20 for i in range(8)]
        for payload in payloads:
            peer.sendto(payload, client.relayed[0])
        for payload in payloads:
            data = lab.receive(client.sock, lab.patient(3))[0] or b"nothing"
            lab.expect(f"packet {number}", data[-len(payload):], payload)
            number += 1
        time.sleep(0.002)
    lab.wait_for(lambda: not SEARCH.in_memory(pid)[0], 4, "no trace of the first call")
