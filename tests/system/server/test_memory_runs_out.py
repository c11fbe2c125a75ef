#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# needs: build/tests/scarce-memory.so
# limit: 400
"""Each allocation of memory fails once in the running daemons and in relayctl, their libraries included, in the middle
of each thing that they are asked for. The daemon lives, the same request works afterwards, and no memory is lost.

    relayctl, clients, the kernel == one request ==> a daemon with tests/interop/scarce_memory.c in it
"""
import json
import mmap
import contextlib
import os
import pathlib
import struct
import subprocess

import lab
import native
import native_lab
from lab import check, expect
from tests.soak import beliefs
from turn_client import *  # noqa: F403

LIBRARY = lab.ROOT / "build/tests/scarce-memory.so"
lab.enter(relay_ports="50000-50999", turn_lines="quota = 1000", hugepages="no")
if lab.coturn():
    lab.skip("turnserver's memory is its own matter")
if "asan" in lab.LAB_BIN:
    lab.skip("the sanitizer has its own malloc")


class Scarcity:
    """The page shared with a program: which allocation fails, how many did, how many blocks are in use."""

    def __init__(self, name):
        self.path = pathlib.Path(lab.LAB_DIR, f"{name}.scarce")
        self.path.write_bytes(struct.pack("<3q", -1, 0, 0))
        with open(self.path, "r+b") as file:
            self.page = mmap.mmap(file.fileno(), 24)
        self.environment = {"LD_PRELOAD": str(LIBRARY), "SCARCE_MEMORY": str(self.path)}

    def at(self, left):
        """The allocation after `left` more fails; -1: none."""
        self.page[:16] = struct.pack("<2q", left, 0)

    def ended(self):
        """Plenty again. Whether one has failed."""
        failed = struct.unpack("<q", self.page[8:16])[0]
        self.at(-1)
        return failed != 0

    def blocks(self):
        return struct.unpack("<q", self.page[16:24])[0]


def restart(name):
    """The daemon again, with the library in it."""
    scarcity = Scarcity(name)
    words = " ".join(f"{key}={value}" for key, value in scarcity.environment.items())
    lab.shell(f'lab_stop {name}; rm -f "$LAB_DIR/run/dataplane.sock.no"; '
              f'lab_spawn {name} relay env {words} "$LAB_BIN/relay-{name}" -c "$LAB_CONFIG"')
    lab.wait_for(lambda: lab.relayctl("status").returncode == 0, 60, f"the {name} to serve")
    return scarcity


def at_rest(scarcity):
    """The blocks in use, once they stay the same: a daemon frees what it has for a client after the client has gone."""
    seen = [scarcity.blocks()]

    def same():
        seen.append(scarcity.blocks())
        return len(set(seen[-4:])) == 1 and len(seen) > 4
    lab.wait_for(same, 30, lambda: f"the memory to rest: {seen[-9:]} blocks")
    return seen[-1]


def each_fails(name, scarcity, request, works):
    """request() with each of its allocations failing once. works(): the same request, with its result looked at. What
    is lost by a failure is lost each time."""
    process = lab.pid(name)
    for _ in range(2):
        works()
        before, failed = at_rest(scarcity), 0
        while True:
            scarcity.at(failed)
            request()
            if not scarcity.ended():
                break
            failed += 1
            assert os.path.exists(f"/proc/{process}/fd/0"), f"{name} died when allocation {failed} failed"
            works()
        more = at_rest(scarcity) - before
        if more > 0:  # the last answer of a dataplane that is short of time, perhaps
            with contextlib.suppress(AssertionError):
                lab.wait_for(lambda: scarcity.blocks() <= before, 10)
                more = 0
        print(f"    {failed} allocations failed, {more} blocks more in use", flush=True)
        if more <= 0:
            return
    raise AssertionError(f"{name} loses memory: {more} blocks")


def relayctl(*words):
    def request():
        return lab.relayctl(*words)

    def works():
        done = request()
        expect(f"relayctl {' '.join(words)} ({done.stderr})", done.returncode, 0)
    return request, works


def settled(scarcity):
    """The kernel has told the daemon all, and nothing is made for the first time."""
    seen = scarcity.blocks()
    for _ in range(5):
        lab.relayctl("status")
    return seen == scarcity.blocks()


CONTROL = restart("controlplane")
lab.wait_for(lambda: settled(CONTROL), 60, "the control plane to settle")
CONFIG = pathlib.Path(lab.LAB_CONFIG)


