#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""Setup and the import choose the socket port if the firewall restricts or rewrites the relay's UDP by address, and only then.

    client == r0 relay, with a firewall r1 == peer

The usual rules have the form that Docker 28, ufw 0.36 and fail2ban 1.1 give them. The real nft and iptables load them.
Each ruleset of iptables runs twice: in nf_tables, and with iptables-legacy.
"""
import errno
import os
import pathlib
import re
import socket
import subprocess

import lab
from fixtures.restart_lab import Call, run
from lab import check, expect

lab.enter(quiet=1)
if lab.coturn():
    lab.skip("this is about our own programs")
FILE = pathlib.Path(lab.LAB_DIR, "chosen.conf")
OPEN = "udp dport { 3478-3495, 49152-65535 } accept"
os.environ["XTABLES_LOCKFILE"] = f"{lab.LAB_DIR}/xtables.lock"
HAS_LEGACY = lab.run_in("peer", "sh", "-c", "iptables-legacy -S && ip6tables-legacy -S").returncode == 0
# A table of x_tables cannot be deleted.
FLUSH = """nft flush ruleset
for ip in ip ip6; do
    if grep -qs . /proc/net/${ip}_tables_names; then
        ${ip}tables-legacy-save | sed '/^-A/d; /^:[^ ]* - /d; s/ DROP / ACCEPT /' | ${ip}tables-legacy-restore
    fi
