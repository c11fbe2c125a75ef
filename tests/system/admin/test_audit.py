#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""Each administrative action leaves one line in the journal, and no field of it names a client.

    relayctl ==> relay
        +------> systemd-journald <-- journalctl
"""
import json
import os
import pathlib
import re
import shlex
import shutil
import signal
import subprocess
import time

import lab
from fixtures import journal_lab
from lab import check, expect, wait_for

lab.enter(quiet=1, auth="static rest token", turn_lines="tenant = acme secret=the-secret-of-this-tenant")
if lab.coturn():
    lab.skip("turnserver has no relayctl")
DIR, FILE = pathlib.Path(lab.LAB_DIR), f"--file {lab.LAB_CONFIG}"
RELAYCTL = [f"{lab.LAB_BIN}/relayctl", "-s", lab.LAB_CONTROL]
CLIENT = re.compile(r"mallory|198\.51\.100|acme")
SOURCE = lab.ROOT / "controlplane"
# Commands with the action and the result of their lines.
ACTIONS = [
    ("guard block 198.51.100.0/24", "guard block: done"),
    ("guard allow 198.51.100.7", "guard allow: done"),
    ("guard remove 198.51.100.0/24", "guard remove: done"),
    ("guard remove 198.51.100.0/24", "guard remove: failed"),
    ("guard block user mallory", "guard block user: done"),
    ("guard remove user mallory", "guard remove user: done"),
    ("guard block user mallory tenant acme", "guard block user: done"),
    ("guard block tenant acme", "guard block tenant: done"),
    ("guard remove tenant acme", "guard remove tenant: done"),
    ("service turn block :mallory", "service turn block: done"),
    ("service turn remove :mallory", "service turn remove: done"),
    ("-s nowhere service turn mallory", "service: failed"),
    ("watch mallory --tenant acme >/dev/full", "watch: done"),
    ("watch mallory --tenant missing", "watch: failed"),
    ("service turn watch :mallory", "service turn watch: done"),
    ("drain", "drain: done"),
    ("drain --deadline 0 --wait", "drain --deadline: done"),
    ("undrain", "undrain: done"),
    ("-s nowhere undrain", "undrain: failed"),
    ("reload", "reload: done"),
    ("site withdraw", "site withdraw: done"),
    ("token rotate", "token rotate: done"),
    ("token rotate --retire 00000000", "token rotate --retire: failed"),
    ("token issue mallory.request", "token issue: failed"),
    (f"credential mallory --tenant acme {FILE}", "credential: done"),
    (f"certificate renew {FILE}", "certificate renew: failed"),
    (f"store backup saved {FILE}", "store backup: done"),
    ("store restore missing --file new.conf", "store restore: failed"),
    ("store restore missing --replace --file new.conf", "store restore --replace: failed"),
    (f"store move {FILE}", "store move: failed"),
    (f"store join missing {FILE}", "store join: failed"),
    ("setup lo --write --file new.conf", "setup --write: done"),
    ("setup lo --replace --file new.conf", "setup --replace: done"),
    ("config import missing --write --file new.conf", "config import --write: failed"),
    ("config import missing --replace --file new.conf", "config import --replace: failed"),
    (f"config reserve {lab.LAB_CONFIG}", "config reserve: done"),
    (f"config release {lab.LAB_CONFIG}", "config release: done"),
    ("image install missing", "image install: failed"),
    ("image previous --no-restart", "image previous: failed"),
    ("image encrypt", "image encrypt: failed"),
    ("image keep", "image keep: failed"),
]
READINGS = ["status", "stats", "site", "site tolerate 1", "guard", "guard users", "reload --check", "token keys", "setup lo",
            f"config check {lab.LAB_CONFIG}", "service", "service turn blocked", "guard block mallory", "service turn mallory"]


def lines_of(*commands):
    """Runs shell commands beside the relay, and returns the entries that they have left."""
    before = len(journal_lab.entries("-t", "relayctl"))
    script = "\n".join([*commands, "relayctl -s nowhere token rotate"])
    lab.run_in("relay", "bash", "-c", f'relayctl() {{ {shlex.join(RELAYCTL)} "$@"; }}\n{script}', cwd=DIR,
               stdin=subprocess.DEVNULL, timeout=100)

    def new():
        found = journal_lab.entries("-t", "relayctl")[before:]
        return found if found and found[-1]["MESSAGE"].startswith("token rotate: failed") else None
    return wait_for(new, 10, "the line of the last command")[:-1]


def service_verbs():
    """Returns the verbs of the control plane's services."""
    found = set()
    for file in SOURCE.glob("*/*.c"):
        for table in re.findall(r"struct service_verb \w+\[\] = (.*?};)", file.read_text(), re.S):
            folder = "".join(one.read_text() for one in [file, *file.parent.glob("*.c")])
            owner = re.findall(r'struct service \w+ = \{\s*\.name = "(\w+)"', folder)
            found |= {f"service {owner[0]} {name}" for name in re.findall(r'\.name = "([^"]+)"', table)}
    return found


