#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# limit: 300
"""Several devices of one identity keep the promises of docs/users/devices.md.

  a: alice -- own relay == mesh == far relay -- b: Bob's desktop, phone and tablet, and the push provider
"""
import base64
import json
import os
import pathlib
import re

import lab
import pairs
from fixtures import mesh_lab, people
from fixtures.people import QUIET, Run, waits
from fixtures.push_provider import Device, Provider
from fixtures.terminals import Terminal
from lab import check, expect
from native_keys import blake3_keyed

pairs.enter("a=none b=none", relays=3, front_lines="enabled = yes", services_lines="enabled = yes", quiet=1)
if lab.coturn():
    lab.skip("relay-services is not coturn's")
OWN, FAR, _ = RELAYS = [pairs.relay(number) for number in (1, 2, 3)]
with lab.namespace("b"):
    PROVIDER = Provider(people.folder("push"), pairs.host("b").address4)
FAR.configure("[services]", PROVIDER.lines + "[services]")
for one in RELAYS:
    mesh_lab.join(one, *[f"seed = {mesh_lab.key(OWN)} {OWN.address4}"] * (one is not OWN))
lab.wait_for(lambda: all(mesh_lab.told(one, "mesh")["records"] == 2 for one in RELAYS), 30, "the mesh")
lab.wait_for(lambda: "accepted" in FAR.ctl("push").stdout, 10, "relay-services")
lab.AFTER_CHECK.append(people.close_all)
ALL, IDS = ("desktop", "phone", "tablet"), {}


def rows(who, *arguments):
    """Returns the JSON lines of a run. A notice fails the test, unless it tells of new keys."""
    said = Run(who, "--json", *arguments).ends(0)
    assert not re.search("relaycall: (?!a device was removed|bob has removed a device)", said), said
    return [json.loads(line) for line in said.splitlines() if line.startswith("{")]


def person(who, host, relay):
    people.HOSTS[who] = host
    card = rows(who, "id", "--relay", relay.address4, "--relay-key", mesh_lab.key(relay))[0]["contact"]
    rows(who, "mail")
    return card


def texts(who):
    return [row["text"] for row in rows(who, "mail") if "text" in row]


def ask_to_join(who):
    people.HOSTS[who] = "b"
    run = Run(who, "devices", "join", BOB).says("blindrelay-device:")
    IDS[who], code = re.search(r"device (\w{8});.*(blindrelay-device:\S+)", run.said(), re.S).groups()
    return run, code


def join(who, first="desktop"):
    run, code = ask_to_join(who)
    Run(first, "devices", "add", code).ends(0, IDS[who])
    run.ends(0)


def subscribe(who):
    device = Device(PROVIDER, "web", calls=True)
    people.place("subscription").write_text(json.dumps(device.subscription))
    rows(who, "wake", "on", people.place("subscription"))
    rows(who, "wake", "push", device.next().payload)
    return device


def tell(text, *reached):
    rows("alice", "send", "bob", "--text", text)
    for who in reached:
        expect(who, texts(who), [text])


BOB = person("desktop", "b", FAR)
CARDS = {who: person(who, "a", OWN) for who in ("alice", "hider", "filer", "pest")}
for name, its_card in CARDS.items():
    rows(name, "contacts", "add", "bob", BOB)
    rows("desktop", "contacts", "add", name, its_card)
rows("desktop", "contacts", "block", "pest")
rows("hider", "contacts", "privacy", "bob", "hidden")


