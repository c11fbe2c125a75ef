#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""The way of docs/operators/ceph.md: a relay moves its store into Ceph, two more machines join, and each serves what
the others took.

    clients == HTTPS on loopback ==> A, B, C: relay-services and relay-controlplane ==> Ceph: one monitor, one OSD
"""
# light
# races
# limit: 400
import contextlib
import json
import os
import signal
import subprocess
import threading

from fixtures import ceph_lab, letters, names, prekeys, shared_store, waking
from fixtures.letter_files import BLOCK, Chunk
from fixtures.letters import ALREADY_THERE, STORED
from fixtures.push_provider import Device, Provider
from fixtures.shared_store import BUSY, TOKEN_BAD, TOKEN_SPENT, Machine, cookies, letter, refusal, spend
from lab import check, expect, run_checks, wait_for

waking.isolate()
STACK = contextlib.ExitStack()
CEPH, RADOS = ceph_lab.cluster(), ceph_lab.new_pool()
POOL = RADOS.split()[1]
A = STACK.enter_context(Machine("", None))
PROVIDER = Provider(A.folder, waking.PUBLIC)
# An epoch of a day makes it unlikely that one ends during the test.
A.lines = LINES = ("[registration]\nepoch = 86400\n[letters]\ndays = 2\n[store]\nreserve = 0\n[tokens]\nissue = yes\n"
                   f"[names]\npuzzle = 0\n{PROVIDER.lines}delay = 0\n")
A.write_config(LINES)
SECRETS, MACHINES = [], [A]


class Before:
    """What clients leave in the local store."""

    def __init__(self):
        client, owner = A.files(), letters.owner()
        self.queue, self.letters = owner.at(client.epoch()), [os.urandom(size) for size in (960, *letters.SIZES)]
        client.put(*[(self.queue.address, one) for one in self.letters])
        self.seen = client.pull((self.queue, 0))[1][0][1]
        client.pull((self.queue, self.seen), most=0)
        self.bulk = [letters.owner().at(client.epoch()) for _ in range(8)]
        for _ in range(16):
            client.put(*[(queue.address, letter()) for queue in self.bulk * 8])
        self.whole, self.half = Chunk(client.epoch(), 1), Chunk(client.epoch(), 1)
        client.until_whole(self.whole, 4 * BLOCK)
        client.announce(self.half)
        client.leave(self.half, 0, 2 * BLOCK)
        self.batch, self.items = prekeys.month_key(owner, prekeys.month_of(client)), prekeys.items(3)
        prekeys.put(client, self.batch, prekeys.month_of(client), 7, os.urandom(prekeys.BUNDLE), self.items)
        prekeys.take(client, self.batch.address)
        self.name = names.Name(client, "moved")
        self.record = self.name.record(owner)
        expect("claim", self.name.put(self.record), 200)
        self.sleeper = waking.Sleeper(A, Device(PROVIDER, "web")).register()
        self.cookies, self.tokens = cookies(client, 2), A.issue(3)
        spend(client, self.tokens[0], self.cookies[0])
        SECRETS.extend([self.queue.address, self.queue.address[16:], *self.letters, self.whole.id, self.whole.data,
                        self.whole.readers[0], self.batch.address, *self.items, self.record[40:], self.sleeper.key.address,
                        self.tokens[0].start[4:], (A.store / "chain").read_bytes()[12:44]])


def letters_in_pool():
    objects = shared_store.dump(CEPH, POOL).items()
    return sum(key[0] == "l" for name, (_, values, _) in objects if "letters" in name for key in values)


def add_machine(**environment):
    MACHINES.append(STACK.enter_context(Machine(LINES, RADOS, A)))
    return MACHINES[-1].start("controlplane").start("services", **environment)


@check("store move is killed in the middle: the local store serves on, and the next move brings all of it")
def _():
    global OLD
    OLD = Before()
    assert "names no Ceph pool" in A.relayctl(*A.verb("move")).stderr
    A.use(RADOS).says("run relayctl store move")
    expect("a letter before the move", refusal(A.client().put, (OLD.queue.address, letter())), BUSY)
    # The move reads the prekeys after it has copied the letters, and a pipe in their place holds it there.
    [records] = A.store.glob("piles/*/records")
    os.mkfifo(records.rename(records.with_name("kept")).with_name("records"))
    with subprocess.Popen([A.bin / "relayctl", *A.verb("move")]) as move:
        try:
            wait_for(lambda: letters_in_pool() > 899, 60, "more letters in the pool than will remain")
        finally:
            move.kill()
    records.with_name("kept").rename(records)
    A.says("the move into Ceph is not finished").use(None).says("takes letters")
    client = A.client()
    last = client.pull((OLD.bulk[0], 0))[1][-1][1]
    client.pull((OLD.bulk[0], last), most=0)
    spend(client, OLD.tokens[1], OLD.cookies[0])
    A.use(RADOS).says("the move into Ceph is not finished")
    done = A.relayctl("-j", *A.verb("move"))
    expect("copied", json.loads(done.stdout or "0") or done.stderr,
           {"letters": 899, "chunks": 2, "bundles": 1, "records": 5, "tokens": 2, "damaged": 0})
    expect("letters in the pool, without those of the first try", letters_in_pool(), 899)
    A.says("takes letters")
    expect("left on this machine", (sorted(path.name for path in A.store.iterdir()), [*A.folder.glob("state/tokens/*")]),
           (["chain", "format", "member", "push-count"], []))


@check("a second machine says what it lacks, joins, and serves all that was moved")
def _():
    b = add_machine().says("relayctl store join")
    assert "not the file `chain`" in b.relayctl(*b.verb("join", A.store / "format")).stderr
    client = b.join(A).says("takes letters").files()
    expect("a new letter", client.put((OLD.queue.address, new := letter())), [STORED])
    expect("letters", [one for _, _, one in client.pull((OLD.queue, OLD.seen))[1]], [*OLD.letters[1:], new])
    expect("queues", [len(client.pull((queue, 0))[1]) for queue in OLD.bulk], [0] + [128] * 7)
    expect("the file", client.fetch(OLD.whole) == (200, OLD.whole.data), True)
    expect("the unfinished one", (client.announce(OLD.half), client.leave(OLD.half, 2 * BLOCK)), (2 * BLOCK, (204, b"")))
    expect("its data", client.fetch(OLD.half) == (200, OLD.half.data), True)
    expect("the next prekey", prekeys.take(client, OLD.batch.address)[::2], (7, OLD.items[1]))
    expect("the name", names.Name(client, "moved").find(), OLD.record)
    OLD.sleeper.relay = b
    OLD.sleeper.letter().next()
    wait_for(lambda: refusal(spend, client, OLD.tokens[2], OLD.cookies[1]) is None, 20, "an unspent token to be taken")
    expect("spent ones", [refusal(spend, client, token, OLD.cookies[1]) for token in OLD.tokens[:2]], [TOKEN_SPENT] * 2)
    wait_for(lambda: f" {4 + 1 + 7 * 128} letters" in A.relayctl("queue").stdout, 20, lambda: A.relayctl("queue").stdout)


@check("a letter at one machine ends a waiting pull at the other, and is stored once")
def _():
    sender, reader = A.client(), MACHINES[1].client()
    queue, one, got = letters.owner().at(sender.epoch()), letter(), []
    thread = threading.Thread(target=lambda: got.append(reader.pull((queue, 0), wait=50)))
    thread.start()
    wait_for(lambda: MACHINES[1].owners_waiting() == 1, 20, "the pull to wait")
    expect("put", sender.put((queue.address, one)), [STORED])
    thread.join(45)
    expect("what came before the wait was over", [found for _, _, found in got[0][1]] if got else None, [one])
    expect("again", reader.put((queue.address, one)), [ALREADY_THERE])


@check("a pull at one machine cancels the push of the other")
def _():
    waking.reload(A, LINES.replace("delay = 0", "delay = 60"))
    one = waking.Sleeper(A, Device(PROVIDER, "web"))
    one.key = letters.owner().at(A.client().epoch())
    one.register().letter()
    wait_for(lambda: waking.counted(A, "wakes", "waiting") == 1, 20, "the push to wait")
    one.relay = MACHINES[1]
    one.pull()
    wait_for(lambda: waking.counted(A, "wakes", "waiting") == 0, 15, "the push to be dropped")
    expect("pushes", one.device.pushes, [])


@check("a waiting push survives a crash and a reload")
def _():
    device = waking.Sleeper(A, Device(PROVIDER, "web")).register().letter()
    A.kill()
    A.start("services").client().close()
    waking.reload(A, LINES)
    device.next()


@check("a reminder wakes for a letter that another machine has stored")
def _():
    one = waking.Sleeper(A, Device(PROVIDER, "web")).register()
    one.letter(wake=1)  # without a push
    one.relay = MACHINES[1]
    one.ask("POST", "/v1/wake/remind", lambda client: one.key.address + client.epoch().to_bytes(4, "big"))
    one.device.next()


@check("tokens: one machine issues and rotates, and all follow; a retired key buys nothing")
def _():
    a, b = A.client(), MACHINES[1].client()
    first, second = OLD.cookies
    [old] = A.issue(1)
    expect("rotate", MACHINES[1].relayctl("token", "rotate").returncode, 0)
    [new] = MACHINES[1].issue(1)
    wait_for(lambda: A.relayctl("token", "public").stdout == MACHINES[1].relayctl("token", "public").stdout, 20, "one key")
    credits = [spend(a, token, first) for token in (old, new)]
    expect("the same purchases", [spend(b, token, first) for token in (old, new)], credits)
    expect("other purchases", [refusal(spend, b, token, second) for token in (old, new)], [TOKEN_SPENT] * 2)
    MACHINES[1].processes["services"].send_signal(signal.SIGSTOP)  # it misses the next rotation
    expect("rotate", A.relayctl("token", "rotate").returncode, 0)
    wait_for(lambda: f"tokens.{old.key_id:08x}".encode() not in CEPH.rados(POOL, "ls"), 20, "the spent set to go")
    MACHINES[1].processes["services"].send_signal(signal.SIGCONT)
    expect("retired", [refusal(spend, client, old, second) for client in (b, a)], [TOKEN_BAD] * 2)


@check("the raw objects hold no address, id, letter or key, and no time of a client")
def _():
    objects = shared_store.dump(CEPH, POOL)
    expect("kinds", sorted({name.split(".")[0] for name in objects}),
           ["chunk", "chunks", "clocks", "letters", "pile", "records", "site", "spare-clocks", "spare-site", "tokens"])
    shared_store.expect_unreadable(objects, SECRETS)
    expect("with a time of change", [name for name, (_, _, changed) in objects.items() if changed.tm_year > 1970], [])


@check("a machine whose clock is a year ahead serves nothing and deletes nothing")
def _():
    file = A.folder / "clock"
    file.write_text("+0")
    c = add_machine(**shared_store.clock(file)).join(A).says("takes letters")
    client = c.client()
    file.with_suffix(".new").write_text("+365d")
    file.with_suffix(".new").rename(file)
    expect("at once", refusal(client.exchange, "GET", "/v1/node"), (503, 13))
    c.says("clock differs by more than 60 s from")
    expect("later", refusal(client.connect), (503, 13))
    for machine in MACHINES[:2]:
        machine.kill()
    c.says("no other machine confirms it")
    for machine in MACHINES[:2]:
        machine.start("services")
    expect("letters", len(A.says("takes letters").client().pull((OLD.bulk[1], 0))[1]), 128)


@check("Ceph stops answering: senders are told to try again, status says why, and then all goes on")
def _():
    A.kill()
    A.use(f"{CEPH.client_conf()} {POOL}").start("services")  # with the default time-out
    [token], chunk = A.issue(1), Chunk(A.client().epoch(), 1)
    client = A.says("takes letters").files()
    wait_for(lambda: refusal(client.announce, chunk) is None, 20, "a chunk")
    CEPH.pause("osd.0")
    try:
        expect("a file", client.leave(chunk)[0], 429)
        A.says("Ceph does not answer")
        expect("a letter, a pull and a token", [refusal(client.put, (OLD.queue.address, letter())), refusal(
            client.pull, (OLD.queue, 0)), refusal(spend, client, token, client.cookie)], [BUSY] * 3)
    finally:
        CEPH.pause("osd.0", False)
    client.until_whole(chunk, 4 * BLOCK)
    wait_for(lambda: refusal(spend, client, token, client.cookie) is None, 20, "the token to be taken")


@check("four days later, no machine's keys open a copy of the old objects, and the objects are gone")
def _():
    objects, today = shared_store.dump(CEPH, POOL), A.client().epoch()
    few = {name: objects[name] for name in objects if name.startswith("letters.") and len(objects[name][1]) < 9}
    assert OLD.letters[1] in shared_store.opened_letters(few, (A.store / "chain").read_bytes(), 3), "the search finds nothing"
    for machine in MACHINES[:2]:
        machine.kill("services", signal.SIGTERM)
    for machine in MACHINES[:2]:
        machine.start("services", **shared_store.clock("+4d"))
    for machine in MACHINES:  # also the one whose clock is wrong
        wait_for(lambda m=machine: shared_store.first_epoch(m) > today, 60, "the chain to move")
        expect("letters that open", shared_store.opened_letters(few, (machine.store / "chain").read_bytes(), 40), [])
    wait_for(lambda: not any(values for name, (_, values, _) in shared_store.dump(CEPH, POOL).items()
                             if name.startswith("letters.")), 60, "the letters to go")


with STACK:
    A.start()
    run_checks()
