# SPDX-License-Identifier: BSD-3-Clause
"""Configurations for a seeded walk, made from the table of keys that build/config-schema prints.

A configuration is a dictionary from "section key" to a value. A repeated key has one value a line, and None leaves the key
out. "@" stands for the lab's folder. Numbers, choices, words and paths get their values from the table. A key with a syntax
of its own needs a row in VALUES, and the walk fails without one."""
import base64
import json
import pathlib
import subprocess

import lab
from noise_hfs import KeyPair

SCHEMA = {f"{section} {row['name']}": row
          for section, rows in json.loads(subprocess.check_output([lab.ROOT / "build/config-schema"])).items() for row in rows}
USERS = "alice:wonderland", "bob:the-builder"
SECRETS = "queen-of-hearts-and-of-spades", "king-of-clubs-and-of-diamonds"
REST_KEYS = "turn secret", "turn secret-file", "turn tenant"
RELAY_SECRETS = bytes([1] * 32), bytes([2] * 32), bytes([3] * 32)  # of other relays
FIRST, SECOND, THIRD = (base64.b64encode(KeyPair(secret).public).decode() for secret in RELAY_SECRETS)
FRONT_PORTS, METRICS_PORTS, LETTER_PORTS = (443, 3478, 5349, 8444, 8446), (9478, 9479), (8443, 8445)

# relay_probes.py tries each address, port and credential of these. None of them denies the walk's calls.
VALUES = {
    "dataplane port": ["af_xdp:r0\naf_xdp:r1", "af_packet:r0"],
    "dataplane cores": [None, "0-2"],
    "address listen": ["11.0.0.1\n2a00:b10c:1::1", "2a00:b10c:1::1\n11.0.0.1"],  # external addresses have to follow
    "address external": [None, "11.0.9.1", "11.0.9.2\n2a00:b10c:9::1"],
    "address machine": [None, "11.0.3.41", "11.0.3.41\n11.0.3.42"],
    "address relay-ports": ["49152-65535", "50000-50999", "60000-60099"],
    "turn realm": [None, "one.example", "two.example"],
    "turn auth": ["open", "static", "rest", "token", "static rest", "static rest token"],
    "turn secret": [*SECRETS, "\n".join(SECRETS)],
    "turn block-user": [None, "mallory", "eve@one\nmallory"],
    "turn secret-file": [None, "@/walk.secret"],
    "turn user-file": [None, "@/walk.users"],
    "turn tenant": [None, "one secret=of-the-first-tenant", "two secret=of-the-second-tenant quota=9 bandwidth=1Gbit"],
    "turn allocation-bandwidth": ["0", "100Mbit"],
    "node bandwidth": ["0", "10Gbit"],
    "turn bandwidth": ["0", "10Gbit"],
    "turn user": [f"{users}\ncaller:on-the-line" for users in (*USERS, "\n".join(USERS))],
    "peers allow": [None, "10.1.0.0/16", "10.1.0.0/16\n10.2.0.1"],
    "peers deny": [None, "11.0.3.0/24", "10.1.0.1\n11.0.3.1-11.0.3.9"],
    "guard block": [None, "11.0.2.128/25", "11.0.2.192/26\n2a00:b10c:3::/64"],
    "guard allow": [None, "11.0.2.200", "11.0.2.130"],
    "relays relay": [None, f"one north {FIRST} 11.0.3.21", f"one - {FIRST} 11.0.3.21\ntwo south {SECOND} 11.0.3.22"],
    "federation peer": [None, FIRST, f"{FIRST}\n{SECOND} 11.0.3.22"],
    "federation seed": [None, f"{SECOND} 11.0.3.22"],
    "federation refuse": [None, THIRD],
    "front port": [None, "443", "8444 3478"],
    # No probe of the walk uses TLS by IPv6.
    "turn alternate-server": [None, "[2a00:b10c:2::7]:5349 tls"],
    "front listen": [None, "11.0.0.1:8446", "127.0.0.1:8446\n[::1]:8446"],
    "front proxy": [None, "127.0.0.1", "::1\n10.3.0.0/16"],
    "front certificate": [None, "@/one.pem @/one.key", "@/two.pem @/two.key\n@/one.pem @/one.key"],
    "front key-password": [None, "of-no-key"],
    "front metrics": ["no", *(f"127.0.0.1:{port}" for port in METRICS_PORTS)],
    "names last-writer": [None, "default", "org.example.chat\norg.example.game"],
    "services listen": [None, *(f"11.0.0.1:{port}" for port in LETTER_PORTS)],
    "store rados": [None, "@/missing.conf pool"],
    "push contact": [None, "mailto:admin@example.org"],
    "push apns": [None, "TEAM123456 KEY1234567 @/one.key org.example.chat"],
    "push fcm": [None, "@/missing.json"],
    "push gateway": [None, "https://11.0.0.1"],
    "push allow": [None, "10.1.0.0/16"],
    "push deny": [None, "11.0.3.0/24"],
    **dict.fromkeys(("push apns-url", "push fcm-url"), ["https://11.0.3.31", "https://11.0.3.32"]),
    "registration handles": ["2", "4096", "16777216"],  # even
}
# These numbers stay within narrower limits than the table's.
RANGES = {
    # Ports may not overlap.
    "address port": (3000, 3100), "address alternate-port": (4000, 4100),
    # With lower rates, an answer would depend on how fast the probes come.
    **dict.fromkeys(("guard reply-bytes", "guard punts", "guard punts-with-allocation", "guard punts-total",
                     "guard new-allocations", "registration new-leases", "registration puzzle-above"), (100000, 10 ** 9)),
    # The calls and the probes need room.
    "turn quota": (2, 4), "turn prefix-quota": (2, 4),
    "front connections": (16, 10 ** 6), "front prefix-connections": (16, 10 ** 6),
    # The calls do not renew.
    "turn permission-lifetime": (3600, 86400), "turn channel-lifetime": (3600, 86400),
    # Larger tables make each fresh start slow.
    "federation trunks": (4, 64), "onion circuits": (0, 256),
    # A larger reserve would judge the machine's disk.
    "store reserve": (0, 1),
}
assert not (unknown := {*VALUES, *RANGES} - set(SCHEMA)), f"the table of keys has no {unknown}; remove the row from {__file__}"