@check("control plane: what relayctl asks for")
def _():
    for words in (["status"], ["stats"], ["ports"], ["workers"], ["version"], ["guard"],
                  ["guard", "block", "192.0.2.0/24"], ["guard", "remove", "192.0.2.0/24"], ["drain"], ["undrain"],
                  ["reload"], ["reload", "--check"]):
        print("  " + " ".join(words), flush=True)
        request, works = relayctl(*words)
        if "remove" in words:
            works = lambda w=works: (lab.relayctl("guard", "block", "192.0.2.0/24"), w())  # noqa: E731
        each_fails("controlplane", CONTROL, request, works)


@check("control plane: another configuration")
def _():
    first = CONFIG.read_text()
    second = first.replace("relay-ports = 50000-50999", "relay-ports = 51000-51499").replace(
        "quota = 1000", "quota = 900\nuser = bob:builder\n[peers]\ndeny = 12.0.0.0/8\n[guard]\nblock = 192.0.2.0/24")

    def request():
        CONFIG.write_text(second if CONFIG.read_text() == first else first)
        return lab.relayctl("reload")

    def works():
        for _ in range(2):
            expect("reload", request().returncode, 0)
            expect("ports", lab.status()["relay_ports_total"], 2000 if CONFIG.read_text() == first else 1000)
    each_fails("controlplane", CONTROL, request, works)
    CONFIG.write_text(first)
    expect("reload", lab.relayctl("reload").returncode, 0)


def patience(client, strict):
    """A request whose memory fails may stay without an answer, so it waits briefly; any other one must get its answer."""
    exchange = client.exchange
    client.exchange = lambda message, *_, **how: exchange(message, 30 if strict else 1, **how)


def turn_session(code=None):
    """All that a client asks for. code: what each answer must be."""
    client = lab.client()
    patience(client, code is not None)
    answers = []
    try:
        answers.append(client.allocate((EVEN_PORT, b"\0")))
        answers.append(client.permit((lab.PEER4, 9), (lab.PEER4B, 9)))
        answers.append(client.bind(0x4000, (lab.PEER4, 9)))
        answers.append(client.refresh(0))
    except Silence:
        answers.append(None)
    lab.CLIENTS.remove(client)
    client.close()
    if code is not None:
        expect("answers", [answer and answer.code for answer in answers], [code] * 4)


@check("control plane: a client of TURN")
def _():
    each_fails("controlplane", CONTROL, turn_session, lambda: turn_session(0))


def native_session(strict=False):
    """Two register, open handles and go."""
    people = [native_lab.device("client"), native_lab.device("peer")]
    for one in people:
        patience(one, strict)
    try:
        answers = [one.register() for one in people]
        native.call(*people)
        for one in people:
            one.send_raw(one.handles[0].close())
            one.withdraw()
        assert all(answer.kind == native.REGISTERED for answer in answers), answers
    except (native.Silence, ValueError, AssertionError):
        if strict:
            raise
    for one in people:
        native_lab.MADE.remove(one)
        one.close()


@check("control plane: clients of the native protocol")
def _():
    each_fails("controlplane", CONTROL, native_session, lambda: native_session(True))


def mirrored():
    return json.loads(lab.relayctl("-j", "stats").stdout)["system"]["events"]["control_mirror_prefixes"]


@check("control plane: what the kernel tells of routing")
def _():
    prefixes = mirrored()
    new = ["nexthop add id 7 via 11.0.1.2 dev r1", "route add 12.0.0.0/16 nhid 7",
           "route add 12.1.0.0/16 via 11.0.1.77", "route add 12.2.0.0/16 nexthop via 11.0.1.2 nexthop via 11.0.1.3",
           "rule add from 11.0.0.1 lookup 100 priority 900",
           "route add 12.3.0.0/16 via 11.0.1.2 table 100", "neigh add 11.0.1.88 lladdr 02:00:00:00:00:01 dev r1",
           "address add 11.0.1.99/32 dev r1"]
    old = ["address del 11.0.1.99/32 dev r1", "neigh del 11.0.1.88 dev r1", "route del 12.3.0.0/16 table 100",
           "rule del priority 900", "route del 12.2.0.0/16", "route del 12.1.0.0/16", "route del 12.0.0.0/16",
           "nexthop del id 7"]

    def kernel(commands):
        done = lab.run_in("relay", "ip", "-batch", "-", input="\n".join(commands))
        expect(f"ip: {done.stderr}", done.returncode, 0)

    def request():
        kernel(new)
        for _ in range(3):
            lab.relayctl("version")
        kernel(old)
        for _ in range(3):
            lab.relayctl("version")

    def works():
        kernel(new)
        lab.wait_for(lambda: mirrored() == prefixes + 4, 30, f"the new routes; {mirrored()}")
        kernel(old)
        lab.wait_for(lambda: mirrored() == prefixes, 30, f"the old routes; {mirrored()}")
    each_fails("controlplane", CONTROL, request, works)


