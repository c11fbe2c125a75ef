#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# topic: server
"""The ledger holds the addresses of live calls only, and is wiped when docs/protocol/privacy.md says so. LONG=1 also
waits 30 s."""
import os
import pathlib

import lab
from fixtures.restart_lab import Call, await_status, configure, ledgers, restart, run, start
from lab import check, expect, wait_for
from tests.privacy.search import Search

lab.enter(front_lines="enabled = yes\nmetrics = no")
SEARCH = Search([lab.CLIENT4, lab.PEER4])


def content(ledger):
    return os.pread(ledger, os.fstat(ledger).st_size, 0)


def open_ledger():
    """Opens the dataplane's ledger, which then shows a wipe also after both daemons have closed it."""
    ledger = os.open(ledgers("dataplane")[0], os.O_RDONLY)
    for address in lab.CLIENT4, lab.PEER4:
        assert Search([address]).in_text(content(ledger), "the ledger"), "the search does not find a live call"
    return ledger


def await_wipe(ledger, seconds=3):
    wait_for(lambda: not content(ledger).strip(b"\0"), seconds, "the ledger to be wiped")


@check("the old ledger is locked and unreadable in the gap, and wiped after it; the new one forgets an ended call")
def _():
    call, old = Call(), open_ledger()
    run("lab_stop dataplane KILL")
    await_status("calls wait")
    mapping = pathlib.Path(f"/proc/{lab.pid('controlplane')}/smaps").read_text().partition("memfd:ledger")
    assert " ---s " in mapping[0].splitlines()[-1], mapping[0][-100:]
    assert int(mapping[2].partition("Locked:")[2].split()[0]) > 0, mapping[2][:900]
    start()
    await_wipe(old)
    new = open_ledger()
    expect("Refresh", call.client.refresh(0).code, 0)
    expect("addresses", SEARCH.in_text(content(new), "the ledger"), [])


@check("a stop on purpose wipes it, and so does the end of both daemons in either order")
def _():
    for stop in "dataplane INT", "dataplane; lab_stop controlplane", "controlplane; lab_stop dataplane":
        Call()
        ledger = open_ledger()
        run(f"lab_stop {stop}")
        expect(f"bytes after lab_stop {stop}", len(content(ledger).strip(b"\0")), 0)
        run("lab_alive controlplane || lab_controlplane_start")
        start()


if os.environ.get("LONG"):
    @check("a restored TLS call outlives the wait for its front; 30 s without a dataplane end it and wipe the ledger")
    def _():
        run("lab_wait 20 relay-front lab_front_listens")
        call = Call("tls")
        restart()
        call.goes_on()
        lab.stays(lambda: call.works(3), 17, "the call")
        ledger = open_ledger()
        run("lab_stop dataplane KILL")
        await_wipe(ledger, 31)
        assert call.client.sock.ended.wait(3), "the connection stays"
        start()


@check("with keep-calls = no there is none")
def _():
    call, ledger = Call(), open_ledger()
    configure("[dataplane]", "[dataplane]\nkeep-calls = no")
    restart()
    await_wipe(ledger)
    await_status("the next restart of relay-dataplane ends all calls")
    expect("ledgers", ledgers() + ledgers("dataplane"), [])
    expect("Refresh", call.client.refresh().code, 437)


lab.run_checks()
