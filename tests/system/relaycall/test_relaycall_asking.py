#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# limit: 240
"""Questions ring, an answer counts for what was shown, and a caller learns truly why nobody answers.

    alice, carol (cone) == core == relay == core == bob (cone)
"""
import time

import lab
import numpy
import pairs
from fixtures import people
from fixtures.people import QUIET, Run, waits
from fixtures.sound_server import RATE, SoundServer

pairs.enter("a=cone b=cone", delay=2)
people.meet(alice="a", bob="b", carol="a", dora="a", emil="b")
PATIENT = "--timeout", 300
# Its question waits while the other checks run.
SLOW = waits("emil", "listen", "--ask", terminal=True), Run("dora", "send", "emil", "--text", "at last", "--now", *PATIENT)
SLOW[0].says("Accept?")
ASKED_AT = time.monotonic()
people.RUNS.clear()  # these two are not closed after each check


@lab.check("a y that was typed for one offer does not accept the next")
def _():
    inbox = people.folder("in")
    listen = waits("bob", "listen", "--ask", "--dir", inbox, terminal=True)
    alice = Run("alice", "send", "bob", people.file("photo.jpg", 1000), *PATIENT)
    listen.says("photo.jpg").says("\a")
    carol = Run("carol", "send", "bob", people.file("unwanted.exe", 1000), *PATIENT)
    listen.says("\a", 2).types("y")
    alice.interrupt().ends(130)
    listen.says("(gone)", seconds=3).says("unwanted.exe")  # without her word it would take 13 s at least

    def is_declined():
        listen.types("\n")
        return carol.process.poll() is not None
    lab.wait_for(is_declined, 15, listen.said)
    carol.ends(4, "has declined")
    lab.expect("files", list(inbox.iterdir()), [])


@lab.check("listen asks with the name of a file whose invitation had none")
def _():
    inbox, file = people.folder("sealed"), people.file("diagnosis.pdf", 3000)
    listen = waits("bob", "listen", "--ask", "--dir", inbox, terminal=True)
    for number, (answer, code) in enumerate([("n\n", 4), ("y\n", 0)], 1):
        alice = Run("alice", "send", "bob", file, "--post-quantum", *PATIENT)
        listen.says('alice has a file "diagnosis.pdf"', number).says("\a", number).types(answer)
        alice.ends(code)
    lab.expect("files", [(came.name, came.read_bytes()) for came in inbox.iterdir()], [(file.name, file.read_bytes())])


@lab.check("a call rings by the bell, unless that is not wanted; no answer, busy and declined differ")
def _():
    answer = waits("bob", "answer", *QUIET, terminal=True)
    alice = Run("alice", "call", "bob", *QUIET, *PATIENT)
    answer.says("Accept?").says("\a")
    Run("carol", "call", "bob", *QUIET).ends(4, "is busy")
    answer.types("n\n")
    alice.ends(4, "has declined")
    answer.close()
    answer = waits("bob", "answer", "--silent", *QUIET, terminal=True)
    Run("alice", "call", "bob", *QUIET, "--timeout", 4).ends(4, "does not answer")
    assert "\a" not in answer.says("(gone)").said()


@lab.check("a call rings on the loudspeakers")
def _():
    with SoundServer() as server:
        answer = waits("bob", "answer", "--in", "silence", "--device", "pulse", terminal=True, env=server.environment)

        def ring():
            Run("alice", "call", "bob", *QUIET, *PATIENT)
            answer.says("\a", 2)
        _, heard = server.play(ring, 1024)
        answer.close()
    assert heard.any(), "the loudspeakers were silent"
    loudest = numpy.abs(numpy.fft.rfft(heard)).argmax() * RATE / len(heard)
    assert min(abs(loudest - 800), abs(loudest - 1000)) < 60, f"the loudest tone has {loudest} Hz"


@lab.check("a caller stops hearing herself from the callee's loudspeaker")
def _():
    recording, piece = people.folder("echo") / "heard.wav", RATE // 10

    def levels():
        """Returns a letter for each 100 ms: E for echo, n for the microphone's noise, and _ for a gap."""
        data = recording.read_bytes()[44:] if recording.exists() else b""
        pieces = numpy.frombuffer(data[:len(data) - len(data) % (2 * piece)], "<i2").reshape(-1, piece)
        return "".join("E" if level > 100 else "n" if level > 1 else "_" for level in pieces.std(axis=1))

    def talk():
        Run("alice", "call", "bob", "--in", "speech", "--out", recording, *PATIENT)
        lab.wait_for(lambda: "n" * 15 in levels().partition("E")[2], 60, levels)
        print(levels())
    with SoundServer() as server:
        answer = waits("bob", "answer", "--auto", "--device", "pulse", env=server.environment)
        server.couple(talk, 512)
        answer.close()


@lab.check("a new call replaces one whose program has died")
def _():
    answer = waits("bob", "answer", "--auto", "--once", *QUIET)
    first = Run("alice", "call", "bob", *QUIET).says("path:")
    first.process.kill()
    Run("alice", "call", "bob", *QUIET, "--duration", 1).ends(0, "answered")
    answer.ends(0, "the contact is calling again")


def talks(runs):
    return sum(run.said().count("; Ctrl-C hangs up") for run in runs)


@lab.check("two people who call each other get one call, whoever is first and whether they are asked or not")
def _():
    for first, second, how in ("alice", "bob", "--ask"), ("bob", "alice", "--ask"), ("alice", "bob", "--auto"):
        runs = [waits(who, "answer", how, *QUIET, terminal=True) for who in (first, second)]
        runs.append(Run(first, "call", second, *QUIET))
        if how == "--ask":
            runs[1].says("Accept?")
        runs.append(Run(second, "call", first, *QUIET))
        # Of four programs, two talk. A `call` that does not has ended with 0.
        lab.wait_for(lambda: talks(runs) >= 2 and all(talks([run]) or run.process.poll() is not None for run in runs[2:]), 20,
                     lambda: [run.said() for run in runs])
        lab.expect(f"ends that talk: {[run.said() for run in runs]}", talks(runs), 2)
        assert all(run.process.poll() in (None, 0) for run in runs), [run.said() for run in runs]
        for run in runs:
            run.close()


@lab.check("a `call` takes the contact's call itself where no `answer` runs")
def _():
    answer = waits("bob", "answer", "--ask", *QUIET, terminal=True)
    alice = Run("alice", "call", "bob", *QUIET)
    answer.says("Accept?")
    bob = Run("bob", "call", "alice", *QUIET)
    runs = answer, alice, bob
    lab.wait_for(lambda: talks(runs) >= 2 and (talks([bob]) or bob.process.poll() == 0), 20, lambda: [run.said() for run in runs])
    lab.expect("ends that talk", (talks([alice]), talks([answer, bob])), (1, 1))


@lab.check("an offer waits as long as its sender has said")
def _():
    listen, send = SLOW
    lab.stays(lambda: send.process.poll() is None, ASKED_AT + 33 - time.monotonic(), "the sender waits")  # libendpoint's is 30
    listen.types("y\n")
    send.ends(0)
    listen.says("at last").close()


lab.run_checks()
