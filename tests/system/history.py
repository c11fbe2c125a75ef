# SPDX-License-Identifier: BSD-3-Clause
"""Clients that write through all machines of a site, and the check of their whole history."""
import collections
import http.client
import os
import random
import threading
import time

import letter_files
import letters
import names
import prekeys
import shared_store
from lab import expect, wait_for
from letters import QUEUE_FULL, Refused
from shared_store import letter

NO_ANSWER = OSError, http.client.HTTPException, Refused


class Traffic:
    """What clients do, and what they are told. Each request goes to a machine of its own choice."""

    def __init__(self, machines, epoch_s, pause_s=0.02):
        self.epoch_s, self.pause_s = epoch_s, pause_s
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
            while not self.ends.wait(self.pause_s):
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
            epoch = int(time.time() + client.ahead_s) // self.epoch_s  # a client goes by the relay's clock
            queues = [self.queues.get((who, epoch)) or self.queues.setdefault((who, epoch), [self.owners[who].at(epoch), 0])
                      for who, _ in some]
            return client.put(*[(queue[0].address, one) for queue, (_, one) in zip(queues, some)])
        self.answered.update(one for (_, one), result in zip(some, self.anywhere(put)) if result != QUEUE_FULL)

    def read(self, epochs=3):
        """Deletes up to the last number of each queue, as clients do. Returns whether letters came."""
        now = int(time.time()) // self.epoch_s
        queues = [queue for (_, epoch), queue in list(self.queues.items()) if now - epochs < epoch <= now + 1]
        got = self.anywhere(lambda client: client.pull(*queues))[1] if queues else []
        for place, number, one in got:
            assert number > queues[place][1], "a number did not grow"
            queues[place][1] = number
            self.delivered[one].append((queues[place][0].address, number))
        return bool(got)

    def take(self):
        month = int(time.time()) // self.epoch_s // 720 + 1  # the next one cannot end during the test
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
        chunk = letter_files.Chunk(int(time.time()) // self.epoch_s - 1, 1)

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
        print(f"{counts}; {len(self.refusals_s)} times \"try again\", "
              f"the slowest after {max(self.refusals_s, default=0):.1f} s")
        assert all(counts.values()), "a kind of request was never answered"
