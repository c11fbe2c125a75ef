#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Two machines share a pool of which one placement group of 32 hangs, or that blocklists them. `make test-long T=ceph`.

    clients ==> A, B ==> osd.0 with 31 groups, osd.1 with the group that is to hang
"""
import concurrent.futures
import contextlib
import json
import os
import re
import signal

import rados

from fixtures import ceph_lab, letters, shared_store, waking
from fixtures.push_provider import Device, Provider
from fixtures.shared_store import Machine, letter, refusal, spend
from lab import check, expect, run_checks, wait_for

waking.isolate()
LINES = "[tokens]\nissue = yes\n"
STACK, THREADS = contextlib.ExitStack(), concurrent.futures.ThreadPoolExecutor(16)


def mon(prefix, **more):
    code, out, said = ADMIN.mon_command(json.dumps({"prefix": prefix, "format": "json", **more}), b"")
    assert code == 0, said
    return json.loads(out or "0")


def group_of(name):
    return mon("osd map", pool="p", object=name, nspace=ceph_lab.NAMESPACE)["pgid"]


def place(group, osd):
    CEPH.run("ceph", "osd", "pg-upmap", group, str(osd))
    wait_for(lambda: mon("pg map", pgid=group)["acting"] == [osd] and CEPH.rados("p", "ls"), 60, "the group to move")


@contextlib.contextmanager
def hanging(name):
    """Hangs the placement group of an object."""
    place(group_of(name), 1)
    CEPH.pause("osd.1")
    try:
        yield
    finally:
        CEPH.pause("osd.1", False)
        place(group_of(name), 0)


def stores(machine, address=None):
    one = address or os.urandom(32), letter()
    with contextlib.closing(machine.client()) as client:
        return refusal(client.put, one) is None


def hears(gap):
    """Leaves a letter at A within the gap. The pull that waits at B has to end long before its time."""
    reader = B.client()
    queue = letters.owner().at(reader.epoch())
    wait_for(lambda: B.owners_waiting() == 0, 60, "earlier pulls to end")
    pull = THREADS.submit(reader.pull, (queue, 0), wait=50)
    wait_for(lambda: B.owners_waiting() == 1, 20, "the pull to wait")
    with gap():
        wait_for(lambda: stores(A, queue.address), 20, "a letter to be stored")
    assert pull.result(15)[1], "no letter"


def watchers():
    return re.findall(r"watcher=(\S+)", CEPH.rados("p", "listwatchers", "site").decode())


@check("a pull names its silent queues, the others are read, the status warns, and no letter is lost")
def _():
    client = A.client()
    queues = [(letters.owner().at(client.epoch()), 0) for _ in range(255)]
    for at in range(0, 255, 51):
        some = [(queue.address, letter()) for queue, _ in queues[at:at + 51]]
        wait_for(lambda these=some: not refusal(client.put, *these), 30, "letters to be stored")
    with hanging(OTHER):
        try:
            A.client().pull(*queues)
            raise AssertionError("the pull looks complete")
        except letters.Refused as refused:
            expect("the refusal", (refused.status, refused.reason, len(refused.node)), (429, 12, 32))
            rest = [queue for at, queue in enumerate(queues) if not refused.node[at // 8] >> at % 8 & 1]
        assert len(rest) > 220, len(rest)
        expect("letters of the other queues", len(A.client().pull(*rest)[1]), len(rest))
        wait_for(lambda: "a part of the Ceph pool" in A.relayctl("status").stdout, 20, "the warning")
    expect("letters afterwards", len(A.client().pull(*queues)[1]), 255)


@check("a push subscription is refused while a group hangs, but most of its addresses are stored")
def _():
    sleeper = waking.Sleeper(A, Device(PROVIDER, "web")).register()
    keys = [letters.owner().at(1) for _ in range(256)]
    with hanging(OTHER):
        expect("the refusal", refusal(sleeper.put, *keys), shared_store.BUSY)
    stored = [sleeper.put(last=key.address) for key in keys[:40]].count(waking.OK)
    assert stored > 30, f"{stored} of 40"


@check("relaycall goes on with the rest of the month then, and its next fetch fills the gaps")
def _():
    def records():
        total = 0
        for name in [one.key for one in context.list_objects() if one.key.startswith("records.")]:
            with rados.ReadOpCtx() as operation:
                keys, _ = context.get_omap_keys(operation, "", 1000)
                context.operate_read_op(operation, name)
                total += len(list(keys))
        return total

    def run(*words, **how):
        return waking.relaycall(A, "bob/identity", *words, **how)
    context, device = ADMIN.open_ioctx("p"), Device(PROVIDER, "apns")
    context.set_namespace(ceph_lab.NAMESPACE)
    run("id", *A.options())
    run("wake", "on", "-", text=json.dumps(device.subscription))
    before = records()
    with hanging(OTHER):
        expect("the state", run("wake", "push", device.next().payload)[0]["state"], "failed")
    partly = records() - before
    run("mail")
    whole = records() - before
    print(f"        {partly} of {whole} keys")
    assert whole > 720 and 0.9 * whole < partly < whole


for NAME in "clocks", "site":
    @check(f"letters are stored while the group of `{NAME}` hangs")
    def _(name=NAME):
        with hanging(name):
            for _ in range(4):  # each round waits for a time-out, so a beat fails meanwhile
                stored = sum(THREADS.map(stores, [A] * 100))
                assert stored > 80, f"{stored} of 100"

    @check(f"machines start while `{NAME}` hangs: a token is spent once, and a wrong clock is refused")
    def _(name=NAME):
        tokens = A.issue(8)
        with hanging(name):
            for machine in A, B:
                machine.kill()
            A.start("services").says("takes letters")
            client = A.client()
            first, second = shared_store.cookies(client, 2)
            spent = wait_for(lambda: [one for one in tokens if not refusal(spend, client, one, first)], 30, "spent tokens")
            expect("a second purchase", refusal(spend, client, spent[0], second), shared_store.TOKEN_SPENT)
            B.start("services", **shared_store.clock("+5h")).says("clock differs").kill()
            B.start("services").says("takes letters")
            wait_for(lambda: stores(B), 30, "a letter to be stored")


@check("tokens are issued while `site` hangs, and counted afterwards")
def _():
    def issued():
        return sum(map(int, re.findall(r'"issued": ?(\d+)', B.relayctl("-j", "token", "keys").stdout)))
    before = issued()
    with hanging("site"):
        tokens, client = A.issue(8), A.client()
        wait_for(lambda: any(not refusal(spend, client, one, client.cookie) for one in tokens), 30, "a spent token")
    wait_for(lambda: issued() == before + 8, 30, "the count")


@check("a machine that has lost its watch hears of the letters of that time")
def _():
    @contextlib.contextmanager
    def frozen():
        B.processes["services"].send_signal(signal.SIGSTOP)
        try:
            wait_for(lambda: len(watchers()) == 1, 30, "Ceph to drop the watch")
            yield
            watchers()  # takes longer than A collects events
        finally:
            B.processes["services"].send_signal(signal.SIGCONT)
    wait_for(lambda: len(watchers()) == 2, 30, "both watches")
    hears(frozen)


@check("blocklisted machines connect again, and hear each other")
def _():
    @contextlib.contextmanager
    def blocklisted():
        before = watchers()
        for address in before:
            mon("osd blocklist", blocklistop="add", addr=address)
        wait_for(lambda: not set(before) & set(watchers()), 30, "the watches to end")
        yield
    hears(blocklisted)


@check("the month's sweep passes over the hanging group, and finishes it after a restart")
def _():
    def left(some):
        return [name for name in some if not missing(name)]

    def missing(name):
        try:
            return not context.stat(name)
        except rados.ObjectNotFound:
            return True
    context = ADMIN.open_ioctx("p")
    context.set_namespace(ceph_lab.NAMESPACE)
    batches = [f"pile.1.{number}" for number in range(200)]
    for name in batches:
        context.write_full(name, b"expired")
    readable = [name for name in batches if group_of(name) != group_of(OTHER)]
    with hanging(OTHER):
        for machine in A, B:
            machine.kill()
        for machine in A, B:
            machine.start("services", **shared_store.clock("+31d"))
        wait_for(lambda: not left(readable), 200, "the readable objects to go")
        for machine in A, B:
            machine.kill()
    assert left(batches), "no object was in the hanging group"
    A.start("services", **shared_store.clock("+31d"))
    wait_for(lambda: not left(batches), 60, "the rest to go")


with STACK:
    CEPH = STACK.enter_context(ceph_lab.Ceph(2).start())
    ADMIN = STACK.enter_context(rados.Rados(conffile=str(CEPH.conf)))
    wait_for(lambda: all(osd["up"] for osd in mon("osd dump")["osds"]), 60, "the OSDs")
    mon("osd set", key="nodown")
    mon("osd set-require-min-compat-client", version="luminous", yes_i_really_mean_it=True)
    mon("osd crush reweight", name="osd.1", weight=0.0001)
    mon("osd pool create", pool="p", pg_num=32, pgp_num=32)
    mon("osd pool set", pool="p", var="size", val="1", yes_i_really_mean_it=True)
    CEPH.rados("p", "ls")
    OTHER = next(name for name in "abcdef" if group_of(name) not in (group_of("site"), group_of("clocks")))
    A = STACK.enter_context(Machine(LINES, f"{CEPH.client_conf()} p")).start().says("takes letters")
    B = STACK.enter_context(Machine(LINES, A.rados, A)).join(A).start().says("takes letters")
    PROVIDER = Provider(A.folder, waking.PUBLIC)
    waking.reload(A, f"{LINES}{PROVIDER.lines}{PROVIDER.key_lines}allow = {waking.PUBLIC}\n")
    A.says("takes letters")
    run_checks()
