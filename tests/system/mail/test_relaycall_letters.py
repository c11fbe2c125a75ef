#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""People who are never there at the same time: the relay keeps lines and files for them, and receipts come back.

    alice (client) 11.0.0.2 == 11.0.0.1 relay 11.0.1.1 == 11.0.1.2 bob (peer)
"""
import base64
import contextlib
import os
import pathlib
import random
import subprocess
import sys

import calls
import lab
from lab import check, expect

lab.enter(front_lines="enabled = yes", services_lines="enabled = yes")
calls.begin()
OTHER_KEY = base64.b64encode(bytes(range(32))).decode()


def finish(started, code=0, said=""):
    """Its events. said: words on stderr, where there is nothing else to be."""
    seen, errors = started.wait(60), started.errors()
    assert seen == code and (said in errors if said else not errors), f"{started.process.args[8:]}: {seen}, {errors}"
    return [event for event in started.events if event.get("event") != "end of output"]


def run(who, *arguments, **how):
    return finish(calls.Run(who, *arguments), **how)


def stored_bytes():
    """Of files, at the relay."""
    return sum(file.stat().st_size for file in pathlib.Path(lab.LAB_DIR, "state-store/blobs").rglob("*") if file.is_file())


def sent(who):
    return [(line["to"], line.get("text", line.get("name")), line["state"]) for line in run(who, "sent")]


@contextlib.contextmanager
def filtered(where, *rules):
    """What leaves there has to pass them."""
    expect("nft", lab.run_in(where, "nft", "add table inet test; add chain inet test out { type filter hook output priority 0; };"
                             + ";".join(f"add rule inet test out {rule}" for rule in rules)).stderr, "")
    try:
        yield
    finally:
        expect("nft", lab.run_in(where, "nft", "delete table inet test").stderr, "")


def slow(where):
    """What leaves there for or from port 443 has 3 MB/s, so that programs can be ended in the middle."""
    limit = "limit rate over 3 mbytes/second burst 64 kbytes drop"
    return filtered(where, f"tcp dport 443 {limit}", f"tcp sport 443 {limit}")


def card(*relays):
    """Of `nowhere`, who is from now on reached there."""
    return run("nowhere", "id", *relays)[0]["contact"]


@check("who has left no keys cannot be written to, and the message says what to do")
def _():
    run("alice", "contacts", "add", "bob", calls.CARDS["bob"])
    run("bob", "contacts", "add", "alice", calls.CARDS["alice"])
    run("alice", "send", "bob", "--text", "hello", code=4, said="has to run relaycall listen, answer or mail once")
    run("alice", "send", "bob", "--text", "hello", "--now", code=4, said="not registered at its relay")
    expect("sent", sent("alice"), [])


@check("a proxy that does not answer is not taken for a silent relay")
def _():
    os.environ["https_proxy"] = f"http://{lab.RELAY4}:9"
    try:
        run("alice", "mail", "--timeout", 1, code=3,
            said="cannot be reached at 11.0.0.1:443 through the proxy (Connection refused)")
    finally:
        del os.environ["https_proxy"]


@check("a line for somebody who is away, and its receipt")
def _():
    run("bob", "mail")  # leaves keys
    kept = run("alice", "send", "bob", "--text", "hello")
    expect("kept", [(event["result"], event["bytes"]) for event in kept], [("kept", 5)])
    expect("sent", sent("alice"), [("bob", "hello", "stored")])
    there = lab.run_in("client", "unshare", "-m", "bash", "-c",
                       'mount --bind "$0" "$0" && mount -o remount,bind,ro "$0" && exec "$@"', lab.LAB_DIR,
                       lab.LAB_BIN + "/relaycall", "--identity", calls.path("alice.id"), "sent")
    expect("sent, where nothing can be written", (there.returncode, 'to bob: "hello"  stored until' in there.stdout), (0, True))
    expect("text", [(event["name"], event["text"]) for event in run("bob", "mail")], [("alice", "hello")])
    run("alice", "mail")
    expect("sent", sent("alice"), [("bob", "", "received")])
    expect("id", run("alice", "sent")[0]["id"], kept[0]["id"])
    assert b"hello" not in pathlib.Path(calls.path("alice.id.letters")).read_bytes(), "the text stays after its receipt"


@check("how a text begins is told in whole characters, and what is no text in others")
def _():
    no_text = b"\xff\x1b[m".decode(errors="surrogateescape")
    for text, begins in (("ü" * 100, "ü" * 47), ("a" + "ü" * 99, "a" + "ü" * 47), ("€" * 99, "€" * 31),
                         ("ab" + "😀" * 99, "ab" + "😀" * 23), (no_text, "??[m")):
        run("alice", "send", "bob", "--later", "--text", text)
        expect("beginning", sent("alice")[-1][1], begins)
    expect("texts", len(run("bob", "mail")), 5)


@check("who listens gets what was kept, lines by a call, and at once what comes to the relay")
def _():
    run("alice", "send", "bob", "--text", "kept")
    listening = calls.Run("bob", "listen")
    expect("text", listening.event("text")["text"], "kept")
    listening.event("registered")
    expect("result", run("alice", "send", "bob", "--text", "called")[0]["result"], "sent")
    expect("text", listening.event("text", 2)["text"], "called")
    run("alice", "send", "bob", "--later", "--text", "told at once")
    expect("text", listening.event("text", 3)["text"], "told at once")
    listening.interrupt()
    expect("exit of listen", listening.wait(10), 0)


@check("answer alone gets first letters, too, and leaves them to a listen that runs beside it")
def _():
    carol = calls.CARDS["carol"]
    answering = calls.answer("carol", "--in", "silence", "--out", "none")
    lab.wait_for(lambda: calls.Run("alice", "send", carol, "--later", "--text", "first").wait(20) == 0, 20, "keys of carol")
    expect("text", answering.event("text")["text"], "first")
    listening = calls.Run("carol", "listen")
    listening.event("registered")
    run("alice", "send", carol, "--later", "--text", "second")
    expect("text", listening.event("text")["text"], "second")
    answering.interrupt()
    expect("exit of answer", answering.wait(10), 0)
    expect("texts of answer", [event["text"] for event in answering.events if event["event"] == "text"], ["first"])


@check("a file, broken off at both ends, arrives whole")
def _():
    photo, folder = pathlib.Path(calls.path("photo.jpg")), pathlib.Path(calls.path("files"))
    photo.write_bytes(random.Random(20).randbytes(9_000_000))
    folder.mkdir()
    with slow("client"):
        upload = calls.Run("alice", "send", "bob", photo)
        lab.wait_for(lambda: stored_bytes() > 4_000_000, 60, "the first chunk at the relay")
        upload.process.kill()
    expect("result", run("alice", "send", "bob", photo)[0]["result"], "kept")
    run("bob", "mail", said="waits at the relay until")
    with slow("relay"):
        download = calls.Run("bob", "mail", "--dir", folder)
        lab.wait_for(lambda: sum(part.stat().st_size for part in folder.iterdir()) > 4_000_000, 60, "the first chunk here")
        download.process.kill()
    came = run("bob", "mail", "--dir", folder)
    expect("file", [(event["name"], event["path"], event["bytes"]) for event in came],
           [("alice", str(folder / "photo.jpg"), 9_000_000)])
    assert (folder / "photo.jpg").read_bytes() == photo.read_bytes(), "the file is another one"
    expect("left in the folder", len(list(folder.iterdir())), 1)
    run("alice", "mail")
    expect("sent", sent("alice")[-1], ("bob", "photo.jpg", "received"))


@check("where only TCP port 443 leaves, lines go and come")
def _():
    only = "meta l4proto udp drop", "tcp dport != 443 drop"
    with filtered("client", *only), filtered("peer", *only):
        expect("result", run("alice", "send", "bob", "--text", "by TCP", said="by TLS on port 443")[0]["result"], "kept")
        expect("text", [event["text"] for event in run("bob", "mail")], ["by TCP"])


@check("the contact's first relay is gone: the second one keeps the line, and its receipt")
def _():
    key, gone = lab.status()["registration"]["relay_key"], "service for letters and files is unavailable"
    contact = card("--relay", lab.CLIENT4, "--relay-key", OTHER_KEY, "--second-relay", lab.RELAY4, "--second-relay-key", key)
    run("nowhere", "mail", "--timeout", 1, code=3, said=gone)
    expect("result", run("alice", "send", contact, "--later", "--text", "second")[0]["result"], "kept")
    expect("text", [event["text"] for event in run("nowhere", "mail", "--timeout", 1, code=3, said=gone)], ["second"])
    run("alice", "contacts", "add", "nowhere", contact)
    # Its own relay is gone, too, but the line is kept by then: that is not waited for.
    run("nowhere", "send", calls.CARDS["alice"], "--later", "--text", "answer", "--timeout", 600)
    expect("answer", [event["text"] for event in run("alice", "mail", "--timeout", 1)], ["answer"])
    run("nowhere", "mail", "--timeout", 1, code=3, said=gone)
    expect("state", [state for _, _, state in sent("nowhere")], ["received"])
    run("alice", "contacts", "remove", "nowhere")


@check("something with another key answers at the relay's address, and gets nothing")
def _():
    contact, before = card("--relay", lab.RELAY4, "--relay-key", OTHER_KEY, "--no-second-relay"), sent("alice")
    run("alice", "send", contact, "--later", "--text", "secret", code=3, said="is not the relay: it answers with another key")
    expect("sent", sent("alice"), before)


@check("a closed pipe or a closed stdout loses no letter")
def _():
    run("alice", "send", "bob", "--later", "--text", "for a reader")
    for closing in "r, w = os.pipe(); os.dup2(w, 1)", "os.close(1)":
        done = lab.run_in("peer", sys.executable, "-c",
                          f"import os, signal, sys; signal.signal(signal.SIGPIPE, signal.SIG_DFL); {closing}; "
                          "os.execv(sys.argv[1], sys.argv[1:])",
                          lab.LAB_BIN + "/relaycall", "--identity", calls.path("bob.id"), "mail")
        expect(f"{closing}: {done.stderr}", (done.returncode, "cannot print" in done.stderr), (1, True))
    expect("texts", [event["text"] for event in run("bob", "mail")], ["for a reader"])


@check("--known drops the letter of a stranger")
def _():
    for who in "carol", "alice":
        run(who, "send", calls.CARDS["bob"], "--later", "--text", who)
    expect("texts", [event["text"] for event in run("bob", "mail", "--known", said="dropped a letter")], ["alice"])


@check("the disk with the keys is full: what came is shown once, and comes again when there is room")
def _():
    home = pathlib.Path(calls.path("home"))
    home.mkdir()
    own, rest = ["--identity", home / "identity"], home / "rest"
    expect("mount", subprocess.run(["mount", "-t", "tmpfs", "-o", "size=64k", "none", home], check=False).returncode, 0)
    try:
        relay = ["--relay", lab.RELAY4, "--relay-key", lab.status()["registration"]["relay_key"]]
        contact = run("bob", "id", *relay, *own)[0]["contact"]
        run("bob", "mail", *own)
        run("alice", "send", contact, "--text", "hello")
        with contextlib.suppress(OSError), open(rest, "wb", buffering=0) as file:
            while file.write(bytes(4096)):
                pass
        came = run("bob", "mail", *own, code=1, said="No space left on device")
        expect("text on a full disk", [event["text"] for event in came], ["hello"])
        rest.unlink()
        expect("texts later", [[event["text"] for event in run("bob", "mail", *own)] for _ in range(2)], [["hello"], []])
    finally:
        subprocess.run(["umount", "-l", home], check=True)


@check("who restores a backup of the keys loses no letter")
def _():
    state, lines = pathlib.Path(calls.path("alice.id.letters")), [f"after the backup {number}" for number in range(2)]
    run("alice", "send", "bob", "--later", "--text", "before the backup")
    backup = state.read_bytes()
    for _ in range(2):  # in the place of the file, then as a new one
        for line in lines:
            run("alice", "send", "bob", "--later", "--text", line)
        expect("lines", [event["text"] for event in run("bob", "mail")][-2:], lines)
        state.write_bytes(backup)
    state.unlink()
    state.write_bytes(backup)
    state.chmod(0o600)
    run("alice", "send", "bob", "--later", "--text", "restored")
    expect("line", [event["text"] for event in run("bob", "mail")], ["restored"])


@check("a recipient that has lost its keys asks for the letter, and gets it")
def _():
    run("alice", "send", "bob", "--later", "--text", "before the loss")
    run("bob", "mail")
    pathlib.Path(calls.path("bob.id.letters")).unlink()
    run("alice", "send", "bob", "--later", "--text", "lost")
    expect("texts", run("bob", "mail", said="is asked to send it again"), [])
    run("alice", "mail")
    expect("texts", [event["text"] for event in run("bob", "mail")], ["lost"])


@check("eight programs of one user at once lose and double nothing")
def _():
    lines = [f"line {number}" for number in range(6)]
    started = [calls.Run("alice", "send", "bob", "--later", "--text", line) for line in lines]
    started += [calls.Run("alice", "mail"), calls.Run("alice", "mail")]
    for one in started:
        finish(one)
    readers = [calls.Run("bob", "mail") for _ in range(3)]
    came = [event["text"] for reader in readers for event in finish(reader)]
    expect("lines", sorted(came), lines)
    run("alice", "mail")
    expect("states", [state for _, _, state in sent("alice")[-6:]], ["received"] * 6)


@check("one run of mail repairs the prekeys after the relay has lost its store, and after the client is restored")
def _():
    state = pathlib.Path(calls.path("bob.id.letters"))
    snapshot = state.read_bytes()
    expect("restart", lab.shell('lab_stop services TERM; rm -r "$LAB_DIR"/state-store/*; lab_services_start').returncode, 0)
    for text in "store lost", "client restored":
        expect("mail", calls.Run("bob", "mail").wait(60), 0)
        run("alice", "send", "bob", "--later", "--text", text)
        expect("texts", [event["text"] for event in run("bob", "mail")], [text])
        state.write_bytes(snapshot)


@check("a blocked contact's letter is dropped without a word or a receipt")
def _():
    expect("mail", calls.Run("bob", "mail").wait(60), 0)  # repairs the prekeys
    run("alice", "send", "bob", "--later", "--text", "blocked")
    for verb in "block", "unblock":
        run("bob", "contacts", verb, "alice")
        expect("events", run("bob", "mail"), [])
    run("alice", "mail")
    expect("sent", sent("alice")[-1], ("bob", "blocked", "stored"))


lab.run_checks()
