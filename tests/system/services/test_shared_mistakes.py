#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""A store in Ceph whose operator makes mistakes, and whose users pay with tokens."""
# light
# limit: 300
import contextlib
import shutil
import signal
import subprocess

import lab
from fixtures import ceph_lab, shared_store
from fixtures.clients import Person
from fixtures.names import days_later, user_at
from fixtures.shared_store import Machine, clock
from lab import check, expect, patient, run_checks, wait_for

STACK = contextlib.ExitStack()
CEPH, POOL = ceph_lab.cluster(), ceph_lab.new_pool().split()[1]
LINES = "[registration]\nadmission = token\n[store]\nreserve = 0\n[letters]\ndays = "
A = STACK.enter_context(Machine(LINES + "30", f"{CEPH.client_conf(ceph_lab.PATIENT_S)} {POOL}"))


def paying_user():
    """Returns a user with ten tokens, and the option that names them."""
    user = user_at(A)
    request, answer, tokens = (user.folder / name for name in ("request", "answer", "tokens"))
    user.run("token", "request", "10", request, as_json=False)
    answer.write_text(wait_for(lambda: A.relayctl("token", "issue", request).stdout, 60, "tokens"))
    user.run("token", "take", request, answer, tokens, as_json=False)
    return user, ("--tokens", tokens)


def tokens_left(option):
    return len(option[1].read_text().splitlines()) - 1


@check("Ceph's file may have a byte order mark, CRLF, a no-break space and no last line end")
def _():
    global B
    conf = A.folder / "from an editor.conf"
    conf.write_bytes(("\ufeff" + CEPH.client_conf(ceph_lab.PATIENT_S).read_text().strip().replace("\n", "\r\n").replace(
        "key = ", "key =\u00a0")).encode())
    B = STACK.enter_context(Machine(LINES + "7", f"{conf} {POOL}", A.says("takes letters")))
    B.start().join(A).says("takes letters")


@check("a machine with a wrong pool or key serves after the steps that it names")
def _():
    with Machine(LINES + "7", A.rados + "-typo").start() as machine:
        machine.says("correct [store] rados and restart relay-controlplane").use(A.rados)
        machine.says("node.key, or name another pool in [store] rados; then restart relay-controlplane")
        shutil.copy(A.folder / "state/node.key", machine.folder / "state")
        machine.use(A.rados).says("relayctl store join").join(A).says("takes letters")


@check("a machine that gets Ceph's library while it runs begins to serve")
def _():
    with Machine(LINES + "7", A.rados, A.says("takes letters")).join(A) as machine:
        obstacle = machine.folder / "librados.so.2"
        obstacle.touch()
        machine.start(LD_LIBRARY_PATH=str(machine.folder)).says("apt install librados2")
        obstacle.unlink()
        machine.says("takes letters")


@check("a machine that restarts with its clock five minutes ahead serves nothing, and says that this may pass")
def _():
    B.kill("services", signal.SIGTERM)
    B.start("services", **clock("+300")).says("clock differs by more than 60 s from")
    user_at(B).run("mail", code=3, says="try again later")
    A.says("takes letters")
    B.kill("services", signal.SIGTERM)


@check("while Ceph is silent, a sender offers one token again and again")
def _():
    global OWNER, OWNS
    (OWNER, OWNS), (sender, pays) = paying_user(), paying_user()
    OWNER.run("mail", *OWNS)
    A.kill("services", signal.SIGTERM)  # or the next "takes letters" may be of the store with the long time-out
    A.use(f"{CEPH.client_conf()} {POOL}").start("services").says("takes letters")  # with the default time-out
    CEPH.pause("osd.0")
    try:
        A.says("Ceph does not answer")
        sending = STACK.enter_context(subprocess.Popen([A.bin / "relaycall", "--identity", sender.folder / "identity", "send",
                                                        OWNER.card, "--later", "--text", "after all", *pays]))
        STACK.callback(sending.kill)
        wait_for(lambda: tokens_left(pays) < 10, 30, "the first try")
        lab.stays(lambda: tokens_left(pays) == 9 and sending.poll() is None, 5, "the other tokens, with a try each second")
    finally:
        CEPH.pause("osd.0", False)
    expect("the sender's exit code", sending.wait(patient(60)), 0)


@check("ten days later, the machine that keeps letters for a week has not deleted those of the other")
def _():
    today = A.client().epoch()
    A.kill("services", signal.SIGTERM)
    for machine in A, B:
        machine.start("services", **clock("+10d"))
    for machine in A, B:
        machine.says("takes letters")
    lab.stays(lambda: max(map(shared_store.first_epoch, (A, B))) <= today, 4, "the keys of the letter")
    Person.environment = days_later(10)
    expect("texts", [event["text"] for event in OWNER.run("mail", *OWNS) if "text" in event], ["after all"])


@check("without [store] rados, the control plane makes no new key of tokens")
def _():
    A.use(None)
    expect("exit code", A.processes.pop("controlplane").wait(patient(20)) != 0, True)
    assert "the token keys are stored in Ceph" in (A.folder / "controlplane.log").read_text()


with STACK:
    A.start()
    run_checks()
