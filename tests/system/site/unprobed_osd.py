#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""An OSD holds none of the queues that a site always probes, as half of a hundred OSDs would. `make test-long T=ceph`.

    client ==== relay, relay2 ==== osd.0 with 63 groups, osd.1 with one
"""
import base64
import contextlib
import json
import os
import pathlib
import re
import time

import lab
from fixtures import old_site, site_lab
from fixtures.shared_store import letter, refusal
from lab import check, expect, wait_for

GROUPS = 64
lab.enter(site=2, site_osds=2, site_groups=GROUPS, site_bfd=5000, site_delay=0)
MACHINES, FOLDER = site_lab.machines(), pathlib.Path(lab.LAB_SITE_DIR, "ceph.conf").resolve().parent
KEY = base64.b64decode(MACHINES[0].told("status")["registration"]["relay_key"])


def ceph(words):
    done = lab.run_in("ceph", "ceph", "-c", FOLDER / "ceph.conf", "-f", "json", *words.split(), timeout=120)
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout.strip() or "0")


@contextlib.contextmanager
def cut(*machines):
    """Cuts the machines off from osd.1, and lets a client of the first one run into that."""
    for one in machines:
        expect("nft", lab.run_in(one.space, "nft", "add table ip cut; add chain ip cut in { type filter hook input priority 0; };"
                                 f"add rule ip cut in tcp sport {PORT} drop").stderr, "")
    client = old_site.Address(machines[0].own4, KEY).client()
    wait_for(lambda: refusal(client.put, *((os.urandom(32), letter()) for _ in range(64))), 30, "a refused letter")
    try:
        yield
    finally:
        for one in machines:
            lab.run_in(one.space, "nft", "delete table ip cut")


@check("the holder gives up its addresses if it alone lacks the OSD, and returns afterwards")
def _():
    sick = site_lab.holder()
    with cut(sick):
        began = time.monotonic()
        wait_for(lambda: not sick.has(lab.HOME4) and sick.number not in site_lab.announced(), 40, "the addresses to move")
        print(f"        after {time.monotonic() - began:.1f} s")
    site_lab.wait_until_well()


@check("no machine counts as broken if all lack it")
def _():
    with cut(*MACHINES):
        for _ in range(25):
            expect("broken parts", [one.told("site").get("broken") for one in MACHINES], [None, None])
            time.sleep(1)


for COMMAND in ("osd set nodown", "osd set-require-min-compat-client luminous --yes-i-really-mean-it",
                "osd pool set site size 1 --yes-i-really-mean-it", "osd crush reweight osd.1 0.0001"):
    ceph(COMMAND)
site_lab.wait_until_well()
ceph("config set osd debug_ms 1")
time.sleep(8)
ceph("config set osd debug_ms 0")
USED = set(re.findall(r"osd_op\(\S+ (1\.\w+) ", (FOLDER / "osd.0.log").read_text(errors="replace")))
assert len(USED) > GROUPS / 3, USED
GROUP = next(name for number in range(GROUPS) if (name := f"1.{number:x}") not in USED)
ceph(f"osd pg-upmap {GROUP} 1")
wait_for(lambda: ceph(f"pg map {GROUP}")["acting"] == [1], 60, "the group to move")
PORT = re.search(r":(\d+)/", ceph("osd dump")["osds"][1]["public_addr"])[1]
site_lab.wait_until_well()
with lab.namespace("client"):
    lab.run_checks()
