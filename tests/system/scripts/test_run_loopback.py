#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""`relayctl setup` and scripts/run with few rights: as an ordinary user, and as root with Docker's default capabilities."""
import re
import shutil
import subprocess

import lab
from fixtures.local_relay import DOCKER, FOLDER, HOW, USER, run
from lab import check, expect

for part in "scripts", "build/bin":  # the user may be unable to reach the checkout
    shutil.copytree(lab.ROOT / part, FOLDER / part)
(FOLDER / "usr/bin/kill").symlink_to("/bin/false")  # a small container lacks procps
run(f"chmod -R a+rX {FOLDER}", who=[])


@check("make run carries traffic on loopback, and leaves no socket")
def _():
    for who in USER, DOCKER:
        print(said := run(f"{FOLDER}/scripts/run", who=who))
        for part in "using loopback", r"sent [1-9]\d+, lost 0", "a text message arrived", "was delivered", "no packet was lost":
            assert re.search(part, said), part
        expect("sockets", run("ss -Hltun"), "")


@check("one line names the missing packages")
def _():
    (FOLDER / "scripts/packages").write_text("build absent-a\nbuild make\nbuild absent-b\n")
    expect("the line", run(f"{FOLDER}/scripts/install build", 1).splitlines()[-1],
           "scripts/install: packages are missing; as root, run: apt-get install absent-a absent-b")


@check("setup picks the fastest permitted port, and names the rights for a faster one")
def _():
    run("ip link add r0 up type veth peer name c0 && ip link set c0 up && ip address add 11.0.0.1/24 dev r0", who=[])
    for who, port in ([], "af_xdp:r0"), (DOCKER, "af_packet:r0"), (USER, "socket"):
        said = run("relayctl setup", who=who)
        expect("port and address", re.findall(r"^(?:port|listen) = (.*)", said, re.M), [port, "11.0.0.1"])
        expect("the advice", "SYS_ADMIN and IPC_LOCK" in said, bool(who))


@check("an ordinary user starts the relay with the command that setup prints")
def _():
    assert "--file" in run("relayctl setup --write --external none", 1)
    said = run("relayctl setup --write --external none --file r.conf 2>/dev/null")
    assert "systemctl" not in said and "open UDP 3478 and 49152-65535" in said, said
    with subprocess.Popen([*USER, "bash", "-c", "exec " + said.splitlines()[-1]], **HOW) as relay:
        try:
            while "To check it: " not in (line := relay.stdout.readline()):
                assert line, said
                said += line
            assert "serving" in run(line.split("To check it: ")[1])
        finally:
            relay.terminate()
            relay.wait(60)
    expect("sockets", run("ss -Hltun"), "")


lab.run_checks()
