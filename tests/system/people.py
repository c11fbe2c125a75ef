# SPDX-License-Identifier: BSD-3-Clause
"""relaycall as people run it, on hosts of pairs.py: with names for each other, plain text, and terminals."""
import os
import pathlib

import lab
import pairs
from clients.run import COUNT, HOSTS, RUNS, Run, close_all, command  # noqa: F401

QUIET = "--in", "tone", "--out", "none"
CARDS = {}


def place(name):
    return pathlib.Path(lab.LAB_DIR, name)


def folder(name):
    place(name).mkdir()
    return place(name)


def file(name, size):
    place(name).write_bytes(os.urandom(size))
    return place(name)


def meet(*id_options, **hosts):
    """Gives each an identity at the first relay, and the others' cards. hosts: where each one lives."""
    HOSTS.update(hosts)
    for who in hosts:
        CARDS[who] = Run(who, "id", "--relay", pairs.relay().address4, *id_options).ends(0).split("blindrelay:")[1].split()[0]
    for who in hosts:
        for other in set(hosts) - {who}:
            Run(who, "contacts", "add", other, "blindrelay:" + CARDS[other]).ends(0)
    if close_all not in lab.AFTER_CHECK:
        lab.AFTER_CHECK.append(close_all)


def waits(who, verb, *arguments, relays=1, **how):
    """Returns a `listen` or an `answer` once it can be reached."""
    return Run(who, verb, *arguments, **how).says("registered at", relays)
