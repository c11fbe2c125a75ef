#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""An ordinary user starts `blindrelay-node local` as it is installed, and pastes what it prints."""
import os
import pathlib
import re
import signal
import socket

import lab
import turn_client
from fixtures.local_relay import HOME, Relay, run
from lab import check, expect


def udp(address="127.0.0.1", port=0):
    sock = socket.socket(type=socket.SOCK_DGRAM)
    sock.bind((address, port))
    return sock


def allocate(relay):
    client = turn_client.Client(udp(), relay.address, relay.ice["username"], relay.ice["credential"])
    expect("Allocate", client.allocate().kind, turn_client.SUCCESS)
    return client


def talk(one, other):
    one.permit(other.relayed[0])
    other.permit(one.relayed[0])
    one.send(other.relayed[0], b"hello")
    expect("the relayed datagram", other.receive(20)[2], b"hello")


@check("four confined daemons listen on loopback only, and relay to no other program")
def _():
    with Relay() as relay:
        print(relay.said)
        talk(one := allocate(relay), other := allocate(relay))
        status = run(relay.line("relayctl"))
        assert not re.search("warning|error", relay.said + status), status
        states = [pathlib.Path(f"/proc/{pid}/status").read_text() for pid in relay.daemons()]
        expect("confined", ["Seccomp:\t2" in text and "CapPrm:\t" + 16 * "0" in text for text in states], 4 * [True])
        expect("other addresses", re.findall(r"(\S+):\d+ ", run("ss -Hltun not src 127.0.0.1 and not src [::1]")), [])
        expect("the folder's mode", (HOME / ".local/state/blindrelay").stat().st_mode & 0o777, 0o700)
        unused = next(port for port in range(62000, 62010) if f":{port} " not in run("ss -Hlun"))
        for number, service in enumerate((udp(port=5300), udp(port=unused), udp("127.0.0.53", 5300)), 0x4000):
            with service:
                one.permit(lab.endpoint(service))
                one.send(lab.endpoint(service), b"query")
                one.bind(number, lab.endpoint(service))
                one.send_channel(number, b"query")
                talk(one, other)
                expect(f"at {lab.endpoint(service)}", lab.receive(service, 0.1), (None, None))
        for origin, served in (("http://localhost:5173", True), ("https://[::1]", True), ("https://example.org", False),
                               ("http://localhost.example.org", False), ("null", False), (None, False)):
            with socket.create_connection(relay.address, 20) as stream:
                stream.sendall(("GET /v1/node HTTP/1.0\r\n" + f"Origin: {origin}\r\n" * bool(origin) + "\r\n").encode())
                expect(f"a page of {origin}", b" 200 " in stream.recv(64), served)


@check("settings and letters survive a restart, also after SIGKILL")
def _():
    with Relay() as first:
        run(first.line(" id "))
        run("relaycall --identity bob mail")
        run(first.line(" id ").replace("bob", "alice", 1))
        run('relaycall --identity alice send "$(relaycall --identity bob id)" --later --text waited')
        first.process.kill()
        first.process.wait()
        lab.wait_for(lambda: not first.daemons(), 10, "the daemons to end")
    with Relay() as second:
        expect("the settings", second.said, first.said)
        assert "waited" in run("relaycall --identity bob mail")


@check("a dataplane that hangs is replaced, and its call goes on")
def _():
    with Relay() as relay:
        talk(one := allocate(relay), other := allocate(relay))
        hung = next(pid for pid in relay.daemons() if "dataplane" in pathlib.Path(f"/proc/{pid}/comm").read_text())
        os.kill(int(hung), signal.SIGSTOP)
        try:
            lab.wait_for(lambda: hung not in relay.daemons(), 12, "the watchdog")
        except AssertionError:
            os.kill(int(hung), signal.SIGCONT)
            raise

        def arrives():
            one.send(other.relayed[0], b"again")
            return other.receive(0.2)
        expect("the relayed datagram", lab.wait_for(arrives, 20, "the call")[2], b"again")


@check("the other daemons are replaced when they hang")
def _():
    with Relay() as relay:
        hung = {pid for pid in relay.daemons() if "dataplane" not in pathlib.Path(f"/proc/{pid}/comm").read_text()}
        expect("daemons", len(hung), 3)
        for pid in hung:
            os.kill(int(pid), signal.SIGSTOP)
        try:
            lab.wait_for(lambda: len(set(relay.daemons()) - hung) == 4, 30, "the watchdogs")
        finally:
            for pid in hung & set(relay.daemons()):
                os.kill(int(pid), signal.SIGCONT)


@check("a second start names the running relay; another folder gets another port and other secrets")
def _():
    with Relay() as first, Relay("--dir", "other") as second:
        said = run("blindrelay-node local", 1)
        assert "runs already" in said and first.line("open(") in said, said
        assert first.address != second.address and first.ice["credential"] != second.ice["credential"]
        for relay in first, second:
            talk(allocate(relay), allocate(relay))


@check("a relay leaves its taken port only by --port")
def _():
    with udp(port=3478):
        assert "--port" in run("blindrelay-node local", 1)
        with Relay("--port", "4000") as relay:
            expect("the port", relay.address[1], 4000)
            talk(allocate(relay), allocate(relay))


lab.run_checks()
