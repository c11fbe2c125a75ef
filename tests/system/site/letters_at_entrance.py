#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Users whose cards name the home address spread their letters over all machines. `make test-long T=ceph`.

    client ==== router (ECMP) ==== relay, relay2, relay3 ==== Ceph
"""
import contextlib
import functools
import http.server
import json
import pathlib
import re
import subprocess
import threading

import lab
from fixtures import authority, browser, site_lab
from fixtures.curl_shim import shim
from fixtures.site_lab import relaycall
from lab import check, expect

lab.enter(site=3, site_osds=1, site_bfd=5000, site_delay=0)
MACHINES = site_lab.machines()
site_lab.wait_until_whole()


def exchange(text):
    relaycall("alice", "send", BOB, "--later", "--text", text)
    assert text in relaycall("bob", "mail"), "no letter"


def nft(space, rules):
    done = lab.run_in(space, "nft", rules)
    expect("nft", done.stderr, "")
    return done.stdout


FOLDER = pathlib.Path(lab.LAB_SITE_DIR)
subprocess.run(["tar", "xf", lab.ROOT / "build/npm/blindrelay.tgz"], cwd=FOLDER, check=True)
KEY = MACHINES[0].told("status")["registration"]["relay_key"]
ALICE, BOB = (relaycall(who, "id", "--relay", lab.HOME4, "--relay-key", KEY) for who in ("alice", "bob"))


@contextlib.contextmanager
def spread(packets="tcp flags psh"):
    """Checks that no machine takes more than 45 % of the requests. packets: a condition of nftables."""
    # Each request, and each flight of a handshake, ends with a segment that has the flag PSH.
    for machine in MACHINES:
        nft(machine.space, "add table ip seen; flush table ip seen; add chain ip seen in { type filter hook input priority 0; };"
            f"add rule ip seen in ip saddr {lab.CLIENT4} {packets} counter")
    yield
    counts = [int(re.search(r"packets (\d+)", nft(machine.space, "list table ip seen"))[1]) for machine in MACHINES]
    print("        " + ", ".join(f"{count / sum(counts):.0%}" for count in counts), "of", sum(counts))
    assert max(counts) <= 0.45 * sum(counts)


@check("no machine takes more than 45 % of the requests")
def _():
    with spread():
        relaycall("bob", "mail")
        for number in range(100):
            exchange(f"text {number}.")


@check("the same holds with OpenSSL in libcurl")
def _():
    preload = shim("/usr/lib/x86_64-linux-gnu/libcurl.so.4", lab.LAB_BIN + "/relaycall", FOLDER)
    with spread():
        for _ in range(200):
            relaycall("bob", "mail", preload=preload)


@check("a user without the relay's key spreads its letters, and stores no entrance")
def _():
    card = relaycall("carol", "id", "--relay", lab.HOME4)
    for who in "bob", "carol":
        relaycall(who, "mail")
    with spread("meta length > 1000"):
        for _ in range(200):
            relaycall("carol", "send", card, "--later", "--text", "note")
    expect("records", [len(list((FOLDER / who).glob("*entrance*"))) for who in ("bob", "carol")], [1, 0])


def fetches(relay, times):
    """Returns JavaScript that opens a client and fetches, so many times."""
    return f"""for (let i = 0; i < {times}; i++) {{
        const client = await open({json.dumps({"relay": relay, "key": KEY, "store": "store"})});
        for await (const _ of client.receive({{once: true}}));
        await client.close();
    }}"""


@check("the npm package spreads in Node")
def _():
    with spread():
        done = lab.run_in("client", "node", "--input-type=module", "-e",
                          'import {open} from "./package/dist/node.js";' + fetches(lab.HOME4, 200), cwd=FOLDER, timeout=300)
        assert done.returncode == 0, done.stderr


@check("a browser uses the entrance if that has its host name, and else the home address")
def _():
    line = authority.Certificate(authority.ISSUER, "a.test", "entrance.a.test").write(FOLDER / "a.pem", FOLDER / "a.key")
    for machine in MACHINES:
        machine.reload("[front]\n", f"[front]\n{line}\n")
    (FOLDER / "root.der").write_bytes(authority.ROOT.der)
    browser.trust(FOLDER, FOLDER / "root.der")
    http.server.SimpleHTTPRequestHandler.log_message = lambda *_: None
    with lab.namespace("client"):
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 8000), functools.partial(
            http.server.SimpleHTTPRequestHandler, directory=FOLDER / "package"))
    threading.Thread(target=server.serve_forever, daemon=True).start()
    for address, host in (lab.ENTRANCE4, "entrance.a.test"), ("~NOTFOUND", "a.test"):
        with browser.Browser(FOLDER, f"--host-resolver-rules=MAP a.test {lab.HOME4}, MAP entrance.a.test {address}") as chromium:
            urls = chromium.open("http://127.0.0.1:8000/").evaluate(f"""(async () => {{
                const {{open}} = await import("/dist/browser.js");
                {fetches("a.test", 5)}
                return performance.getEntriesByType("resource").map(one => one.name);
            }})()""")
            assert f"https://{host}/v1/letters/pull" in urls, urls


@check("a client that cannot reach the entrance uses the home address")
def _():
    nft("client", "add table ip cut; add chain ip cut in { type filter hook input priority 0; }; "
        f"add rule ip cut in ip saddr {lab.ENTRANCE4} drop")
    exchange("by the home address")


lab.run_checks()
