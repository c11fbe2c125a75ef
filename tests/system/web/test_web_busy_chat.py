#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# limit: 600
# needs: build/npm/blindrelay.tgz build/tests/busy_peer
"""The busy user runs the example chat in Chromium at a phone's width. web_lab.py draws the network.
TEXTS go each way, after a history of MESSAGES."""
import os
import subprocess
import types
import urllib.parse

import lab
import pairs
from fixtures import browser, busy_user, chat_page, people, web_lab
from fixtures.waking import FAKETIME
from fixtures.web_lab import bob
from lab import check, expect

TEXTS, MESSAGES = int(os.environ.get("TEXTS", 5)), int(os.environ.get("MESSAGES", 500))
_, BOB = web_lab.enter(busy_user.EASY_NAMES)
FOLDER = people.folder("browser")
browser.certify(FOLDER, others=[pairs.relay(2)])
chat_page.serve(people.place("app/node_modules/blindrelay"))
web_lab.person("stranger", "--app", web_lab.APP)
USER = busy_user.BusyUser("alice", "a")
USER.run("contacts", "add", "bob", BOB)
bob("contacts", "add", "alice", USER.card)


@check("each text arrives once and in order, beside a stranger's download, a bad link and a freezing browser")
def _():
    sent, answers, came = [f"out {i}." for i in range(TEXTS)], [f"in {i}." for i in range(TEXTS)], []
    with browser.Browser(FOLDER, space="a") as chromium:
        chat = chat_page.open_as(chromium, USER, bob("id")[0]["identity_key"], MESSAGES).sees("#me", "@alice")
        invitation = dict(urllib.parse.parse_qsl(chat.link().split("#")[1]))
        expect("the relay in the link of an older store", (invitation["relay"].split(":")[0], invitation["key"]),
               (pairs.relay(1).address4, pairs.relay(1).key().translate(str.maketrans("+/", "-_", "="))))
        processes = types.SimpleNamespace(send_signal=lambda number: os.killpg(chromium.process.pid, number))
        with USER.troubled(processes, "stranger"):
            chat.click("#people button", "Stranger").click("#log button", "Download").click("#back")
            chat.click("#people button", "bob").shows(f"old {MESSAGES - 1}")
            for text, answer in zip(sent, answers):
                chat.submit("write", text=text)
                bob("send", "--later", "alice", "--text", answer)
            chat.shows(answers[-1])
            lab.wait_for(lambda: came.extend(one["text"] for one in web_lab.bobs_mail()) or len(came) >= TEXTS,
                         150 + 10 * TEXTS, chat.words)
        expect("bob's texts", came, sent)
        while (count := len(chat.texts())) <= 2 * TEXTS + 50:
            chat.click("#earlier").until(f"document.querySelectorAll('#log li').length >= {count + 50}")
        chat.until(f"document.querySelectorAll('#log .received').length == {TEXTS}")
        expect("shown", [text for text in chat.texts() if text.startswith("in")], answers)
        expect("page width", chat.evaluate("document.documentElement.scrollWidth"), 390)
        chromium.quit()
    for device in USER.devices:
        expect("another device", [row["text"] for row in device.run("mail") if "text" in row], answers)


@check("a text that has waited for three hours shows when it was written, below the texts that came before it")
def _():
    clock = {"LD_PRELOAD": FAKETIME, "FAKETIME": "-3h", "FAKETIME_DONT_FAKE_MONOTONIC": "1", "NO_FAKE_STAT": "1"}
    subprocess.run(["unshare", "-n", *people.command("bob", "send", "alice", "--later", "--queue", "--text", "leaving now")],
                   env=os.environ | clock, check=True, timeout=60)
    bob("mail")
    written, = (row["written"] for row in USER.devices[0].run("mail") if "text" in row)
    with browser.Browser(FOLDER, space="a") as chromium:
        chat = chat_page.Chat(chromium.open(chat_page.URL)).click("#people button", "leaving now")
        chat.sees("#log li:last-child", "leaving now")
        expect("time", chat.evaluate("document.querySelector('#log li:last-child small').textContent"), chat.evaluate(
            f"new Date({written}000).toLocaleString([], {{month: 'short', day: 'numeric', hour: 'numeric', minute: 'numeric'}})"))


lab.run_checks()
