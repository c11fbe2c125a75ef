#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Calls through an installed relay while its dataplane is replaced: for packages, container, image and emulated NICs.

    deployed_calls.py SCENARIO PID [COMMAND]   runs at the client 11.0.0.2; PID is the first process of the relay 11.0.0.1
"""
import concurrent.futures
import json
import pathlib
import subprocess
import sys
import time

import lab
from front_lab import Stream
from lab import expect
from restart_lab import CHANNEL, Call
from turn_client import Client

MAIN = "$(systemctl show -P MainPID relay-dataplane)"


class DeployedCall(Call):
    def __init__(self, client, peer, channel, *attributes):
        self.client, self.peer, self.channel = client, peer, channel
        expect("Allocate", client.allocate(*attributes).code, 0)
        self.permit()

    def permit(self):
        there = lab.endpoint(self.peer)
        expect("the permission", (self.client.bind(CHANNEL, there) if self.channel else self.client.permit(there)).code, 0)


class Calls:
    """A call by channel and one by indication for each transport. `shell` runs a command on the relay, and returns its output.
    `where` is the lab's namespace of clients and peers; None: that of this process."""

    def __init__(self, shell, relay, source, where=None, transports=("udp", "tcp", "tls"), port=443):
        self.shell, self.where, self.calls = shell, where, []
        login = json.loads(shell("relayctl -j credential alice"))
        for transport in transports:
            for channel in True, False:
                sock = lab.udp(where, source) if transport == "udp" else Stream(
                    relay, port, transport == "tls" or None, where=where, address=source)
                client = Client(sock, (relay, 3478), login["username"], login["credential"])
                self.calls.append(DeployedCall(client, lab.udp(where, source), channel))
        self.go_on()

    def go_on(self):
        for call in self.calls:
            lab.wait_for(lambda: call.works(1), 60, f"media of call {self.calls.index(call)}")
            call.permit()

    def unreachables(self):
        with lab.namespace(self.where):
            lines = pathlib.Path("/proc/thread-self/net/snmp").read_text().splitlines()
        return dict(zip(*(line.split() for line in lines if line.startswith("Icmp:"))))["InDestUnreachs"]

    def survive(self, title, replace):
        """Sends media while `replace` replaces the dataplane. All calls have to go on, and no ICMP error may come."""
        before, begun = self.unreachables(), time.monotonic()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            job = pool.submit(replace)
            while concurrent.futures.wait([job], 0.1).not_done:
                for call in self.calls:
                    call.send(b"in the gap")
                    call.peer.sendto(b"in the gap", call.client.relayed[0])
            job.result()
        self.go_on()
        took, status = time.monotonic() - begun, self.shell("relayctl status")
        assert "restored" in status and "skipped 0" in status, status
        expect("ICMP errors", self.unreachables(), before)
        print(f"        {title}: {len(self.calls)} calls go on after {took:.1f} s", flush=True)

    def survive_command(self, title, command, process=MAIN):
        """The command has the dataplane's process in $old. `process` expands to the current one."""
        self.survive(title, lambda: self.shell(f"""set -e; old={process}; {command}
            for i in $(seq 300); do
                [ -e /proc/$old ] || ! relayctl -j status | grep -q '"serving"' || exit 0
                sleep 0.3
            done
            relayctl status >&2; exit 1"""))

    def end_by_stop(self):
        """Stops the unit. An open descriptor shows the ledger also after both daemons have closed it."""
        filled = self.shell(f"""set -e; ledger=$(ls -l /proc/{MAIN}/fd/* | grep memfd:ledger | grep -o '/proc/[^ ]*')
            exec 3<$ledger 4<$ledger; tr -d '\\0' <&3 | wc -c
            systemctl stop relay-dataplane; tr -d '\\0' <&4 | wc -c""").split()
        expect("the ledger has content before and after the stop", [int(count) > 0 for count in filled], [True, False])
        for call in self.calls[2:]:
            assert call.client.sock.ended.wait(20), "a connection outlives the stop"
        self.shell("systemctl start relay-dataplane")
        expect("Refresh", self.calls[0].client.refresh().code, 437)
        print("        systemctl stop: the ledger is wiped, and the calls have ended", flush=True)


def systemd(calls):
    calls.survive_command("kill -9", "kill -9 $old")
    calls.survive_command("the watchdog", "kill -STOP $old")
    calls.survive_command("systemctl restart", "systemctl restart relay-dataplane")
    calls.end_by_stop()
    restarts = calls.shell("systemctl show -P NRestarts relay-controlplane relay-front relay-services")
    expect("restarts of the other daemons", restarts.split(), ["0"] * 3)


def upgrade(calls, install="apt-get -qq -y install --reinstall blindrelay blindrelay-services"):
    """Follows the manual. The calls by TCP and TLS stay with the old relay-front."""
    def daemons():
        return set(calls.shell("systemctl show -P MainPID relay-dataplane relay-controlplane relay-front relay-services").split())
    before = daemons()
    calls.survive_command("an upgrade", f"""said=$({install})
        case $said in *'ends all calls'*) echo "$said" >&2; exit 1;; esac
        systemctl restart relay-dataplane""")
    expect("daemons that were not replaced", list(before & daemons()), [])
    systemd(calls)


def container(calls):
    for title, signal in ("kill -9", "KILL"), ("the watchdog", "STOP"), ("SIGTERM", "TERM"):
        calls.survive_command(title, f"kill -{signal} $old", "$(pgrep -x relay-dataplane)")


def inside(command):
    return subprocess.run(["nsenter", "-t", sys.argv[2], "-a", "sh", "-c", command], check=True, text=True, timeout=600,
                          env={"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "DEBIAN_FRONTEND": "noninteractive"},
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE).stdout


if __name__ == "__main__":
    scenario = {"systemd": systemd, "upgrade": upgrade, "container": container}[sys.argv[1]]
    scenario(Calls(inside, "11.0.0.1", "11.0.0.2"), *sys.argv[3:])
