# SPDX-License-Identifier: BSD-3-Clause
"""A developer's machine without a lab: the installed programs, an ordinary user, and the runner's loopback."""
import atexit
import json
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import tempfile

import lab

assert "lo" in dict(socket.if_nameindex()).values() and not subprocess.check_output(["ip", "route"]), "start it by tests/run"
FOLDER = pathlib.Path(tempfile.mkdtemp(prefix="local.", dir="/tmp"))
atexit.register(shutil.rmtree, FOLDER)
HOME = FOLDER / "a home"
HOME.mkdir()
FOLDER.chmod(0o755)
USER = ["prlimit", "--memlock=65536", "--nofile=1024:4096"]
DOCKER = ["setpriv", "--inh-caps=-all", "--bounding-set=-all,+chown,+dac_override,+fowner,+fsetid,+kill,+setgid,+setuid,"
          "+setpcap,+net_bind_service,+net_raw,+sys_chroot,+mknod,+audit_write,+setfcap"]
if os.getuid() == 0:
    USER += ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"]
    os.chown(HOME, 65534, 65534)
subprocess.run([lab.ROOT / "scripts/install-files"], env=dict(os.environ, DESTDIR=str(FOLDER), PREFIX="/usr"), check=True,
               stdout=subprocess.DEVNULL)
# No program listens at the proxy's address.
HOW = {"env": {"HOME": str(HOME), "PATH": f"{FOLDER}/usr/bin:/usr/bin:/bin", "https_proxy": "http://127.0.0.1:9"},
       "cwd": HOME, "text": True, "stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}


def run(command, code=0, who=USER):
    """Runs a line of the shell, and returns its output."""
    done = subprocess.run([*who, "bash", "-c", command], check=False, timeout=100, **HOW)
    assert done.returncode == code, f"{command} ended with {done.returncode}: {done.stdout}"
    return done.stdout.strip()


class Relay:
    """`blindrelay-node local`, and what it prints for pasting."""

    def __init__(self, *options):
        self.process = subprocess.Popen([*USER, "env", "--default-signal", "blindrelay-node", "local", *options],
                                        start_new_session=True, **HOW)
        self.said = ""
        while "Ctrl-C" not in self.said:
            line = self.process.stdout.readline()
            assert line, f"the relay has ended: {self.said}"
            self.said += line
        self.ice = json.loads(re.search(r"RTCPeerConnection\((.*)\)", self.said)[1])["iceServers"][0]
        self.address = "127.0.0.1", int(self.ice["urls"].split(":")[2])

    def line(self, part):
        return next(line.strip() for line in self.said.splitlines() if part in line)

    def daemons(self):
        return subprocess.run(["pgrep", "-s", str(self.process.pid), "-r", "RSDT", "^relay-"], text=True, check=False,
                              capture_output=True).stdout.split()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        if self.process.poll() is None:
            os.killpg(self.process.pid, signal.SIGINT)
            lab.expect("after Ctrl-C", (self.process.wait(60), self.daemons()), (0, []))
