#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""`relayctl setup --replace` on a configured relay, and `config reserve` and `release`: neither takes away what is somebody
else's. No daemon runs."""
import json
import pathlib
import socket
import subprocess

import lab
from lab import check, expect

lab.enter(listen="v4", quiet=1)
if lab.coturn():
    lab.skip("this is about our own programs")
lab.shell("lab_stop controlplane; lab_stop dataplane")
FILE = pathlib.Path(lab.LAB_DIR, "again.conf")
OLD = f"""[node]
run = {lab.LAB_DIR}/run
[dataplane]
port = af_xdp:gone0
workers = 7
mappings = 4000000
[address]
listen = 10.0.0.5 external=11.9.0.9
port = 443
relay-ports = 50000-50999
[turn]
realm = turn.example.org
auth = rest static
secret = first-0123456789abcdef
# Until the phones have the first.
secret = "second; # 0123456789abcdef"
user = phone:its-own-password
[Peers]
DENY = 11.7.0.0/16
[guard]
block = 11.8.0.0/16
[federation]
mode = closed
peer = W8F+RIOgn+/Jf+Ork2JmlbZoGTZMOyWEg+P6PfTxdHE= 11.0.9.1
"""
OF_MACHINE = {"dataplane": ["port", "workers", "cores", "memory", "hugepages", "idle"], "address": ["listen", "external"]}


def relayctl(*words, before="true"):
    return lab.run_in("relay", "unshare", "-mu", "sh", "-c", f'{before} && exec "$@"', "sh", lab.LAB_BIN + "/relayctl", *words,
                      stdin=subprocess.DEVNULL)


def write(content):
    FILE.write_bytes(content if isinstance(content, bytes) else content.encode())
    FILE.chmod(0o600)


def understood():
    """The configuration, without what is about the machine."""
    done = relayctl("-j", "config", "show", str(FILE))
    expect(f"config show ({done.stderr})", done.returncode, 0)
    return {section: {key: value for key, value in keys.items() if key not in OF_MACHINE.get(section, [])}
            for section, keys in json.loads(done.stdout).items()}


def again(before="true"):
    done = relayctl("setup", "--replace", "--file", str(FILE), before=before)
    expect(f"setup ({done.stderr})", done.returncode, 0)
    return done.stderr


@check("all stays that is not about the machine, also of a file from Windows")
def _():
    for content in OLD, OLD.replace("\n", "\r\n").encode("utf-16"):
        write(content)
        before = understood()
        said = again()
        expect("the configuration", understood(), before)
        text = FILE.read_text()
        expect("secrets and their comment", OLD[OLD.index("secret = first"):OLD.index("[Peers]")] in text, True)
        expect("the machine's", (f"listen = {lab.RELAY4}\n" in text, "gone0" in text, "10.0.0.5" in text), (True, False, False))
        expect(f"memory fits the tables ({said})", "memory =" in said, False)
        again()
        expect("a second time", FILE.read_text(), text)


CHOSEN = f"""# Managed by the voice team.

[dataplane]
# The driver hangs with XDP.
port = af_packet:r0
workers = 3

#idle = poll

# Ask the network team first.
[address]
# Ours.
listen = {lab.RELAY4}
listen = 11.0.0.77 home
listen = 11.9.9.9 entrance
[turn]
auth = rest
# Rotated in May.
secret = first-0123456789abcdef
tenant = acme secret=acme-0123456789abcdef
[front]
metrics = 127.0.0.1:9999
# The end.
"""


def lost_by(*words):
    """Returns the lines that a run removes. It has to print each changed setting, and a second run must change nothing."""
    old = FILE.read_text().splitlines()
    done = relayctl(*words, "--replace", "--file", str(FILE))
    expect(f"{words} ({done.stderr})", (done.returncode, "0123456789abcdef" in done.stdout), (0, False))
    new = FILE.read_text().splitlines()
    for line in set(old) ^ set(new):
        assert line[:1] in "#[" or f"] {'secret' if line.startswith('secret') else line}\n" in done.stdout, (line, done.stdout)
    changes = json.loads(relayctl("-j", *words, "--replace", "--file", str(FILE)).stdout)["changes"]
    expect("a second time", (changes, FILE.read_text().splitlines()), ([], new))
    return [line for line in old if line not in new]


@check("setup and import keep comments, the port type and a site's addresses, and print each change")
def _():
    lab.run_in("relay", "ip", "address", "add", "11.0.0.77/32", "dev", "r0")
    for text in CHOSEN.replace("af_packet:r0", "socket"), CHOSEN:
        write(text)
        expect("setup", (lost_by("setup"), lost_by("setup", "r0")), ([], []))
    write(CHOSEN)
    theirs = FILE.with_name("turnserver.conf")
    theirs.write_text(f"use-auth-secret\nstatic-auth-secret=other-0123456789abcdef\nlistening-ip={lab.RELAY4}\nno-tls\n")
    expect("import", lost_by("config", "import", str(theirs)), ["secret = first-0123456789abcdef"])
    assert "# Rotated in May.\nsecret = other" in FILE.read_text()
    write(CHOSEN.replace(":r0", ":gone0").replace(f"{lab.RELAY4}\nlisten =", "10.0.0.5"))
    expect("another machine", lost_by("setup"), ["port = af_packet:gone0", "workers = 3", "listen = 10.0.0.5 11.0.0.77 home"])
    expect("in their place", [FILE.read_text().count(part) for part in ("af_packet:r0", "11.0.0.77", ".77 home")], [1, 1, 1])
    lab.run_in("relay", "ip", "address", "del", "11.0.0.77/32", "dev", "r0")


