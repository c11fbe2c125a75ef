#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""A pool's space as Ceph's manager reports it, and moves that are killed at any moment. `make test-long T=ceph`."""
import subprocess
import time

from fixtures import ceph_lab, letters
from fixtures.letter_files import Chunk
from fixtures.letters import STORED
from fixtures.shared_store import Machine, letter, refusal
from lab import check, expect, run_checks, wait_for

CEPH = ceph_lab.cluster()


@check("store move is killed at later and later moments, and no letter is lost")
def _():
    with Machine("[store]\nreserve = 0\n", None).start() as machine:
        client = machine.client()
        queues = [letters.owner().at(client.epoch()) for _ in range(64)]
        for _ in range(40):
            client.put(*[(queue.address, letter()) for queue in queues])
        machine.use(ceph_lab.new_pool()).says("run relayctl store move")
        kills = 0
        while (machine.store / "letters").exists():
            with subprocess.Popen([machine.bin / "relayctl", *machine.verb("move")]) as move:
                time.sleep(0.02 * kills)  # the moment is what differs
                move.kill()
            kills += 1
        print(f"        {kills} kills")
        expect("the last move", machine.relayctl(*machine.verb("move")).returncode, 0)
        client = machine.says("takes letters").client()
        expect("letters", [len(client.pull((queue, 0))[1]) for queue in queues], [40] * 64)


@check("a pool at its quota takes no letters, gives those that it has, and takes more when the quota is raised")
def _():
    (CEPH.folder / "mgr").mkdir()
    CEPH.launch("mgr.a")
    with Machine("", ceph_lab.new_pool()).start() as machine:
        def set_quota(mebibytes):
            CEPH.run("ceph", "osd", "pool", "set-quota", machine.rados.split()[1], "max_bytes", str(mebibytes << 20))
        set_quota(400)
        client = machine.says("of 400 MiB").files()
        queue = letters.owner().at(client.epoch())
        expect("put", client.put((queue.address, letter())), [STORED])
        client.until_whole(Chunk(client.epoch(), 3), 1 << 20)
        set_quota(2)
        machine.says("the Ceph pool has less free space")
        wait_for(lambda: b"POOL_FULL" in CEPH.run("ceph", "health", "detail"), 60, "Ceph to call the pool full")
        expect("a letter", refusal(client.put, (queue.address, letter())), (507, 11))
        [(_, number, _)] = client.pull((queue, 0))[1]
        expect("after it was seen", client.pull((queue, number)), (False, []))
        set_quota(400)
        wait_for(lambda: refusal(client.put, (queue.address, letter())) is None, 60, "a letter to be taken")


run_checks()
