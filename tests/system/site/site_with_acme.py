#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Each machine of a site gets certificates for the entrance's name, wherever the router sends the challenges. They last
for three minutes, so they really become due. Each check builds on those before it. `make test-long T=acme`.

    Pebble, client, peer ==== router ==== relay, relay2, relay3
"""
import contextlib
import json
import re
import shutil
import subprocess
import time

import lab
from fixtures import acme_lab, health_lab, site_lab
from lab import check, expect, wait_for

lab.enter(site=3, site_bfd=5000, site_delay=0)
NAME, LIFETIME = "relay.example.org", 180
PEBBLE = acme_lab.start(lab.ENTRANCE4, lifetime=LIFETIME)
MACHINES, ECHO = site_lab.machines(), site_lab.Echo()
UNITS = {one: acme_lab.Units(one.space, one.folder) for one in MACHINES}
ONE, TWO, THREE = MACHINES


def served(machine):
    with lab.namespace("client"):
        return PEBBLE.served(machine.own4, NAME)


@contextlib.contextmanager
def challenges_only_at(machine):
    """The router sends TCP 80 of the entrance to this machine. Afterwards, checks that some came."""
    for command in (f"ip route replace {lab.ENTRANCE4} via {machine.own4} table 80", "ip rule add ipproto tcp dport 80 table 80"):
        expect(command, lab.run_in("router", *command.split()).stderr, "")
    UNITS[machine].run("nft", "add table ip seen; add chain ip seen in { type filter hook input priority -1; }; "
                              f"add rule ip seen in ip daddr {lab.ENTRANCE4} tcp dport 80 counter")
    try:
        yield
        assert re.search("packets [1-9]", UNITS[machine].run("nft", "list table ip seen").stdout), f"no challenge at {machine}"
    finally:
        UNITS[machine].run("nft", "delete table ip seen")
        lab.run_in("router", "ip", "rule", "delete", "table", "80")


@check("a machine of a site makes no account of its own, and says how to make the shared one")
def _():
    for number, units in enumerate(UNITS.values()):  # with its own name, each machine's first order needs a challenge
        units.settings.write_text(f"name = {NAME} machine-{number}.example.org\nserver = {PEBBLE.url}\n")
    done = UNITS[ONE].renew()
    expect(done.stderr, (done.returncode, UNITS[ONE].account.exists()), (1, False))
    for one in ONE, THREE:
        subprocess.run(re.search("openssl .*", UNITS[one].renew().stderr)[0].split(), check=True)
    shutil.copy(UNITS[ONE].account, UNITS[TWO].account)
    expect("due", [units.is_due() for units in UNITS.values()], [True] * 3)


@check("a challenge fails at a machine with another account")
def _():
    site_lab.wait_until_well()
    with challenges_only_at(THREE):
        done = UNITS[ONE].renew()
    expect(done.stderr, (done.returncode, "with the same acme-account.key" in done.stderr, PEBBLE.issued()), (1, True, 0))
    shutil.copy(UNITS[ONE].account, UNITS[THREE].account)
    assert UNITS[THREE].is_due()


@check("each machine gets its first certificate while all challenges go to the next one")
def _():
    for one, other in zip(MACHINES, (TWO, THREE, ONE)):
        with challenges_only_at(other):
            UNITS[one].renews()
        one.reload("[front]\n", f"[front]\n{UNITS[one].line}\n")
        wait_for(lambda: served(one), 10, f"the certificate of {one}")
    expect("certificates", (len(set(map(served, MACHINES))), PEBBLE.issued()), (3, 3))


@check("all renew when it is due, with the router's own choice, and calls by UDP and TLS go on")
def _():
    site_lab.wait_until_well()
    before, lines = set(map(served, MACHINES)), len(acme_lab.lines())
    ways = (site_lab.allocate_by_tls, lab.ENTRANCE4), (site_lab.allocate, lab.ENTRANCE4)
    with contextlib.ExitStack() as stack:
        calls = [call for one in MACHINES for call in stack.enter_context(site_lab.calls_on(one, ECHO, ways))]
        for one in MACHINES:
            while not UNITS[one].is_due():
                site_lab.go_on(calls, "before")
                time.sleep(2)
            assert "The relay serves it" in UNITS[one].renews()
            assert served(one) not in before | {None}
            site_lab.go_on(calls, f"after {one}")
    wait_for(lambda: acme_lab.lines()[lines:] == ["done"] * 3, 10, acme_lab.lines)


def alert_fires(series):
    """Gives the machine's two series to the shipped rule. promtool's clock starts at 0."""
    path, now = ONE.folder / "alerts.json", time.time()
    path.write_text(json.dumps({"rule_files": [str(lab.ROOT / "scripts/packaging/monitoring/alerts.yml")], "tests": [{
        "interval": "1m", "input_series": [{"series": f"blindrelay_{name}", "values": f"{value - now:.0f}"}
                                           for name, value in series.items() if name.startswith("certificate_")],
        "promql_expr_test": [{"expr": 'count(ALERTS{alertname="BlindrelayCertificateEnds",alertstate="firing"})',
                              "eval_time": "0m", "exp_samples": [{"labels": "{}", "value": 1}]}]}]}))
    return subprocess.run(["promtool", "test", "rules", path], capture_output=True, check=False).returncode == 0


@check("while renewals fail, status and the alert warn of the certificate that still serves; a renewal ends both")
def _():
    def warns():
        return re.search("expires soon|has expired", THREE.relayctl("status").stdout)

    def alerts():
        return alert_fires(health_lab.series(THREE.space, THREE.relayctl))
    UNITS[THREE].renews()
    before = served(THREE)
    with UNITS[THREE].unproven_name(), UNITS[TWO].port_closed(), challenges_only_at(TWO):
        expect("the renewal", UNITS[THREE].renew().returncode, 1)
    expect("the warning and the alert", (warns(), alerts()), (None, False))
    expect("the warning", wait_for(warns, LIFETIME, "the warning")[0], "expires soon")
    expect("the certificate and the alert", (served(THREE), alerts(), UNITS[THREE].is_due()), (before, True, True))
    UNITS[THREE].renews()
    wait_for(lambda: not warns() and not alerts(), 20, "the end of the warning and the alert")


@check("a renewal fails if the relay does not serve its certificate")
def _():
    other = shutil.copy(UNITS[THREE].certificate, THREE.folder / "other.pem")
    THREE.reload(UNITS[THREE].line, f"certificate = {other} {other}")
    THREE.config.write_text(THREE.config.read_text().replace(f"{other} {other}", UNITS[THREE].line.split(" = ")[1]))  # no reload
    done = UNITS[THREE].renew()
    expect(done.stderr, (done.returncode, "does not serve the new certificate" in done.stderr), (1, True))


lab.run_checks()
