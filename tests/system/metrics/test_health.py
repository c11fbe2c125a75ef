#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""/ready agrees with what a client finds, and a limit that refuses a client shows in a warning and a series.
`make test-long T=health` sets LONG=1, which adds the checks that restart programs or wait for timers.

    client == UDP, TCP, TLS ==> relay <== /ready, /metrics, relayctl status == operator
"""
# light
import contextlib
import os
import pathlib
import re
import resource
import signal
import socket

import lab
import native_lab
import turn_client
from fixtures import authority, front_lab
from fixtures.health_lab import configured, enter, get, series, wait_for_calls, wait_for_ready
from lab import check, expect, wait_for

enter("port = 443 3478\nthreads = 2", second=1)
DIR = pathlib.Path(lab.LAB_DIR)


def long_check(title):
    return check(title) if os.environ.get("LONG") else lambda _: None


def served_by_tcp(**how):
    try:
        return front_lab.turn(**how).allocate().code == 0
    except OSError:
        return False


def wait_for_allocations(count):
    wait_for(lambda: lab.status()["allocations"] == count, 15, f"{count} allocations")


def refusals():
    found = re.findall(r'limit_refusals_total{limit="(\w+)"} (\d+)', get("/metrics")[1])
    return {limit: int(count) for limit, count in found}


def expect_shown(limit, key, count=None):
    def warned():
        counts = [int(text.split()[0]) for text in lab.status()["warnings"] if key in text]
        return counts if count is None or counts == [count] else None
    told, = wait_for(warned, 10, lambda: f"{key} in {lab.status()['warnings']}")
    lab.relayctl("reload")  # renews the series at once
    wait_for(lambda: refusals()[limit] >= told, 15, refusals)
    assert count in (None, refusals()[limit]), refusals()


def stays_ready():
    wait_for_ready()
    lab.stays(lambda: get("/ready")[0] == 200, 5, "ready for longer than the probe waits")


@contextlib.contextmanager
def stopped(program):
    lab.shell(f"lab_stop {program}")
    try:
        yield
    finally:
        lab.shell(f"lab_{program}_start")


@check("a fresh relay is ready, and has a series at 0 for each limit in the manual")
def _():
    wait_for_ready()
    wait_for_calls("serving", udp=3478, tcp=3478, hairpin=True)
    section = (lab.ROOT / "docs/operators/metrics.md").read_text().split("## Limits")[1].split("\n## ")[0]
    listed = section.split("(configuration.md):")[1].split("\n\n")[0]
    first_column = "".join(re.findall(r"(?m)^\| (`.*?) \|", section))
    expect("limits", refusals(), dict.fromkeys(re.findall(r"`(\w+)`", listed + first_column), 0))


@check("a user or a network at its limit is shown, and leaves the relay ready")
def _():
    with configured("[front]", "quota = 1\n[front]\nprefix-connections = 1"):
        wait_for_allocations(2)
        expect("by TCP", [served_by_tcp() for _ in range(3)], [True, False, False])
        expect("by UDP", lab.client().allocate().code, 486)
        expect_shown("front_prefix_connections", "[front] prefix-connections", 2)
        expect_shown("turn_quota", "[turn] quota", 1)
        wait_for_ready()


@check("a full relay is not ready until a client leaves")
def _():
    with configured("[turn]", "[turn]\ntotal-quota = 1"):
        wait_for_allocations(0)
        expect("the only Allocate", lab.client().allocate().code, 0)
        expect("the second Allocate", lab.client().allocate().code, 486)
        wait_for_ready("total-quota")
        wait_for_calls("full")
        lab.release()
        wait_for_ready()
        expect("Allocate", lab.client().allocate().code, 0)


@check("the probe takes nothing from a small range of ports, or from a quota")
def _():
    # The relay has two addresses, and the range counts for each.
    for old, new, refusal in ("49152-65535", "61000-61004", 508), ("[turn]", "[turn]\ntotal-quota = 10", 486):
        wait_for_allocations(2)  # no request of the probe is on its way
        with configured(old, new):
            wait_for_allocations(0)
            wait_for_ready()
            expect(new, [lab.client().allocate().code for _ in range(11)], [0] * 10 + [refusal])
            lab.release()
    with configured("[turn]", "[turn]\nprefix-quota = 2"):
        wait_for_allocations(2)
        expect("in the relay's network", [lab.client().allocate().code for _ in range(3)], [0, 0, 486])


@check("the probe gives its ports back when clients come near the end of a large range")
def _():
    wait_for_allocations(2)
    with configured("49152-65535", "61000-61001"):
        wait_for_allocations(0)  # the probe has left the earlier range
        with configured("61000-61001", "61000-61255"):
            wait_for_allocations(2)
            expect("Allocate", lab.client().allocate().code, 0)
            wait_for_allocations(1)
            lab.release()
            wait_for_allocations(2)


@check("a relay without UDP or STUN passes its own probe, and a reload switches both")
def _():
    def answers(method):
        with contextlib.suppress(turn_client.Silence):
            return bool(lab.client().exchange(turn_client.build(method), 0.5))
        return False

    def passed():
        return series()['probe_seconds_count{target="self"}']
    live = lab.client()
    expect("Allocate", live.allocate().code, 0)
    # With the small quota, the probe sends Binding requests.
    for lines, allocations in ("udp = no\npermission-lifetime = 1", 3), ("udp = no\nstun = no\ntotal-quota = 2", 1):
        with configured("[turn]", f"[turn]\n{lines}"):
            wait_for_allocations(allocations)
            wait_for_calls("serving", udp=0)
            expect("answers", [answers(turn_client.BINDING), answers(turn_client.ALLOCATE)], [False, False])
            expect("Refresh of a live allocation", live.refresh().code, 0)
            before = passed()
            wait_for(lambda: passed() > before + 15, 20, "answers to the probe")
            wait_for_ready()
    expect("afterwards", (lab.client().binding().code, lab.client().allocate().code), (0, 0))


@check("one open TCP port is enough, and none is not")
def _():
    with lab.namespace("relay"):
        other = socket.create_server(("", 4443))
    with other, configured("443 3478", "4443"):
        wait_for_ready("no TCP port")
        assert "\nblindrelay_healthy 0\n" in get("/metrics")[1]
        with configured("4443", "4443 443"):
            wait_for_ready()
            wait_for_calls("serving", tcp=443)
            assert served_by_tcp(port=443)


@check("a port that the metrics have is not blamed on another program")
def _():
    with configured("127.0.0.1:9478", "0.0.0.0:9479"):
        wait_for(lambda: lab.run_in("relay", "ss", "-Hltn", "sport = :9479").stdout, 15, "the new port of the metrics")
        with configured("443 3478", "443 9479"):
            wait_for(lambda: "because [front] metrics also uses it" in str(lab.status()["warnings"]), 10, lab.status)


@check("a front that hangs up on its settings, as a too old one does, draws an error and 503")
def _():
    def connect_once():
        with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as sock:
            sock.connect(str(DIR / "run/front.sock"))
            sock.recv(65536)

    def is_told():
        return "relay-front does not accept the settings" in str(lab.status()["warnings"])

    def is_refused():
        connect_once()
        status, text = get("/ready")
        return status == 503 and "refuses its settings" in text and is_told()
    wait_for_ready()
    connect_once()
    expect("after one connection", is_told(), False)
    wait_for(is_refused, 20, lambda: get("/ready"))
    wait_for_ready()
    expect("afterwards", is_told(), False)


@check("letters need relay-services, and calls do not")
def _():
    with configured("[front]", "[services]\nenabled = yes\n[front]"):
        wait_for_ready("relay-services does not answer")
        wait_for_calls("serving")
    wait_for_ready()


@check("the first answer after the end of both planes is 503, and a TLS client is served after the next 200")
def _():
    for how in "KILL", "TERM":  # the front keeps its ports after a crash, and closes them after a stop
        wait_for_ready()
        with stopped("controlplane"):
            lab.shell(f"lab_stop dataplane {how}")
            status, _ = get("/ready")
            lab.shell("lab_dataplane_start")
        expect(f"after SIG{how}", status, 503)
        wait_for_ready()
        assert served_by_tcp(port=443, tls=True)


@long_check("relay-services starts, and then cannot open its store")
def _():
    with configured("[front]", "[services]\nenabled = yes\n[front]"):
        wait_for_ready("relay-services does not answer")
        lab.shell("lab_services_start")
        wait_for_ready()
        with configured("[front]", "[store]\nfolder = /dev/null/store\n[front]"):
            wait_for_ready("takes no letters")
    lab.shell("lab_stop services")


@long_check("one network has too many connections to relay-services")
def _():
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    with configured("[front]", "[services]\nenabled = yes\nlisten = 127.0.0.1:8443\n[front]"), contextlib.ExitStack() as stack:
        lab.shell("lab_services_start")
        stack.callback(lab.shell, "lab_stop services")
        wait_for(lambda: lab.run_in("relay", "ss", "-Hltn", "sport = :8443").stdout, 15, "relay-services")
        with lab.namespace("relay"):
            for _ in range(2100):
                stack.enter_context(socket.create_connection(("127.0.0.1", 8443), 30))
        expect_shown("services_http", "relay-services or one client network")


@long_check("relay-services has no port, or the relay's key is damaged")
def _():
    with configured("[front]\nenabled = yes", "[services]\nenabled = yes\n[front]\nenabled = no"):
        wait_for_ready("relay-services has no TCP port")
    path = DIR / "state/node.key"
    key = path.read_bytes()
    try:
        with stopped("controlplane"):
            path.write_bytes(key[:5])
        wait_for_ready("the relay's key cannot be used")
        with configured("[front]", "[federation]\nmode = open\n[front]"):
            wait_for_ready("cannot open trunks")
    finally:
        with stopped("controlplane"):
            path.write_bytes(key)
    wait_for_ready()


@long_check("all connections, or all relayed ports, are in use")
def _():
    with configured("[front]", "[front]\nconnections = 1"):
        wait_for_ready()
        expect("by TCP", [served_by_tcp() for _ in range(2)], [True, False])
        wait_for_ready("[front] connections")
        expect_shown("front_connections", "[front] connections", 1)
    with configured(lab.LAB_RELAY_PORTS, "20000-20001"):
        wait_for_ready()
        expect("two ports on two addresses", [lab.client().allocate().code for _ in range(5)], [0, 0, 0, 0, 508])
        wait_for_ready("relay-ports")
        expect_shown("relay_ports_ipv4", "[address] relay-ports", 1)


@long_check("limits of the dataplane and of registrations are shown")
def _():
    with configured("[registration]", "[registration]\nnew-leases = 1"):
        wait_for(lambda: native_lab.kind_of(native_lab.device().register()) != "REGISTERED", 10, "a refusal")
        expect_shown("registration_rate", "[registration] new-leases")
    with configured("[front]", "[guard]\nreply-bytes = 1024\n[front]"):
        sock = lab.udp("client", "11.0.2.99")
        for _ in range(500):
            sock.sendto(bytes.fromhex("000100002112a442") + os.urandom(12), (lab.RELAY4, 3478))
        expect_shown("guard_reply_bytes", "[guard] reply-bytes")


@long_check("the only certificate has expired, or is missing at the start")
def _():
    for days, reason in ((-9, -1), "no certificate"), ((-1, 89), None):
        line = authority.Certificate(authority.ISSUER, "relay.lab", days=days).write(DIR / "chain.pem", DIR / "key.pem")
        with configured("[front]", f"[front]\n{line}"):
            wait_for_ready(reason)
            wait_for(lambda: served_by_tcp(tls=authority.trusting()) == (reason is None), 10, "a client to agree")
    with configured("[front]", f"[front]\n{line}"):
        with stopped("controlplane"):
            (DIR / "chain.pem").unlink()
        wait_for_ready("no certificate")


@check("a certificate that is missing at the start is counted until it comes, also beside one that serves")
def _():
    first, late = (authority.Certificate(authority.ISSUER, name) for name in ("relay.lab", "late.lab"))
    files = DIR / "late.pem", DIR / "late.key"
    with configured("[front]", f"[front]\n{first.write(DIR / 'chain.pem', DIR / 'key.pem')}\n{late.write(*files)}"):
        with stopped("controlplane"):
            files[0].unlink()
        wait_for(lambda: series().get("certificates_missing") == 1, 20, "the missing certificate in the metrics")
        late.write(*files)
        wait_for(lambda: series().get("certificates_missing") == 0, 30, "the certificate to come")
    wait_for_ready()


@long_check("rules that stop only the probe leave the relay ready")
def _():
    for rules in (f"[peers]\ndeny = {lab.RELAY4}", "prefix-quota = 1", f"[guard]\nblock = 0.0.0.0/0\nallow = {lab.CLIENT4}"):
        with configured("[front]", f"{rules}\n[front]"):
            stays_ready()
            expect(rules, lab.client().allocate().code, 0)
            lab.release()


@long_check("the control plane or the dataplane ends, and comes back")
def _():
    for program in "controlplane", "dataplane":
        with stopped(program):
            wait_for_ready(f"relay-{program} does not answer")
        wait_for_ready()
        assert served_by_tcp()


@long_check("the probe's loss while the control plane was away is forgotten when it is back")
def _():
    def lost():
        return int(re.search(r'probe_lost_total{target="self"} (\d+)', get("/metrics")[1])[1])
    wait_for_ready()
    before = lost()
    with stopped("controlplane"):
        os.kill(lab.pid("dataplane"), signal.SIGSTOP)
        wait_for(lambda: lost() > before + 3, 20, "loss")
        os.kill(lab.pid("dataplane"), signal.SIGCONT)

    def is_ready():
        status, text = get("/ready")
        assert "loses" not in text, text
        return status == 200
    wait_for(is_ready, 15, "ready")


@long_check("the first listen address floats to another machine, and then the last one")
def _():
    def remove(address):
        _, interface, _, prefix = lab.run_in("relay", "ip", "-o", "address", "show", "to", address).stdout.split()[:4]
        expect("ip", lab.run_in("relay", "ip", "address", "del", prefix, "dev", interface).returncode, 0)
    lab.run_in("relay", "sysctl", "net.ipv4.conf.all.promote_secondaries=1")
    remove(lab.RELAY4)
    wait_for_allocations(4)  # the probe cannot give back those at the first address
    stays_ready()
    expect("Allocate", lab.client(server=lab.RELAY4B).allocate().code, 0)
    lab.release()
    remove(lab.RELAY4B)
    wait_for_ready("no listen address")


lab.run_checks()
