#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""An ordinary user runs the relay on loopback with `port = socket`: two workers, 64 KiB of locked memory, 256 open files."""
import atexit
import json
import os
import pathlib
import secrets
import shutil
import signal
import socket
import subprocess
import tempfile

import lab
from lab import check, endpoint, expect, wait_for
from turn_client import IPV6, REQUESTED_ADDRESS_FAMILY, Client, u8x4

NOBODY, FILES, RELAYED = 65534, 256, range(61000, 61800)
ADDRESS = f"127.77.{secrets.randbelow(256)}.1"
PASSWORD = secrets.token_hex(16)
SOCKETS = []  # stay open, or a new client could get the port of a live allocation
BIN = lab.ROOT / os.environ.get("LAB_BIN", "build/bin")


def udp(address="127.0.0.1", port=0):
    sock = socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, socket.SOCK_DGRAM)
    sock.bind((address, port))
    return sock


def is_free(address, port):
    try:
        udp(address, port).close()
        return True
    except OSError:
        return False


PORT, HAS_IPV6 = endpoint(udp())[1], is_free("::1", 0)
FOLDER = pathlib.Path(tempfile.mkdtemp(dir="/tmp"))
atexit.register(shutil.rmtree, FOLDER)


def start(name, run="run", **how):
    config = FOLDER / f"{name}-{run}.conf"
    config.touch(0o600)
    config.write_text(f"[node]\nstate = {FOLDER}/state\nrun = {FOLDER}/{run}\n"
                      "[dataplane]\nport = socket\nidle = sleep\nworkers = 2\nroutes = 4096\nmappings = 4096\n"
                      f"[address]\nlisten = {ADDRESS}{' ::1' * HAS_IPV6}\nport = {PORT}\nstun-ports = 0\n"
                      f"relay-ports = {RELAYED[0]}-{RELAYED[-1]}\n[registration]\nleases = 4096\nhandles = 4096\n"
                      f"[turn]\nrealm = test\nauth = static\nuser = test:{PASSWORD}\nquota = 1000\nprefix-quota = 1000\n")
    if os.geteuid() == 0:
        how.update(user=NOBODY, group=NOBODY, extra_groups=[])
        for path in FOLDER, config:
            os.chown(path, NOBODY, NOBODY)
    with open(BIN / f"relay-{name}", "rb") as program:  # the user may be unable to enter the checkout
        command = ["prlimit", f"--nofile={FILES}", "--memlock=65536", f"/dev/fd/{program.fileno()}", "-c", config]
        process = subprocess.Popen(command, pass_fds=[program.fileno()], cwd=FOLDER, **how)
    atexit.register(lambda: (process.kill(), process.wait()))
    return process


def relayctl(verb):
    return subprocess.run([BIN / "relayctl", "-s", FOLDER / "run/control.sock", "-j", verb], capture_output=True, check=False)


def client(server=ADDRESS):
    SOCKETS.append(udp("::1" if server == "::1" else "127.0.0.1"))
    return Client(SOCKETS[-1], (server, PORT), "test", PASSWORD)


def dropped(reason):
    return sum(worker["drops"].get(reason, 0) for worker in json.loads(relayctl("stats").stdout)["workers"])


dataplane = start("dataplane")
wait_for((FOLDER / "run/dataplane.sock").exists, 60, "the dataplane")
start("controlplane")
wait_for(lambda: relayctl("status").returncode == 0, 60, "the relay")


@check("each thread has the seccomp filter and no capability")
def _():
    for thread in pathlib.Path(f"/proc/{dataplane.pid}/task").iterdir():
        status = (thread / "status").read_text()
        assert "Seccomp:\t2" in status and "CapPrm:\t0000000000000000" in status, status


for listen in [ADDRESS] + ["::1"] * HAS_IPV6:
    @check(f"two clients talk at {listen}, and a burst of mixed sizes keeps its order")
    def _(listen=listen):
        one, other = client(listen), client(listen)
        for each in one, other:
            expect("Allocate", each.allocate(*[(REQUESTED_ADDRESS_FAMILY, u8x4(IPV6))] * (listen == "::1")).code, 0)
        for each, peer in (one, other), (other, one):
            expect("ChannelBind", each.bind(0x4000, peer.relayed[0]).code, 0)
        burst = [secrets.token_bytes(size) for size in (100, 100, 60, 100, 0, 1200, 1200, 9000, 9000, 4) * 3]
        dataplane.send_signal(signal.SIGSTOP)
        for data in burst:
            one.send_channel(0x4000, data)
        dataplane.send_signal(signal.SIGCONT)
        assert [other.receive()[2] for _ in burst] == burst


