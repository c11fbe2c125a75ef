#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""A port's kernel interface outlasts the dataplane. A `pci` port has the same TAP as the `tap` ports here."""
import contextlib
import pathlib
import shutil
import subprocess

import lab
from fixtures.restart_lab import Call, configure, run, silence, start
from lab import check, expect, wait_for

lab.enter(port="tap", workers=2, front_lines="enabled = yes\nmetrics = no")
DATAPLANE = '"$LAB_BIN/relay-dataplane" -c "$LAB_CONFIG"'


def interface():
    """Returns the TAP's index, carrier, MAC and addresses, or "" if it is gone."""
    return lab.shell("lab_ip relay 'address show relay0'").stdout


@contextlib.contextmanager
def slow_keeper():
    """The control plane takes 0.3 s to accept a connection."""
    process = lab.pid("controlplane")
    tracer = subprocess.Popen(["strace", "-qq", "-o", "/dev/null", "-e", "trace=accept4", "-e",
                               "inject=accept4:delay_exit=300000", "-p", str(process)], stdin=subprocess.DEVNULL)
    try:
        wait_for(lambda: "TracerPid:\t0" not in pathlib.Path(f"/proc/{process}/status").read_text(), what="strace")
        yield
    finally:
        tracer.terminate()
        tracer.wait(10)


@check("the TAP stays as it is, and calls go on without any new configuration of the network")
def _():
    calls, before = [Call(transport, channel) for transport in ("udp", "tcp", "tls") for channel in (True, False)], interface()
    assert lab.RELAY4 in before, before
    for how, workers in ("KILL", 2), ("TERM", 1):
        configure("workers = 2", f"workers = {workers}")
        with silence(*calls):
            run(f"lab_stop dataplane {how}")
            expect("in the gap", interface(), before)
            run(f"lab_spawn dataplane relay {DATAPLANE}")
            for call in calls:
                call.goes_on()
        expect("after the gap", interface(), before)


@check("a call goes on although packets arrive while the new dataplane waits for the ledger")
def _():
    if not shutil.which("strace"):
        print("        not tried: strace is not installed")
        return
    call = Call()
    with slow_keeper(), silence(call):  # DPDK's TAP driver raises a signal for each of these packets
        run(f"lab_stop dataplane TERM; lab_spawn dataplane relay {DATAPLANE}")
        call.goes_on()


@check("a stop removes the TAP, and so does a start that fails")
def _():
    run("lab_stop dataplane INT")
    wait_for(lambda: not interface(), 3, interface)
    start()
    configure("kernel=relay1", "kernel=r1")
    run(f"lab_stop dataplane; lab_taps_kept && ! lab_in relay {DATAPLANE}")
    wait_for(lambda: not interface(), 3, interface)


lab.run_checks()
