#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# needs: build/tests/driver.so
# light
"""The interface keeps an XDP program while the dataplane restarts, because i40e resets its link when the program goes.
Otherwise the relay leaves the interface as it found it. nic_machine.py has the topology.

test_silent_port.py has a port that is opened again.
"""
import contextlib
import json
import os
import pathlib
import re
import signal
import subprocess

import lab
from fixtures import nic_machine
from fixtures.nic_machine import CONFIG, Machine, shell
from fixtures.xdp_monitor import always_a_program
from lab import check, expect


def program():
    link, = json.loads(subprocess.check_output(["ip", "-j", "link", "show", "eth0"]))
    return link.get("xdp", {}).get("prog", {}).get("id")


def maps_of_calls(machine):
    """Returns the numbers of the dataplane's maps with relayed ports, blocked sources and the budgets of prefixes."""
    texts = (path.read_text() for path in pathlib.Path(f"/proc/{machine.dataplane.pid}/fdinfo").iterdir() if path.exists())
    programs = {int(found) for text in texts for found in re.findall(r"prog_id:\s*(\d+)", text)}
    ids = {id_ for row in bpftool("prog") if row["id"] in programs and row["type"] == "xdp" for id_ in row["map_ids"]}
    return {row["id"] for row in bpftool("map") if row["id"] in ids and re.search("ports|rules|budgets|guard", row["name"])}


def bpftool(kind):
    return json.loads(subprocess.run(["bpftool", "-j", kind, "show"], capture_output=True, check=False).stdout)


def await_deposit(machine):
    """Waits until the control plane holds the dataplane's ledger."""
    folder = pathlib.Path(f"/proc/{machine.controlplane.pid}/fd")
    lab.wait_for(lambda: any("memfd:ledger" in os.path.realpath(fd) for fd in folder.iterdir()), 15, "the deposit")


def stop(machine, how):
    await_deposit(machine)
    machine.stop(how)


def set_port(line):
    CONFIG.write_text(re.sub(r"(?m)^port = .*", f"port = {line}", CONFIG.read_text(), count=1))


@contextlib.contextmanager
def serving(driver):
    with Machine(driver) as machine:
        machine.set_up()
        CONFIG.write_text(re.sub(r"(?m)^(workers|cores|memory) = .*\n", "", CONFIG.read_text()).replace(
            "[dataplane]\n", "[dataplane]\nworkers = 2\nmappings = 4096\nmemory = 512\n"))
        set_port("af_xdp:eth0,queues=1")
        machine.defaults = machine.nic_settings()
        machine.serve()
        yield machine


@check("restarts and a crash replace the program in place, and the old maps are freed; a stop removes it")
def _():
    with serving("i40e") as machine:
        with always_a_program("eth0"):
            for how in signal.SIGTERM, signal.SIGKILL:
                machine.relays()
                settings, maps = machine.nic_settings(), maps_of_calls(machine)
                expect("maps about calls", len(maps), 5)
                stop(machine, how)
                expect(f"the NIC after {how.name}", machine.nic_settings(), settings)
                lab.wait_for(lambda maps=maps: not maps & {row.get("id") for row in bpftool("map")}, 15, "the maps to be freed")
                old = program()
                machine.start_dataplane()
                assert program() != old, "the old program is still there"
            await_deposit(machine)
            shell("ip link set eth0 mtu 3000")
            expect("the exit status for larger buffers", machine.dataplane.wait(60), 75)
            machine.start_dataplane()
            machine.relays()
            shell("ip link set eth0 mtu 1500")
        stop(machine, signal.SIGINT)
        expect("the NIC after a stop", machine.nic_settings(), machine.defaults)


@check("virtio_net gets other channels in a restart, and is clean after a restart with another kind of port")
def _():
    with serving("virtio_net") as machine:
        stop(machine, signal.SIGTERM)
        set_port("af_xdp:eth0,queues=2")
        machine.start_dataplane()
        expect("queues", machine.ask("ports")[0]["queues"], 2)
        stop(machine, signal.SIGTERM)
        set_port("af_packet:eth0")
        machine.start_dataplane()
        expect("the NIC under af_packet", machine.nic_settings(), machine.defaults)
        machine.relays()


@check("a start that fails removes the program of the restart")
def _():
    with serving("i40e") as machine:
        stop(machine, signal.SIGTERM)
        assert program(), "the program has gone"
        set_port("af_xdp:nothere")
        expect("the exit status", machine.spawn("dataplane", env=os.environ | {"LD_PRELOAD": nic_machine.DRIVER}).wait(60), 1)
        expect("the NIC", machine.nic_settings(), machine.defaults)


nic_machine.enter()
lab.run_checks()
