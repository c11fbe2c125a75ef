#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""An operator changes a site under calls by UDP and TLS: a new secret, a new certificate, a file with a typo, an upgrade and
its rollback. No call ends, and each step shows in the journal. tests/packages/site has the topology, and runs this at its client.

    operations.py SSH VERSION LATER-VERSION     each machine has the packages of a version in /srv/VERSION
"""
import concurrent.futures
import json
import re
import ssl
import subprocess
import sys

import lab
from fixtures import authority
from fixtures.deployed_calls import DeployedCall
from fixtures.front_lab import Stream
from lab import check, expect, wait_for
from turn_client import Client, rest_credentials

SSH, VERSION, LATER = sys.argv[1:]
MACHINES = {"a": "11.0.0.11", "b": "11.0.0.12"}
CLIENT, HOME, ENTRANCE, NAME = "11.0.0.1", "11.0.0.10", "11.0.9.1", "relay.lab"
FILE, CHAIN, KEY = (f"/etc/blindrelay/{name}" for name in ("blindrelay.conf", "chain.pem", "key.pem"))
DAEMONS = "relay-controlplane", "relay-dataplane", "relay-front", "relay-services"
SECRETS, CALLS = ["a-secret-for-this-test-alone"], {}


def on(host, command, code=0, given=""):
    done = subprocess.run(["sh", SSH, host, command], input=given, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          check=False, timeout=600)
    assert code in (None, done.returncode), f"{command} on {host} exits with {done.returncode}: {done.stdout}"
    return done.stdout


def by_alice(host, command, code=0):
    """Runs a command with sudo. The kernel learns of the login, if it keeps such records."""
    return on(host, f"{{ id -u alice >/proc/self/loginuid; }} 2>/dev/null; runuser -u alice -- sudo {command}", code)


def write(host, path, text):
    on(host, f"umask 077; cat >{path}", given=text)


def append(host, lines):
    on(host, f"cat >>{FILE}", given=lines)


# ---- calls ----

def begin_call(server, tls):
    """Returns the machine that serves the call. The client checks the certificate."""
    sock = Stream(server, 443, authority.trusting(), where=None, address=CLIENT, name=NAME) if tls else lab.udp(None, CLIENT)
    client = Client(sock, (server, 3478), *rest_credentials(SECRETS[-1], f"caller{len(CALLS)}"))
    CALLS[f"call {len(CALLS)} by {'TLS' if tls else 'UDP'} at {server}"] = DeployedCall(client, lab.udp(None, CLIENT), True)
    return client.relayed[0][0]


def begin_calls():
    """Begins calls at each address. The entrance has to bring some to each machine."""
    for tls in False, True:
        for server in *MACHINES.values(), HOME:
            begin_call(server, tls)
        reached = set()
        wait_for(lambda: reached.add(begin_call(ENTRANCE, tls)) or len(reached) == len(MACHINES), 5, "calls on each machine")


def go_on():
    for name, call in CALLS.items():
        wait_for(lambda: call.works(1), 15, f"media of {name}")
        expect(f"Refresh of {name}", call.client.refresh().code, 0)
        call.permit()


def under_media(step, host):
    with concurrent.futures.ThreadPoolExecutor() as pool:
        job = pool.submit(step, host)
        while concurrent.futures.wait([job], 0.2).not_done:
            for name, call in CALLS.items():
                try:
                    call.send(b"media")
                except OSError as error:
                    raise AssertionError(f"{name} has ended during the step on {host}: {error}") from error
                call.peer.sendto(b"media", call.client.relayed[0])
        job.result()


# ---- the machines ----

def wait_until_well(host):
    def is_well():
        told = json.loads(on(host, "relayctl -j site 2>/dev/null", None) or "{}")
        return told.get("announced") and told.get("rank") == 0 and not told.keys() & {"broken", "pending"}
    wait_for(is_well, 60, lambda: on(host, "relayctl site; relayctl status", None))


def warnings(host):
    return set(json.loads(on(host, "relayctl -j status 2>/dev/null", None))["warnings"])


def journal(host, cursor):
    """Uses no filter, because journalctl would then skip the first line that matches."""
    return on(host, f"journalctl --after-cursor '{cursor}'")


def roll_out(step, *lines):
    """Does a step on one machine after the other. Each of `lines` is a program, and words that it has to leave in the journal."""
    for host in MACHINES:
        cursor = json.loads(on(host, "journalctl -n 1 -o json"))["__CURSOR"]
        under_media(step, host)
        wait_until_well(host)
        go_on()
        for program, words in lines:
            wait_for(lambda: re.search(rf"{program}\[\d+\]: .*{re.escape(words)}", journal(host, cursor)), 5,
                     lambda: f'"{words}" of {program} on {host} in: {journal(host, cursor)}')
        expect("secrets in the journal", [secret for secret in SECRETS if secret in journal(host, cursor)], [])
    for host in MACHINES:
        wait_for(lambda: warnings(host) <= USUAL[host], 30, lambda: f"{host} to drop {warnings(host) - USUAL[host]}")
    begin_calls()
    go_on()
    print(f"        {len(CALLS)} calls go on", flush=True)


def give_certificate(host, certificate):
    write(host, CHAIN, certificate.chain.decode())
    write(host, KEY, certificate.key_pem.decode())


def wait_until_served(host, certificate):
    wait_for(lambda: ssl.PEM_cert_to_DER_cert(ssl.get_server_certificate((MACHINES[host], 443), timeout=20)) == certificate.der,
             15, f"the certificate on {host}")


def install(version, options=""):
    def step(host):
        by_alice(host, f"apt install -y {options} /srv/{version}/blindrelay_*.deb /srv/{version}/blindrelay-services_*.deb")
        by_alice(host, "relay-upgrade --local relay-dataplane")
        for daemon in DAEMONS:
            running = on(host, f"/proc/$(systemctl show -P MainPID {daemon})/exe --version")
            expect(f"the program on {host}", running.split(), [daemon, version])
    return step


# ---- the steps, which build on each other ----

@check("a new secret")
def _():
    def step(host):
        append(host, f"[turn]\nsecret = {SECRETS[-1]}\n")
        by_alice(host, "relayctl reload")
    SECRETS.append("the-secret-of-next-month")
    roll_out(step, ("relayctl", "reload: done, by alice"), ("relay-controlplane", "applied: [turn] secret"))


@check("a new certificate")
def _():
    def step(host):
        give_certificate(host, renewed)
        wait_until_served(host, renewed)
    renewed = authority.Certificate(authority.ISSUER, NAME)
    roll_out(step, ("relay-controlplane", f"the certificate in {CHAIN} is renewed"))


@check("a file with a typo")
def _():
    def step(host):
        good = on(host, f"cat {FILE}")
        append(host, "[turn]\nqouta = 5\n")
        for command in "relayctl reload", "relay-upgrade --local":
            assert "qouta" in by_alice(host, command, 1), f"{command} does not name the typo"
        wait_for(lambda: "qouta" in str(warnings(host)), 15, "the warning")
        write(host, FILE, good)
        by_alice(host, "relayctl reload")
    roll_out(step, ("relayctl", "reload: failed, by alice"), ("relay-controlplane", "qouta"),
             ("relay-upgrade", "relay-upgrade --local: failed, by alice"))


@check("an upgrade")
def _():
    roll_out(install(LATER), ("relay-upgrade", "relay-upgrade --local: done, by alice"), *((one, LATER) for one in DAEMONS))


@check("its rollback")
def _():
    alone = on("a", f"apt-get --simulate install --allow-downgrades /srv/{VERSION}/blindrelay_*.deb")
    assert "Remv blindrelay-services" in alone, f"the manual says that a rollback needs both packages: {alone}"
    roll_out(install(VERSION, "--allow-downgrades"), ("relay-upgrade", "relay-upgrade --local: done, by alice"),
             *((one, VERSION) for one in DAEMONS))


FIRST = authority.Certificate(authority.ISSUER, NAME)
for machine in MACHINES:
    on(machine, "useradd alice && echo 'alice ALL=NOPASSWD: ALL' >/etc/sudoers.d/alice")
    on(machine, "echo 127.0.0.1 $(hostname) >>/etc/hosts")  # or sudo would wait for DNS
    give_certificate(machine, FIRST)
    append(machine, f"[front]\ncertificate = {CHAIN} {KEY}\n[address]\nmachine = {' '.join(MACHINES.values())}\n")
    on(machine, "relayctl reload")
    wait_until_well(machine)
    wait_until_served(machine, FIRST)
USUAL = {machine: warnings(machine) for machine in MACHINES}
begin_calls()
del sys.argv[1:]
lab.run_checks()
