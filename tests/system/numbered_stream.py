# SPDX-License-Identifier: BSD-3-Clause
"""Numbered packets through one call, in both directions, while a test does something else."""
import threading
import time

import lab

BURST = 8  # packets that are under way at once: so few that no ring overflows, however slow the machine is


class Stream(threading.Thread):
    """Runs within a `with` block, which fails if a packet is lost. The client has the channel 0x4000 to the peer."""

    def __init__(self, client, peer):
        super().__init__(daemon=True)
        self.client, self.peer, self.ends = client, peer, threading.Event()
        self.packets, self.longest_wait, self.failure = 0, 0.0, None

    def burst(self):
        numbers = [b"%08d" % (self.packets + n) for n in range(BURST)]
        begin = time.monotonic()
        for number in numbers:
            self.client.send_channel(0x4000, number)
            self.peer.sendto(number, self.client.relayed[0])
        for name, receive in (("peer", lambda: lab.receive(self.peer, lab.patient(2))[0]),
                              ("client", lambda: (self.client.receive(lab.patient(2)) or [None])[-1])):
            lab.expect(f"the stream at the {name}", sorted(receive() or b"lost" for _ in numbers), numbers)
        self.longest_wait = max(self.longest_wait, time.monotonic() - begin)
        self.packets += 2 * BURST

    def run(self):
        try:
            while not self.ends.wait(0.002):
                self.burst()
        except Exception as error:  # __exit__ raises it
            self.failure = error

    def __enter__(self):
        self.burst()
        self.start()
        return self

    def __exit__(self, kind, *_):
        self.ends.set()
        self.join()
        if self.failure and not kind:
            raise self.failure
