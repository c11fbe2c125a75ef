#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Users whose cards name the home address spread their letters over all machines. `make test-long T=ceph`.

    client ==== router (ECMP) ==== relay, relay2, relay3 ==== Ceph
"""
import pathlib
import re
import subprocess
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent))
import lab  # noqa: E402
import site_lab  # noqa: E402
from lab import check, expect  # noqa: E402

lab.enter(site=3, site_osds=1, site_bfd=5000, site_delay=0)
MACHINES = site_lab.machines()
site_lab.wait_until_whole()


def relaycall(who, *words):
    done = lab.run_in("client", lab.LAB_BIN + "/relaycall", "--identity", f"{lab.LAB_SITE_DIR}/{who}/identity", *words,
                      stdin=subprocess.DEVNULL, start_new_session=True, timeout=120)
    assert done.returncode == 0, done.stderr
    return done.stdout.strip()


def exchange(text):
    relaycall("alice", "send", BOB, "--later", "--text", text)
    assert text in relaycall("bob", "mail"), "no letter"


def nft(space, rules):
    done = lab.run_in(space, "nft", rules)
    expect("nft", done.stderr, "")
    return done.stdout


KEY = MACHINES[0].told("status")["registration"]["relay_key"]
ALICE, BOB = (relaycall(who, "id", "--relay", lab.HOME4, "--relay-key", KEY) for who in ("alice", "bob"))


@check("no machine takes more than 45 % of the requests")
def _():
    # Each request, and each flight of a handshake, ends with a segment that has the flag PSH.
    for machine in MACHINES:
        nft(machine.space, "add table ip seen; add chain ip seen in { type filter hook input priority 0; }; "
            f"add rule ip seen in ip saddr {lab.CLIENT4} tcp flags psh counter")
    relaycall("bob", "mail")
    for number in range(100):
        exchange(f"text {number}.")
    counts = [int(re.search(r"packets (\d+)", nft(machine.space, "list table ip seen"))[1]) for machine in MACHINES]
    print("        " + ", ".join(f"{count / sum(counts):.0%}" for count in counts), "of", sum(counts))
    assert max(counts) <= 0.45 * sum(counts)


@check("a client that cannot reach the entrance uses the home address")
def _():
    nft("client", "add table ip cut; add chain ip cut in { type filter hook input priority 0; }; "
        f"add rule ip cut in ip saddr {lab.ENTRANCE4} drop")
    exchange("by the home address")


lab.run_checks()
