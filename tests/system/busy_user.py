# SPDX-License-Identifier: BSD-3-Clause
"""The busy user: 1,000 contacts, 10,000 sent messages, three devices, two relays and a name. SEED chooses the contacts.

The user lives in the lab of web_lab.py. The records are in a store of the npm package, which C programs can open, too.
"""
import contextlib
import os
import random
import signal
import subprocess
import threading

import lab
import pairs
import people
from clients import Person
from clients.run import IDENTITIES
from web_lab import APP, relaycall

CONTACTS, SENT, DEVICES, TALKS = 1000, 10000, 3, 4000
EASY_NAMES = "\n[names]\npuzzle = 8"  # for web_lab.enter
SEED = int(os.environ.get("SEED", 1))


class BusyUser(Person):
    def __init__(self, name, host):
        super().__init__(host, name=name)
        self.store, self.records, self.link = self.folder, self.folder / "records", pairs.host(host)
        IDENTITIES[name] = self.records / "identity"
        self.identify("--app", APP, *pairs.relay(1).options(), *pairs.relay(2).options("--second-relay"))
        self.run("mail", "--timeout", "60")
        self.run("name", "claim", name, "--timeout", "60")
        self.devices = [self.add_device() for _ in range(1, DEVICES)]
        self.set_contacts(CONTACTS)
        self.fill("sent", SENT)

    def fill(self, what, count):
        subprocess.run([lab.ROOT / "build/tests/busy_peer", what, self.records / "identity", str(SEED), str(count)], check=True)

    def set_contacts(self, count, *friends):
        """Replaces the contacts by so many, of which the friends are the last. Up to TALKS have written with the user."""
        marks = self.records / "contacts.marks"
        for path in marks, self.records / "contacts":
            path.unlink(missing_ok=True)
        self.fill("contacts", count - len(friends))
        self.fill("talks", min(count - len(friends), TALKS))
        marks.write_text("".join(sorted(marks.read_text().splitlines(keepends=True))))  # as the client writes them
        for friend in friends:
            self.add(friend)
        (self.records / "revision").write_text(os.urandom(8).hex())  # tells open npm clients

    @contextlib.contextmanager
    def troubled(self, process, stranger):
        """Slows the link to 1 Mbit/s, and cuts it or freezes the process now and then. The stranger leaves a large file."""
        chance, over = random.Random(SEED), threading.Event()
        faults = [(self.link.cut, self.link.mend),
                  (lambda: process.send_signal(signal.SIGSTOP), lambda: process.send_signal(signal.SIGCONT))]

        def disturb():
            while not over.wait(chance.uniform(0.5, 2)):
                begin, end = chance.choice(faults)
                begin()
                over.wait(chance.uniform(0.2, 1))
                end()

        relaycall(stranger, "send", self.card, "--later", people.file("large", 20 << 20))
        self.link.set(rate=1000)
        thread = threading.Thread(target=disturb)
        thread.start()
        try:
            yield
        finally:
            over.set()
            thread.join()
            self.link.set(rate=0)
