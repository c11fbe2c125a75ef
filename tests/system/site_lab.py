# SPDX-License-Identifier: BSD-3-Clause
"""The site of scripts/lab.d/site.sh for Python: its machines, TURN clients that follow 300, calls as load, and the times
after a failure. Call lab.enter(site=3) first. `make site`, the tests and the benchmark use it."""
import collections
import contextlib
import json
import os
import pathlib
import re
import select
import shutil
import signal
import subprocess
import threading
import time

import front_lab
import health_lab
import lab
import turn_client

ALTERNATE_SERVER, CHANNEL = 0x8023, 0x4000
SSH = str(lab.ROOT / "scripts/lab.d/site-ssh")
DAEMONS = "dataplane", "controlplane", "front", "services"


class Machine:
    def __init__(self, number):
        self.number, self.name = number, f"relay{number}"
        self.space = "relay" if number == 1 else self.name
        self.folder = pathlib.Path(lab.LAB_SITE_DIR, "" if number == 1 else self.name)
        self.config = self.folder / "blindrelay.conf"
        self.own4, self.own6 = f"11.0.8.{number}", f"2a00:b10c:8::{number}"

    def __repr__(self):
        return self.name

    def run(self, command):
        """Runs a shell command as on this machine. It may call the functions of lab.sh. Returns its output."""
        done = subprocess.run([SSH, self.name, command], text=True, capture_output=True, check=False, stdin=subprocess.DEVNULL)
        assert done.returncode == 0, f"{command} on {self.name}: {done.stdout}{done.stderr}"
        return done.stdout

    def relayctl(self, *arguments):
        return subprocess.run([lab.LAB_BIN + "/relayctl", "-s", self.folder / "run/control.sock", *arguments], text=True,
                              capture_output=True, check=False, timeout=20)

    def told(self, verb):
        """Returns the JSON of a verb of relayctl, or {} if the control plane does not answer."""
        return json.loads(self.relayctl("-j", *verb.split()).stdout or "{}")

    def pid(self, daemon):
        return int((self.folder / f"{daemon}.pid").read_text())

    def end(self, daemon, how):
        """Sends the signal at once, without the time that a shell takes to start. Returns when the daemon has ended."""
        process = os.pidfd_open(self.pid(daemon))
        try:
            (self.folder / f"{daemon}.pid").unlink()
            signal.pidfd_send_signal(process, how)
            assert select.select([process], [], [], lab.patient(15))[0], f"{daemon} has not ended on {self}"
        finally:
            os.close(process)

    def has(self, address):
        return f" {address}/" in lab.run_in(self.space, "ip", "-o", "address").stdout

    def reload(self, old, new):
        self.config.write_text(self.config.read_text().replace(old, new))
        done = self.relayctl("reload")
        assert done.returncode == 0, done.stderr
        return done.stdout

    def kill(self):
        self.run("lab_site_kill")

    def boot(self):
        self.run("lab_site_boot")


def machines():
    return [Machine(number + 1) for number in range(int(lab.LAB_SITE))]


def announced(entrance=None):
    """Returns the numbers of the machines to which the router sends the entrance's packets."""
    entrance = entrance or lab.ENTRANCE4
    routes = json.loads(lab.run_in("router", "ip", "-j", "-6" if ":" in entrance else "-4", "route", "show", entrance).stdout)
    gateways = [hop["gateway"] for route in routes for hop in route.get("nexthops", [route]) if "gateway" in hop]
    return sorted(int(gateway.replace(":", ".").rpartition(".")[2]) for gateway in gateways)


def holder():
    """Waits until exactly one machine has the home address, and returns it."""
    def only():
        holders = [one for one in machines() if one.has(lab.HOME4)]
        return holders[0] if len(holders) == 1 else None
    return lab.wait_for(only, 15, "one holder of the home address")


