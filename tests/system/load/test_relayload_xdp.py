#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""relayload through AF_XDP, on a veth with four queues. The loads are small, and no check needs a trial to be on time.

    relayload [c0] ====== [r0] relay with two workers

A veth delivers a frame on the queue on which the other end has sent it. So some answers reach another thread's queue.
"""
import contextlib
import json
import os
import pathlib
import re
import signal
import socket
import subprocess

import lab
from lab import check, expect

lab.enter(auth="rest", workers=2, port="af_xdp")
if lab.coturn():
    lab.skip("this test reads the counters of Blindrelay")
DIR = pathlib.Path(lab.LAB_DIR)
(DIR / "secret").write_text(lab.LAB_SECRET)
RELAYCTL = f"{lab.LAB_BIN}/relayctl -s {lab.LAB_CONTROL}"
QUEUES = "numrxqueues 4 numtxqueues 4"
GATEWAY6 = "fe80::1"
made = lab.shell(f"""set -e; lab_stop controlplane; lab_stop dataplane
    lab_ip client "link delete c0" "link add c0 {QUEUES} type veth peer name r0 {QUEUES} netns $NS_RELAY" "link set c0 up"
    lab_ip relay "link set r0 up"
    lab_address client c0 $CLIENT4/24 $CLIENT4B/24 $CLIENT6/64
    lab_address relay r0 $RELAY4/24 $RELAY6/64 {GATEWAY6}/64
    lab_relay_start""")
assert made.returncode == 0, made.stderr


def ip(where, *commands):
    done = lab.run_in(where, "ip", "-batch", "-", input="\n".join(commands))
    assert done.returncode == 0, done.stderr


@contextlib.contextmanager
def running(arguments, relayctl=RELAYCTL, wrapper=(), interface="c0"):
    command = ["ip", "netns", "exec", lab.NS_CLIENT, *wrapper, f"{lab.LAB_BIN}/relayload", "--af-xdp", interface,
               "--relayctl", relayctl, "--secret-file", DIR / "secret", "--json", DIR / "result.json", *arguments.split()]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
        try:
            (DIR / "relayload").write_text(str(process.pid))
            yield process
        finally:
            process.kill()


def finish(process):
    """Returns the result as JSON and as text."""
    text, errors = process.communicate(timeout=120)
    assert text, errors
    return json.loads((DIR / "result.json").read_text()), text


def refusal(arguments, **how):
    with running(arguments, **how) as process:
        errors = process.communicate(timeout=60)[1]
        expect("exit status", process.returncode, {1, 2})
        return errors


def link():
    return json.loads(lab.run_in("client", "ip", "-j", "-s", "link", "show", "c0").stdout)[0]


def settings():
    return [lab.run_in("client", *command.split()).stdout for command in ("ip -d link show c0", "ethtool -l c0", "ethtool -k c0")]


def kernel_datagrams():
    rows = [line.split() for line in lab.run_in("client", "nstat", "-asz", "Udp*Datagrams").stdout.splitlines()[1:]]
    assert rows
    return sum(int(row[1]) for row in rows)


def pinned(process):
    """Counts the threads beside the first one that may use one CPU only."""
    with contextlib.suppress(ProcessLookupError):
        threads = {int(task) for task in os.listdir(f"/proc/{process}/task")} - {process}
        return sum(len(os.sched_getaffinity(thread)) == 1 for thread in threads)


def relay_counter(verb, name):
    return [one[name] for one in json.loads(lab.relayctl("-j", verb).stdout)]


def around_trial(before=":", after=":"):
    """Returns a command for --relayctl that runs a line of shell before the first trial and one after it.

    It ends the search there, because a slow machine would go on for long. Each reading runs the command twice.
    """
    (DIR / "asked").write_text("")
    (DIR / "hook").write_text(f"""echo >>{DIR}/asked; n=$(wc -l <{DIR}/asked)
        if [ $n = 7 ]; then kill -INT $(cat {DIR}/relayload); fi
        if [ $n = 5 ]; then {after}; fi; {RELAYCTL} "$@"; if [ $n = 4 ]; then {before}; fi""")
    return f"sh {DIR}/hook"


@check("three threads carry calls of both families past the kernel, and the result can be posted")
def _():
    datagrams, wire = kernel_datagrams(), link()["stats64"]["tx"]
    hook = around_trial(f"{RELAYCTL} -j workers >{DIR}/before", f"{RELAYCTL} -j workers >{DIR}/after")
    with running(f"--threads 3 --start 30 --calls 30 --loss 100 --seconds 1 --from {lab.CLIENT4} --from {lab.CLIENT4B} "
                 f"{lab.RELAY4} {lab.RELAY6}", hook) as process:
        result, text = finish(process)
    first, now = result["trials"][0], link()["stats64"]["tx"]
    expect("calls, lost, dropped, left", (first["calls"], first["lost"], first["dropped_here"], result["allocations_left"]),
           (30, 0, 0, 0))
    expect("datagrams of the kernel", kernel_datagrams(), datagrams)
    expect("generator", result["generator"], {"af_xdp": "copy", "driver": "veth", "link_mbit_per_second": 10000})

    # If its other end has XDP, a veth counts IP packets, and Ethernet adds 38 bytes to each.
    # It also counts the requests: each of the 45 allocations has 8 of 200 bytes at most.
    seen = now["bytes"] - wire["bytes"] + 38 * (now["packets"] - wire["packets"])
    told = first["wire_mbit_per_second"] * 1e6 / 8
    assert 0 < told <= seen <= told + 45 * 8 * 200, (told, seen)
    assert abs(first["link_percent"] - first["wire_mbit_per_second"] / 100) < 1e-6, first

    before, after = ([one["rx_packets"] for one in json.loads((DIR / name).read_text())] for name in ("before", "after"))
    received = [b - a for a, b in zip(before, after)]
    assert sum(received) >= first["sent"] > 0, (received, first)
    expect("shares", [round(share) for share in first["relay"]["worker_shares"]],
           [round(100 * count / sum(received)) for count in received])
    if first["verdict"] == "held":
        assert re.search(r"Mbit/s on the wire.*lost +0 of.*NICs +dropped 0\n  its workers +[\d.]+ [\d.]+ %", text, re.S), text
    for private in "11.0.0", "2a00:", lab.LAB_SECRET, lab.LAB_REALM, "relayctl", " c0":
        assert private not in text, text


@check("a relay that stands still loses packets, and its NIC's drops are in the result")
def _():
    dataplane, missed = lab.pid("dataplane"), sum(relay_counter("ports", "rx_missed"))
    hook = around_trial(f"kill -STOP {dataplane}", f"kill -CONT {dataplane}")
    try:
        with running(f"--threads 1 --start 60 --calls 60 --video 100 --seconds 0.7 --loss 100 {lab.RELAY4}", hook) as process:
            trials = finish(process)[0]["trials"]
    finally:
        os.kill(dataplane, signal.SIGCONT)
    expect("lost", trials[0]["lost"], trials[0]["sent"])
    assert 0 < trials[0]["relay"]["nic_drops"] <= sum(relay_counter("ports", "rx_missed")) - missed, trials


@check("frames that relayload has no room for are its own limit, and no loss of the relay")
def _():
    with running(f"--calls 1 --seconds 1.5 {lab.RELAY4}", around_trial(f"touch {DIR}/begun")) as process:
        lab.wait_for(lambda: (DIR / "begun").exists() and len(os.listdir(f"/proc/{process.pid}/task")) > 1, 10, "the trial")
        process.send_signal(signal.SIGSTOP)
        port = int(re.search(r":(\d+) ", lab.run_in("client", "ss", "-Hlun").stdout)[1])
        with lab.udp("relay", lab.RELAY4) as sock:
            for _ in range(10000):
                sock.sendto(b"noise", (lab.CLIENT4, port))
        process.send_signal(signal.SIGCONT)
        first = finish(process)[0]["trials"][0]
    expect("verdict, lost", (first["verdict"], first["lost"]), ("generator", 0))
    assert first["dropped_here"] >= 10000 - 8192, first


@check("the machine keeps its other traffic, and SIGINT and SIGKILL both leave the interface as it was")
def _():
    before = settings()
    for number in signal.SIGINT, signal.SIGKILL:
        with running(f"--threads 2 --calls 4 --paired 100 --seconds 500 {lab.RELAY4} {lab.RELAY6}") as process:
            lab.wait_for(lambda: lab.status()["allocations"] == 8, 10, "the calls")
            assert "xdp" in link(), link()
            lab.wait_for(lambda: pinned(process.pid) == 2, 10, "two pinned threads")
            ip("relay", "neighbour flush dev r0")
            taken = int(re.search(r":(\d+) ", lab.run_in("client", "ss", "-4Hlun").stdout)[1])
            for here, port in (lab.CLIENT4, 0), (lab.CLIENT6, 0), (lab.CLIENT4B, taken):
                there = lab.RELAY6 if ":" in here else lab.RELAY4
                with lab.udp("client", here, port) as ours, lab.udp("relay", there) as theirs:
                    theirs.sendto(b"other", lab.endpoint(ours))
                    expect(here, lab.receive(ours, 10)[0], b"other")
            with lab.namespace("client"), socket.create_server((lab.CLIENT4, taken)), lab.namespace("relay"):
                socket.create_connection((lab.CLIENT4, taken), 10).close()
            assert "another program uses XDP" in refusal(lab.RELAY4)
            process.send_signal(number)
            expect("exit status", process.wait(60), 130 if number == signal.SIGINT else -number)
        lab.wait_for(lambda: settings() == before, 3, settings)
        if number == signal.SIGINT:
            lab.wait_for(lambda: lab.status()["allocations"] == 0, 3, "the relay to be empty")


def expect_requests(addresses, interface):
    """The kernel takes a datagram only with the right MAC address, VLAN and checksums."""
    for address in addresses:
        with lab.udp("relay", address, 5000) as server, running(f"--calls 1 [{address}]:5000", interface=interface):
            expect(address, (lab.receive(server, 60)[0] or b"")[:2], b"\x00\x03")


@check("frames go to the kernel's next hop")
def _():
    ip("relay", "address add 11.0.9.1/32 dev lo", "address add 11.0.9.2/32 dev lo", "address add 2a00:b10c:9::1/128 dev lo")
    lab.run_in("relay", "sysctl", "-w", "net.ipv4.conf.r0.arp_ignore=1")
    ip("client", f"route add 11.0.9.1 via {lab.RELAY4}", f"route add 11.0.9.2 via inet6 {GATEWAY6} dev c0",
       f"route add 2a00:b10c:9::1 via {GATEWAY6} dev c0", "neighbour flush dev c0")
    expect_requests(["11.0.9.1", "11.0.9.2", "2a00:b10c:9::1"], "c0")


def refuse_allocations(server):
    """Answers the requests of a call's two clients with error 403."""
    for _ in range(2):
        request, source = lab.receive(server, 60)
        server.sendto(b"\x01\x13\x00\x08" + request[4:20] + b"\x00\x09\x00\x04\x00\x00\x04\x03", source)


