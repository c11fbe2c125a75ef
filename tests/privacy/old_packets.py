# SPDX-License-Identifier: BSD-3-Clause
"""A call's packets leave no byte in the dataplane, whatever traffic follows them.

A peer sends long, marked packets as fast as it can, and stops at once. They then lie in the NIC's rings, in the pool and in
the worker's cache. Short packets of another call follow: none, a few, or as many as possible.
"""
import contextlib
import multiprocessing
import time

import lab
from search import Search

MARK = b"\x7fOLD-PACKET"
LONG, SHORT = MARK * 100, bytes(20)
BUSY, PERIOD = 8192, 0.5  # as in dataplane/worker/launder.h
SEARCH = Search([], {"a packet of the call": MARK})
FOLLOWING = {"silence": None, "50 short packets a second": 0.02, "short packets at full rate": 0}  # seconds between two


def send(peer, relayed, payload, gap):
    end = time.monotonic() + 100
    while time.monotonic() < end:
        peer.sendto(payload, relayed)
        if gap:
            time.sleep(gap)


@contextlib.contextmanager
def sending(call, payload, gap):
    sender = multiprocessing.get_context("fork").Process(target=send, args=(*call, payload, gap), daemon=True)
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


def check(pid, received, calls, gap):
    """calls: two of (a peer's socket, the relayed address). received() counts the packets that the dataplane has taken."""
    def found():
        return SEARCH.in_memory(pid)[0]

    with sending(calls[0], LONG, 0):
        lab.wait_for(found, 30, "the search to find packets while they come")
        fill_the_rings(received)
    with sending(calls[1], SHORT, gap):
        lab.wait_for(lambda: not found(), 15, lambda: "no trace of the call:\n" + "\n".join(found()[:5]))
