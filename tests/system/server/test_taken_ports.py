#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""The relay and another server want the same UDP ports: at the start, and while a daemon restarts under calls.

    client == relay, and another server on its machine == peer
"""
import os
import pathlib
import signal
import socket

import lab
from fixtures.restart_lab import Call, ledgers, new_keeper, restart, run, start
from lab import check, expect, wait_for

lab.enter(quiet=1, relay_ports="50000-50099")
if lab.coturn():
    lab.skip("this is about our own programs")
DATAPLANE = f"{lab.LAB_BIN}/relay-dataplane"


def server(address, port, reuses=True):
    """Returns a socket with coturn's options, or None if the port is taken."""
    with lab.namespace("relay"):
        sock = socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, socket.SOCK_DGRAM)
    sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, reuses)
    try:
        sock.bind((address, port))
    except OSError:
        return sock.close()
    return sock


def expect_held(call, when, reuses=True):
    for port in 3478, call.client.relayed[0][1]:
        expect(f"a server at port {port} {when}", server("0.0.0.0", port, reuses), None)


def log():
    return pathlib.Path(lab.LAB_DIR, "dataplane.log").read_text()


@check("the ports stay held while each daemon restarts or crashes")
def _():
    call = Call()
    for how in "TERM", "KILL":
        port = f"sport = :{call.client.relayed[0][1]}"
        wait_for(lambda: "relay-controlpl" in lab.run_in("relay", "ss", "-Haunp", port).stdout, 10, "the control plane's copy")
        run(f"lab_stop dataplane {how}")
        expect_held(call, f"after SIG{how}", reuses=False)  # the next dataplane comes in by SO_REUSEPORT
        start()
        call.goes_on()
        wait_for(lambda: len(lab.run_in("relay", "ss", "-Haun", f"src {lab.RELAY4}:3478").stdout.splitlines()) == 1, 10,
                 "the old sockets to close")
        expect_held(call, "after the restart")
    new_keeper()
    expect_held(call, "with a new control plane")
    call.goes_on()


@check("a control plane that hangs with the old sockets does not prevent the start")
def _():
    os.kill(lab.pid("controlplane"), signal.SIGSTOP)
    try:
        run("lab_stop dataplane KILL; rm $LAB_DIR/run/dataplane.sock; lab_dataplane_start")
    finally:
        os.kill(lab.pid("controlplane"), signal.SIGCONT)
    run("lab_wait 60 relay lab_ready")
    assert "without holding" in log(), log()


@check("such a relay restarts under calls although another server has come to its port, and then says so")
def _():
    wait_for(ledgers, 30, "the deposit")
    other = wait_for(lambda: server(lab.RELAY4, 3478, reuses=False), 30, "the old sockets to close")
    with other:
        call = Call()
        restart()
        call.goes_on()
        wait_for(lambda: "UDP port 3478" in str(lab.status()["warnings"]), 15, "the warning")
    restart()
    call.goes_on()
    expect_held(call, "after the other server has gone")


@check("the relay refuses to start on another server's port, and takes none of its packets")
def _():
    lab.release()
    run("lab_stop controlplane; lab_stop dataplane INT; rm -f $LAB_DIR/run/*.sock")
    for address, port in ("0.0.0.0", 3478), (lab.RELAY6, 3478), ("::", 3481):
        with server(address, port):
            done = lab.run_in("relay", DATAPLANE, "-c", lab.LAB_CONFIG, timeout=60)
            assert done.returncode == 1 and f'"ss -aunp sport = :{port}"' in done.stderr, done
    with server(lab.RELAY4, 3478) as other:
        run(f'NOTIFY_SOCKET=$LAB_DIR/none lab_spawn dataplane relay {DATAPLANE} -c "$LAB_CONFIG"')
        wait_for(lambda: "or change the port in [address]. Waiting" in log(), 60, "the relay to wait")
        asker = lab.udp("client", lab.CLIENT4)
        asker.sendto(b"still there?", (lab.RELAY4, 3478))
        expect("at the other server", lab.receive(other, 10)[0], b"still there?")
    # Under a service manager, it starts when the other server has stopped.
    run("lab_controlplane_start; lab_wait 60 relay lab_ready")
    Call().goes_on()


@check("with too few open files for all ports, calls work, and the log says what to do")
def _():
    lab.release()
    run(f"""lab_stop controlplane; lab_stop dataplane INT; rm -f $LAB_DIR/run/*.sock
        lab_spawn dataplane relay prlimit --nofile=180 {DATAPLANE} -c "$LAB_CONFIG"
        lab_controlplane_start; lab_wait 60 relay lab_ready""")
    calls = [Call() for _ in range(95)]
    calls[-1].goes_on()
    wait_for(lambda: "raise the limit of open files" in log(), 10, "the warning")


lab.run_checks()
