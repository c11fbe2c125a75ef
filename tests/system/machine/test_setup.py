#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""`relayctl setup --write` on a machine that knows nothing of the lab: both daemons start with what it wrote, and a client
with a credential of `relayctl credential` is served. Then the machine changes, and `status` and the log say so.

    client, peer == switch == r0 relay machine (its own /etc, /run, /var/lib) x0 == nowhere

At the end the relay's namespace is a cloud provider's, and the machine behind it has a private address:

    client, peer == switch == r0 relay (11.0.0.9 <-> 10.0.0.5) v1 == v0 cloud machine
"""
import base64
import contextlib
import hmac
import json
import os
import pathlib
import re
import subprocess
import time

import lab
import native
import native_lab
from lab import expect
from turn_client import long_term_key

lab.enter(one_segment=1)
if lab.coturn():
    lab.skip("this is about our own programs")


class Machine:
    """A namespace with files of its own, in which programs find the places that they have when installed."""

    def __init__(self, where):
        self.log = os.path.join(lab.LAB_DIR, f"{where}-control.log")
        self.where = where
        self.holder = subprocess.Popen(
            ["ip", "netns", "exec", f"{lab.LAB_NAME}-{where}", "unshare", "-m", "sh", "-c",
             "for d in /etc /run /var/lib; do mount -t tmpfs none $d || exit 1; done; mkdir /etc/blindrelay; echo;"
             " exec sleep 600"],
            stdout=subprocess.PIPE)
        self.holder.stdout.readline()
        self.daemons = []

    def command(self, program, *arguments):
        return ["nsenter", "-t", str(self.holder.pid), "-m", "-n", os.path.join(lab.LAB_BIN, program), *arguments]

    def run(self, program, *arguments):
        return subprocess.run(self.command(program, *arguments), text=True, capture_output=True, check=False, timeout=30,
                              stdin=subprocess.DEVNULL)

    def answer(self, text):
        """What `relayctl setup` prints when somebody at a terminal answers its question."""
        keyboard, terminal = os.openpty()
        os.write(keyboard, text.encode())
        try:
            return subprocess.run(self.command("relayctl", "setup"), stdin=terminal, stderr=terminal, stdout=subprocess.PIPE,
                                  text=True, check=True, timeout=30).stdout
        finally:
            os.close(terminal)
            os.close(keyboard)

    def serve(self):
        """Starts both daemons with what is installed, and waits until they serve."""
        for program, log in (("relay-dataplane", os.path.join(lab.LAB_DIR, f"{self.where}-data.log")),
                             ("relay-controlplane", self.log)):
            with open(log, "w") as out:
                self.daemons.append(subprocess.Popen(self.command(program, "-c", "/etc/blindrelay/blindrelay.conf"),
                                                     stdout=out, stderr=out, stdin=subprocess.DEVNULL))
        lab.wait_for(lambda: self.status()["state"] == "serving", 30, "the relay to serve")

    def log_says(self, text):
        with open(self.log) as log:
            return text in log.read()

    def path(self, path):
        """The file as this process reaches it."""
        return f"/proc/{self.holder.pid}/root{path}"

    def read(self, path):
        with open(self.path(path)) as file:
            return file.read()

    def status(self):
        answer = self.run("relayctl", "-j", "status")
        return json.loads(answer.stdout) if answer.stdout else {"state": "", "warnings": []}

    def warns(self, *words):
        return any(all(word in text for word in words) for text in self.status()["warnings"])

    def end(self):
        """Ends what runs there, and forgets its files."""
        for process in [*reversed(self.daemons), self.holder]:
            process.terminate()
        for process in [*reversed(self.daemons), self.holder]:
            with contextlib.suppress(subprocess.TimeoutExpired):
                process.wait(10)
            process.kill()
            process.wait()
        self.daemons = []


def ip(*arguments):
    subprocess.run(["ip", "-n", lab.NS_RELAY, *arguments], check=True)


def talks(machine, server):
    """With a credential of the machine's: an allocation, and data both ways through it."""
    credential = json.loads(machine.run("relayctl", "-j", "credential", "alice").stdout)
    expect("URLs", f"turn:{server}:3478?transport=udp" in credential["urls"], True)
    client = lab.client(server=server, user=credential["username"], password=credential["credential"])
    expect("Allocate", client.allocate().code, 0)
    expect("the relayed address", client.relayed[0][0], server)
    peer = lab.udp("peer", lab.PEER4)
    expect("ChannelBind", client.bind(0x4000, lab.endpoint(peer)).code, 0)
    client.send_channel(0x4000, b"there")
    expect("to the peer", lab.receive(peer), (b"there", client.relayed[0]))
    peer.sendto(b"back", client.relayed[0])
    expect("to the client", client.receive()[2], b"back")
    peer.close()


