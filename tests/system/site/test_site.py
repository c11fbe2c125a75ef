#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# limit: 300
"""A site of two relays with real BIRD and keepalived (scripts/lab.d/site.sh). whole_site.py has three, and lets them die.

    client, peer ==== router ==== relay, relay2
"""
import contextlib
import json
import re
import signal
import subprocess
import sys

import lab
import native
import native_lab
import turn_client
from fixtures import front_lab, health_lab, site_faults, site_lab
from lab import check, expect, wait_for

# Slow BFD, so that a busy machine does not look dead.
lab.enter(site=2, site_bfd=5000, site_delay=0)
ONE, TWO = MACHINES = site_lab.machines()
OWN4, OWN6 = {one.own4 for one in MACHINES}, {one.own6 for one in MACHINES}


@check("holder and standby have one key, are fit, and warn of no address")
def _():
    expect("keys", len({one.told("status")["registration"]["relay_key"] for one in MACHINES}), 1)
    for one in MACHINES:
        warnings = one.told("status")["warnings"]
        expect(f"warnings of {one}", [text for text in warnings if "listen" in text or "entrance" in text], [])
        well = {"fit": True, "usable": True, "faults": 0, "working": "turn tls letters network", "rank": 0, "announced": True}
        wait_for(lambda: one.told("site") == well | {"home": one.has(lab.HOME4)}, 15, lambda: one.told("site"))


@contextlib.contextmanager
def reloaded(section, line):
    for one in MACHINES:
        one.reload(f"[{section}]\n", f"[{section}]\n{line}\n")
    try:
        yield
    finally:
        for one in MACHINES:
            one.reload(f"{line}\n", "")


@check("with redirect = udp, an entrance and the home address send clients by UDP to a machine's own address")
@reloaded("turn", "redirect = udp")
def _():
    seen = set()
    for server, own in (lab.ENTRANCE4, OWN4), (lab.ENTRANCE6, OWN6), (lab.HOME4, OWN4):
        client = lab.client(server=server)
        binding = client.binding()
        expect("Binding", binding.address(), lab.endpoint(client.sock))
        if binding.has(turn_client.OTHER_ADDRESS):
            expect("OTHER-ADDRESS", turn_client.read_address(binding.get(turn_client.OTHER_ADDRESS))[0], server)
        response = client.allocate()
        expect("code", response.code, 300)
        expect("a challenge before the 300", client.nonce, None)
        client.server = site_lab.alternate(response)
        expect("alternate", client.server, {(address, 3478) for address in own})
        expect("there", client.allocate().code, 0)
        expect("relayed address", client.relayed[0][0], OWN4)
    wait_for(lambda: seen.add(site_lab.alternate(lab.client(server=lab.ENTRANCE4).allocate())[0]) or seen == OWN4, 10,
             "both machines to answer")


def served_in_place(client):
    peer = lab.udp("peer", lab.PEER4)
    expect("Allocate", client.allocate().code, 0)
    expect("ChannelBind", client.bind(0x4000, lab.endpoint(peer)).code, 0)
    client.send_channel(0x4000, b"ping")
    expect("at the peer", lab.receive(peer, lab.patient(3)), (b"ping", client.relayed[0]))
    expect("relayed address", client.relayed[0][0], OWN4)
    client.refresh(0)


@check("[turn] redirect says whether clients by UDP and TCP are served in place; clients by TLS always are")
def _():
    served_in_place(lab.client(server=lab.ENTRANCE4))
    served_in_place(front_lab.turn(lab.ENTRANCE4))
    with reloaded("turn", "redirect = both"):
        for port in 443, 3478:
            response = front_lab.turn(lab.ENTRANCE4, port=port).allocate()
            expect("code", response.code, 300)
            expect("alternate", site_lab.alternate(response), {(address, port) for address in OWN4})
        served_in_place(front_lab.turn(lab.ENTRANCE6, port=443, tls=True))


