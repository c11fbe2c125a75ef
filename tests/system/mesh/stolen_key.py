#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""The steps of docs/operators/stolen-key.md, in their order: `make test-long T=stolen`.

  alice, her laptop, bob -- old relay == open mesh == new relay
                                      == other relay -- carol

At the end, the old relay runs on as the thief's: it has the old key, and even the old address.
"""
import base64
import json
import pathlib
import re
import shutil

import lab
import pairs
from fixtures import mesh_lab, people
from fixtures.people import Run, waits
from lab import check, expect

pairs.enter("a=none", relays=3, front_lines="enabled = yes", services_lines="enabled = yes", quiet=1)
OLD, NEW, OTHER = RELAYS = [pairs.relay(number) for number in (1, 2, 3)]
OLD_KEY, NEW_KEY = OLD.key(), NEW.key()
USERS, DEVICES = ("alice", "bob", "carol"), ("alice", "laptop", "bob", "carol")
people.HOSTS.update(dict.fromkeys((*DEVICES, "dave"), "a"))
lab.AFTER_CHECK.append(people.close_all)


def rows(who, *arguments):
    return [json.loads(line) for line in Run(who, "--json", *arguments).ends(0).splitlines() if line.startswith("{")]


def texts(who):
    return [row["text"] for row in rows(who, "mail") if "text" in row]


def all_fetch():
    return {who: texts(who) for who in DEVICES}


def write(who, to, text):
    rows(who, "send", to, "--later", "--text", text)


def card(who):
    return rows(who, "id")[0]["contact"]


def reconfigure(relay, old, new):
    relay.configure(old, new)
    expect("reload", relay.ctl("reload").returncode, 0)


def has_trunk(relay, key):
    """A relay's id is the first half of its key."""
    return any(base64.b64decode(key).hex().startswith(peer["id"]) and peer["state"] == "up" for peer in relay.told("peers"))


@check("before the theft, users have contacts, a name and a second device, and the operator has a backup")
def _():
    for relay in RELAYS:
        reconfigure(relay, "[services]", "[names]\npuzzle = 8\n[services]")
    OLD.join()
    OTHER.join(f"seed = {OLD_KEY} {OLD.address4}")
    for who in USERS:
        rows(who, "id", *(OTHER if who == "carol" else OLD).options())
        rows(who, "mail")
    for who, contact in ("alice", "bob"), ("bob", "alice"), ("alice", "carol"), ("carol", "alice"):
        rows(who, "contacts", "add", contact, card(contact))
    rows("carol", "contacts", "privacy", "alice", "relay")  # her letters need a trunk
    rows("alice", "name", "claim", "alice")
    joining = Run("laptop", "devices", "join", card("alice")).says("blindrelay-device:")
    rows("alice", "devices", "add", re.search(r"blindrelay-device:\S+", joining.said())[0])
    joining.ends(0)
    all_fetch()
    done = OLD.ctl("store", "backup", str(people.place("backup")), "--file", str(OLD.directory / "blindrelay.conf"))
    assert done.returncode == 0, done.stderr


@check("the machine is stolen, and its backup serves at the old address")
def _():
    file = str(OLD.directory / "blindrelay.conf")
    config = json.loads(OLD.ctl("-j", "config", "show", file).stdout)
    OLD.shell("for name in services front controlplane dataplane; do lab_stop $name; done; rm -f $LAB_DIR/run/*.sock")
    for folder in config["node"]["state"], config["store"]["folder"]:
        for entry in pathlib.Path(folder).iterdir():
            shutil.rmtree(entry) if entry.is_dir() else entry.unlink()
    done = OLD.ctl("store", "restore", str(people.place("backup")), "--replace", "--file", file)
    assert done.returncode == 0, done.stderr
    OLD.shell("lab_dataplane_start; lab_controlplane_start; lab_front_start; lab_services_start")
    expect("the key", OLD.key(), OLD_KEY)


@check("the new relay joins the mesh")
def _():
    NEW.join(f"seed = {OTHER.key()} {OTHER.address4}")
    lab.wait_for(lambda: all(relay.told("mesh")["records"] == 2 for relay in RELAYS), 60, "the mesh")


@check("users move one after the other, their contacts and devices follow, and no letter is lost")
def _():
    texts("alice")
    write("bob", "alice", "before the move")
    rows("alice", "id", *NEW.options())
    expect("alice's texts", texts("alice"), ["before the move"])
    rows("bob", "id", *NEW.options())  # before he has heard of her move
    all_fetch()
    all_fetch()
    expect("the laptop's card", card("laptop"), card("alice"))
    for who, contact in ("alice", "bob"), ("laptop", "bob"), ("bob", "alice"), ("carol", "alice"):
        expect(f"{contact} at {who}", {row["name"]: row["contact"] for row in rows(who, "contacts")}[contact], card(contact))


@check("a name is claimed at the new relay, and released at the old one")
def _():
    rows("alice", "name", "claim", "alice")
    rows("alice", "name", "release", f"@alice@{OLD.address4}#{OLD_KEY}")
    all_fetch()
    for who in "alice", "laptop":
        names = json.dumps(rows(who, "name"))
        assert NEW.address4 in names and OLD.address4 not in names, names


@check("relays refuse the old key")
def _():
    assert has_trunk(OTHER, OLD_KEY), "there was no trunk to end"
    reconfigure(OTHER, f"seed = {OLD_KEY} {OLD.address4}", f"seed = {NEW_KEY} {NEW.address4}")
    for relay in NEW, OTHER:
        reconfigure(relay, "mode = open", f"mode = open\nrefuse = {OLD_KEY}")
    lab.wait_for(lambda: not has_trunk(NEW, OLD_KEY) and not has_trunk(OTHER, OLD_KEY), 10, "the trunks to end")
    lab.stays(lambda: not has_trunk(NEW, OLD_KEY) and not has_trunk(OTHER, OLD_KEY), 5, "the thief's isolation")


@check("after forget-relays, letters, live texts and names work, and no client sends a packet to the thief")
def _():
    for who in "alice", "laptop", "bob":
        rows(who, "account", "forget-relays")
    mesh_lab.nft(f"""table inet thief {{ chain f {{ type filter hook forward priority filter;
        ip saddr {pairs.host("a").outside4} ip daddr {OLD.address4} counter
        iifname != "to-relay*" ip6 daddr {OLD.address6} counter
        }}\n}}\n""")
    rows("dave", "id", *NEW.options())
    for who, to in ("bob", "alice"), ("carol", "alice"), ("dave", "@alice"), ("alice", "bob"), ("alice", "carol"):
        write(who, to, f"from {who}")
    got = all_fetch()
    expect("letters", [sorted(got[who]) for who in USERS],
           [["from bob", "from carol", "from dave"], ["from alice"], ["from alice"]])
    listener = waits("bob", "listen")
    rows("alice", "send", "bob", "--now", "--text", "live")
    listener.says("live")
    counters = lab.run_in("core", "nft", "list", "table", "inet", "thief").stdout
    expect("packets to the thief", re.findall(r"packets (\d+)", counters), ["0", "0"])


@check("a relay without users gets a new key when its file is deleted")
def _():
    config = json.loads(OLD.ctl("-j", "config", "show", str(OLD.directory / "blindrelay.conf")).stdout)
    pathlib.Path(config["node"]["state"], "node.key").unlink()
    OLD.stop_controlplane("TERM")
    OLD.start_controlplane()
    assert OLD.key() != OLD_KEY, "the key is the same"


lab.run_checks()
