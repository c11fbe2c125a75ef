# SPDX-License-Identifier: BSD-3-Clause
"""A real systemd-journald for one test. The test gets a mount namespace, so the machine's own journal stays as it is."""
import atexit
import json
import os
import pathlib
import secrets
import subprocess

import lab

CLONE_NEWNS = 0x20000
SYSTEMD = pathlib.Path("/lib/systemd")


def spawn(*command, **how):
    process = subprocess.Popen(command, stdin=subprocess.DEVNULL, **how)
    atexit.register(lambda: (process.kill(), process.wait()))
    return process


def start(folder):
    if lab.LIBC.unshare(CLONE_NEWNS):
        lab.skip("a journal of its own needs the right to mount")
    (folder / "machine-id").write_text(secrets.token_hex(16) + "\n")
    (folder / "journald.conf").write_text("[Journal]\nStorage=volatile\nReadKMsg=no\nAudit=\nForwardToWall=no\n")
    subprocess.run(["bash", "-ec", f"""mount --make-rslave /
        for place in /run/systemd /run/log /var/log; do mount --mkdir -t tmpfs -o mode=755 none $place; done
        mkdir -p /run/systemd/journal /run/systemd/journald.conf.d
        cp {folder}/journald.conf /run/systemd/journald.conf.d/zz-test.conf
        mount --bind {folder}/machine-id /etc/machine-id"""], check=True)
    # In a network namespace of its own, it gets no audit messages of the machine.
    spawn("unshare", "--net", SYSTEMD / "systemd-journald")
    lab.wait_for(lambda: os.path.exists("/run/systemd/journal/socket") and entries(), 20, "systemd-journald")


def entries(*options):
    """Returns the entries that journalctl finds with these options, each with all its fields."""
    said = subprocess.run(["journalctl", "-q", "--all", "-o", "json", *options], text=True, capture_output=True, check=False)
    return [json.loads(line) for line in said.stdout.splitlines()]
