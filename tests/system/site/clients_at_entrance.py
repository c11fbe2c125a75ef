#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Real clients call through an entrance: with each value of [turn] redirect.
The test fails if the table of controlplane/site/README.md says something else. `make test-long T=site`.

    client ==== router ==== relay, relay2, relay3
"""
import contextlib
import json
import os
import pathlib

import aioice

import agent_peers
import lab
from fixtures import browser, firefox, site_lab
from lab import check, expect

lab.enter(site=3, site_bfd=5000, turn_lines="channels = rfc5766\nquota = 0\nprefix-quota = 0\nredirect = both")
MACHINES, DIR, ENTRANCE, ECHO = site_lab.machines(), pathlib.Path(lab.LAB_DIR), lab.ENTRANCE4, site_lab.Echo()
os.environ["RELAY4"] = ENTRANCE  # for the certificate, and as the address of Firefox's host name
browser.certify(DIR, firefox.HOST)
for machine in MACHINES[1:]:
    machine.reload("[front]\n", f"[front]\ncertificate = {DIR}/relay.pem {DIR}/relay.key\n")


def in_browser(page, *urls):
    server = {"urls": urls, "username": lab.LAB_USER, "credential": lab.LAB_PASSWORD}
    expect("messages", page.evaluate(f"({browser.CALL})({json.dumps(server)}, 50)")["received"], 50)


def by_agents(make):
    with contextlib.closing(make(True)) as one, contextlib.closing(make(False)) as other:
        descriptions = [(fragment, password, [text.removeprefix("a=") for text in candidates])
                        for fragment, password, candidates in (one.description(), other.description())]
        expect("candidates", [set(agent_peers.types(each)) for each in descriptions], [{"relay"}] * 2)
        one.accept(descriptions[1])
        other.accept(descriptions[0])
        one.connected()
        other.connected()
        lab.wait_for(lambda: one.send("voice") or other.received(), 3, "a packet")


def by_libnice(server, tcp):
    by_agents(lambda first: agent_peers.Nice("client", first, server, only_relay=True, bind=[lab.CLIENT4], relay_by_tcp=tcp))


def by_uclient(*options):
    done = lab.run_in("client", "timeout", "30", "turnutils_uclient", "-c", "-n", "5", "-z", "200", "-u", lab.LAB_USER,
                      "-w", lab.LAB_PASSWORD, "-e", ECHO.place[0], "-r", str(ECHO.place[1]), *options, ENTRANCE)
    assert "tot_send_msgs=5, tot_recv_msgs=5" in done.stdout, done.stdout[-200:]


def aioice_gathers(server=ENTRANCE):
    with contextlib.closing(agent_peers.Aioice("client", True, server, only_relay=True)) as agent:
        assert agent.description()[2], "no relayed candidate"


def redirects():
    return sum(counter(one.told("stats"), "error_300") for one in MACHINES)


def counter(tree, name):
    if isinstance(tree, dict):
        return tree.get(name, 0) + sum(counter(each, name) for each in tree.values())
    return 0


def outcome(call):
    """Returns the word for the table of controlplane/site/README.md."""
    before = redirects()
    try:
        call()
    except (AssertionError, aioice.stun.TransactionFailed) as error:
        print(f"    {str(error)[:200]!r}", flush=True)
        return "fails"
    return "follows" if redirects() > before else "in place"


def outcomes():
    table = {name: [outcome(call) if call else "unknown" for call in calls] for name, calls in CLIENTS.items()}
    for name, row in table.items():
        print(f"| {name} | {' | '.join(row)} |", flush=True)
    return table


def of_browser(page, tls_host):
    return [lambda url=url: in_browser(page, url) for url in (
        f"turn:{ENTRANCE}:3478", f"turn:{ENTRANCE}:3478?transport=tcp", f"turns:{tls_host}:443?transport=tcp")]


def switch(old, new):
    for one in MACHINES:
        one.reload(old, new)


@check("with redirect = both, the clients behave as controlplane/site/README.md says")
def _():
    page = (lab.ROOT / "controlplane/site/README.md").read_text()
    rows = [f"| {name} | {' | '.join(row)} |" for name, row in outcomes().items()]
    expect("rows that the page lacks", [row for row in rows if row not in page], [])


@check("with redirect = udp, all but aioice are served by each transport; aioice is served at a machine's own address")
def _():
    switch("redirect = both", "redirect = udp")
    table = outcomes()
    del table["aioice"]
    expect("by UDP", [row[0] for row in table.values()], ["follows"] * len(table))
    expect("by TCP and TLS", sorted({word for row in table.values() for word in row[1:]}), ["in place", "unknown"])
    aioice_gathers(MACHINES[1].own4)


@check("by default, each client is served in place")
def _():
    switch("redirect = udp", "")
    expect("outcomes", sorted({word for row in outcomes().values() for word in row}), ["in place", "unknown"])


with browser.Browser(DIR) as CHROMIUM, firefox.Firefox(DIR) as FIREFOX:
    PAGES = CHROMIUM.open(f"https://{ENTRANCE}/"), FIREFOX.open(f"https://{firefox.HOST}/")
    CLIENTS = {
        "Chromium": of_browser(PAGES[0], ENTRANCE),
        "Firefox ESR": of_browser(PAGES[1], firefox.HOST),
        "libnice": [lambda: by_libnice(ENTRANCE, False), lambda: by_libnice(ENTRANCE, True), None],
        "coturn's `turnutils_uclient`": [by_uclient, lambda: by_uclient("-t"), lambda: by_uclient("-t", "-S", "-p", "5349")],
        "aioice": [aioice_gathers, None, None],
    }
    lab.run_checks()