@check("a device joins beside a running listener, and each transport then gives way to letters")
def _():
    desktop = waits("desktop", "listen", "--dir", people.folder("desktop"))
    Run("hider", "--json", "send", "bob", "--text", "a thread for boxes").ends(0, '"result":"sent"')
    join("phone")
    expect("card", rows("phone", "id")[0]["contact"], BOB)
    expect("contacts", rows("phone", "contacts"), rows("desktop", "contacts"))
    phone = waits("phone", "listen", "--dir", people.folder("phone"))
    large = people.file("large", 1_200_000)
    sends = [Run("pest", "send", "bob", "--later", "--text", "blocked"), Run("alice", "send", "bob", "--text", "not live"),
             Run("hider", "send", "bob", "--text", "not boxed"), Run("filer", "send", "bob", large)]
    for send in sends:
        send.ends(0, "left for bob", seconds=90)
    rows("alice", "send", "bob", "--now", "--text", "first alone")
    for who, run in ("desktop", desktop), ("phone", phone):
        said = run.says("not live").says("not boxed").says("large").said()
        expect(said, [said.count(text) for text in ("not live", "not boxed", "first alone", "blocked", "relaycall:")],
               [1, 1, who == "desktop", 0, 0])
        run.close()
        expect("left over", rows(who, "mail", "--dir", people.place(who)), [])
        expect("files", os.listdir(people.place(who)), ["large"])
        assert (people.place(who) / "large").read_bytes() == large.read_bytes()


@check("joining goes on after an interruption, and no card or foreign code gets the identity")
def _():
    run, code = ask_to_join("tablet")
    run.interrupt().ends(130)
    Run("tablet", "id").ends(1, "has not finished joining")
    Run("desktop", "devices", "add", CARDS["alice"]).ends(2, "not a device code")
    Run("desktop", "devices", "add", code[:-3]).ends(2, "incomplete")
    Run("alice", "devices", "add", code).ends(2, "another card")
    Run("phone", "devices", "add", code).ends(2, "only the first device")
    Run("alice", "devices", "join", BOB).ends(2, "another identity")
    Run("desktop", "devices", "join", BOB).ends(2, "first device")
    with open(people.place("desktop.id.contacts"), "a") as book:
        book.write("# a book of several letters\n" * 1500)
    rows("desktop", "devices", "add", f"\ufeff {code[:50]}\r\n{code[50:]} ")
    tell("meanwhile", "desktop", "phone")
    Run("tablet", "devices", "join", BOB).ends(0, "has joined")
    rows("desktop", "devices", "add", code)
    rows("alice", "mail")
    expect("tablet", texts("tablet"), ["meanwhile"])
    expect("book", people.place("tablet.id.contacts").read_text(), people.place("desktop.id.contacts").read_text())
    expect("list", [(row["device"], row["current"]) for row in rows("tablet", "devices")],
           [("first", False), (IDS["phone"], False), (IDS["tablet"], True)])
    expect("the grant is no message", rows("desktop", "sent"), [])
    assert b"identity-seed" not in people.place("desktop.id.letters").read_bytes()


@check("one receipt is enough, wipes the text, and no new installation gets it")
def _():
    before = len(rows("alice", "sent"))
    tell("a secret", "tablet")
    rows("alice", "mail")
    expect("outbox", [row["state"] for row in rows("alice", "sent")[before:]], ["received"])
    for who in "desktop", "phone":
        people.place(f"{who}.id.letters").unlink()
        Run(who, "mail").ends(0, "asked to send it again")
    rows("alice", "mail")
    expect("texts", [texts(who).count("a secret") for who in ALL], [0, 0, 0])
    assert b"a secret" not in people.place("alice.id.letters").read_bytes()


@check("a further device writes as the identity and gets its receipt")
def _():
    rows("tablet", "send", "filer", "--text", "from the sofa")
    expect("sender", [row["name"] for row in rows("filer", "mail")], ["bob"])
    rows("tablet", "mail")
    expect("outbox", [row["state"] for row in rows("tablet", "sent")], ["received"])


@check("the relay keeps one copy of a file until the last device has it")
def _():
    def chunks():
        return {path for path in pathlib.Path(lab.LAB_DIR).rglob("blobs/*/*") if path.is_file()}

    file, before = people.file("small", 30000), chunks()
    rows("alice", "send", "bob", file)
    for who in ALL:
        expect("chunks", len(chunks() - before), 1)
        rows(who, "mail", "--dir", people.folder(who + "-files"))
        assert (people.place(who + "-files") / "small").read_bytes() == file.read_bytes()
    lab.wait_for(lambda: not chunks() - before, 10, "the chunk's end")


