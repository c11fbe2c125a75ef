#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# limit: 600
"""Each kind of message, under each privacy setting, in each situation of exposure_table.py.

  sender -- NAT == core == the sender's relay == mesh == the receiver's relay == core == NAT -- receiver

A cell asserts arrival, exit code, time-out, the party that an error names, and where both hosts have sent packets.
Arguments or CELLS choose cells: `all`, `text,hidden,sender,nat`, `letter,moved call,relay`. The default is a sample.
"""

import contextlib
import json
import os
import pathlib
import re
import sys
import time

import lab
import pairs
from fixtures import exposure_lab, lan_lab, people
from fixtures.clients import Person
from fixtures.exposure_lab import KEYS, RELAYS, address, addresses
from fixtures.exposure_table import CONTACT, ROLES, SITUATIONS, choose
from fixtures.push_provider import Device
from lab import expect

TIMEOUT_S, FAILING_TIMEOUT_S = 30, 4
GRACE_S = 6  # to start and end a program on a busy machine
LARGE, SMALL = 1_100_000, 70_000  # bytes; a large file looks for a direct path
SSDP = "239.255.255.250"
SAYS_DETOUR = r"relay.* (sees|learns) (your|this host's)"
# Drops all packets of a source for 6 s, from its first large datagram on.
STALL = """add table ip stall; add set ip stall cut { type ipv4_addr; flags dynamic, timeout; timeout 6s; };
add chain ip stall in { type filter hook input priority 0; };
add rule ip stall in udp length > 1000 limit rate 1/hour burst 1 packets add @cut { ip saddr };
add rule ip stall in ip saddr @cut counter drop"""


def errors(run):
    return run.errors().splitlines()


class Party(Person):
    """The sender or the receiver of a cell. Its host's packets are captured."""

    def __init__(self, cell, role, stack):
        self.role, self.setting, self.relays = role, cell.setting_of(role), getattr(SITUATIONS[cell.situation], role)
        super().__init__(exposure_lab.host_name(cell.situation, role), name=f"{cell}-{role}")
        self.stack, self.tokens, self.machine, self.has_relay = stack, (), pairs.host(self.host), self.relays != ("dead",)
        self.capture = pairs.Destinations(self.machine)
        stack.callback(self.capture.stop)
        self.card = self.choose_relays(on_card=True)
        self.lan = SITUATIONS[cell.situation].lan
        if self.lan:
            self.run("lan", "on")
        if "moved" in self.relays:
            self.choose_relays(on_card=False)
        if self.relays[0].startswith("tokens"):
            self.get_tokens()

    def start(self, verb, *arguments):
        tokens = self.tokens if verb in ("call", "answer", "send", "listen", "mail", "name", "devices", "room") else ()
        run = super().start(verb, *arguments, *tokens)
        self.stack.callback(run.close)
        return run

    def choose_relays(self, on_card):
        options = [word for option, name in zip(("--relay", "--second-relay"), self.relays)
                   for word in (option, address(name, on_card), option + "-key", KEYS[name])]
        return self.run("id", *options)[0]["contact"]

    def get_tokens(self):
        request, answer, tokens = (people.place(f"{self.name}.{end}") for end in ("request", "answer", "tokens"))
        self.run("token", "request", 40, request)
        answer.write_text(RELAYS[self.relays[0]].ctl("token", "issue", str(request)).stdout)
        self.run("token", "take", request, answer, tokens)
        self.tokens = "--tokens", tokens

    def add(self, other):
        self.run("contacts", "add", other.role, other.card)
        if self.setting != "direct":
            self.run("contacts", "privacy", other.role, self.setting)

    def fetch(self):
        if self.has_relay:
            self.run("mail", "--dir", self.folder)

    def subscribe(self):
        self.device, file = Device(exposure_lab.PROVIDERS[self.relays[0]], "web", calls=True), people.place(self.name + ".json")
        file.write_text(json.dumps(self.device.subscription))
        self.run("wake", "on", file)
        self.run("wake", "push", self.device.next().payload)

    def make_room(self):
        return next(one["card"] for one in self.run("room", "new", "work") if "card" in one)

    def shown(self, name):
        return [event for run in self.runs for event in run.all(name)]

    def received(self):
        """Returns the texts, then the contents of the files."""
        return [*(one["text"] for one in self.shown("text")),
                *(pathlib.Path(one["path"]).read_bytes() for one in self.shown("file"))]

    def check_destinations(self, other):
        seen, allowed = self.capture.addresses(), addresses(self.relays)
        if self.setting == "direct":
            allowed |= {self.machine.uplink["gateway4"], self.machine.uplink["gateway6"], SSDP}  # port mapping
            allowed |= set(lan_lab.GROUPS if self.lan else ())
            if other.setting == "direct":  # otherwise this person must not know the address
                allowed |= {other.machine.outside4, other.machine.address4, other.machine.address6}
                allowed |= lan_lab.link_local(other.host) if self.lan else set()
            if not (self.has_relay and other.has_relay) and any(re.search(SAYS_DETOUR, run.said()) for run in self.runs):
                allowed |= addresses(other.relays)
        names = {one: f"relay {name}" for name in RELAYS for one in addresses([name])} | {other.machine.outside4: "the contact"}
        assert seen <= allowed, f"the {self.role} ({self.setting}) sent to {sorted(names.get(a, a) for a in seen - allowed)}"
        if self.has_relay or self.role == "sender":
            assert seen, f"the capture of the {self.role} is empty"