@check("a backlog of three whole bursts reaches each of eight receivers in order")
def _():
    one, others = client(), {0x4000 + i: client() for i in range(8)}
    expect("Allocate", one.allocate().code, 0)
    for channel, other in others.items():
        expect("Allocate", other.allocate().code, 0)
        expect("ChannelBind", (one.bind(channel, other.relayed[0]).code, other.bind(channel, one.relayed[0]).code), (0, 0))
    backlog = [(channel, secrets.token_bytes(size)) for size in (100, 100, 60) * 8 for channel in others]
    dataplane.send_signal(signal.SIGSTOP)
    os.waitpid(dataplane.pid, os.WUNTRACED)
    for channel, data in backlog:
        one.send_channel(channel, data)
    dataplane.send_signal(signal.SIGCONT)
    assert [(channel, others[channel].receive()[2]) for channel, _ in backlog] == backlog


@check("allocations skip other programs' ports, stop at the limit of open files, and free their ports")
def _():
    held = {port: udp(ADDRESS, port) for port in RELAYED[::5] if is_free(ADDRESS, port)}
    clients = []
    while (code := (last := client()).allocate().code) == 0:
        clients.append(last)
    expect("the refusal", code, 508)
    assert 50 < len(clients) < FILES, len(clients)
    expect("its counter", json.loads(relayctl("stats").stdout)["turn"]["no_descriptor"], 1)
    for one in clients:
        relayed = one.relayed[0]
        assert relayed[1] not in held and not is_free(*relayed)
        expect("Refresh", one.refresh(0).code, 0)
        wait_for(lambda relayed=relayed: is_free(*relayed), 10, "a free port")
        SOCKETS.remove(one.sock)
    expect("Allocate afterwards", last.allocate().code, 0)


@check("status counts other programs' ports but not the relay's own, and allocations find the few free ones")
def _():
    def free_ports():
        return json.loads(relayctl("status").stdout)["relay_ports_free_ipv4"]

    def warns():
        return b"more than half of the relayed ports" in relayctl("status").stdout

    assert not warns()
    early = client()
    expect("Allocate", early.allocate().code, 0)
    free = [port for port in RELAYED if is_free(ADDRESS, port)]
    spared = [port for port in free if not HAS_IPV6 or is_free("::1", port)][:40]
    held = [udp(ADDRESS, port) for port in free if port not in spared]
    wait_for(lambda: free_ports() < 50 and warns(), 30, "the count and the warning")
    before = free_ports()
    expect("Refresh", early.refresh(0).code, 0)
    wait_for(lambda: is_free(*early.relayed[0]), 10, "a free port")
    assert free_ports() > before
    clients = [client() for _ in range(10)]
    expect("Allocate", [one.allocate().code for one in clients], [0] * 10)
    for sock in held:
        sock.close()


@check("each datagram that overflows a socket is counted")
def _():
    one, stranger, sent = client(), udp(), 3000
    expect("Allocate", one.allocate().code, 0)
    dataplane.send_signal(signal.SIGSTOP)
    os.waitpid(dataplane.pid, os.WUNTRACED)
    for _ in range(sent):
        stranger.sendto(bytes(1100), one.relayed[0])
    dataplane.send_signal(signal.SIGCONT)
    wait_for(lambda: dropped("socket_receive") + dropped("no_permission") == sent, 10, "all drops")
    assert dropped("socket_receive") > 0


@check("a second relay does not share the listen port")
def _():
    second = start("dataplane", "second", stderr=subprocess.PIPE, text=True)
    message = second.communicate(timeout=60)[1]
    assert second.returncode == 1 and f"cannot listen on UDP port {PORT}" in message, message


@check("config check warns of a listen port that another program has, but not of the relay's own")
def _():
    for run, taken in ("other", True), ("run", False):
        config = FOLDER / "checked.conf"
        config.touch(0o600)
        config.write_text((FOLDER / "dataplane-run.conf").read_text().replace(f"{FOLDER}/run", f"{FOLDER}/{run}"))
        said = subprocess.check_output([BIN / "relayctl", "config", "check", config], text=True)
        assert (f"another program has a socket on the relay's UDP port {PORT}" in said) == taken, said
        assert "use relayed ports" not in said, said


if not HAS_IPV6:
    print("not tried: IPv6, because this machine has no ::1")
lab.run_checks()