def wait_until_whole():
    everybody = [one.number for one in machines()]
    lab.wait_for(lambda: announced() == announced(lab.ENTRANCE6) == everybody, 30, "all machines to be announced")


def wait_until_well():
    """Waits until all probes pass, and all machines are announced with the best rank."""
    for one in machines():
        lab.wait_for(lambda: (told := one.told("site")).get("rank") == 0 and not told.keys() & {"broken", "pending"}, 90,
                     lambda: f"{one} to be well: {one.told('site')}")
    wait_until_whole()


def wait_for_differences(subjects):
    """Waits until the status and the series of each machine name exactly these subjects."""
    def warned(machine):
        return set(re.findall(r"the site has (?:another relay|other) (\w+) at", str(machine.told("status").get("warnings"))))

    def counted(machine):
        series = health_lab.series(machine.space, machine.relayctl)
        found = {name: series.get(f'site_differs{{subject="{name}"}}') for name in ("key", "credentials", "tenants", "blocks")}
        return {name for name, value in found.items() if value != 0}
    for one in machines():
        lab.wait_for(lambda: warned(one) == subjects == counted(one), 30,
                     lambda: f"{subjects} on {one}, not {warned(one)} and {counted(one)}")


def alternate(response):
    return turn_client.read_address(response.get(ALTERNATE_SERVER))


def allocate(server):
    """Allocates as RFC 8489 10 says: after a 300, once more at the alternate server. Returns the client and the response."""
    sock = lab.udp("client", lab.CLIENT6 if ":" in server else lab.CLIENT4)
    client = turn_client.Client(sock, (server, 3478), lab.LAB_USER, lab.LAB_PASSWORD)
    try:
        response = client.allocate()
        if response.code == 300:
            client.server = alternate(response)
            response = client.allocate()
    except turn_client.Silence:
        sock.close()
        raise
    return client, response


def allocate_by_tls(server):
    """The same by TLS."""
    client = front_lab.turn(server, port=443, tls=True)
    response = client.allocate()
    if response.code == 300:
        client.close()
        address, port = alternate(response)
        client = front_lab.turn(address, port=port, tls=True)
        response = client.allocate()
    return client, response


class Echo(threading.Thread):
    """A peer that sends back what it gets."""

    def __init__(self):
        super().__init__(daemon=True)
        self.sock = lab.udp("peer", lab.PEER4)
        self.sock.settimeout(None)
        self.place = lab.endpoint(self.sock)
        self.start()

    def run(self):
        while True:
            self.sock.sendto(*self.sock.recvfrom(2048))


@contextlib.contextmanager
def calls_on(machine, echo, ways):
    """Yields a call on this machine for each way, which is a function that allocates and the server's address."""
    def lands_here(allocate, server):
        client, response = allocate(server)
        lab.expect("Allocate and ChannelBind", (response.code, client.bind(CHANNEL, echo.place).code), (0, 0))
        if client.relayed[0][0] == machine.own4:
            return client
        client.refresh(0)
        return client.close()
    calls = []
    try:
        for way in ways:
            calls.append(lab.wait_for(lambda: lands_here(*way), 60, f"a call on {machine}"))
        yield calls
    finally:
        for daemon in "dataplane", "controlplane":
            if not (machine.folder / f"{daemon}.pid").exists():
                machine.run(f"lab_{daemon}_start")
        for call in calls:
            with contextlib.suppress(OSError, turn_client.Silence):
                call.refresh(0)
            call.close()


def go_on(calls, word):
    """Waits until each call carries the word to its echo and back."""
    def echoes(call):
        call.send_channel(CHANNEL, word.encode())
        return call.receive(1) == ("channel", CHANNEL, word.encode())
    for call in calls:
        lab.wait_for(lambda: echoes(call), 30, f"a call to go on: {word}")