class Attempt:
    """One cell. Each kind of the table is a method."""

    def __init__(self, cell, stack):
        self.situation = SITUATIONS[cell.situation]
        self.to, self.wanted = "receiver", []
        self.failure = self.situation.fails(cell)
        self.sender, self.receiver = (Party(cell, role, stack) for role in ROLES)
        self.sender.add(self.receiver)
        self.receiver.add(self.sender)
        self.receiver.fetch()  # leaves prekeys
        if self.situation.asleep:
            self.receiver.subscribe()

    def wait_as_receiver(self, *arguments):
        """Returns the receiver's program once it is registered, or None if the receiver cannot be reached."""
        if self.situation.away or not self.receiver.has_relay:
            return None
        return self.receiver.start(*arguments).says('"registered"')

    def start(self, verb, *arguments):
        timeout = FAILING_TIMEOUT_S if self.failure not in (None, CONTACT) else TIMEOUT_S
        self.deadline = time.monotonic() + timeout + GRACE_S
        return self.sender.start(verb, self.to, *arguments, "--timeout", timeout)

    def wait(self, run, condition=lambda: False):
        """Waits for the end of the sender's program or for the condition, within the time-out."""
        lab.wait_for(lambda: run.process.poll() is not None or condition() or time.monotonic() > self.deadline, 60)
        assert run.process.poll() is not None or condition(), f"the time-out has passed: {errors(run)}"

    def check_end(self, run):
        self.wait(run)
        code, party = self.failure or (0, "")
        expect(f"exit after {errors(run)}", run.wait(5), code)  # also reads the rest of its output
        if self.failure:
            party = party.format(own=address(self.sender.relays[0]), far=address(self.receiver.relays[0]))
            assert re.search(party, "".join(errors(run)[-1:])), f"the last error names another party: {errors(run)}"
            assert self.failure == CONTACT or not re.search(f"(?<!of )({CONTACT[1]})", run.said()), \
                f"the contact is blamed: {errors(run)}"

    def check_hops(self, reports):
        if self.sender.setting == "hidden":
            assert reports and all(len(set(one.get("relays", ()))) >= 3 for one in reports), f"not hidden: {reports}"

    def call(self):
        def both_hear():
            return all(any(one["received"] >= 10 for one in person.shown("status")) for person in (self.sender, self.receiver))

        if self.situation.silent:
            listening = self.wait_as_receiver("listen")
            self.sender.start("call", self.to, *people.QUIET, "--timeout", 8).ends(CONTACT[0])
            listening.interrupt().ends(0)
        answering = self.wait_as_receiver("answer", "--auto", "--once", *people.QUIET)
        calling = self.start("call", *people.QUIET)
        if self.situation.asleep:
            self.receiver.device.next()
            answering = self.receiver.start("answer", "--auto", "--once", *people.QUIET)
        self.wait(calling, both_hear)
        self.check_end(calling.interrupt())
        if self.failure:
            expect("answered calls", self.receiver.shown("answered"), [])
        else:
            assert both_hear(), f"the call ended without voice: {errors(calling)}"
            answering.ends(0)
            self.check_hops(calling.all("hidden"))

    def send(self, messages, *options, stored=False):
        """Sends texts and files. Each arrives once, and a letter's receipt returns. After a refusal nothing arrives."""
        stored, wanted = stored or self.situation.away or "--later" in options, self.wanted
        listening = self.wait_as_receiver("listen", "--dir", self.receiver.folder)
        for message in messages:
            is_text = isinstance(message, str)
            run = self.start("send", *["--text"] * is_text, message, *options)
            self.check_end(run)
            if self.failure:
                break
            expect(f"result after {errors(run)}", run.all()[-1]["result"], "kept" if stored else "sent")
            wanted.append(message if is_text else message.read_bytes())
            if not stored:
                self.check_hops(run.all()[-1:])
                expect("use of the LAN", run.all()[-1].get("way") == "lan",
                       self.situation.lan and self.sender.setting == self.receiver.setting == "direct")
        if self.situation.asleep:
            expect("lifetime of the push", self.receiver.device.next().headers["ttl"], "86400")
        if listening:
            lab.wait_for(lambda: len(self.receiver.received()) >= len(wanted), 10, lambda: f"arrival: {listening.said()}")
            listening.interrupt().ends(0)
        self.receiver.fetch()
        assert self.receiver.received() == wanted, f"{[one[:12] for one in self.receiver.received()]} arrived"
        if stored and wanted and self.sender.has_relay:
            self.sender.fetch()
            expect("receipts", [one["state"] for one in self.sender.run("sent")], ["received"] * len(wanted))

    def text(self):
        self.send(["first", "second"])  # the first one starts a thread, so a hidden second one takes a box
        if self.situation.silent and self.sender.setting != "hidden":
            host = self.receiver.host
            expect("nft", lab.run_in(host, "nft", STALL).stderr, "")
            self.receiver.stack.callback(lab.run_in, host, "nft", "delete table ip stall")
            self.send(["long" * 300], "--now")
            assert re.search("counter packets [1-9]", lab.run_in(host, "nft", "list table ip stall").stdout), "no stall"

    def file(self):
        self.send([FILES[SMALL], FILES[LARGE]])

    def name(self):
        name, relay = os.urandom(8).hex(), self.receiver.relays[0]
        if self.receiver.has_relay:
            self.receiver.run("name", "claim", name)
        host = address(relay, on_card=True)
        self.to = f"@{name}@{f'[{host}]' if ':' in host else host}#{KEYS[relay]}"
        self.send(["named"], "--later")

    def device(self):
        further = self.receiver.add_device() if self.receiver.has_relay else None
        if self.situation.lan:  # the LAN reaches one device until a letter has shown the device list to the sender
            self.send(["shows the list"], "--later")
        self.send(["to both"], stored=True)
        if further:
            further.fetch()
            expect("at the further device", further.received(), self.receiver.received())

    def room(self):
        def all_hear():
            return all(any(alone or any(member["received"] >= 10 for member in status["members"])
                           for status in run.all("status")) for run in runs)

        card, alone = self.receiver.make_room(), self.failure or self.situation.away
        runs = [] if alone else [self.receiver.start("room", "join", "work", *people.QUIET).says('"entered"')]
        self.to = "join"
        runs.append(self.start("room", card, *people.QUIET))
        self.wait(runs[-1], all_hear)
        self.check_end(runs[-1].interrupt())
        assert self.failure or all_hear(), f"the room has ended without voice: {errors(runs[-1])}"
        assert self.failure or "through circuits" not in runs[-1].errors(), f"no trunk has served: {errors(runs[-1])}"

    def letter(self):
        self.send(["letter", FILES[SMALL]], "--later")


