#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""The dataplane is killed at seeded moments while clients come and go. No confirmed mapping is lost, and no ended one returns.

Each second kill hits the next dataplane within a millisecond after it has got the ledger.
KILLS=4 and SEED=1 are the defaults."""
import concurrent.futures
import os
import pathlib
import random
import signal
import sys
import threading
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
import lab
from lab import expect
from restart_lab import Call, await_status, ledgers, new_keeper, run, start
from turn_client import Client

lab.enter(workers=2, turn_lines="quota = 0\nprefix-quota = 0", guard_lines="punts = 1000000\npunts-with-allocation = 1000000")
DICE = random.Random(int(os.environ.get("SEED", "1")))
Client.exchange.__defaults__ = (lab.patient(30), True)  # a request outlasts two starts
pause = threading.Event()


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
    os.kill(lab.pid("controlplane"), signal.SIGSTOP)
    try:
        run("rm $LAB_DIR/run/dataplane.sock; lab_dataplane_start")
        process = lab.pid("dataplane")
        lab.wait_for(lambda: pathlib.Path(f"/proc/{process}/net/unix").read_text().count("ledger.sock") == 2, 10, "it to ask")
    finally:
        os.kill(lab.pid("controlplane"), signal.SIGCONT)
    time.sleep(DICE.uniform(0, 0.001))
    os.kill(process, signal.SIGKILL)
    run("lab_wait 10 'its end' lab_gone $(<$LAB_DIR/dataplane.pid); lab_ctl status || true")
    return ledgers()[0].stat().st_ino == offered


groups, in_replay, all_ended = [[], [], []], 0, 0
for _ in range(int(os.environ.get("KILLS", "4")) // 2):
    new_keeper()
    pause.clear()
    lab.CLIENT_ENDPOINTS.clear()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        jobs = [pool.submit(churn, group, random.Random(DICE.random())) for group in groups]
        time.sleep(DICE.uniform(0.05, 0.3))
        os.kill(lab.pid("dataplane"), signal.SIGKILL)
        pause.set()
        run("lab_wait 10 'its end' lab_gone $(<$LAB_DIR/dataplane.pid)")
        in_replay += kill_during_replay()
        start()
        all_ended += sum(job.result() for job in jobs)
    live = sum(groups, [])
    expect("allocations", lab.status()["allocations"], len(live))
    for one in live:
        one.goes_on()
print(f"{all_ended} calls began and ended; {in_replay} kills came between connection and deposit")
