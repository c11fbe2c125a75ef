#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# limit: 300
# needs: build/npm/blindrelay.tgz
"""A frozen tab of Chromium silences no other one, and harms no record when it wakes. web_lab.py draws the network."""
import functools
import http.server
import json
import threading

import lab
from fixtures import browser, people, web_lab
from fixtures.web_lab import bob
from lab import check, expect

OPTIONS, BOB = web_lab.enter()
FOLDER = people.folder("browser")
browser.certify(FOLDER)
http.server.SimpleHTTPRequestHandler.log_message = lambda *_: None
with lab.namespace("a"):
    SERVER = http.server.ThreadingHTTPServer(("127.0.0.1", 8000), functools.partial(
        http.server.SimpleHTTPRequestHandler, directory=people.place("app/node_modules/blindrelay")))
threading.Thread(target=SERVER.serve_forever, daemon=True).start()

# Halts the tab between the reads and the writes of a transaction, as an operating system may. The test ends the
# request that the tab waits for.
HALT = """{
    const transaction = IDBDatabase.prototype.transaction;
    IDBDatabase.prototype.transaction = function(table, mode, options) {
        if (mode == "readwrite") {
            IDBDatabase.prototype.transaction = transaction;
            const request = new XMLHttpRequest();
            request.open("POST", "/", false);
            request.send();
        }
        return transaction.call(this, table, mode, options);
    };
}"""
HALTED, WAKES = threading.Event(), threading.Event()
http.server.SimpleHTTPRequestHandler.do_POST = lambda self: (HALTED.set(), WAKES.wait(), self.send_error(404))


def tab(chromium):
    page = chromium.open("http://127.0.0.1:8000/")
    page.card = page.evaluate(f"""(async () => {{
        c = await (await import("/dist/browser.js")).open({json.dumps({**OPTIONS, "timeout": 60})});
        got = [];
        loop = async options => {{ for await (const m of c.receive(options)) got.push(m.text); return got; }};
        return c.card;
    }})()""")
    return page


def until(page, expression):
    lab.wait_for(lambda: page.evaluate(expression), 90, expression)


@check("the tab that is awake gets the message, and a late write of the other one is refused")
def _():
    with browser.Browser(FOLDER, space="a") as chromium:
        first, second = tab(chromium), tab(chromium)
        first.evaluate("void loop()")
        until(first, "c.online")
        first.do("Page.setWebLifecycleState", state="frozen")
        bob("send", "--later", first.card, "--text", "frozen")
        expect("the second tab", second.evaluate("loop({once: true})"), ["frozen"])
        first.do("Page.setWebLifecycleState", state="active")
        bob("send", "--later", first.card, "--text", "awake")
        until(first, "got.length")
        expect("the first tab", first.evaluate("got"), ["awake"])
        with web_lab.offline():
            first.evaluate("dispatchEvent(new Event('offline'))")
            until(first, "c.online === false")
        first.evaluate("c.close()")

        third = tab(chromium)
        second.evaluate(f"{HALT}; void (late = c.addContact('late', c.card).catch(error => error.reason))")
        assert HALTED.wait(60)
        third.evaluate(f"c.addContact('bob', '{BOB}')")
        WAKES.set()
        expect("the late write", second.evaluate("late"), "TAKEN_OVER")
        expect("contacts", second.evaluate("c.contacts().then(all => all.map(one => one.name))"), ["bob"])
        expect("the client goes on", second.evaluate("c.send('bob', 'x')")["state"], "stored")


lab.run_checks()
