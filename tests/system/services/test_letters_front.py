#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Letters by way of TCP port 443: relay-front accepts the connection, and relay-services answers it.

    client == TCP 443 ==> relay-front -- the connection, unread --> relay-services
    device <== UDP, or TLS by relay-front == dataplane <-- relay-controlplane <-- "a letter has come" --'
"""
# light
# races
import http.client
import os
import pathlib
import time

import lab
import native
import native_lab
from fixtures import front_lab, letters
from lab import check, expect, wait_for
from native_keys import sodium

lab.enter(front_lines="enabled = yes", services_lines="enabled = yes")
if lab.coturn():
    lab.skip("relay-services is not coturn's")


def connected(server):
    """Names may be looked up in any namespace, so the whole connection is made in the client's."""
    key = sodium("crypto_scalarmult_base", 32, pathlib.Path(lab.LAB_DIR, "state/node.key").read_bytes())
    client = letters.Client(key, (server, 443), timeout=10)
    with lab.namespace("client"):
        try:
            client.connect()
        except OSError:  # relay-services still starts
            return None
    return client


@check("a letter over IPv4 and IPv6, by port 443")
def _():
    owner = letters.owner()
    for server in lab.RELAY4, lab.RELAY6:
        client = wait_for(lambda s=server: connected(s), 20, "relay-services by way of relay-front")
        key, letter = owner.at(client.epoch()), os.urandom(960)
        expect("put", client.put((key.address, letter)), [letters.STORED])
        assert letter in [one for _, _, one in client.pull((key, 0))[1]], "the letter is not there"
        client.close()


def told(device, seconds=10):
    """Whether the device has got MAIL for its address."""
    message = device.receive(lambda m: m.kind == native.MAIL, seconds)
    if message:
        expect("address", message.address, device.address)
    return message is not None


@check("devices that are online are told of a letter at once, by UDP and by TLS; others are not; many letters make few notices")
def _():
    client = wait_for(lambda: connected(lab.RELAY4), 20, "relay-services")
    by_udp, by_tls, other = native_lab.registered(), front_lab.device(port=443, tls=True), native_lab.registered()
    expect("by TLS", by_tls.register().kind, native.REGISTERED)
    for device in by_udp, by_tls:
        expect("put", client.put((device.address, os.urandom(960))), [letters.STORED])
        assert told(device), "the device was not told"
    begin, notices = time.monotonic(), 0
    for _ in range(20):
        client.put((by_udp.address, os.urandom(960)))
    while told(by_udp, 3):
        notices += 1
    assert 1 <= notices <= 2 + time.monotonic() - begin, f"20 letters made {notices} notices"
    client.put((letters.owner().at(client.epoch()).address, os.urandom(960)))  # nobody is there
    native_lab.settle(by_udp, other)
    expect("of somebody else's letters", [m for m in other.inbox if m.kind == native.MAIL], [])
    client.close()


@check("relay-services is killed: a call goes on, and devices stay registered and are told of letters again")
def _():
    device, caller, callee = native_lab.registered(), lab.client(), lab.udp("peer", lab.PEER4)
    expect("Allocate", caller.allocate().code, 0)
    expect("ChannelBind", caller.bind(0x4000, lab.endpoint(callee)).code, 0)

    def talk():
        for number in range(20):
            word = b"word %d" % number
            caller.send_channel(0x4000, word)
            heard, source = lab.receive(callee)
            callee.sendto(heard, source)
            expect("what came back", caller.receive(), ("channel", 0x4000, word))
    talk()
    lab.shell("lab_stop services KILL")
    talk()
    lab.shell("lab_services_start")
    client = wait_for(lambda: connected(lab.RELAY4), 20, "relay-services to be back")
    expect("put", client.put((device.address, os.urandom(960))), [letters.STORED])
    assert told(device), "the device was not told"
    client.close()


@check("the control plane is killed: letters are taken all the while, and devices are told again when it is back")
def _():
    client, device = wait_for(lambda: connected(lab.RELAY4), 20, "relay-services"), native_lab.registered()

    def put():
        expect("put", client.put((device.address, os.urandom(960))), [letters.STORED])
        return True
    lab.shell("lab_controlplane_stop KILL")
    put()
    lab.shell("lab_controlplane_start")
    wait_for(lambda: put() and told(device, 0.5), 20, "the device to be told")
    client.close()


@check("relayctl stats counts letters, and tells nothing else of them")
def _():
    wait_for(lambda: "services_stored" in lab.relayctl("stats", "-a").stdout, 10, "the counters")
    counted = lab.relayctl("stats", "-a").stdout
    assert "services_letters" in counted and lab.CLIENT4 not in counted, counted


def status_of(path, method="GET", protocols=("http/1.1",)):
    context = front_lab.unchecked()
    context.set_alpn_protocols(protocols)
    connection = http.client.HTTPSConnection(lab.RELAY4, context=context, timeout=10)
    try:
        with lab.namespace("client"):
            connection.request(method, path)
        return connection.getresponse().status
    except OSError:
        return None
    finally:
        connection.close()


@check("while both daemons restart, no request gets a permanent error")
def _():
    lab.shell("lab_stop services; lab_stop controlplane")
    for protocols in ("http/1.1",), ("h2", "http/1.1"):
        for method, path in ("POST", "/v1/push/x"), ("GET", "/v1/blobs/1/2/3"), ("POST", "/v1/prekeys/take"):
            expect(path, status_of(path, method, protocols), 503)
        expect("the node body", status_of("/v1/node", "GET", protocols), 503)
    lab.shell("lab_controlplane_start; lab_services_start")
    wait_for(lambda: status_of("/v1/node") == 200, 10, "relay-services")


@check("letters are switched off and on by a reload, and by a restart of the control plane; the test page stays")
def _():
    config = pathlib.Path(lab.LAB_CONFIG)
    on = config.read_text()
    for apply in "lab_ctl reload", "lab_controlplane_stop KILL; lab_controlplane_start":
        for text, status in (on.replace("[services]\nenabled = yes", "[services]\nenabled = no"), 404), (on, 200):
            config.write_text(text)
            lab.shell(apply)
            wait_for(lambda wanted=status: status_of("/v1/node") == wanted, 10, f"{status} after {apply}")
            expect("the test page", status_of("/"), 200)
            if status == 404:
                expect("a push, whose sender would delete its token after 404", status_of("/v1/push/x", "POST"), 503)


lab.run_checks()