class Load:
    """Keeps `count` TURN calls by UDP going through the entrances of both families. Each sends 50 packets a second to an echo,
    ends after about `seconds`, and is followed by a new one. The load ends by itself after `most` seconds."""

    def __init__(self, count, seconds, most=600, servers=None):
        self.echo, self.lock, self.stopping = Echo(), threading.Lock(), threading.Event()
        self.sent = self.back = 0                 # of calls that have ended
        self.calls = collections.Counter()        # that have ended, by relayed address
        self.failures = []
        servers = servers or [lab.ENTRANCE4, lab.ENTRANCE6]
        self.end = time.monotonic() + most
        self.threads = [threading.Thread(target=self.keep_calling, daemon=True,
                                         args=(servers[n % len(servers)], seconds * (0.5 + n / count)))
                        for n in range(count)]
        for thread in self.threads:
            thread.start()

    def keep_calling(self, entrance, seconds):
        while not self.stopping.is_set() and time.monotonic() < self.end:
            try:
                self.call(entrance, seconds)
            except (AssertionError, turn_client.Silence) as error:
                self.failures.append(str(error))
                self.stopping.wait(0.5)

    def call(self, entrance, seconds):
        client, response = allocate(entrance)
        with client.sock:
            lab.expect(f"Allocate at {client.server[0]}", response.code, 0)
            lab.expect("ChannelBind", client.bind(CHANNEL, self.echo.place).code, 0)
            sent, waiting = 0, set()
            due = time.monotonic()
            end = due + seconds
            while due < end or waiting and time.monotonic() < end + lab.patient(1):
                if due < end and time.monotonic() >= due:
                    client.send_channel(CHANNEL, sent.to_bytes(4, "big") + bytes(156))
                    waiting.add(sent)
                    sent, due = sent + 1, due + 0.02
                    end = min(end, due) if self.stopping.is_set() else end
                if select.select([client.sock], [], [], max(0, due - time.monotonic()) if due < end else 0.02)[0]:
                    waiting.discard(int.from_bytes(client.sock.recv(2048)[4:8], "big"))
            with self.lock:
                self.sent, self.back = self.sent + sent, self.back + sent - len(waiting)
                self.calls[client.relayed[0][0]] += 1
            client.refresh(0)

    def stop(self):
        self.stopping.set()
        for thread in self.threads:
            thread.join()

    def __str__(self):
        return (f"{sum(self.calls.values())} calls, {self.sent} packets, {self.sent - self.back} lost, "
                f"{len(self.failures)} calls failed")


def upgrade(*options, **how):
    """Runs relay-upgrade, which moves each machine to a copy of the programs. Returns the process and the copy's folder."""
    folder = pathlib.Path(lab.LAB_SITE_DIR, f"programs-{time.monotonic_ns()}")
    folder.mkdir()
    for program in pathlib.Path(lab.LAB_BIN).glob("relay[-c]*"):
        shutil.copy(program, folder)
    command = [lab.ROOT / "scripts/relay-upgrade", "--ssh", SSH, "--run", f'ln -sfn {folder} "$LAB_DIR/programs"', *options,
               *(one.name for one in machines())]
    return subprocess.run(command, text=True, check=False, stdin=subprocess.DEVNULL, **how), folder


def runs_from(machine):
    """Returns the folders of the programs that a machine's daemons run."""
    return {pathlib.Path(os.readlink(f"/proc/{machine.pid(daemon)}/exe")).parent for daemon in DAEMONS}


def relaycall(who, *words, preload=""):
    """Runs relaycall for a user in the namespace of the client, and returns its output."""
    done = lab.run_in("client", "env", f"LD_PRELOAD={preload}", lab.LAB_BIN + "/relaycall",
                      "--identity", f"{lab.LAB_SITE_DIR}/{who}/identity", *words, stdin=subprocess.DEVNULL,
                      start_new_session=True, timeout=180)
    assert done.returncode == 0, done.stderr
    return done.stdout.strip()


