#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# limit: 600
# needs: build/config-schema build/asan/bin/% build/asan/tests/controlplane-without-clmul
"""A seeded walk through the configuration, with all four daemons under ASan and UBSan.

    client === relay === peer      reloads switch keys in pairs while calls run
    client === relay === peer      a second lab with the same addresses and key starts afresh with the resulting file

That is one round. Both relays then have to serve alike, and the fresh one takes the next round's reloads. In some rounds an
obstacle keeps services from starting. SEED=7 chooses another walk, and ROUNDS=20 adds rounds that are all random."""
import contextlib
import functools
import json
import os
import pathlib
import random
import shutil
import socket
import subprocess
import sys

import lab
from lab import expect

lab.enter(profile="everything", bin="build/asan/bin", hugepages="no")
if lab.coturn():
    lab.skip("turnserver does not reload")
from fixtures import config_walk, relay_probes  # noqa: E402
from fixtures.config_walk import SCHEMA, is_on  # noqa: E402
from fixtures.walk_calls import Calls  # noqa: E402
from noise_hfs import KeyPair  # noqa: E402

SEED = int(os.environ.get("SEED", 1))
RANDOM = random.Random(SEED)
SECRET = RANDOM.randbytes(32)
DAEMONS = "front", "services", "controlplane", "dataplane"
ON = {"front enabled": "yes", "services enabled": "yes", "federation mode": "open", "registration enabled": "yes",
      "front metrics": "127.0.0.1:9478", "services listen": "11.0.0.1:8443", "front certificate": None, "turn enabled": "yes"}
OFF = {"front enabled": "no", "services enabled": "no", "federation mode": "off", "registration enabled": "no",
       "front metrics": "no"}
# Workers that poll take all cores. Only the random rounds let them poll for longer than one reload.
RESTING = {"dataplane idle": "sleep", "dataplane latency": None}
# The probes need these. The calls have to survive a reload without them.
PROBED = {"turn udp": "yes", "turn stun": "yes"}
# These obstacles are there from the relay's start, and the fresh relay has them too.
CPU, KEY, REPAIR = "no PCLMULQDQ", "a damaged key", "which is repaired before the last reload"
# These go away after the last reload, and the relay has to recover by itself.
PORTS, SOCKETS, STORE = "busy TCP ports", "blocked sockets", "a blocked store"
# The obstacles of each round, and the values with which it ends.
ROUNDS = [((CPU,), ON), ((KEY,), ON), ((KEY, REPAIR), ON), ((), OFF), ((PORTS, SOCKETS, STORE), ON)]
for _ in range(int(os.environ.get("ROUNDS", 0))):
    lasting = RANDOM.choice([(), (), (), (CPU,), (KEY,), (KEY, REPAIR)])
    ROUNDS.append(((*lasting, *RANDOM.sample((PORTS, SOCKETS, STORE), RANDOM.randrange(3))), {}))


class Relay:
    """The relay of one lab."""

    def __init__(self, environment):
        self.environment, self.folder = environment, pathlib.Path(environment["LAB_DIR"])
        self.key_file, self.started, self.obstacles = self.folder / "state/node.key", None, ()
        for name in "one", "two":
            subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes",
                            "-days", "90", "-subj", f"/CN={name}.example", "-keyout", f"{name}.key", "-out", f"{name}.pem"],
                           cwd=self.folder, check=True, capture_output=True)

    def select(self):
        """Makes the functions of lab.py act on this lab."""
        os.environ.update(self.environment)

    def shell(self, commands):
        self.select()
        done = lab.shell(commands)
        assert done.returncode == 0, f"{commands}: {done.stderr}"

    def write(self, config):
        (self.folder / "blindrelay.conf").write_text(config_walk.text_of(config, str(self.folder)))

    def stores(self):
        return [self.folder / name for name in ("state-store", "store-folder-1", "store-folder-2")]

    def stop(self):
        self.shell(f"lab_daemons_well && for name in {' '.join(DAEMONS)}; do lab_stop $name; done; lab_daemons_well")

    def start(self, config, obstacles):
        """Starts all four daemons with no file of earlier runs but the key."""
        self.stop()
        for folder in self.folder / "state", self.folder / "run", *self.stores():
            shutil.rmtree(folder, ignore_errors=True)
        self.key_file.parent.mkdir()
        self.key_file.touch(0o600)
        self.key_file.write_bytes(SECRET[:5] if KEY in obstacles else SECRET)
        self.write(config)
        self.started, self.obstacles = config, {CPU, KEY} & set(obstacles)
        program = "../tests/controlplane-without-clmul" if CPU in obstacles else "relay-controlplane"
        self.shell(f'lab_dataplane_start && lab_spawn controlplane relay "$LAB_BIN/{program}" -c "$LAB_CONFIG" && '
                   'lab_spawn front relay "$LAB_BIN/relay-front" -r "$LAB_DIR/run" && lab_services_start && '
                   'lab_wait 60 "the relay to answer" lab_ready_or_death && lab_daemons_well')

    def repair_key(self):
        self.key_file.write_bytes(SECRET)
        self.obstacles.discard(KEY)

    def reload(self, config, *options):
        self.write(config)
        done = lab.relayctl("-j", "reload", *options)
        assert done.stdout, f"relayctl reload: {done.stderr}"
        return json.loads(done.stdout)

    def probe(self, probe, config):
        self.select()
        try:
            return probe(config, KeyPair(SECRET).public)
        finally:
            relay_probes.release()


