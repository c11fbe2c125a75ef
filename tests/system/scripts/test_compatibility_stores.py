#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# limit: 300
# needs: build/npm/blindrelay.tgz
"""Letters, devices, names, blocks, exports, push tokens and npm stores of each release work 12 hours later, on disk and
in Ceph.

    alice, carol (blocked), app (npm) --> relay on loopback --> bob and his phone

With WRITE=FOLDER, the programs of LAB_BIN write the archives of a release instead (tests/compat/README.md).
"""
import contextlib
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import time

import rados

import lab
import token_client
from fixtures import ceph_lab, letters, shared_store, waking
from fixtures.push_provider import Device, Provider
from lab import check, expect

waking.isolate()
PLACE, PUSH_TOKEN = ("127.0.0.1", 20000), "ab" * 32
APP = """import {open} from "./package/dist/node.js";
const c = await open({store: "app", timeout: 60, ...%s});
%s;
await c.close();"""


class World(letters.Relay):
    def __init__(self, kind):
        super().__init__(rados=ceph_lab.new_pool() if kind == "ceph" else None)
        self.place, self.clock, self.provider = PLACE, {}, Provider(self.folder, waking.PUBLIC, self.place[1])
        self.write_config(f"{self.provider.lines}{self.provider.key_lines}allow = {waking.PUBLIC}\ndelay = 0\n"
                          "[names]\npuzzle = 8")
        self.device = self.provider.devices[PUSH_TOKEN] = Device(self.provider, "apns")
        self.tar("-xf", self.bin.parent / "npm/blindrelay.tgz")

    def tar(self, *words):
        subprocess.run(["tar", *words], cwd=self.folder, check=True)

    def pool(self, verb):
        if self.rados:
            ceph_lab.cluster().rados(self.rados.split()[-1], verb, str(self.folder / "pool"))

    def run(self, who, *words, **how):
        return waking.relaycall(self, f"users/{who}/identity", *words, **how, **self.clock)

    def new(self, who):
        return self.run(who, "id", "--relay", "%s:%d" % PLACE, "--relay-key", token_client.text(self.key()))[0]["contact"]

    def texts(self, who):
        return [event["text"] for event in self.run(who, "mail") if event.get("event") == "text"]

    def app(self, code, **options):
        return subprocess.check_output(["node", "--input-type=module", "-e", APP % (json.dumps(options), code)],
                                       cwd=self.folder, env=os.environ | self.clock, text=True, timeout=120).strip()


def add_phone(world, card):
    command = [world.bin / "relaycall", "--identity", world.folder / "users/phone/identity", "devices", "join", card]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as joining:
        code = next(filter(None, (re.search(r"blindrelay-device:\S+", line) for line in joining.stdout)))[0]
        world.run("bob", "devices", "add", code)
        expect("join", joining.wait(60), 0)
    world.run("phone", "mail")


def split_pool(world):
    """Fills the pool until it has split its objects, so that the users' letters land in the new ones."""
    def keys(name, after=""):
        with rados.Rados(conffile=str(ceph_lab.cluster().conf)) as cluster, cluster.open_ioctx(world.rados.split()[1]) as pool:
            pool.set_namespace(ceph_lab.NAMESPACE)
            try:
                return shared_store.read_keys(pool, name, after)
            except rados.ObjectNotFound:
                return {}
    client = world.client()
    for _ in range(22):
        client.put(*[(letters.owner().at(client.epoch()).address, shared_store.letter()) for _ in range(8)])
    client.close()
    lab.wait_for(lambda: "split" in keys("letters.1023", "s"), 200, "the split")


def leave_unused_store(world):
    """The first `open` of the npm package fails, because its relay is down."""
    with contextlib.suppress(subprocess.CalledProcessError):
        world.app("", store="users/unused", timeout=2, relay="%s:%d" % PLACE, key=token_client.text(world.key()))
    expect("published", (world.folder / "users/unused/records/published").read_text(), '""')


