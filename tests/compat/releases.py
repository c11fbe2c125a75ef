#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""The programs of the last release, built from the history, meet those of today: make test-long T=releases.

    a --+-- relay 1, of today --+-- b        a and b run either relaycall, at either relay
        |        || trunk       |
        +-- relay 2, released --+

With RELEASE=debian13, the other programs are those of today as Debian 13 builds them.
"""
import base64
import itertools
import json
import os
import pathlib
import subprocess
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
import calls  # noqa: E402
import lab  # noqa: E402
import native  # noqa: E402
import native_lab  # noqa: E402
import pairs  # noqa: E402
from fixtures import mesh_lab  # noqa: E402
from fixtures.push_provider import Device, Provider  # noqa: E402
from lab import expect  # noqa: E402

FAR, ID_BYTES = 2, 16  # data by address for another relay: its version, and the relay's id before the payload

RELEASE = os.environ.get("RELEASE", "8536b5b")
SAME_SOURCE = RELEASE == "debian13"
if "TREE" not in os.environ:
    os.environ["TREE"] = subprocess.check_output([HERE / "build", RELEASE], text=True).strip()
TREE = os.environ["TREE"]
pairs.enter("a=cone b=cone", relays=2, tables="usual", front_lines="enabled = yes", services_lines="enabled = yes")
BUILDS = {"today": lab.LAB_BIN, RELEASE: f"{TREE}/build/bin"}
RELAYS = {"today": pairs.relay(1), RELEASE: pairs.relay(2)}


def start_released_relay():
    daemons = "services", "front", "controlplane", "dataplane"
    RELAYS[RELEASE].shell("; ".join(f"lab_stop {name} TERM" for name in daemons))
    os.environ["LAB_BIN"] = BUILDS[RELEASE]
    RELAYS[RELEASE].start()
    RELAYS[RELEASE].shell("lab_services_start; lab_front_start")
    os.environ["LAB_BIN"] = BUILDS["today"]
    folder = lab.ROOT / "build/debian13/bin" if SAME_SOURCE else BUILDS[RELEASE]
    for name in daemons:
        process = (RELAYS[RELEASE].directory / f"{name}.pid").read_text().strip()
        lab.wait_for(lambda: os.readlink(f"/proc/{process}/exe") == f"{folder}/relay-{name}", 10, f"{name} of {RELEASE}")


def meet(relay, caller, callee):
    """Has two people with new identities talk by the relay and directly, and send a line."""
    new_people(relay, a=caller, b=callee)
    finish(calls.Run("b", "contacts", "add", "a", calls.CARDS["a"]))  # a stranger's call stays on the relay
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
    send_file()
    send_letter()


def finish(run):
    code = run.wait(60)
    expect(f"exit of relaycall: {run.errors()}", code, 0)
    return run.events


def send_file():
    file = pathlib.Path(calls.path("file"))
    file.write_bytes(os.urandom(8_000_000))
    listening = calls.Run("b", "listen", "--once", "--dir", tempfile.mkdtemp(dir=lab.LAB_DIR))
    listening.event("registered")
    expect("the file's path", finish(calls.Run("a", "send", calls.CARDS["b"], file))[0]["way"], "direct")
    finish(listening)
    assert pathlib.Path(listening.event("file")["path"]).read_bytes() == file.read_bytes(), "another file has arrived"


def send_letter():
    finish(calls.Run("b", "mail"))  # leaves prekeys
    for text in "while you were away", "and once more":
        finish(calls.Run("a", "send", calls.CARDS["b"], "--later", "--text", text))
        expect("the letter", [event["text"] for event in finish(calls.Run("b", "mail")) if "text" in event], [text])
    finish(calls.Run("a", "mail"))
    expect("receipts", [line["state"] for line in finish(calls.Run("a", "sent")) if "state" in line], ["received"] * 2)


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


def new_people(relay, **builds):
    calls.BUILDS.update({who: BUILDS[build] for who, build in builds.items()})
    for old in pathlib.Path(lab.LAB_DIR).glob("[ab].id*"):
        old.unlink()
    mesh_lab.people({who: (relay.address4, mesh_lab.key(relay)) for who in "ab"})


def wake_for_released_sender():
    relay, file = RELAYS["today"], pathlib.Path(calls.path("subscription"))
    with lab.namespace(RELAYS[RELEASE].space):
        provider = Provider(pathlib.Path(tempfile.mkdtemp(dir=lab.LAB_DIR)), RELAYS[RELEASE].address4, port=8443)
    relay.configure("[services]", f"{provider.lines}allow = {RELAYS[RELEASE].address4}\ndelay = 0\n[services]")
    expect("reload", relay.ctl("reload").returncode, 0)
    lab.wait_for(lambda: "accepted" in relay.ctl("push").stdout, 10, "relay-services")
    new_people(relay, a=RELEASE, b="today")
    device = Device(provider, "web")
    file.write_text(json.dumps(device.subscription))
    finish(calls.Run("b", "name", "claim", "bob"))
    finish(calls.Run("b", "wake", "on", file))
    finish(calls.Run("b", "wake", "push", device.next().payload))
    finish(calls.Run("a", "send", calls.CARDS["b"], "--later", "--text", "wake up"))
    assert "wake up" in str(finish(calls.Run("b", "wake", "push", device.next().payload)))


start_released_relay()
for home, one, another in itertools.product(BUILDS, repeat=3):
    if RELEASE in (home, one, another):
        lab.check(f"at a relay of {home}, relaycall of {one} reaches that of {another}")(
            lambda home=home, one=one, another=another: meet(RELAYS[home], one, another))
lab.check(f"a letter from relaycall of {RELEASE} wakes a device")(wake_for_released_sender)
lab.check(f"a trunk joins a relay of today and one of {RELEASE}, both ways")(send_by_trunk)
lab.run_checks()
