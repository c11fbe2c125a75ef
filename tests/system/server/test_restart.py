#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# sanitizers
"""TURN calls survive a crash and a restart of the dataplane, and so does the state around them."""
import os
import pathlib
import re
import signal
import socket

import lab
from fixtures import front_lab
from fixtures.restart_lab import Call, ask, await_status, closed_ports, configure, ledgers, new_keeper, restart, run, start
from lab import check, expect, wait_for
from turn_client import REFRESH, parse, rest_credentials

SECRET = "a-secret-of-the-tenant"
lab.enter(workers=2, auth="static rest", front_lines="enabled = yes\nthreads = 2\nmetrics = no",
          turn_lines=f"tenant = acme secret={SECRET} quota=1\nquota = 0\nprefix-quota = 0")


def await_allocations(count):
    wait_for(lambda: lab.status()["allocations"] == count, 5, lab.status)


def hang_up(*calls):
    for call in calls:
        expect("Refresh", call.client.refresh(0).code, 0)
        call.client.close()


@check("media goes on by each transport, after a crash and after a restart with fewer workers")
def _():
    calls = [Call(transport, channel) for transport in ("udp", "tcp", "tls") for channel in (True, False) * 2]
    for how, workers in ("KILL", 2), ("TERM", 1):
        before = closed_ports()
        run(f"lab_stop dataplane {how}")
        for call in calls:
            call.send(b"in the gap")
            call.peer.sendto(b"in the gap", call.client.relayed[0])
        configure("workers = 2", f"workers = {workers}")
        start()
        for call in calls:
            call.goes_on()
        await_status("restored 12 allocations, 12 permissions and 6 channels; skipped 0")
        expect("datagrams that drew a port unreachable", closed_ports(), before)
    configure("workers = 1", "workers = 2")
    hang_up(*calls)
    await_allocations(0)


@check("the front repeats an unanswered request, accepts clients in the gap, and reports those that left")
def _():
    asks, leaves = Call("tls"), Call("tcp")
    os.kill(lab.pid("dataplane"), signal.SIGSTOP)
    asks.client.send_raw(asks.client.message(REFRESH))
    run("lab_stop dataplane KILL")
    log = pathlib.Path(lab.LAB_DIR, "front.log")
    wait_for(lambda: "memfd:front" not in pathlib.Path(f"/proc/{lab.pid('front')}/maps").read_text(), 10, log.read_text)
    leaves.client.sock.tcp.shutdown(socket.SHUT_RDWR)
    comes = front_lab.turn(tls=True)
    start()
    expect("the answer", asks.client.wait(lambda data, _: parse(data), lab.patient(10)).code, 0)
    expect("allocations", lab.status()["allocations"], 1)
    expect("Allocate", comes.allocate().code, 0)
    hang_up(asks)
    front_lab.release()
    await_allocations(0)


@check("quotas, ports, blocks, the drain and a tenant's sums are right, also under a new control plane")
def _():
    login = dict(zip(("user", "password"), rest_credentials(SECRET, "alice")))
    call, blocked = Call(**login), Call(address=lab.CLIENT4B)
    new_keeper()
    call.send(bytes(777))
    wait_for(lambda: ask("tenants")[0]["to_peer_bytes"] == 777, 10, "the sum")
    run(f"lab_ctl guard block {lab.CLIENT4B}/32 && lab_ctl drain --deadline 3000")
    free = lab.status()["relay_ports_free"]
    run("lab_stop dataplane KILL; lab_dataplane_start")
    wait_for(lambda: lab.status()["state"] == "draining" and lab.status()["relay_ports_free"] == free, 30, lab.status)
    wait_for(lambda: [row["to_peer_bytes"] for row in ask("tenants")] == [777], 10, lambda: ask("tenants"))
    run("lab_ctl undrain")
    call.goes_on()
    assert not blocked.works(), "the block is gone"
    expect("Allocate above the quota", lab.client(**login).allocate().code, 486)
    run(f"lab_ctl guard remove {lab.CLIENT4B}/32")
    hang_up(call, blocked)


@check("calls keep their ports if the file no longer has them, with or without a reload")
def _():
    calls = [Call(), Call("tls")]
    configure(lab.LAB_RELAY_PORTS, "20000-20099")
    for command in "true", "lab_ctl reload":
        run(command)
        restart()
        calls.append(Call())
        for call in calls:
            call.goes_on()
    hang_up(*calls)
    configure("20000-20099", lab.LAB_RELAY_PORTS)
    run("lab_ctl reload")


@check("the remaining workers share the calls of one that is gone")
def _():
    configure("workers = 2", "workers = 3\nallocations = 64")
    restart()
    calls = [Call("tcp") for _ in range(98)] + [Call()]  # the front takes the workers in turn
    configure("workers = 3", "workers = 2")
    restart()
    await_status("restored 99 allocations, 99 permissions and 99 channels; skipped 0")
    for call in calls:
        call.goes_on()
    hang_up(*calls)


@check("a damaged record is skipped, and its client's connection is closed")
def _():
    damaged, whole = Call("tcp"), Call(address=lab.CLIENT4B)
    run("lab_stop dataplane")
    with ledgers()[0].open("r+b") as ledger:
        ledger.seek(ledger.read().index(socket.inet_aton(lab.CLIENT4)))
        ledger.write(b"\x0c")
    start()
    whole.goes_on()
    await_status("restored 1 allocations, 1 permissions and 1 channels; skipped 1")
    assert damaged.client.sock.ended.wait(lab.patient(5)), "the client is not told"
    hang_up(whole)


@check("the third crash in a minute ends the calls")
def _():
    new_keeper()
    call = Call()
    for code in 0, 0, 437:
        restart("KILL")
        expect("Refresh", call.client.refresh().code, code)
    await_status("crashed three times")


@check("a restart ends a drain that is complete")
def _():
    run("lab_ctl drain --wait")
    restart()
    hang_up(Call())


@check("the control plane follows a change of the port type")
def _():
    configure("".join(re.findall(r"^port = \D.*\n", pathlib.Path(lab.LAB_CONFIG).read_text(), re.M)), "port = socket\n")
    call = Call()
    restart()
    call.goes_on()
    wait_for(lambda: "another program" not in lab.relayctl("status").stdout, 10, lab.status)


lab.run_checks()