def write(archive, kind):
    with World(kind) as world:
        if world.rados:
            with open(world.rados.split()[0], "a", encoding="utf-8") as conf:
                conf.write("osd deep scrub large omap object key threshold = 1\n")
        world.start().client().close()
        if world.rados:
            split_pool(world)
        alice, bob, carol = map(world.new, ("alice", "bob", "carol"))
        for who in "alice", "carol":
            world.run(who, "contacts", "add", "bob", bob)
        for words in ("contacts", "add", "alice", alice), ("contacts", "block", carol), ("name", "claim", "bobby"), ("mail",):
            world.run("bob", *words)
        shutil.copytree(world.folder / "users/bob", world.folder / "users/bob-before-phone")
        add_phone(world, bob)
        world.new("erin")
        world.run("erin", "send", bob, "--later", "--text", "from a stranger")
        code = world.run("bob", "account", "export", world.folder / "users/export")[0]["recovery_code"]
        (world.folder / "users/code").write_text(code)
        for who in "bob", "phone":
            world.run(who, "mail")
        app = world.app(f"await c.addContact('bob', '{bob}'); console.log(c.card)",
                        relay="%s:%d" % PLACE, key=token_client.text(world.key()))
        world.run("alice", "send", app, "--later", "--text", "in the inbox")
        world.app("for await (const m of c.receive()) break")
        for to in app, "bob":
            world.run("alice", "send", to, "--later", "--text", "at the relay")
        world.run("alice", "wake", "on", "-", text=json.dumps(world.device.subscription | {"apns": PUSH_TOKEN}))
        world.run("alice", "wake", "push", world.device.next().payload)
        for name in "services", "controlplane":
            world.kill(name, signal.SIGTERM)
        leave_unused_store(world)
        world.pool("export")
        (world.folder / "time").write_text(str(int(time.time())))
        world.tar("-cJSf", archive, "--exclude=lock.mdb", "time", "state", "state-store", "users", "app",
                  *["pool"] * bool(world.rados))


def recovers(world):
    """Imports bob's export on a new machine, and takes the account back with its code."""
    code, card = (world.folder / "users/code").read_text(), world.run("bob", "id")[0]["contact"]
    world.run("restored", "account", "import", world.folder / "users/export", text=code)
    expect("the restored card", world.run("restored", "id")[0]["contact"], card)
    assert "alice" in str(world.run("restored", "contacts")), "the export has lost a contact"
    world.run("restored", "devices", "recover", text=code)
    assert world.run("restored", "id")[0]["contact"] != card, "the recovery has kept the keys"


def unpack(world, archive):
    world.tar("-xmf", archive)
    world.pool("import")
    world.provider.ahead = int((world.folder / "time").read_text()) + 12 * 3600 - int(time.time())
    world.clock = shared_store.clock(f"{world.provider.ahead:+}")


def unfinished_states_go_on(archive):
    """An npm store that no `open` has returned, and a device that a restored backup lacks."""
    with World("local") as world:
        unpack(world, archive)
        chosen = json.loads((world.folder / "users/unused/records/chosen").read_text())
        world.start(**world.clock).client().close()
        expect("the unused store", world.app("console.log(c.isNew, c.card)", store="users/unused"), f"true {chosen}")
        for verb in "devices", "mail":
            world.run("bob-before-phone", verb)
        world.run("phone", "devices", said="does not list this device")  # without its last term, it would count as removed


def opens(archive, kind):
    with World(kind) as world:
        unpack(world, archive)
        world.start(**world.clock).client().close()
        world.new("dave")
        # Before bob's fetch could claim the name anew, or replace his prekeys.
        world.run("dave", "send", "@bobby", "--later", "--text", "by name",
                  said="to upgrade" if archive.parent.name in ("0.3.0", "0.4.0") else "")
        world.app("await c.send('bob', 'from the app')")
        expect("at the phone", world.texts("phone"), ["at the relay", "by name", "from the app"])
        world.run("carol", "send", "bob", "--later", "--text", "blocked")
        expect("at bob", world.texts("bob"), ["at the relay", "by name", "from the app"])
        assert "@bobby" in str(world.run("bob", "name")), "bob has forgotten his name"
        expect("at the app", world.app("for await (const m of c.receive({once: true})) if (m.text) console.log(m.text)"),
               "in the inbox\nat the relay")
        world.run("bob", "send", "alice", "--later", "--text", "wake up")
        woken = world.run("alice", "wake", "push", world.device.next().payload)
        assert "wake up" in [event.get("text") for event in woken], woken
        expect("alice's outbox", [row["state"] for row in world.run("alice", "sent")], ["stored", "stored", "received"])
        if (world.folder / "users/export").exists():
            recovers(world)


for store in "local", "ceph":
    if "WRITE" in os.environ:
        check(f"writes {store}")(lambda kind=store: write(pathlib.Path(os.environ["WRITE"], f"{kind}.tar.xz").resolve(), kind))
        continue
    for kept in sorted(lab.ROOT.glob(f"tests/compat/*/{store}.tar.xz")):
        check(f"the users and the {store} store of {kept.parent.name} work on")(lambda old=kept, kind=store: opens(old, kind))
        if store == "local" and kept.parent.name not in ("0.3.0", "0.4.0"):
            check(f"an unused store and an unlisted device of {kept.parent.name}")(lambda old=kept: unfinished_states_go_on(old))
lab.run_checks()
