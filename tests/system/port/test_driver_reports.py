#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# needs: build/tests/nic.so
"""What a NIC's driver logs and counts reaches the operator. nic_lab.py has the topology, and tests/nic/reports.h the driver."""
import contextlib
import os
import pathlib
import random
import re
import signal
import subprocess

import lab
import turn_client as turn
from fixtures import nic_lab
from lab import check, expect


def of_dpdk(log):
    return re.findall(r"^relay-dataplane: DPDK: (.*)", log, re.M)


def stop(relay):
    relay.dataplane.terminate()
    expect("the exit code", relay.dataplane.wait(60), 0)


def relayctl(relay, *words):
    return subprocess.run([nic_lab.BIN / "relayctl", "-s", relay.folder / "run/control.sock", *words],
                          capture_output=True, text=True, check=True, timeout=100).stdout


def binding(relay, draw):
    """Returns the client's address and port."""
    sock = relay.enter_context(nic_lab.host(4, draw))
    expect("Binding", turn.Client(sock, (nic_lab.LISTEN[4], 3478)).binding().code, 0)
    return lab.endpoint(sock)


def anonymous_kib(process):
    return int(re.search(r"RssAnon:\s*(\d+)", pathlib.Path(f"/proc/{process.pid}/status").read_text())[1])


@check("errors and warnings reach the log, and the flood of a talkative driver is cut")
def _():
    with nic_lab.Relay("ice", 1, (4,), states=["nic0.complains"]) as relay:
        first = ["driver: an error of 0000:ee:00.0", "driver: a warning without a newline"]
        lab.wait_for(lambda: of_dpdk(relay.log()) == first, 5, relay.log)
        relay.ask("ports")
        before = anonymous_kib(relay.dataplane)
        (relay.folder / "nic0.chatters").touch()
        relay.ask("ports")
        assert anonymous_kib(relay.dataplane) - before < 1024, "the messages take memory"
        stop(relay)
        *lines, last = [line for line in of_dpdk(relay.log()) if "more time" not in line]
        expect("the messages", lines, first + [f"driver: chatter {100000 - i}" for i in range(30)])
        assert re.fullmatch(r"the rate limit left out \d{5,} messages", last), last


@check("a refusal that the port works around is not logged, and the details of the driver are shown")
def _():
    with nic_lab.Relay("ice", 2, (4,), states=["nic0.narrow"]) as relay:
        port = relay.ask("ports")[0]
        expect("the details", [port[key] for key in ("queues", "firmware", "zero_copy", "rx_burst_mode", "tx_burst_mode")],
               [1, "223.0.161.0", None, "Vector AVX2", "Scalar"])
        expect("the counters", port["extended_counters"], {f"counter_{i}": i for i in range(8000) if i % 4})
        relayctl(relay, "report", relay.folder / "report", "--file", relay.folder / "relay.conf")
        for text in relayctl(relay, "ports"), (relay.folder / "report").read_text():
            for line in "firmware +223.0.161.0", "RX burst mode +Vector AVX2", "TX burst mode +Scalar", "counter_7999 +7,999":
                assert re.search(f"^ +0  {line}$", text, re.M), line
        stop(relay)
        expect("the log", of_dpdk(relay.log()), [])


@check("the message for a port that cannot start quotes the driver")
def _():
    try:
        with nic_lab.Relay("ice", 1, (4,), states=["nic0.broken"]):
            said = "it serves"
    except AssertionError as error:
        said = str(error)
    assert "DPDK says: driver: no transmit queue 0" in said, said
    expect("further lines", of_dpdk(said), [])


@check("the words of a panic reach the log")
def _():
    with nic_lab.Relay("mlx5", 1, (4,), states=["nic0.panics"]) as relay:
        relay.ask("ports")
        expect("the end", relay.dataplane.wait(60), -signal.SIGABRT)
        expect("all messages since the start", of_dpdk(relay.log())[1:], ["driver: the last words"])


class StalledRelay(nic_lab.Relay):
    """The dataplane's log is a pipe."""

    def spawn(self, name, **how):
        if name != "dataplane":
            return super().spawn(name, **how)
        self.reader, self.writer = os.pipe()
        how["env"]["NIC_TELLS"] = "1"
        daemon = subprocess.Popen([nic_lab.BIN / "relay-dataplane", "-c", self.folder / "relay.conf"], stderr=self.writer, **how)
        self.callback(daemon.wait)
        self.callback(daemon.kill)
        return daemon

    def fill_log(self):
        with open(os.open(f"/proc/self/fd/{self.writer}", os.O_WRONLY | os.O_NONBLOCK), "wb", 0) as pipe:
            while pipe.write(b"\n"):
                pass
        os.close(self.writer)

    def waits_for_log(self):
        with contextlib.suppress(OSError):
            return pathlib.Path(f"/proc/{self.dataplane.pid}/syscall").read_text().split()[1:2] == ["0x2"]


@check("a worker that logs does not wait for a stalled log, and nothing of its packets gets in")
def _():
    draw = random.Random(os.environ.get("SEED", "1"))
    with StalledRelay("ice", 1, (4,)) as relay:
        relay.fill_log()
        binding(relay, draw)
        lab.wait_for(relay.waits_for_log, 10, "the main thread to wait for the log")
        for _ in range(20):
            binding(relay, draw)
        relay.dataplane.terminate()
        with open(relay.reader, encoding="utf-8") as pipe:
            lines = of_dpdk(pipe.read())
        line = "driver: bad packet of # bytes from # (#) port #"
        assert len(lines) == 2 and lines[0] == line and re.fullmatch(re.escape(line) + r" \(\d+ more times\)", lines[1]), lines


lab.run_checks()
