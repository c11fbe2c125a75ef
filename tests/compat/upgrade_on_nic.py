#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Calls by UDP and TLS outlast an upgrade from the last release and its rollback, on a NIC that steers by RSS:
make test-long T=releases. system/fixtures/nic_lab.py has the topology.

TREE names a tree in which the release is built already.
"""
import concurrent.futures
import contextlib
import os
import pathlib
import random
import signal
import subprocess

HERE = pathlib.Path(__file__).resolve().parent
import lab  # noqa: E402
import turn_client as turn  # noqa: E402
from fixtures import nic_lab, nic_tcp  # noqa: E402
from fixtures.deployed_calls import DeployedCall  # noqa: E402
from fixtures.front_lab import Stream  # noqa: E402
from lab import expect  # noqa: E402

TREE = os.environ.get("TREE") or subprocess.check_output([HERE / "build", "8536b5b"], text=True).strip()
TODAY, RELEASED = nic_lab.BIN, pathlib.Path(TREE, "build/bin")
BY_UDP, BY_TLS = 40, 16  # the audit of the steering fails at 16 wrong flows
ROWS = ("ice", 4, 4), ("iavf", 4, 6)


class Relay(nic_lab.Relay):
    """It has relay-front, too. Each front has a process group, because one that replaces another forks."""

    def start_front(self, *options):
        with self.inside(), open(self.folder / "log", "ab") as log:
            front = subprocess.Popen([nic_lab.BIN / "relay-front", "-r", self.folder / "run", *options], stderr=log,
                                     start_new_session=True)
        self.callback(end, front, signal.SIGKILL)
        return front

    def restart(self, daemon):
        """Returns when the control plane holds the ledger of the running dataplane."""
        getattr(self, daemon).terminate()
        getattr(self, daemon).wait()
        lab.wait_for(lambda: not self.serves(), 15, "the control plane to miss the dataplane")
        with self.inside():
            if daemon == "dataplane":
                self.start_dataplane()
            else:
                self.controlplane = self.spawn(daemon)
        self.wait_until_it_serves()
        lab.wait_for(lambda: any("memfd:ledger" in os.path.realpath(link)
                                 for link in pathlib.Path(f"/proc/{self.controlplane.pid}/fd").iterdir()), 15, "the ledger")

    def install(self, programs, oldest_front=None):
        """Replaces the daemons in the order of the package and the manual."""
        nic_lab.BIN = programs
        self.restart("controlplane")
        if oldest_front:  # as make-way-for-front does for a third version
            end(oldest_front, signal.SIGTERM)
        expect(f"relay-front --replace: {self.log()}", self.start_front("--replace").wait(), 0)
        self.restart("dataplane")


def end(front, how):
    with contextlib.suppress(ProcessLookupError):
        os.killpg(front.pid, how)
    front.wait()


def begin_calls(relay, family, draw):
    """Returns the calls by UDP, and those by TLS. Half of them use a channel."""
    def connect(address):
        with contextlib.suppress(ConnectionRefusedError):
            return Stream(server[0], nic_tcp.FRONT_PORT, True, where=None, address=address)
    server, calls = (nic_lab.LISTEN[family], 3478), []
    wish = turn.REQUESTED_ADDRESS_FAMILY, turn.u8x4(turn.IPV4 if family == 4 else turn.IPV6)
    for number in range(BY_UDP + BY_TLS):
        sock = relay.enter_context(nic_lab.host(family, draw))
        if number >= BY_UDP:
            sock = lab.wait_for(lambda: connect(sock.getsockname()[0]), 15, "relay-front to listen")
            relay.callback(sock.close)
        peer = relay.enter_context(nic_lab.host(family, draw))
        calls.append(DeployedCall(turn.Client(sock, server), peer, number % 2 == 0, wish))
    return calls[:BY_UDP], calls[BY_UDP:]


def go_on(relay, calls):
    """Checks media and Refresh of each call. Returns how many packets of clients have come to another worker than theirs."""
    def astray():
        return sum(worker["events"].get("client_elsewhere", 0) for worker in relay.ask("stats")["workers"])
    before = astray()
    for call in calls:  # one at a time, because the audit checks only the first frame of a burst
        lab.wait_for(lambda: call.works(1), 15, lambda: f"media of call {calls.index(call)}: {relay.log()}")
        expect("Refresh", call.client.refresh().code, 0)
        call.permit()
    return astray() - before


def under_media(calls, function, *arguments):
    with concurrent.futures.ThreadPoolExecutor() as pool:
        job = pool.submit(function, *arguments)
        while concurrent.futures.wait([job], 0.5).not_done:
            for call in calls:
                call.send(b"in the gap")
                call.peer.sendto(b"in the gap", call.client.relayed[0])
        job.result()


def change_to(programs, relay, family, draw, udp, tls, oldest_front=None):
    """Returns the calls that have begun afterwards."""
    under_media(udp + tls, relay.install, programs, oldest_front)
    expect("packets of running calls at other workers", go_on(relay, udp), 0)
    go_on(relay, tls)
    new_udp, new_tls = begin_calls(relay, family, draw)
    expect("packets of new calls at other workers", go_on(relay, new_udp), 0)
    go_on(relay, new_tls)
    expect("the method", relay.method(family), "rss")
    return new_udp, new_tls


def add_check(profile, workers, family):
    @lab.check(f"{profile}, workers = {workers}, IPv{family}")
    def _():
        draw, nic_lab.BIN = random.Random(os.environ.get("SEED", "1")), RELEASED
        with Relay(profile, workers, (family,), keep_calls="yes", settings=nic_tcp.FRONT) as relay:
            relay.folder.chmod(0o755)  # for the user of relay-front
            pathlib.Path("/proc/sys/net/ipv6/ip_nonlocal_bind").write_text("1")  # for clients by TLS, in their namespace
            first_front = relay.start_front()
            udp, tls = begin_calls(relay, family, draw)
            expect("the method, and packets at other workers", (relay.method(family), go_on(relay, udp)), ("rss", 0))
            new_udp, new_tls = change_to(TODAY, relay, family, draw, udp, tls)
            # At most two fronts run. test_upgrade_local.py lets the oldest one come back; here it ends with its calls.
            change_to(RELEASED, relay, family, draw, udp + new_udp, new_tls, first_front)
            assert all(call.client.sock.ended.wait(20) for call in tls), "a connection has outlived its front"


for row in ROWS:
    add_check(*row)
lab.run_checks()
