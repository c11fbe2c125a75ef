# SPDX-License-Identifier: BSD-3-Clause
"""The table of test_exposure.py: its factors, and the outcome that the client promises in each cell."""

import dataclasses
import itertools
import typing

KINDS = "call", "text", "file", "letter", "name", "device", "room"
SETTINGS = "direct", "relay", "hidden"
ROLES = "sender", "receiver"  # the person who has the setting; the other one has the default

# The party that has failed: the exit code, and a pattern for the error. {own} and {far} are the relays' addresses.
OWN_RELAY = 3, r"(own|your) relay|relay {own}"
FAR_RELAY = 3, r"contact's relay|relay of the contact|relay {far}"
CONTACT = 4, r"the contact (is|does|has|may) |(?-i:receiver) (is|does) "


@dataclasses.dataclass
class Situation:
    sender: tuple = ("first",)  # the person's relays, by their names in exposure_lab.py
    receiver: tuple = ("second",)
    networks: tuple = "cone", "cone"  # of both people
    others: tuple = ()  # further relays of the mesh
    away: bool = False  # the receiver runs no program until the sender has ended
    asleep: bool = False  # the receiver is away until a push comes
    silent: bool = False  # a first call finds only `listen`, and the receiver's link stalls during a text
    lan: bool = False  # both are on the sender's network, and have turned the LAN on
    fails: typing.Callable = lambda cell: None  # returns the party that the sender has to name

    def relays(self):
        return *self.sender, *self.receiver, *self.others


SITUATIONS = {
    "one": Situation(receiver=("first",)),
    "two": Situation(silent=True),
    "nat": Situation(receiver=("nat",)),
    "family": Situation(("second",), ("ipv6",), networks=("cone", "v6")),
    "moved": Situation(receiver=("moved",)),
    "tokens": Situation(("tokens",), ("tokens2",)),
    "tcp-sender": Situation(networks=("tcp-only", "cone")),
    "tcp-receiver": Situation(networks=("cone", "tcp-only")),
    "away": Situation(away=True, fails=lambda cell: CONTACT if cell.kind == "call" else None),
    "dead-own": Situation(sender=("dead",), fails=lambda cell: OWN_RELAY if cell.setting_of("sender") != "direct" else None),
    "dead-far": Situation(receiver=("dead",), fails=lambda cell: FAR_RELAY),
    "dead-other": Situation(others=("dead",)),
    "draining-own": Situation(sender=("draining", "first")),
    "draining-far": Situation(receiver=("draining", "second")),
    "asleep": Situation(away=True, asleep=True),
    "lan": Situation(lan=True),
}
# The kinds that a run without arguments tries. They include each kind for which the situation has its own steps or outcome.
SAMPLED = {
    "one": "text file room",
    "two": "call text file",
    "nat": "call name device",
    "family": "call name device",
    "moved": "file letter name",
    "tokens": "letter name device",
    "tcp-sender": "text file room",
    "tcp-receiver": "call name device",
    "away": "call text file",
    "dead-own": "text file letter",
    "dead-far": "call text file",
    "dead-other": "text device room",
    "draining-own": "call name device",
    "draining-far": "text file room",
    "asleep": "call text device",
    "lan": "text file letter device",
}
FACTORS = KINDS, SETTINGS, ROLES, tuple(SITUATIONS)


class Cell(typing.NamedTuple):
    kind: str
    setting: str
    role: str
    situation: str

    def __str__(self):
        return ",".join(self)

    def setting_of(self, role):
        return self.setting if role == self.role else "direct"


ALL = [Cell(*values) for values in itertools.product(*FACTORS)]


def pairs_in(cells):
    return {pair for cell in cells for pair in itertools.combinations(cell, 2)}


def sample():
    """Returns the cells of SAMPLED. Any two values of two factors meet in one of them, except a kind and a situation."""
    turns = [("hidden", "sender"), ("relay", "receiver"), ("direct", "sender"),
             ("hidden", "receiver"), ("relay", "sender"), ("direct", "receiver")]
    cells = [Cell(kind, *turns[(row + column) % len(turns)], situation)
             for row, situation in enumerate(SITUATIONS) for column, kind in enumerate(KINDS)
             if kind in SAMPLED[situation].split()]
    missing = pairs_in(ALL) - pairs_in(cells) - set(itertools.product(KINDS, SITUATIONS))
    assert not missing, f"no cell has {missing}"
    return cells


def choose(patterns):
    """Returns the cells that have all values of one of the patterns. Without a pattern, returns sample()."""
    chosen = []
    for pattern in patterns:
        found = [cell for cell in ALL if set(pattern.split(",")) <= {*cell, "all"}]
        if not found:
            raise SystemExit(f"no cell matches {pattern}: give all, or at most one value of each of {FACTORS}")
        chosen += found
    return list(dict.fromkeys(chosen)) or sample()