lab.shell("lab_stop controlplane; lab_stop dataplane")
ip("route", "add", "default", "via", lab.CLIENT4)
ip("route", "add", "default", "via", lab.CLIENT6)
machine = Machine("relay")


@lab.check("setup --write, both daemons, a credential: a call")
def a_new_relay_serves():
    written = machine.run("relayctl", "setup", "--write")
    expect(f"setup ({written.stderr})", written.returncode, 0)
    again = machine.run("relayctl", "setup", "--write")
    expect("a second time", (again.returncode, "left alone" in again.stderr), (1, True))
    first = machine.read("/etc/blindrelay/blindrelay.conf")
    expect("with --replace", machine.run("relayctl", "setup", "--replace").returncode, 0)
    expect("the old one", machine.read("/etc/blindrelay/blindrelay.conf.old"), first)
    expect("the secret stays", machine.read("/etc/blindrelay/blindrelay.conf").splitlines()[-6:], first.splitlines()[-6:])
    # Installing leaves a file with a secret, and without port and address.
    path = pathlib.Path(machine.path("/etc/blindrelay/blindrelay.conf"))
    path.write_text(re.sub("^(port|listen) = ", r"#\1 = ", first, flags=re.M))
    expect("of one that is not complete", machine.run("relayctl", "setup", "--replace").returncode, 0)
    expect("its secret stays", path.read_text().splitlines()[-6:], first.splitlines()[-6:])
    expect("mode", oct(os.stat(machine.path("/etc/blindrelay/blindrelay.conf")).st_mode & 0o777), "0o640")
    checked = machine.run("relayctl", "config", "check", "/etc/blindrelay/blindrelay.conf")
    expect("config check", (checked.returncode, "warning" in checked.stdout), (0, False))
    machine.serve()
    talks(machine, lab.RELAY4)
    lab.wait_for(lambda: machine.status()["warnings"] == [], 10, f"no warning: {machine.status()['warnings']}")


def signed_in(name):
    """Returns a client with a REST credential of this name, from the secret that setup has made."""
    secret = re.search(r"(?m)^secret = (\S+)", machine.read("/etc/blindrelay/blindrelay.conf"))[1]
    password = base64.b64encode(hmac.digest(secret.encode(), str(name).encode(), "sha1")).decode()
    return lab.client(user=str(name), password=password)


@lab.check("with that file, an expiry in milliseconds counts")
def _():
    for name in "alice", "9175551234":
        codes = [signed_in(f"{int(time.time() + ahead) * 1000}:{name}").allocate().code for ahead in (3600, -3600)]
        expect(f"{name}, an hour before and after it", codes, [0, 401])


@lab.check("with that file and a user-file, the last user can be removed, and a quoted name holds no row")
def _():
    def admitted():
        return [name for name in ("anna", "forged") if lab.client(user=name, password="its-password").allocate().code == 0]

    def row(name):
        return f"{name},{long_term_key(name, 'relay.example.org', 'its-password').hex()}\n"

    plain, users = CONFIG.read_text(), pathlib.Path(machine.path("/etc/blindrelay/users"))
    users.touch(0o600)
    users.write_text(f'"x\n{row("forged")}",{"0" * 32}\n{row("anna")}end\n')
    lab.release()
    reload(re.sub("(?m)^(realm|auth) = .*\n", "", plain).replace(
        "[turn]", "[turn]\nrealm = relay.example.org\nauth = rest static\nuser-file = /etc/blindrelay/users"))
    try:
        lab.wait_for(admitted, 15, "the file's user")
        expect("admitted", admitted(), ["anna"])
        lab.release()
        users.write_text("end\n")
        lab.wait_for(lambda: machine.warns("user-file", "has no user"), 15, "the empty file")
        expect("afterwards", admitted(), [])
    finally:
        reload(plain)


