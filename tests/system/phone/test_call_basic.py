#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""Two people on two hosts call each other with relaycall: one call after the other, and with every way to end. What goes
wrong is said, with its exit code. test_call_measured.py looks at the voice.

    alice (client) 11.0.0.2 == 11.0.0.1 relay 11.0.1.1 == 11.0.1.2 bob (peer)
"""
import os
import pathlib
import socket
import subprocess
import sys
import wave

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
import calls
import lab

lab.enter()
calls.begin()


@lab.check("Ctrl-C hangs up at both sides, whoever presses it, and what was heard is a whole file")
def interrupted():
    for who in ("alice", "bob"):
        bob = calls.answer("bob", "--once", "--in", "tone", "--out", calls.path("bob-out.wav"))
        alice = calls.call("alice", "bob", "--in", "tone", "--out", calls.path("alice-out.wav"))
        alice.event("status")
        bob.event("status")
        first, second = (alice, bob) if who == "alice" else (bob, alice)
        first.interrupt()
        lab.expect(f"exit of {who}, who hangs up", first.wait(5), 0)
        lab.expect("exit of the other", second.wait(5), 0)
        lab.expect("why", (first.record()["ended"], second.record()["ended"]), ("by_self", "by_peer"))
        for name in ("alice-out.wav", "bob-out.wav"):
            assert calls.seconds(calls.path(name)) > 0.8, f"{name} holds {calls.seconds(calls.path(name))} s"


@lab.check("--muted, mute and unmute decide what the other side hears, at the caller and at the callee")
def muted():
    def levels(who):
        return calls.loudness(calls.path(f"{who}-hears.wav"))

    def start(who, *words):
        return calls.Run(who, *words, "--muted", "--in", "tone", "--out", calls.path(f"{who}-hears.wav"), stdin=subprocess.PIPE)
    bob = start("bob", "answer", "--auto")
    bob.event("registered")
    runs = {"alice": start("alice", "call", calls.CARDS["bob"]), "bob": bob}
    for who, run in runs.items():
        lab.wait_for(lambda: run.last("status").get("received", 0) >= 25, 30, run.said)
        lab.expect(f"{who} is muted", run.last("status")["muted"], True)
        assert levels(who).max() < 10, f"{who} hears the other side"
    for command, is_right in ("unmute", lambda level: level > 1000), ("mute", lambda level: level < 10):
        for run in runs.values():
            run.say(command)
        for who in runs:
            lab.wait_for(lambda: is_right(levels(who)[-50:].max()), 30, f"what {who} hears after {command}")
    bob.say("mtue")
    bob.says("unknown command")
    os.write(bob.process.stdin.fileno(), b"unmute")  # a last line without its newline
    bob.process.stdin.close()
    lab.wait_for(lambda: not bob.last("status")["muted"], 30, bob.said)


@lab.check("sound from the standard input is not taken for commands")
def piped():
    calls.answer("bob", "--in", "silence", "--out", calls.path("piped.wav"))
    said = calls.speech("piped", "Four hours of steady work faced us.")
    # A late process may hang up with its last packets unsent, so a second of silence follows the words.
    padded = calls.path("padded.wav")
    with wave.open(said) as words, wave.open(padded, "wb") as file:
        file.setparams(words.getparams())
        file.writeframes(words.readframes(words.getnframes()) + bytes(2 * words.getframerate()))
    with subprocess.Popen(["cat", padded], stdout=subprocess.PIPE) as cat:
        alice = calls.Run("alice", "call", calls.CARDS["bob"], "--in", "/dev/stdin", "--out", "none", "--hangup-at-end",
                          "--muted", stdin=cat.stdout)
        assert "unknown command" not in alice.ends(0), alice.said()
    voice = alice.record()["voice"]
    assert voice["sent"] + voice["unsent"] >= 50 * calls.seconds(said), alice.record()


@lab.check("a call in a script leaves the script's input to its later commands")
def scripted():
    calls.answer("bob", "--in", "silence", "--out", "none")
    with subprocess.Popen(["echo", "next line"], stdout=subprocess.PIPE) as script:
        alice = calls.Run("alice", "call", calls.CARDS["bob"], "--in", calls.speech("short", "Hello."), "--out", "none",
                          "--hangup-at-end", stdin=script.stdout)
        assert "type mute" not in alice.ends(0), alice.said()
        lab.expect("the rest of the input", script.stdout.read(), b"next line\n")


@lab.check("without --muted, mute works from a pipe, a socket and a file, up to the first other line")
def shared():
    def start(stdin):
        return calls.Run("bob", "answer", "--auto", "--in", "tone", "--out", "none", stdin=stdin)
    for ours, theirs in os.pipe()[::-1], [end.detach() for end in socket.socketpair()]:
        with open(theirs, "rb") as rest, open(ours, "wb", buffering=0) as script:
            script.write(b"mute\nunm")
            bob = start(rest).says("the microphone is off")
            script.write(b"ute\ncarol\nmute\n")
            bob.says("the microphone is on").says("mute and unmute no longer work").interrupt().ends(0)
            script.close()
            lab.expect("the rest of the input", rest.read(), b"carol\nmute\n")
    with open(calls.path("script"), "w+b", buffering=0) as file:
        file.write(b"mute\ncarol\n")
        file.seek(0)
        start(file).says("the microphone is off").says("no longer work").close()
        lab.expect("the rest of the file", file.read(), b"carol\n")
    calls.answer("bob", "--in", "silence", "--out", "none")
    alice = calls.Run("alice", "call", calls.CARDS["bob"], "--in", "tone", "--out", "none", stdin=subprocess.PIPE)
    lab.expect("muted at first", alice.event("status")["muted"], False)
    alice.process.stdin.write("mute")  # a last line without its newline
    alice.process.stdin.close()
    lab.wait_for(lambda: alice.last("status")["muted"], 30, alice.said)


@lab.check("a named pipe takes commands from one writer after another")
def named_pipe():
    pipe = pathlib.Path(calls.path("commands"))
    os.mkfifo(pipe)
    for options in [], ["--muted"]:
        with open(os.open(pipe, os.O_RDONLY | os.O_NONBLOCK), "rb") as commands:
            pipe.write_text("unmute\n")
            bob = calls.Run("bob", "answer", "--auto", "--in", "tone", "--out", "none", *options, stdin=commands)
        bob.says("the microphone is on").event("registered")
        pipe.write_text("mute\n")
        bob.says("the microphone is off").interrupt().ends(0)


@lab.check("mute works after Ctrl-D")
def end_of_file():
    bob = calls.Run("bob", "answer", "--auto", "--in", "tone", "--out", "none", terminal=True)
    bob.event("registered")
    bob.types("\x04mute\n")
    bob.says("the microphone is off")


@lab.check("--auto off: asked, declined, given up by the caller, and a second caller finds it busy")
def asked():
    bob = calls.answer("bob", "--in", "tone", "--out", "none", ask=True)
    alice = calls.call("alice", "bob", "--in", "tone", "--out", "none")
    bob.event("incoming")
    alice.event("ringing")
    bob.say("n")
    lab.expect("exit of a declined call", alice.wait(10), 4)
    lab.expect("words", "has declined" in alice.errors(), True)
    lab.expect("record", alice.record()["ended"], "declined")
    alice = calls.call("alice", "bob", "--in", "tone", "--out", "none")
    bob.event("incoming", 2)
    alice.event("ringing")
    alice.interrupt()
    lab.expect("exit of a call given up", alice.wait(10), 130)
    lab.expect("why it ended for bob", bob.event("ended", 2)["why"], "cancelled")
    alice = calls.call("alice", "bob", "--in", "tone", "--out", "none")
    bob.event("incoming", 3)
    bob.say("yes")
    alice.event("answered")
    carol = calls.call("carol", "bob", "--in", "tone", "--out", "none")
    lab.expect("exit of a call to somebody who talks", carol.wait(10), 4)
    bob.event("busy")
    lab.expect("the call goes on", alice.event("status")["event"], "status")
    bob.interrupt()
    lab.expect("bob's exit", bob.wait(5), 0)
    lab.expect("alice's exit", alice.wait(5), 0)


@lab.check("two calls in a row, each with its own file and line of statistics, beside `listen` of the same person")
def twice():
    listen = calls.Run("bob", "listen")
    listen.event("registered")
    bob = calls.answer("bob", "--in", "tone", "--out", calls.path("row.wav"))
    for _ in range(2):
        alice = calls.call("alice", "bob", "--in", "tone", "--out", "none", "--duration", "1")
        lab.expect("alice's exit", alice.wait(20), 0)
    bob.event("ended", 2)
    sent = calls.Run("alice", "send", calls.CARDS["bob"], "--text", "hello")
    lab.expect("a line meanwhile", sent.wait(20), 0)
    lab.expect("heard by listen", listen.event("text")["text"], "hello")
    for one in (bob, listen):
        one.interrupt()
        lab.expect("exit", one.wait(5), 0)
    lab.expect("records", [r["ended"] for r in bob.records()], ["by_peer", "by_peer"])
    for name in ("row.wav", "row-2.wav"):
        assert calls.seconds(calls.path(name)) > 0.8, name


@lab.check("nobody there, no relay there, no device: said, with its code")
def absent():
    alice = calls.call("alice", "bob", "--in", "tone", "--out", "none")
    lab.expect("exit", alice.wait(20), 4)
    assert "is not registered at its relay" in alice.errors(), alice.errors()
    lab.expect("record", (alice.record()["ended"], alice.record()["ms"]["answered"]), ("absent", None))
    nowhere = calls.call("alice", "nowhere", "--in", "tone", "--out", "none", "--timeout", "5")
    silent = calls.Run("alice", "call", calls.CARDS["bob"])
    lab.expect("exit without a device", silent.wait(10), 1)
    assert "--in FILE" in silent.errors(), silent.errors()
    lab.expect("exit without a relay", nowhere.wait(20), 3)
    assert "no relay of the contact answers" in nowhere.errors(), nowhere.errors()
    lab.expect("record", nowhere.record()["ended"], "relay_silent")


lab.run_checks()
