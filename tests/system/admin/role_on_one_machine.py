#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""The Ansible role on one machine, without ssh or an image. `make test-long T=ansible` runs this, then tests/packages/fleet.

In the test's mount namespace, /etc/blindrelay is the lab's folder. apt has a root folder of its own, and one empty package.
"""
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys

import lab
from fixtures.journal_lab import CLONE_NEWNS
from lab import check, expect, wait_for

lab.enter(front_lines="enabled = yes")
if lab.coturn():
    lab.skip("turnserver has no relayctl")
if not shutil.which("ansible-playbook") or subprocess.run([sys.executable, "-c", "import apt"], check=False).returncode:
    lab.skip("ansible-core or python3-apt is missing: run make test-dependencies")
if lab.LIBC.unshare(CLONE_NEWNS):
    lab.skip("a folder /etc/blindrelay of its own needs the right to mount")
DIR = pathlib.Path(lab.LAB_DIR)
WORK, GOOD = DIR / "role", (DIR / "blindrelay.conf").read_text()
WORK.mkdir()
subprocess.run(["bash", "-ec", f"""mount --make-rslave /; mkdir -p over/blindrelay
    mount --mkdir -t tmpfs none /run/blindrelay
    mount -t overlay -o lowerdir=$PWD/over:/etc none /etc; mount --bind {DIR} /etc/blindrelay
    mkdir -p package/DEBIAN source apt/etc/apt/{{apt.conf,preferences}}.d apt/var/{{lib/{{dpkg,apt/lists}},cache/apt,log/apt}}
    chmod 755 package/DEBIAN; touch apt/var/lib/dpkg/status
    printf '%s\\n' 'Package: empty' 'Version: 1' 'Architecture: all' 'Maintainer: -' 'Description: -' >package/DEBIAN/control
    dpkg-deb -b package source/empty.deb; (cd source; dpkg-scanpackages . >Packages 2>/dev/null)
    echo "deb [trusted=yes] file:$PWD/source ./" >apt/etc/apt/sources.list
    echo 'Dir "{WORK}/apt"; DPkg::Options {{ "--root={WORK}/apt"; "--log=/dev/null"; }};' >apt.conf
    echo 'relays: {{hosts: {{a: {{ansible_connection: local, ansible_user: root}}}}}}' >hosts.yml"""],
               cwd=WORK, check=True, stdout=subprocess.DEVNULL)


def start(template, *options, **variables):
    (WORK / "blindrelay.conf.j2").write_text(template)
    variables = {"blindrelay_packages": ["empty"], "blindrelay_settle": 0, "ansible_python_interpreter": sys.executable,
                 "ansible_remote_tmp": str(WORK), "ansible_pipelining": True, **variables}
    with lab.namespace("relay"):
        return subprocess.Popen(
            ["ansible-playbook", "-i", WORK / "hosts.yml", lab.ROOT / "scripts/packaging/ansible/relays.yml", *options,
             "-e", json.dumps(variables)], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
            start_new_session=True, env={"PATH": f"{lab.LAB_BIN}:/usr/sbin:/usr/bin", "HOME": str(WORK), "LC_ALL": "C.UTF-8",
                                         "APT_CONFIG": str(WORK / "apt.conf")})


def expect_play(succeeds, words, *arguments, **variables):
    play = start(*arguments, **variables)
    said = play.communicate()[0]
    expect(said, (play.returncode == 0, words in said), (succeeds, True))


def is_installed():
    return "install ok installed" in (WORK / "apt/var/lib/dpkg/status").read_text()


@check("the role installs on a new machine, where apt has not read its sources yet")
def _():
    expect_play(True, "changed=1", GOOD, "--check")
    expect("after --check", is_installed(), False)
    expect_play(True, "", GOOD)
    expect("installed", is_installed(), True)


@check("after an interrupted run, the next run still stops at the machine that has lost a service")
def _():
    def code():
        try:
            return lab.client().allocate().code
        finally:
            lab.release()
    worse = GOOD + "[turn]\nenabled = no\n"
    expect("before", code(), 0)
    play = start(worse)
    try:
        wait_for(lambda: code() == 403, 120, "the end of TURN")
    finally:
        os.killpg(play.pid, signal.SIGKILL)
        play.communicate()
    expect_play(False, "no longer serves: native turn", worse, blindrelay_patience=0)
    expect_play(True, "", worse, blindrelay_may_lose=["native", "turn"])
    expect_play(True, "changed=0", worse)


lab.run_checks()
