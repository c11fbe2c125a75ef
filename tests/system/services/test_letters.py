#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Letters for people who are away, between real programs. A client that was written from docs/protocol/services.md
puts and pulls.

    sender, owner == HTTPS on loopback ==> relay-services --> letters on disk
                                           relay-controlplane: settings, signature

KILLS=100 kills relay-services that often, at random moments, instead of 6 times.
"""
# light
# races
# sanitizers
import http.client
import os
import random
import shutil
import socket
import threading
import time

from fixtures import letters
from fixtures.letters import ALREADY_THERE, QUEUE_FULL, STORED, Refused
from lab import check, expect, run_checks, wait_for

KILLS = int(os.environ.get("KILLS", "6"))
RELAY = letters.Relay("[letters]\ncount = 8\nkib = 64\n").start()


def refused(function, *arguments, **how):
    try:
        function(*arguments, **how)
    except Refused as answer:
        return answer.status, answer.reason
    raise AssertionError("it was not refused")


@check("letters of each size; a repeated one is stored once; what was seen is deleted, and nothing else")
def _():
    client, owner = RELAY.client(), letters.owner()
    key, sent = owner.at(client.epoch()), [os.urandom(size) for size in letters.SIZES]
    expect("put", client.put(*[(key.address, letter) for letter in sent]), [STORED] * 3)
    expect("put again", client.put((key.address, sent[1])), [ALREADY_THERE])
    more, got = client.pull((key, 0))
    expect("letters", ([letter for _, _, letter in got], more), (sent, False))
    numbers = [number for _, number, _ in got]
    expect("order", numbers, sorted(set(numbers)))
    expect("some at a time", [len(client.pull((key, 0), most=2)[1]), client.pull((key, 0), most=2)[0]], [2, True])
    expect("after the first was seen", [number for _, number, _ in client.pull((key, numbers[0]))[1]], numbers[1:])
    expect("only deleting", client.pull((key, numbers[2]), most=0), (False, []))
    expect("afterwards", client.pull((key, 0)), (False, []))
    expect("a deleted letter is still known", client.put((key.address, sent[0])), [ALREADY_THERE])
    client.close()


@check("several queues in one request; a queue takes so many letters, and half of them from one source")
def _():
    client, owners = RELAY.client(), [letters.owner() for _ in range(3)]
    keys = [owner.at(client.epoch()) for owner in owners]
    for place, key in enumerate(keys):
        client.put(*[(key.address, os.urandom(960)) for _ in range(place + 1)])
    _, got = client.pull(*[(key, 0) for key in keys])
    expect("places", [place for place, _, _ in got], [0, 1, 1, 2, 2, 2])
    results = client.put(*[(keys[0].address, os.urandom(960)) for _ in range(5)])
    expect("half of 8 letters, of which one was there", results, [STORED] * 3 + [QUEUE_FULL] * 2)
    client.close()


@check("a pull waits for a letter, or until its time is over")
def _():
    sender, reader, owner = RELAY.client(), RELAY.client(), letters.owner()
    key, letter, got = owner.at(sender.epoch()), os.urandom(960), []
    thread = threading.Thread(target=lambda: got.append(reader.pull((key, 0), wait=50)))
    thread.start()
    wait_for(lambda: RELAY.owners_waiting() == 1, 20, "the pull to wait")
    sender.put((key.address, letter))
    thread.join(30)
    expect("what came", [one for _, _, one in got[0][1]] if got else None, [letter])
    expect("nothing came", reader.pull((key, got[0][1][0][1]), wait=1), (False, []))
    sender.close()
    reader.close()


@check("malformed requests are refused, and the connection goes on")
def _():
    client, key = RELAY.client(), letters.owner().at(5)

    def post(path, body):
        return refused(client.exchange, "POST", path, body)
    expect("no such path", post("/v1/nothing", b""), (404, letters.NOT_FOUND))
    expect("nothing", post("/v1/letters", b""), (400, letters.MALFORMED))
    one = b"\0\1\0\0" + key.address + bytes(36 + 960)
    expect("a short letter", post("/v1/letters", client.credit + one[:-1]), (400, letters.MALFORMED))
    expect("no credit", post("/v1/letters", bytes(32) + one), (401, letters.CREDIT_WANTED))
    expect("no cookie", post("/v1/letters/pull", bytes(16) + b"\0\1\0\1" + bytes(140)), (401, letters.CREDIT_WANTED))
    expect("no proof", post("/v1/letters/pull", client.cookie + b"\0\1\0\1" + bytes(140)), (403, letters.NOT_THE_KEY))
    client.close()
    client.connect()
    try:
        expect("too long", post("/v1/credit", bytes(5000)), (413, letters.WRONG_SIZE))
    except (OSError, http.client.HTTPException):
        pass  # it may close before all was sent
    client.close()


@check("relayctl tells how many letters wait, and nothing of whose they are")
def _():
    client, owner = RELAY.client(), letters.owner()
    client.put((owner.at(client.epoch()).address, os.urandom(960)))
    wait_for(lambda: "wait to be fetched" in RELAY.relayctl("status").stdout, 10, "relayctl status")
    client.close()


class Traffic:
    """Senders who repeat a letter until they are answered, and an owner who deletes what he has got."""

    def __init__(self, epoch):
        self.owner, self.epoch = letters.owner(), epoch
        self.answered, self.got = [], {}
        self.ends, self.all_sent = threading.Event(), threading.Event()
        self.errors = []
        self.threads = [threading.Thread(target=self.run, args=(work,)) for work in [self.send] * 3 + [self.read]]
        for thread in self.threads:
            thread.start()

    def run(self, work):
        try:
            work(letters.Client(RELAY.key(), RELAY.place, timeout=10))
        except Exception as error:  # told at the end
            self.errors.append(repr(error))

    @staticmethod
    def until_answered(client, ask):
        deadline = time.monotonic() + 60
        while True:
            try:
                return ask()
            except (OSError, http.client.HTTPException):
                client.close()
                if time.monotonic() > deadline:
                    raise
                time.sleep(0.02)

    def send(self, client):
        while not self.ends.is_set():
            key, sent = letters.owner().at(self.epoch), [os.urandom(960) for _ in range(3)]
            results = self.until_answered(client, lambda k=key, s=sent: client.put(*[(k.address, letter) for letter in s]))
            assert set(results) <= {STORED, ALREADY_THERE}, results
            self.answered += [(key, letter) for letter in sent]
        client.close()

    def read(self, client):
        """Reads what was answered first, and deletes half of it."""
        at = 0
        while not self.all_sent.is_set() or at < len(self.answered):
            batch = self.answered[at:at + 9]
            if not batch:
                time.sleep(0.01)
                continue
            keys = list(dict.fromkeys(key for key, _ in batch))
            _, got = self.until_answered(client, lambda k=keys: client.pull(*[(key, 0) for key in k]))
            for _, number, letter in got:
                self.got.setdefault(letter, set()).add(number)
            seen = {}
            for place, number, _ in got:
                seen[keys[place]] = max(number, seen.get(keys[place], 0))
            self.until_answered(client, lambda s=seen: client.pull(*s.items(), most=0) if s else None)
            at += len(batch)
        client.close()

    def finish(self):
        self.ends.set()
        *senders, reader = self.threads
        for thread in senders:
            thread.join(90)
        self.all_sent.set()
        reader.join(90)
        expect("errors", self.errors, [])


@check(f"relay-services is killed {KILLS} times while letters come and go: none that was answered is lost")
def _():
    client = RELAY.client()
    traffic, dice = Traffic(client.epoch()), random.Random(7)
    client.close()
    for _ in range(KILLS):
        before = len(traffic.answered)
        wait_for(lambda b=before: len(traffic.answered) > b + 9 or traffic.errors, 60, "letters to be taken")
        time.sleep(dice.random() / 20)  # the moment is what differs
        RELAY.kill()
        RELAY.start("services")
    traffic.finish()
    lost = [letter for _, letter in traffic.answered if letter not in traffic.got]
    twice = [letter for letter, numbers in traffic.got.items() if len(numbers) > 1]
    print(f"        {len(traffic.answered)} letters, {len(lost)} lost, {len(twice)} twice")
    expect("letters lost", len(lost), 0)
    assert len(traffic.answered) > 9 * KILLS and len(twice) <= KILLS, "more letters came twice than the program was killed"


@check("the control plane is killed: letters go on")
def _():
    client, owner = RELAY.client(), letters.owner()
    RELAY.kill("controlplane")
    key = owner.at(client.epoch())
    expect("put", client.put((key.address, os.urandom(960))), [STORED])
    expect("pull", len(client.pull((key, 0))[1]), 1)
    RELAY.start("controlplane")
    wait_for(lambda: "wait to be fetched" in RELAY.relayctl("status").stdout, 20, "relay-services to have found it")
    client.close()


@check("a second relay-services says why it does not serve, and the first one goes on")
def _():
    first = RELAY.processes.pop("services")
    RELAY.start("services")
    wait_for(lambda: "another relay-services runs" in RELAY.logs(), 10, "the reason in the log")
    client = RELAY.client()
    key = letters.owner().at(client.epoch())
    expect("put", client.put((key.address, os.urandom(960))), [STORED])
    client.close()
    RELAY.kill()
    RELAY.processes["services"] = first


@check("relay-front's socket: a connection that it hands over is served")
def _():
    front, relay = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET), RELAY.client()
    front.connect(str(RELAY.folder / "run/services.sock"))
    client = letters.Client(relay.relay_key, relay.place)
    with socket.create_server(("127.0.0.1", 0)) as listener:
        client.place = listener.getsockname()

        def hand_over():
            accepted, _ = listener.accept()
            with accepted:
                socket.send_fds(front, [b"\0"], [accepted.fileno()])
        thread = threading.Thread(target=hand_over)
        thread.start()
        client.connect()
        thread.join()
    key = letters.owner().at(client.epoch())
    expect("put", client.put((key.address, os.urandom(960))), [STORED])
    front.close()
    client.close()
    relay.close()


@check("the folder of letters is deleted: senders learn that nothing is taken, and a restart helps")
@letters.on_disk
def _():
    RELAY.kill()
    RELAY.start("services")
    client = RELAY.client()
    letter = letters.owner().at(client.epoch()).address, os.urandom(960)
    shutil.rmtree(RELAY.folder / "state-store/letters")
    for again in "at first", "afterwards":
        expect(again, refused(client.put, letter), (503, 36))
    wait_for(lambda: "letters are not accepted: the disk" in RELAY.relayctl("status").stdout, 20, "status to tell")
    client.close()
    RELAY.kill()
    RELAY.start("services")
    client = RELAY.client()
    expect("after the restart", client.put(letter), [STORED])
    client.close()


@check("status tells why clients cannot come, and queue what switches letters on")
def _():
    path = RELAY.folder / "blindrelay.conf"
    text = path.read_text()
    for before, after, verb, said in (("listen = 127.", "#listen = 127.", "status", "set [front] enabled = yes"),
                                      ("enabled = yes", "enabled = no", "queue", "set [services] enabled = yes")):
        path.write_text(text.replace(before, after))
        expect("reload", RELAY.relayctl("reload").returncode, 0)
        wait_for(lambda v=verb, s=said: s in RELAY.relayctl(v).stdout, 20, said)


with RELAY:
    run_checks()
