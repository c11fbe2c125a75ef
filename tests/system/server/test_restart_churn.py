#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""The dataplane is killed at seeded moments while clients come and go. No confirmed mapping is lost, and no ended one returns.

Each second kill hits the next dataplane within a millisecond after it has got the ledger.
In each gap, a letter passes on connections from before the first kill. A trunk never has a key and a nonce twice.
KILLS=4 and SEED=1 are the defaults."""
import base64
import collections
import concurrent.futures
import contextlib
import os
import pathlib
import random
import signal
import threading
import time

import lab
from fixtures import letters, relay_peer
from fixtures.restart_lab import Call, await_status, ledgers, new_keeper, run, start
from lab import expect
from turn_client import Client

lab.enter(workers=2, turn_lines="quota = 0\nprefix-quota = 0", guard_lines="punts = 1000000\npunts-with-allocation = 1000000",
          front_lines="enabled = yes", services_lines="enabled = yes", federation_lines="mode = open")
KEY = base64.b64decode(lab.status()["registration"]["relay_key"])
DICE = random.Random(int(os.environ.get("SEED", "1")))
Client.exchange.__defaults__ = (lab.patient(30), True)  # a request outlasts two starts
pause = threading.Event()


class Trunk(relay_peer.Peer):
    """Another relay, which captures every frame that it gets, and keeps the key of every handshake."""

    def __init__(self):
        super().__init__(lab.udp("peer", lab.PEER4), (lab.RELAY4, 3478), None, KEY)
        self.capture, self.keys = lab.Frames("peer", "p0"), []
        self.used = collections.Counter()  # of (key, nonce)

    def renew(self):
        self.session, self.instance, self.inbox = os.urandom(8), os.urandom(8), []
        self.dial()
        self.keys.append(self.receiving)
        self.take_control(relay_peer.PING, lab.patient(5))
        for _ in range(3):
            self.ping()
            self.take_control(relay_peer.PONG, lab.patient(5))

    def ping(self):
        self.send(self.seal(self.control(relay_peer.PING, bytes(28))))

    def key_of(self, frame):
        for key in reversed(self.keys):
            with contextlib.suppress(relay_peer.InvalidTag):
                key.decrypt(frame[2:3] + bytes(3) + frame[8:16], frame[16:], frame[:16])
                return key.encrypt(bytes(12), b"", None)  # equal for equal keys
        raise AssertionError("a frame has a key of no handshake")

    def check_capture(self):
        while packet := self.capture.next(lambda one: not one["outgoing"] and one["source_port"] == 3478, 0):
            if (frame := packet["data"])[:2] == bytes([8, relay_peer.FRAME]):
                self.used[self.key_of(frame), frame[2], frame[8:16]] += 1
        expect("uses of one key and nonce", max(self.used.values()), 1)
        expect("keys in the capture", len({key for key, *_ in self.used}), len(self.keys))


class Mailbox:
    """A sender and a recipient. Neither connects a second time."""

    def __init__(self):
        self.sender, self.recipient = (letters.Client(KEY, (lab.RELAY4, 443)) for _ in range(2))
        await_status("wait to be fetched")
        for client in self.sender, self.recipient:
            with lab.namespace("client"):
                client.connect()
            client.connection.auto_open = False

    def pass_letter(self):
        queue, letter = letters.owner().at(self.sender.epoch()), os.urandom(letters.SIZES[0])
        expect("put", self.sender.put((queue.address, letter)), [letters.STORED])
        expect("pulled", [body for *_, body in self.recipient.pull((queue, 0))[1]], [letter])


def churn(calls, dice):
    """Begins and ends calls until the pause. Returns how many it has ended."""
    ended = 0
    while not pause.is_set():
        calls.append(Call(channel=dice.random() < 0.5, address=f"11.0.0.{dice.choice((2, 4))}"))
        if len(calls) > 8:
            call = calls.pop(dice.randrange(len(calls)))
            expect("Refresh", call.client.refresh(0).code, {0, 437})  # 437: the kill took the first answer
            call.client.close()
            call.peer.close()
            ended += 1
    return ended


def kill_during_replay():
    """Holds the offer back, so that the dataplane waits just before its replay. Returns true if the kill precedes the deposit."""
    offered = ledgers()[0].stat().st_ino
    await_status("calls wait")
    run('rm $LAB_DIR/run/dataplane.sock; lab_spawn dataplane relay "$LAB_BIN/relay-dataplane" -c "$LAB_CONFIG"')
    process = lab.pid("dataplane")
    # The dataplane also asks the keeper once before it opens its ports.
    lab.wait_for(lambda: "socket:" in pathlib.Path(f"/proc/{process}/maps").read_text(), 30, "the rings of its first port")
    os.kill(lab.pid("controlplane"), signal.SIGSTOP)
    try:
        lab.wait_for(pathlib.Path(lab.LAB_DIR, "run/dataplane.sock").exists, 30, "its socket")
        lab.wait_for(lambda: pathlib.Path(f"/proc/{process}/net/unix").read_text().count("ledger.sock") == 2, 10, "it to ask")
    finally:
        os.kill(lab.pid("controlplane"), signal.SIGCONT)
    time.sleep(DICE.uniform(0, 0.001))
    os.kill(process, signal.SIGKILL)
    run("lab_wait 10 'its end' lab_gone $(<$LAB_DIR/dataplane.pid); lab_ctl status || true")
    return ledgers()[0].stat().st_ino == offered


groups, in_replay, all_ended = [[], [], []], 0, 0
trunk, mailbox = Trunk(), Mailbox()
for _ in range(int(os.environ.get("KILLS", "4")) // 2):
    new_keeper()
    trunk.renew()
    pause.clear()
    lab.CLIENT_ENDPOINTS.clear()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        jobs = [pool.submit(churn, group, random.Random(DICE.random())) for group in groups]
        time.sleep(DICE.uniform(0.05, 0.3))
        os.kill(lab.pid("dataplane"), signal.SIGKILL)
        pause.set()
        run("lab_wait 10 'its end' lab_gone $(<$LAB_DIR/dataplane.pid)")
        in_replay += kill_during_replay()
        mailbox.pass_letter()
        start()
        trunk.ping()  # a dataplane that had the old key again would answer with a used nonce
        all_ended += sum(job.result() for job in jobs)
    live = sum(groups, [])
    expect("allocations", lab.status()["allocations"], len(live))
    for one in live:
        one.goes_on()
    trunk.check_capture()
print(f"{all_ended} calls began and ended; {in_replay} kills came between connection and deposit")
print(f"the trunk had {len(trunk.used)} frames under {len(trunk.keys)} keys")