def passes(cell):
    """Runs a cell, and prints its faults. The destinations are checked after another fault, too."""
    faults, begin = [], time.monotonic()

    @contextlib.contextmanager
    def noting():
        try:
            yield
        except AssertionError as error:
            faults.append(" ".join(str(error).split()))

    attempt = None
    with noting(), contextlib.ExitStack() as stack:
        attempt = Attempt(cell, stack)
        getattr(attempt, cell.kind)()
    if attempt:
        for person, other in (attempt.sender, attempt.receiver), (attempt.receiver, attempt.sender):
            with noting():
                person.check_destinations(other)
    line = f"{'FAIL' if faults else 'ok':<8}{cell}  {time.monotonic() - begin:.1f} s"
    print("  -- ".join([line, *faults]) + "\n", end="", flush=True)
    return not faults


def failures(situations):
    """Runs the situations side by side. The cells of one situation share its hosts, so they take turns."""
    return sum(exposure_lab.each(lambda one: sum(not passes(cell) for cell in CELLS if cell.situation == one), situations))


CELLS = choose(sys.argv[1:] or os.environ.get("CELLS", "").split())
CHOSEN = list(dict.fromkeys(cell.situation for cell in CELLS))
exposure_lab.enter(CHOSEN)
FILES = {size: people.file(f"file-{size}", size) for size in (LARGE, SMALL)}
failed = failures([one for one in CHOSEN if not exposure_lab.has_outage(one)])
exposure_lab.begin_outages()
failed += failures([one for one in CHOSEN if exposure_lab.has_outage(one)])
print(f"{failed} of {len(CELLS)} cells failed")
sys.exit(1 if failed else 0)
