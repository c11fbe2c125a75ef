#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""No time of a file or folder of the store falls into a client's session: not of birth, access, modification or change."""
# light
import os
import signal
import subprocess

from fixtures import letter_files, letters
from lab import check, expect, run_checks, wait_for

RELAY = letters.Relay().start()
STORE = RELAY.folder / "state-store"


def next_tick():
    """A time of the file system's clock that no file has had before this call."""
    def now():
        RELAY.folder.touch()
        return RELAY.folder.stat().st_mtime_ns
    before = now()
    wait_for(lambda: now() > before)
    return now()


def run_session():
    """Leaves and fetches letters and a file. Returns the time that this took, as a range."""
    RELAY.client().close()
    begin, client = next_tick(), letter_files.Client(RELAY.key(), RELAY.place)
    client.connect()
    chunk, key = letter_files.Chunk(client.epoch(), readers=2), letters.owner().at(client.epoch())
    client.until_whole(chunk, letter_files.BLOCK)
    expect("fetched and released", (client.fetch(chunk)[0], client.ask("DELETE", chunk.path(chunk.readers[0]))[0]), (200, 204))
    client.put((key.address, os.urandom(960)), (key.address, os.urandom(960)))
    expect("letters left", len(client.pull((key, client.pull((key, 0))[1][0][1]))[1]), 1)
    client.close()
    return range(begin, next_tick())


def telling(span):
    """The times within a span. A new hour may make spare files at any moment, so these do not count."""
    paths = [STORE, *(path for path in STORE.rglob("*") if path.parent.name != "spare")]
    lines = subprocess.check_output(["stat", "-c", "%.9W %.9X %.9Y %.9Z", *paths], text=True).splitlines()
    return [f"{kind} of {path.relative_to(STORE)}" for path, line in zip(paths, lines)
            for kind, time in zip(("birth", "access", "modification", "change"), line.split())
            if int("".join(filter(str.isdigit, time))) in span]


@check("while the relay runs")
def _():
    span = run_session()
    wait_for(lambda: not telling(span), 15, lambda: telling(span))


@check("after it has stopped")
def _():
    span = run_session()
    RELAY.kill("services", signal.SIGTERM)
    expect("times", telling(span), [])


with RELAY:
    run_checks()
