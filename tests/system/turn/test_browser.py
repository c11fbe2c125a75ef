#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Chromium and Firefox call themselves through the relay, and the relay's test page tells whether that works. Both check the
relay's certificate. front/page_verdicts.py has the page's other verdicts.

    Chromium == turn:, turns:, https: ==> relay ==+
       ^                                          |
       +==========================================+
"""
# light
import base64
import hashlib
import hmac
import json
import pathlib
import re
import time
import urllib.parse

import lab
from fixtures import browser, firefox
from fixtures.browser import ANSWER, ways
from lab import check, expect

lab.enter(auth="static rest", second=1, front_lines="enabled = yes")
if lab.coturn():
    lab.skip("this is about relay-front")
DIR = pathlib.Path(lab.LAB_DIR)


def link_until(expiry):
    """A link as relayctl would have made it at another time."""
    name = f"{expiry}:test"
    password = base64.b64encode(hmac.digest(lab.LAB_SECRET.encode(), name.encode(), hashlib.sha1)).decode()
    return f"https://{lab.RELAY4}/#" + urllib.parse.urlencode({"user": name, "password": password})


browser.certify(DIR, firefox.HOST)
made = lab.relayctl("-j", "credential", "test", "--file", lab.LAB_CONFIG)
LINK = json.loads(made.stdout)["test_page"].replace(firefox.HOST, lab.RELAY4)
CHROMIUM = browser.Browser(DIR)
# UDP is blocked for the second address only.
BLOCKED = lab.run_in("client", "nft", "add table inet page; add chain inet page input { type filter hook input priority 0; };"
                     f"add rule inet page input ip saddr {lab.RELAY4B} udp sport 3478 drop")
expect("nft", BLOCKED.returncode, 0)
# Both test a call for seconds, so they begin now.
GOOD, NO_UDP = (CHROMIUM.open(link, locale="de") for link in (LINK, LINK.replace(lab.RELAY4, lab.RELAY4B)))
PAGE = CHROMIUM.open(f"https://{lab.RELAY4}/")


@check("calls by UDP, by TCP, and by TLS with a certificate that the browser trusts")
def _():
    browser.call_by_each_transport(PAGE)


@check("the test page: without a credential it tells how to get one, or takes a name and a password")
def _():
    text = PAGE.evaluate(ANSWER)
    assert "You need a test link" in text and "relayctl credential NAME" in text, text
    browser.sign_in(PAGE, lab.LAB_USER, lab.LAB_PASSWORD)
    lab.wait_for(lambda: ways(PAGE) == ["works"] * 3, 10, "the relay to let the name in")


@check("the test page: the credential is wrong; it has expired")
def _():
    for link, verdict in ((LINK.replace("password=", "password=x"), "This name or password is wrong"),
                          (link_until(int(time.time()) - 60), "This test link has expired")):
        PAGE.evaluate(f"location.hash = {json.dumps(link.split('#')[1])}")
        lab.wait_for(lambda v=verdict: v in PAGE.evaluate(ANSWER), 10, verdict)
        expect("ways", ways(PAGE), ["answers"] * 3)


@check("the test page: calls work; they do if UDP is blocked; numbers are written as in the browser's language")
def _():
    for page, verdict, its_ways in ((GOOD, "Calls work from here", ["works"] * 3),
                                    (NO_UDP, "but not at their best", ["no answer", "works", "works"])):
        text = page.evaluate(ANSWER)
        print(text)
        assert verdict in text, text
        expect("ways", ways(page), its_ways)
        assert re.search(r"\d ms\n", text) and re.search(r"\d\s%\n", text), text


@check("Firefox calls by UDP, by TCP and by TLS")
def _():
    with firefox.Firefox(DIR) as other:
        browser.call_by_each_transport(other.open(f"https://{lab.RELAY4}/"), firefox.HOST)


with CHROMIUM:
    lab.run_checks()
