# SPDX-License-Identifier: BSD-3-Clause
"""The fixtures of the client's system tests.

    near, far = Lab("a=cone b=none", relays=2).relays

    @check("a letter waits for its reader")
    def _():
        alice, bob = Person("a", near), Person("b", far)
        bob.run("mail")
        alice.run("send", bob.card, "--later", "--text", "hello")
        expect("texts", bob.texts(), ["hello"])

A check makes the people that it changes, and its programs end with it. So it can run alone: CHECK="a letter" tests/run NAME.
"""
from pairs import Capture, Relay

from .mesh import Lab
from .person import Person
from .run import Application, Run

__all__ = "Application", "Capture", "Lab", "Person", "Relay", "Run"