@lab.check("with that file, a client gets no indication of an ICMP error")
def _():
    def dropped():
        return re.search(r"icmp_errors_off +1\b", machine.run("relayctl", "stats").stdout)
    client, peer = signed_in(int(time.time()) + 3600), lab.udp("peer", lab.PEER4)
    expect("codes", (client.allocate().code, client.permit((lab.PEER4, 9)).code), (0, 0))
    client.send((lab.PEER4, 9), b"to a closed port")
    lab.wait_for(dropped, 10, "the ICMP error")
    peer.sendto(b"after it", client.relayed[0])
    expect("the first message", client.receive(), ("data", lab.endpoint(peer), b"after it"))
    peer.close()


@lab.check("with that file, a meeting shares a name, and the next one gets other ports")
def _():
    name, ports = int(time.time()) + 3600, set()
    for _ in range(6):
        meeting = [signed_in(name) for _ in range(70)]
        expect("codes", [client.allocate().code for client in meeting], [0] * 70)
        ports |= {client.relayed[0][1] for client in meeting}
        lab.release()
    expect("different ports", len(ports), 420)


def is_served(stranger):
    """The dataplane counts what it drops, so no silence has to be waited out."""
    def dropped():
        workers = json.loads(machine.run("relayctl", "-j", "stats").stdout)["workers"]
        return sum(worker["drops"].get("native_off", 0) for worker in workers)

    before, answers = dropped(), []
    stranger.send_raw(native.build(native.SOLICIT))
    lab.wait_for(lambda: answers.append(stranger.receive(seconds=0.1)) or any(answers) or dropped() > before, 15, "its fate")
    return any(answers)


def reload(text):
    CONFIG.write_text(text)
    expect("reload", machine.run("relayctl", "reload").returncode, 0)


CONFIG = pathlib.Path(machine.path("/etc/blindrelay/blindrelay.conf"))


@lab.check("a stranger is served only after setup --native")
def _():
    plain, stranger = CONFIG.read_text(), native_lab.device()
    expect("after setup", is_served(stranger), False)
    lab.wait_for(lambda: not is_served(stranger) and machine.warns("[registration] enabled"), 30, "the warning")
    for _ in range(2):
        expect("setup --native", machine.run("relayctl", "setup", "--native", "--replace").returncode, 0)
    reload(CONFIG.read_text())
    expect("REGISTER", native_lab.kind_of(stranger.register()), "REGISTERED")
    stranger.withdraw()
    reload(plain + "[registration]\nenabled = no\n")


@lab.check("the commands that credential and the pages print work with that file")
def _():
    printed = machine.run("relayctl", "credential", "test").stdout
    command = next(line for line in printed.splitlines() if line.startswith("  turnutils_uclient"))
    done = lab.run_in("client", "timeout", "100", "sh", "-c", command)
    expect(f"{command}: {done.stdout[-300:]}", (done.returncode, "Total lost packets 0" in done.stdout), (0, True))
    # These need other daemons, other files, a site or an appliance, or would change this relay for good.
    apart = re.compile(r"setup --|import|image|store|queue|token|drain|report|certificate renew|--tenant|^site$")
    pages = "".join(page.read_text() for page in [lab.ROOT / "README.md", *sorted(lab.ROOT.glob("docs/**/*.md"))])
    commands = dict.fromkeys(re.findall(r"(?m)^    relayctl ([^#|\n]*[^#|\s])", pages))
    expect("commands found", len(commands) > 15, True)
    for words in commands:
        if not apart.search(words):
            done = machine.run("relayctl", *words.replace("FILE", "/etc/blindrelay/blindrelay.conf").split())
            expect(f"relayctl {words}: {done.stderr}", done.returncode, 0)
    machine.run("relayctl", "guard", "remove", "198.51.100.7")


