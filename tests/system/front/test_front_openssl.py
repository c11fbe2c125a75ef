#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""The front's record layer agrees with OpenSSL, and calls work with io_uring and where it is forbidden.

    openssl s_client, clients by TCP and TLS ==> relay-front ==> relay == UDP ==> peer
"""
# light
# sanitizers
import os
import pathlib
import subprocess
import tempfile

import lab
from fixtures import front_lab
from lab import check, expect, wait_for
from steady_traffic import Traffic

lab.enter(front_lines="enabled = yes")
if lab.coturn():
    lab.skip("relay-front is not coturn's")
LOG = pathlib.Path(lab.LAB_DIR, "front.log")
# Runs a program under a filter that refuses io_uring_setup, as container engines do.
FORBID = """import ctypes, os, sys
seccomp = ctypes.CDLL("libseccomp.so.2")
seccomp.seccomp_init.restype = ctypes.c_void_p
rules = ctypes.c_void_p(seccomp.seccomp_init(0x7FFF0000))
assert seccomp.seccomp_rule_add(rules, 0x50001, seccomp.seccomp_syscall_resolve_name(b"io_uring_setup"), 0) == 0
assert seccomp.seccomp_load(rules) == 0
os.execv(sys.argv[1], sys.argv[1:])
"""

for suite, options in ("TLS_AES_128_GCM_SHA256", ["-record_padding", "512"]), ("TLS_AES_256_GCM_SHA384", []):
    @check(f"OpenSSL with {' '.join([suite, *options])}: key updates of both kinds")
    def _(suite=suite, options=options):
        with tempfile.NamedTemporaryFile() as out, lab.namespace("client"), subprocess.Popen(
                ["stdbuf", "-o0", "openssl", "s_client", "-connect", f"{lab.RELAY4}:443", "-ciphersuites", suite, "-msg",
                 *options], stdin=subprocess.PIPE, stdout=out, stderr=out, bufsize=0) as client:
            seen = pathlib.Path(out.name).read_bytes
            try:
                for number, command in enumerate((b"k\n", b"K\n", b"K\n")):  # K asks the other side to update, too
                    transaction = b"transaction%d" % number
                    client.stdin.write(command)
                    wait_for(lambda n=number: seen().count(b"KEYUPDATE") > n, 10, "OpenSSL's key update")
                    client.stdin.write(bytes.fromhex("000100002112a442") + transaction)
                    wait_for(lambda t=transaction: t in seen(), 10, "the answer to a Binding request")
            finally:
                client.kill()
            updates = [line[:3] for line in seen().splitlines() if b"KeyUpdate" in line]
            expect("the front's key updates", updates.count(b"<<<"), 2)


@check("OpenSSL asks for short records, and gets the whole test page and a goodbye")
def _():
    done = lab.run_in("client", "openssl", "s_client", "-connect", f"{lab.RELAY4}:443", "-maxfraglen", "512", "-quiet",
                      input="GET / HTTP/1.1\r\nHost: relay.lab\r\n\r\n", timeout=30)
    assert done.returncode == 0 and len(done.stdout) > 4096 and "</script>" in done.stdout, done.stderr


def rings():
    folder = pathlib.Path(f"/proc/{lab.pid('front')}/fd")
    return sum("io_uring" in os.path.realpath(file) for file in folder.iterdir())


def calls():
    pairs = [(front_lab.turn(tls=tls), lab.udp("peer", lab.PEER4)) for tls in (None, True) * 10]
    for client, peer in pairs:
        expect("Allocate", client.allocate().code, 0)
        expect("ChannelBind", client.bind(0x4000, lab.endpoint(peer)).code, 0)
        peer.setblocking(False)
    traffic = Traffic(pairs)
    wait_for(lambda: traffic.sent >= 20, 30, "the calls' packets")
    traffic.finish()


@check("the front keeps one io_uring for its one thread, unless this machine forbids it")
def _():
    calls()
    expect("rings", rings(), 0 if "io_uring is not available" in LOG.read_text() else 1)


@check("where io_uring is forbidden, the front says so, and serves calls")
def _():
    script = pathlib.Path(lab.LAB_DIR, "forbid.py")
    script.write_text(FORBID)
    done = lab.shell(f'lab_stop front; lab_spawn front relay /usr/bin/python3 {script} "$LAB_BIN/relay-front" -r "$LAB_DIR/run"; '
                     "lab_wait 10 relay-front lab_front_listens")
    assert done.returncode == 0, done
    calls()
    expect("rings", rings(), 0)
    assert "io_uring is not available (Operation not permitted)" in LOG.read_text()


lab.run_checks()
