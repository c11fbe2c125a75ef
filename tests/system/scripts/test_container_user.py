#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""The container's command as an ordinary user on a read-only root. tests/packages/ runs the real image."""
import contextlib
import http.client
import json
import os
import signal
import subprocess

import lab
import native
import native_lab
from fixtures.local_relay import FOLDER, run
from lab import check, expect, wait_for
from turn_client import Client

run("ip link add r0 up type veth peer name c0 && ip link set c0 up && ip address add 11.0.0.1/24 dev r0", who=[])
ROOT = FOLDER / "root"
run(f"""set -e; umask 022; mkdir {ROOT}; cd {ROOT}; mkdir -p usr opt blocks dev proc sys etc var/lib run/blindrelay
    ln -s usr/{{bin,lib,lib64}} .; install -d -m 770 state/{{config,relay,store}}; ln -s /state/config etc/blindrelay
    ln -s /state/relay var/lib/blindrelay; ln -s /state/store var/lib/blindrelay-store""", who=[])
MOUNTS = f"""mount --bind {ROOT} {ROOT}; cd {ROOT}; for i in usr dev proc sys; do mount --rbind /$i $i; done
    mount --bind {FOLDER}/usr opt; mount --bind state state; mount -t tmpfs none run/blindrelay
    mount -o remount,bind,ro {ROOT}; exec chroot . "$@" """
USER = ["setpriv", "--reuid=4321", "--clear-groups", "--bounding-set=-all", "--no-new-privs",
        "env", "-i", "PATH=/opt/bin:/opt/sbin:/usr/bin", "BLINDRELAY_CONTAINER=1"]


class Container:
    def __init__(self, drain, log=None, node="", command=("blindrelay-node", "container")):
        self.process = subprocess.Popen(["unshare", "--mount", "sh", "-ec", MOUNTS, "-", *USER, f"DRAIN={drain}", f"NODE={node}",
                                         *command], stdout=log, stderr=log)

    def ask(self, *words):
        assert self.process.poll() is None, "the container has ended"
        return subprocess.run(["nsenter", "-t", str(self.process.pid), "-m", "-r", *USER, "relayctl", *words], check=False,
                              text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT).stdout

    def shows(self, text):
        wait_for(lambda: text in self.ask("status"), 30, text)

    def client(self):
        login = json.loads(self.ask("-j", "credential", "alice"))
        return Client(lab.udp(None, "11.0.0.1"), ("11.0.0.1", 3478), login["username"], login["credential"])

    def __enter__(self):
        for text in "serving", "front connections":
            self.shows(text)
        return self

    def __exit__(self, *_):
        self.process.send_signal(signal.SIGCONT)
        self.process.terminate()
        self.process.wait(30)


def metrics():
    connection = http.client.HTTPConnection("127.0.0.1", 9478, timeout=5)
    try:
        connection.request("GET", "/metrics")
        return connection.getresponse().read().decode()
    except OSError:
        return ""


@check("it serves strangers only after NODE=yes, and the volume keeps that")
def _():
    for node, wanted in ("", "no"), ("yes", "yes"), ("", "yes"), ("no", "no"):
        with Container(0, node=node) as relay:
            config = json.loads(relay.ask("-j", "config", "show"))
            expect(f"NODE={node}", (config["services"]["enabled"], config["registration"]["enabled"]), (wanted, wanted))
    expect("the exit status with another value", Container(0, node="true").process.wait(30), 1)


def registers():
    client = native.Client(lab.udp(None, "11.0.0.1"), ("11.0.0.1", 3478))
    return native_lab.kind_of(client.register()) == "REGISTERED"


@contextlib.contextmanager
def volume_of_release_0_5():
    """Gives the operator's own file, which does not decide on native clients."""
    config, automatic = ROOT / "state/config/blindrelay.conf", ROOT / "state/config/automatic"
    plain = config.read_text()
    automatic.rename(FOLDER / "automatic")
    (ROOT / "state/relay/native-checked").unlink()
    yield config
    config.write_text(plain)
    (FOLDER / "automatic").rename(automatic)


@check("with a volume of release 0.5, it serves both protocols until the operator's own file decides")
def _():
    log = FOLDER / "log"
    with volume_of_release_0_5() as config:
        plain = config.read_text()
        for start in "first", "second":
            with log.open("w") as file, Container(0, file) as relay:
                expect("the reload", "refused" in relay.ask("reload"), False)
                shown = json.loads(relay.ask("-j", "config", "show"))["registration"]["enabled"]
                expect(f"the {start} start", (relay.client().allocate().code, registers(), shown), (0, True, "yes"))
            expect("the message and the file", ("[registration] enabled" in log.read_text(), config.read_text()), (True, plain))
        for text in plain + "[registration]\nenabled = no\n", plain:
            config.write_text(text)
            with Container(0) as relay:
                expect("the native protocol", json.loads(relay.ask("-j", "status"))["registration"]["enabled"], False)


