#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""relayload against the relay and against coturn. The loads are tiny, and no check needs a trial to be on time.

    relayload [c0] ====== [r0] relay, and coturn on another port
"""
# light
import json
import pathlib
import re
import signal
import socket
import subprocess
import xml.etree.ElementTree

import lab
from lab import check, expect

lab.enter(auth="static rest", turn_lines="quota = 4", front_lines="enabled = yes", coturn_tls="yes")
if lab.coturn():
    lab.skip("this test starts its own coturn")
DIR = pathlib.Path(lab.LAB_DIR)
(DIR / "secret").write_text(f"\ufeff{lab.LAB_SECRET} \r\n", encoding="utf-8")
(DIR / "password").write_text(f"{lab.LAB_PASSWORD}\r\n", encoding="utf-16")
REST = f"--secret-file {DIR}/secret"
USER = f"--user {lab.LAB_USER} --password-file {DIR}/password"
MIX = "--calls 10 --seconds 0.6 --call-seconds 2 --threads 2"


def start(arguments, *wrapper):
    unprivileged = "ip", "netns", "exec", lab.NS_CLIENT, "setpriv", "--bounding-set=-all", *wrapper
    return subprocess.Popen([*unprivileged, f"{lab.LAB_BIN}/relayload", "--json", "-", "--seconds", "0.2", *arguments.split()],
                            stdout=subprocess.PIPE, text=True)


def allocations():
    return lab.status()["allocations"]


def finish(process):
    """Returns the result, and checks that no allocation is left."""
    result = json.loads(process.communicate(timeout=90)[0])
    expect("exit status", process.returncode, 130 if result["limit"] == "interrupted" else int(result["calls"] == 0))
    expect("unconfirmed deletions", result["allocations_left"], 0)
    lab.wait_for(lambda: allocations() == 0, 3, "the relay to be empty")
    return result


def expect_carried(result):
    first = result["trials"][0]
    expect("calls, allocations, lost", (first["calls"], first["allocations"], first["lost"]), (10, 15, 0))
    expect("verdict", first["verdict"], "held" if first["sent"] >= 0.98 * first["due"] else "generator")
    assert first["sent"] > 0 and first["replaced_calls"] > 0, first


def with_drops(hook, arguments, drops):
    """Runs a search while the client's firewall drops the first packets of every thousand. drops: {match: count}."""
    rules = f"add table ip t; add chain ip t c {{ type filter hook {hook} priority 0; }};"
    rules += "".join(f"add rule ip t c {match} numgen inc mod 1000 < {count} drop;" for match, count in drops.items())
    expect("nft", lab.run_in("client", "nft", rules).returncode, 0)
    try:
        return finish(start(f"{arguments} {lab.RELAY4}"))
    finally:
        lab.run_in("client", "nft", "delete table ip t")


@check("the relay carries every kind of packet, and the plot has each trial")
def _():
    frames, kinds = lab.Frames("client", "c0"), set()
    result = finish(start(f"{REST} {MIX} --plot {DIR}/plot.svg turn:{lab.RELAY4}?transport=udp {lab.RELAY6}"))
    expect_carried(result)
    while packet := frames.next(seconds=0):
        kinds |= {packet["version"], packet["data"][:2].hex()}
    expect("missing of IPv4, IPv6, ChannelData, Send, Data, RTP", {4, 6, "4000", "0016", "0017", "8000"} - kinds, {frozenset()})
    expect("points", len(xml.etree.ElementTree.parse(DIR / "plot.svg").findall("{*}circle")), 2 * len(result["trials"]))


def count_output(arguments, *matches):
    """Runs a search. Returns its result, and the packets that the client has sent for each match of nftables."""
    rules = "add table ip t; add chain ip t c { type filter hook output priority 0; };"
    rules += "".join(f"add rule ip t c {match} counter;" for match in matches)
    expect("nft", lab.run_in("client", "nft", rules).stderr, "")
    try:
        result = finish(start(f"{REST} {MIX} {arguments} {lab.RELAY4}"))
        return result, [int(n) for n in re.findall(r"packets (\d+)", lab.run_in("client", "nft", "list table ip t").stdout)]
    finally:
        lab.run_in("client", "nft", "delete table ip t")


@check("clients by TCP and TLS carry their calls")
def _():
    result, (by_udp, by_tcp, by_tls) = count_output("--tcp 40 --tls 60 --video 50", "udp dport 3478 @th,64,16 != 0x0001",
                                                    "tcp dport 3478 ip length > 1000", "tcp dport 5349 ip length > 1000")
    expect_carried(result)
    assert by_udp == 0 and by_tcp > 0 and by_tls > 0, (by_udp, by_tcp, by_tls)


@check("the further clients by TLS connect, and send no media")
def _():
    result, (connections, video) = count_output("--handshakes 4 --video 100", "tcp dport 5349 tcp flags syn",
                                                "tcp dport 5349 ip length > 1000")
    expect_carried(result)
    # Three calls end in a trial.
    assert 0 < connections <= 12 * len(result["trials"]) and video == 0, (connections, video)


@check("a port that is closed, or that speaks no TLS, is named")
def _():
    for port, cause in (5350, "Connection refused"), (9000, "Protocol error"):
        with lab.namespace("relay"):
            listener = socket.create_server((lab.RELAY4, 9000))
        with listener:
            process = start(f"{REST} --calls 1 --paired 0 --tls 100 --tls-port {port} {lab.RELAY4}")
            if port == 9000:
                with listener.accept()[0] as connection:
                    connection.recv(4096)
                    connection.sendall(b"HTTP/1.1 400 Bad Request\r\n\r\n")
            result = finish(process)
        assert result["limit"] == "failed" and cause in result["message"] and "--tls-port" in result["message"], result


