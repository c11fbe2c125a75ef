#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
"""The programs of each release, built from the history, meet those of today: make test-long T=releases.

    a --+-- relay 1, of today --+-- b        a and b run either relaycall, at either relay
        |        || trunk       |
        +-- relay 2, released --+
"""
import base64
import itertools
import os
import pathlib
import subprocess
import sys

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "system"))
import calls  # noqa: E402
import lab  # noqa: E402
import mesh_lab  # noqa: E402
import native  # noqa: E402
import native_lab  # noqa: E402
import pairs  # noqa: E402
from lab import expect  # noqa: E402

WITHOUT_TRUNKS = "7c0f666"
RELEASES = WITHOUT_TRUNKS, "83f1c05", "24132ca"
FAR, ID_BYTES = 2, 16  # data by address for another relay: its version, and the relay's id before the payload

if "LAB_DIR" not in os.environ and "RELEASE" not in os.environ:
    codes = [subprocess.call([__file__, *sys.argv[1:]], env=dict(os.environ, RELEASE=commit)) for commit in RELEASES]
    sys.exit(1 if any(codes) else 0)
RELEASE = os.environ["RELEASE"]
TREE = subprocess.run([HERE / "build", RELEASE], check=True, text=True, stdout=subprocess.PIPE).stdout.strip()
pairs.enter("a=cone b=cone", relays=2, tables="usual")
BUILDS = {"today": lab.LAB_BIN, RELEASE: f"{TREE}/build/bin"}
RELAYS = {"today": pairs.relay(1), RELEASE: pairs.relay(2)}


def start_released_relay():
    RELAYS[RELEASE].shell("lab_stop controlplane TERM; lab_stop dataplane TERM")
    os.environ["LAB_BIN"] = BUILDS[RELEASE]
    RELAYS[RELEASE].start()
    os.environ["LAB_BIN"] = BUILDS["today"]
    for name in "dataplane", "controlplane":
        process = (RELAYS[RELEASE].directory / f"{name}.pid").read_text().strip()
        expect("program of relay 2", os.readlink(f"/proc/{process}/exe"), f"{BUILDS[RELEASE]}/relay-{name}")


def meet(relay, caller, callee):
    """Has two people with new identities talk by the relay and directly, and send a line."""
    calls.BUILDS.update(a=BUILDS[caller], b=BUILDS[callee])
    for old in pathlib.Path(lab.LAB_DIR).glob("[ab].id*"):
        old.unlink()
    mesh_lab.people({who: (relay.address4, mesh_lab.key(relay)) for who in "ab"})
    for path, options in ("relay", ["--relay-only"]), ("direct", []):
        answering = calls.answer("b", "--once", "--in", "tone", "--out", "none")
        calling = calls.call("a", "b", "--in", "tone", "--out", "none", *options)
        for run in calling, answering:
            lab.wait_for(lambda run=run: run.is_on(path), 20, f"the path {path}")
        for run in calling, answering:
            run.hears(25)
        expect("lost frames", mesh_lab.hang_up(calling, answering), [0, 0])
    listening = calls.Run("b", "listen", "--once")
    listening.event("registered")
    sent = calls.Run("a", "send", calls.CARDS["b"], "--text", "across releases")
    expect(f"exits of send and listen: {sent.errors()}", (sent.wait(20), listening.wait(20)), (0, 0))
    assert "across releases" in str(listening.events), listening.events


def send_by_trunk():
    keys = {relay: mesh_lab.key(relay) for relay in RELAYS.values()}
    for relay, other in itertools.permutations(keys):
        with open(relay.directory / "blindrelay.conf", "a", encoding="utf-8") as file:
            file.write(f"[federation]\nmode = closed\npeer = {keys[other]} {other.address4}\n")
        expect("reload", relay.ctl("reload").returncode, 0)
    lab.wait_for(lambda: all([peer["way"] for peer in mesh_lab.told(relay, "peers")] == ["direct"] for relay in keys),
                 20, "the trunk")
    for here, there in itertools.permutations(keys):
        sender = native.Client(pairs.host("a").udp(), (here.address4, 3478))
        receiver = native.Client(pairs.host("b").udp(), (there.address4, 3478))
        sender.solicit()
        expect("REGISTER", native_lab.kind_of(receiver.register()), "REGISTERED")
        payload = base64.b64decode(keys[there])[:ID_BYTES] + b"by the trunk"
        sender.send_raw(native.by_address(sender.cookie, receiver.address, payload, 8, version=FAR))
        came = receiver.receive(lambda message: message.get("payload") == b"by the trunk", 10)
        assert came, f"nothing came from relay {here.number}"


start_released_relay()
for home, one, another in itertools.product(BUILDS, repeat=3):
    if RELEASE in (home, one, another):
        lab.check(f"at a relay of {home}, relaycall of {one} reaches that of {another}")(
            lambda home=home, one=one, another=another: meet(RELAYS[home], one, another))
if RELEASE != WITHOUT_TRUNKS:
    lab.check(f"a trunk joins a relay of today and one of {RELEASE}, both ways")(send_by_trunk)
lab.run_checks()
