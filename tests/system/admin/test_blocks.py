#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""The operator cuts off an address, a user and a tenant, and all others go on.

    abuser, neighbour == UDP, TCP, TLS, HTTPS ==> relay <== UDP == peer
"""
import base64
import os
import pathlib
import shutil

import lab
import native
import native_lab
from fixtures import front_lab, letters
from fixtures.restart_lab import Call, ask, await_status, restart, run
from lab import check, expect, wait_for
from turn_client import rest_credentials

lab.enter(cache=1, workers=2, auth="static rest", front_lines="enabled = yes\nthreads = 2\nmetrics = no",
          services_lines="enabled = yes")
CONFIG, STATE = pathlib.Path(lab.LAB_CONFIG), pathlib.Path(lab.LAB_DIR, "state")
KEY = base64.b64decode(lab.status()["registration"]["relay_key"])


def guard(words):
    run(f"lab_ctl guard {words}")


def reaches_client(call):
    call.client.inbox.clear()
    call.peer.sendto(bytes(100), call.client.relayed[0])
    return call.client.receive(0.1) is not None


def stores_letter(client):
    """Uses the open connection, if there is one."""
    try:
        with lab.namespace("client"):
            return client.put((os.urandom(32), os.urandom(960))) == [letters.STORED]
    except (OSError, letters.http.client.HTTPException):
        return False


def writer(source):
    return letters.Client(KEY, (lab.RELAY4, 443), source=source)


def connections():
    return lab.run_in("relay", "ss", "-Htn", "state", "established", "dst", lab.CLIENT4).stdout.splitlines()


def login(user, tenant=None):
    secret = f"{tenant}-has-a-long-secret" if tenant else lab.LAB_SECRET
    return dict(zip(("user", "password"), rest_credentials(secret, user)), address=lab.CLIENT4B)


@check("a blocked peer gets nothing, by channel or indication, until the block is lifted")
def _():
    calls = [Call(), Call(channel=False)]
    for call in calls * 20:
        call.goes_on()
    guard(f"block {lab.PEER4}")
    for call in calls:  # the channel cache follows within milliseconds
        wait_for(lambda one=call: one.send(bytes(100)) or not lab.receive(one.peer, 0.2)[0], 3, "silence")
    guard(f"remove {lab.PEER4}")
    for call in calls:
        call.goes_on()


@check("a blocked client gets nothing by any transport, and loses its connections, also that for letters")
def _():
    calls, neighbour, abuser = [Call(), Call("tcp"), Call("tls")], Call(address=lab.CLIENT4B), writer(lab.CLIENT4)
    callee, caller = native_lab.registered(), native_lab.registered("peer")
    handle = native.call(caller, callee)[0]

    def native_data(seconds):
        caller.send(handle, b"by handle")
        caller.send_to(callee.address, b"by address")
        return [bool(native_lab.arrived(callee, data, seconds)) for data in (b"by handle", b"by address")]
    for call in calls * 20:
        call.goes_on()
    wait_for(lambda: stores_letter(abuser), 20, "relay-services")
    expect("before", (native_data(3), len(connections())), ([True, True], 3))
    guard(f"block {lab.CLIENT4}")
    expect("native data", native_data(0.1), [False, False])
    wait_for(lambda: not connections(), 8, connections)
    expect("TURN", list(map(reaches_client, calls)), [False] * 3)
    expect("letters", [stores_letter(writer(source)) for source in (lab.CLIENT4, lab.CLIENT4B)], [False, True])
    neighbour.goes_on()
    guard(f"remove {lab.CLIENT4}")
    expect("afterwards", native_data(3), [True, True])
    native_lab.release()
    front_lab.release()


REFUSED = [{"address": lab.CLIENT4B}, login("mallory"), login("eve", "acme"), login("eve@acme", "acme"), login("bob", "evil")]
SERVED = [login("eve"), login("mallory", "acme"), login("bob", "acme")]


def users_are_refused():
    expect("Allocate", [lab.client(**how).allocate().code for how in REFUSED + SERVED], [403] * 5 + [0] * 3)
    lab.release()


@check("the calls of a blocked user or tenant end and give their ports back, and those of namesakes go on")
def _():
    CONFIG.write_text(CONFIG.read_text() + "[turn]\n" + "".join(
        f"tenant = {name} secret={name}-has-a-long-secret\n" for name in ("acme", "evil")))
    run("lab_ctl reload")
    others = [Call(**how) for how in SERVED]
    free = lab.status()["relay_ports_free"]
    calls = [Call(**how) for how in REFUSED]
    for words in f"user {lab.LAB_USER}", "user mallory", "user eve tenant acme", "tenant evil":
        guard(f"block {words}")
    wait_for(lambda: lab.status()["relay_ports_free"] == free, 10, lab.status)
    expect("their calls", list(map(reaches_client, calls)), [False] * 5)
    for call in others:
        call.goes_on()
    users_are_refused()
    expect("the list", ask("guard", "users")[2], {"kind": "user", "tenant": "acme", "user": "eve"})
    expect("all that is saved", (STATE / "guard.users").read_text(),
           f"block :{lab.LAB_USER}\nblock :mallory\nblock acme:eve\nblock evil:\n")
    for words in ("block", "tenant", "acne"), ("remove", "user", "bob"), ("block", "user", "a\nacme:"):
        expect(words, lab.relayctl("guard", *words).returncode, 1)


@check("all blocks hold after a restart of the dataplane, and on a relay that is restored from a backup")
def _():
    abuser = "11.0.2.99"
    guard(f"block {abuser}")
    restart("KILL")
    users_are_refused()
    run("lab_ctl store backup $LAB_DIR/backup --file $LAB_CONFIG")
    run("for name in services front controlplane dataplane; do lab_stop $name; done")
    shutil.rmtree(STATE)
    run("lab_ctl store restore $LAB_DIR/backup --replace --file $LAB_CONFIG && lab_relay_start")
    users_are_refused()
    wait_for(lambda: stores_letter(writer(lab.CLIENT4B)), 20, "relay-services")
    expect("a letter", stores_letter(writer(abuser)), False)
    expect("the dataplane's rules", [rule["prefix"] for rule in ask("guard")["rules"]], [f"{abuser}/32"])
    guard(f"remove {abuser}")


@check("a new control plane ends the calls of a saved block, skips damaged or cut lines, and brings no lifted block back")
def _():
    guard("remove user mallory")
    call = Call(**login("eve"))
    call.goes_on()
    with open(STATE / "guard.users", "a", encoding="ascii") as saved:
        saved.write("damaged\nblock :eve\nblock :mallory")
    run("lab_controlplane_stop KILL; lab_controlplane_start")
    await_status("guard.users is damaged")
    wait_for(lambda: lab.status()["allocations"] == 0, 10, lab.status)
    expect("rules", ask("guard")["rules"], [])
    Call(**login("mallory")).goes_on()


@check("a name blocks as it is pasted, and from the configuration")
def _():
    def ends(how, block):
        call = Call(**how)
        block()
        wait_for(lambda: not reaches_client(call), 10, f"the end of {how['user']}")
        expect("Allocate", lab.client(**how).allocate().code, 403)

    for how in login("pasted"), login("pasted@acme", "acme"):
        ends(how, lambda user=how["user"]: guard(f"block user {user}"))
    CONFIG.write_text(CONFIG.read_text() + 'block-user = "listed@acme"\n')
    ends(login("listed", "acme"), lambda: run("lab_ctl reload"))
    run("lab_controlplane_stop; lab_controlplane_start")
    expect("after a restart", [lab.client(**login("listed", tenant)).allocate().code for tenant in ("acme", None)], [403, 0])
    ends(login("bob", "acme"), lambda: guard("block tenant Acme"))


lab.run_checks()
