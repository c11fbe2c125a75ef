#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""Calls survive the dataplane on the socket port, where the control plane holds a copy of each socket."""
import os
import resource

import lab
from fixtures.restart_lab import Call, await_status, configure, new_keeper, restart, run, silence, start
from lab import check, expect, wait_for

lab.enter(port="socket", workers=2, front_lines="enabled = yes\nthreads = 2\nmetrics = no")


def queued(port=0):
    """Returns the queued bytes of each UDP socket at the relay's address, or of those with this port."""
    rows = lab.run_in("relay", "ss", "-Hlun", "src", f"{lab.RELAY4}:{port or '*'}").stdout.splitlines()
    return [int(row.split()[1]) for row in rows]


@check("the kernel is silent and media goes on, also under a new control plane and with fewer workers")
def _():
    calls = [Call(transport, channel) for transport in ("udp", "tcp", "tls") for channel in (True, False) * 2]
    for how, workers in ("KILL", 2), ("TERM", 1):
        configure("workers = 2", f"workers = {workers}")
        with silence(*calls):
            restart(how)
            for call in calls:
                call.goes_on()
        await_status("restored 12 allocations, 12 permissions and 6 channels; skipped 0")
        new_keeper()


@check("a socket queues nothing in the gap, and ends with its call")
def _():
    call = Call()
    port = call.client.relayed[0][1]
    run("lab_stop dataplane KILL")
    await_status("calls wait")
    call.peer.sendto(b"in the gap", call.client.relayed[0])
    expect("queued bytes", queued(port), [0])
    start()
    expect("Refresh", call.client.refresh(0).code, 0)
    wait_for(lambda: not queued(port), 5, "the port to be free")


@check("a block holds from the first packet on, before the control plane has set it again")
def _():
    call, blocked = Call(), Call(address=lab.CLIENT4B)
    run(f"lab_ctl guard block {lab.CLIENT4B}/32 && lab_stop dataplane")
    # In another run folder, the dataplane finds the ledger's socket, but the control plane does not find the dataplane.
    os.mkdir(f"{lab.LAB_DIR}/apart")
    os.symlink(f"{lab.LAB_DIR}/run/ledger.sock", f"{lab.LAB_DIR}/apart/ledger.sock")
    configure(f"{lab.LAB_DIR}/run", f"{lab.LAB_DIR}/apart")
    run('lab_spawn dataplane relay "$LAB_BIN/relay-dataplane" -c "$LAB_CONFIG"')
    call.goes_on()
    configure(f"{lab.LAB_DIR}/apart", f"{lab.LAB_DIR}/run")
    assert not blocked.works(), "the block is gone"
    for ended in call, blocked:  # no control plane would answer a Refresh
        ended.client.close()


@check("a stop frees all ports")
def _():
    run("lab_stop dataplane INT")
    wait_for(lambda: not queued(), 3, queued)


@check("a control plane with few open files serves on, and warns")
def _():
    resource.prlimit(lab.pid("controlplane"), resource.RLIMIT_NOFILE, (256, 256))
    start()
    Call().goes_on()
    await_status("cannot hold all sockets")


lab.run_checks()