class People:
    """Two users of relaycall whose cards name the home address. One listens; the other can send it a text message, which is a
    call of the native protocol."""

    def __init__(self, home=None, callers_relay=None):
        self.folder = pathlib.Path(lab.LAB_SITE_DIR, f"people-{time.monotonic_ns()}")
        self.folder.mkdir()
        relays = {"peer": home or lab.HOME4, "client": callers_relay or home or lab.HOME4}
        self.card, _ = (subprocess.run(self.command(where, "id", "--relay", relay), text=True, capture_output=True,
                                       check=True).stdout.strip() for where, relay in relays.items())
        self.log, self.sent = self.folder / "heard", 0
        with open(self.log, "w", encoding="utf-8") as log:
            self.listener = subprocess.Popen(self.command("peer", "listen"), stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                             start_new_session=True)
        lab.wait_for(lambda: "registered at" in self.log.read_text(), 10, "relaycall listen to be registered")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.listener.terminate()
        self.listener.wait()

    def command(self, where, *arguments):
        return ["ip", "netns", "exec", f"{lab.LAB_NAME}-{where}", lab.LAB_BIN + "/relaycall", "--identity",
                self.folder / f"{where}.id", *arguments]

    def relaycall(self, where, *arguments):
        done = subprocess.run(self.command(where, *arguments), stdin=subprocess.DEVNULL, capture_output=True, text=True,
                              check=False, start_new_session=True)
        assert done.returncode == 0, f"relaycall {arguments[0]}: {done.stderr}"
        return done.stdout

    def leave_letter(self):
        """Lets the listener write to the other user, who is away. Returns a function by which that user fetches the letter."""
        text = f"letter {time.monotonic_ns()}"
        self.relaycall("client", "mail")  # leaves prekeys
        self.relaycall("peer", "send", self.relaycall("client", "id").strip(), "--later", "--text", text)
        return lambda: lab.expect("the letter has come", text in self.relaycall("client", "mail"), True)

    def reach(self, seconds=30):
        """Calls again and again, for a second each, until the listener shows the text."""
        self.sent += 1

        def call():
            subprocess.run(self.command("client", "send", self.card, "--text", f"text {self.sent}.", "--now", "--timeout", "1"),
                           stdin=subprocess.DEVNULL, capture_output=True, check=False, start_new_session=True)
            return f"text {self.sent}." in self.log.read_text()
        lab.wait_for(call, seconds, "a native call")


def turn_works(echo, flows=12, seconds=0.25):
    """Tells if new calls from that many ports all carry a packet within that time. The router spreads them over the machines."""
    done = []

    def call(entrance):
        try:
            client, response = allocate(entrance)
            with client.sock:
                if response.code == 0 and client.bind(CHANNEL, echo.place).code == 0:
                    client.send_channel(CHANNEL, b"ping")
                    if client.receive():
                        done.append(entrance)
                    client.refresh(0)
        except turn_client.Silence:
            pass
    threads = [threading.Thread(target=call, args=((lab.ENTRANCE4, lab.ENTRANCE6)[n % 2],), daemon=True) for n in range(flows)]
    end = time.monotonic() + seconds
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join(max(0, end - time.monotonic()))
    return len(done) == flows


def fail_over(people, echo):
    """Kills the holder of the home address. Returns it, and the seconds until new TURN calls and native calls work."""
    victim, times = holder(), {}

    def turn():
        # A round could miss the dead machine by chance, so the router must have dropped it, too.
        lab.wait_for(lambda: victim.number not in announced() + announced(lab.ENTRANCE6) and turn_works(echo), 15, "TURN calls")
        times["turn"] = time.monotonic() - began
    began = time.monotonic()
    victim.kill()
    thread = threading.Thread(target=turn)
    thread.start()
    people.reach()
    times["native"] = time.monotonic() - began
    thread.join()
    assert "turn" in times, "no new TURN call has worked"
    return victim, times["turn"], times["native"]
