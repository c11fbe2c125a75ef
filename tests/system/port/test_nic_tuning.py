#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# needs: build/tests/driver.so
# light
"""The dataplane sets an af_xdp NIC up, keeps it so, and gives it back. The NIC is Google's, with a jumbo MTU.

nic_machine.py has the machine. The NIC's interrupts are files that cover /proc/irq and /sys/kernel/irq.
"""
import os
import pathlib
import re
import signal

import lab
from fixtures import nic_machine
from fixtures.nic_machine import ADDRESS, CONFIG, DEVICE, Machine, shell
from lab import check, expect

MTU = 8896
# The queue of each of gve's interrupts, while it has two channels: for sending, for XDP, for receiving, and unused.
QUEUES = [0, 1, 0, 1, 0, 1, None, None]
ANYWHERE = "ff,ffffffff,ffffffff"
SIBLING = 70


def affinity(number):
    return pathlib.Path(f"/proc/irq/{number}/smp_affinity")


def affinities():
    return [affinity(number).read_text() for number in range(len(QUEUES))]


def placed(cpus):
    masks = [f"{1 << cpu % 32:x}" + ",00000000" * (cpu // 32) for cpu in cpus]
    return [ANYWHERE if queue is None else masks[queue] for queue in QUEUES]


def give_siblings(cpu, *others):
    pathlib.Path(f"/run/siblings{cpu}").write_text(",".join(map(str, sorted({cpu, *others}))), encoding="utf-8")
    shell(f"mount --bind /run/siblings{cpu} /sys/devices/system/cpu/cpu{cpu}/topology/thread_siblings_list")


def lay_interrupts():
    shell("mount -t tmpfs none /proc/irq; mount -t tmpfs none /sys/kernel/irq")
    for number in range(len(QUEUES)):
        shell(f"""mkdir -p /proc/irq/{number} /sys/kernel/irq/{number} {DEVICE}/msi_irqs; : >{DEVICE}/msi_irqs/{number}
                  echo gve-ntfy-blk{number}@pci:{ADDRESS} >/sys/kernel/irq/{number}/actions""")
        affinity(number).write_text(ANYWHERE)
    for cpu in os.sched_getaffinity(0):
        give_siblings(cpu)


def state():
    return MACHINE.nic_settings(), affinities()


def mtu():
    return MACHINE.nic_settings()[0]


def cores():
    return [worker["core"] for worker in MACHINE.ask("workers")]


nic_machine.enter()
if not (os.path.isdir("/proc/irq") and os.path.isdir("/sys/kernel/irq")):
    lab.skip("this kernel shows no interrupts")
MACHINE = Machine("gve")
MACHINE.mtu = MTU


@check("setup leaves the MTU to containers that use it")
def _():
    shell(f"ip link add pod up mtu {MTU} type veth")
    MACHINE.set_up("eth0")
    shell("ip link delete pod")
    assert re.search(r"containers or tunnels.*\nport = af_packet:eth0", CONFIG.read_text()), CONFIG.read_text()


@check("without them, it writes af_xdp, and each queue's interrupts go to its worker's CPU")
def _():
    MACHINE.set_up()
    assert f"the MTU of eth0 from {MTU} to 1500.\nport = af_xdp:eth0" in CONFIG.read_text(), CONFIG.read_text()
    text = re.sub(r"(?m)^workers = .*", "workers = 2", CONFIG.read_text())
    CONFIG.write_text(re.sub(r"(?m)^memory = .*", "memory = 512", re.sub(r"(?m)^cores = .*", "", text)))
    MACHINE.serve()
    MACHINE.relays()
    expect("the MTU", mtu(), 1500)
    expect("affinities", affinities(), placed(cores()))


@check("the MTU that DHCP raises and the interrupt that irqbalance moves come back")
def _():
    shell(f"ip link set eth0 mtu {MTU}")
    affinity(4).write_text("8")
    lab.wait_for(lambda: "irqbalance" in MACHINE.log() and mtu() == 1500, 15, MACHINE.log)
    expect("affinities", affinities(), placed(cores()))
    MACHINE.relays()


@check("a restart under calls leaves the NIC as it is; a free SMT sibling gets the interrupts; a stop restores all")
def _():
    first, second = cores()
    (_, _, channels), masks = state()
    MACHINE.stop(signal.SIGTERM)
    expect("between the two dataplanes", (mtu(), MACHINE.nic_settings()[2], affinities()), (1500, channels, masks))
    give_siblings(first, second, SIBLING)
    MACHINE.start_dataplane()
    expect("affinities", affinities(), placed([SIBLING, SIBLING if second == first else second]))
    MACHINE.stop()
    expect("after the stop", state(), OWN)


@check("in a container, /proc/irq is read-only: the port serves, and the log says so")
def _():
    shell("mount -o remount,ro /proc/irq")
    MACHINE.start_dataplane()
    MACHINE.relays()
    MACHINE.stop()
    expect("lines about interrupts", MACHINE.log().count("cannot move"), 1)


with MACHINE:
    lay_interrupts()
    OWN = state()
    lab.run_checks()
