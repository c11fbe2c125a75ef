#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""Any user can connect to the sockets for relay-front and relay-services. They serve no shared account.

    nobody, or a daemon's own user --> run/*.sock of a relay with the file of `relayctl setup`
"""
import os
import pathlib
import socket

import lab
from lab import check, expect, wait_for

lab.enter(listen="v4", port="af_packet")
if lab.coturn():
    lab.skip("turnserver has no such sockets")
DIR, CONFIG = pathlib.Path(lab.LAB_DIR), pathlib.Path(lab.LAB_CONFIG)
NOBODY, FRONT, SERVICES = 65534, 4321, 4322


def start(accounts):
    """Starts the control plane on a machine that has these accounts beside root and nobody."""
    (DIR / "passwd").write_text("".join(f"{name}:x:{uid}:{uid}::/:/bin/false\n"
                                        for name, uid in {"root": 0, "nobody": NOBODY, **accounts}.items()))
    lab.shell("lab_stop controlplane TERM")
    done = lab.shell("""lab_spawn controlplane relay unshare --mount sh -c 'mount --bind "$0" /etc/passwd && exec "$@"' \
                        "$LAB_DIR/passwd" "$LAB_BIN/relay-controlplane" -c "$LAB_CONFIG"
                        lab_wait 60 "the relay" lab_ready_or_death""")
    expect(done.stderr, done.returncode, 0)


def connect(name, uid):
    link = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
    link.settimeout(lab.patient(10))
    os.seteuid(uid)
    try:
        return link if link.connect_ex(name) == 0 else link.close()
    finally:
        os.seteuid(0)


def answer(name, uid):
    """Returns what the socket does first: "speaks", "closes", or "waits" for the client's message."""
    with wait_for(lambda: connect(name, uid), 30, name) as link:
        try:
            return "speaks" if link.recv(1 << 16) else "closes"
        except TimeoutError:
            return "waits"


lab.shell("lab_stop controlplane TERM; lab_stop dataplane TERM")
CONFIG.write_text(f"[node]\nrun = {DIR}/run\nstate = {DIR}/state\n[front]\nenabled = yes\n[services]\nenabled = yes\n"
                  "[metrics]\nlisten = 127.0.0.1:9641\n")
setup = lab.run_in("relay", lab.LAB_BIN + "/relayctl", "setup", "--replace", "--file", CONFIG)
expect(f"setup: {setup.stderr}", setup.returncode, 0)
expect("the dataplane", lab.shell("lab_dataplane_start").returncode, 0)
(DIR / "run").chmod(0o755)
os.chdir(DIR / "run")  # other users may not pass the lab's folder


@check("without the daemons' accounts, each socket refuses the user nobody")
def _():
    start({})
    seen = {name: answer(name, NOBODY) for name in ("front.sock", "metrics.sock", "credentials.sock", "rings.sock",
                                                    "desk.sock")}
    lab.shell("lab_services_start")
    seen["services.sock"] = answer("services.sock", NOBODY)
    lab.shell("lab_stop services TERM")
    expect("the sockets", seen, dict.fromkeys(seen, "closes"))


@check("with these accounts, a socket serves only its own daemon's user")
def _():
    start({"relay-front": FRONT, "relay-services": SERVICES})
    for name in "front.sock", "metrics.sock", "credentials.sock":
        expect(name, [answer(name, uid) for uid in (NOBODY, SERVICES, FRONT)], ["closes", "closes", "speaks"])
    expect("desk.sock", [answer("desk.sock", uid) for uid in (NOBODY, FRONT)], ["closes", "closes"])


lab.run_checks()
