#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""What operators see: metrics, health and the relay's own probe, by HTTP on the relay's machine.

    client == TCP, TLS, UDP ==> relay <== http://127.0.0.1:9478 == Prometheus
"""
# light
# limit: 240
# sanitizers
import base64
import http.client
import json
import os
import pathlib
import re
import socket
import subprocess
import urllib.parse

import lab
from fixtures import front_lab, restart_lab
from lab import check, expect, wait_for

lab.enter(front_lines="enabled = yes\nmetrics = 127.0.0.1:9478", services_lines="enabled = yes", workers=2)
FAMILIES = """allocations allocations_max relayed_ports_free relayed_packets_total relayed_bytes_total dropped_packets_total
requests_total credentials_refused_total worker_seconds_total leases handles rooms room_seats
config_reload_failed draining healthy start_time_seconds build_info dataplane_restarts_total restart_mappings
connections slow_reader_drops_total handshakes_total certificate_expiry_timestamp_seconds probe_seconds probe_lost_total
certificate_start_timestamp_seconds certificates_missing
names name_changes_total name_lookups_total
store_partly_down
config_pending config_invalid program_outdated duplicate_keys
letters letters_bytes blobs_bytes store_free_bytes store_failed puts_total pulls_total takes_total services_refused_total
pushes_total push_error_status wakes
forwards_total limit_refusals_total
commit_seconds group_letters"""


def ask(path, method="GET", port=9478):
    """(status, text)"""
    with lab.namespace("relay"):
        connection = http.client.HTTPConnection("127.0.0.1", port, timeout=5)
        connection.request(method, path)
        answer = connection.getresponse()
        text = answer.read().decode()
        connection.close()
    return answer.status, text


def answers(path="/ready", port=9478):
    try:
        return ask(path, port=port)
    except OSError:
        return None, ""


def series():
    """{"name{labels}": value}"""
    lines = [line for line in ask("/metrics")[1].splitlines() if not line.startswith("#")]
    return {name.removeprefix("blindrelay_"): float(value) for name, value in (line.rsplit(" ", 1) for line in lines)}


@check("the relay becomes ready, once its own probe has passed")
def _():
    wait_for(lambda: answers()[0] == 200, 20, lambda: answers())
    expect("/live", ask("/live"), (200, "live\n"))
    expect("another path", ask("/")[0], 404)
    expect("another method", ask("/metrics", "POST")[0], 405)
    expect("HEAD", ask("/metrics", "HEAD"), (200, ""))


@check("connections that say nothing keep nobody out")
def _():
    with lab.namespace("relay"):
        silent = [socket.create_connection(("127.0.0.1", 9478)) for _ in range(100)]
    expect("/live", ask("/live"), (200, "live\n"))
    for sock in silent:
        sock.close()


@check("clients by UDP, TCP and TLS are counted by their transport, and so are refusals, and drops of the XDP program")
def _():
    expect("guard", lab.relayctl("guard", "block", "11.0.2.99").returncode, 0)
    for _ in range(5):
        lab.udp("client", "11.0.2.99").sendto(b"hello", (lab.RELAY4, 3478))
    clients = [lab.client(), front_lab.turn(), front_lab.turn(tls=True), front_lab.turn(tls=True)]
    for one in clients:
        expect("Allocate", one.allocate().code, 0)
    expect("a wrong password", lab.client(user=lab.LAB_USER, password="wrong").allocate().code, 401)

    def counted():
        now = series()
        return now.get('allocations{transport="tcp"}') == 1 and now['allocations{transport="tls"}'] == 2 and now
    now = wait_for(counted, 25, lambda: series())
    expect("by UDP, with the relay's own two", now['allocations{transport="udp"}'], 3)
    expect("connections", (now['connections{protocol="tcp"}'], now['connections{protocol="tls"}']), (1, 2))
    expect("dropped", now['dropped_packets_total{reason="blocked"}'], 5)
    assert re.search(r"blocked: .* blocked address\n +remedy: .*relayctl guard", lab.relayctl("stats").stdout), "no remedy"
    assert lab.status()["dropped"] >= 5, lab.status()
    expect("refused", now['credentials_refused_total{reason="password"}'], 1)
    assert now['requests_total{method="allocate",code="ok"}'] >= 4 and now['requests_total{method="allocate",code="401"}'] >= 4
    assert now['probe_seconds_count{target="self"}'] > 0, "the probe does not pass"
    assert now['certificate_expiry_timestamp_seconds{name="lab"}'] > 1e9


@check("promtool accepts the page, all series are there, and they are few")
def _():
    wait_for(lambda: "store_free_bytes" in ask("/metrics")[1], 25, "relay-services to be counted")
    text = ask("/metrics")[1]
    result = subprocess.run(["promtool", "check", "metrics"], input=text, text=True, capture_output=True, check=False)
    expect("promtool check metrics", (result.returncode, result.stdout + result.stderr), (0, ""))
    found = set(re.findall("^# TYPE blindrelay_([a-z_]+) ", text, re.M))
    expect("families", sorted(found ^ set(FAMILIES.split())), [])
    assert len(series()) <= 400 + 4 * 2, f"{len(series())} series"


@check("a real Prometheus reads the relay, and takes the alerts; what they and the dashboard ask for exists")
def _():
    monitoring = lab.ROOT / "scripts/packaging/monitoring"
    text = ask("/metrics")[1]
    wanted = set(re.findall(r"blindrelay_[a-z_]+", "".join(file.read_text() for file in monitoring.glob("*.*[ln]"))))
    expect("series that do not exist", [name for name in sorted(wanted) if not re.search(rf"^{name}[ {{]", text, re.M)], [])
    folder = pathlib.Path(lab.LAB_DIR, "prometheus")
    folder.mkdir()
    (folder / "prometheus.yml").write_text(json.dumps({
        "global": {"scrape_interval": "1s"}, "rule_files": [str(monitoring / "alerts.yml")],
        "scrape_configs": [{"job_name": "blindrelay", "static_configs": [{"targets": ["127.0.0.1:9478"]}]}]}))

    def query(path):
        with lab.namespace("relay"):
            connection = http.client.HTTPConnection("127.0.0.1", 9090, timeout=5)
            connection.request("GET", "/api/v1/" + path)
            return json.loads(connection.getresponse().read())["data"]

    def value(expression):
        try:
            result = query("query?query=" + urllib.parse.quote(expression))["result"]
        except (OSError, ValueError):  # it starts
            return None
        return result and result[0]["value"][1]
    lab.shell(f"""lab_spawn prometheus relay prometheus --config.file={folder}/prometheus.yml --storage.tsdb.path={folder}/data \
        --web.listen-address=127.0.0.1:9090 --log.level=warn""")
    wait_for(lambda: value('up{job="blindrelay"}') == "1", 20, "Prometheus to read the relay")
    expect("healthy", value("blindrelay_healthy"), "1")
    expect("rules", len(query("rules")["groups"][0]["rules"]), (monitoring / "alerts.yml").read_text().count("- alert: "))
    lab.shell("lab_stop prometheus")


# What each minute adds to a series of a relay with every trouble, and of one without any.
MINUTES = {
    'up{job="blindrelay",%s}': ("0x40", "1x40"),
    "blindrelay_dataplane_restarts_total{%s}": ("0x25 1x15", "1x40"),
    "blindrelay_healthy{%s}": ("0x40", "1x40"),
    "blindrelay_config_invalid{%s}": ("1x40", "1x3 0x36"),
    'blindrelay_config_pending{needs="restart",%s}': ("2x40", "2x20 0x19"),
    'blindrelay_program_outdated{program="relay-front",%s}': ("1x40", "1x20 0x19"),
    'blindrelay_duplicate_keys{of="self",%s}': ("1x40", "0x40"),
    'blindrelay_probe_lost_total{target="self",%s}': ("0+30x40", "0x40"),
    'blindrelay_probe_seconds_count{target="self",%s}': ("0+570x40", "0+600x40"),
    'blindrelay_probe_lost_total{target="other",%s}': ("0+6x40", "0x40"),
    'blindrelay_allocations{transport="udp",%s}': ("90x40", "9x40"),
    'blindrelay_limit_refusals_total{limit="turn_quota",%s}': ("0+1x40", "5x40"),
    'blindrelay_pushes_total{provider="fcm",result="failed",%s}': ("0+5x40", "0+5x40"),
    'blindrelay_pushes_total{provider="fcm",result="accepted",%s}': ("0+1x40", "0+50x40"),
    "blindrelay_allocations_max{%s}": ("100x40", "100x40"),
    'blindrelay_worker_seconds_total{worker="0",state="busy",%s}': ("0+55x40", "0+10x40"),
    'blindrelay_certificate_expiry_timestamp_seconds{name="x",%s}': ("86400x40", "172800x40"),  # of six days
    'blindrelay_certificate_start_timestamp_seconds{name="x",%s}': ("-432000x40", "-345600x40"),
    "blindrelay_certificates_missing{%s}": ("1x40", "1x16 0x23"),  # the third order succeeds
    'blindrelay_credentials_refused_total{reason="password",%s}': ("0+5x40", "0+5x40"),
    'blindrelay_requests_total{method="allocate",code="ok",%s}': ("7x40", "0+50x40"),
}


RULES = lab.ROOT / "scripts/packaging/monitoring/alerts.yml"


def promtool_test(inputs, expression, results, interval="1m", **more):
    """inputs: {series: values}; results: {time: {labels: value}}"""
    path = pathlib.Path(lab.LAB_DIR, "alerts.json")
    path.write_text(json.dumps({"rule_files": [str(RULES)], "evaluation_interval": interval, "tests": [more | {
        "interval": interval, "input_series": [{"series": name, "values": values} for name, values in inputs.items()],
        "promql_expr_test": [
            {"expr": expression, "eval_time": time, "exp_samples": [{"labels": key, "value": found[key]} for key in found]}
            for time, found in results.items()]}]}))
    result = subprocess.run(["promtool", "test", "rules", path], text=True, capture_output=True, check=False)
    assert result.returncode == 0, result.stdout + result.stderr


def expect_alerts(inputs, fired):
    """fired: {time: all alerts that have fired until then}"""
    promtool_test(inputs, 'group by (alertname, instance) (max_over_time(ALERTS{alertstate="firing"}[1d]))', {
        time: {f'{{alertname="{name}",instance="bad"}}': 1 for name in names} for time, names in fired.items()})


@check("each alert of the file fires for a relay with every trouble, and none for one without")
def _():
    inputs = {name % f'instance="{instance}"': values[number]
              for name, values in MINUTES.items() for number, instance in enumerate(("bad", "good"))}
    inputs['blindrelay_draining{instance="bad"}'] = "0x40 1x130"
    expect_alerts(inputs, {"170m": re.findall("- alert: (.*)", RULES.read_text())})


@check("a refused reload fires an alert, also if the file itself is valid")
def _():
    expect_alerts({
        'blindrelay_config_reload_failed{instance="bad"}': "1x10",
        'blindrelay_config_invalid{instance="bad"}': "0x10",
    }, {"4m": [], "9m": ["BlindrelayConfigInvalid"]})


@check("the alert about pushes has the provider's reason")
def _():
    labels = {"instance": "bad", "provider": "fcm", "severity": "warning"}
    texts = {"summary": "bad: most pushes by fcm fail",
             "description": "Last error: QUOTA_EXCEEDED (HTTP 429). Run relayctl status and relayctl push."}
    promtool_test({
        'blindrelay_pushes_total{instance="bad",provider="fcm",result="throttled"}': "0+5x20",
        'blindrelay_pushes_total{instance="bad",provider="fcm",result="accepted"}': "0x20",
        'blindrelay_push_error_status{instance="bad",provider="apns",reason="Timeout"}': "0x20",
        'blindrelay_push_error_status{instance="bad",provider="fcm",reason="QUOTA_EXCEEDED"}': "429x20",
    }, "", {}, alert_rule_test=[{"eval_time": "20m", "alertname": "BlindrelayPushesFail",
                                 "exp_alerts": [{"exp_labels": labels, "exp_annotations": texts}]}])


@check("a drain and a reboot fire no alert, unless the relay stays away")
def _():
    expect_alerts({
        'up{job="blindrelay",instance="bad"}': "1x40 0x30",
        'blindrelay_draining{instance="bad"}': "0x4 1x35 stale",
        'blindrelay_healthy{instance="bad"}': "1x4 0x35 stale",
        'blindrelay_credentials_refused_total{instance="bad"}': "0+5x40 stale",
        'blindrelay_requests_total{method="allocate",code="ok",instance="bad"}': "0+9x4 36x35 stale",
    }, {"54m": [], "60m": ["BlindrelayDown"]})


@check("the manual's bill covers 30 days, and is empty if Prometheus has fewer")
def _():
    query = re.search(r"(?s)    (sum by \(tenant\).*?)\n\n", (lab.ROOT / "docs/operators/tenants.md").read_text())[1]
    inputs = {'up{job="blindrelay"}': "1x40", 'blindrelay_tenant_relayed_bytes_total{tenant="acme"}': "0+1000x40"}
    promtool_test(inputs, f"round({query})", {"15d": {}, "35d": {'{tenant="acme"}': 30000}}, "1d")


@check("after a crash of the dataplane, the metrics count it and the mappings that came back, and the relay is ready again")
def _():
    restart_lab.Call()
    restart_lab.restart("KILL")
    restored = sum(map(int, re.search(r"restored (\d+)\D+(\d+)\D+(\d+)", lab.relayctl("status").stdout).groups()))
    assert restored >= 3, restored  # the probe has mappings, too
    names = "dataplane_restarts_total", 'restart_mappings{result="restored"}', 'restart_mappings{result="skipped"}'
    wait_for(lambda: answers()[0] == 200, 20, answers)
    wait_for(lambda: list(map(series().get, names)) == [1, restored, 0], 10, lambda: list(map(series().get, names)))


@check("the probe of a crashed front loses its allocations soon")
def _():
    lab.release()
    wait_for(lambda: lab.status()["allocations"] == 2, 30, lab.status)
    lab.shell("lab_stop front KILL; lab_front_start")
    for count in 4, 2:
        wait_for(lambda wanted=count: lab.status()["allocations"] == wanted, 90, lab.status)


@check("a relay that drains is not ready, and its probe gives its allocations back")
def _():
    lab.release()
    expect("drain", lab.relayctl("drain").returncode, 0)
    wait_for(lambda: answers() == (503, "the relay is draining\n"), 5, lambda: answers())
    wait_for(lambda: lab.status()["allocations"] == 0, 5, lambda: lab.status())
    expect("undrain", lab.relayctl("undrain").returncode, 0)
    wait_for(lambda: answers()[0] == 200, 20, lambda: answers())


@check("the relay asks the others of [relays] whether they answer, and not itself, which all lists name as well")
def _():
    path = pathlib.Path(lab.LAB_CONFIG)
    text = path.read_text()
    own, other = lab.status()["registration"]["relay_key"], base64.b64encode(os.urandom(32)).decode()
    path.write_text(f"{text}[relays]\nrelay = ams-1 - {own} 11.9.0.1\nrelay = ams-2 - {other} {lab.CLIENT4}\n")
    expect("reload", lab.relayctl("reload").returncode, 0)
    asked = wait_for(lambda: re.findall('probe_lost_total{target="(ams-.)"}', ask("/metrics")[1]), 20, "the others' series")
    path.write_text(text)
    expect("reload", lab.relayctl("reload").returncode, 0)
    expect("asked", asked, ["ams-2"])


@check("if another program has the port of metrics, relay-front says so, and takes it when it is free")
def _():
    path, log = pathlib.Path(lab.LAB_CONFIG), pathlib.Path(lab.LAB_DIR, "front.log")
    with lab.namespace("relay"):
        other = socket.create_server(("127.0.0.1", 9479))
    path.write_text(path.read_text().replace(":9478", ":9479"))
    expect("reload", lab.relayctl("reload").returncode, 0)
    wait_for(lambda: "metrics are not served at 127.0.0.1:9479" in log.read_text(), 20, log.read_text)
    other.close()
    wait_for(lambda: answers("/live", 9479) == (200, "live\n"), 10, log.read_text)


lab.run_checks()