@check("alternate-server sends each transport to its own servers, and spares the health probe")
def _():
    with reloaded("turn", "alternate-server = 11.0.1.7\nalternate-server = 11.0.1.8:5349 tls"):
        for client, wanted in ((lab.client(), ("11.0.1.7", 3478)), (front_lab.turn(), ("11.0.1.7", 3478)),
                               (front_lab.turn(tls=True), ("11.0.1.8", 5349))):
            expect("alternate", site_lab.alternate(client.allocate()), wanted)
        local = turn_client.Client(lab.udp("relay", ONE.own4), (ONE.own4, 3478), lab.LAB_USER, lab.LAB_PASSWORD)
        expect("a client at the relay's own address", (local.allocate().code, local.refresh(0).code), (0, 0))


@check("machines without UDP and STUN pass their probes, also with few ports, and stay announced")
def _():
    for lines in "udp = no", "stun = no\ntotal-quota = 9":
        with reloaded("turn", lines):
            for one in MACHINES:
                def passed(machine=one):
                    return health_lab.series(machine.space, machine.relayctl).get('probe_seconds_count{target="self"}', 0)
                # A failing probe counts as broken after three seconds.
                wanted = passed() + 25
                wait_for(lambda: passed() > wanted, 30, f"answers to the probe of {one}")
            site_lab.wait_until_well()


@check("only the home address answers the native protocol")
def _():
    for address in lab.HOME4, lab.HOME6:
        native_lab.registered(server=address)
        expect("by TLS", front_lab.device(address, port=443, tls=True).register().kind, native.REGISTERED)
    for address in lab.HOME4, lab.HOME6, lab.ENTRANCE4, lab.ENTRANCE6, *OWN4, *OWN6:
        client = lab.client(server=address)
        client.send_raw(native.build(native.SOLICIT))
        client.binding()
        client.binding()  # the first may have overtaken an answer within one burst
        expect(f"answers of {address}", len(client.inbox), int(address in (lab.HOME4, lab.HOME6)))


def by_tls(server):
    return lab.run_in("client", "curl", "-sk", "--noproxy", "*", "-m", "20", f"https://{server}/").returncode == 0


@check("a control plane withdraws the entrances when its dataplane is stopped, until relay-front serves with the next one")
def _():
    def misses_front():
        told = standby.told("site")
        assert not told["announced"] and told.get("rank") != 0, f"announced before relay-front listens: {told}"
        return told["usable"] and told.get("reason") == "relay-front does not run"
    standby = ONE if site_lab.holder().number == 2 else TWO
    others = [3 - standby.number]
    standby.run("lab_stop dataplane INT")
    wait_for(lambda: site_lab.announced() == others, 5, "the withdrawal")
    expect("relayctl site", (standby.relayctl("site").returncode, standby.told("site")["reason"]),
           (1, "relay-dataplane does not answer"))
    refused, _ = site_lab.upgrade(capture_output=True)
    expect("relay-upgrade", (refused.returncode, f"{standby} does not serve" in refused.stderr, refused.stdout), (1, True, ""))
    wait_for(lambda: not by_tls(standby.own4), 5, "the front to stop listening")
    with site_faults.hung(standby.pid("front")):
        with site_faults.hung(standby.pid("controlplane")):  # else it might miss the front before the dataplane runs
            standby.run("lab_dataplane_start")
        wait_for(misses_front, 15, "the control plane to miss the front")
    site_lab.wait_until_whole()
    assert by_tls(standby.own4), "an announced machine refuses a client by TLS"


ECHO = site_lab.Echo()


