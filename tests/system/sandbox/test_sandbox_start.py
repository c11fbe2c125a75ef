#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""However a daemon is started, either all of its threads are confined when it reports to be ready, or it ends and says why."""
# light
# sanitizers
import contextlib
import errno
import os
import pathlib
import re
import select
import socket
import subprocess
import tempfile

import lab
from fixtures import seccomp_filters
from lab import check, expect, wait_for

lab.enter(listen="v4", workers=2, port="af_packet", hugepages="no")
if lab.coturn():
    lab.skip("the sandbox is not coturn's")
lab.shell("lab_stop controlplane; lab_stop dataplane")
NUMBERS = {"dac_read_search": 2, "net_bind_service": 10, "net_admin": 12, "net_raw": 13, "ipc_lock": 14, "bpf": 39}
KEPT = {"dataplane": {"net_admin", "net_raw", "bpf", "ipc_lock"}, "controlplane": {"net_admin", "dac_read_search", "ipc_lock"},
        "front": {"net_bind_service"}, "services": set()}
USER = 65534


@contextlib.contextmanager
def started(name, given=None, user=0, outer_filter=None, change=lambda text: text):
    """Starts a daemon with an empty environment and the given capabilities (None: all). Yields it, and whether it is ready."""
    with tempfile.TemporaryDirectory() as folder, socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as notices, \
            open(f"{lab.LAB_BIN}/relay-{name}", "rb") as program:  # the user may have no access to its folder
        config = pathlib.Path(folder, "conf")
        config.write_text(change(pathlib.Path(lab.LAB_CONFIG).read_text()).replace(lab.LAB_DIR, folder))
        config.chmod(0o600)
        notices.bind(f"{folder}/notify")
        for path in folder, config, f"{folder}/notify":
            os.chown(path, user, user)
        words = "-all" + "".join(f",+{one}" for one in given or ())
        command = [] if given is None else ["setpriv", f"--bounding-set={words}"]
        if user:
            command += [f"--reuid={user}", f"--regid={user}", "--clear-groups", f"--inh-caps={words}", f"--ambient-caps={words}"]
        command += [f"/proc/self/fd/{program.fileno()}", *(["-c", config] if "plane" in name else ["-r", folder])]
        with lab.namespace("relay"):
            daemon = subprocess.Popen(command, env={"NOTIFY_SOCKET": f"{folder}/notify"}, pass_fds=[program.fileno()], text=True,
                                      stderr=subprocess.PIPE,
                                      preexec_fn=outer_filter and (lambda: seccomp_filters.load(outer_filter)))

        def state():
            ended = daemon.poll() is not None
            while select.select([notices], [], [], 0)[0]:
                if b"READY=1" in notices.recv(4096):
                    return "ready"
            return ended and "ended"
        try:
            yield daemon, wait_for(state, 60, f"relay-{name}") == "ready"
        finally:
            daemon.kill()
            daemon.wait()


def confined(name, given=None, user=0):
    kept = KEPT[name] if given is None else KEPT[name] & given

    def fault(thread):
        try:
            status = dict(re.findall(r"(\w+):\t(.*)", (thread / "status").read_text()))
        except (FileNotFoundError, ProcessLookupError):
            return None  # the thread has ended
        bits = sum(1 << NUMBERS[one] for one in (kept if int(thread.name) == daemon.pid else kept & {"ipc_lock"}))
        wanted = {"CapEff": bits, "CapPrm": bits, "CapInh": 0, "CapAmb": 0, "NoNewPrivs": 1, "Seccomp": 2}
        if given is None or "setpcap" in given:
            wanted["CapBnd"] = 0
        seen = {key: int(status[key], 16) for key in wanted}
        return seen != wanted and f"{name}, thread {status['Name']} to have {wanted} instead of {seen}"

    with started(name, given, user) as (daemon, ready):
        assert ready, daemon.stderr.read()
        for thread in pathlib.Path(f"/proc/{daemon.pid}/task").iterdir():
            # The control plane reads the firewall and lists sockets on short-lived threads, which inherit its capabilities.
            if name == "controlplane" and int(thread.name) != daemon.pid:
                wait_for(lambda thread=thread: not fault(thread), 10, lambda thread=thread: fault(thread))
            else:
                assert not fault(thread), fault(thread)
        daemon.terminate()
        expect(daemon.communicate(timeout=60)[1], daemon.returncode, 0)


