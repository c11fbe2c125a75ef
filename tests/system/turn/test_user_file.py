#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""[turn] user-file: who gets an allocation after each change of the file.
`make test-long T=coturn` sets LONG=1, which adds a million users and PostgreSQL.

    database -- the manual's line --> file --> relay <== client
"""
# light
import contextlib
import os
import pathlib
import re
import shutil
import sqlite3
import subprocess
import sys
import tempfile
import time

import lab
from lab import check, expect, wait_for
from turn_client import PASSWORD_ALGORITHMS, REFRESH, long_term_key

lab.enter(listen="v4", guard_lines="punts-with-allocation = 100000")
if lab.coturn():
    lab.skip("this is about our own programs")
DIR, CONFIG, REALM = pathlib.Path(lab.LAB_DIR), pathlib.Path(lab.LAB_CONFIG), "relay.example.org"
FILE = DIR / "users"
os.umask(0o077)
CONFIG.write_text(re.sub("(?m)^(realm|auth|user|secret) = .*\n", "", CONFIG.read_text())
                  .replace("[turn]", f"[turn]\nrealm = {REALM}\nauth = static\nuser-file = {FILE}"))


def long_check(title):
    """Registers a check that runs with LONG=1, or if an argument selects it."""
    return check(title) if os.environ.get("LONG") or sys.argv[1:] else lambda _: None


def key(name, password="its-password"):
    return long_term_key(name, REALM, password).hex()


def rows(*names, password="its-password"):
    return "".join(f"{name},{key(name, password)}\n" for name in names)


def write(content):
    FILE.write_bytes(content if isinstance(content, bytes) else content.encode())


def admits(name, password="its-password"):
    code = lab.client(user=name, password=password).allocate().code
    lab.release()
    assert code in (0, 401), code
    return code == 0


def warning():
    return "".join(text for text in lab.status()["warnings"] if "user-file" in text)


def wait_for_user(name, password="its-password"):
    wait_for(lambda: admits(name, password), 15, lambda: f"{name}; {warning()}")


def wait_for_warning(words):
    wait_for(lambda: words in warning(), 15, lambda: f"{words!r} in {warning()!r}")


def restart():
    expect("the restart", lab.shell("lab_controlplane_stop TERM; lab_controlplane_start").returncode, 0)
    wait_for(lambda: lab.relayctl("status").returncode == 0, 30, "the control plane")


@check("a new user, a new password and a removal need no reload, and the users survive a restart")
def _():
    expect("reload", lab.relayctl("reload").returncode, 0)
    wait_for_warning("is missing")
    write(rows("anna", "bert") + "end\n")
    wait_for_user("anna")
    expect("others", [admits("bert"), admits("bert", "another"), admits("carl")], [True, False, False])
    live = lab.client(user="bert", password="its-password")
    lab.CLIENTS.remove(live)
    expect("Allocate", live.allocate().code, 0)
    write(rows("anna", password="a-new-one") + rows("carl") + "end\n")
    wait_for_user("carl")
    expect("afterwards", [admits("anna"), admits("anna", "a-new-one"), admits("bert"), live.refresh().code],
           [False, True, False, 401])
    restart()
    expect("after a restart", (admits("carl"), warning()), (True, ""))
    assert "2 from [turn] user-file" in lab.relayctl("status").stdout
    shutil.chown(FILE, "nobody")  # as if the database's user had written it
    write(rows("of-another-owner") + "end\n")
    wait_for_user("of-another-owner")


@check("a half-written, empty, missing or public file locks nobody out")
def _():
    whole = rows("dora", "emil", "fred") + "end\n"
    write(whole)
    wait_for_user("fred")
    for damage, words in ((lambda: write(rows("dora")), "half-written"), (lambda: write(""), "has no user"),
                          (lambda: write(whole[:60]), "half-written"), (lambda: FILE.chmod(0o644), "everybody may read"),
                          (lambda: FILE.chmod(0o600) or write(rows("dora") + "end"), "half-written"),
                          (FILE.unlink, "is missing")):
        damage()
        wait_for_warning(words)
        expect(warning(), (admits("fred"), "earlier users stay" in warning()), (True, True))
    write(rows("dora", "gina"))
    restart()
    expect("after a restart with half a file", (admits("gina"), "half-written" in warning()), (True, True))


@check("text inside a quoted name is no row, and a stray quote hides no other row")
def _():
    write(f'"x\n{rows("forged")}"",""y",{key("x")}\n"stray,{key("stray")}\n{rows("olga")}"paul",{key("paul")}\nend\n')
    wait_for_user("paul")
    expect("the others", (admits("olga"), admits("forged"), "skipped lines: 1" in warning()), (True, False, True))


@check("a whole file without users removes the last one")
def _():
    write("name,hmackey\nend\n")
    wait_for_warning("has no user")
    expect("the last user", (admits("paul"), "earlier users stay" in warning()), (False, False))
    write(rows("gina") + "end\n")
    wait_for_user("gina")


@check("calls go on when a reload moves their users from the configuration into the file")
def _():
    def reload(text):
        CONFIG.write_text(text)
        expect("reload", lab.relayctl("reload").returncode, 0)

    with_file = CONFIG.read_text()
    write(rows(*(f"user{number}" for number in range(300_000)), "jana") + "end\n")  # its reading takes a while
    try:
        reload(re.sub("user-file = .*", "user = jana:its-password\nuser = karl:its-password\nsecurity-features = yes",
                      with_file))
        wait_for(lambda: not admits("gina"), 15, "the end of the file's users")
        plain, modern, anonymous = calls = [lab.client(user="jana", password="its-password") for _ in range(3)]
        lab.CLIENTS.clear()
        modern.sha256 = anonymous.hash_user = True
        expect("Allocate", [one.allocate().code for one in calls], [0, 0, 0])
    finally:
        reload(with_file)
    wait_for(lambda: expect("Refresh", plain.refresh().code, 0) or admits("user0"), 30, "the file's users")
    wait_for(lambda: not admits("karl"), 15, "the end of a user who is not in the file")
    for one in modern, anonymous:  # the new nonce offers neither SHA-256 keys nor USERHASH
        response = one.exchange(one.message(REFRESH))
        expect("the answer", (response.code, response.has(PASSWORD_ALGORITHMS)), (438, False))
        one.sha256, one.hash_user, one.algorithms = False, False, None
        one.learn(response)
    expect("Refresh", [one.refresh(0).code for one in calls], [0, 0, 0])


def checked(content):
    write(content)
    return "".join(re.findall("user-file .*?: (.*)", lab.relayctl("config", "check", str(CONFIG)).stdout))


@check("ordinary variants give the same users")
def _():
    def text(form, *names):
        return "".join(form.format(name, key(name)) + "\n" for name in names)
    variants = [lambda *names: "\ufeffname,hmackey\r\n" + text('"{}","{}   "\r', *names) + "END\r\n\r\n",
                lambda *names: (text("{};{}\r", *names) + "end\r\n").encode("utf-16"),
                lambda *names: (text("{}:0x{}", *names) + "end\n").replace("\n", "\r"),
                lambda *names: "# exported\n" + "".join(f"{name}\t{key(name).upper()}\n" for name in names) + "end\n",
                lambda *names: '"name","hmackey"\n' + text('"{}","{}"', *names) + '"end"\n',
                lambda *names: "name;hmackey;\n" + text("{};{};", *names) + ";;\nend;;\n;;\n",
                lambda *names: text("{},{}", *names) + "end,\n,\n",
                lambda *names: " name | hmackey\n------+--------\n" + text(" {}  | {}", *names) + "(2 rows)\n\nend\n"]
    for number, variant in enumerate(variants):
        expect(f"variant {number}", checked(variant(f"first{number}", f"Zoë O'Neil {number}")), "")
        wait_for_user(f"first{number}")
        assert admits(f"Zoë O'Neil {number}"), number


@check("a damaged line is named by its number and cause, and the others count")
def _():
    for line, words in ((f"{REALM},bert,{key('bert')}", "more than two columns"),
                        ("bert,its-password", "does not end with a key"),
                        (f"bert,{key('bert') * 2}", "does not end with a key"), (f"b\xe4r,{key('bär')}", "not UTF-8"),
                        (f"hans,{key('bert')}", "repeats a name")):
        said = checked((rows("hans") + f"{line}\n" + rows("ida") + "end\n").encode("latin-1"))
        expect(said, (said.startswith("line 2 "), words in said, "bert" in said), (True, True, False))
    wait_for_user("ida")
    wait_for_warning("line 2 repeats a name")
    assert admits("hans")
    assert "UTF-16 with a byte-order mark" in checked((rows("hans", "ida") + "end\n").encode("utf-16-le"))


TABLE = "CREATE TABLE turnusers_lt (realm varchar(127), name varchar(512), hmackey char(128))"
QUOTED = 'Neil, "Zoë"'


def export(program, name, environment=None):
    """Runs the manual's line for a database that has this user."""
    line, = re.findall(rf"(?m)^    (\(umask.* {program} .*)", (lab.ROOT / "docs/operators/users.md").read_text())
    line = line.replace("/etc/blindrelay", str(DIR)).replace("/var/lib/turn", str(DIR))
    subprocess.run(["sh", "-c", line], check=True, env=os.environ | (environment or {}))
    wait_for_user(name)
    expect("the others", (admits(QUOTED), admits("foreign"), warning()), (True, False, ""))