@check("TLS calls at the entrance and the home address go on when the dataplane restarts or crashes")
def _():
    def in_gap():
        """Asks as keepalived does. One answer shows the gap and is judged, so no time passes between the two."""
        done = machine.relayctl("-j", "site", "tolerate", "0")
        told = json.loads(done.stdout or "{}")
        return told.get("reason") == "relay-dataplane does not answer" and (done.returncode, told)
    site_lab.wait_until_well()
    machine = site_lab.holder()
    ways = (site_lab.allocate_by_tls, lab.ENTRANCE4), (site_lab.allocate_by_tls, lab.HOME4)
    with site_lab.calls_on(machine, ECHO, ways) as calls:
        for how in signal.SIGTERM, signal.SIGKILL:
            # The gap keeps the health from just before it, which a slow machine may spoil at any earlier time.
            site_lab.wait_until_well()
            wait_for(lambda: machine.told("site").items() >= {("fit", True), ("faults", 0), ("rank", 0)}, 30, "a fit machine")
            machine.end("dataplane", how)
            code, told = wait_for(in_gap, 15, "the control plane to notice")
            machine.run("lab_dataplane_start")
            expect("during the gap", (told["announced"], told.get("rank"), told["usable"]), (True, 0, True))
            expect("keepalived's check", code, 0)
            site_lab.go_on(calls, f"after {how.name}")
    site_lab.wait_until_well()


def entrance_addresses(machine):
    """Returns the seconds that each entrance has left, by the index and name of its interface."""
    links = json.loads(lab.run_in(machine.space, "ip", "-j", "address").stdout)
    return {(link["ifindex"], link["ifname"], one["local"]): one["valid_life_time"]
            for link in links for one in link["addr_info"] if one["local"] in (lab.ENTRANCE4, lab.ENTRANCE6)}


def prolong(machine, addresses):
    lines = [f"address change {address} dev {name} valid_lft 600 preferred_lft 600" + " nodad" * (":" in address)
             for _, name, address in addresses]
    expect("ip", lab.run_in(machine.space, "ip", "-batch", "-", input="\n".join(lines)).stderr, "")


@check("calls at the entrance go on when the control plane restarts or crashes; without one, the routes are due to expire")
def _():
    def lives():
        """Returns the longest lifetime on each interface."""
        found = entrance_addresses(machine)
        return {key[1]: found[key] for key in sorted(found, key=found.get)}
    site_lab.wait_until_well()
    machine = ONE if site_lab.holder().number == 2 else TWO
    before = entrance_addresses(machine).keys()
    unit = (lab.ROOT / "scripts/install.d/relay-controlplane.service").read_text()
    expect("the unit withdraws the entrances", "site withdraw" in unit, False)
    ways = ((site_lab.allocate_by_tls, lab.ENTRANCE4), (site_lab.allocate_by_tls, lab.ENTRANCE6),
            (site_lab.allocate, lab.ENTRANCE4))
    with site_lab.calls_on(machine, ECHO, ways) as calls:
        for how, most in (signal.SIGTERM, 6), (signal.SIGKILL, 30):
            machine.end("controlplane", how)
            left = lives()
            prolong(machine, before)  # so that a slow machine has time, too
            expect("interfaces that stay", sorted(left), ["entrance-rank0", "entrance0"])
            assert left["entrance0"] <= most and left["entrance-rank0"] <= 6, left
            site_lab.go_on(calls, f"during {how.name}")
            # A control plane that cannot serve renews nothing.
            with site_faults.hung(machine.pid("dataplane")):
                machine.run("lab_controlplane_start")
                told = wait_for(lambda: (now := machine.told("site")).get("announced") and now, 15, "the new control plane")
                expect("before it serves", (told["fit"], told["rank"], min(lives().values()) > 30), (False, 0, True))
            wait_for(lambda: max(lives().values()) <= 30, 15, "the renewal")
            site_lab.wait_until_well()
            expect("the interfaces", entrance_addresses(machine).keys(), before)
            site_lab.go_on(calls, f"after {how.name}")


@check("a full machine redirects new clients to the other one, and keeps its routes")
def _():
    full = site_lab.holder()
    other = MACHINES[2 - full.number]
    with reloaded("turn", "redirect = udp"), site_faults.at_quota(full):
        wait_for(lambda: site_lab.alternate(lab.client(server=lab.HOME4).allocate())[0] == other.own4, 15, "the redirect")
        for allocate in site_lab.allocate, site_lab.allocate_by_tls:
            client, response = allocate(lab.HOME4)
            expect("Allocate", (response.code, client.server[0], client.refresh(0).code), (0, other.own4, 0))
            client.close()
        expect("announced", site_lab.announced(), [1, 2])


