#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# needs: build/asan/tests/application
"""Applications of client.h: those of docs/users/library.md, and one under ASan that does everything on its own event loop."""
import os
import pathlib
import re
import signal
import subprocess

import calls
import lab
from fixtures.clients import Application, Person
from lab import check, expect

lab.enter(registration_lines="keepalive = 2", front_lines="enabled = yes", services_lines="enabled = yes\n[names]\npuzzle = 8")
calls.begin()
DIR = pathlib.Path(lab.LAB_DIR)
FILE = pathlib.Path(__file__)
for who, whom in ("alice", "bob"), ("bob", "alice"):
    calls.Run(who, "contacts", "add", whom, calls.CARDS[whom]).ends(0)
    calls.Run(who, "mail").ends(0)


@check("the programs of the manual have 25 lines at most, and reach a contact who is away")
def _():
    page = (lab.ROOT / "docs/users/library.md").read_text()
    for name, source in zip(("inbox", "tell"), re.findall(r"```c\n(.*?)```", page, re.S), strict=True):
        assert source.count("\n") <= 25
        (DIR / f"{name}.c").write_text(source)
    env = dict(os.environ, PREFIX="/opt/client", DESTDIR=str(DIR), RELAY=lab.RELAY4, PKG_CONFIG_SYSROOT_DIR=str(DIR),
               PKG_CONFIG_PATH=f"{DIR}/opt/client/lib/pkgconfig", LD_LIBRARY_PATH=f"{DIR}/opt/client/lib")
    subprocess.run(["scripts/install-files", "client"], cwd=lab.ROOT, env=env, check=True, stdout=subprocess.DEVNULL)
    done = lab.run_in("client", "bash", "-ec", re.search(r"```sh\n(.*?)```", page, re.S)[1], cwd=DIR, env=env, timeout=90)
    assert done.returncode == 0 and re.match(r"unknown \S+: at noon\?\n", done.stdout), done


@check("one process listens, talks and sends at once, and texts keep their order")
def _():
    (DIR / "in").mkdir()
    (DIR / "large").write_bytes(os.urandom(1 << 21))
    bob = Application("bob", f"add alice {calls.CARDS['alice']}", f"set dir {DIR}/in", "listen", "calls")
    bob.got("REGISTERED", 2)
    alice = Application("alice", f"add bob {calls.CARDS['bob']}", "set timeout 30", "listen", "call bob")
    call = bob.got("INCOMING")[0]["of"]
    bob.say(f"accept {call}")
    alice.got("ANSWERED")
    alice.say("\n".join([f"file bob {DIR}/large", *(f"text bob {i}" for i in range(12))]))
    expect("texts", [(e["name"], e["text"]) for e in bob.got("TEXT", 12)], [("alice", str(i)) for i in range(12)])
    assert pathlib.Path(bob.got("FILE")[0]["path"]).read_bytes() == (DIR / "large").read_bytes()
    expect("ids", len({event["id"] for event in alice.got("DELIVERED", 13)}), 13)
    bob.event("heard")
    bob.say(f"mute {call}")
    lab.wait_for(lambda: any(event.get("muted") for event in bob.all("CALL")), 15, "a call that is muted by its own id")
    bob.say(f"end {call}")
    expect("the end", alice.got("HUNG_UP")[0]["why"], "by_peer")
    alice.quit()
    bob.quit()


@check("texts to a name keep their order, and share one lookup")
def _():
    bob = Application("bob", "name claim bob", "listen")
    expect("claim", bob.got("NAME")[0]["result"], "claimed")
    bob.got("REGISTERED")
    alice = Application("alice", "set timeout 30", *(f"text @bob {i}" for i in range(6)))
    expect("texts", [event["text"] for event in bob.got("TEXT", 6)], list("012345"))
    alice.got("DELIVERED", 6)
    expect("lookups", [event["contact"] for event in alice.all("NAME") if event["result"] == "found"], ["bob"])
    alice.quit()
    bob.quit()


@check("a letter has its receipt only after the application has taken it")
def _():
    alice = Application("alice", "listen", "text bob later")
    stored = alice.got("STORED")[0]
    for commands, code in (("refuse", "sync"), 1), (("sync",), 0):
        expect("receipts", alice.all("RECEIPT"), [])
        bob = Application("bob", *commands)
        expect("sync", (bob.got("DONE")[0]["code"], [event["text"] for event in bob.all("TEXT")]), (code, ["later"]))
        expect("its reason", bob.all("DONE")[0].get("reason"), "NOT_TAKEN" if code else None)
        bob.quit()
    expect("receipt", [(event["id"], event["state"]) for event in alice.got("RECEIPT")], [(stored["id"], "received")])
    alice.quit()


