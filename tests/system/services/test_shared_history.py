#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Clients write through all machines of a site while machines and OSDs are killed, paused and cut off, and one clock is a year
ahead. Then the whole history is checked.

    clients 10.0.7.254 ==+== relay0 to relay3, 10.0.7.1 to .4; the clock of relay3 is wrong
          and the monitor +== osd0 to osd2, 10.0.7.11 to .13

LONG=1: three OSDs with BlueStore, and 60 faults. Else one OSD in memory, which is not killed, and 5 faults. SEED=n.
"""
# light
# limit: 400
import contextlib
import itertools
import os
import random
import signal
import subprocess
import time

from fixtures import shared_store, waking
from fixtures.ceph_lab import Ceph
from fixtures.history import Traffic
from fixtures.shared_store import Machine

LONG = bool(os.environ.get("LONG"))
DICE = random.Random(int(os.environ.get("SEED", "1")))
EPOCH_S, HUB = 60, "10.0.7.254"
LINES = (f"[registration]\nepoch = {EPOCH_S}\n[letters]\ndays = 1\ncount = 4096\n[store]\nreserve = 0\n[tokens]\nissue = yes\n"
         "[names]\npuzzle = 0\nasks = 1000000\n")


def ip(*lines, space=None):
    subprocess.run(["ip", *(["-n", space] if space else []), "-batch", "-"], input="\n".join(lines) + "\n", text=True, check=True)


def host(name, address):
    """Makes a namespace on the bridge. Returns its address, and the command that enters it."""
    ip(f"netns add {name}", f"link add {name} type veth peer eth0 netns {name}", f"link set {name} master hub up")
    ip("link set lo up", "link set eth0 up", f"address add {address}/24 dev eth0", space=name)
    return address, ["nsenter", f"--net=/run/netns/{name}"]


# ---- faults: each is a context ----

@contextlib.contextmanager
def paused(process):
    process.send_signal(signal.SIGSTOP)
    try:
        yield
    finally:
        process.send_signal(signal.SIGCONT)


@contextlib.contextmanager
def killed(kill, start):
    kill()
    yield
    start()


@contextlib.contextmanager
def cut(name):
    """Leaves a relay its clients and the monitor, and an OSD nothing."""
    routes = [f"blackhole 10.0.7.{11 + number}/32" for number in range(3)]
    is_relay = name.startswith("relay")
    ip(*(f"route add {route}" for route in routes), space=name) if is_relay else ip(f"link set {name} nomaster")
    yield
    ip(*(f"route delete {route}" for route in routes), space=name) if is_relay else ip(f"link set {name} master hub")


def faults(ceph, machines):
    def of_relay(number, machine):
        yield f"relay{number}: relay-services is killed", lambda: killed(machine.kill, lambda: machine.start("services"))
        yield f"relay{number} is paused", lambda: paused(machine.processes["services"])
        yield f"relay{number} is cut off", lambda: cut(f"relay{number}")
        yield f"relay{number}: relay-controlplane is killed", lambda: killed(
            lambda: machine.kill("controlplane"), lambda: machine.start("controlplane"))

    def of_osd(number, name):
        yield f"{name} is paused", lambda: paused(ceph.processes[name])
        yield f"{name} is cut off", lambda: cut(f"osd{number}")
        yield f"{name} is killed", lambda: killed(lambda: ceph.kill(name), lambda: ceph.launch(name))
    relays = [[*of_relay(number, machine)] for number, machine in enumerate(machines[:3])]
    osds = [[*of_osd(number, f"osd.{number}")] for number in range(ceph.osds)]
    if not LONG:
        return [[relays[0][0], relays[1][1]], [osds[0][0]], [relays[2][2], relays[0][3]]]
    return [[DICE.choice([*itertools.chain(*kind)]) for kind in (relays, osds)] for _ in range(30)]


def main(stack):
    waking.isolate()
    subprocess.run("mkdir -p /run/netns && mount -t tmpfs tmpfs /run/netns", shell=True, check=True)
    ip("link add hub address 02:00:00:00:07:fe type bridge", "link set hub up", f"address add {HUB}/24 dev hub")
    osds = [host(f"osd{number}", f"10.0.7.{11 + number}") for number in range(3 if LONG else 1)]
    ceph = stack.enter_context(Ceph(len(osds), LONG, [(HUB, []), *osds]).start("site"))
    machines = []
    for number in range(4):
        machine = stack.enter_context(Machine(LINES, f"{ceph.client_conf()} site", machines[0] if machines else None))
        address, machine.enter = host(f"relay{number}", f"10.0.7.{1 + number}")
        machine.place = address, 8443
        machine.write_config(LINES)
        if machines:
            machine.join(machines[0])
        machine.start("controlplane").start("services", **(shared_store.clock("+365d") if number == 3 else {}))
        machines.append(machine.says("takes letters") if number == 0 else machine)
    machines[3].says("clock differs by more than")
    traffic = Traffic(machines, EPOCH_S)
    stack.callback(traffic.ends.set)
    for thread in traffic.threads:
        thread.start()
    for some in faults(ceph, machines):
        traffic.tokens = machines[0].issue(64)
        traffic.cookies = traffic.cookies if not LONG else shared_store.cookies(machines[0].client(), len(machines))
        traffic.progress(2)
        seconds = DICE.uniform(1, 10) if LONG else 3
        print(f"for {seconds:.1f} s: {', '.join(title for title, _ in some)}", flush=True)
        with contextlib.ExitStack() as under_way:
            for _, fault in some:
                under_way.enter_context(fault())
            time.sleep(seconds)  # the length is the fault
    traffic.progress(2)
    traffic.ends.set()
    for thread in traffic.threads:
        thread.join()
    traffic.check()
    assert traffic.refusals_s, "no fault has reached a client"
    shared_store.expect_unreadable(shared_store.dump(ceph, "site"), [
        *(queue[0].address[16:] for queue in traffic.queues.values()), *traffic.items, *[*traffic.answered][:1000],
        *(chunk.id for chunk in traffic.files), *(start[4:] for start in traffic.credits)])


with contextlib.ExitStack() as STACK:
    main(STACK)