@contextlib.contextmanager
def second_lab():
    tell = "import json, os, sys; print(json.dumps(dict(os.environ)), flush=True); sys.exit(sys.stdin.read() != 'passed')"
    with subprocess.Popen([lab.ROOT / "scripts/lab", "with", sys.executable, "-c", tell], text=True,
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        yield Relay(json.loads(process.stdout.readline()))
        process.stdin.write("passed")
    expect("exit code of the second lab", process.returncode, 0)


@contextlib.contextmanager
def obstructed(relay, obstacles):
    """Takes the ports and paths that the relay does not use at this moment."""
    with contextlib.ExitStack() as undo:
        for port in config_walk.FRONT_PORTS + config_walk.LETTER_PORTS + config_walk.METRICS_PORTS if PORTS in obstacles else ():
            with lab.namespace("relay"), contextlib.suppress(OSError):
                undo.enter_context(socket.create_server(("", port)))
        for path in (relay.folder / "run" / name for name in ("front.sock", "services.sock") if SOCKETS in obstacles):
            if not path.exists():
                path.mkdir()
                undo.callback(path.rmdir)
        for path in relay.stores() if STORE in obstacles else ():
            if not path.exists():
                path.touch()
                undo.callback(path.unlink)
        yield


def served(config, obstacles):
    """Tells which probes have to get an answer. So two relays cannot agree by being both silent."""
    on = functools.partial(is_on, config)
    has_key = KEY not in obstacles
    return {relay_probes.tls: on("front enabled"), relay_probes.metrics: on("front metrics"),
            relay_probes.registration: has_key and on("registration enabled"),
            relay_probes.trunks: has_key and CPU not in obstacles and on("federation mode"),
            relay_probes.mail: has_key and on("services enabled") and (on("front enabled") or on("services listen"))}


def pairs_of(keys):
    keys = RANDOM.sample(keys, len(keys))
    return [keys[at:at + 2] for at in range(0, len(keys), 2)]


def step(relay, calls, config, changes):
    """Reloads with the changes, and holds the relay's report against the table of keys."""
    print("  ", changes, flush=True)
    calls.end_unserved(config | changes)
    answer = relay.reload(config | changes)
    assert answer["ok"], answer["error"]
    reported = {f"{one['section']} {one['key']}": one["applied"] for one in answer["changes"]}
    for key, applied in reported.items():
        expect(f"{key} is applied", applied, not SCHEMA[key]["restart"])
    UNREPORTED.difference_update(reported)
    calls.go_on(config | changes)
    return config | changes


def leave_no_trace(relay, config):
    """Makes reloads that may change nothing: the same file again, a mere check, and one that a service refuses."""
    expect("changes of the same file", [one["key"] for one in relay.reload(config)["changes"] if one["applied"]], [])
    other = config | config_walk.switch(config, list(SCHEMA), RANDOM)
    expect("reload --check", relay.reload(other, "--check").get("error"), None)
    refused = relay.reload(other | {"front enabled": "yes", "front certificate": "@/one.pem @/two.key"})
    assert "[front] certificate" in refused["error"], refused
    assert "the configuration was refused" in lab.relayctl("status").stdout, "status hides the refusal"


def compare(walker, fresh, config):
    for probe in relay_probes.PROBES:
        wanted, trouble = served(config, walker.obstacles).get(probe, True), []

        def alike():
            ours, theirs = walker.probe(probe, config), fresh.probe(probe, config)
            trouble[:] = [f"{name}: {ours.get(name)} after reloads, {theirs.get(name)} after a fresh start"
                          for name in {*ours, *theirs} if ours.get(name) != theirs.get(name)]
            if bool(theirs) != wanted:
                trouble.append(f"a fresh start gives {theirs or 'no answer'}")
            return not trouble
        lab.wait_for(alike, 15, lambda: f"the same {probe.__name__}: " + "; ".join(trouble))


def walk(walker, fresh):
    config = config_walk.read(pathlib.Path(lab.LAB_CONFIG).read_text(), lab.LAB_DIR)
    config |= ON | {key: config_walk.VALUES[key][0] for key in ("turn user", "turn secret")}
    config |= {"federation mode": "off", "tokens issue": "yes", "store reserve": "0"}
    live = [key for key, row in SCHEMA.items() if not row["restart"]]
    every_key = pairs_of(list(SCHEMA))
    for number, (obstacles, ending) in enumerate(ROUNDS):
        print(f"seed {SEED}, round {number + 1}: {', '.join(obstacles) or 'no obstacle'}", flush=True)
        if not walker.started or walker.obstacles != {CPU, KEY} & set(obstacles):
            walker.start(config, obstacles)
        walker.select()
        calls = Calls(config, has_key=KEY not in obstacles)
        with obstructed(walker, obstacles):
            for keys in every_key[number::len(ROUNDS)] + pairs_of(live)[:3 if ending else None]:
                config = step(walker, calls, config, config_walk.switch(config, keys, RANDOM))
                if not all(is_on(config, key) for key in PROBED):
                    config = step(walker, calls, config, PROBED)
                if ending and (config["dataplane idle"] == "poll" or config.get("dataplane latency") == "0"):
                    config = step(walker, calls, config, RESTING)
            for keys in pairs_of(list(ending)):
                config = step(walker, calls, config, {key: ending[key] for key in keys})
            if REPAIR in obstacles:
                walker.repair_key()
                step(walker, calls, config, {})
            leave_no_trace(walker, config)
        calls.end()
        config = config_walk.in_force(config, walker.started)
        fresh.start(config, walker.obstacles)
        compare(walker, fresh, config)
        walker, fresh = fresh, walker


UNREPORTED = set(SCHEMA)
with second_lab() as second:
    walk(Relay(dict(os.environ)), second)
expect("keys that no reload has reported as changed", sorted(UNREPORTED), [])