@check("a thread without calls hands over the answers that come to its queue")
def _():
    all_cpus = re.search(r"Cpus_allowed:\s+(\S+)", pathlib.Path("/proc/self/status").read_text())[1]
    on_last_queue = f"echo {all_cpus} >/sys/class/net/r0/queues/tx-3/xps_cpus"
    expect("XPS", lab.run_in("relay", "sh", "-c", on_last_queue).stderr, "")
    arguments = f"--threads 4 --calls 1 --paired 100 {lab.RELAY4}:5000"
    with lab.udp("relay", lab.RELAY4, 5000) as server, running(arguments) as process:
        # The third request is a repetition, so the other threads have long finished their own set-up.
        for _ in range(2):
            lab.receive(server, 60)
        refuse_allocations(server)
        message = finish(process)[0]["message"]
    assert "refused Allocate with error 403" in message, message


@check("a wrong interface, too many threads, no privilege and a wrong command are explained")
def _():
    assert "leaves by c0" in refusal(lab.RELAY4, interface="lo")
    assert "no single Ethernet NIC" in refusal(lab.CLIENT4)
    assert "at most 4" in refusal(f"--threads 5 {lab.RELAY4}")
    assert "needs root" in refusal(lab.RELAY4, relayctl=RELAYCTL, wrapper=("setpriv", "--bounding-set=-all"))
    assert "the command failed" in refusal(lab.RELAY4, relayctl="false")
    assert "other than relayctl's JSON" in refusal(lab.RELAY4, relayctl="echo")


