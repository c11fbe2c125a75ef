# SPDX-License-Identifier: BSD-3-Clause
"""The commands of the units relay-acme* on a lab's machines, with Pebble in the client's namespace. tests/image/test_acme.py runs
them under systemd."""
import atexit
import contextlib
import pathlib
import re
import shutil
import subprocess

import authority
import journal_lab
import lab
import pebble
from waking import FAKETIME

SOURCE = lab.ROOT / "scripts/install.d"
PREFIX = pathlib.Path("/run/systemd/usr")  # in the test's own tmpfs, where other users can reach it
ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin"}  # no proxy


def start(target, **how):
    """Installs the programs, starts a journal, and returns a Pebble. In the test's mount namespace, the user relay-acme exists
    and the machine trusts Pebble's port."""
    for program in "pebble", "uacme", "socat":
        if not shutil.which(program):
            lab.skip(f"{program} is missing: run make test-dependencies")
    folder = pathlib.Path(lab.LAB_DIR)
    journal_lab.start(folder)
    subprocess.run(["install", "-D", f"{lab.LAB_BIN}/relayctl", PREFIX / "bin/relayctl"], check=True)
    subprocess.run(["install", "-D", "-t", PREFIX / "share/blindrelay", *SOURCE.glob("acme-*")], check=True)
    # An overlay, because a bind mount of one file would vanish if the machine replaced that file.
    (PREFIX / "etc/ssl/certs").mkdir(parents=True)
    for path, text in {"passwd": "root:x:0:0::/root:/bin/sh\nrelay-acme:x:4243:4243::/nonexistent:/bin/false\n",
                       "group": "root:x:0:\nrelay-acme:x:4243:\n", "machine-id": pathlib.Path("/etc/machine-id").read_text(),
                       "ssl/certs/ca-certificates.crt": authority.ROOT.pem.decode()}.items():
        (PREFIX / "etc" / path).write_text(text)
    subprocess.run(["chmod", "-R", "a+rX", PREFIX], check=True)
    subprocess.run(["mount", "-t", "overlay", "-o", f"lowerdir={PREFIX}/etc:/etc", "none", "/etc"], check=True)
    with lab.namespace("client"):
        server = pebble.Pebble(folder, lab.CLIENT4, target, **how)
    atexit.register(server.close)
    return server


def trust(*servers):
    """Makes the commands of the units trust the certificates that these Pebbles issue."""
    with open(PREFIX / "etc/ssl/certs/ca-certificates.crt", "w") as store:
        store.write(authority.ROOT.pem.decode() + "".join(one.root for one in servers))


def lines():
    """Returns the results of the renewals in the journal."""
    return [one["RELAYCTL_RESULT"] for one in journal_lab.entries("-t", "relayctl", "RELAYCTL_ACTION=certificate renew")]


class Units:
    """Of the machine with this namespace and folder."""

    def __init__(self, space, folder):
        self.space, self.config = space, folder / "blindrelay.conf"
        self.settings, self.account, self.certificate = (folder / f"acme{end}" for end in (".conf", "-account.key", ".pem"))
        self.line = f"certificate = {self.certificate} {self.certificate}"
        with lab.namespace(space):
            journal_lab.spawn(*self.command("relay-acme-challenge", "ExecStart"), env=ENVIRONMENT)
        lab.wait_for(lambda: lab.run_in(space, "ss", "-Hltn", "sport = :80").stdout, 15, "port 80")

    def command(self, unit, key):
        """Returns the unit's command, with only the unit's capabilities."""
        values = dict(re.findall(r"^(\w+)=(.*)", (SOURCE / f"{unit}.service").read_text(), re.M))
        kept = "".join(f",+{one[4:].lower()}" for one in values["CapabilityBoundingSet"].split())
        folder = self.config.parent
        line = values[key].replace("/etc/blindrelay", str(folder)).replace("/run/blindrelay", f"{folder}/run")
        return ["setpriv", "--inh-caps=-all", f"--bounding-set=-all{kept}", *line.replace("@PREFIX@", str(PREFIX)).split()]

    def run(self, *command):
        return lab.run_in(self.space, *command, env=ENVIRONMENT, stdin=subprocess.DEVNULL, timeout=400)

    def is_due(self, in_days=0):
        clock = ["env", f"LD_PRELOAD={FAKETIME}", f"FAKETIME=+{in_days}d"] if in_days else []
        done = self.run(*clock, *self.command("relay-acme", "ExecCondition"))
        lab.expect(done, done.returncode, {0, 1})
        return done.returncode == 0

    def renew(self):
        return self.run(*self.command("relay-acme", "ExecStart"), "--file", self.config)

    def renews(self):
        """Returns what a successful renewal has said."""
        done = self.renew()
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    @contextlib.contextmanager
    def unproven_name(self):
        """Adds a name whose challenge has never passed, so that an order needs one."""
        settings = self.settings.read_text()
        self.settings.write_text(settings + "name = unproven.example.org\n")
        try:
            yield
        finally:
            self.settings.write_text(settings)

    @contextlib.contextmanager
    def port_closed(self, condition=""):
        rules = "add table inet closed; add chain inet closed in { type filter hook input priority 0; }; " \
                f"add rule inet closed in {condition} tcp dport 80 reject with tcp reset"
        lab.expect("nft", self.run("nft", rules).stderr, "")
        try:
            yield
        finally:
            self.run("nft", "delete table inet closed")