done"""


def nft(hook, rules, policy="accept", kind="filter", more=""):
    return f"nft 'table inet t {{ {more}\n chain c {{ type {kind} hook {hook} priority 0; policy {policy}; {rules}; }}; }}'"


def iptables(table, *rules, command="iptables-nft"):
    chains = {name for rule in rules for name in re.findall(r"-[Ajg] ([a-z][\w-]*|DOCKER)", rule)}
    lines = [f"*{table}", *(f":{name} -" for name in chains), *rules, "COMMIT"]
    return f"{command}-restore --noflush <<'END'\n" + "\n".join(lines) + "\nEND"


def ip6tables(table, *rules):
    return iptables(table, *rules, command="ip6tables-nft")


def legacy(script):
    return script.replace("tables-nft", "tables-legacy")


def ufw(*rules):
    return iptables(
        "filter", "-P INPUT DROP", "-A INPUT -j before", "-A INPUT -j after", "-A before -i lo -j ACCEPT",
        "-A before -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT", "-A before -m conntrack --ctstate INVALID -j DROP",
        "-A before -p udp --sport 67 --dport 68 -j ACCEPT", "-A before -j foreign",
        "-A foreign -m addrtype --dst-type LOCAL -j RETURN",
        "-A foreign -j DROP", "-A before -p udp -d 224.0.0.251 --dport 5353 -j ACCEPT", "-A before -j user",
        "-A after -m addrtype --dst-type BROADCAST -j DROP", "-A after -m limit --limit 3/min -j LOG",
        "-A user -p tcp --dport 22 -m conntrack --ctstate NEW -m recent --update --seconds 30 --hitcount 6 -j REJECT",
        "-A user -p tcp --dport 5432 -s 198.51.100.7 -j ACCEPT", "-A user -p udp --dport 161 -s 198.51.100.7 -j ACCEPT",
        *(f"-A user {rule}" for rule in rules))


def jail(protocol, ports):
    return iptables("filter", f"-A INPUT -p {protocol} -m multiport --dports {ports} -j ban", "-A ban -s 198.51.100.7 -j REJECT")


UFW_OPEN = "-p udp --dport 3478 -j ACCEPT", "-p udp -m multiport --dports 49152:65535 -j ACCEPT"
DOCKER = "\n".join([
    iptables("nat", "-A PREROUTING -m addrtype --dst-type LOCAL -j DOCKER", "-A DOCKER -i docker0 -j RETURN",
             "-A OUTPUT ! -d 127.0.0.0/8 -m addrtype --dst-type LOCAL -j DOCKER",
             "-A POSTROUTING -s 172.17.0.0/16 ! -o docker0 -j MASQUERADE",
             "-A POSTROUTING -o docker0 -m addrtype --src-type LOCAL -j MASQUERADE",
             "-A DOCKER ! -i docker0 -p tcp --dport 8080 -j DNAT --to-destination 172.17.0.2:80",
             "-A DOCKER ! -i docker0 -p udp --dport 50000:60000 -j DNAT --to-destination 172.17.0.3"),
    iptables("raw", "-A PREROUTING -d 172.17.0.2 ! -i docker0 -j DROP"),
    iptables("filter", "-P FORWARD DROP", "-A FORWARD -j DOCKER", "-A DOCKER -s 198.51.100.7 -j DROP")])
DENY, USUAL = ufw("-s 198.51.100.0/24 -j DROP", *UFW_OPEN), ufw(*UFW_OPEN) + "\n" + DOCKER
PIDFD_GETFD = 438
BANS = "set bans { type ipv4_addr; flags interval; }"
ADMIN = "ip saddr 198.51.100.7 accept"
FAST, RESTRICTS, REWRITES = None, "restricts", "rewrites"
RULESETS = [
    ("no rules", "true", FAST),
    ("Docker", DOCKER, FAST),
    ("ufw, closed", ufw(), FAST),
    ("ufw, open, with an administrator", ufw("-s 198.51.100.7 -j ACCEPT", *UFW_OPEN), FAST),
    ("fail2ban for ssh", jail("tcp", "22"), FAST),
    ("fail2ban for SIP", jail("udp", "5060,5061"), FAST),
    ("fail2ban by nft",
     nft("input", "tcp dport 22 ip saddr @bans reject; udp dport { 5060, 5061 } ip saddr @bans reject", more=BANS), FAST),
    ("an open range", nft("input", f"ct state vmap {{ established : accept, invalid : drop }}; {ADMIN}; {OPEN}", "drop"), FAST),
    ("forged loopback", nft("input", "iif != lo ip saddr 127.0.0.0/8 drop; iif != lo ip6 saddr ::1 drop"), FAST),
    ("another local address", nft("input", "ip daddr { 11.0.9.1, 11.0.9.5 } ip saddr 198.51.100.7 drop"), FAST),
    ("another interface", nft("input", 'iifname "wg*" ip saddr 198.51.100.7 drop'), FAST),
    ("WireGuard's port", nft("input", "udp dport 51820 ip saddr != 198.51.100.7 drop"), FAST),
    ("a redirect from 443", nft("prerouting", "udp dport 443 redirect to :3478", kind="nat"), FAST),
    ("masquerading", nft("postrouting", "oifname r0 meta nfproto ipv4 masquerade", kind="nat"), FAST),
    ("SNAT to the same address", iptables("nat", f"-A POSTROUTING -j SNAT --to-source {lab.RELAY4}"), FAST),
    ("another user", iptables("filter", "-A OUTPUT -m owner --uid-owner 4242 -d 10.0.0.0/8 -j REJECT"), FAST),
    ("ufw for IPv6", ip6tables(
        "filter", "-P INPUT DROP", "-A INPUT -i lo -j ACCEPT", "-A INPUT -m rt --rt-type 0 -j DROP",
        "-A INPUT -m state --state ESTABLISHED -j ACCEPT", "-A INPUT -s fe80::/10 -p icmpv6 -m hl --hl-eq 1 -j ACCEPT",
        "-A INPUT -s fe80::/10 -d fe80::/10 -p udp --sport 547 --dport 546 -j ACCEPT", "-A INPUT -d ff02::fb -j ACCEPT"), FAST),
    ("rules that miss", iptables("filter", *(f"-A INPUT -s 198.51.100.7 {rule}" for rule in (
        "-i wg+ -j DROP", "-i r -j DROP", "! -i r+ -j DROP", "! -p udp -j DROP", "-d 11.0.9.0/25 -j DROP",
        "-m comment --comment counts", "-m state --state INVALID -j DROP")),
        "-A INPUT -s 127.0.0.0/8 -j DROP", "-A OUTPUT -o wg0 -d 10.0.0.0/8 -j DROP"), FAST),
    *((f"a goto of {tool.__name__}", tool("filter", "-A INPUT -g open", f"-A INPUT -s {source} -j DROP", "-A open -j LOG"), FAST)
      for tool, source in ((iptables, "198.51.100.7"), (ip6tables, "2001:db8::7"))),
    ("SNAT of replies", iptables("nat", "-A POSTROUTING -p udp --sport 3478 -j SNAT --to-source 203.0.113.9"), FAST),
    ("ufw deny from", DENY, RESTRICTS),
    ("ufw allow from", ufw("-p udp --dport 3478 -s 198.51.100.0/24 -j ACCEPT", UFW_OPEN[1]), RESTRICTS),
    ("fail2ban for TURN", jail("udp", "3478,5349"), RESTRICTS),
    ("an empty set of bans", nft("input", "meta l4proto { tcp, udp } ip saddr @bans reject", more=BANS), RESTRICTS),
    ("peers of one network",
     nft("input", "udp dport 3478 accept; udp dport 49152-65535 ip saddr 10.0.0.0/8 accept", "drop"), RESTRICTS),
    ("no private peers", iptables("filter", "-A OUTPUT -p udp -m iprange --dst-range 10.0.0.0-10.9.9.9 -j REJECT"), RESTRICTS),
    ("IPv6", ip6tables("filter", "-A OUTPUT -d fc00::/7 -j DROP"), RESTRICTS),
    ("one IPv6 address", ip6tables("raw", f"-A PREROUTING -i r+ -p udp ! -s 2001:db8::/32 -d {lab.RELAY6} -j DROP"), RESTRICTS),
    ("a rule behind a jump", iptables("mangle", "-A INPUT -j empty", "-A INPUT", "-A INPUT -s 198.51.100.7 -j DROP"), RESTRICTS),
    ("a return for friends",
     nft("input", "iifname vmap { r0 : jump d }", more="chain d { ip saddr 10.0.0.0/8 return; drop; }"), RESTRICTS),
    ("a map of addresses", nft("prerouting", "ip saddr vmap { 198.51.100.7 : drop }"), RESTRICTS),
    ("a meter", nft("input", "udp dport 3478 meter m { ip saddr limit rate over 9/second } drop"), RESTRICTS),
    ("netdev", "nft 'table netdev t { chain c { type filter hook ingress device r0 priority 0; ip saddr 198.51.100.7 drop; }; }'",
     RESTRICTS),
    ("a hairpin", iptables("nat", f"-A OUTPUT -d 203.0.113.9 -j DNAT --to-destination {lab.RELAY4}"), REWRITES),
    ("SNAT", iptables("nat", "-A POSTROUTING -o r0 -j SNAT --to-source 203.0.113.9"), REWRITES),
    ("SNAT by nft", nft("postrouting", "ip daddr 10.0.0.0/8 snat ip to 10.0.0.1", kind="nat"), REWRITES),
    ("the listen port to a container", nft("prerouting", "udp dport 3478 dnat ip to 172.17.0.2", kind="nat"), REWRITES),
]


def load(script):
    done = lab.run_in("relay", "sh", "-ec", f"{FLUSH}\n{script}")
    expect(f"{script}: {done.stderr}", done.returncode, 0)


def relayctl(*words):
    done = lab.run_in("relay", f"{lab.LAB_BIN}/relayctl", *words, "--file", str(FILE), stdin=subprocess.DEVNULL)
    expect(f"{words}: {done.stderr}", done.returncode, 0)
    return done


def ports(text):
    return re.findall(r"(?m)^port = (socket|af_\S+)", text)


def again(*words):
    said = relayctl(*words or ["setup"], "--replace").stderr
    return ports(FILE.read_text()), said


def legacy_tables():
    return lab.run_in("relay", "cat", "/proc/net/ip_tables_names", "/proc/net/ip6_tables_names").stdout.split()


def legacy_check(title):
    if HAS_LEGACY:
        return check(title)
    print(f"iptables-legacy does not work with this kernel\n[  SKIPPED ] {title}")
    return lambda _: None


def warned():
    return [text for text in lab.status()["warnings"] if "firewall" in text]


def status_follows(script, place, usual):
    load(script)
    assert place in lab.wait_for(warned, 30, "the warning")[0], warned()
    load(usual)
    lab.wait_for(lambda: not warned(), 30, "the warning to go")


def judge(rulesets):
    seen = []
    for name, script, _effect in rulesets:
        load(script)
        done = relayctl("setup", "r0")
        effect = re.search(r"firewall (\w+) the relay's UDP.*For full speed", done.stderr)
        expect(f"{name}: the port", ports(done.stdout), ["socket" if effect else "af_xdp:r0"])
        seen.append((name, "unknown" if "too many to check" in done.stderr else effect and effect[1]))
    expect("wrong judgements", [one for one, (name, _, effect) in zip(seen, rulesets) if one != (name, effect)], [])


@check("status warns of a rule that comes later, and not of the usual ones")
def _():
    status_follows(DENY, "(chain user of table ip filter)", USUAL)


@legacy_check("status warns of iptables-legacy's rules, too, and reading them creates no table")
def _():
    before = legacy_tables()
    relayctl("setup", "r0")
    expect("tables", (before, legacy_tables()), ([], []))
    status_follows(legacy(ip6tables("raw", "-A OUTPUT -d fc00::/7 -j DROP")),
                   "(chain OUTPUT of table ip6 raw in iptables-legacy)", "true")
    expect("tables", legacy_tables(), ["raw"])
    status_follows(legacy(DENY), "(chain user of table ip filter in iptables-legacy)", legacy(USUAL))


@check("the control plane's sockets for iptables-legacy cannot send")
def _():
    process, refusals = lab.pid("controlplane"), []
    handle = os.pidfd_open(int(process))
    for link in pathlib.Path(f"/proc/{process}/fd").iterdir():
        copy = lab.LIBC.syscall(PIDFD_GETFD, handle, int(link.name), 0) if link.is_socket() else -1
        if copy < 0:
            continue
        with socket.socket(fileno=copy) as sock:
            if sock.family in (socket.AF_INET, socket.AF_INET6) and sock.getsockname()[1] == 0:
                try:
                    sock.sendto(b"x", ("127.0.0.1" if sock.family == socket.AF_INET else "::1", 9))
                except OSError as error:
                    refusals.append(error.errno)
    expect("refusals", refusals, [errno.EPIPE] * 2)
    run("lab_stop controlplane; lab_stop dataplane; rm -f $LAB_DIR/run/*.sock")


@check("each ruleset gets its port type")
def _():
    judge(RULESETS)


@legacy_check("each ruleset of iptables gets the same port type with iptables-legacy")
def _():
    deep = iptables("filter", "-A INPUT -j c0", *(f"-A c{i} -j c{i + 1}" for i in range(20)), "-A c20 -s 198.51.100.7 -j DROP")
    judge([*((name, legacy(script), effect) for name, script, effect in RULESETS if "tables-nft" in script),
           ("chains of one name in both", ufw("-j ACCEPT") + "\n" + legacy(DENY), RESTRICTS),
           ("more jumps than nf_tables allows", legacy(deep), "unknown")])


@check("setup follows the rules each time, unless the operator has chosen the port")
def _():
    load("true")
    expect("at first", again("setup", "r0")[0], ["af_xdp:r0"])
    load(nft("input", "ip saddr 198.51.100.7 drop"))
    expect("with a rule", again()[0], ["socket"])
    expect("once more", (again()[0], FILE.read_text().count("For full speed")), (["socket"], 1))
    chosen = FILE.read_text()
    FILE.write_text(chosen.replace("port = socket", "port = af_xdp:r0"))
    kept, said = again()
    expect("the operator's port", (kept, "the relay's packets bypass it" in said), (["af_xdp:r0"], True))
    FILE.write_text(chosen)
    load("true")
    expect("without the rule", ("af_xdp:r0" in again()[0], "For full speed" in FILE.read_text()), (True, False))


@check("the import judges coturn's ports, and the relay then obeys the rules")
def _():
    coturn = pathlib.Path(lab.LAB_DIR, "turnserver.conf")
    coturn.write_text(f"listening-ip={lab.RELAY4}\nlistening-ip={lab.RELAY6}\nmin-port=20000\nmax-port=20999\n"
                      f"lt-cred-mech\nrealm=lab\nuser={lab.LAB_USER}:{lab.LAB_PASSWORD}\n")
    scripts = [nft("input", f"ip saddr {lab.CLIENT4B} udp dport 20000-20999 drop")]
    if HAS_LEGACY:
        scripts.append(legacy(iptables("filter", f"-A INPUT -s {lab.CLIENT4B} -p udp --dport 20000:20999 -j DROP")))
    for script in scripts:
        load(script)
        FILE.unlink()
        expect("the port", again("config", "import", str(coturn))[0], ["socket"])
    load(nft("input", f"ip saddr {lab.CLIENT4B} drop"))
    folders = f"[node]\nrun = {lab.LAB_DIR}/run\nstate = {lab.LAB_DIR}/state\n[dataplane]\nhugepages = no\n"
    pathlib.Path(lab.LAB_CONFIG).write_text(re.sub(r"(?m)^(cores|hugepages) = .*\n", "", FILE.read_text()) + folders)
    run("lab_relay_start")
    blocked = lab.client(lab.CLIENT4B)
    blocked.send_raw(blocked.message(1))
    Call().goes_on()
    expect("an answer to the blocked client", lab.receive(blocked.sock, 0.01)[0], None)


lab.run_checks()
