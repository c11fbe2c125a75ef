# SPDX-License-Identifier: BSD-3-Clause
"""Runs turnserver with a file, imports that file, and runs the relay in its place. Import this inside a lab."""
import pathlib
import re
import subprocess

import lab
from lab import expect

DIR = pathlib.Path(lab.LAB_DIR)
OLD, NEW, DATABASE = DIR / "turnserver.conf", pathlib.Path(lab.LAB_CONFIG), DIR / "turndb"
CERTIFICATE, KEY = DIR / "tls.pem", DIR / "tls.key"
subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "2",
                "-subj", "/CN=lab", "-keyout", KEY, "-out", CERTIFICATE], check=True, capture_output=True)


def run(script):
    done = lab.shell("set -e; " + script)
    expect(f"{script}: {done.stderr}", done.returncode, 0)


def relayctl(*words):
    return lab.run_in("relay", lab.LAB_BIN + "/relayctl", *words, stdin=subprocess.DEVNULL)


def turnadmin(*words):
    subprocess.run(["turnadmin", "-b", DATABASE, *words], check=True, capture_output=True)


def listeners(kind):
    """Returns the endpoints of the relay's machine, as text. kind: "u" for UDP, "t" for TCP."""
    return {line.split()[3] for line in lab.run_in("relay", "ss", f"-Hln{kind}").stdout.splitlines()}


def with_coturn(text, look):
    """Returns what `look` sees while turnserver runs with this file."""
    run("lab_stop front; lab_stop controlplane; lab_stop dataplane; rm -f $LAB_DIR/turnserver.log")
    OLD.write_text(text + f"no-cli\nuserdb={DATABASE}\npidfile={DIR}/turnserver.own-pid\nlog-file=stdout\nrelay-threads=0\n")
    run(f"cd {DIR}; touch turnserver.log; lab_spawn turnserver relay stdbuf -oL turnserver -c {OLD}")
    try:
        # It opens the database after its listeners.
        lab.wait_for(lambda: "DB connection success" in (DIR / "turnserver.log").read_text(), 30, "turnserver")
        return look()
    finally:
        run("lab_stop turnserver KILL")


def replace_coturn():
    """Imports the last file, and starts the relay. Returns what the import has printed."""
    done = relayctl("config", "import", str(OLD), "--replace", "--file", str(NEW))
    expect(f"config import ({done.stderr})", done.returncode, 0)
    text = re.sub("(?m)^workers = .*", "workers = 1", NEW.read_text())
    NEW.write_text(text if "\nmetrics = no" in text else text + "[front]\nmetrics = no\n")
    run("rm -f $LAB_DIR/run/*.sock; lab_dataplane_start; lab_controlplane_start; lab_wait 30 status lab_ctl status")
    if "relay-controlplane relay-front" in done.stdout:
        run('lab_spawn front relay "$LAB_BIN/relay-front" -r "$LAB_DIR/run"')
        lab.wait_for(lambda: listeners("t"), 10, "relay-front")
    return done.stdout
