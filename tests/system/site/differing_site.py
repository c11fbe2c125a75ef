#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""The machines of a site (scripts/lab.d/site.sh) report each way in which they differ, and only that. test_site.py has one case.

    client ==== router ==== relay, relay2
"""
import hashlib
import json

import lab
from fixtures import site_lab
from fixtures.site_lab import wait_for_differences
from lab import check, expect

lab.enter(site=2, site_bfd=5000, site_delay=0, auth="static rest")
ONE, TWO = site_lab.machines()
SECRET = "0123456789abcdef" * 2


def guard(machine, words):
    expect(words, machine.relayctl("guard", *words.split()).returncode, 0)


def digests():
    """Returns the salt and the four digests that anybody can read."""
    done = lab.run_in("client", "curl", "-sk", "--noproxy", "*", "-m", "20", f"https://{ONE.own4}/site")
    data = bytes.fromhex(json.loads(done.stdout)["digests"])
    return [data[at:at + 16] for at in range(0, len(data), 16)]


@check("GET /site has the keyed digests of controlplane/site/digests.h, which later releases must keep, and none twice")
def _():
    def keyed(data, size):
        return hashlib.blake2b(data, key=key, digest_size=size).digest()
    key = hashlib.blake2b(b"digests of a site", key=(ONE.folder / "state/node.key").read_bytes(), digest_size=32).digest()
    credentials = "auth\n6", f"secret\n{lab.LAB_SECRET}", f"user\n{lab.LAB_USER}\n{lab.LAB_PASSWORD}"
    states = [keyed(b"".join(sorted(keyed(item.encode(), 16) for item in items)), 32) for items in ((), credentials, (), ())]
    salt, *first = lab.wait_for(digests, 20, "digests")
    expect("digests", first, [keyed(salt + bytes([subject]) + state, 16) for subject, state in enumerate(states)])
    lab.wait_for(lambda: {salt, *first}.isdisjoint(digests()), 20, "new digests")


@check("a rollout of a password shows until it is complete, and both machines keep serving")
def _():
    site_lab.wait_until_well()
    TWO.reload(lab.LAB_PASSWORD, "of-next-month")
    wait_for_differences({"credentials"})
    assert TWO.own4 in str(ONE.told("status")["warnings"]), "the warning does not name the machine"
    site_lab.wait_until_well()
    expect("Allocate", site_lab.allocate(ONE.own4)[1].code, 0)
    ONE.reload(lab.LAB_PASSWORD, "of-next-month")
    wait_for_differences(set())


@check("blocks of relayctl count, and equal those of the file")
def _():
    for words, line in ("block 11.0.77.0/24", "[guard]\nblock = 11.0.77.0/24"), ("block user eve", "[turn]\nblock-user = eve"):
        guard(ONE, words)
        wait_for_differences({"blocks"})
        TWO.reload("[dataplane]\n", f"{line}\n[dataplane]\n")
        wait_for_differences(set())


@check("a tenant's secret counts, but neither its file nor the order of lines")
def _():
    file = TWO.folder / "acme"
    file.touch(0o600)
    file.write_text(SECRET[::-1])
    ONE.reload("[dataplane]\n", f"[turn]\nuser = a:first\nuser = b:second\ntenant = acme secret={SECRET}\n[dataplane]\n")
    TWO.reload("[dataplane]\n", f"[turn]\nuser = b:second\nuser = a:first\ntenant = acme secret-file={file}\n[dataplane]\n")
    wait_for_differences({"tenants"})
    file.write_text(SECRET)
    TWO.relayctl("reload")
    wait_for_differences(set())


@check("another relay key shows alone, because it keys all digests")
def _():
    TWO.run("rm $LAB_DIR/state/node.key; systemctl restart relay-controlplane")
    wait_for_differences({"key"})
    TWO.run("cp -p $LAB_SITE_DIR/state/node.key $LAB_DIR/state/; systemctl restart relay-controlplane")
    wait_for_differences(set())


lab.run_checks()
