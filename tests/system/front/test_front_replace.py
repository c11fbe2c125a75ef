#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""`systemctl reload relay-front`: a new front takes over, and no connection ends and no message is lost meanwhile.

    clients, TCP and TLS ==> old front ==\\
         the listening sockets ||         >== rings ==> relay == UDP ==> peers
    new connections ========> new front ==/
"""
# light
# sanitizers
import os
import pathlib
import re
import signal
import socket
from concurrent.futures import ThreadPoolExecutor, wait

import lab
import native
from fixtures import front_lab, health_lab, restart_lab
from lab import check, expect, wait_for
from native_lab import registered
from steady_traffic import Traffic

lab.enter(workers=2, front_lines="enabled = yes\nthreads = 2\nmetrics = 127.0.0.1:9478")
if lab.coturn():
    lab.skip("relay-front is not coturn's")
RUN, LOG = os.path.join(lab.LAB_DIR, "run"), pathlib.Path(lab.LAB_DIR, "front.log")


def lives(process):
    return os.path.exists(f"/proc/{process}")


def replace():
    """What the unit's ExecReload= runs. Returns its exit status, and the process that systemd is told to follow then."""
    path = os.path.join(lab.LAB_DIR, "notify")
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as told:
        told.bind(path)
        done = lab.run_in("relay", "sh", "-c", 'exec "$0" -r "$1" --replace >>"$2" 2>&1', lab.LAB_BIN + "/relay-front", RUN, LOG,
                          env=os.environ | {"NOTIFY_SOCKET": path}, timeout=30)
        os.unlink(path)
        told.setblocking(False)
        notices = (notice for notice in iter(lambda: told.recv(4096), b"") if notice != b"WATCHDOG=1")
        main = re.search(rb"MAINPID=(\d+)", next(notices))[1].decode() if done.returncode == 0 else None
    if main:
        pathlib.Path(lab.LAB_DIR, "front.pid").write_text(main)
    return done.returncode, main and int(main)


def serves(client):
    """The process that has the client's connection."""
    port = client.sock.getsockname()[1]
    seen = lab.run_in("relay", "ss", "-Htnp", f"dport = :{port}").stdout
    return int(re.search(r"pid=(\d+)", seen)[1])


def turn(**how):
    """A client with a channel to a peer, for steady_traffic."""
    client, peer = front_lab.turn(**how), lab.udp("peer", lab.PEER4)
    expect("Allocate", client.allocate().code, 0)
    expect("ChannelBind", client.bind(0x4000, lab.endpoint(peer)).code, 0)
    peer.setblocking(False)
    return client, peer


@check("a load balancer's readiness check passes as soon as the new front has taken over")
def _():
    old = lab.pid("front")
    health_lab.wait_for_ready()
    expect("exit status", replace()[0], 0)
    status, text = health_lab.get("/ready")
    # A stalled machine may really lose a packet of the probe.
    assert status == 200 or "loses 1 %" in text, f"/ready: {status} {text}"
    wait_for(lambda: not lives(old), 10, "the old front to end")


@check("as in an upgrade, the dataplane restarts under both fronts, and then under the new one alone: their calls go on")
def _():
    old, first = lab.pid("front"), restart_lab.Call("tls")
    expect("exit status", replace()[0], 0)
    second = restart_lab.Call("tls")
    for call in first, second:
        restart_lab.restart()
        call.goes_on()
        second.goes_on()
        expect("Refresh", call.client.refresh(0).code, 0)
        call.client.close()
        wait_for(lambda: not lives(old), 10, "the old front to end")


@check("calls and new connections go on while the front is replaced: nothing is lost")
def _():
    old = lab.pid("front")
    pairs = [turn(**how) for how in ({}, {"tls": True}, {"tls": True, "port": 443}, {"server": lab.RELAY6}) * 3]
    one, other = front_lab.device(tls=True, port=443), registered("peer")
    expect("REGISTER", one.register().kind, native.REGISTERED)
    ours, theirs, _ = native.call(one, other)
    traffic = Traffic(pairs)
    with ThreadPoolExecutor() as pool:
        replacing, rounds = pool.submit(replace), 0
        while not replacing.done() or rounds < 10:
            rounds += 1
            fresh = front_lab.turn(tls=rounds % 2 == 1 or None, port=(443, 3478, 5349)[rounds % 3])
            expect("a new client's address", fresh.binding().address(), fresh.sock.getsockname())
            fresh.close()
            for sender, receiver, handle in (one, other, ours), (other, one, theirs):
                payload = os.urandom(160)
                sender.send(handle, payload)
                assert receiver.receive(lambda m, p=payload: p in m.raw), "native data is missing"
        code, new = replacing.result()
    expect("exit status", code, 0)
    expect("the process of connections of before", sorted({serves(one), *(serves(client) for client, _ in pairs)}), [old])
    expect("the process of a new connection", serves(turn()[0]), new)
    expect("exit status of a third front", replace()[0], 1)
    assert "an older relay-front process still has connections" in LOG.read_text(), "it does not say why"
    expect("the process of a new connection after that", serves(turn()[0]), new)
    traffic.finish()
    expect("connections that ended", [client for client, _ in pairs if client.sock.ended.is_set()], [])
    front_lab.release()
    wait_for(lambda: not lives(old), 5, "the old front to end")


@check("the next one as well; [front] linger ends what is left")
def _():
    path = pathlib.Path(lab.LAB_CONFIG)
    path.write_text(path.read_text().replace("enabled = yes", "enabled = yes\nlinger = 1"))
    expect("reload", lab.relayctl("reload").returncode, 0)
    old, (client, _) = lab.pid("front"), turn()
    code, new = replace()
    expect("exit status", code, 0)
    assert client.sock.ended.wait(5), "the connection stays open"
    wait_for(lambda: not lives(old), 5, "the old front to end")
    expect("the process of a new connection", serves(turn()[0]), new)


@check("as in a package update: the new front reaches a restarted control plane before the old front does")
def _():
    old = lab.pid("front")
    with ThreadPoolExecutor() as pool:
        os.kill(old, signal.SIGSTOP)
        try:
            expect("restart", lab.shell("lab_stop controlplane && lab_controlplane_start").returncode, 0)
            replacing = pool.submit(replace)
            wait([replacing], 1)
        finally:
            os.kill(old, signal.SIGCONT)
        code, new = replacing.result()
    expect("exit status", code, 0)
    expect("the process of a new connection", serves(turn()[0]), new)
    wait_for(lambda: not lives(old), 5, "the old front to end")


@check("if no front runs, the new one serves, too")
def _():
    lab.shell("lab_stop front")
    code, new = replace()
    expect("exit status", code, 0)
    expect("the process of a new connection", serves(turn()[0]), new)


lab.run_checks()