@check("with such a volume, the chart's pod serves both protocols, too")
def _():
    run(f"cd {ROOT}/blocks; cp '{lab.ROOT}'/scripts/packaging/helm/{{configure,serve}} .; : >blocks.conf; chmod a+r *", who=[])
    values = f"[turn]\nauth = rest\nsecret = {'s' * 32}\n[front]\nenabled = yes\nport = 5349"
    command = ["ADDRESSES=none", "NODE_ADDRESS=10.0.0.1", f"CONFIG={values}",
               "sh", "-ec", "bash /blocks/configure; exec bash /blocks/serve"]
    with volume_of_release_0_5(), Container(0, command=command) as pod:
        expect("TURN and the native protocol", (pod.client().allocate().code, registers()), (0, True))


@check("it serves on the socket port, and SIGTERM waits for the last call")
def _():
    with Container(600) as relay:
        assert "socket" in relay.ask("ports")
        wait_for(lambda: "\nerror" not in relay.ask("status"), 30, "a status without errors")
        expect("Allocate", (caller := relay.client()).allocate().code, 0)
        relay.process.terminate()
        relay.shows("draining")
        assert relay.client().allocate().code != 0, "a draining relay took a call"
        expect("Refresh", caller.refresh().code, 0)
        caller.refresh(0)
        expect("the exit status", relay.process.wait(30), 0)


@check("a call does not hold it beyond DRAIN")
def _():
    with Container(1) as relay:
        expect("Allocate", relay.client().allocate().code, 0)
        relay.process.terminate()
        expect("the exit status", relay.process.wait(30), 0)


@check("the log tells how a daemon has ended")
def _():
    path = FOLDER / "log"
    with path.open("w") as log, Container(0, log, "yes") as relay:
        relay.shows("services letters")
        for daemon, how, text in ("dataplane", signal.SIGKILL, "by SIGKILL"), ("services", signal.SIGTERM, "with status 0"):
            os.kill(int(run(f"pgrep -P {relay.process.pid} -of ^relay-{daemon}", who=[])), how)
            wait_for(lambda: f"relay-{daemon} has ended {text}" in path.read_text(), 10, path.read_text)


@check("a crash of either daemon restarts with the last good settings, and a new container refuses the mistake")
def _():
    config = ROOT / "state/config/blindrelay.conf"

    def reports_failure(value):
        wait_for(lambda: f"\nblindrelay_config_reload_failed {value}\n" in metrics(), 30, metrics)
        expect("the warning", "qouta" in relay.ask("status"), bool(value))

    with Container(0) as relay:
        caller, other = relay.client(), relay.client()
        good = config.read_text().replace("61000-61255", "62000-62255")
        config.write_text(good)
        relay.ask("reload")
        config.write_text(good + "[turn]\nqouta = 5\n")
        assert "refused" in relay.ask("reload")
        reports_failure(1)
        for daemon, client in ("dataplane", caller), ("controlplane", other):
            find = f"pgrep -P {relay.process.pid} -of ^relay-{daemon} || true"
            os.kill(int(crashed := run(find, who=[])), signal.SIGKILL)
            wait_for(lambda: run(find, who=[]) not in ("", crashed), 30, f"a new {daemon}")
            relay.shows("serving")
            expect("Allocate", client.allocate().code, 0)
            assert client.relayed[0][1] >= 62000, client.relayed
            reports_failure(1)
        config.write_text(good)
        relay.ask("reload")
        reports_failure(0)
        config.write_text(good + "[turn]\nqouta = 5\n")
    try:
        expect("the exit status", Container(0).process.wait(30), 1)
    finally:
        config.write_text(good)


@check("its messages do not advise systemd's commands")
def _():
    with Container(0) as relay:
        relay.process.send_signal(signal.SIGSTOP)
        for daemon, text in ("dataplane", "unreachable"), ("controlplane", "has stopped"):
            os.kill(int(run(f"pgrep -P {relay.process.pid} -f ^relay-{daemon}", who=[])), signal.SIGKILL)
            relay.shows(text)
            said = relay.ask("status") + relay.ask("ports") + relay.ask("setup", "--replace")
            assert "container's log" in said and "systemctl" not in said and "journalctl" not in said, said


lab.run_checks()
