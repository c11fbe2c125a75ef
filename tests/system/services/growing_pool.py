#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""A pool splits its objects under load, while its machines are killed: `make test-long T=ceph`.

    4 senders, 2 readers ==> any of three machines ==> one OSD, whose limit of keys is lowered to 1
"""
import concurrent.futures
import contextlib
import http.client
import random
import threading

import rados

from fixtures import ceph_lab, letters, shared_store, waking
from fixtures.push_provider import Device, Provider
from fixtures.shared_store import Machine, letter
from lab import check, expect, run_checks, wait_for

waking.isolate()
LINES = "[registration]\nepoch = 86400\n[letters]\ndays = 2\n[store]\nreserve = 0\n"
STACK, ENDS, MACHINES = contextlib.ExitStack(), threading.Event(), []
ANSWERED, DELIVERED = set(), set()


def anywhere(ask):
    def once():
        machine = random.choice(MACHINES)
        with contextlib.suppress(OSError, http.client.HTTPException, letters.Refused):
            with contextlib.closing(letters.Client(machine.key(), machine.place)) as client:
                return ask(client)
        return None
    return wait_for(once, 60, "an answer of any machine")


def send():
    some = [(random.choice(QUEUES)[0].address, letter()) for _ in range(8)]
    results = anywhere(lambda client: client.put(*some))
    ANSWERED.update(one for (_, one), result in zip(some, results) if result != letters.QUEUE_FULL)


def read(queues):
    """Deletes up to the last number of each queue, as clients do."""
    got = anywhere(lambda client: client.pull(*queues))[1]
    for place, number, one in got:
        assert number > queues[place][1], "a number did not grow"
        queues[place][1] = number
        DELIVERED.add(one)
    return got


def repeat(work, *arguments):
    while not ENDS.wait(0.3):
        work(*arguments)


def progress():
    before = len(DELIVERED)
    wait_for(lambda: len(DELIVERED) > before + 100, 60, "more letters")


def keys(name, after=""):
    try:
        return shared_store.read_keys(POOL, name, after)
    except rados.ObjectNotFound:
        return {}


def restart(machine):
    for name in "services", "controlplane":
        machine.kill(name)
    return machine.start()


def skip_days(days):
    for machine in MACHINES:
        machine.kill()
    for machine in MACHINES:
        machine.start("services", **shared_store.clock(f"+{days}d"))
    for machine in MACHINES:
        machine.says("takes letters")


@check("all objects split, while machines are killed, and no letter is lost")
def _():
    progress()
    wait_for(lambda: keys("site")["format"].endswith(b"2"), 60, "format 2")
    for number in range(31, 1024, 248):
        wait_for(lambda n=number: "split" in keys(f"letters.{n}", "s"), 120, "the split")
        restart(random.choice(MACHINES))
    progress()
    ENDS.set()
    for client in CLIENTS:
        client.result()
    while read(QUEUES):
        pass
    expect("lost letters", len(ANSWERED - DELIVERED), 0)
    children = sum(one.key.count(".") == 2 and one.key.startswith("letters") for one in POOL.list_objects())
    print(f"        {len(ANSWERED)} letters, {children} new objects")
    assert children > len(QUEUES) / 2


@check("letters expire in the new objects, and parents without letters are not needed")
def _():
    def empty():
        return not any(set(keys(one.key)) - {"split"} for one in POOL.list_objects() if one.key.startswith("letters."))
    expect("the push subscription from before the split", SLEEPER.put(last=SLEEPER.key.address), waking.OK)
    send()
    skip_days(5)
    wait_for(empty, 200, "the letters to go")
    client = MACHINES[0].client()
    queues = [(letters.owner().at(client.time // 86400), 0) for _ in range(64)]
    client.put(*[(queue.address, letter()) for queue, _ in queues])
    expect("new letters", len(MACHINES[1].client().pull(*queues)[1]), 64)


@check("push subscriptions take twice the objects from the fourth month on, and another machine finds them")
def _():
    skip_days(3 * 720)
    addresses = [letters.owner().at(1) for _ in range(40)]
    for ahead in 0, 1:
        SLEEPER.relay = MACHINES[0]
        expect("stored", SLEEPER.put(*addresses, months_ahead=ahead), waking.OK)
        SLEEPER.relay = MACHINES[1]
        expect("found", [SLEEPER.put(months_ahead=ahead, last=key.address) for key in addresses], [waking.OK] * 40)
    names = [found.key.split(".") for found in POOL.list_objects() if found.key.startswith("records.")]
    expect("wide months", list({int(month) for _, month, number in names if int(number) > 65535}), [TODAY // 720 + 4])


with STACK:
    VALUE = ceph_lab.new_pool()
    with open(VALUE.split()[0], "a", encoding="utf-8") as conf:
        conf.write("osd deep scrub large omap object key threshold = 1\n")
    POOL = STACK.enter_context(rados.Rados(conffile=str(ceph_lab.cluster().conf))).open_ioctx(VALUE.split()[1])
    STACK.enter_context(POOL).set_namespace(ceph_lab.NAMESPACE)
    PROVIDER = None
    for _ in range(3):
        added = STACK.enter_context(Machine(LINES, VALUE, *MACHINES[:1]))
        PROVIDER = PROVIDER or Provider(added.folder, waking.PUBLIC)
        added.write_config(LINES + PROVIDER.lines)
        MACHINES.append((added.join(MACHINES[0]) if MACHINES else added).start().says("takes letters"))
    SLEEPER = waking.Sleeper(MACHINES[0], Device(PROVIDER, "web")).register()
    TODAY = MACHINES[0].client().epoch()
    QUEUES = [[letters.owner().at(TODAY), 0] for _ in range(96)]  # the owners of the last third are away
    THREADS = STACK.enter_context(concurrent.futures.ThreadPoolExecutor(6))
    STACK.callback(ENDS.set)
    CLIENTS = [THREADS.submit(repeat, *work) for work in [(send,)] * 4 + [(read, QUEUES[:32]), (read, QUEUES[32:64])]]
    run_checks()
