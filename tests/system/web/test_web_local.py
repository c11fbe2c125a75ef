#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# limit: 240
# needs: build/npm/blindrelay.tgz
"""Node, Chromium and Firefox use what `blindrelay-node local` prints. No browser trusts a certificate of the relay.
SCREENSHOTS=FOLDER keeps pictures of the example chat."""
import functools
import http.server
import json
import os
import subprocess
import threading

import lab
from fixtures import browser, firefox
from fixtures.chat_page import PHOTO, Chat
from fixtures.local_relay import FOLDER, Relay, run
from lab import check, expect

# Browsers gather no candidates without a network. This one leads nowhere.
run("ip link add d0 up type veth peer name d1 && ip link set d1 up && ip address add 192.168.7.2/24 dev d0 &&"
    f"ip route add default via 192.168.7.1 && tar -C {FOLDER} -xf {lab.ROOT}/build/npm/blindrelay.tgz", who=[])
http.server.SimpleHTTPRequestHandler.log_message = lambda *_: None
SERVER = http.server.ThreadingHTTPServer(("", 8000), functools.partial(http.server.SimpleHTTPRequestHandler,
                                                                       directory=FOLDER / "package"))
threading.Thread(target=SERVER.serve_forever, daemon=True).start()


def letter(module, text):
    return f"""import("{module}").then(async ({{open}}) => {{
        const client = {RELAY.line("open(")};
        await client.send("{BOB}", "{text}");
        await client.close();
    }})"""


def use(program, name):
    page = program.open("http://localhost:8000/")
    page.evaluate(letter("/dist/browser.js", name))
    assert name in run("relaycall --identity bob mail")
    expect("the call", page.evaluate(f"({browser.CALL})({json.dumps(RELAY.ice)}, 50)"), {"received": 50, "ways": ["udp"]})
    ask = 'fetch("http://127.0.0.1:3478/v1/node", {credentials: "omit"}).then(answer => answer.status, () => "refused")'
    expect("the local page", page.evaluate(ask), 200)
    expect("a page of another site", program.open("http://127.0.0.2:8000/").evaluate(ask), "refused")


@check("Node sends a letter")
def _():
    subprocess.run(["node", "-e", letter("./package/dist/node.js", "from Node")], cwd=FOLDER, check=True, timeout=60)
    assert "from Node" in run("relaycall --identity bob mail")


@check("Chromium sends a letter and makes a relayed call")
def _():
    with browser.Browser(FOLDER, space=None) as chromium:
        use(chromium, "from Chromium")


@check("Firefox does the same, with the preference that the relay names")
def _():
    firefox.PREFERENCES[RELAY.line("Firefox").split("enable ")[1].split()[0]] = True
    with firefox.Firefox(FOLDER, space=None) as fox:
        use(fox, "from Firefox")


def picture(chat, name, **how):
    if folder := os.environ.get("SCREENSHOTS"):
        chat.page.screenshot(f"{folder}/{name}.png", height=740, **how)


@check("the relay serves the chat: names, an invitation, a photo, and a start without any server")
def _():
    with browser.Browser(FOLDER, space=None) as chromium:
        expect("key", Chat(chromium.open("http://localhost:8000/example/#key=a+b")).until("document.forms[0].key.value"), "a+b")
        alice = Chat(chromium.open(RELAY.line("//localhost"))).as_phone().submit("setup").sees("#claim")
        picture(alice, "start")
        alice.submit("claim", own=" Alice").sees("#me", "@alice")
        bob = Chat(chromium.open(alice.link().replace("localhost", "127.0.0.1"))).submit("setup").sees("#title", "@alice")
        bob.submit("claim", own="bob").sees("#me", "@bob").submit("write", text="We have reached the hut!").attach(PHOTO)
        alice.page.do("Page.bringToFront")
        picture(alice.sees("#people .unread", "view.jpg"), "list")
        picture(alice.click("#people button", "@bob").sees("#log button", "Download"), "stranger", dark=True)
        expect("a stranger's photos", alice.evaluate("document.images.length"), 0)
        expect("pixels", alice.submit("accept").until("document.images[0]?.naturalWidth"), 1600)
        alice.submit("write", text="What a view. When are you back?").sees("#log .received")
        bob.submit("write", text="On Sunday, by the last train.")
        alice.shows("On Sunday, by the last train.")
        alice.evaluate("navigator.serviceWorker.ready.then(() => {})")
        alice.page.do("Page.close")
        RELAY.__exit__()
        alice = Chat(chromium.open(RELAY.line("//localhost"))).as_phone().click("#people button", "@bob")
        alice.submit("write", text="I will pick you up.").sees("#log .queued").sees("#offline")
        picture(alice, "chat")
        alice.attach("new File(['north'], 'way.txt')")
        picture(alice.sees("#log .refused", "way.txt"), "wide", width=1000)
        with Relay():
            for chat in alice, bob:
                chat.evaluate("dispatchEvent(new Event('online'))")
            alice.click("#log button", "Retry").sees("#log .received", "pick you up")
            for text in "I will pick you up.", "way.txt":
                bob.shows(text)
            alice.click("#clear").until("document.querySelector('#people').textContent == '@bob'")


with Relay("--chat", FOLDER / "package") as RELAY:
    BOB = run(RELAY.line(" id ") + " 2>/dev/null")
    run("relaycall --identity bob mail")
    lab.run_checks()