def series(machine):
    page = "import urllib.request as r; print(r.urlopen('http://127.0.0.1:9478/metrics').read().decode())"
    return dict(re.findall(r"^blindrelay_site_(\S+) (\d+)", lab.run_in(machine.space, sys.executable, "-c", page).stdout, re.M))


@check("both machines report other credentials and blocks on one of them, and keep their routes")
def _():
    lines = "[turn]\nuser = eve:of-last-month\nblock-user = mallory\n"
    TWO.reload("[turn]\n", lines)
    try:
        site_lab.wait_for_differences({"credentials", "blocks"})
        expect("announced", site_lab.announced(), [1, 2])
    finally:
        TWO.reload(lines, "[turn]\n")
    site_lab.wait_for_differences(set())


@check("the relay restores an entrance's address and its local route")
def _():
    def shown(command):
        return lab.run_in(ONE.space, "ip", *command.split()).stdout
    shown(f"address delete {lab.ENTRANCE6}/128 dev entrance0")
    shown(f"route flush table local {lab.ENTRANCE4}")
    wait_for(lambda: lab.ENTRANCE6 in shown("address show entrance0") and "local" in shown(f"route get {lab.ENTRANCE4}"), 10,
             "the repair")


@check("all shared addresses leave a machine whose letters hang, unless all machines lack letters")
def _():
    sick = site_lab.holder()
    well = MACHINES[2 - sick.number]
    with site_faults.hung(sick.pid("services")):
        wait_for(lambda: well.has(lab.HOME4) and not sick.has(lab.HOME4), 40, "the home address to move")
        wait_for(lambda: site_lab.announced() == site_lab.announced(lab.ENTRANCE6) == [well.number], 40, "the lower rank")
        well.run("lab_stop services")
        site_lab.wait_until_whole()
        expect("exits", [well.relayctl("site", *words.split()).returncode for words in ("", "tolerate 0", "tolerate 1")],
               [0, 1, 0])
        held = f'address_held{{address="{lab.HOME4}",role="home"}}'
        for one in MACHINES:
            one.relayctl("reload")  # renews the series
            wait_for(lambda: series(one).items() >= {(held, str(int(one.has(lab.HOME4)))), ('broken{part="letters"}', "1")}, 15,
                     lambda: series(one))
    well.run("lab_services_start")


@check("a machine without its IPv6 default route warns, and loses the entrances")
def _():
    with site_faults.changed(ONE.space, "ip -6 route del default", "ip route add default via 2a00:b10c:8::254"):
        wait_for(lambda: site_lab.announced(lab.ENTRANCE6) == [TWO.number] and "no route to the" in ONE.relayctl("status").stdout,
                 40, "the lower rank and the warning")
    site_lab.wait_until_well()


@check("a metric shows that the router has dropped a hung BIRD")
def _():
    def shows(value):
        wait_for(lambda: series(ONE)["bgp_connected"] == value, 90, lambda: series(ONE))
    shows("1")
    with site_faults.hung(ONE.pid("bird")):
        shows("0")
    shows("1")
    site_lab.wait_until_whole()


def guard(*words):
    for one in MACHINES:
        done = one.relayctl("guard", *words)
        expect(words, (done.returncode, "each machine of the site" in done.stderr), (0, True))


@check("a blocked user loses all calls, and is refused at each address of the site")
def _():
    servers = [*OWN4, lab.ENTRANCE4, lab.HOME4]
    calls, peer = [site_lab.allocate(server)[0] for server in servers], lab.udp("peer", lab.PEER4)

    def fed(seconds):
        for call in calls:
            peer.sendto(b"ping", call.relayed[0])
        return [call.receive(seconds) is not None for call in calls]

    expect("ChannelBind", [call.bind(0x4000, lab.endpoint(peer)).code for call in calls], [0] * 4)
    expect("before", fed(3), [True] * 4)
    guard("block", "user", lab.LAB_USER)
    try:
        wait_for(lambda: not any(fed(0.1)), 10, "the calls to end")
        expect("Allocate", [site_lab.allocate(server)[1].code for server in servers], [403] * 4)
    finally:
        guard("remove", "user", lab.LAB_USER)


