#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""A port's kernel interface outlasts the dataplane. A `pci` port has the same TAP as the `tap` ports here."""
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
import lab
from lab import check, expect, wait_for
from restart_lab import Call, configure, run, silence, start

lab.enter(port="tap", workers=2, front_lines="enabled = yes\nmetrics = no")
DATAPLANE = '"$LAB_BIN/relay-dataplane" -c "$LAB_CONFIG"'


def interface():
    """Returns the TAP's index, carrier, MAC and addresses, or "" if it is gone."""
    return lab.shell("lab_ip relay 'address show relay0'").stdout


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


@check("a stop removes the TAP, and so does a start that fails")
def _():
    run("lab_stop dataplane INT")
    wait_for(lambda: not interface(), 3, interface)
    start()
    configure("kernel=relay1", "kernel=r1")
    run(f"lab_stop dataplane; lab_taps_kept && ! lab_in relay {DATAPLANE}")
    wait_for(lambda: not interface(), 3, interface)


lab.run_checks()
