#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# needs: build/tests/nice_peer
"""Real clients call through the relay, on the file of `relayctl setup`, and through coturn as the control.

    near end, with TURN --.
                           NAT with random ports == core == the relay, or coturn
    far end, with STUN ---'

Both ends share a host, but can only meet at the near end's relayed address. Each client has a host and a NAT of its own.

    nat                 the NAT answers the checks of ICE with ICMP errors
    away                the far end is gone for some seconds, and the NAT answers its media with ICMP errors
    entrance            the server's address is an entrance
    prosody, ejabberd   the XMPP server supplies the URL and the credential
    unlisted-root       libwebrtc refuses the certificate, because its own list lacks the root
    no-name             libwebrtc refuses the certificate, because the URL has its IP address

Arguments or CELLS choose cells: `all`, `pion`, `udp,entrance`. The default is a sample. RELAY chooses one server.
With both servers, the test also fails if their messages differ in a way that the manual does not list.
"""
import concurrent.futures
import contextlib
import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import time

import lab
import pairs
from fixtures import client_lab, client_table, sent_messages, xmpp_credentials
from fixtures.client_table import CLIENTS, PORTS
from turn_client import rest_credentials

AWAY_SECONDS, PACKETS, CLIENTS_AT_ONCE = 3, 5, 4


# ---- one server's lab ----

def goes_on(call, what):
    """Waits for more new packets at each end than can have been on their way."""
    before = call.status()[0]
    lab.wait_for(lambda: all(now >= then + PACKETS for now, then in zip(call.status()[0], before)), 15,
                 lambda: f"packets {what}; the ends had {before}, and say {call.status()}")


def servers(cell, address, secret):
    """Returns the RTCIceServers of both ends."""
    far = {"urls": f"stun:{address}:3478"}
    if cell.transport == "tls" and cell.situation != "no-name":
        address = CLIENTS[cell.client].tls_name or address
    if cell.situation in xmpp_credentials.SERVERS:
        return xmpp_credentials.mint(cell.situation, cell.client, address, secret, cell.transport), far
    url = f"turn:{address}:{PORTS[cell.transport]}?transport={cell.transport}"
    if cell.transport == "tls":
        url = f"turns:{address}:{PORTS['tls']}?transport=tcp"
    user, password = rest_credentials(secret, "-".join(cell))
    return {"urls": url, "username": user, "credential": password}, far


def make_call(cell, start, router, server):
    with contextlib.ExitStack() as stack:
        with router.closed_port_first() if cell.situation == "nat" else contextlib.nullcontext():
            call = stack.enter_context(contextlib.closing(start(*servers(cell, *server))))
        goes_on(call, "at the start")
        if cell.situation == "away":
            with router.peer_away(CLIENTS[cell.client].relayed_peer):
                time.sleep(AWAY_SECONDS)  # the length of the outage
            goes_on(call, "after the peer's return")


def be_refused(cell, start, _, server):
    """Only the root or the URL differs from the client's other calls by TLS."""
    with contextlib.closing(start(*servers(cell, *server), as_published=cell.situation == "unlisted-root")) as call:
        lab.wait_for(lambda: any(call.status()[0]) or "no candidate from turns:" in call.status()[1], 15,
                     lambda: f"the refusal; the ends say {call.status()}")
        lab.expect("the packets at each end", call.status()[0], [0, 0])


def passes(cell, *arguments):
    for left in reversed(range(CLIENTS[cell.client].attempts)):
        began, fault = time.monotonic(), ""
        try:
            (be_refused if cell.situation in client_table.REFUSALS else make_call)(cell, *arguments)
        except Exception as error:  # the other cells still run
            fault = f"  -- {type(error).__name__}: {error}"
        verdict = "ok" if not fault else "again" if left else "FAIL"
        sys.stdout.write(f"{verdict:<8}{lab.RELAY:<12}{','.join(cell)}  {time.monotonic() - began:.1f} s{fault}\n")
        sys.stdout.flush()
        if not fault:
            return True
    return False


def run_lab(cells, report):
    """Runs the clients side by side. The cells of one client share its host, so they take turns."""
    def failures(name):
        host = pairs.host(name)
        router = client_lab.Router(host)
        with client_table.running(CLIENTS[name], host, server[0]) as start:
            return sum(not passes(cell, start, router, server) for cell in cells if cell.client == name)
    names = list(dict.fromkeys(cell.client for cell in cells))
    client_lab.enter(names)
    server = client_lab.start_server(cells[0].situation == "entrance")
    capture = sent_messages.Capture()
    sent_messages.provoke_ordinary_messages(lab.RELAY4, server[1])
    with concurrent.futures.ThreadPoolExecutor(CLIENTS_AT_ONCE) as pool:
        failed = sum(pool.map(failures, names))
    pathlib.Path(report).write_text(json.dumps({"failed": failed, "messages": capture.messages()}))


# ---- both servers ----

def run_server(name, cells):
    """Returns the number of failed cells, and the messages. An entrance needs another file, and so a lab of its own."""
    failed, messages = 0, {}
    for at_entrance in False, True:
        if not (part := [",".join(cell) for cell in cells if (cell.situation == "entrance") == at_entrance]):
            continue
        with tempfile.NamedTemporaryFile("r") as report:
            subprocess.run([sys.executable, __file__, *part], check=True,
                           env=os.environ | {"RELAY": name, "CELLS_REPORT": report.name})
            result = json.load(report)
        failed += result["failed"]
        for kind, attributes in result["messages"].items():
            messages.setdefault(kind, set()).update(attributes)
    return failed, messages


def unlisted_differences(relay, coturn):
    count = 0
    for kind, difference in sent_messages.differences(relay, coturn):
        listed = sent_messages.is_listed(kind, difference)
        count += not listed
        print(f"{'listed' if listed else 'FAIL':<8}{kind}: unlike coturn, the relay {difference}")
    print(f"{len(relay)} kinds of message; {count} differences are not in {sent_messages.PAGE}")
    return count


def check_manual():
    page = (lab.ROOT / "docs/operators/clients.md").read_text()
    rows = re.findall(r"(?m)^\| (\w+) \| [^|]+ \| (yes|no) \| (yes|no) \| (yes|no) \|", page)
    lab.expect("the manual's table of clients", {name.lower(): words for name, *words in rows},
               {name: ["no" if way in client.lacks else "yes" for way in PORTS] for name, client in CLIENTS.items()})


def main(cells):
    check_manual()
    for name in dict.fromkeys(cell.client for cell in cells):
        for transport, reason in CLIENTS[name].lacks.items():
            print(f"{name} makes no call by {transport}: {reason}", flush=True)
        if CLIENTS[name].missing:
            print(f"{CLIENTS[name].missing}\n[  SKIPPED ] {name}", flush=True)
    cells = [cell for cell in cells if not CLIENTS[cell.client].missing]
    if not cells:
        lab.skip("no chosen client is installed")
    names = [os.environ["RELAY"]] if "RELAY" in os.environ else ["blindrelay", "coturn"]
    with concurrent.futures.ThreadPoolExecutor() as pool:
        failures, messages = zip(*pool.map(lambda name: run_server(name, cells), names))
    unlisted = unlisted_differences(*messages) if len(names) == 2 else 0
    for name, failed in zip(names, failures):
        print(f"{name}: {failed} of {len(cells)} cells failed")
    return 1 if any(failures) or unlisted else 0


CELLS = client_table.choose(sys.argv[1:] or os.environ.get("CELLS", "").split())
if "CELLS_REPORT" in os.environ:
    run_lab(CELLS, os.environ["CELLS_REPORT"])
else:
    sys.exit(main(CELLS))