@check("import keeps limits and denied peers, and a repeat keeps the old file")
def _():
    text = CHOSEN + "[turn]\nquota = 7\nprefix-quota = 100\ntotal-quota = 900\n[peers]\ndeny = 11.7.0.0/16\n"
    write(text)
    theirs = FILE.with_name("turnserver.conf")
    theirs.write_text("static-auth-secret=first-0123456789abcdef\ntotal-quota=50\ndenied-peer-ip=11.6.0.1\n")
    expect("import", lost_by("config", "import", str(theirs)), ["total-quota = 900"])
    expect("denied peers", len(understood()["peers"]["deny"]), 2)
    expect("the old file", pathlib.Path(f"{FILE}.old").read_text(), text)


@check("a socket that is open during setup leaves no setting")
def _():
    for text in OLD, OLD.replace("relay-ports", "#"):
        write(text)
        before = understood()
        with lab.udp("relay", lab.RELAY4, 50500):
            again()
        expect("the configuration", understood(), before)


@check("a line with a mistake is named, and costs nothing else")
def _():
    write(OLD)
    before = understood()
    write(OLD.replace("user =", "qouta = 12\nuser =") + "[fedaration]\nmode = open\n")
    said = again()
    expect(f"named ({said})", ("line 17 of the old file is left out: [turn] qouta" in said, "[fedaration]" in said), (True, True))
    expect("the configuration", (understood(), "first-0123456789abcdef" in FILE.read_text()), (before, True))
    expect("the file's end", FILE.read_text().splitlines()[-2:], ["# [turn] qouta = 12", "# [fedaration] mode = open"])
    write(OLD.replace("its-own-password", "a-long-password"))
    expect("without its only user", ("removed from [turn] auth" in again(), "auth = rest\n" in FILE.read_text()), (True, True))


@check("a new secret is told of")
def _():
    write("[turn]\nauth = rest\nsecret = change-me\n")
    expect("told", "the secret is new" in again(), True)
    expect("not a second time", "secret" in again(), False)


@check("lines that do not fit the machine leave the file as it is")
def _():
    write(OLD + "[turn]\ndefault-family = ipv6\n")
    lab.run_in("relay", "ip", "-6", "address", "flush", "scope", "global")
    done = relayctl("setup", "--replace", "--file", str(FILE))
    expect(f"setup ({done.stderr})", (done.returncode, "default-family" in done.stderr), (1, True))
    expect("the file", FILE.read_text(), OLD + "[turn]\ndefault-family = ipv6\n")


@check("any host name")
def _():
    for name in "n" * 45, "N" * 64, "_", "node_7.example.org":
        FILE.unlink()
        again(f"echo {name} >/proc/sys/kernel/hostname")
        expect(name, understood()["node"]["name"], name.lower().replace("_", "").split(".")[0][:63] or "relay")


@check("setup offers the import of a file of coturn that has credentials")
def _():
    for line, offered in ("syslog", False), ("static-auth-secret=its-secret", True):
        said = relayctl("setup", before=f"mount -t tmpfs none /etc && echo {line} >/etc/turnserver.conf").stderr
        expect(line, "relayctl config import /etc/turnserver.conf --replace" in said, offered)


def local_ports():
    return lab.run_in("relay", "sysctl", "-n", "net.ipv4.ip_local_port_range", "net.ipv4.ip_local_reserved_ports").stdout.split()


def reserve(ports):
    write(OLD.replace("50000-50999", ports).replace("port = 443", "stun-ports = 0\nport = 443\nalternate-port = 444"))
    return relayctl("config", "reserve", str(FILE))


@check("config reserve leaves the machine ports of its own, and config release takes all back")
def _():
    lab.run_in("relay", "sysctl", "-w", "net.ipv4.ip_local_port_range=32768 60999", "net.ipv4.ip_local_reserved_ports=8080,60000")
    before = local_ports()
    expect("a wide range", (reserve("32769-65535").returncode, local_ports()), (0, ["16385", "60999", "8080,32769-65535"]))
    with lab.namespace("relay"):
        sockets = [socket.socket(socket.AF_INET, socket.SOCK_DGRAM) for _ in range(100)]
    for one in sockets:
        one.connect((lab.CLIENT4, 53))
        one.close()
    expect("a narrow one again", (reserve("50000-50999").returncode, local_ports()),
           (0, ["32768", "60999", "8080,50000-50999,60000"]))
    refused = reserve("10000-65535")
    expect("too wide", (refused.returncode, "narrow [address] relay-ports" in refused.stderr), (1, True))
    reserve("32769-65535")
    for _ in range(2):
        expect("release", (relayctl("config", "release", str(FILE)).returncode, local_ports()), (0, before))


lab.run_checks()