def values_of(key, random):
    row = SCHEMA[key]
    if key in VALUES:
        return VALUES[key]
    if row["type"] == "number":
        least, most = RANGES.get(key, (row["least"], row["most"]))
        return [str(number) for number in (least, most, random.randint(least, most))]
    if row["type"] == "choice":
        return [choice["name"] for choice in row["choices"] if not choice["synonym"]]
    if row["type"] == "word":
        return [None, "a", "w" * min(row["most"], 44)]  # a name may become the realm, which has 44 bytes
    if row["type"] == "path":
        return [f"@/{key.replace(' ', '-')}-{number}" for number in (1, 2)]
    raise AssertionError(f"the walk has no values for the key \"{key}\"; add a row to VALUES in {__file__}")


def value_in(config, key):
    return config.get(key) or SCHEMA[key]["usual"]


def is_on(config, key):
    return value_in(config, key) not in ("no", "off", None)


def switch(config, keys, random):
    """Returns new values for the keys, and for other keys without which they would not count."""
    changes = {key: random.choice([value for value in values_of(key, random)
                                   if value_in({key: value}, key) != value_in(config, key)]) for key in keys}
    auth = changes.get("turn auth", config["turn auth"])
    if {"turn user", "turn user-file"} & set(keys) and "static" not in auth or set(keys) & set(REST_KEYS) and "rest" not in auth:
        changes["turn auth"] = "static rest" if config["turn auth"] != "static rest" else "static rest token"
    if changes.get("store rados"):
        changes["services enabled"] = "yes"
    return changes


def in_force(config, started):
    """Returns the configuration with the values of `started` for all keys that need a restart."""
    return {key: (started if row["restart"] else config).get(key) for key, row in SCHEMA.items()}


def read(text, folder):
    config, section = {}, None
    for line in text.replace(folder, "@").splitlines():
        if line.startswith("["):
            section = line.strip("[]")
        else:
            name, value = line.split(" = ", 1)
            key = f"{section} {name}"
            config[key] = f"{config[key]}\n{value}" if key in config else value
    return config


def text_of(config, folder):
    """Returns the file. Keys that depend on others are made to agree with them."""
    config = dict(config)
    for method, key in ("static", "turn user"), ("static", "turn user-file"), *(("rest", key) for key in REST_KEYS):
        if method not in config["turn auth"]:
            config[key] = None
    if config.get("turn secret-file"):
        (file := pathlib.Path(folder, "walk.secret")).touch(0o600)
        file.write_text("a-secret-from-a-file\n")
    if config.get("turn user-file"):
        (file := pathlib.Path(folder, "walk.users")).touch(0o600)
        file.write_text(f"carol,{'0' * 32}\nend\n")
    if not is_on(config, "services enabled"):
        config["store rados"] = None
    if config.get("dataplane cores"):
        config["dataplane cores"] = f"0-{config['dataplane workers']}"
    sections = {}
    for key in SCHEMA:
        section, name = key.split()
        sections.setdefault(section, []).extend(f"{name} = {line}\n" for line in (config.get(key) or "").splitlines())
    return "".join(f"[{section}]\n{''.join(lines)}" for section, lines in sections.items()).replace("@", folder)
