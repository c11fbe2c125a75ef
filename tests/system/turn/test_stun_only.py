#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""[turn] enabled = no: the relay answers STUN, relays by no protocol, and is healthy. A reload switches both ways."""
# light
# sanitizers
import http.client
import pathlib
import re

import lab
import native
from fixtures import front_lab
from lab import check, expect, wait_for
from turn_client import BINDING, Client, Silence, build

lab.enter(auth="open", turn_lines="enabled = no", front_lines="enabled = yes\nmetrics = 127.0.0.1:9478", workers=2)
if lab.coturn():
    lab.skip("this is about our own programs")
CONFIG = pathlib.Path(lab.LAB_CONFIG)
OFF = CONFIG.read_text()
ON = OFF.replace("enabled = no\n", "")


def page(path):
    with lab.namespace("relay"):
        connection = http.client.HTTPConnection("127.0.0.1", 9478, timeout=20)
        try:
            connection.request("GET", path)
            return connection.getresponse().read().decode()
        except ConnectionRefusedError:
            return ""
        finally:
            connection.close()


def expect_health(allocations):
    def probes():
        return int(re.search(r'probe_seconds_count\{target="self"\} (\d+)', page("/metrics"))[1])
    wait_for(lambda: lab.status()["allocations"] == allocations, 20, f"{allocations} allocations")
    wait_for(lambda: page("/ready") == "ready\n", 20, lambda: page("/ready"))
    before = probes()
    wait_for(lambda: probes() > before + 3, 20, "answers to the probe")


def reload(text):
    CONFIG.write_text(text)
    done = lab.relayctl("reload")
    expect(done.stderr, done.returncode, 0)


def device():
    return native.Client(lab.udp("client", lab.CLIENT4), (lab.RELAY4, 3478))


def expect_stun_only():
    expect_health(0)
    for one in lab.client(), front_lab.turn(), front_lab.turn(tls=True):
        expect("Binding and Allocate", (one.binding().code, one.allocate().code), (0, 403))
    stranger = device()
    stranger.send_raw(native.build(native.SOLICIT))
    expect("the native protocol", stranger.receive(seconds=0.5), None)
    status = lab.status()
    expect("status", (status["turn_enabled"], status["auth"], [text for text in status["warnings"] if "[turn]" in text]),
           (False, [], []))
    expect("status as text", "off; STUN is served" in lab.relayctl("status").stdout, True)


check("a fresh start serves STUN alone, also with auth = open")(expect_stun_only)


@check("a reload switches TURN on; another one ends its calls, and needs no auth")
def _():
    reload(ON)
    expect_health(2)
    one, peer, stranger = lab.client(), lab.udp("peer", lab.PEER4), device()
    stranger.send_raw(native.build(native.SOLICIT))
    expect("the native protocol", stranger.receive(seconds=20) is None, False)
    expect("a call", (one.allocate().code, one.bind(0x4000, lab.endpoint(peer)).code), (0, 0))
    one.send_channel(0x4000, b"before")
    expect("before", lab.receive(peer, 20)[0], b"before")
    reload(OFF.replace("auth = open\n", ""))
    expect_stun_only()
    one.send_channel(0x4000, b"after")
    peer.sendto(b"after", one.relayed[0])
    expect("after", (lab.receive(peer, 0.3)[0], one.receive(0.1)), (None, None))


@check("a deny of the relay's own address leaves it healthy")
def _():
    reload(ON)
    expect_health(2)
    reload(f"{ON}[peers]\ndeny = {lab.RELAY4}\n")
    expect_health(0)


def answers_binding(one, seconds):
    try:
        return one.exchange(build(BINDING), seconds).code == 0
    except Silence:
        return False


@check("stun = no and udp = no outlast a crash of both daemons, whether a start or a reload has set them")
def _():
    def start_dataplane(signal):
        lab.shell(f"""lab_stop controlplane KILL; lab_stop dataplane {signal}; rm -f $LAB_DIR/run/dataplane.sock
                  lab_spawn dataplane relay $LAB_BIN/relay-dataplane -c $LAB_CONFIG --last-good $LAB_DIR/last-good""")
        with lab.udp("relay", lab.RELAY4) as own:  # the relay's own address always gets an answer
            wait_for(lambda: answers_binding(Client(own, (lab.RELAY4, 3478)), 0.5), 30, "the dataplane")

    def crash_after_reload(line):
        lab.shell("lab_controlplane_start")
        wait_for(lambda: lab.relayctl("status").returncode == 0, 30, "the control plane")
        reload(ON.replace("[turn]\n", f"[turn]\n{line}\n"))
        start_dataplane("KILL")

    CONFIG.write_text(ON.replace("[turn]\n", "[turn]\nstun = no\n"))
    start_dataplane("TERM")
    start_dataplane("KILL")
    expect("an answer with stun = no", answers_binding(lab.client(), 1), False)
    crash_after_reload("stun = yes")
    expect("an answer with stun = yes", answers_binding(lab.client(), 30), True)
    crash_after_reload("udp = no")
    expect("an answer with udp = no", answers_binding(lab.client(), 1), False)


lab.run_checks()