def table_rows(name):
    return [(REALM, name, key(name)), (REALM, QUOTED, key(QUOTED)), ("another", "foreign", key("foreign"))]


@check("the manual's line for SQLite")
def _():
    with contextlib.closing(sqlite3.connect(DIR / "turndb")) as database, database:
        database.execute(TABLE)
        database.executemany("INSERT INTO turnusers_lt VALUES (?, ?, ?)", table_rows("of-sqlite"))
    export("sqlite3", "of-sqlite")


@long_check("the manual's line for PostgreSQL")
def _():
    programs = max(pathlib.Path("/usr/lib/postgresql").glob("*/bin"), default=None)
    assert programs, "install the package postgresql"
    with tempfile.TemporaryDirectory(dir="/tmp") as folder:
        shutil.chown(folder, "nobody")

        def run(program, *words):
            subprocess.run([programs / program, *words], user="nobody", cwd=folder, check=True, stdout=subprocess.DEVNULL)
        run("initdb", "-D", "data", "-U", "root", "-A", "trust", "-E", "UTF8", "--locale=C", "--no-sync")
        run("pg_ctl", "-D", "data", "-l", "log", "-o", f"-k {folder} -h '' -c dynamic_shared_memory_type=mmap", "start")
        try:
            run("createdb", "-h", folder, "-U", "root", "coturn")
            values = ", ".join(map(str, table_rows("of-postgresql")))
            run("psql", "-h", folder, "-U", "root", "coturn", "-c", f"{TABLE}; INSERT INTO turnusers_lt VALUES {values}")
            export("psql", "of-postgresql", {"PGHOST": folder, "PGUSER": "root"})
        finally:
            run("pg_ctl", "-D", "data", "-m", "immediate", "stop")