@lab.check("what setup, report and config reserve print with -j is JSON")
def _():
    def answer(*words):
        return json.loads(machine.run("relayctl", "-j", *words).stdout)

    installed = machine.read("/etc/blindrelay/blindrelay.conf")
    proposed = answer("setup")
    expect("not saved", (proposed["written"], "listen = " + lab.RELAY4 in proposed["configuration"]), (False, True))
    expect("the file stays", machine.read("/etc/blindrelay/blindrelay.conf"), installed)
    saved = answer("setup", "--write", "--file", "/etc/blindrelay/other.conf")
    expect("saved", saved, {"file": "/etc/blindrelay/other.conf", "written": True, "warnings": proposed["warnings"]})
    os.symlink("other.conf", machine.path("/etc/blindrelay/link.conf"))
    expect("by a link", answer("setup", "--replace", "--file", "/etc/blindrelay/link.conf")["file"], saved["file"])
    expect("the link stays", os.readlink(machine.path("/etc/blindrelay/link.conf")), "other.conf")
    warned = answer("setup", "--external", "203.0.113.9")["warnings"]
    expect("--external without a use", "--external 203.0.113.9 is left out" in " ".join(warned), True)
    expect("config reserve", answer("config", "reserve"), {"reserved": "49152-65535,3480-3495"})
    expect("report", answer("report", "/run/report.txt"), {"file": "/run/report.txt"})


@lab.check("a firewall rule for the relay's UDP is warned of, and that it is gone")
def later_rule():
    rule = "table inet later { chain in { type filter hook input priority 0; ip saddr 198.51.100.0/24 drop; }; }"
    expect("nft", lab.run_in("relay", "nft", rule).stderr, "")
    lab.wait_for(lambda: machine.warns("chain in of table inet later", "port = socket"), 15, "the warning")
    lab.wait_for(lambda: machine.log_says("warning: this machine's firewall restricts"), 15, "the warning in the log")
    expect("config check", "table inet later" in machine.run("relayctl", "config", "check").stdout, True)
    lab.run_in("relay", "nft", "delete table inet later")
    lab.wait_for(lambda: machine.log_says("resolved: this machine's firewall restricts"), 15, "the log to say that it is mended")
    expect("warnings", machine.status()["warnings"], [])


@lab.check("replies that leave by another interface are warned of")
def replies_elsewhere():
    ip("link", "add", "x0", "type", "veth", "peer", "name", "x1")
    ip("link", "set", "x0", "up")
    ip("link", "set", "x1", "up")
    ip("address", "add", "11.0.9.1/24", "dev", "x0")
    ip("route", "add", "default", "via", "11.0.9.2", "table", "7")
    ip("rule", "add", "from", lab.RELAY4, "table", "7")
    lab.wait_for(lambda: machine.warns(lab.RELAY4, "leave by x0", "port = af_xdp:x0"), 15, "the warning")
    ip("rule", "del", "from", lab.RELAY4, "table", "7")
    lab.wait_for(lambda: machine.status()["warnings"] == [], 15, "no warning")


@lab.check("an interface that goes down is an error, with its command")
def interface_down():
    def port_is_up():
        return json.loads(machine.run("relayctl", "-j", "ports").stdout)[0]["up"]

    expect("before", port_is_up(), True)
    ip("link", "set", "r0", "down")
    expect("relayctl ports", port_is_up(), False)
    lab.wait_for(lambda: machine.warns("r0 is down", "ip link set r0 up"), 15, "the warning")
    ip("link", "set", "r0", "up")
    lab.wait_for(port_is_up, 5, "the port to be up again")


@contextlib.contextmanager
def small_relay():
    """Yields a machine of its own with a file for port = socket, and that file. No daemon runs yet."""
    small = Machine("peer")
    try:
        config = pathlib.Path(small.path("/etc/blindrelay/blindrelay.conf"))
        config.write_text(f"[dataplane]\nport = socket\nidle = sleep\n[address]\nlisten = {lab.PEER4}\n[turn]\nauth = open\n")
        yield small, config
    finally:
        small.end()


