#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# limit: 400
"""Real clients use relays that have every feature on, before and after the daemons restart.

    a: turnutils_uclient, Chromium, alice --+-- relay 1 ==+== relay 2
    b: turnutils_peer, bob, carol ----------+-- relay 3 ==+              carol is at relay 3, the others at relay 1
    c, d: two contacts on one LAN ----------+
"""
import concurrent.futures
import http.client
import itertools
import json
import pathlib
import re
import ssl

import calls
import lab
import pairs
from fixtures import browser, lan_lab, mesh_lab, people, room_lab
from fixtures.push_provider import Device, Provider
from lab import check, expect

pairs.enter("a=none/v6 b=none/v6 c=cone d=@c", relays=3, profile="everything")
if lab.coturn():
    lab.skip("turnserver has only TURN")
DIR, CONFIG = pathlib.Path(lab.LAB_DIR), pathlib.Path(lab.LAB_CONFIG)
RELAYS, PEER = [pairs.relay(number) for number in (1, 2, 3)], pairs.host("b")
RELAY = RELAYS[0]
TOKENS = {}  # each person's options, once the relay wants tokens
NUMBERS = itertools.count()


def start(who, *arguments):
    return calls.Run(who, *arguments, *TOKENS.get(who, ()))


def run(who, *arguments):
    started = start(who, *arguments)
    expect(f"{who}'s {arguments[0]}", (started.wait(60), started.errors() if started.process.returncode else ""), (0, ""))
    return started.events


def metrics(path):
    with lab.namespace("relay"):
        connection = http.client.HTTPConnection("127.0.0.1", 9478, timeout=20)
        connection.request("GET", path)
    with connection.getresponse() as answer:
        return answer.status, answer.read().decode()


def wait_until_ready():
    lab.wait_for(lambda: metrics("/ready")[0] == 200, 30, lambda: f"/ready: {metrics('/ready')}")
    lab.wait_for(lambda: {mesh_lab.told(relay, "mesh")["records"] for relay in RELAYS} == {2}, 60, "the mesh")


def uclient(options):
    # turnutils_uclient counts all messages in one TLS record as one.
    count, interval_ms = ("10", "500") if "-S" in options else ("50", "20")
    said = pairs.host("a").run("turnutils_uclient", "-c", "-n", count, "-z", interval_ms, "-u", lab.LAB_USER,
                               "-w", lab.LAB_PASSWORD, *options.split(), timeout=90).stdout
    expect(f"turnutils_uclient {options}: {said[-300:]}",
           re.findall(r"tot_send_msgs=(\d+), tot_recv_msgs=(\d+)", said)[-1:], [(count, count)])


def call(callee, *options):
    answering = start(callee, "answer", "--auto", "--once", *people.QUIET)
    answering.event("registered")
    calling = start("alice", "call", calls.CARDS[callee], *people.QUIET, *options)
    for side in calling, answering:
        side.hears(25)
        assert side.is_on("relay"), side.last("path")
    expect("lost frames", mesh_lab.hang_up(calling, answering), [0, 0])


def meet(*options):
    card = run("alice", "room", "new", "work")[0]["card"]
    members = []
    for who, more in ("alice", ()), ("carol", options):
        members.append(room_lab.join(who, card, "--auto", *more, *TOKENS.get(who, ())))
    room_lab.together(members)
    room_lab.hear(members, 25)
    room_lab.leave(*members)


def leave_letters():
    file = people.file(f"file-{next(NUMBERS)}", 300_000)
    for what in ("--text", file.name), (file,):
        run("alice", "send", calls.CARDS["bob"], "--later", *what)
    return file


def fetch_letters(file):
    expect("texts", [event["text"] for event in run("bob", "mail", "--dir", INBOX) if "text" in event], [file.name])
    assert (INBOX / file.name).read_bytes() == file.read_bytes(), "the file has changed"


def subscribe(who):
    """Subscribes a new app by the gateway, which is relay 1 on the port of its front."""
    device, trust = Device(PROVIDER, "fcm", calls=True), ssl.create_default_context(cafile=DIR / "ca.pem")
    if who == "carol":  # bob sends no ALPN
        trust.set_alpn_protocols(["h2", "http/1.1"])
    with lab.namespace("b"):
        connection = http.client.HTTPSConnection(RELAY.address4, context=trust, timeout=20)
        connection.request("POST", "/v1/wake/endpoint", json.dumps(device.subscription))
    (DIR / "subscription").write_bytes(connection.getresponse().read())
    run(who, "wake", "on", DIR / "subscription")
    run(who, "wake", "push", device.next().payload)
    return device


def wake_by_name(who, device, name):
    """Has alice call a new name of a sleeping person, and write to it."""
    address = run(who, "name", "claim", name)[0]["address"]
    calling = start("alice", "call", address, *people.QUIET, "--relay-only")
    device.next()
    answering = start(who, "answer", "--auto", "--once", *people.QUIET)
    answering.hears(10)
    mesh_lab.hang_up(calling, answering)
    run("alice", "send", address, "--later", "--text", name)
    assert name in [event.get("text") for event in run(who, "wake", "push", device.next().payload)]


