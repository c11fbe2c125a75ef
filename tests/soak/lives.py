# SPDX-License-Identifier: BSD-3-Clause
"""What clients do in the soak: each function is one life, drawn from the dice it is given. Half of the lives end
without a word to the relay. The relay may be gone at any moment, so silence and refusals are part of life; `tally` counts what
went well."""
import collections
import os
import threading

import lab
import native
import turn_client as turn

ANSWER_SECONDS = 2
CHANNEL = 0x4000
NOBODY = tuple(f"11.0.1.{n}" for n in range(100, 140))  # on the peers' segment: the relay asks for them in vain


class Tally:
    """How often each thing went well, from all threads."""

    def __init__(self):
        self.lock, self.counts = threading.Lock(), collections.Counter()

    def add(self, what, count=1):
        with self.lock:
            self.counts[what] += count


class TurnClient(turn.Client):
    """One that does not wait long."""

    def exchange(self, raw, seconds=ANSWER_SECONDS, repeat=True):
        return super().exchange(raw, seconds, repeat)


class NativeClient(native.Client):
    """The same for the native protocol."""

    def exchange(self, make, seconds=ANSWER_SECONDS, number=None):
        return super().exchange(make, seconds, number)


def place(dice, where):
    """(an address in that namespace, the relay's address of its family)"""
    six = dice.random() < 0.3
    behind = {"client": ("11.0.2.", "2a00:b10c:3::"), "peer": ("11.0.3.", "2a00:b10c:4::")}[where][six]
    return behind + str(dice.randrange(1, 250)), os.environ["RELAY6" if six else "RELAY4"]


# ---- TURN ----

def turn_life(dice, tally):
    address, relay = place(dice, "client")
    port = 0
    for _ in range(dice.choice((1, 1, 1, 2))):  # a second time from the same port, as after a crash
        client = TurnClient(lab.udp("client", address, port), (relay, 3478), os.environ["LAB_USER"],
                            os.environ["LAB_PASSWORD"])
        port = lab.endpoint(client.sock)[1]
        peers = []
        try:
            turn_session(dice, tally, client, peers)
        except (turn.Silence, OSError):
            tally.add("silence")
        finally:
            for sock in [client.sock, *peers]:
                sock.close()


def turn_session(dice, tally, client, peers):
    if client.allocate(*wishes(dice)).kind != turn.SUCCESS:
        return
    tally.add("allocations")
    relayed = client.relayed[0]
    peers += [lab.udp("peer", place(dice, "peer")[0]) for _ in range(dice.randrange(1, 4))]
    peers = [peer for peer in peers if (":" in lab.endpoint(peer)[0]) == (":" in relayed[0])]
    for _ in range(dice.randrange(2, 16)):
        turn_step(dice, tally, client, peers)
    if dice.random() < 0.5:
        client.refresh(0)
        tally.add("goodbyes")


def wishes(dice):
    """Attributes of an Allocate request."""
    what = dice.random()
    if what < 0.15:
        return [(turn.EVEN_PORT, dice.choice((b"\0", b"\x80")))]  # the second one also reserves the next port
    if what < 0.25:
        return [(turn.ADDITIONAL_ADDRESS_FAMILY, turn.u8x4(turn.IPV6))]
    if what < 0.35:
        return [(turn.REQUESTED_ADDRESS_FAMILY, turn.u8x4(turn.IPV6))]
    return []


def turn_step(dice, tally, client, peers):
    step = dice.randrange(8)
    if step == 0:
        client.refresh(dice.choice((None, 600, 3600)))
    elif step == 1:
        client.permit(*[(dice.choice(NOBODY), 9) for _ in range(dice.randrange(1, 8))])
        for _ in range(4):
            client.send((dice.choice(NOBODY), 9), bytes(160))
    elif step == 2:
        raw = bytearray(client.message(turn.REFRESH, [(turn.LIFETIME, turn.u32(0))]))
        raw[dice.randrange(len(raw))] ^= 1 << dice.randrange(8)
        client.send_raw(bytes(raw))
    elif step == 3:
        client.binding()
    elif peers:
        number = dice.randrange(len(peers))
        turn_talk(dice, tally, client, peers[number], CHANNEL + number)


def turn_talk(dice, tally, client, peer, channel):
    """Both ways, by channel or by indication; nobody minds a loss."""
    by_channel = dice.random() < 0.7
    answer = client.bind(channel, lab.endpoint(peer)) if by_channel else client.permit(lab.endpoint(peer))
    if answer.kind != turn.SUCCESS:
        return
    payload = bytes(dice.choice((0, 1, 160, 1200, 3000)))
    for _ in range(dice.randrange(1, 20)):
        if by_channel:
            client.send_channel(channel, payload)
        else:
            client.send(lab.endpoint(peer), payload)
        peer.sendto(payload, client.relayed[0])
    if lab.receive(peer, 0.2)[1]:
        tally.add("at peers")
    if client.receive(0.2):
        tally.add("at clients")


# ---- the native protocol ----

def native_life(dice, tally):
    """Two devices meet; sometimes one of them moves."""
    people = []
    try:
        for where in dice.choice((("client", "peer"), ("peer", "client"), ("client", "client"))):
            address, relay = place(dice, where)
            people.append(NativeClient(lab.udp(where, address), (relay, 3478)))
            if people[-1].register().kind != native.REGISTERED:
                return
            tally.add("leases")
        native_session(dice, tally, *people)
        if dice.random() < 0.5:
            for one in people:
                for handle in one.handles:
                    one.send_raw(handle.close())
                one.withdraw()
    except (native.Silence, OSError, ValueError):  # ValueError: a refusal where a handle was hoped for
        tally.add("silence")
    finally:
        for one in people:
            one.close()


def native_session(dice, tally, one, other):
    one.send_to(other.address, b"by address")
    if other.receive(lambda m: m.get("payload") == b"by address", 0.5):
        tally.add("by address")
    if dice.random() < 0.2:
        one.begin_open(other.address)  # an invitation that is never answered
    ours, theirs, _ = native.call(one, other)
    tally.add("pairs")
    for _ in range(dice.randrange(1, 30)):
        one.send(ours, bytes(160))
        other.send(theirs, bytes(160))
    if dice.random() < 0.3:
        six = ":" in one.server[0]
        moved = lab.udp("client", place(dice, "client")[0] if six else f"11.0.2.{dice.randrange(1, 250)}")
        if (":" in lab.endpoint(moved)[0]) == (":" in one.server[0]):
            one.sock, moved = moved, one.sock
            one.sock.setblocking(False)
        moved.close()
        one.send(ours, b"from elsewhere")
        one.receive(lambda m: m.kind == native.ALIVE, 0.5)
    one.keepalive(ours)
    if other.receive(lambda m: m.get("payload") is not None, 0.5):
        tally.add("by handle")