@check("an accepted offer can be cancelled, and else its message has its id")
def _():
    bob = Application("bob", "set ask yes", f"set dir {DIR}/in", "listen")
    bob.got("REGISTERED")
    alice = Application("alice", "set timeout 600", f"file bob {FILE}", f"file bob {lab.__file__}")
    offer = bob.got("OFFER")[0]["of"]
    alice.process.send_signal(signal.SIGSTOP)
    bob.say(f"accept {offer}\nend {offer}\nsync")
    bob.got("DONE")
    alice.process.send_signal(signal.SIGCONT)
    offer = bob.got("OFFER", 2)[1]["of"]
    bob.say(f"accept {offer}")
    alice.got("DELIVERED")
    expect("files", [(event["of"], event["path"]) for event in bob.got("FILE")], [(offer, f"{DIR}/in/lab.py")])
    expect("failures", len(alice.all("FAILED")), 1)
    alice.quit()
    bob.quit()


@check("the reason of a failure is its cause, not a later notice")
def _():
    dave, erin = (Person("peer").identify("--relay", lab.RELAY4) for _ in range(2))
    dave.run("mail")
    for content in (FILE,), ("--text", "hello"):
        erin.run("send", dave.card, "--later", *content)
    with Application(dave.name, "refuse", "sync") as client:
        expect("reasons", (client.event("DONE")["reason"], client.all("NOTICE")[-1]["effect"]), ("NOT_TAKEN", "FILE_WAITS"))


@check("the reason of a relay's refusal tells what to do")
def _():
    dave = Person("peer").identify("--relay", lab.RELAY4, "--relay-key", "B" * 42 + "A")
    with Application(dave.name, "listen") as client:
        expect("reason", client.event("NOTICE")["reason"], "WRONG_RELAY_KEY")


@check("a fetch of letters pins the relay's key, and the next one checks it")
def _():
    dave = Person("peer").identify("--relay", lab.RELAY4)
    dave.run("mail")
    pin, = DIR.glob(f"{dave.name}.id.pin-*")
    expect("the pin", pin.read_text(), lab.status()["registration"]["relay_key"])
    pin.write_text("B" * 42 + "A")
    with Application(dave.name, "sync") as client:
        expect("reason", client.event("DONE")["reason"], "WRONG_RELAY_KEY")
    dave.run("id", "--relay-key", lab.status()["registration"]["relay_key"])
    dave.run("mail")
    expect("the pin stays", pin.exists(), False)


@check("both ends tell causes apart by their codes, with every sentence replaced by x")
def _():
    for setting, here, there in ("limit 1", "DECLINED_FILES", "NO_FOLDER"), (f"dir {DIR}/in", "DECLINED_SIZE", "OVER_LIMIT"):
        bob = Application("bob", "terse", "set limit 1", f"set {setting}", "listen")
        bob.got("REGISTERED")
        alice = Application("alice", "terse", "set timeout 600", f"file bob {lab.__file__}")
        failed, notice = alice.got("FAILED")[0], bob.got("NOTICE")[0]
        expect("the sender", (failed["reason"], failed["message"], alice.got("DONE")[0]["reason"]), (here, "x", here))
        expect("the receiver", (notice["reason"], notice["effect"], notice["name"]), (there, "FILE_DECLINED", "alice"))
        alice.quit()
        bob.quit()


@check("closing ends each operation, gives each message one outcome, and leaks nothing")
def _():
    bob = Application("bob", "set ask yes", "listen", "calls")
    bob.got("REGISTERED", 2)
    alice = Application("alice", "set timeout 600", "call bob", "text bob asked", "text bob waits",
                        f"file {calls.CARDS['nowhere']} {DIR}/large", "listen", "calls", "sync")
    offer = bob.got("OFFER")[0]["of"]
    bob.got("INCOMING")
    alice.quit()
    expect("outcomes", [event["result"] for event in alice.all("FAILED")], ["interrupted"] * 3)
    expect("ends", sorted(event["of"] for event in alice.all("DONE")), list(range(1, 8)))
    expect("the offer", bob.got("OFFER_GONE")[0]["of"], offer)
    bob.quit()


@check("a listener fetches the letter that came before it had noticed the relay's restart")
def _():
    expect("send", calls.Run("alice", "send", "bob", "--later", "--text", "before").wait(60), 0)
    alice, bob = Application("alice", "listen"), Application("bob", "listen")
    alice.got("RECEIPT")  # Bob has finished his first fetch
    bob.got("REGISTERED")
    bob.process.send_signal(signal.SIGSTOP)
    lab.shell("for name in services front controlplane dataplane; do lab_stop $name TERM; done; lab_relay_start")
    alice.say("text bob after")
    alice.got("STORED")
    bob.process.send_signal(signal.SIGCONT)
    expect("texts", [event["text"] for event in bob.got("TEXT", 2)], ["before", "after"])


lab.run_checks()
