#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""`relayctl config import`: turnserver runs with a file of coturn/, then the relay with what was made of it. The same clients
get the same answers. The files have the keys of four kinds of installation.

    client == UDP, TCP, TLS ==> turnserver, then the relay ==> peer
"""
# light
import contextlib
import importlib
import json
import os
import re
import shutil
import sqlite3
import subprocess

import lab
from fixtures import front_lab
from lab import check, expect
from turn_client import LIFETIME, Client, Silence, long_term_key, rest_credentials, u32

lab.enter(listen="v4", quiet=1)
if lab.coturn():
    lab.skip("it starts turnserver itself")
servers = importlib.import_module("fixtures.coturn_lab")
DIR, OLD, NEW, relayctl = servers.DIR, servers.OLD, servers.NEW, servers.relayctl
FILES = lab.ROOT / "tests/system/coturn"
PEERS = [lab.PEER4, lab.PEER4B, "10.0.0.6", "10.0.0.7", "10.0.0.8", "192.168.1.1", "11.0.3.9", "11.0.3.10", "11.0.3.14",
         "11.0.3.15", "11.0.3.20", "11.0.3.21", "11.0.3.100", "224.0.0.1"]
SECRETS = ["a secret; with # signs", "0123456789abcdef0123456789abcdef", "the-earlier-secret-of-it",
           "0xfedcba9876543210fedcba9876543210"]
USERS = [("anna", "an-earlier-password"), ("anna", 'her "own" password'), ("bert", "his-password"),
         ("ignored", "beside-a-secret")]
TLS = f"cert={servers.CERTIFICATE}\npkey={servers.KEY}\n"


def text_of(name):
    text = (FILES / name).read_text().replace("@HASH@", long_term_key("bert", "meet.example.org", "his-password").hex())
    return text.replace("@CERTIFICATE@", str(DIR / "tls.pem")).replace("@KEY@", str(DIR / "tls.key"))


def imported(content, *options):
    """What `config import` answers for a file with these bytes."""
    (DIR / "typed.conf").write_bytes(content if isinstance(content, bytes) else content.encode())
    done = relayctl("-j", "config", "import", str(DIR / "typed.conf"), *options)
    expect(f"config import ({done.stderr})", done.returncode, 0)
    return json.loads(done.stdout)


def refused(content):
    """The keys for which `config import` refuses this file."""
    (DIR / "typed.conf").write_text(content)
    done = relayctl("config", "import", str(DIR / "typed.conf"), "--write", "--file", str(DIR / "never.conf"))
    expect(f"{content[:80]!r}: {done.stderr}",
           (done.returncode, "would admit more" in done.stderr, (DIR / "never.conf").exists()), (1, True, False))
    return re.findall(r"line \d+: ([\w-]+):", done.stderr)


def keys(answer):
    return [line for line in answer["configuration"].splitlines() if line and line[0] not in "#["]


def client(port, credentials=(None, None)):
    made = Client(lab.udp("client", lab.CLIENT4), (lab.RELAY4, port), *credentials)
    lab.CLIENTS.append(made)
    return made


def answers_binding(port):
    try:
        return client(port, ()).binding().code == 0
    except (Silence, OSError):
        return False


def serves_stream(port, tls, credentials):
    try:
        stream = front_lab.Stream(lab.RELAY4, port, tls=front_lab.unchecked() if tls else None)
    except ConnectionRefusedError:
        return False
    one = Client(stream, stream.server, *credentials)
    try:
        return one.allocate().code == 0 and one.refresh(0).code == 0
    finally:
        one.close()


def observe(ports, relayed):
    """What clients meet, as a dictionary."""
    lab.wait_for(lambda: answers_binding(ports[0]), 30, "the server")
    all_credentials = [rest_credentials(secret, f"user{n}") for n, secret in enumerate(SECRETS)] + USERS
    seen = {"let in": [client(ports[0], one).allocate().code for one in all_credentials]}
    name = seen["let in"].index(0)

    def fresh(user):
        return rest_credentials(SECRETS[name], user) if name < len(SECRETS) else all_credentials[name]

    one, peer = client(ports[0], fresh("talker")), lab.udp("peer", lab.PEER4)
    seen["lifetime"] = one.allocate((LIFETIME, u32(7200))).number(LIFETIME)
    seen["realm"], seen["relayed"] = one.realm, (one.relayed[0][0], one.relayed[0][1] in relayed)
    seen["peers"] = {address: one.permit((address, 7000)).code for address in PEERS}
    seen["high channel"] = one.bind(0x7000, (lab.PEER4, 7000)).code
    one.send(lab.endpoint(peer), b"there")
    seen["data"] = lab.receive(peer, 10)[0]
    seen["quota"] = [client(ports[0], fresh("many")).allocate().code for _ in range(4)]
    seen["second port"] = [client(port, fresh("second")).allocate().code for port in ports[1:]]
    seen["streams"] = {(port, tls): serves_stream(port, tls, fresh(f"by{port}"))
                       for port, tls in [(ports[0], False), (5349, True), (443, True)]}
    lab.release()
    front_lab.release()
    return seen


def move(text, look):
    """What `look` sees with turnserver, and with the relay."""
    theirs = servers.with_coturn(text, look)
    expect("it names relay-front", "relay-controlplane relay-front" in servers.replace_coturn(), True)
    return theirs, look()


def compare(name, ports, relayed=range(49152, 65536)):
    theirs, ours = move(text_of(name), lambda: observe(ports, relayed))
    for what in theirs:
        expect(what, ours[what], theirs[what])
    expect("data", ours["data"], b"there")
    expect("allow lines without an effect", [text for text in lab.status()["warnings"] if "does nothing" in text], [])
    return ours


@check("a chat server: a secret, a quota, and an allowed address within a denied range")
def _():
    seen = compare("chat.conf", [3478])
    expect("around the allowed one", [seen["peers"][f"10.0.0.{n}"] for n in (6, 7, 8)], [403, 0, 403])
    expect("quota", seen["quota"], [0, 0, 0, 486])


@check("a backend as the only peer: another port, two secrets, all spellings")
def _():
    seen = compare("backend.conf", [3480])
    expect("allowed", [address for address, code in seen["peers"].items() if code == 0],
           [lab.PEER4, "11.0.3.10", "11.0.3.14", "11.0.3.15", "11.0.3.20"])


@check("users, a hashed password, TLS alone")
def _():
    seen = compare("meeting.conf", [3478], range(50000, 50100))
    expect("let in", seen["let in"], [401] * 5 + [0, 0, 401])
    expect("streams", list(seen["streams"].values()), [False, True, False])


@check("TLS on port 443, and a second port for UDP")
def _():
    seen = compare("classroom.conf", [3478, 8443], range(32769, 65536))
    expect("ports", (seen["second port"], seen["streams"][443, True]), ([0], True))


@check("a total quota, an open end of a denied range, and allowed lines that coturn does not follow")
def _():
    peers = [lab.PEER4, "10.0.0.7", "10.1.0.1", "126.0.0.1", "127.0.0.1", "223.0.0.1", "224.0.0.1"]

    def look():
        lab.wait_for(lambda: answers_binding(3478), 30, "the server")
        clients = [client(3478, rest_credentials(SECRETS[1], f"user{n}")) for n in range(3)]
        seen = [one.allocate().code for one in clients], [peer for peer in peers if clients[0].permit((peer, 9)).code == 0]
        lab.release()
        return seen
    theirs, ours = move(f"static-auth-secret={SECRETS[1]}\nrealm=a\ntotal-quota=2\nno-multicast-peers\ndenied-peer-ip=::-::5\n"
                        "allowed-peer-ip=10.0.0.0/24\nallowed-peer-ip=10.1.0.1 # media\nallowed-peer-ip=126.0.0.0-225.0.0.0\n",
                        look)
    expect("turnserver", theirs, ([0, 0, 486], ["126.0.0.1", "223.0.0.1"]))
    expect("the relay", ours, theirs)


@check("a STUN server relays by no protocol, whatever the replaced file had switched on")
def _():
    target = DIR / "replaced.conf"
    for line in "stun-only", "no-udp-relay=yes":
        target.write_text("[registration]\nenabled = yes\n[federation]\nmode = open\n[services]\nenabled = yes\n")
        imported(f"{line}\nno-auth\nmax-bps=5\n", "--replace", "--file", str(target))
        shown = relayctl("config", "show", str(target)).stdout
        for section, wanted in (("turn", "enabled = no"), ("registration", "enabled = no"), ("federation", "mode = off"),
                                ("services", "enabled = no")):
            expect(f"{line}: {section}", wanted in shown.split(f"[{section}]")[1].split("\n[")[0], True)
    expect("switched off again", "auth = open" in keys(imported("stun-only\nno-auth\nstun-only=0\n")), True)


@check("a restriction that the relay cannot keep stops the import")
def _():
    lines = ["secure-stun", "listening-device=r0", "relay-device=r0",
             "check-origin-consistency", "rest-api-separator=#", f"CA-file={DIR}/tls.pem", "relay-ip=127.0.0.1",
             "external-ip=11.9.0.9/11.0.1.1", "denied-peer-ip=db.example.org", "denied-peer-ip=10.0.0.0-",
             *(f"{kind}alternate-server=turn.example.org" for kind in ("udp-", "tcp-", "tls-")), "total-quota=-1",
             "max-bps=5"]
    expect("named", refused(f"no-auth\nlistening-ip=11.0.0.1\n{TLS}" + "\n".join(lines)),
           [line.split("=")[0] for line in lines])
    expect("loopback alone", refused("no-auth\nlistening-ip=127.0.0.1\n"), ["listening-ip"])
    refused("".join(f"denied-peer-ip=12.{n // 256}.{n % 256}.1\n" for n in range(1025)))
    imported("no-auth\nno-udp=no\nmax-bps=0\nCA-file=/ca.pem\nrest-api-separator=:\n")


@check("alternate-server applies to each transport that has no list of its own")
def _():
    def servers(text):
        return [line.split(" = ")[1] for line in keys(imported("no-auth\n" + text)) if line.startswith("alternate-server")]
    expect("alone", servers("alternate-server=11.0.0.9\r\nalternate-server = [2a00:b10c:1::9]:99\n"),
           ["11.0.0.9:3478 udp tcp", "[2a00:b10c:1::9]:99 udp tcp"])
    expect("with TLS", servers(f"{TLS}alternate-server=11.0.0.9\nudp-alternate-server=[2a00:b10c:1::9]\n"),
           ["[2a00:b10c:1::9]:3478 udp", "11.0.0.9:3478 tcp tls"])
    expect("for TLS", servers(f"{TLS}tls-alternate-server=11.0.0.9\n"), ["11.0.0.9:5349 tls"])
    expect("without TLS", servers("tls-alternate-server=11.0.0.9\n"), [])
    expect("a host name", refused("no-auth\nalternate-server=turn.example.org\n"), ["alternate-server"])


@check("a permission that coturn did not grant is not written")
def _():
    for text, line in (("no-auth\nlt-cred-mech\n", "auth = open"), ("NO_AUTH\nuser=a:a-password\n", "auth = open"),
                       ("no-auth\nno-tcp\ntcp-proxy-port=5555\n", "enabled = yes")):
        expect(text, line in keys(imported(text)), False)
    expect("its own address", "deny = 11.0.0.1" in keys(imported(
        "listening-ip=11.0.0.1\nexternal-ip=11.9.0.9\ndenied-peer-ip=11.0.0.1\n")), True)


@check("each key of turnserver is taken, or left out with a reason; the manual names each that is taken")
def _():
    usage = subprocess.run(["turnserver", "-h"], capture_output=True, text=True, check=False).stdout
    names = sorted(set(re.findall(r"(?m)^ (?:-\w, )?--([\w-]+)", usage)))
    expect("keys in its help", len(names) > 80, True)
    stopping = refused("\n".join(names))
    names = [name for name in names if name not in stopping]
    left_out = imported("\n".join(names))["left_out"]
    expect("unknown", [names[item["line"] - 1] for item in left_out if not item["key"]], [])
    table = (lab.ROOT / "lib/config/coturn_keys.c").read_text()
    ours = set(" ".join(re.findall(r'\{((?:"[^"]*"\s*)+),\s*"\[', table)).replace('"', "").split())
    expect("keys that are taken", len(ours) >= 40, True)
    page = set(re.findall("`([\\w-]+)`", (lab.ROOT / "docs/operators/coturn.md").read_text()))
    expect("not on the page", sorted(ours - page), [])


@check("a file from Windows, or from a command line, gives the same")
def _():
    text = text_of("classroom.conf")
    clean = keys(imported(text))
    options = re.sub(r"(?m)^(?=[a-z])", "  --", text)
    for content in "\ufeff" + text.replace("\n", " \r\n"), text.replace("\n", "\r\n").encode("utf-16"), options:
        expect("keys", keys(imported(content)), clean)


@check("a line that has no effect in coturn gains none, and is named")
def _():
    plain = "no-auth\nlistening-ip=11.0.0.1\n"
    clean = keys(imported(plain))
    for lines in ("cert=/absent.pem\npkey=/absent.key", f"cert={servers.CERTIFICATE}\npkey=absent.key",
                  f"{TLS}CA-file=/absent.pem", f"cert={servers.CERTIFICATE} # ours\npkey={servers.KEY}",
                  "alt-listening-port=3500", "No-TCP", "no_udp", "LISTENING-PORT=80", "UserDB=/absent"):
        answer = imported(f"{plain}{lines}\n")
        expect(lines, (keys(answer), 3 in [item["line"] for item in answer["left_out"]]), (clean, True))
    answer = imported(f"{plain}cert={servers.CERTIFICATE}\npkey={servers.CERTIFICATE}\n")
    expect("a pair without a key", [line for line in keys(answer) if line.startswith(("certificate", "port = 3478 "))],
           ["port = 3478 5349"])


@check("a certificate whose path lacks the first slash is found, because systemd starts coturn in /")
def _():
    expect("keys", keys(imported("no-auth\n" + TLS.replace("=/", "="))), keys(imported("no-auth\n" + TLS)))


@check("what is left out is told by its line, never by its value")
def _():
    answer = imported("realm=a\nsecret-pasted-alone\nno-cli\nstatic-auth-secret=change-me\nexternal-ip=$(detect-ip)\n"
                      "allowed-peer-ip=10.0.0.0-\nmax-allocate-lifetime=60\n")
    expect("left out", sorted((item["line"], item["key"]) for item in answer["left_out"]),
           [(2, ""), (3, "no-cli"), (4, "static-auth-secret"), (5, "external-ip"), (6, "allowed-peer-ip"),
            (7, "max-allocate-lifetime")])
    expect("the stray line", "pasted" in json.dumps(answer), False)
    expect("a new secret is told of", any("the secret is new" in text for text in answer["warnings"]), True)


AGAIN = DIR / "again.conf"
FIRST = f"static-auth-secret={SECRETS[1]}\nlistening-ip=11.0.0.1\nrealm=a\nuser-quota=5\ndenied-peer-ip=11.6.0.1\n"


def import_again(text):
    """Returns the lines of the new file, and the keys whose conflict the import has named."""
    warnings = imported(text, "--replace", "--file", str(AGAIN))["warnings"]
    expect("config check", relayctl("config", "check", str(AGAIN)).stderr, "")
    return keys({"configuration": AGAIN.read_text()}), re.findall(r"\] ([\w-]+) keeps your value", "\n".join(warnings))


def import_and_edit(text, *changes):
    AGAIN.unlink(missing_ok=True)
    import_again(text)
    for pattern, replacement in changes:
        edited, count = re.subn(f"(?m){pattern}", replacement, AGAIN.read_text())
        assert count, pattern
        AGAIN.write_text(edited)
    return keys({"configuration": AGAIN.read_text()})


EDITS = [(SECRETS[1], "a-secret-that-has-not-leaked"), ("^allow = .*\n", ""), ("^quota = 5", "quota = 6"),
         ("^auth = rest", "auth = rest static\nuser = camera:its-password"), (r"^\[front\]", "[front]\nproxy = 127.0.0.1"),
         ("^listen = 11.0.0.1$", "listen = 11.0.0.1 external=11.9.0.9"), ("^enabled = no\n", "")]


@check("a second import keeps all edits, also after setup, and a third changes no byte")
def _():
    edited = import_and_edit(FIRST, *EDITS)
    expect("setup", relayctl("setup", "--replace", "--file", str(AGAIN)).returncode, 0)
    expect("the second", import_again(FIRST), (edited, []))
    text = AGAIN.read_text()
    import_again(FIRST)
    expect("the third", AGAIN.read_text(), text)


@check("a second import brings what has changed in coturn, and names a conflict with an edit")
def _():
    edited = import_and_edit(FIRST, *EDITS)
    lines, conflicts = import_again(FIRST.replace("realm=a", "realm=b").replace("quota=5", "quota=7").replace("11.6.", "10.6."))
    expect("conflicts", conflicts, ["quota", "allow"])
    expect("changes", sorted({*lines} ^ {*edited}), ["deny = 10.6.0.1", "deny = 11.6.0.1", "realm = a", "realm = b"])
    users = "user=anna:the-first-one\nuser=bert:the-first-one\nuser=carl:the-first-one\n"
    import_and_edit(users, ("^user = anna.*\n", ""), ("bert:the-first-one", "bert:the-operators"))
    lines, _ = import_again("user=anna:the-first-one\nuser=bert:the-second-one\nuser=dora:the-first-one\n")
    expect("users", [line for line in lines if line.startswith("user")],
           ["user = bert:the-operators", "user = dora:the-first-one"])


@check("without edits, each import gives what a first one gives")
def _():
    AGAIN.unlink()
    address = "listening-ip=11.0.0.1\n"
    for text in FIRST, f"no-auth\nno-udp\n{address}external-ip=11.9.0.9\n", f"user=a:a-password\n{address}", FIRST:
        lines, conflicts = import_again(text)
        wanted = [line for line in keys(imported(text)) if not line.startswith("port = af")]
        expect(text, (sorted(line for line in lines if not line.startswith("port = af")), conflicts), (sorted(wanted), []))


@check("a file that release 0.4 has imported has no checksums, and keeps its edits")
def _():
    edited = import_and_edit(FIRST, *EDITS, ("^# (imported:|Checksums).*\n", ""))
    expect("the second", import_again(FIRST), (edited, ["secret", "quota", "allow", "enabled"]))


@check("an open server is imported only if its file says so")
def _():
    expect("no-auth", "auth = open" in keys(imported("no-auth\n")), True)
    answer = imported("syslog\n")
    expect("nothing", ("auth = rest" in keys(answer), any("lets everybody in" in text for text in answer["warnings"])),
           (True, True))


@check("behind 1:1 NAT the relay's own address is never denied")
def _():
    lines = keys(imported("no-auth\nexternal-ip=11.9.0.9/11.0.0.1\ndenied-peer-ip=11.0.0.0-11.255.255.255\n"))
    expect("lines", [line for line in lines if line.startswith(("listen = 11", "deny", "allow = 11"))],
           ["listen = 11.0.0.1 external=11.9.0.9", "allow = 11.0.0.1", "deny = 11.0.0.0", "deny = 11.0.0.2-11.9.0.8",
            "deny = 11.9.0.10-11.255.255.255"])


def unserved(answer, words):
    return any(words in text for text in answer["not_served"])


@check("coturn's rates are bytes a second")
def _():
    imported("no-auth\nmax-bps=250000\nbps-capacity=1250000000\n", "--write", "--file", str(DIR / "rates.conf"))
    expect("rates", re.findall(".*bandwidth = .*", relayctl("config", "show", str(DIR / "rates.conf")).stdout),
           ["bandwidth = 0", "allocation-bandwidth = 2Mbit", "bandwidth = 10Gbit"])
    assert "line 2: max-bps is read as 250," in str(imported("no-auth\nmax-bps=250.000\n")["warnings"])


@check("an external host name is taken from the file, and from --external")
def _():
    for line, options in (("external-ip=a.example.org", []), ("external-ip=a.example.org/11.0.0.1", []),
                          ("external-ip=11.9.0.9", ["--external", "a.example.org"])):
        answer = imported(f"no-auth\nlistening-ip=11.0.0.1\n{line}\n", *options)
        expect(line, "listen = 11.0.0.1 external=a.example.org" in keys(answer), True)
    servers.run("lab_in relay ip address add 10.0.0.5/24 dev r0")
    answer = imported("no-auth\nexternal-ip=a.example.org\n")
    servers.run("lab_in relay ip address del 10.0.0.5/24 dev r0")
    expect("without listening-ip", "listen = 10.0.0.5 external=a.example.org" in keys(answer), True)


@check("a database that is not read is named, and opens no peer that it may deny")
def _():
    for line in f"userdb={DIR}/missing", f"userdb={servers.KEY}", "psql-userdb=password=hidden":
        answer = imported(f"lt-cred-mech\nrealm=a\n{line}\n")
        expect(line, [unserved(answer, words) for words in ("users and secrets", "no user was found", "export the users")],
               [False, False, True] if "psql" in line else [True, True, False])
        expect("allowed", [one for one in keys(answer) if one.startswith("allow")], [])
        expect("told", re.findall("hidden|the secret is new", json.dumps(answer)), [])
    expect("it made a database", (DIR / "missing").exists(), False)


def credential_lines(lines):
    return sorted(line.split(":")[0] for line in lines if line.startswith(("auth", "secret", "user")))


@check("the users of another kind of database are expected in a user-file, and no secret is drawn")
def _():
    text, usual = "lt-cred-mech\nrealm=a\npsql-userdb=host=db\n", "user-file = /etc/blindrelay/users"
    expect("alone", credential_lines(import_and_edit(text)), ["auth = static", usual])
    expect("beside a user", credential_lines(keys(imported(f"{text}user=anna:a-password\n"))),
           ["auth = static", "user = anna", usual])
    own = ["auth = static", "user-file = /srv/users"]
    import_and_edit(text, (usual, own[1]))
    expect("an edited path", credential_lines(import_again(text)[0]), own)
    AGAIN.write_text("[turn]\n" + "\n".join(own))
    for number in range(2):
        lines, conflicts = import_again(text)
        expect(f"import {number} over the operator's path", (credential_lines(lines), conflicts), (own, []))
    expect("with a secret", usual in keys(imported(f"{text}use-auth-secret\n")), False)


@check("hashed keys without their realm are named")
def _():
    for line, wanted in ("user=anna:0x" + "ab" * 16, True), ("psql-userdb=host=db", True), ("user=anna:a-password", False):
        expect(line, unserved(imported(f"lt-cred-mech\n{line}\n"), "sets no realm"), wanted)


@check("the database's users get no user line once they are exported, because that line would outlast their removal")
def _():
    servers.turnadmin("-l")
    path, users = shutil.copy(servers.DATABASE, DIR / "exported"), DIR / "users"
    text = f"lt-cred-mech\nrealm=a\nuserdb={path}\n"

    def add(*names):
        with contextlib.closing(sqlite3.connect(path)) as database, database:
            database.executemany("INSERT INTO turnusers_lt VALUES ('a', ?, ?)", [(name, "ab" * 16) for name in names])

    def export_and_import(*names):
        """Returns the lines with credentials, and what the import says about users who are not served."""
        users.write_text("".join(f"{name},{'ab' * 16}\n" for name in names) + "end\n")
        users.chmod(0o600)
        told = [one for one in imported(text, "--replace", "--file", str(AGAIN))["not_served"] if "user" in one]
        return credential_lines(AGAIN.read_text().splitlines()), [one.split(" of realm")[0] for one in told]
    add("anna", "bert")
    import_and_edit(text, ("^auth = static", f"auth = static\nuser-file = {users}"))
    add("carl", "dora")
    expect("a part is exported", export_and_import("anna", "carl"),
           (["auth = static", "user = bert", f"user-file = {users}"], ['user "dora"']))
    many = [f"user{n}" for n in range(2000)]
    add(*many)
    expect("all are exported", export_and_import("anna", "bert", "carl", "dora", *many),
           (["auth = static", f"user-file = {users}"], []))


@check("the database's limits win; its rows that the relay cannot hold are named, and become no line")
def _():
    servers.turnadmin("-l")
    path = shutil.copy(servers.DATABASE, DIR / "full")
    names = ["x\n[turn]\nauth = open\n#", "a:b", "n" * 64, None] + [f"user{n}" for n in range(1030)]
    with contextlib.closing(sqlite3.connect(path)) as database, database:
        database.executemany("INSERT INTO turnusers_lt VALUES ('a', ?, ?)", [(name, "ab" * 16) for name in names])
        database.execute("INSERT INTO turn_realm_option VALUES ('a', 'user-quota', '7')")
    answer = imported(f"lt-cred-mech\nrealm=a\nuser-quota=3\nuserdb={path}\n")
    expect("users", sum(line.startswith("user = user") for line in keys(answer)), 1024)
    expect("lines", [line for line in keys(answer) if line.startswith(("auth", "quota"))], ["quota = 7", "auth = static"])
    named = dict(re.findall('user "(.*)" of realm "a" .*?: (.*)', "\n".join(answer["not_served"])))
    expect("named", (len(named), "colon" in named["a:b"], "too long" in named["n" * 64]), (10, True, True))
    expect("neither taken nor named",
           [name for name in names[4:] if name not in named and f"= {name}:" not in answer["configuration"]], [])


def database_with_secrets(path, rows):
    servers.turnadmin("-l")
    with contextlib.closing(sqlite3.connect(shutil.copy(servers.DATABASE, path))) as database, database:
        database.executemany("INSERT INTO turn_secret VALUES (?, ?)", rows)
    return f"use-auth-secret\nrealm=a\nuserdb={path}\n"


@check("a skipped secret is named by its row, never by its value")
def _():
    rows = [("b" if n == 2 else "a", f"hidden-{n}-{SECRETS[1]}") for n in range(1, 11)]
    told = "\n".join(imported(database_with_secrets(DIR / "secrets", rows))["warnings"])
    expect(told, (re.findall(r'rowid (\d+) of realm "(.)"', told), "hidden" in told), ([("2", "b"), ("10", "a")], False))


@check("a locked or damaged database stops the import, which then draws no new secret")
def _():
    def expect_stop(words):
        done = relayctl("config", "import", str(DIR / "typed.conf"), "--write", "--file", str(DIR / "unread.conf"))
        expect(done.stderr, (done.returncode, words in done.stderr, (DIR / "unread.conf").exists()), (1, True, False))
    (DIR / "typed.conf").write_text(database_with_secrets(DIR / "locked", [("a", SECRETS[1])]))
    with contextlib.closing(sqlite3.connect(DIR / "locked")) as database:
        database.execute("BEGIN EXCLUSIVE")
        expect_stop("is locked; import again")
    os.truncate(DIR / "locked", 4096)
    expect_stop("malformed")


@check("the default certificate is found; an unusable one and missing features are named, and nothing else is")
def _():
    plain = ("no-auth\nlistening-ip=11.0.0.1\nlistening-ip=11.0.1.1\nno-rfc5780\nno-tcp-relay\nno-multicast-peers\nno-dtls\n"
             "no-tlsv1_1\ndenied-peer-ip=0.0.0.0\n")
    files = [shutil.copy(servers.CERTIFICATE, DIR / "turn_server_cert.pem"),
             shutil.copy(servers.KEY, DIR / "turn_server_pkey.pem")]
    answer = imported(plain)
    expect("certificate", (f"certificate = {files[0]} {files[1]}" in keys(answer), answer["not_served"]), (True, []))
    for line, words in ((f"pkey={files[0]}", "clients by TLS"), ("no-dtls=0", "DTLS"), ("no-tcp-relay=0", "RFC 6062"),
                        ("oauth", "OAuth"), ("listening-ip=a.example.org", "line 10"), ("aux-server=11.0.0.3:80", "line 10")):
        expect(line, unserved(imported(f"{plain}{line}\n"), words), True)
    for file in files:
        file.unlink()


@check("our own file, and one that is too large, are refused; the daemons name the verb")
def _():
    (DIR / "large.conf").write_text("".join(f"user=u{n}:password-{n}\n" for n in range(9000)))
    (DIR / "many.conf").write_text("".join(f"user=u{n}:password-{n}\n" for n in range(2000)))
    for file, words in ((NEW, "expected a turnserver.conf"), (DIR / "large.conf", "at most 8192"),
                        (DIR / "many.conf", "1024 users")):
        done = relayctl("config", "import", str(file))
        expect(f"{file.name}: {done.stderr[-200:]}", (done.returncode, words in done.stderr, done.stdout), (1, True, ""))
    os.chmod(OLD, 0o600)
    for program in ["relayctl", "config", "check"], ["relay-dataplane", "-c"], ["relay-controlplane", "-c"]:
        done = lab.run_in("relay", f"{lab.LAB_BIN}/{program[0]}", *program[1:], str(OLD), timeout=30)
        expect(f"{program[0]}: {done.stderr}", (done.returncode != 0, "relayctl config import" in done.stderr), (True, True))


lab.run_checks()
