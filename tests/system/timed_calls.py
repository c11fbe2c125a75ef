# SPDX-License-Identifier: BSD-3-Clause
"""Draws what a TURN client does in 70 minutes, and does it step by step. The caller moves the clock."""
import collections
import itertools
import os
import random
import select
import time

import front_lab
import lab
from turn_client import ALLOCATE, LIFETIME, REQUESTED_TRANSPORT, Client, Silence, build, rest_credentials, transport, u32

# All steps lie on a grid of 7 s. No lifetime is a multiple of that, so no step meets the very second of an expiry.
GRID, END = 7, 4200
PATIENCE = 30  # seconds of the machine, for a packet that has to come
CLOSED = "closed"
Step = collections.namedtuple("Step", "second action arguments")
Plan = collections.namedtuple("Plan", "seed by_tcp takes_438 credential_lifetime steps")
SOURCE_PORTS = itertools.cycle(range(10000, 30000))  # an allocation outlives its socket


def draw(seed, timers):
    """timers: the server's lifetimes of a permission, a channel and a nonce, in seconds."""
    rng, steps = random.Random(seed), []

    def add(second, action, *arguments):
        steps.append(Step(second, action, arguments))

    def near(*lifetimes):
        """Returns the last wait within one of the lifetimes, or now and then the first one beyond it."""
        return (rng.choice(lifetimes) // GRID + (rng.random() < 0.3)) * GRID

    def between(low, high):
        return rng.randint(low // GRID, high // GRID) * GRID

    def renew(begin, end, lifetime, *step):
        """A client renews by its own period, whatever the server's lifetime is: werift, for example, after 500 s."""
        period = rng.choice([238, 287, 497, 539, lifetime // GRID * GRID, None])
        while begin < end:
            add(begin, *step)
            add(begin + near(lifetime, lifetime, *timers), "talk")
            begin += period if period and rng.random() < 0.9 else near(lifetime, lifetime // 2)

    def use_peer(peer, begin, end):
        for number in itertools.count(0x4000 + 0x100 * peer):
            pause = min(end, begin + between(300, END))
            binds, permits = rng.choice([(0, END), (END, 0), (END, END), (1, END), (END, 1), (0, 0)])
            renew(begin, min(pause, begin + binds), timers[1], "bind", peer, number)
            # The port of a CreatePermission means nothing to RFC 8656, so some clients leave it 0.
            renew(begin + between(0, 250), min(pause, begin + permits), timers[0], "permit", peer, rng.random() < 0.75)
            begin = pause + (timers[1] // GRID + 1) * GRID  # the peer is free for another number
            if begin >= end:
                return

    now = between(0, 60)
    while now < END:
        if not steps or rng.random() < 0.5:
            add(now, "connect")
            now += rng.choice([0, 0, 0, near(10, 60)])
        add(now, "challenge")
        now += rng.choice([0, 0, 0, 0, near(60), near(timers[2] or 60), between(0, 140)])
        asked = rng.choice([None, None, 60, 777, 1800, 3600, 86400])
        add(now, "allocate", asked)
        end = now + rng.choice([END, END, between(60, END // 2)])
        lifetime = min(max(asked or 0, 600), 3600)
        add(now + near(lifetime), "talk")
        renew(now + rng.choice([238, 497, near(lifetime)]), end, lifetime, "refresh", asked if rng.random() < 0.8 else None)
        for peer in range(3):
            use_peer(peer, now + rng.choice([0, 0, between(0, 900)]), end)
        for _ in range(15):
            add(between(now, end), "talk")
        if rng.random() < 0.5:
            add(end, "refresh", 0)
        now = end + GRID + rng.choice([0, near(60, lifetime), near(lifetime)])
    ordered = list(dict.fromkeys(step for step in steps if step.second <= END))
    ordered.sort(key=lambda step: (step.second, step.action == "talk"))
    # coturn ends an allocation only a second after it was given back.
    releases = {step.second for step in ordered if step[1:] == ("refresh", (0,))}
    ordered = [step for step in ordered if step.second not in releases or step[1:] == ("refresh", (0,))]
    return Plan(seed, rng.random() < 0.45, rng.random() < 0.75, rng.choice([45, 400, 1000, 86400, 86400, 86400]), ordered)


class PatientClient(Client):
    """Repeats no request, because a late copy would renew a timer after the clock has moved."""
    takes_438 = True

    def exchange(self, raw, seconds=PATIENCE, repeat=False):
        if not isinstance(self.sock, front_lab.Stream):
            return super().exchange(raw, seconds, repeat)
        self.send_raw(raw)
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline:
            has_ended = self.sock.ended.is_set()
            if response := self.wait(self.response_to(raw), 0.02):
                return response
            if has_ended:
                raise ConnectionResetError
        raise Silence(f"no response within {seconds} s")

    def learn(self, response):
        if response.code == 438 and not self.takes_438:
            raise StaleNonce
        super().learn(response)


class StaleNonce(Exception):
    """The client gives a request up at error 438, as some libraries do."""


def connect(by_tcp, *credentials):
    sock = front_lab.Stream(lab.RELAY4) if by_tcp else lab.udp("client", lab.CLIENT4, next(SOURCE_PORTS))
    return PatientClient(sock, (lab.RELAY4, 3478), *credentials)


class Call:
    """One client with three peers, of which two share an address. Each action of a plan is a method."""

    def __init__(self, plan, secret, unix_time):
        self.plan, self.client, self.numbers = plan, None, {}
        self.credentials = rest_credentials(secret, f"seed{plan.seed}", plan.credential_lifetime, unix_time)
        self.peers = [lab.udp("peer", address) for address in (lab.PEER4, lab.PEER4, lab.PEER4B)]

    def close(self):
        for one in [self.client] * bool(self.client) + self.peers:
            one.close()

    def do(self, step, awaited=None):
        """Returns an error code, 0 or CLOSED; for a talk, the set of the ways that have carried a packet.
        awaited: the result of the other server. A talk waits for those ways."""
        try:
            if step.action == "talk":
                return self.talk(awaited or set())
            return getattr(self, step.action)(*step.arguments)
        except StaleNonce:
            return 438
        except ConnectionError:
            return set() if step.action == "talk" else CLOSED

    def connect(self):
        if self.client:
            self.client.close()
        self.client = connect(self.plan.by_tcp, *self.credentials)
        self.client.takes_438 = self.plan.takes_438
        return 0

    def challenge(self):
        """Gets a nonce. If the connection is closed, or has an allocation still, the client goes on with a new one."""
        try:
            response = self.client.exchange(build(ALLOCATE, attributes=[(REQUESTED_TRANSPORT, transport())]))
        except ConnectionError:
            response = None
        if response and response.code == 401:
            self.client.learn(response)
            return 0
        self.connect()
        self.client.learn(self.client.exchange(build(ALLOCATE, attributes=[(REQUESTED_TRANSPORT, transport())])))
        return response.code if response else CLOSED

    def allocate(self, lifetime):
        attributes = [(LIFETIME, u32(lifetime))] if lifetime else []
        code = self.client.allocate(*attributes).code
        if code == 437:  # RFC 8656 7.4: try from another port
            self.connect()
            code = self.client.allocate(*attributes).code
        return code

    def refresh(self, lifetime):
        if lifetime == 0:  # the call is over, whatever the answer is
            self.client.relayed = []
        return self.client.refresh(lifetime).code

    def permit(self, peer, with_port):
        address, port = lab.endpoint(self.peers[peer])
        return self.client.permit((address, port if with_port else 0)).code

    def bind(self, peer, number):
        self.numbers[peer] = number
        return self.client.bind(number, lab.endpoint(self.peers[peer])).code

    def talk(self, awaited):
        """Sends a packet on each way. A way is a peer with "Send", "ChannelData", "back" or "back by channel"."""
        client, mark, carried = self.client, os.urandom(8), set()
        if not client.relayed:
            return carried
        for index, peer in enumerate(self.peers):
            peer.sendto(mark + bytes([index]), client.relayed[0])
            client.send(lab.endpoint(peer), mark + b"Send")
            if index in self.numbers:
                client.send_channel(self.numbers[index], mark + b"ChannelData")
        # The first answer may overtake the packets, but the second one follows them.
        client.binding()
        client.binding()
        deadline = time.monotonic() + PATIENCE
        while True:
            while got := client.receive(0):
                if got[2][:8] == mark:
                    carried.add(("back", got[2][8]))
                    if got[:2] == ("channel", self.numbers.get(got[2][8])):
                        carried.add(("back by channel", got[2][8]))
            while ready := select.select(self.peers, [], [], 0)[0]:
                data = ready[0].recv(100)
                if data[:8] == mark:
                    carried.add((data[8:].decode(), self.peers.index(ready[0])))
            if awaited <= carried or time.monotonic() > deadline:
                return carried
            select.select([client.sock, *self.peers], [], [], 1)
