#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Bandwidth limits, tenants and secrets in files, as docs/operators/tenants.md promises them.

    clients == UDP (channel cache), TCP, TLS ==> relay, two workers, 1,024 tenants ==> peers
"""
# light
# sanitizers
import contextlib
import http.client
import json
import os
import pathlib
import re
import time

import lab
from fixtures import front_lab
from lab import check, expect, wait_for
from turn_client import rest_credentials

lab.enter(cache=1, workers=2, auth="rest", front_lines="enabled = yes\nmetrics = 127.0.0.1:9478")
if lab.coturn():
    lab.skip("this is about our own programs")
CONFIG, FOLDER = pathlib.Path(lab.LAB_CONFIG), pathlib.Path(lab.LAB_DIR)
PLAIN, DATA, USER = CONFIG.read_text(), bytes(972), "conspicuous-person"


def secret(name):
    return f"{name}-has-a-long-secret" if name else lab.LAB_SECRET


def tenant(name, options=""):
    return f"tenant = {name} secret={secret(name)} {options}"


def reload(*lines, code=0):
    CONFIG.write_text("\n".join((PLAIN, "[turn]", *lines, "")))
    done = lab.relayctl("reload")
    expect(done.stdout + done.stderr, done.returncode, code)
    return done.stdout + done.stderr


def restart(environment=""):
    done = lab.shell(f"lab_stop controlplane; {environment} lab_controlplane_start; lab_wait 30 status lab_ctl status")
    expect("restart", done.returncode, 0)


def told(*verb):
    return json.loads(lab.relayctl("-j", *verb).stdout)


def wait_for_row(name, **wanted):
    def row():
        return next((one for one in told("tenants") if one["name"] == name), {})
    wait_for(lambda: wanted.items() <= row().items(), 10, lambda: f"{wanted}, not {row()}")


def metrics(path="metrics"):
    with lab.namespace("relay"), contextlib.suppress(OSError):
        connection = http.client.HTTPConnection("127.0.0.1", 9478, timeout=10)
        connection.request("GET", f"/{path}")
        return connection.getresponse().read().decode()
    return ""


def client_of(name, user=USER, make=lab.client):
    client = make()
    client.user, client.password = rest_credentials(secret(name), user)
    return client


class Call:
    def __init__(self, client):
        self.client, self.peer = client, lab.udp("peer", lab.PEER4)
        expect("Allocate", client.allocate().code, 0)
        expect("ChannelBind", client.bind(0x4000, lab.endpoint(self.peer)).code, 0)

    def exchange(self, up=100, down=10):
        self.client.send_channel(0x4000, bytes(up))
        expect("at the peer", lab.receive(self.peer, 10)[0], bytes(up))
        self.peer.sendto(bytes(down), self.client.relayed[0])
        expect("at the client", (self.client.receive(10) or [None] * 3)[2], bytes(down))

    def is_cached(self):
        before = told("stats")["system"]["events"].get("steer_cached", 0)
        self.exchange(100, 100)  # the cache leaves very short frames to the worker
        return told("stats")["system"]["events"].get("steer_cached", 0) > before

    def check_limit(self, least=4):
        """Offers 40 packets each way to a limit of 4 a second. A last packet is repeated until the bucket lets it pass."""
        for send, receive in ((lambda data: self.client.send_channel(0x4000, data), lambda: lab.receive(self.peer, 0.1)[0]),
                              (lambda data: self.peer.sendto(data, self.client.relayed[0]),
                               lambda: (self.client.receive(0.1) or [None] * 3)[2])):
            began, last, count = time.monotonic(), os.urandom(8), 0
            for _ in range(40):
                send(DATA)
            while (data := receive()) != last:
                assert time.monotonic() - began < 30, "the bucket does not refill"
                count += data == DATA
                if data is None:
                    send(last)
            assert least <= count <= 4 * (1 + time.monotonic() - began) + 2, f"{count} packets passed"


@check("the relay's limit and a tenant's limit hold")
def _():
    reload("bandwidth = 32kbit")
    Call(client_of(None)).check_limit(least=3)  # the probe takes a little
    reload(tenant("slow", "bandwidth=32kbit"), tenant("fast"))
    Call(client_of("slow")).check_limit()
    other = Call(client_of("fast"))
    for _ in range(40):
        other.exchange(1000, 1000)
    wait_for_row("fast", to_peer_bytes=40000, dropped_packets=0)


@check("a new limit holds for a channel that was in the cache, and by TCP and TLS")
def _():
    reload()
    call = Call(client_of(None))
    wait_for(call.is_cached, 10, "the cache to take the channel")
    reload("allocation-bandwidth = 32kbit")
    wait_for(lambda: not call.is_cached(), 10, "the channel to leave the cache")
    call.check_limit()
    Call(client_of(None, make=front_lab.turn)).check_limit()
    Call(client_of(None, make=lambda: front_lab.turn(tls=front_lab.unchecked()))).check_limit()
    front_lab.release()


@check("so does the limit of the whole node")
def _():
    reload()
    call = Call(client_of(None))
    wait_for(call.is_cached, 10, "the cache to take the channel")
    reload("[node]", "bandwidth = 32kbit")
    wait_for(lambda: not call.is_cached(), 10, "the channel to leave the cache")
    call.check_limit(least=0)  # both directions and all calls share one bucket
    Call(client_of(None, make=lambda: front_lab.turn(tls=front_lab.unchecked()))).check_limit(least=0)
    front_lab.release()


@check("quotas and sums of 1,024 tenants survive a restart and another order, and name no user")
def _():
    lines = ["quota = 1", *(tenant(f"{number:063}") for number in range(1022)), tenant("acme", "quota=2"), tenant("zeta")]
    reload(*lines)
    calls = [Call(client_of("acme")), Call(client_of("acme", f"{USER}@zeta", front_lab.turn)), Call(client_of("zeta"))]
    expect("a user's second allocation", client_of("zeta").allocate().code, 486)
    expect("an unknown secret", client_of("nobody", f"{USER}@acme").allocate().code, 401)
    for turn in 1, 2:
        for call in calls:
            expect("Refresh", call.client.refresh().code, 0)
            call.exchange()
        expect("a tenant's third allocation", client_of("acme", "third").allocate().code, 486)
        wait_for_row("acme", allocations=2, to_peer_bytes=200 * turn, to_client_bytes=20 * turn)
        if turn == 1:
            reload(*reversed(lines))
            restart()
    reload(*lines[:-1])
    wait_for_row("zeta", removed=True, to_peer_bytes=200)
    expect("a removed tenant's Refresh", calls[2].client.refresh().code, 401)
    wait_for(lambda: 'tenant_relayed_bytes_total{tenant="acme",direction="to_peer"} 400\n' in metrics(), 25, "the sum")
    expect("series", len(re.findall(r'(?m)^blindrelay_tenant_allocations\{tenant="\d+"\} 0$', metrics())), 1022)
    calls[0].client.refresh(0)
    expect("after an allocation has ended", client_of("acme", "third").allocate().code, 0)
    front_lab.release()
    assert USER not in metrics() + "".join(path.read_text() for path in FOLDER.glob("*.log") if path.name != "with.log")


@check("secrets come from files and credentials; a bad file stops a reload, and at a start only its tenant")
def _():
    for name, encoding in ("own", "utf-8-sig"), ("filed", "utf-16"):
        (FOLDER / name).touch(0o600)
        (FOLDER / name).write_text(f"{secret(name)} \xa0\r\n\r\n{secret(name + '2')}", encoding)
    lines = f"secret-file = {FOLDER}/own", "tenant = filed secret-file=filed"
    assert "LoadCredential" in reload(*lines, code=1)
    restart()
    wait_for(lambda: "tenant filed" in str(lab.status()["warnings"]), 10, "the warning")
    expect("codes", [client_of(name).allocate().code for name in ("own", "own2", "filed")], [0, 0, 401])
    restart(f"export CREDENTIALS_DIRECTORY={FOLDER};")
    expect("codes", [client_of(name).allocate().code for name in ("filed", "filed2")], [0, 0])
    (FOLDER / "filed").write_text(secret("next"))
    reload(*lines)
    expect("codes", [client_of(name).allocate().code for name in ("filed", "next")], [401, 0])
    for text in '"quoted"', "one # new", "secret=one":
        (FOLDER / "filed").write_text(text)
        assert "the secret alone" in reload(*lines, code=1)
    (FOLDER / "own").chmod(0o644)
    assert "everybody may read" in reload(*lines, code=1)
    CONFIG.write_text(re.sub(r"(?m)^secret = .*", "", CONFIG.read_text()))
    restart()
    wait_for(lambda: "no secret-file" in metrics("ready"), 20, lambda: metrics("ready"))


@check("relayctl makes a tenant's credential, and shows its secret nowhere")
def _():
    reload(tenant("customer"))
    made = told("credential", "test", "--tenant", "Customer", "--file", str(CONFIG))
    Call(lab.client(user=made["username"], password=made["credential"]))
    wait_for_row("customer", allocations=1)
    shown = lab.relayctl("config", "show", str(CONFIG)).stdout
    assert "customer" in shown and secret("customer") not in shown, shown
    lab.relayctl("report", str(FOLDER / "report"), "--file", str(CONFIG))
    assert "customer" not in (FOLDER / "report").read_text()


lab.run_checks()