@check("if the driver refuses XDP, the kernel runs the program")
def _():
    # A veth refuses XDP if its other end has a jumbo MTU.
    ip("client", "link add j0 type veth peer name j1 mtu 9000 netns " + lab.NS_RELAY, "link set j0 up",
       "address add 11.0.8.2/24 dev j0")
    ip("relay", "link set j1 up", "address add 11.0.8.1/24 dev j1")
    with lab.udp("relay", "11.0.8.1", 5000) as server, running("--calls 1 --paired 100 11.0.8.1:5000", interface="j0") as process:
        refuse_allocations(server)
        result = finish(process)[0]
    assert result["generator"]["af_xdp"] == "generic" and "error 403" in result["message"], result


@check("calls go through a VLAN")
def _():
    if lab.run_in("client", "ip", "link", "add", "link", "c0", "name", "c0.300", "type", "vlan", "id", "300").returncode:
        print("skipped: this kernel has no VLANs; make test-kernel runs this check")
        return
    ip("client", "address flush dev c0 scope global", "link set c0.300 up", f"address add {lab.CLIENT4}/24 dev c0.300",
       f"address add {lab.CLIENT6}/64 dev c0.300")
    ip("relay", "address flush dev r0 scope global", "link add link r0 name r0.300 type vlan id 300", "link set r0.300 up",
       f"address add {lab.RELAY4}/24 dev r0.300", f"address add {lab.RELAY6}/64 dev r0.300")
    lab.run_in("client", "ethtool", "-K", "c0", "txvlan", "off")
    expect_requests([lab.RELAY4, lab.RELAY6], "c0.300")
    with running(f"--threads 2 --calls 4 --ipv6 50 --video 0 --seconds 1 {lab.RELAY4} {lab.RELAY6}", around_trial()) as process:
        first = finish(process)[0]["trials"][0]
    assert first["sent"] > 0 and first["lost"] == 0, first


lab.run_checks()