@check("a call rings on all devices, also on one that it has to wake")
def _():
    for who, awake in ("alice", ("desktop", "phone")), ("filer", ()):  # the second caller has not seen the tablet listed
        device = subscribe("tablet")
        others = [waits(one, "answer", "--silent", *QUIET, terminal=True) for one in awake]
        caller = Run(who, "call", "bob", *QUIET, "--duration", "1")
        for other in others:
            other.says(who)
        expect("lifetime of a call's push", device.next().headers["ttl"], "30")
        Run("tablet", "answer", "--auto", "--once", *QUIET).ends(0, who)
        caller.ends(0)
        for other in others:
            other.says("another device", seconds=30).close()


@check("a removed device gets nothing and is told so, until it is added again")
def _():
    desktop = waits("desktop", "listen", "--dir", people.place("desktop"))
    rows("alice", "send", "bob", people.file("busy", 20_000_000))  # the listener's session has begun with the old list
    Run("desktop", "devices", "remove", f" {IDS['tablet'].upper()}\r").ends(0, "your card are new")
    desktop.says("busy", seconds=60)
    rows("alice", "send", "bob", "--text", "two")
    desktop.says("two").close()
    expect("texts", [[row["text"] for row in rows(who, "mail", "--dir", people.place(who + "-files")) if "text" in row]
                     for who in ALL], [[], ["two"], []])
    Run("tablet", "devices").ends(0, "does not list this device")
    join("tablet")
    tell("three", *ALL)


@check("another device takes the first place, and the earlier one does not take it back")
def _():
    tell("before", "desktop", "tablet")
    Run("phone", "devices", "remove", "first").ends(0, "before")
    rows("alice", "send", "bob", "--text", "after")
    Run("desktop", "mail").ends(1, "another device has become the first")
    expect("texts", [texts("phone"), texts("tablet")], [["after"]] * 2)
    join("desktop", first="phone")
    tell("all again", *ALL)


@check("of two devices that take the first place at once, one stays, and gets its own pushes")
def _():
    runs = [Run(who, "devices", "remove", "first") for who in ("desktop", "tablet")]
    for run in runs:
        run.process.wait(60)
    expect("exits", sorted(Run(who, "devices").process.wait(60) for who in ALL), [0, 1, 1])
    join("phone", first="desktop" if Run("desktop", "devices").process.wait(60) == 0 else "tablet")
    device = subscribe("phone")
    Run("phone", "devices", "remove", "first").ends(0, "test push")
    rows("phone", "wake", "push", device.next().payload)
    rows("alice", "send", "bob", "--text", "wake up")
    device.next()
    expect("texts", texts("phone"), ["wake up"])


@check("with one device left, messages go live again")
def _():
    for row in rows("phone", "devices")[1:]:
        rows("phone", "devices", "remove", row["device"])
    tell("the last letter", "phone")
    waits("phone", "listen")
    expect("result", rows("alice", "send", "bob", "--text", "live")[-1]["result"], "sent")


@check("add shows a number of both keys, and sends the identity only after a yes")
def _():
    owner = person("careful", "a", OWN)
    people.HOSTS["second"] = "a"
    joining = Run("second", "devices", "join", owner).says("safety number")
    code, number = re.search(r"blindrelay-device:(\S+).*number: ([\d ]{23})", joining.said(), re.S).groups()
    keys = bytes(32) + base64.urlsafe_b64decode(code)[32:64]  # another reader, with the same id
    identity = base64.urlsafe_b64decode(rows("careful", "id")[0]["identity_key"] + "=")
    altered = base64.urlsafe_b64encode(keys + blake3_keyed(identity, keys)[:5]).decode()
    checked = [rows("careful", "devices", "check", f"blindrelay-device:{one}")[0] for one in (code, altered)]
    expect("ids", checked[0]["device"], checked[1]["device"])
    expect("numbers", [one["safety_number"] == number for one in checked], [True, False])
    for answer, status, devices in ("\n", 1, 1), ("y\n", 0, 2):
        adding = Terminal("careful", "devices", "add", f"blindrelay-device:{code}").shows_text(number).shows_text("[y/N]")
        expect("devices before the answer", len(rows("careful", "devices")), 1)
        adding.types(answer).ends(status)
        expect("devices", len(rows("careful", "devices")), devices)
    joining.ends(0)


lab.run_checks()
