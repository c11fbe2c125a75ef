#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Installs the Helm chart, and calls through its pod. tests/packages/kubernetes runs this on the node."""
import json
import os
import signal
import socket
import ssl
import time

import cluster
import lab
from cluster import NODE, WORK, Pod, get, run
from fixtures.deployed_calls import Calls
from fixtures.front_lab import Stream
from lab import check, expect, wait_for
from turn_client import Client, rest_credentials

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
    assert "statePath" in helm("node=true", fails=True)
    for values in "drainSeconds=10m", "fullSpeed=no", "drainseconds=5":
        assert values.split("=")[0] in helm(values, fails=True)
    for values, word in ("", "has no ExternalIP"), (f"external=none,config.peers.denny={CLIENT}", "denny"):
        helm(values)
        done = Pod().initialise()
        assert done.returncode != 0 and word in done.stderr, done.stderr


@check("an upgrade from release 0.5 changes nothing until the values decide on native clients")
def _():
    for decision in "config.registration.enabled=true", "config.registration.enabled=false", "config.turn.enabled=false":
        helm()
        run("kubectl annotate configmap relay-blocks blindrelay/native-checked-")
        before = run("kubectl get daemonset relay -o jsonpath={.spec}")
        assert "config.registration.enabled=true" in helm("drainSeconds=7", fails=True)
        expect("the DaemonSet", run("kubectl get daemonset relay -o jsonpath={.spec}"), before)
        helm(decision)


@check("a long number as a user's name is blocked exactly, or helm asks for quotes")
def _():
    def render(name, fails=False):
        (WORK / "values.yaml").write_text(f"config: {{turn: {{block-user: [{name}]}}}}")
        return run(f"helm template '{lab.ROOT}/scripts/packaging/helm' --set image=a,turnSecret=b -f '{WORK}/values.yaml'",
                   fails=fails)

    assert "in quotes" in render(175928847299117063, fails=True)
    for name in 12345678, "'175928847299117063'":
        assert "block-user = " + str(name).strip("'") + "\\n" in render(name)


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
    helm(f"external={PUBLIC},statePath={WORK}/kept,node=true,config.store.reserve=0")
    with Pod() as pod:
        first = key(pod)
    with Pod() as pod:
        expect("the key", key(pod), first)


@check("labels, annotations, the priority class and the update strategy reach the DaemonSet and its pod")
def _():
    helm("external=none,labels.team=voice,labels.tier=1,annotations.scrape=true,priorityClassName=system-node-critical,"
         "updateStrategy.rollingUpdate.maxUnavailable=3")
    daemons, pod = get("daemonset relay"), Pod()
    for metadata in daemons["metadata"], pod.metadata:
        expect("the metadata", (metadata["labels"]["team"], metadata["labels"]["tier"], metadata["annotations"]["scrape"]),
               ("voice", "1", "true"))
    expect("the class", pod.spec["priorityClassName"], "system-node-critical")
    expect("the strategy", daemons["spec"]["updateStrategy"]["rollingUpdate"]["maxUnavailable"], 3)
    assert "maxSurge" in helm("updateStrategy.rollingUpdate.maxSurge=1", fails=True)


@check("metrics at the node's internal address are closed at its public one")
def _():
    def is_open(where, address):
        with lab.namespace(where), socket.socket() as sock:
            return sock.connect_ex((address, 9478)) == 0

    run(f"""ip address add 11.0.1.1/32 dev eth0; ip -n {lab.LAB_NAME}-host route add 11.0.1.1 via 172.17.0.2""")
    try:
        for place, is_public in ("0.0.0.0", True), ("node", False):
            helm(f"external=none,config.address.listen=172.17.0.2,config.front.metrics={place}:9478")
            with Pod() as pod:
                wait_for(lambda: pod.probe("readiness") == pod.probe("liveness") == 200, 90, "the probes")
                expect("open inside and outside", (is_open("host", "172.17.0.2"), is_open("host", "11.0.1.1")), (True, is_public))
    finally:
        run("ip address delete 11.0.1.1/32 dev eth0")
    pod = Pod()
    pod.address = "11.0.1.1"
    assert "public InternalIP" in pod.initialise().stderr


@check("a block reaches the running pod and the next one, and replaces no pod")
def _():
    def change(pod, values):
        helm(f"external={PUBLIC},{values}")
        expect("the pod", Pod().metadata["uid"], pod.metadata["uid"])
        pod.sync()

    def allocate(name):
        client = Client(lab.udp("client", CLIENT), (PUBLIC, 3478), *rest_credentials(SECRET, name))
        lab.CLIENTS.append(client)
        code = client.allocate().code
        lab.release()
        return code

    blocks = "config.turn.block-user=mallory,config.guard.block=198.51.100.0/24"
    helm(f"external={PUBLIC}")
    with Pod() as pod:
        calls = call(pod, "socket", 5349)
        expect("before the block", allocate("mallory"), 0)
        change(pod, blocks)
        wait_for(lambda: allocate("mallory") == 403, 20, "the block")
        assert "198.51.100.0/24" in pod.inside("relayctl guard")
        change(pod, "config.guard.block=198.51.100.0/33")
        wait_for(lambda: "100.0/33" in pod.inside("relayctl status"), 20, "the warning")
        expect("after a mistake", allocate("mallory"), 403)
        change(pod, "")
        wait_for(lambda: allocate("mallory") == 0, 30, "the end of the block")
        calls.go_on()
    helm(f"external={PUBLIC},{blocks}")
    with Pod() as pod:
        key(pod)
        expect("in a new pod", allocate("mallory"), 403)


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
