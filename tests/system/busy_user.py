# SPDX-License-Identifier: BSD-3-Clause
"""The busy user: 1,000 contacts, 10,000 sent messages, three devices, two relays and a name. SEED chooses the contacts.

The user lives in the lab of web_lab.py. The records are in a store of the npm package, which C programs can open, too.
"""
import contextlib
import json
import os
import random
import re
import signal
import subprocess
import threading

import lab
import mesh_lab
import pairs
import people
from web_lab import APP, relaycall

CONTACTS, SENT, DEVICES = 1000, 10000, 3
EASY_NAMES = "\n[names]\npuzzle = 8"  # for web_lab.enter
SEED = int(os.environ.get("SEED", 1))
HEADER = re.search(r"enum br_event_type \{(.*?)\};", (lab.ROOT / "endpoint/client.h").read_text(), re.S)[1]
TYPES = dict(enumerate(re.findall(r"^\tBR_(\w+)", HEADER, re.M), 1))


class BusyUser:
    def __init__(self, who, host):
        self.who, self.host, self.store = who, pairs.host(host), people.folder(who)
        self.records = self.store / "records"
        people.HOSTS[who], people.IDENTITIES[who] = host, self.records / "identity"
        first, second = pairs.relay(1), pairs.relay(2)
        self.card = self.run("id", "--app", APP, "--relay", first.address4, "--relay-key", mesh_lab.key(first),
                             "--second-relay", second.address4, "--second-relay-key", mesh_lab.key(second))[0]["contact"]
        self.run("mail", "--timeout", "60")
        self.run("name", "claim", who, "--timeout", "60")
        for number in range(1, DEVICES):
            people.HOSTS[f"{who}{number}"] = host
            joining = people.Run(f"{who}{number}", "devices", "join", self.card).says("blindrelay-device:", seconds=60)
            self.run("devices", "add", re.search(r"blindrelay-device:\S+", joining.said())[0])
            joining.ends(0, seconds=60)
        self.set_contacts(CONTACTS)
        self.fill("sent", SENT)

    def run(self, *arguments):
        return relaycall(self.who, *arguments)

    def fill(self, what, count):
        subprocess.run([lab.ROOT / "build/tests/busy_peer", what, self.records / "identity", str(SEED), str(count)], check=True)

    def set_contacts(self, count, *friends):
        """Replaces the contacts by so many, of which the friends are the last."""
        marks = self.records / "contacts.marks"
        for path in marks, self.records / "contacts":
            path.unlink(missing_ok=True)
        self.fill("contacts", count - len(friends))
        marks.write_text("".join(sorted(marks.read_text().splitlines(keepends=True))))  # as the client writes them
        for friend in friends:
            self.run("contacts", "add", friend.who, friend.card)
        (self.records / "revision").write_text(os.urandom(8).hex())  # tells open npm clients

    @contextlib.contextmanager
    def troubled(self, process, stranger):
        """Slows the link to 1 Mbit/s, and cuts it or freezes the process now and then. The stranger leaves a large file."""
        chance, over = random.Random(SEED), threading.Event()
        faults = [(self.host.cut, self.host.mend),
                  (lambda: process.send_signal(signal.SIGSTOP), lambda: process.send_signal(signal.SIGCONT))]

        def disturb():
            while not over.wait(chance.uniform(0.5, 2)):
                begin, end = chance.choice(faults)
                begin()
                over.wait(chance.uniform(0.2, 1))
                end()

        relaycall(stranger, "send", self.card, "--later", people.file("large", 20 << 20))
        self.host.set(rate=1000)
        thread = threading.Thread(target=disturb)
        thread.start()
        try:
            yield
        finally:
            over.set()
            thread.join()
            self.host.set(rate=0)


class Client:
    """An open client of client.h: tests/interop/application.c."""

    def __init__(self, who, build="build"):
        self.events, self.said = [], threading.Condition()
        command = lab.ROOT / build / "tests/application", "-j", *people.command(who, "run")[1:]
        self.process = pairs.host(people.HOSTS[who]).popen(*command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        threading.Thread(target=self.read, daemon=True).start()
        self.say("set timeout 60")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.stdin.close()
        try:
            lab.expect("exit of the client", self.process.wait(60), 0)
        finally:
            self.process.kill()

    def read(self):
        for line in self.process.stdout:
            with self.said:
                self.events.append(json.loads(line))
                self.said.notify_all()

    def say(self, *commands):
        print(*commands, sep="\n", file=self.process.stdin, flush=True)

    def all(self, kind):
        return [event for event in list(self.events) if TYPES.get(event.get("type")) == kind]

    def got(self, kind, count=1):
        with self.said:
            assert self.said.wait_for(lambda: len(self.all(kind)) >= count, 60), f"no {count} of {kind}: {self.events[-5:]}"
        return self.all(kind)

    def run(self, *commands):
        """Runs operations, which have to succeed."""
        before = len(self.all("DONE"))
        self.say(*commands)
        assert not any(done["code"] for done in self.got("DONE", before + len(commands))[before:]), self.events[-5:]
