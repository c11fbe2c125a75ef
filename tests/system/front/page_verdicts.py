#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""The test page blames the side that is at fault. BROWSER=firefox takes Firefox ESR in place of Chromium.
`make test-long T=health` runs both.

    browser == UDP 4000, TCP and TLS 443 ==> firewall ==> relay
"""
import contextlib
import os
import pathlib

import lab
from fixtures import browser, firefox
from fixtures.health_lab import configured, enter, wait_for_calls
from lab import check, expect
from turn_client import Client

enter("port = 443 3478")
DIR, CONFIG = pathlib.Path(lab.LAB_DIR), pathlib.Path(lab.LAB_CONFIG)
browser.certify(DIR, firefox.HOST)
lab.shell("lab_stop controlplane; lab_stop dataplane; rm $LAB_DIR/run/*.sock")
CONFIG.write_text(CONFIG.read_text().replace("[address]\n", "[address]\nport = 4000\n").replace("443 3478", "443"))
lab.shell("lab_dataplane_start; lab_controlplane_start")
if os.environ.get("BROWSER") == "firefox":
    BROWSER, HOST = firefox.Firefox(DIR), firefox.HOST
else:
    BROWSER, HOST = browser.Browser(DIR), lab.RELAY4


def load(state="serving"):
    wait_for_calls(state)
    return BROWSER.open(f"https://{HOST}/")


def expect_verdict(page, words, user=lab.LAB_USER, password=lab.LAB_PASSWORD):
    browser.sign_in(page, user, password)
    text = page.evaluate(browser.ANSWER)
    assert words in text, text + page.evaluate("document.querySelector('#report').textContent")
    expect(f"blames the network: {text}", "administrator" in text, "administrator" in words)


@contextlib.contextmanager
def dropped(match):
    rules = ("add table inet page; add chain inet page input { type filter hook input priority 0; };"
             f"add rule inet page input {match} drop")
    expect("nft", lab.run_in("client", "nft", rules).returncode, 0)
    try:
        yield
    finally:
        lab.run_in("client", "nft", "delete table inet page")


@check("a typed name is tested on the relay's ports")
def _():
    page = load()
    expect_verdict(page, "Calls work from here")
    expect("transports", browser.ways(page), ["works"] * 3)


@check("a network that blocks UDP is told the port")
def _():
    with dropped("udp sport 4000"):
        expect_verdict(load(), f"administrator can allow UDP to {HOST}, port 4000")


@check("a relay without UDP does not blame the network")
def _():
    with configured("[turn]", "[turn]\nudp = no"):
        wait_for_calls("serving", udp=0)
        expect_verdict(load(), "this relay does not offer UDP")


@check("a wrong password, and a credential that has expired")
def _():
    expect_verdict(load(), "password", password="wrong")
    expect_verdict(load(), "has expired", user="1700000000:test")


@check("the relay sends to a media server only")
def _():
    with configured("[front]", f"[peers]\ndeny = {lab.RELAY4}\n[front]"):
        wait_for_calls("serving", hairpin=False)
        expect_verdict(load(), "The relay can be reached from here")


@check("TURN is off")
def _():
    with configured("[turn]", "[turn]\nenabled = no"):
        expect_verdict(load("off"), "This relay carries no calls")


@check("the relay is full")
def _():
    one = Client(lab.udp("client", lab.CLIENT4), (lab.RELAY4, 4000), lab.LAB_USER, lab.LAB_PASSWORD)
    expect("Allocate", one.allocate().code, 0)
    with configured("[turn]", "[turn]\ntotal-quota = 1"):
        expect_verdict(load("full"), "The relay is full")


@check("the relay drains")
def _():
    lab.relayctl("drain")
    try:
        expect_verdict(load("draining"), "The relay takes no new calls")
    finally:
        lab.relayctl("undrain")


@check("the control plane ends as the test begins")
def _():
    page = load()
    lab.shell("lab_stop controlplane")
    try:
        expect_verdict(page, "The relay has a fault")
    finally:
        lab.shell("lab_controlplane_start")


@check("nothing answers after the page has loaded")
def _():
    page = load()
    with dropped(f"ip saddr {lab.RELAY4}"):
        expect_verdict(page, "The cause may be the relay or this network")


with BROWSER:
    lab.run_checks()
