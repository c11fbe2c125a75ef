#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""Whatever `ip` does to the kernel's routes, the relay sends where the kernel would.

       relay namespace                              far namespace
    +-------------------------+ 10.1.0.0/24      +------------------+
    | fake_dataplane       r0 |==================| v0  .2 to .5     |
    | relay-controlplane   r1 |==================| v1  .2 to .5     |
    |              (not ours) m0--m1 10.3.0.0/24 +------------------+
    +-------------------------+ 10.2.0.0/24, fd01::/64, fd02::/64

Rounds of random commands, from a seed. After each, `ip route get` and what the control plane told the dataplane must
agree on a set of destinations. `test_routes_kernel.py SEED ROUNDS` repeats one."""
import ipaddress
import json
import os
import pathlib
import random
import subprocess
import sys
import tempfile

import lab

ROOT = pathlib.Path(__file__).resolve().parents[3]
BIN = os.environ.get("LAB_BIN", str(ROOT / "build/bin"))
RELAY, FAR = f"br{os.getpid()}-rk", f"br{os.getpid()}-rf"
SEED = int(sys.argv[1]) if len(sys.argv) > 1 else 1
ROUNDS = int(sys.argv[2]) if len(sys.argv) > 2 else 40
PREFIXES = {4: ["0.0.0.0/0", "20.0.0.0/8", "20.1.0.0/16", "20.1.2.0/24"],
            6: ["::/0", "fd50::/16", "fd50:1::/32", "fd50:1:2::/48"]}
DESTINATIONS = ["20.1.2.3", "20.1.9.9", "20.9.9.9", "99.1.1.1", "10.1.0.3", "10.2.0.77", "10.3.0.9",
                "fd50:1:2::3", "fd50:1:9::9", "fd50:9::9", "2001:db8::1", "fd01::3"]


def ip(where, *lines):
    """Each line a command; those that the kernel refuses do nothing. Returns how many it took."""
    done = subprocess.run(["ip", "-n", where, "-force", "-batch", "-"], input="\n".join(lines) + "\n", text=True,
                          capture_output=True, check=False)
    return len(lines) - done.stderr.count("Command failed")


def gateway(dice, family, link=None):
    link, host = link or dice.choice("12"), dice.randint(2, 5)
    return f"via 10.{link}.0.{host} dev r{int(link) - 1}" if family == 4 else f"via fd0{link}::{host} dev r{int(link) - 1}"


def way(dice, family):
    kind = dice.random()
    if kind < 0.6:
        return gateway(dice, family)
    if kind < 0.8:
        return f"nexthop {gateway(dice, family, '1')} nexthop {gateway(dice, family, '2')}"
    if kind < 0.87:
        return "dev m0"
    return f"nhid {dice.choice([31, 32, 33] if family == 4 else [61, 62, 63])}"


def command(dice):
    family = dice.choice([4, 6])
    objects, kind = (30, dice.random()) if family == 4 else (60, dice.random())
    if kind < 0.06:
        return [f"link set r{dice.choice('01')} {dice.choice(['down', 'up'])}"]
    if kind < 0.16:
        number = objects + dice.randint(1, 2)
        return [f"nexthop {dice.choice(['add', 'replace', 'del'])} id {number} {gateway(dice, family)}"]
    if kind < 0.22:
        return [f"nexthop {dice.choice(['add', 'replace'])} id {objects + 3} group {objects + 1}/{objects + 2}"]
    prefix = dice.choice(PREFIXES[family])
    metric = f" metric {dice.choice([5, 6])}"
    if kind < 0.45:
        return [f"route del {prefix}{metric if dice.random() < 0.5 else ''}"]
    if kind < 0.5:
        return [f"route {dice.choice(['add', 'append', 'prepend'])} unreachable {prefix}{metric}"]
    verb = dice.choice(["add", "append", "prepend", "replace"])
    return [f"route {verb} {prefix} {way(dice, family)}{metric}"]


def kernel_goes(destination):
    """(gateway or "", interface), or None: the packet does not leave."""
    out = subprocess.run(["ip", "-n", RELAY, "-j", "route", "get", destination], text=True, capture_output=True, check=False)
    route = json.loads(out.stdout)[0] if out.returncode == 0 and out.stdout.strip() else {}
    if not route or route.get("type", "unicast") != "unicast" or route.get("dev") not in ("r0", "r1"):
        return None
    return route.get("gateway") or route.get("via", {}).get("host", ""), route["dev"]


def told(state_file):
    """Routes and the indices of links that are up, as the dataplane was told."""
    routes, up = [], set()
    for line in state_file.read_text().splitlines():
        words = line.split()
        if words[0] == "route":
            routes.append((ipaddress.ip_network(words[1]), words[2]))
        elif words[0] == "link" and words[-1] == "up=1":
            up.add(words[1])
    return routes, up


def relay_goes(destination, state_file, names):
    """All that a flow to there may get: a set of what kernel_goes returns."""
    routes, up = told(state_file)
    address = ipaddress.ip_address(destination)
    holding = [r for r in routes if r[0].version == address.version and address in r[0]]
    if not holding:
        return {None}
    hops = max(holding, key=lambda r: r[0].prefixlen)[1]
    ways = {(hop.split("@")[0], names[hop.split("@")[1]]) for hop in hops.split(",")
            if "@" in hop and hop.split("@")[1] in up}
    return ways or {None}


def agree(state_file, names):
    wrong = []
    for destination in DESTINATIONS:
        kernel, relay = kernel_goes(destination), relay_goes(destination, state_file, names)
        if kernel not in relay:
            wrong.append(f"{destination}: the kernel {kernel}, the relay {relay}")
    return wrong


def set_up():
    for name in (RELAY, FAR):
        subprocess.run(["ip", "netns", "add", name], check=True)
        subprocess.run(["ip", "netns", "exec", name, "sysctl", "-qw", "net.ipv6.conf.default.accept_dad=0",
                        "net.ipv6.conf.all.keep_addr_on_down=1", "net.ipv6.conf.default.keep_addr_on_down=1"], check=True)
    links = ["link set lo up", "link add m0 type veth peer name m1", "link set m0 up", "link set m1 up",
             "address add 10.3.0.1/24 dev m0"]
    far = ["link set lo up"]
    for n in (0, 1):
        links += [f"link add r{n} type veth peer name v{n} netns {FAR}", f"link set r{n} up",
                  f"address add 10.{n + 1}.0.1/24 dev r{n}", f"address add fd0{n + 1}::1/64 dev r{n}"]
        far += [f"link set v{n} up"]
        for host in range(2, 6):
            far += [f"address add 10.{n + 1}.0.{host}/24 dev v{n}", f"address add fd0{n + 1}::{host}/64 dev v{n}"]
    ip(RELAY, *links)
    ip(FAR, *far)
    out = subprocess.run(["ip", "-n", RELAY, "-j", "link"], text=True, capture_output=True, check=True).stdout
    return {str(link["ifindex"]): link["ifname"] for link in json.loads(out)}


def main(folder, started):
    names, dice, state_file = set_up(), random.Random(SEED), folder / "state"
    (folder / "relay.conf").write_text(f"[node]\nrun = {folder}\nstate = {folder}/node\n[dataplane]\nport = af_xdp:r0\n"
                                       "port = af_xdp:r1\n[address]\nlisten = 10.1.0.1\n[turn]\nauth = open\n")
    inside = ["ip", "netns", "exec", RELAY]
    with open(folder / "log", "w", encoding="utf-8") as log:
        started.append(subprocess.Popen([*inside, "/usr/bin/python3", str(ROOT / "tests/system/fake_dataplane.py"),
                                         str(folder / "dataplane.sock"), str(state_file), "r0", "r1"],
                                        stdin=subprocess.PIPE, stdout=log, stderr=log))
        started.append(subprocess.Popen([*inside, f"{BIN}/relay-controlplane", "-c", str(folder / "relay.conf")],
                                        stdout=log, stderr=log))
    lab.wait_for(lambda: state_file.exists() and "synced 1" in state_file.read_text(), 20, "the control plane's routes")
    history, taken = [], 0
    for number in range(ROUNDS):
        commands = [line for _ in range(dice.randint(1, 6)) for line in command(dice)]
        history = history[-40:] + commands
        taken += ip(RELAY, *commands)
        try:
            lab.wait_for(lambda: not agree(state_file, names), 20, "both to agree")
        except AssertionError:
            print("\n".join(history), "", *agree(state_file, names), sep="\n")
            subprocess.run(["ip", "-n", RELAY, "route"], check=False)
            subprocess.run(["ip", "-n", RELAY, "-6", "route"], check=False)
            subprocess.run(["ip", "-n", RELAY, "nexthop"], check=False)
            print(state_file.read_text())
            return f"seed {SEED}, round {number}: they differ"
    assert taken > ROUNDS, f"the kernel took only {taken} commands"
    print(f"seed {SEED}: {ROUNDS} rounds, {taken} commands, the relay goes where the kernel goes")
    return 0


def run():
    started = []
    with tempfile.TemporaryDirectory() as folder:
        try:
            return main(pathlib.Path(folder), started)
        finally:
            for process in reversed(started):
                process.terminate()
                process.wait()
            for name in (RELAY, FAR):
                subprocess.run(["ip", "netns", "del", name], check=False)


sys.exit(run())
