#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""Versions name their commit and rise with each one. Released symbol versions do not change. The build prints little."""
import os
import pathlib
import shutil
import subprocess
import tempfile

import lab
from lab import check, expect


def run(*command, code=0, cwd=lab.ROOT, **environment):
    done = subprocess.run(command, cwd=cwd, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False,
                          env=dict(environment, PATH=os.environ["PATH"]))
    expect(f"{' '.join(map(str, command))}: {done.stdout}", done.returncode, code)
    return done.stdout.strip()


@check("each program prints the version of its commit")
def _():
    asked = subprocess.run([lab.ROOT / "scripts/version"], text=True, capture_output=True, check=False)
    version = asked.stdout.strip() or (lab.ROOT / "build/full-version").read_text().strip()  # outside a clone
    for name in "relay-dataplane", "relay-controlplane", "relay-front", "relay-services", "relayctl", "relaycall":
        expect(name, run(f"build/bin/{name}", "--version"), f"{name} {version}")


@check("package versions rise, also if commit times stand or go back; a shallow clone makes no packages")
def _():
    clone = DIR / "a clone"
    (clone / "scripts/packaging").mkdir(parents=True)
    for name in "Makefile", "scripts/version", "scripts/packaging/deb":
        shutil.copy(lab.ROOT / name, clone / name)
    run("git", "init", cwd=clone)
    assert "no commit" in run("scripts/version", cwd=clone, code=1)
    run("git", "add", ".", cwd=clone)
    before = "0.2.0+20261227.062501.24132ca"
    for step in range(12):
        run("git", "-c", "user.name=test", "-c", "user.email=test@example.org", "commit", "--allow-empty", "-m", "step",
            cwd=clone, GIT_COMMITTER_DATE=f"{1800000000 - step // 3} +0000")
        version = run("scripts/version", cwd=clone)
        expect("commit", version.rpartition(".")[2], run("git", "rev-parse", "HEAD", cwd=clone)[:7])
        run("dpkg", "--compare-versions", version, "gt", before)
        assert lab.LIBC.strverscmp(version.encode(), before.encode()) > 0, f"the appliance sorts {version} below {before}"
        before = version
    run("git", "clone", "--depth=1", clone.as_uri(), DIR / "shallow")
    assert "git fetch --unshallow" in run("scripts/packaging/deb", cwd=DIR / "shallow", code=1)


@check("lint refuses each change to a released symbol version, and takes a new version")
def _():
    text, changed = (lab.ROOT / "endpoint/libendpoint.map").read_text(), DIR / "map"
    for old, new, said in (("phone_set;", "phone_set; phone_new;", "phone_new was added to LIBENDPOINT_0.2"),
                           ("phone_tick;", "phone_tick; phone_*;", "phone_* was added to LIBENDPOINT_0.1"),
                           ("phone_set;", "/* phone_set; */", "phone_set was taken out of LIBENDPOINT_0.2"),
                           ("LIBENDPOINT_0.2", "LIBENDPOINT_0.99", "taken out of LIBENDPOINT_0.2")):
        changed.write_text(text.replace(old, new))
        assert said in run("scripts/lint-symbols", changed, code=1), said
    changed.write_text(text + "LIBENDPOINT_0.99 { global: phone_new; } LIBENDPOINT_0.2;\n")
    run("scripts/lint-symbols", changed)


@check("lint refuses a library with a writable static or a call that changes the process")
def _():
    for body, said in (("static const int seen[9] = {1}; return seen[i];", ""),
                       ("static int seen[9]; return seen[i]++;", "one.c: seen is writable"),
                       ("return umask(i);", "umask() uses state")):
        (DIR / "one.c").write_text(f"#include <sys/stat.h>\nint f(int i) {{ {body} }}\n")
        run("gcc", "-shared", "-fPIC", "-o", "one.so", "one.c", cwd=DIR)
        assert said in run("scripts/lint-statics", DIR / "one.so", code=int(bool(said))), said


@check("the build prints one short line for a file, the command with V=1, and nothing with -s")
def _():
    def make(*options):
        return run("make", "-B", f"OUT={DIR}/build", f"{DIR}/build/obj/lib/log/log.o", *options)
    expect("default", make(), "CC lib/log/log.c")
    expect("-s", make("-s"), "")
    assert "-Wall" in make("V=1")


with tempfile.TemporaryDirectory() as folder:
    DIR = pathlib.Path(folder)
    lab.run_checks()
