#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# needs: build/config-schema
"""Each key that the schema marks as secret gets a recognisable value, and no output of relayctl has it."""
import json
import os
import pathlib
import re
import subprocess
import tempfile

RELAYCTL = pathlib.Path(os.environ.get("LAB_BIN", "build/bin"), "relayctl").resolve()
ROWS = [(section, row) for section, rows in json.loads(subprocess.check_output(["build/config-schema"])).items() for row in rows]
VALUE = "my_own_swordfish"  # is too short for a report to take it for a key
FORMS = '{}', '"name":"{}"', 'name secret="{}"'
BASE = ("[dataplane]\nport = socket\n[address]\nlisten = 192.0.2.1\n"
        "[turn]\nauth = rest static\nsecret-file = /none\nuser-file = /none\n")
# `config import` needs an interface, so it gets a network namespace with one.
NETWORK = "ip link add v0 up type veth peer name v1; ip link set v1 up; ip address add 192.0.2.1/24 dev v0"


def run(*words):
    command = ["unshare", "--net", "sh", "-ec", f'{NETWORK}; PATH=. exec "$@"', "sh"] if "import" in words else ["env", "PATH=."]
    done = subprocess.run([*command, RELAYCTL, "-s", "nowhere", *words], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, check=False)
    return done.returncode, done.stdout


def write(name, text, mode=0o600):
    pathlib.Path(name).write_text(text, encoding="utf-8")
    os.chmod(name, mode)


def accepts(text):
    write("conf", text)
    return run("config", "check", "conf")[0] == 0


def check(section, key, forms=FORMS):
    texts = (f"{BASE}[{section}]\n{key} = {form.format(VALUE)}\n" for form in forms)
    text = next(filter(accepts, texts), None)
    assert text, f"[{section}] {key} takes none of FORMS"
    outputs = [run(*flags, "config", verb, "conf") for flags in ([], ["-j"]) for verb in ("check", "show")]
    # The parser also takes other spellings of a key, and other line ends.
    for spelled in text, text.replace(f"{key} =", f"{key[0]}_{key[1:].upper()} ="), text.replace("\n", "\r"):
        assert accepts(spelled), spelled
        code, _ = run("report", "report", "--file", "conf")
        outputs.append((code, pathlib.Path("report").read_text(encoding="utf-8")))
        assert "the journal has <" in outputs[-1][1], f"the report of {spelled!r} has not replaced the value"
        os.unlink("report")
    write("conf", text, 0o644)
    assert "holds a secret and everybody may read it" in run("config", "check", "conf")[1], key
    # This import drops the credentials, and lists the removed lines. It keeps the other keys.
    write("conf", text)
    outputs.append(run("config", "import", "coturn", "--external", "none", "--replace", "--file", "conf"))
    is_kept = VALUE in pathlib.Path("conf").read_text(encoding="utf-8")
    assert is_kept or f"removed: [{section}] {key}" in outputs[-1][1], outputs[-1]
    for code, output in outputs:
        assert code == 0 and "swordfish" not in output, f"[{section}] {key}: {output}"
    print(f"[{section}] {key}: in none of {len(outputs)} outputs")


with tempfile.TemporaryDirectory() as folder:
    os.chdir(folder)
    write("journalctl", f"#!/bin/sh\necho the journal has {VALUE}\n", 0o700)
    write("coturn", "no-auth\nlistening-ip=192.0.2.1\n")
    check("turn", "tenant", ["name secret-file=/none api-key={}"])
    for section, row in ROWS:
        if row["secret"]:
            check(section, row["name"])
        else:
            assert not re.search("(secret|password|api-key|^user|^tenant)$", row["name"]), \
                f"[{section}] {row['name']} lacks the mark"
