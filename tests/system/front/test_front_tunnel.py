#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# sanitizers
"""relay-front copies the HTTP of browsers to relay-services.

    client == TLS with the operator's certificate ==> relay-front == socket pair ==> relay-services
"""
import http.client
import os
import pathlib

import lab
from fixtures import front_lab
from lab import check, expect, wait_for

lab.enter(front_lines="enabled = yes", services_lines="enabled = yes")
if lab.coturn():
    lab.skip("relay-services is not coturn's")


def connect():
    context = front_lab.unchecked()
    context.set_alpn_protocols(["h2", "http/1.1"])
    connection = http.client.HTTPSConnection(lab.RELAY4, context=context, timeout=30)
    with lab.namespace("client"):
        connection.connect()
    return connection


def ask(connection, *request):
    connection.request(*request)
    answer = connection.getresponse()
    answer.body = answer.read()
    expect("origins", answer.headers["Access-Control-Allow-Origin"], "*")
    return answer


def serves():
    try:
        return ask(connect(), "GET", "/v1/node").status == 200
    except OSError:
        return False


def descriptors():
    return len(os.listdir(f"/proc/{pathlib.Path(lab.LAB_DIR, 'front.pid').read_text().strip()}/fd"))


wait_for(serves, 20, "relay-services")


@check("each method begins a tunnel, and refusals allow every origin, too")
def _():
    assert "PUT" in ask(connect(), "OPTIONS", "/v1/prekeys").headers["Access-Control-Allow-Methods"]
    expect("PUT", ask(connect(), "PUT", "/v1/prekeys", b"x").status, 400)
    expect("DELETE", ask(connect(), "DELETE", "/v1/nothing").status, 404)
    expect("a body larger than all buffers", ask(connect(), "POST", "/v1/letters", bytes(1_000_000)).status, 400)


@check("a client that reads late holds up no other, and gets every answer")
def _():
    late = connect().sock
    late.sendall(b"GET /v1/node HTTP/1.1\r\nHost: x\r\n\r\n" * 1999 + b"GET /v1/node HTTP/1.0\r\n\r\n")
    assert serves()
    expect("answers", late.makefile("rb").read().count(b" 200 OK\r\n"), 2000)


@check("a tunnel ends with either side, and leaves no descriptor")
def _():
    before, connections = descriptors(), [connect() for _ in range(20)]
    for connection in connections:
        ask(connection, "GET", "/v1/node")
    for connection in connections[1:]:
        connection.close()
    wait_for(lambda: descriptors() <= before + 2, 20, "the front to close the tunnels")
    lab.shell("lab_stop services KILL")
    expect("the end", connections[0].sock.recv(1), b"")
    lab.shell("lab_services_start")
    wait_for(serves, 20, "relay-services to be back")


@check("a relay without services says so")
def _():
    config = pathlib.Path(lab.LAB_CONFIG)
    config.write_text(config.read_text().replace("[services]\nenabled = yes", "[services]\nenabled = no"))
    lab.shell("lab_ctl reload; lab_stop services")
    wait_for(lambda: b"enable [services]" in ask(connect(), "GET", "/v1/node").body, 20, "the front to learn of the reload")


lab.run_checks()