@check("a block on each machine holds at the own addresses, the entrance and the home address")
def _():
    def fed(seconds):
        for client in clients:
            peer.sendto(b"ping", client.relayed[0])
        return [client.receive(seconds) is not None for client in clients]

    servers, peer = [*OWN4, lab.ENTRANCE4, lab.HOME4], lab.udp("peer", lab.PEER4)
    clients = [site_lab.allocate(server)[0] for server in servers]
    expect("ChannelBind", [client.bind(0x4000, lab.endpoint(peer)).code for client in clients], [0] * 4)
    expect("before", fed(3) + list(map(by_tls, servers)), [True] * 8)
    guard("block", lab.CLIENT4)
    try:
        wait_for(lambda: not any(map(by_tls, servers)), 10, "TLS to be refused")
        for client, server in zip(clients, servers):
            client.send_channel(0x4000, b"ping")
            client.sock.sendto(bytes.fromhex("000100002112a442") + bytes(12), (server, 3478))  # Binding
            peer.sendto(b"ping", client.relayed[0])
        expect("datagrams", [lab.receive(sock, 0.1)[0] for sock in (peer, *(one.sock for one in clients))], [None] * 5)
    finally:
        guard("remove", lab.CLIENT4)
        afterwards = fed(3)
        for client in clients:
            client.refresh(0)
    expect("afterwards", afterwards, [True] * 4)


@check("alerts fire for an address without a holder or with two, a broken part, a lack of BGP, and a lasting difference")
def _():
    held = {("a", "home"): "00", ("b", "home"): "01", ("c", "home"): "11", ("d", "entrance"): "00", ("e", "entrance"): "11"}
    inputs = {f'address_held{{address="{address}",role="{role}",instance="{number}"}}': value
              for (address, role), values in held.items() for number, value in enumerate(values)}
    inputs |= {"broken": 1, "bgp_connected": 0, 'differs{subject="key"}': 1}
    wanted = ('AddressWithoutHolder",address="a', 'AddressWithoutHolder",address="d', 'HomeHeldTwice",address="c', "PartBroken",
              "EntranceWithoutBgp", "StorePartlyDown", "MachinesDiffer")
    path = ONE.folder / "alerts.json"
    path.write_text(json.dumps({"rule_files": [str(lab.ROOT / "scripts/packaging/site/alerts.yml")], "tests": [{
        "interval": "1m",
        "input_series": [{"series": "blindrelay_site_" + name, "values": f"{value}x20"} for name, value in inputs.items()] + [
            {"series": "blindrelay_store_partly_down", "values": "1x20"},
            {"series": 'blindrelay_site_differs{subject="blocks"}', "values": "0x9 1x10"}],  # a rollout
        "promql_expr_test": [{"expr": 'count by (alertname, address) (ALERTS{alertstate="firing"})', "eval_time": "19m",
                              "exp_samples": [{"labels": f'{{alertname="Blindrelay{one}"}}', "value": 1} for one in wanted]}]}]}))
    done = subprocess.run(["promtool", "test", "rules", path], text=True, capture_output=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


@check("relay-upgrade replaces all daemons under load, and no call fails or loses a packet")
def _():
    with site_lab.People() as people:
        load = site_lab.Load(4, 3)
        try:
            done, folder = site_lab.upgrade(stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        finally:
            load.stop()
        print(load)
        assert done.returncode == 0, done.stdout
        expect("programs", [site_lab.runs_from(one) for one in MACHINES], [{folder}] * 2)
        expect("failed calls", load.failures, [])
        expect("packets that came back", load.back, load.sent)
        expect("machines that carried calls", sorted(load.calls), sorted(OWN4))
        people.reach()


lab.run_checks()
