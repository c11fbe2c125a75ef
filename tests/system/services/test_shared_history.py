#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Clients write through all machines of a site while machines and OSDs are killed, paused and cut off, and one clock is a year
ahead. Then the whole history is checked.

    clients 10.0.7.254 ==+== relay0 to relay3, 10.0.7.1 to .4; the clock of relay3 is wrong
          and the monitor +== osd0 to osd2, 10.0.7.11 to .13

LONG=1: three OSDs with BlueStore, and 60 faults. Else one OSD in memory, which is not killed, and 5 faults. SEED=n.
"""
# light
# limit: 400
import collections
import contextlib
import http.client
import itertools
import os
import pathlib
import random
import signal
import subprocess
import sys
import threading
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
import letter_files
import letters
import names
import prekeys
import shared_store
import waking
from ceph_lab import Ceph
from lab import expect, wait_for
from letters import QUEUE_FULL, Refused
from shared_store import Machine, letter

LONG = bool(os.environ.get("LONG"))
DICE = random.Random(int(os.environ.get("SEED", "1")))
EPOCH_S, HUB = 60, "10.0.7.254"
LINES = (f"[registration]\nepoch = {EPOCH_S}\n[letters]\ndays = 1\ncount = 4096\n[store]\nreserve = 0\n[tokens]\nissue = yes\n"
         "[names]\npuzzle = 0\nasks = 1000000\n")
NO_ANSWER = OSError, http.client.HTTPException, Refused


def ip(*lines, space=None):
    subprocess.run(["ip", *(["-n", space] if space else []), "-batch", "-"], input="\n".join(lines) + "\n", text=True, check=True)


def host(name, address):
    """Makes a namespace on the bridge. Returns its address, and the command that enters it."""
    ip(f"netns add {name}", f"link add {name} type veth peer eth0 netns {name}", f"link set {name} master hub up")
    ip("link set lo up", "link set eth0 up", f"address add {address}/24 dev eth0", space=name)
    return address, ["nsenter", f"--net=/run/netns/{name}"]


class Traffic:
    """What clients do, and what they are told. Each request goes to a machine of its own choice."""

    def __init__(self, machines):
        self.machines, self.ends, self.errors = machines, threading.Event(), []
        self.owners = [letters.owner() for _ in range(4)]
        self.queues, self.answered, self.delivered = {}, set(), collections.defaultdict(list)
        self.items, self.credits, self.claims, self.files = [], collections.defaultdict(set), {}, []
        self.cookies, self.tokens = shared_store.cookies(machines[0].client(), len(machines)), []
        self.own, self.refusals_s, self.rounds = threading.local(), [], collections.Counter()
        self.threads = [threading.Thread(target=self.repeat, args=(work,)) for work in
                        (self.send, self.send, self.send, self.read, self.take, self.spend, self.claim, self.upload)]

    def repeat(self, work):
        try:
            while not self.ends.wait(0.02):
                work()
                self.rounds[work.__name__] += 1
        except Exception as error:  # told at the end
            self.errors.append(f"{work.__name__}: {error!r}")

    def once(self, machine, ask):
        """Returns the answer, or None if none came or it was "try again"."""
        clients = self.own.__dict__.setdefault("clients", {})
        client = clients.setdefault(machine, letter_files.Client(machine.key(), machine.place, timeout=8))
        begin = time.monotonic()
        try:
            if client.connection is None:
                client.connect()
                client.ahead_s = client.time - time.time()
            return ask(client)
        except NO_ANSWER as error:
            if isinstance(error, Refused) and error.status not in (401, 429, 503):
                raise
            if isinstance(error, Refused) and error.status == 429:
                self.refusals_s.append(time.monotonic() - begin)
            client.close()
            return None

    def anywhere(self, ask):
        def answers():  # in a list, because an answer may be empty
            answer = self.once(random.choice(self.machines), ask)
            return [] if answer is None else [answer]
        return wait_for(answers, 120, "an answer of any machine")[0]

    def everywhere(self, ask):
        """Asks all machines at the same time. ask(number, client)"""
        answers = [None] * len(self.machines)

        def run(number):
            try:
                answers[number] = self.once(self.machines[number], lambda client: ask(number, client))
            except Exception as error:
                self.errors.append(repr(error))
            for client in self.own.clients.values():
                client.close()
        threads = [threading.Thread(target=run, args=(number,)) for number in range(len(answers))]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        return answers

    def send(self):
        some = [(random.randrange(len(self.owners)), letter()) for _ in range(random.randint(1, 3))]

        def put(client):
            epoch = int(time.time() + client.ahead_s) // EPOCH_S  # a client goes by the relay's clock
            queues = [self.queues.get((who, epoch)) or self.queues.setdefault((who, epoch), [self.owners[who].at(epoch), 0])
                      for who, _ in some]
            return client.put(*[(queue[0].address, one) for queue, (_, one) in zip(queues, some)])
        self.answered.update(one for (_, one), result in zip(some, self.anywhere(put)) if result != QUEUE_FULL)

    def read(self, epochs=3):
        """Deletes up to the last number of each queue, as clients do. Returns whether letters came."""
        now = int(time.time()) // EPOCH_S
        queues = [queue for (_, epoch), queue in list(self.queues.items()) if now - epochs < epoch <= now + 1]
        got = self.anywhere(lambda client: client.pull(*queues))[1] if queues else []
        for place, number, one in got:
            assert number > queues[place][1], "a number did not grow"
            queues[place][1] = number
            self.delivered[one].append((queues[place][0].address, number))
        return bool(got)

    def take(self):
        month = int(time.time()) // EPOCH_S // 720 + 1  # the next one cannot end during the test
        key, bundle, items = prekeys.month_key(letters.owner(), month), os.urandom(prekeys.BUNDLE), prekeys.items(8)
        self.anywhere(lambda client: prekeys.put(client, key, month, 1, bundle, items))
        for _ in range(3):  # each connection has a credit of its own
            self.items += [one[2] for one in self.everywhere(lambda _, client: prekeys.take(client, key.address))
                           if one and one[2]]

    def spend(self):
        def ask(number, client):
            try:
                return shared_store.spend(client, token, self.cookies[number])
            except Refused as refused:
                if (refused.status, refused.reason) != shared_store.TOKEN_SPENT:
                    raise
                return None
        if self.tokens:
            token = self.tokens.pop()
            self.credits[token.start].update(credit for credit in self.everywhere(ask) if credit)
        time.sleep(0.1)

    def claim(self):
        def ask(_, client):
            name = names.Name(client, text)
            record = name.record(letters.owner())
            return record if name.put(record) == 200 else None
        text = f"name{len(self.claims)}"
        self.claims[text] = [record for record in self.everywhere(ask) if record]

    def upload(self):
        """Leaves each block of a chunk at another machine."""
        chunk = letter_files.Chunk(int(time.time()) // EPOCH_S - 1, 1)

        def go_on(client):
            stored = client.announce(chunk)
            return stored == len(chunk.data) or client.leave(chunk, stored, stored + letter_files.BLOCK)[0] == 204 or None
        self.anywhere(go_on)
        self.files.append(chunk)
        time.sleep(0.3)

    def progress(self, rounds):
        """Waits until each kind of client has done some more."""
        before = self.rounds.copy()
        wait_for(lambda: self.errors or all(self.rounds[work] >= before[work] + rounds for work in
                                            ("send", "read", "take", "spend", "claim", "upload")), 120, lambda: self.rounds)
        expect("errors", self.errors, [])

    def check(self):
        while self.read(epochs=60):
            pass
        expect("errors", self.errors, [])
        expect("answered letters that are lost", len(self.answered - set(self.delivered)), 0)
        # A sender that gets no answer sends again, perhaps in the next epoch, and so to another queue.
        expect("letters twice in a queue", sum(len(dict(got)) < len(got) for got in self.delivered.values()), 0)
        expect("prekeys that left twice", len(self.items) - len(set(self.items)), 0)
        expect("tokens that bought twice", sum(len(bought) > 1 for bought in self.credits.values()), 0)
        expect("names with two owners", [text for text, records in self.claims.items() if len(records) > 1], [])
        owned = {text: records[0] for text, records in self.claims.items() if records}
        expect("names that changed", [text for text, record in owned.items()
                                      if self.anywhere(lambda client, t=text: names.Name(client, t).find()) != record], [])
        expect("files that differ", sum(self.anywhere(lambda client, c=chunk: (got := client.fetch(c))[0] != 429 and got or None)
                                        != (200, chunk.data) for chunk in self.files), 0)
        counts = {"letters": len(self.answered), "prekeys": len(self.items), "names": len(owned), "files": len(self.files),
                  "tokens": sum(map(bool, self.credits.values()))}
        print(f"{counts}; {len(self.refusals_s)} times \"try again\", the slowest after {max(self.refusals_s):.1f} s")
        assert all(counts.values()), "a kind of request was never answered"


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
    traffic = Traffic(machines)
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
    shared_store.expect_unreadable(shared_store.dump(ceph, "site"), [
        *(queue[0].address[16:] for queue in traffic.queues.values()), *traffic.items, *[*traffic.answered][:1000],
        *(chunk.id for chunk in traffic.files), *(start[4:] for start in traffic.credits)])


with contextlib.ExitStack() as STACK:
    main(STACK)
