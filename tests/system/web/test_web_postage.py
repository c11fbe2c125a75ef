#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# limit: 300
# needs: build/npm/blindrelay.tgz
"""A bot writes to bob, who is offline, until it is refused. Other users of its IP address and its relay still reach bob.
The relays have their default limits. web_lab.py draws the network."""
import time

import lab
from fixtures import people, web_lab
from fixtures.web_lab import Node, bobs_mail, relaycall
from lab import check, expect

OPTIONS, BOB = web_lab.enter()
OPTIONS["timeout"] = 60
LONG = "word " * 600  # takes 16 KiB


@check("the bot stops at its share, and its neighbours' texts arrive")
def _():
    people.HOSTS["carol"] = "a"
    relaycall("carol", "id", "--relay", OPTIONS["relay"], "--relay-key", OPTIONS["key"], "--app", web_lab.APP)
    with Node() as node:
        node("void (bot = await open($), dave = await open($))", *({**OPTIONS, "store": name} for name in ("bot", "dave")))
        hour, sent = time.time() // 3600, 0
        while (failure := node("failure(bot.send($, $))", BOB, LONG)) == "no failure" and sent < 200:
            sent += 1
        is_one_queue = hour == time.time() // 3600
        expect("the neighbour in Node", node("failure(dave.send($, 'from dave'))", BOB), "no failure")
    relaycall("carol", "send", "--later", BOB, "--text", "from carol")
    assert failure.startswith("peer: ") and "used up your share" in failure, failure
    assert sent == 64 + 7 if is_one_queue else sent >= 64 + 7, sent
    expect("texts", [one["text"] for one in bobs_mail() if "text" in one], [LONG] * sent + ["from dave", "from carol"])


lab.run_checks()