def cost_of_refresh(client):
    """Returns in ms: the time of a Refresh, the same without its threads' waits for a CPU, and the event loop's CPU time."""
    threads = [pathlib.Path(f"/proc/{lab.pid('controlplane')}"), *pathlib.Path(f"/proc/{lab.pid('dataplane')}/task").iterdir(),
               pathlib.Path("/proc/thread-self")]

    def look():
        figures = [(thread / "schedstat").read_text().split() for thread in threads]
        return sum(int(one[1]) for one in figures) / 1e6, int(figures[0][0]) / 1e6
    before, began = look(), time.monotonic()
    expect("Refresh", client.refresh().code, 0)
    took, after = (time.monotonic() - began) * 1000, look()
    return took, took - (after[0] - before[0]), after[1] - before[1]


@long_check("a million users are read while requests are answered, and more than the limit are refused")
def _():
    expect("reload", lab.relayctl("reload").returncode, 0)
    million = rows(*(f"user{number}@example.org" for number in range(1_000_000)))
    write(million + "end\n")
    wait_for_user("user999999@example.org")
    live, costs = lab.client(user="user0@example.org", password="its-password"), []
    lab.CLIENTS.remove(live)
    expect("Allocate", live.allocate().code, 0)
    for name in "one-more", "two-more", "three-more":
        write(million + rows(name) + "end\n")
        newcomer, deadline = lab.client(user=name, password="its-password"), time.monotonic() + 120
        while newcomer.allocate().code:
            assert time.monotonic() < deadline, name
            costs += [cost_of_refresh(live) for _ in range(50)]
    slowest, without_queues, computed = (max(column) for column in zip(*costs))
    lab.timed("user-file-delay", slowest, 50)
    print(f"of {len(costs)} requests, the slowest took {without_queues:.1f} ms without the waits for a CPU; "
          f"the event loop computed for at most {computed:.1f} ms during one")
    assert computed < 50, "the event loop reads the file, or frees its users"
    write(million * 2 + rows("too-many") + "end\n")
    wait_for_warning("at most 2,000,000")
    assert admits("user500000@example.org")


lab.run_checks()