def unit(name):
    return (lab.ROOT / f"scripts/install.d/relay-{name}.service").read_text()


def unit_capabilities(name):
    return set(re.search("^CapabilityBoundingSet=(.*)", unit(name), re.M)[1].lower().replace("cap_", "").split())


@check("by hand as root")
def _():
    for name in KEPT:
        confined(name)


@check("with the capabilities of the units, and without root where they name a user")
def _():
    for name in KEPT:
        confined(name, unit_capabilities(name), USER if "\nUser=" in unit(name) else 0)


@check("each port type starts on UDP 443 with the capabilities of the unit, which also admits the devices of NICs")
def _():
    for port in "socket", r"af_packet:\1", r"af_xdp:\1", "tap:whole0", f"memif:{lab.LAB_DIR}/memif.sock,role=server":
        def change(text, port=port):
            text, count = re.subn(r"(?:^port = af_packet:(\w+).*\n)+", f"port = {port}\n", text, flags=re.M)
            expect("ports", count, 1)
            return re.sub(r"^alternate-port .*", "", text, flags=re.M) + "\n[address]\nalternate-port = 443\n"
        with started("dataplane", unit_capabilities("dataplane"), change=change) as (daemon, ready):
            assert ready, daemon.stderr.read()
            daemon.terminate()
            expect(daemon.communicate(timeout=60)[1], daemon.returncode, 0)
    for device in "/dev/net/tun", "/dev/vfio/vfio", "char-vfio", "char-uio", "char-infiniband_verbs":
        assert f"\nDeviceAllow={device} rw\n" in unit("dataplane"), device


@check("config check tells what the container or the unit would not let the dataplane open")
def _():
    def said(port, *prefix):
        config = pathlib.Path(lab.LAB_DIR, "checked.conf")
        config.write_text(f"[dataplane]\nport = {port}\n[address]\nlisten = 11.0.0.1\nalternate-port = 443\n"
                          "[turn]\nauth = open\n")
        config.chmod(0o600)
        with lab.namespace("relay"):
            return subprocess.check_output([*prefix, f"{lab.LAB_BIN}/relayctl", "config", "check", config], text=True)

    container, without = ("env", "BLINDRELAY_CONTAINER=1"), ("setpriv", "--bounding-set=-net_bind_service")
    expect("UDP 443", ["may not open UDP port 443" in said("socket", *prefix)
                       for prefix in (container + without, container, without)], [True, False, False])
    for port, warns in (("/srv/a.sock,role=server", True), ("/run/blindrelay/a.sock,role=server", False),
                        ("/srv/a.sock", False), ("/tmp/a.sock", True)):
        expect(port, "cannot use this folder" in said(f"memif:{port}"), warns)


@check("in a container without CAP_SETPCAP, and without some capabilities that the daemons would keep")
def _():
    for name in KEPT:
        confined(name, {"net_admin", "net_raw", "bpf", "perfmon", "sys_admin", "chown"})


@check("without any privilege")
def _():
    for name in "controlplane", "front", "services":
        confined(name, set(), USER)


for call, error in ("capset", errno.EPERM), ("capset", 0), ("seccomp", errno.ENOSYS), ("prctl", errno.EPERM):
    @check(f"no daemon starts if {call} {'fails' if error else 'reports success and does nothing'}")
    def _(call=call, error=error):
        for name in KEPT:
            with started(name, outer_filter=seccomp_filters.answering(call, error)) as (daemon, ready):
                assert not ready, f"relay-{name} runs"
                said = daemon.stderr.read()
                assert daemon.returncode == 1 and re.search(f"cannot enter the sandbox: .*allow .*{call}", said), (name, said)

lab.run_checks()
