#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Installs the Helm chart, and calls through its pod. tests/packages/kubernetes runs this on the node."""
import json
import os
import signal
import ssl
import time

import cluster
import lab
from cluster import NODE, WORK, Pod, run
from deployed_calls import Calls
from front_lab import Stream
from lab import check, expect, wait_for
from turn_client import Client

PUBLIC, CLIENT, SECRET = "11.0.0.1", "11.0.0.2", "the-secret-of-the-application"


def helm(values="", fails=False):
    return run(f"helm upgrade --install relay '{lab.ROOT}/scripts/packaging/helm' "
               f"--set image=localhost/blindrelay,turnSecret=turn,tlsSecret=tls,{values}", fails=fails)


def call(pod, port_type, tls_port):
    wait_for(lambda: pod.probe("readiness") == 200, 90, lambda: pod.inside("relayctl status"))
    expect("liveness", pod.probe("liveness"), 200)
    assert port_type in pod.inside("relayctl ports")
    user = f"{int(time.time()) + 600}:alice"
    password = run(f"openssl sha1 -hmac {SECRET} -binary | base64", user).strip()
    trust = ssl.create_default_context(cafile=WORK / "relay.crt")
    client = Client(Stream(PUBLIC, tls_port, trust, address=CLIENT), (PUBLIC, 3478), user, password)
    expect("Allocate with both Secrets", client.allocate().code, 0)
    expect("the relayed address", client.relayed[0][0], PUBLIC)
    return Calls(pod.inside, PUBLIC, CLIENT, "client", port=tls_port)


def key(pod):
    wait_for(lambda: pod.probe("readiness") == 200, 90, "readiness")
    return json.loads(pod.inside("relayctl -j status | jq '.. | .relay_key? // empty'"))


@check("helm and the init container name what is missing or wrong")
def _():
    for values, word in ("image=", "image is"), ("turnSecret=", "turnSecret is"), ("config.services.enabled=yes", "statePath"):
        assert word in helm(values, fails=True)
    for values in "drainSeconds=10m", "fullSpeed=no", "drainseconds=5":
        assert values.split("=")[0] in helm(values, fails=True)
    for values, word in ("", "has no ExternalIP"), (f"external=none,config.peers.denny={CLIENT}", "denny"):
        helm(values)
        done = Pod().initialise()
        assert done.returncode != 0 and word in done.stderr, done.stderr


@check("without privileges it serves at the node's ExternalIP, and drains within the grace period")
def _():
    patch = json.dumps({"status": {"addresses": [{"type": "ExternalIP", "address": PUBLIC}]}})
    run(f"kubectl patch node {NODE} --subresource status -p '{patch}'")
    helm("drainSeconds=15,config.dataplane.port=socket,config.address.listen=172.17.0.2")
    with Pod() as pod:
        calls = call(pod, "socket", 5349)
        expect("its rights", run(f"grep -E '^(Uid|CapBnd|NoNewPrivs)' /proc/{pod.pid}/status | cut -f 2").split(),
               ["65532", "0" * 16, "1"])
        expect("writable folders and tokens", pod.inside("find /tmp /var/tmp /run -prune -writable; ls /api"), "")
        calls.survive_command("kill -9", "kill -9 $old", "$(pgrep -x relay-dataplane)")
        os.kill(pod.pid, signal.SIGTERM)
        deadline = time.monotonic() + pod.spec["terminationGracePeriodSeconds"]
        wait_for(lambda: pod.probe("readiness") == 503, 10, "the drain")
        expect("liveness", pod.probe("liveness"), 200)
        calls.go_on()
        expect("the exit status", pod.process.wait(deadline - time.monotonic()), 0)


@check("statePath keeps the relay's key for the next pod")
def _():
    run("install -d -o 65532 kept")
    helm(f"external={PUBLIC},statePath={WORK}/kept,config.services.enabled=true,config.store.reserve=0")
    with Pod() as pod:
        first = key(pod)
    with Pod() as pod:
        expect("the key", key(pod), first)


@check("at full speed it serves by AF_XDP and on port 443, at the node's annotation")
def _():
    run(f"""kubectl patch node {NODE} --subresource status -p '{{"status": {{"addresses": null}}}}'
        kubectl annotate node {NODE} blindrelay/external={PUBLIC}""")
    helm("fullSpeed=true")
    with Pod() as pod:
        call(pod, "af_xdp", 443)


signal.signal(signal.SIGTERM, signal.default_int_handler)
cluster.start(os.environ["ARCHIVE"], "172.17.0.2")
cluster.certify("relay", "DNS:relay.lab")
print(run(f"""kubectl version; helm version --short; kubectl create secret generic turn --from-literal secret={SECRET}
    kubectl create secret tls tls --cert relay.crt --key relay.key"""), flush=True)
lab.run_checks()