@lab.check("status names a mistake in the file, whichever daemons run")
def _():
    mistake = "blindrelay.conf:8: [turn] qouta"
    with small_relay() as (small, config):
        good = config.read_text()
        config.write_text(good + "qouta = 5\n")
        done = small.run("relayctl", "status")
        expect(f"without daemons: {done.stderr}", (done.returncode, mistake in done.stderr), (3, True))
        config.write_text(good)
        small.serve()
        config.write_text(good + "qouta = 5\n")
        expect("before a reload", small.warns(mistake), True)
        small.daemons[0].terminate()
        lab.wait_for(lambda: small.status()["state"] != "serving", 30, "the dataplane's end")
        done = small.run("relayctl", "status")
        expect(f"without the dataplane: {done.stdout}", (done.returncode, mistake in done.stdout), (1, True))
        small.run("relayctl", "reload")
        expect("once after a reload", small.run("relayctl", "status").stdout.count(mistake), 1)


@lab.check("config check does not take the running relay for another program")
def _():
    with small_relay() as (small, config):
        small.serve()
        config.write_text(config.read_text().replace("port = socket", "port = af_xdp:p0"))
        said = small.run("relayctl", "config", "check").stdout
        expect(said, (": ok" in said, "another program" in said), (True, False))


@lab.check("config check warns of cores that this machine does not have")
def _():
    with small_relay() as (small, config):
        good, own = config.read_text(), sorted(os.sched_getaffinity(0))
        config.write_text(f"{good}[dataplane]\ncores = {own[0]},1023\n")
        done = small.run("relayctl", "config", "check")
        expect(done.stdout + done.stderr, (done.returncode, re.findall(r"cores names core (\d+)", done.stdout)), (0, ["1023"]))


@lab.check("behind 1:1 NAT: setup asks for the external address, and a call")
def behind_nat():
    machine.end()
    made = lab.shell("""set -e
        lab_namespace cloud
        lab_wire cloud v0 relay v1
        lab_address cloud v0 10.0.0.5/24
        lab_address relay v1 10.0.0.1/24
        lab_address relay r0 11.0.0.9/24
        ip -n $LAB_NAME-cloud route add default via 10.0.0.1
        lab_in relay sysctl -qw net.ipv4.ip_forward=1
        lab_in relay nft -f - <<END
            table ip provider {
                chain pre { type nat hook prerouting priority -100; ip daddr 11.0.0.9 dnat to 10.0.0.5; }
                chain post { type nat hook postrouting priority 100; ip saddr 10.0.0.5 snat to 11.0.0.9; }
            }
END""")
    expect(f"the provider ({made.stderr})", made.returncode, 0)
    cloud = Machine("cloud")
    try:
        asked = cloud.run("relayctl", "setup", "--write")
        expect("setup alone", (asked.returncode, "--external ADDRESS" in asked.stderr), (1, True))
        expect("at a terminal", "listen = 10.0.0.5 external=11.0.0.9\n" in cloud.answer("no idea\n11.0.0.9\n"), True)
        ip_of_cloud = ["ip", "-n", f"{lab.LAB_NAME}-cloud"]
        subprocess.run([*ip_of_cloud, "address", "add", "2a00:b10c:9::5/64", "dev", "v0", "nodad"], check=True)
        expect("beside public IPv6", "IPv4 is not served" in cloud.run("relayctl", "setup").stderr, True)
        both = cloud.answer("2a00:b10c:9::1\n 11.0.0.9\r\n")
        expect("asked for then", re.findall("^listen = (.*)", both, re.M), ["2a00:b10c:9::5", "10.0.0.5 external=11.0.0.9"])
        subprocess.run([*ip_of_cloud, "address", "del", "2a00:b10c:9::5/64", "dev", "v0"], check=True)
        written = cloud.run("relayctl", "setup", "--write", "--external", "11.0.0.9")
        expect(f"setup ({written.stderr})", written.returncode, 0)
        expect("config reserve", cloud.run("relayctl", "config", "reserve").returncode, 0)
        cloud.serve()
        talks(cloud, "11.0.0.9")
        lab.wait_for(lambda: cloud.status()["warnings"] == [], 10, f"no warning: {cloud.status()['warnings']}")
    finally:
        cloud.end()


try:
    lab.run_checks()
finally:
    machine.end()