@check("dataplane: what relayctl asks for, and another control plane")
def _():
    dataplane = restart("dataplane")
    for words in (["status"], ["stats"], ["ports"], ["workers"], ["guard"], ["guard", "block", "192.0.2.0/24"],
                  ["drain"], ["undrain"]):
        print("  " + " ".join(words), flush=True)
        each_fails("dataplane", dataplane, *relayctl(*words))

    def request():
        lab.shell("lab_controlplane_stop KILL; lab_controlplane_start")
        lab.wait_for(lambda: lab.relayctl("status").returncode == 0, 60, "the relay to serve")
    each_fails("dataplane", dataplane, request, lambda: turn_session(0))


def peer_reached():
    """Whether a new client's packet comes to a peer."""
    client, peer = lab.client(), lab.udp("peer", lab.PEER4)
    client.allocate()
    client.bind(0x4000, lab.endpoint(peer))
    client.send_channel(0x4000, b"there")
    return lab.receive(peer, 0.3)[0] == b"there"


@check("dataplane: an interface that was made again")
def _():
    dataplane, log = restart("dataplane"), pathlib.Path(lab.LAB_DIR, "dataplane.log")
    for left in 0, 9, 18, 24:  # of about 27; at 18 DPDK does not find the device that it has just made
        lab.run_in("relay", "ip", "link", "del", "r1")
        lab.wait_for(lambda: "its interface was deleted" in log.read_text().splitlines()[-1], what="a word about it")
        dataplane.at(left)
        lay = lab.run_in("relay", "ip", "-batch", "-", input=f"""
link add r1 type veth peer name p0 netns {lab.LAB_NAME}-peer
address add 11.0.1.1/24 dev r1
link set r1 up
""")
        expect(f"ip: {lay.stderr}", lay.returncode, 0)
        lab.run_in("peer", "ip", "-batch", "-", input=f"""
link set p0 up
address add {lab.PEER4}/24 dev p0
route add default via 11.0.1.1
""")
        lab.wait_for(peer_reached, 30, "the peers behind it")
        expect("an allocation failed", dataplane.ended(), True)
        lab.release()


def shape(value):
    """Of JSON: all keys, whatever the numbers are."""
    if isinstance(value, dict):
        return {key: shape(one) for key, one in value.items()}
    return [shape(one) for one in value] if isinstance(value, list) else type(value)


@check("relayctl: all of an answer, or a word about memory")
def _():
    scarcity = Scarcity("relayctl")
    environment = dict(os.environ, **scarcity.environment)
    program = [lab.LAB_BIN + "/relayctl", "-s", lab.LAB_CONTROL, "-j"]

    def ask(words, left):
        scarcity.at(left)
        done = subprocess.run([*program, *words], env=environment, capture_output=True, text=True, timeout=20, check=False)
        return done, f"{' '.join(words)}, allocation {left}: exit code {done.returncode}, {done.stderr!r} {done.stdout[:200]!r}"

    def whole_shape(words):
        done, what = ask(words, -1)
        expect(what, done.returncode, 0)
        return shape(json.loads(done.stdout))

    for words in (["status"], ["stats"], ["ports"], ["workers"], ["version"], ["guard"], ["reload", "--check"],
                  ["config", "show", lab.LAB_CONFIG]):
        whole, failed, count = whole_shape(words), 0, 0
        while True:
            done, what = ask(words, failed)
            has_failed = scarcity.ended()
            if done.returncode != 0:
                assert done.returncode > 0 and "memory" in done.stderr + done.stdout, what
            elif (seen := shape(json.loads(done.stdout))) != whole:
                whole = whole_shape(words)  # a warning of the earlier checks may have ended meanwhile
                expect(what, seen, whole)
            if not has_failed:
                break
            count += 1
            failed += 1 if failed < 25 else 37  # the many for values of one answer are of one kind
        print(f"  {' '.join(words[:2])}: {count} allocations failed", flush=True)


@check("nothing is left over")
def _():
    lab.wait_for(lambda: not beliefs.left_over(), 60, f"the relay to be empty; {beliefs.left_over()}")


lab.run_checks()