def chromium_calls():
    page = CHROMIUM.open(f"https://{RELAY.address4}/")
    assert page.evaluate('document.querySelector("#answer") !== null'), "the browser did not get the test page"
    browser.call_by_each_transport(page)


def serves_all_clients():
    """Runs Chromium and relaycall while coturn's client sends by each transport."""
    wait_until_ready()
    by_ipv4, by_ipv6 = f"-e {PEER.address4} {RELAY.address4}", f"-x -e {PEER.address6} {RELAY.address6}"
    with concurrent.futures.ThreadPoolExecutor(5) as pool:
        results = pool.map(uclient, (by_ipv4, f"-s {by_ipv6}", f"-t {by_ipv4}", f"-t -S -p 443 {by_ipv4}", f"-t -S {by_ipv6}"))
        chromium_calls()
        fetch_letters(leave_letters())
        call("bob", "--relay-only")
        list(results)


@check("coturn's client, Chromium, letters and calls share one relay")
def _():
    run("bob", "mail")  # leaves prekeys
    serves_all_clients()
    assert mesh_lab.told(RELAY, "stats")["system"]["events"].get("steer_cached"), "the channel cache has relayed nothing"
    expect("workers", len(mesh_lab.told(RELAY, "workers")), 2)
    assert "blindrelay_" in metrics("/metrics")[1]


@check("calls cross the mesh by a trunk and by a circuit")
def _():
    call("carol", "--relay-only")
    call("carol", "--hidden")


@check("contacts on one LAN call each other and send a text there, while their relay keeps a letter")
def _():
    one, other = lan_lab.contacts("c", "d", "--relay", RELAY.address4, "--relay-key", mesh_lab.key(RELAY))
    other.run("mail")
    one.send(other, "--later", "--text", "stored")
    listening = other.waits("listen", until="text")
    expect("way", one.send(other, "--text", "live")["way"], "lan")
    expect("texts", [listening.event("text", number)["text"] for number in (1, 2)], ["stored", "live"])
    expect("lost frames", mesh_lab.hang_up(*lan_lab.talk(one, other, until="registered")), [0, 0])
    listening.close()


@check("a call and a letter to a name wake an app, by a relay that demands puzzles and by the gateway")
def _():
    wake_by_name("carol", subscribe("carol"), "carol")


@check("a reload demands tokens, and all four daemons restart: waiting letters arrive, and all clients are served")
def _():
    waiting = leave_letters()
    CONFIG.write_text(CONFIG.read_text() + "[registration]\nadmission = token\n")
    expect("reload", RELAY.ctl("reload").returncode, 0)
    expect("exit of a call without a token", start("alice", "call", calls.CARDS["bob"], *people.QUIET).wait(30), 3)
    for who in "alice", "bob":
        request, answer, tokens = (DIR / f"{who}.{ending}" for ending in ("request", "answer", "tokens"))
        run(who, "token", "request", 30, request)
        answer.write_text(RELAY.ctl("token", "issue", str(request)).stdout)
        run(who, "token", "take", request, answer, tokens)
        TOKENS[who] = "--tokens", tokens
    RELAY.shell("for name in services front controlplane dataplane; do lab_stop $name; done; lab_relay_start")
    fetch_letters(waiting)
    meet("--hidden")
    serves_all_clients()
    call("carol", "--relay-only")


@check("names and waking work with tokens, at the own relay and at another")
def _():
    for who in "bob", "carol":
        wake_by_name(who, subscribe(who), who + "-again")


browser.certify(DIR)
PUSH = people.folder("push")
with lab.namespace("b"):
    PROVIDER = Provider(PUSH, PEER.address4)
with open(PUSH / "ca.pem", "ab") as authorities:
    authorities.write((DIR / "ca.pem").read_bytes())
for one, lines in ((RELAY, f"{PROVIDER.key_lines}gateway = https://{RELAY.address4}"),
                   (RELAYS[2], "[registration]\nadmission = pow")):
    one.configure("[push]\nenabled = yes", f"{PROVIDER.lines}delay = 0\n{lines}\n[names]\npuzzle = 8")
    expect("reload", one.ctl("reload").returncode, 0)
wait_until_ready()
INBOX = people.folder("inbox")
RELAY.shell(f"lab_spawn echo b turnutils_peer -L {PEER.address4} -L {PEER.address6}")
for name, host, home in ("alice", "a", RELAY), ("bob", "b", RELAY), ("carol", "b", RELAYS[2]):
    calls.PLACES[name] = host
    calls.CARDS[name] = run(name, "id", "--relay", home.address4, "--relay-key", mesh_lab.key(home))[0]["contact"]
with browser.Browser(DIR, space="a") as CHROMIUM:
    lab.run_checks()
