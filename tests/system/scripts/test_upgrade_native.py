#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""An upgrade from release 0.5 keeps the clients of the native protocol, or stops. test_container_user.py has the container.

The relay runs on loopback, and the test has its own /etc, /run and /var/lib. Today's control plane plays release 0.5: it starts
from a file that enables the protocol, and relayctl reports that version. With TREE, the daemons of that release run instead.
"""
import contextlib
import os
import pathlib
import shutil
import subprocess

import lab
import native
import native_lab
from lab import check, expect, wait_for

CLONE_NEWNS = 0x20000
CONFIG, STATE, PREFIX = map(pathlib.Path, ("/etc/blindrelay/blindrelay.conf", "/var/lib/blindrelay", "/run/usr"))
PLAIN = """[dataplane]\nport = socket\nidle = sleep\nhugepages = no\n[address]\nlisten = 127.0.0.1\nrelay-ports = 61000-61255
[turn]\nauth = rest\nsecret = a-secret-that-is-long-enough\n[registration]\n#enabled = yes\n"""
INSTALL = f"PREFIX={PREFIX} {lab.ROOT}/scripts/install-files >/dev/null"
UPGRADE = "systemctl() { false; }; logger() { :; }; export -f systemctl logger; relay-upgrade --local"
STEP = f"{PREFIX}/share/blindrelay/keep-native-clients"  # of both, and of the package
ADDED, ASKED = "was added", 'Add "enabled = yes" to the section [registration]'


def run(command, code=0):
    done = subprocess.run(["bash", "-c", command], check=False, text=True, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT)
    expect(f"the exit status of {command}: {done.stdout}", done.returncode, code)
    return done.stdout


if lab.LIBC.unshare(CLONE_NEWNS | lab.CLONE_NEWNET):
    lab.skip("namespaces cannot be made")
os.environ["PATH"] = f"/run:{PREFIX}/bin:{PREFIX}/sbin:{os.environ['PATH']}"
run(f"""set -e; mount --make-rprivate /; ip link set lo up; for i in /run /var/lib; do mount -t tmpfs none $i; done
    mkdir /run/etc /run/work; mount -t overlay none -o lowerdir=/etc,upperdir=/run/etc,workdir=/run/work /etc
    rm -rf /etc/blindrelay; {INSTALL}""")
TODAY, PLAYER, TREE = PREFIX / "sbin", pathlib.Path("/run/relayctl"), os.environ.get("TREE")


def serves():
    return '"state": "serving"' in run("relayctl -j status || true")


@contextlib.contextmanager
def relay(is_old, text=PLAIN):
    """Runs a relay. Afterwards, the file has this text."""
    programs = pathlib.Path(TREE, "build/bin") if is_old and TREE else TODAY
    CONFIG.write_text(text)
    if is_old and not TREE:
        CONFIG.write_text(text + "enabled = yes\n")
        PLAYER.write_text(f"""#!/bin/bash\nset -o pipefail
            {PREFIX}/bin/relayctl "$@" | sed '/"controlplane_version"/s/: ".*"/: "0.5.0"/'""")
        PLAYER.chmod(0o755)
    daemons = [subprocess.Popen([programs / f"relay-{name}", "-c", CONFIG]) for name in ("dataplane", "controlplane")]
    try:
        wait_for(serves, 60, "the relay")
        CONFIG.write_text(text)
        yield
    finally:
        PLAYER.unlink(missing_ok=True)
        for daemon in daemons:
            daemon.terminate()
            daemon.wait()


def register():
    client = native.Client(lab.udp(None, "127.0.0.1"), ("127.0.0.1", 3478))
    expect("REGISTER", native_lab.kind_of(client.register()), "REGISTERED")
    client.withdraw()


def leaves(content, command, code=0):
    """Returns the output of a command that does not change a file with this content."""
    CONFIG.write_bytes(content)
    said = run(command, code)
    expect("the file", CONFIG.read_bytes(), content)
    return said


def forget_mark():
    """Makes the state that of release 0.5."""
    (STATE / "native-checked").unlink(missing_ok=True)


@check("make install and relay-upgrade enable the protocol only if the running relay has served it")
def _():
    with relay(is_old=True):
        leaves(PLAIN.encode(), UPGRADE)
        site = PLAIN.replace("relay-ports", "listen = 127.0.0.2 home\nrelay-ports")
        assert ASKED in leaves(site.encode(), UPGRADE, 1)
        register()
        for encoding in "utf-8", "utf-16":
            leaves((PLAIN + "[Registration]\r\n Enabled=no\r\n").encode(encoding), STEP)
        assert ASKED in leaves(PLAIN.encode("utf-16"), UPGRADE, 1)
        for command in INSTALL, UPGRADE:
            CONFIG.write_text(PLAIN)
            expect("two upgrades", [ADDED in run(one) for one in (command, STEP)], [True, False])
    with relay(is_old=False, text=CONFIG.read_text()):
        register()
        leaves(PLAIN.encode(), STEP)  # the operator has deleted the line


@check("an upgrade names the line if the earlier relay is stopped")
def _():
    leaves(PLAIN.encode(), STEP)
    forget_mark()
    assert ASKED in leaves(PLAIN.encode(), STEP, 1)


def start_appliance(image="0.6.0  runs, on trial"):
    """Returns whether the machine restarts."""
    script = (lab.ROOT / "scripts/packaging/image.d/root/usr/lib/blindrelay-image/check-update").read_text()
    pathlib.Path("/run/check-update").write_text(script.replace("/usr/", f"{PREFIX}/").replace("/dev/console", "/run/console"))
    return "reboot" in run(f"""relayctl() {{ echo '{image}'; }}; systemctl() {{ echo "$*"; }}; . /run/check-update""")


@check("an appliance fails the trial until its file decides; a new one and a STUN server start")
def _():
    forget_mark()
    CONFIG.write_text(PLAIN.strip())
    expect("three starts", [start_appliance() for _ in range(3)], [True] * 3)
    refused = CONFIG.read_text()
    expect("the file", (refused.startswith(PLAIN), refused.count(ASKED)), (True, 1))
    assert ASKED in pathlib.Path("/run/console").read_text()
    expect("a start without a trial", start_appliance("0.6.0  runs"), False)
    for lines in "enabled = yes\n", "enabled = no\n", "[turn]\nenabled = no\n":
        forget_mark()
        CONFIG.write_text(refused + lines)
        expect(lines, (start_appliance(), CONFIG.read_text()), (False, PLAIN + lines))
    key = shutil.move(STATE / "node.key", "/run")
    forget_mark()
    CONFIG.unlink()
    expect("a new appliance", start_appliance(), False)
    shutil.move(key, STATE)
    CONFIG.write_text(PLAIN)
    expect("its next update", start_appliance(), False)


lab.run_checks()