@check("each verb of a service has a decision about its line, and each action is tested")
def _():
    table = (SOURCE / "relayctl/verb_table.c").read_text()
    rows = re.findall(r'^\t(?:\{|(SERVICE)\()"([a-z]+(?: [a-z]+)*)[^,]*,\s+RELAYCTL_(\w+)', table, re.M)
    rows = {(f"{macro.lower()} {words}".strip(), audit) for macro, words, audit in rows}
    assert {("status", "READS"), ("setup", "PROPOSES"), ("service turn block", "ACTS")} <= rows, rows
    assert {"service turn block", "service services push"} <= service_verbs()
    expect("verbs that controlplane/relayctl/verb_table.c lacks", service_verbs() - {words for words, _ in rows} or None, None)
    tested = {re.split(":| --", line)[0] for _, line in ACTIONS}
    expect("actions that ACTIONS lacks", {words for words, audit in rows if audit != "READS"} - tested or None, None)


@check("each action leaves one line with its time and result, and no client")
def _():
    begun = time.time()
    found = lines_of(*(f"relayctl {command}" for command, _ in ACTIONS))
    expect("the lines", [one["MESSAGE"].split(", by ")[0] for one in found], [line for _, line in ACTIONS])
    for one in found:
        assert one["MESSAGE"].startswith("{RELAYCTL_ACTION}: {RELAYCTL_RESULT}, by {RELAYCTL_USER}".format(**one)), one
        assert begun <= int(one["__REALTIME_TIMESTAMP"]) / 1e6 <= time.time() and not CLIENT.search(json.dumps(one)), one


@check("commands that only read, and wrong usage, leave none")
def _():
    expect("the lines", lines_of(*(f"relayctl {command}" for command in READINGS)), [])


@check("the line names the user behind sudo, and other users cannot choose the name")
def _():
    (DIR / "sudoers").write_text("Defaults !use_pty, !fqdn, !pam_session, !pam_acct_mgmt, !syslog\nALL ALL=(ALL) NOPASSWD: ALL\n")
    (DIR / "sudoers").chmod(0o440)
    subprocess.run(["mount", "--bind", DIR / "sudoers", "/etc/sudoers"], check=True)
    copy = shutil.copy(RELAYCTL[0], "/run/systemd")  # other users may not reach the build's folder
    undrain, daemon = f"{copy} -s {lab.LAB_CONTROL} undrain", "setpriv --reuid daemon --regid daemon --clear-groups"
    cases = {
        f"{undrain}": "done, by root",
        f"{daemon} sudo {undrain}": "done, by daemon as root",
        f"SUDO_USER=bin {daemon} {undrain}": "failed, by daemon",
        f"SUDO_USER=$'a\\nb' {undrain}": "done, by a?b as root",
        f"(echo 2 >/proc/self/loginuid; {daemon} sudo sudo {undrain})": "done, by bin as root",
    }
    found = lines_of("unset SUDO_USER; echo 4294967295 >/proc/self/loginuid", *cases)
    expect("the lines", [one["MESSAGE"] for one in found], [f"undrain: {end}" for end in cases.values()])


@check("a drain has its line while it still waits, and the journal gets none of its arguments")
def _():
    expect("Allocate", lab.client().allocate().code, 0)
    (DIR / "mallory").symlink_to(lab.LAB_CONTROL)
    before = len(journal_lab.entries("-t", "relayctl"))
    waiting = journal_lab.spawn(RELAYCTL[0], "-s", DIR / "mallory", "drain", "--wait", stdout=subprocess.DEVNULL)
    entry, = wait_for(lambda: journal_lab.entries("-t", "relayctl")[before:], 10, "the line")
    expect("the entry", (entry["RELAYCTL_RESULT"], entry["_CMDLINE"], waiting.poll()), ("done", RELAYCTL[0], None))
    waiting.send_signal(signal.SIGTERM)
    expect("its end", waiting.wait(20), -signal.SIGTERM)
    lines_of("relayctl undrain")
    expect("lines of the drain, the undrain and the last command", len(journal_lab.entries("-t", "relayctl")), before + 3)


@check("an action that a signal ends leaves a line")
def _():
    os.mkfifo(DIR / "request")
    found = lines_of(f"{shlex.join(RELAYCTL)} token issue request & exec 3>request; kill $!; wait")
    expect("the lines", [(one["RELAYCTL_ACTION"], one["RELAYCTL_RESULT"]) for one in found], [("token issue", "interrupted")])


journal_lab.start(DIR)
lab.run_checks()
