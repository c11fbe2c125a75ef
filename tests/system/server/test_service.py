#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""The dataplane and its service manager, which this test plays as sd_notify(3) and systemd.service(5) describe it:
an interface that comes late is waited for, and the watchdog hears of the dataplane only while all workers turn.

    relay namespace: r0, made late ---- r1
"""
import ctypes
import os
import pathlib
import re
import shlex
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time

import lab

ROOT = pathlib.Path(__file__).resolve().parents[3]
PROGRAM = ROOT / os.environ.get("LAB_BIN", "build/bin") / "relay-dataplane"
SPACE = f"brlab{os.getpid()}-relay"
PTRACE_SEIZE, PTRACE_INTERRUPT, PTRACE_DETACH = 0x4206, 0x4207, 17
LIBC = ctypes.CDLL(None, use_errno=True)


def ip(*words, check=True):
    return subprocess.run(["ip", *words], check=check, stderr=None if check else subprocess.DEVNULL)


class Manager:
    """Starts the dataplane, behind other words of a command, and keeps what it says, with the time."""

    def __init__(self, folder, *prefix):
        self.messages = []
        self.socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.socket.bind(f"{folder}/notify")
        self.log = open(f"{folder}/log", "w+", encoding="utf-8")
        (folder / "relay.conf").write_text(
            f"[node]\nrun = {folder}/run\n[dataplane]\nport = af_xdp:r0\nworkers = 2\nidle = sleep\nhugepages = no\n"
            "memory = 256\n[address]\nlisten = 11.0.0.1\n[turn]\nauth = open\n", encoding="utf-8")
        self.process = subprocess.Popen(["ip", "netns", "exec", SPACE, *prefix, str(PROGRAM), "-c", f"{folder}/relay.conf"],
                                        env=dict(os.environ, NOTIFY_SOCKET=f"{folder}/notify"), stdout=self.log,
                                        stderr=self.log)
        threading.Thread(target=self.listen, daemon=True).start()

    def listen(self):
        while True:
            for line in self.socket.recv(4096).decode().splitlines():
                self.messages.append((time.monotonic(), line))

    def said(self, pattern, since=0.0):
        return [text for at, text in list(self.messages) if at > since and re.search(pattern, text)]

    def wait(self, pattern, seconds=20, since=0.0):
        lab.wait_for(lambda: self.said(pattern, since) or self.process.poll() is not None, seconds,
                     lambda: f"/{pattern}/ in {[text for _, text in self.messages]}; log: {self.text()}")
        if not self.said(pattern, since):
            sys.exit(f"FAILED: it ended without /{pattern}/; log: {self.text()}")

    def text(self):
        self.log.flush()
        return pathlib.Path(self.log.name).read_text(encoding="utf-8")

    def end(self):
        self.process.terminate()
        try:
            return self.process.wait(10)
        except subprocess.TimeoutExpired:
            self.process.kill()
            raise


def late_interface(manager):
    """Nothing is given up while r0 is not there, nor while it is down."""
    manager.wait("STATUS=Waiting: port af_xdp:r0: no such interface")
    assert "Waiting for it" in manager.text(), manager.text()
    ip("-n", SPACE, "link", "add", "r0", "type", "veth", "peer", "name", "r1")
    ip("-n", SPACE, "address", "add", "11.0.0.1/24", "dev", "r0")
    manager.wait("STATUS=Waiting: port af_xdp:r0: .*(down|carrier)")
    assert manager.process.poll() is None and not manager.said("READY=1")
    ip("-n", SPACE, "link", "set", "r1", "up")
    ip("-n", SPACE, "link", "set", "r0", "up")
    manager.wait("READY=1")


def hung_worker(manager):
    """One thread is stopped and all others run: no more WATCHDOG=1, until it goes on."""
    manager.wait("WATCHDOG=1")
    threads = {(task / "comm").read_text().strip(): int(task.name)
               for task in pathlib.Path(f"/proc/{manager.process.pid}/task").iterdir()}
    worker = next(number for name, number in threads.items() if "worker" in name or "lcore" in name)
    for request in PTRACE_SEIZE, PTRACE_INTERRUPT:
        if LIBC.ptrace(request, worker, None, None):
            sys.exit(f"FAILED: ptrace: {os.strerror(ctypes.get_errno())}")
    os.waitpid(worker, 0x40000000)  # __WALL
    stopped = time.monotonic()
    manager.wait("STATUS=Worker . hangs", 5, stopped)
    hung = time.monotonic()
    lab.stays(lambda: not manager.said("WATCHDOG=1", hung), 2.5, "the watchdog's silence")
    LIBC.ptrace(PTRACE_DETACH, worker, None, None)
    manager.wait("WATCHDOG=1", 30, hung)
    manager.wait("STATUS=Serving", 30, hung)


def slow_start(manager):
    """The kernel takes long over a step: the log tells which, and the start goes on."""
    manager.wait("STATUS=Starting: (making|opening) the port of r0", 30)
    assert re.search("still (making|opening) the port of r0 after 5 s", manager.text()), manager.text()
    manager.wait("READY=1", 30)


def slow_workers(manager):
    """The workers make their first turn after the first health check, which must not take that for a hang."""
    def verdicts():
        said = manager.said("READY=1|WATCHDOG=1|hangs")
        return said[said.index("READY=1") + 1:]
    lab.wait_for(lambda: len(verdicts()) >= 2, 5, verdicts)
    lab.expect("the verdicts of the start and of the first health check", verdicts()[:2], ["WATCHDOG=1"] * 2)


def unit():
    """What systemd is told to do about both."""
    text = (ROOT / "scripts/install.d/relay-dataplane.service").read_text(encoding="utf-8")
    sections = dict(re.findall(r"^\[(\w+)\]\n(.*?)(?=^\[|\Z)", text, re.M | re.S))
    assert re.search(r"^StartLimitIntervalSec=0$", sections["Unit"], re.M), "systemd gives up after five starts"
    assert re.search(r"^WatchdogSec=\d+s$", sections["Service"], re.M), "no watchdog"
    assert re.search(r"^Restart=(on-failure|always)$", sections["Service"], re.M)


def crash_and_mistake(folder):
    """Runs the units' own commands. Only a file that was never set up is skipped. Any other mistake fails the unit for good."""
    for name in "bin", "sbin":
        (folder / name).symlink_to(PROGRAM.parent)
    config, copy = folder / "unit.conf", folder / "last-good"
    sample = (ROOT / "scripts/install.d/blindrelay.conf.sample").read_text().replace("change-me", "5f1d0c9b7a3e48e2" * 4)
    fresh = re.sub("^(port|listen) = ", r"#\g<0>", sample, flags=re.M)  # as the package writes it

    def run(key, result="", unit=None, status=""):
        codes = []
        for command in re.findall(rf"^{key}=[-+]*(.*LAST_GOOD.*)", (unit or text).replace("\\\n", " "), re.M):
            command = command.replace("${LAST_GOOD}", str(copy)).replace("$$", "$").replace("@PREFIX@", str(folder))
            command = command.replace("/etc/blindrelay/blindrelay.conf", str(config))
            if "config release" not in command:
                env = {"LAST_GOOD": copy, "SERVICE_RESULT": result, "EXIT_STATUS": status,
                       "PATH": f"{folder}/bin:/usr/bin:/bin"}
                codes.append(subprocess.run(shlex.split(command), env=env, capture_output=True, check=False).returncode)
        return codes

    config.touch(0o600)
    for name in "dataplane", "controlplane":
        text = (ROOT / f"scripts/install.d/relay-{name}.service").read_text(encoding="utf-8")
        drop_ins = ROOT / f"scripts/packaging/image.d/root/usr/lib/systemd/system/relay-{name}.service.d"
        appliance = (drop_ins / "appliance.conf").read_text(encoding="utf-8")
        config.write_text(fresh)
        for result, code in ("signal", 0), ("watchdog", 0), ("exit-code", 0), ("success", 1), ("timeout", 1):
            copy.write_text("settings")
            run("ExecStopPost", result)
            lab.expect(f"the condition of relay-{name} after {result}", run("ExecCondition"), [code])
        copy.write_text("settings")
        run("ExecStopPost", "success", status="75")
        lab.expect(f"the settings of relay-{name} outlive a restart that it asks for", copy.exists(), name == "dataplane")
        copy.unlink(missing_ok=True)
        final = [int(code) for code in re.findall(r"^RestartPreventExitStatus=(\d+)$", text, re.M)]
        for what, wrong, waits in (("a mistyped key", sample + "qouta = 5\n", 0), ("an empty file", "", 0),
                                   ("a port without an address", fresh.replace("#port = af", "port = af"), 1)):
            config.write_text(wrong)
            lab.expect(f"the condition of relay-{name} with {what}", run("ExecCondition"), [0])
            lab.expect(f"the exit status of relay-{name} with {what}", run("ExecStart"), final)
            lab.expect(f"the appliance's condition with {what}", run("ExecCondition", unit=appliance), [waits])
        assert re.search(r"^ExecStart=.* --last-good \$\{LAST_GOOD}$", text, re.M), "the daemon keeps no settings"
    assert re.search(r"^ExecReload=\+?@PREFIX@/bin/relayctl reload$", text, re.M), "a refused reload exits 0"


def main():
    if os.getuid():
        print("namespaces need root")
        sys.exit(77)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    unit()
    with tempfile.TemporaryDirectory(prefix=f"brlab{os.getpid()}.") as folder:
        crash_and_mistake(pathlib.Path(folder))
        ip("netns", "add", SPACE)
        manager = None
        try:
            manager = Manager(pathlib.Path(folder))
            late_interface(manager)
            hung_worker(manager)
            assert manager.end() == 0
            if shutil.which("strace"):
                (pathlib.Path(folder) / "notify").unlink()
                manager = Manager(pathlib.Path(folder), "strace", "-D", "-f", "-o", "/dev/null", "-e", "trace=bpf,prctl",
                                  "-e", "inject=bpf:delay_enter=6000000:when=1",
                                  "-e", "inject=prctl:delay_enter=300000:when=1")  # counted for each thread
                slow_start(manager)
                slow_workers(manager)
        finally:
            if manager and manager.process.poll() is None:
                manager.end()
            ip("netns", "del", SPACE, check=False)
    print("late interface, hung worker, slow start, unit: as expected")


main()