@check("coturn carries them")
def _():
    lab.shell('lab_coturn_certificate')
    lab.shell('lab_spawn turnserver relay turnserver -c "$LAB_DIR/turnserver.conf" '
              '-m 1 -p 5000 --tls-listening-port 5001 --min-port 20000 --max-port 21000')
    lab.wait_for(lambda: f"[{lab.RELAY6}]:5000" in lab.run_in("relay", "ss", "-lun").stdout, 10, "coturn to listen")
    expect_carried(finish(start(f"{REST} {MIX} --tcp 30 --tls 30 --tls-port 5001 {lab.RELAY4}:5000 [{lab.RELAY6}]:5000")))
    lab.shell("lab_stop turnserver KILL")


@check("lost packets are counted exactly, and apart from those that could not be sent")
def _():
    for hook, wanted in ("input", (3, 0, "loss")), ("output", (0, 3, "generator")):
        trial = with_drops(hook, f"{REST} --calls 1 --video 100", {"udp length > 500": 3})["trials"][0]
        expect(hook, (trial["lost"], trial["dropped_here"], trial["verdict"]), wanted)


@check("duplicates are counted, and make up for no lost packet")
def _():
    # The client's firewall sends five packets of video twice, and drops three of voice that come back.
    rules = ("add table ip twice; add chain ip twice c { type filter hook output priority 0; };"
             "add rule ip twice c udp length > 500 meta mark 0 numgen inc mod 100000 < 5 "
             f"meta mark set 1 dup to {lab.RELAY4} device c0")
    expect("nft", lab.run_in("client", "nft", rules).stderr, "")
    try:
        arguments = f"{REST} --calls 1 --video 100 --paired 100 --indications 0 --seconds 0.5"
        trial = with_drops("input", arguments, {"@th,64,16 0x4000 udp length 100-500": 3})["trials"][0]
    finally:
        lab.run_in("client", "nft", "delete table ip twice")
    expect("lost, verdict", (trial["lost"], trial["verdict"]), (3, "loss"))
    expect("duplicates", trial["duplicates"], 5)


@check("a user's quota is told apart from a lack of sockets")
def _():
    result = finish(start(f"{USER} --paired 100 --calls 3 {lab.RELAY4}"))
    expect("refused", {trial["calls"] for trial in result["trials"] if trial["verdict"] == "refused"}, {frozenset({3})})
    assert result["trials"][-1]["sent"] > 0, result
    result = finish(start(f"{REST} --calls 1 {lab.RELAY4}", "prlimit", "--nofile=5"))
    assert result["limit"] == "generator" and "ulimit -n" in result["message"], result


@check("the calls of a larger trial do not take the quota of the next one")
def _():
    # The first call's Allocates are lost, so the other two fill the quota. Their first deletions are lost too.
    drops = {"udp dport 3478 @th,64,16 0x0003": 2, "udp dport 3478 @th,64,16 0x0004": 4}
    for threads in 1, 3:
        trials = with_drops("output", f"{USER} --paired 100 --calls 3 --threads {threads}", drops)["trials"]
        expect("refused", [trial["calls"] for trial in trials if trial["verdict"] == "refused"], [3, 3])


@check("a wrong secret ends the search at once; there is no default server")
def _():
    result = finish(start(f"--secret-file {DIR}/password --calls 4 {lab.RELAY4}"))
    assert result["limit"] == "failed" and "401" in result["message"] and len(result["trials"]) == 1, result
    expect("exit status", start(REST).wait(), 2)
    said = lab.run_in("client", f"{lab.LAB_BIN}/relayload", "--secret-file", "-", "--calls", "1.000", input="KEY=word\n").stderr
    assert "NAME=" in said and "thousands separator" in said, said


@check("Ctrl-C in a trial and the time limit in a set-up both delete the allocations")
def _():
    process = start(f"{REST} --calls 10 --seconds 500 {lab.RELAY4}")
    lab.wait_for(lambda: allocations() == 15, 10, "the calls")
    process.send_signal(signal.SIGINT)
    expect("limit", finish(process)["limit"], "interrupted")
    expect("limit", finish(start(f"{REST} --start 1000 --setup-rate 20 --time-limit 1 {lab.RELAY4}"))["limit"], "time")


@check("a wrong path keeps an earlier result, and a search replaces it")
def _():
    earlier = DIR / "earlier.json"
    earlier.write_text("x" * 9999)
    arguments = f"{REST} --calls 1 --json {earlier} {lab.RELAY4}"
    expect("exit status", start(f"{arguments} --plot {DIR}/absent/plot").wait(), 1)
    expect("size", earlier.stat().st_size, 9999)
    start(arguments).communicate(timeout=90)
    expect("calls", json.loads(earlier.read_text())["settings"]["calls"], 1)


@check("a server that falls silent is not taken for an overloaded one")
def _():
    # The first video packet closes the client's firewall.
    rules = ("add table ip t; add set ip t s { type ipv4_addr; flags dynamic; };"
             "add chain ip t c { type filter hook input priority 0; };"
             "add rule ip t c udp length > 500 add @s { ip saddr }; add rule ip t c ip saddr @s drop")
    expect("nft", lab.run_in("client", "nft", rules).returncode, 0)
    try:
        result = json.loads(start(f"{REST} --calls 8 --video 100 {lab.RELAY4}").communicate(timeout=90)[0])
    finally:
        lab.run_in("client", "nft", "delete table ip t")
    expect("verdicts", [trial["verdict"] for trial in result["trials"]], ["loss", "failed"])
    assert "did not answer Refresh" in result["message"], result


lab.run_checks()
