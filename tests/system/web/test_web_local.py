#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
# limit: 240
# needs: build/npm/blindrelay.tgz
"""Node, Chromium and Firefox use what `blindrelay-node local` prints. No browser trusts a certificate of the relay."""
import functools
import http.server
import json
import pathlib
import subprocess
import sys
import threading

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
import browser
import firefox
import lab
from lab import check, expect
from local_relay import FOLDER, Relay, run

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


with Relay() as RELAY:
    BOB = run(RELAY.line(" id ") + " 2>/dev/null")
    run("relaycall --identity bob mail")
    lab.run_checks()
