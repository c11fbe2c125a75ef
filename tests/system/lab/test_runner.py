#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# needs: build/tests/test_blake3
"""tests/run and .ci/run: the verdict, the closing lines, choosing tests, and what a test is kept from.
A copy of the runner has made-up tests in a folder of its own."""
import collections
import concurrent.futures
import contextlib
import fcntl
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

import lab
from lab import expect

LATE = "FAIL waited 9 s for the relay"


def once(said):
    """Returns a test that says this and fails at its first try only."""
    return f'[ ! -e "$0.tried" ] || exit 0; : >"$0.tried"; echo "{said}"; exit 1'


@contextlib.contextmanager
def checkout(tests):
    """Yields a folder with the runner and {path: shell commands}."""
    with tempfile.TemporaryDirectory() as top:
        os.chmod(top, 0o755)
        folder = pathlib.Path(top, "checkout")
        for name, commands in {"scripts/lab": "", "tests/system/test_good": "", **tests}.items():
            path = folder / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(f"#!/bin/sh\n{commands}\n")
            path.chmod(0o755)
        shutil.copy(lab.ROOT / "tests/run", folder / "tests")
        shutil.copytree(lab.ROOT / "tests/runner", folder / "tests/runner")
        yield folder


def run_in(folder, *command, **environment):
    """Returns the exit code and the lines of a command."""
    done = subprocess.run(command, cwd=folder, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False,
                          env=dict(os.environ, TEST_LOGS=str(folder.parent / "logs"), **environment))
    return done.returncode, done.stdout.splitlines()


def run(tests):
    with checkout(tests) as folder:
        return run_in(folder, "tests/run")


def names(lines):
    return sorted(line.split()[1] for line in lines if line.startswith(("pass ", "fail ")))


@lab.check("a timeout or a signal fails the run, even if the test would pass at a second try")
def _():
    for test in once(f"begun\n{LATE}\na report"), once(LATE).replace("exit 1", "kill -KILL $$"):
        code, lines = run({"tests/system/test_shaky": test})
        expect("result", (code, lines[-1]), (1, "1 passed, 1 failed, 0 skipped"))
        expect("its cause", lines[-3], f"failed system/test_shaky: {LATE}")


@lab.check("a crashed client fails a test that exits with 0")
def _():
    script = 'import lab, subprocess; lab.report_crash(subprocess.run("ulimit -c 0; kill -SEGV $$", shell=True))'
    code, lines = run({"tests/system/test_client": f"PYTHONPATH='{lab.ROOT}/tests/system' {sys.executable} -c '{script}'"})
    expect("result", (code, "crashed with SIGSEGV" in lines[-3]), (1, True))


@lab.check("absent vectors count as skipped, with the reason")
def _():
    code, lines = run({"build/tests/test_hash": f"TEST_VECTORS=none '{lab.ROOT}/build/tests/test_blake3'"})
    expect("result", (code, lines[-1]), (0, "2 passed, 0 failed, 1 skipped"))
    assert any(line.startswith("skip  unit/test_hash: published_vectors  none/blake3/") for line in lines), lines


@lab.check("the end has the machine, the assertion before a long report, a command that works, and logs outside the checkout")
def _():
    said = "echo '[  ERROR   ] --- 1 != 2'; echo '[   LINE   ] --- a.c:7: error: Failure!'; echo ERROR: LeakSanitizer; seq 5000"
    with checkout({"build/asan/tests/test_a": f"{said}; exit 1", "build/tests/test_a": ""}) as folder:
        _, (*_, machine, logs, cause, again, _) = run_in(folder, "tests/run")
        assert machine.startswith(f"Linux {os.uname().release}, ") and " CPUs (" in machine and ", up " in machine, machine
        expect("the cause", cause, "failed asan/test_a: [ ERROR ] --- 1 != 2 [ LINE ] --- a.c:7: error: Failure!")
        expect("what the command runs", names(run_in(folder, "env", *again.split()[1:])[1]), ["asan/test_a"])
        shutil.rmtree(folder)
        expect("lines in the log", len(pathlib.Path(logs.split(": ")[1], "asan-test_a.log").read_text().splitlines()), 5003)


@lab.check("tests are chosen by names, files and patterns, by their last failure, and again and again")
def _():
    with checkout({"tests/system/test_b.sh": once("no"), "build/tests/test_b": "", "build/tests/test_c": "exit 1"}) as folder:
        def chosen(*words):
            return names(run_in(folder, "tests/run", *words)[1])
        expect("without a folder", chosen("test_b"), ["system/test_b", "unit/test_b"])
        expect("several", chosen("unit/test_c", "tests/system/test_good"), ["system/test_good", "unit/test_c"])
        expect("a pattern", chosen("unit/*"), ["unit/test_b", "unit/test_c"])
        expect("--failed", chosen("--failed"), ["system/test_b", "unit/test_c"])
        expect("--failed after one has passed", chosen("--failed"), ["unit/test_c"])
        expect("--repeat", chosen("test_good", "--repeat", "3"), ["system/test_good"] * 3)
        code, lines = run_in(folder, "tests/run", "test_good", "test_none")
        assert code == 1 and len(lines) == 1 and "no test is called test_none" in lines[0], lines


@lab.check("a topic has tests of every kind, and needs only their programs, also before they are built")
def _():
    tests = {"tests/system/a/test_s": "# sanitizers\n# needs: build/tests/peer", "tests/system/b/test_t": "# needs: other",
             "tests/unit/a/test_u.c": "", "tests/unit/b/test_v.c": "", "tests/unit/a/test_unbuilt.c": "",
             "build/tests/test_u": "", "build/tests/test_v": "", "tests/sim/test_w": "# topic: a\n# needs: build/tests/sim",
             "tests/fuzz/fuzz_x.c": "// topic: a", "tests/fuzz/fuzz_y.c": "// topic: b", "build/fuzz/fuzz_x": "",
             "tests/fuzz/run": ""}
    with checkout(tests) as folder:
        expect("what runs", sorted(names(run_in(folder, "tests/run", "a")[1])),
               ["fuzz/fuzz_x", "sim/test_w", "system/test_s", "unit/test_u"])
        expect("what a topic needs", run_in(folder, "tests/run", "--needs", "a")[1][0].replace("build/", "").split(),
               ["asan/bin/%", "asan/tests/test_u", "asan/tests/test_unbuilt", "bin/%", "fuzz/fuzz_x", "lib/%",
                "tests/distinct-draws.so", "tests/peer", "tests/sim", "tests/test_u", "tests/test_unbuilt", "tests/wire"])
        expect("what one test needs", run_in(folder, "tests/run", "--needs", "asan/test_v"), (0, ["build/asan/tests/test_v"]))
        expect("a wrong name", run_in(folder, "tests/run", "--needs", "c")[0], 1)


@lab.check("each test of this repository has a name of its own, and a topic that has a folder")
def _():
    from tests.runner import catalogue
    sources = [*lab.ROOT.glob("tests/unit/**/test_*.c"), *lab.ROOT.glob("tests/system/**/test_*.[ps][yh]")]
    expect("outside a topic's folder", [path.name for path in sources if path.parents[2].name != "tests"], [])
    counts = collections.Counter((path.parents[1].name, path.stem) for path in sources)
    expect("names in two folders", [name for name, count in counts.items() if count > 1], [])
    topics = {path.parent.name for path in sources}
    expect("without a topic", [test.name for test in catalogue.everything(built=False) if test.topic not in topics], [])


@lab.check("the runner sweeps first, and neither waits for a grandchild nor leaves it")
def _():
    test = "[ -e swept ] || exit 1; sleep 1000 & echo $! >child; setsid timeout 100 sh -c 'while echo more; do :; done' &"
    with checkout({"scripts/lab": ": >swept", "tests/privacy/test_parent": test}) as folder:
        code, lines = run_in(folder, "tests/run")
        expect("result", (code, lines[-1]), (0, "2 passed, 0 failed, 0 skipped"))
        child = pathlib.Path("/proc", (folder / "child").read_text().strip(), "cwd")
        lab.wait_for(lambda: not child.exists(), what="the grandchild to end")


@lab.check("a test that hangs is told to end, and fails with its last line")
def _():
    test = "trap 'echo cleaned up; exit 0' TERM; : >ready; sleep 1000 & wait"
    for limit in 1, 4, 16, 64:  # a slow machine may end the test before it has set its trap
        with checkout({"tests/privacy/test_slow": f"# limit: {limit}\n{test}"}) as folder:
            code, lines = run_in(folder, "tests/run")
            if (folder / "ready").exists():
                break
    expect("result", (code, lines[-3]), (1, f"failed privacy/test_slow: printed nothing for {limit} s, after: cleaned up"))


@lab.check("a test that goes on printing may outlast its limit, but not three times its limit")
def _():
    for limit in 1, 4, 16:  # a slow machine may stall the test for a whole limit
        step = "echo ok; sleep 0.1"
        tests = {"tests/privacy/test_long": f"# light\n# limit: {limit}\nfor _ in $(seq {15 * limit}); do {step}; done",
                 "tests/privacy/test_endless": f"# light\n# limit: {limit}\nwhile :; do {step}; done"}
        failed = [line.partition(",")[0] for line in run(tests)[1] if line.startswith("failed ")]
        if failed == (expected := [f"failed privacy/test_endless: took longer than {3 * limit} s"]):
            break
    expect("failed", failed, expected)


@lab.check("each test has a network of its own with nothing but loopback, also without root")
def _():
    # The route is there already if two tests share a namespace.
    test = '[ "$(ip -o link show up | cut -d: -f2)" = " lo" ] && { [ "$(id -u)" != 0 ] || ip route add blackhole 192.0.2.1; }'
    with checkout({f"build/tests/test_{number}": test for number in range(3)}) as folder:
        outer = "unshare", "--net", "sh", "-c", 'ip link add v0 type veth && ip link set v0 up && exec "$@"', "sh"
        expect("as root", run_in(folder, *outer, "tests/run")[1][-1], "4 passed, 0 failed, 0 skipped")
        (folder.parent / "logs").chmod(0o777)
        user = "setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"
        if run_in(folder, *user, "unshare", "--user", "--net", "--map-current-user", "true")[0] == 0:
            expect("as a user", run_in(folder, *outer, *user, "tests/run")[1][-1], "3 passed, 0 failed, 1 skipped")
        else:
            print("this kernel forbids user namespaces\n[  SKIPPED ] without root")


@lab.check("without namespaces, the tests on loopback run, and the others are skipped with one reason")
def _():
    tests = {"build/tests/test_a": "", "build/tests/test_steer": "exit 1", "tests/system/test_letters": "",
             "bin/unshare": "exit 1"}
    with checkout(tests) as folder:
        code, lines = run_in(folder, "setpriv", "--bounding-set=-sys_admin", "--inh-caps=-all", "tests/run",
                             PATH=f"{folder}/bin:{os.environ['PATH']}")
    expect("result", (code, lines[-1]), (0, "2 passed, 0 failed, 2 skipped"))
    expect("reasons", [line.partition(":")[0] for line in lines if line.startswith("skip")], ["skip  2 of the tests"])


@lab.check("each test is in one suite, each name in their lists is a test, and CI runs each test with some build")
def _():
    from tests.runner import catalogue
    from tests.runner import quick
    tests = catalogue.everything(built=False)
    expect("in none or several",
           [test.name for test in tests if sum(map(test.answers_to, ("quick", "rest", "variants"))) != 1], [])
    variants, in_ci = ({(test.is_system(), test.path.stem) for test in tests if test.suite() in suites}
                       for suites in (["variants"], ["quick", "rest"]))
    expect("variants that CI lacks", sorted(variants - in_ci), [])
    expect("unknown variants", sorted(set().union(*catalogue.VARIANTS.values()) - {name for _, name in variants}), [])
    listed = quick.names(*quick.LOOPBACK.values(), *quick.LAB.values(), quick.PRIVILEGED_UNITS)
    expect("unknown", sorted(listed - {test.path.stem for test in tests if test.answers_to("quick")}), [])
    needs = {need for test in tests if test.answers_to("quick") for need in test.needs}
    expect("slow builds", [need for need in needs if need.split("/")[1] not in ("bin", "lib", "tests")], [])


def run_ci(make, *parts, lint="true", **environment):
    """Runs .ci/run with stand-ins for make and scripts/lint. Returns its exit code, its lines, and what make was asked."""
    with checkout({"bin/make": f'echo "$*" >>made; {make}', "bin/cppcheck": "", "scripts/lint": lint, ".ci/run": ""}) as folder:
        shutil.copy(lab.ROOT / ".ci/run", folder / ".ci")
        (folder / "made").touch()
        code, lines = run_in(folder, ".ci/run", *parts, PATH=f"{folder}/bin:{os.environ['PATH']}", **environment)
        return code, lines, (folder / "made").read_text().replace("-s ", "").splitlines()


@lab.check("CI runs both suites, and fails if one does, or its build")
def _():
    for failing in "test T=quick", "test T=rest", "test-build T=quick", "test-build T=rest", "lint":
        code, _, made = run_ci(f'[ "$*" != "-s {failing}" ]')
        left_out = {"test-build T=quick": "test T=quick", "test-build T=rest": "test T=rest"}.get(failing)
        expect(f"if {failing} fails", (code, [goal for goal in made if goal.startswith("test ")]),
               (1, [goal for goal in ("test T=quick", "test T=rest") if goal != left_out]))


@lab.check("CI prints the time of each phase, and runs a part alone")
def _():
    code, lines, _ = run_ci("true")
    phases = [found[1] for line in lines if (found := re.fullmatch(r"(.*?) +\d+:\d\d +\d+ s CPU", line))]
    expect("phases", (code, phases), (0, ["apt, cppcheck", "build programs", "build quick", "build rest", "test quick",
                                          "test rest", "lint, beside", "all"]))
    expect("lint", [goal.split()[-1] for goal in run_ci("true", "lint")[2]], ["test-dependencies", "perf-programs", "lint"])
    expect("rest", run_ci("true", "rest", lint="false")[::2], (0, ["test-dependencies", "test-build T=rest", "test T=rest"]))
    expect("a wrong name", run_ci("true", "all")[::2], (2, []))
    expect("without the packages", run_ci("false")[::2], (1, ["test-dependencies"]))


@lab.check("CI runs the tests after a failed lint, tells of both at the end, and ignores the environment")
def _():
    make = ('case $* in *lint) echo "python         FAILED"; echo "a.py:1: wrong"; exit 2 ;; '
            '*"test T=rest") echo "tests with [$SEED$T$RELAY$LAB_PORT$MAKEFLAGS]"; exit 2 ;; esac')
    code, lines, _ = run_ci(make, SEED="7", T="test_a", RELAY="coturn", LAB_PORT="tap", MAKEFLAGS="T=test_a")
    expect("exit code", code, 1)
    expect("the end", lines[-4:], ["tests with []", "make lint has failed:", "python         FAILED", "a.py:1: wrong"])


@lab.check("CI fails if only cppcheck does, which runs beside the installation")
def _():
    code, lines, _ = run_ci("true", lint='echo "$1 FAILED"; exit 1')
    expect("the end", (code, lines[-2:]), (1, ["make lint has failed:", "cppcheck FAILED"]))


@lab.check("a quiet test waits until lint has ended")
def _():
    with checkout({"scripts/lint": "", "tests/system/test_calm": "# quiet\n[ -e linted ]"}) as folder:
        with open(folder / "scripts/lint", "rb") as lock, concurrent.futures.ThreadPoolExecutor() as pool:
            fcntl.flock(lock, fcntl.LOCK_SH)
            running = pool.submit(run_in, folder, "tests/run")
            waiter = rf"-> FLOCK .*:{os.stat(lock.name).st_ino} "
            try:
                lab.wait_for(lambda: running.done() or re.search(waiter, pathlib.Path("/proc/locks").read_text()), 30)
                (folder / "linted").touch()
            finally:
                fcntl.flock(lock, fcntl.LOCK_UN)
    expect("result", running.result()[1][-1], "2 passed, 0 failed, 0 skipped")


@lab.check("a long run lists its 20 costliest tests")
def _():
    tests = {f"build/tests/test_{number}": "" for number in range(20)}
    _, lines = run({**tests, "tests/system/test_busy": "ulimit -t 1; (while :; do :; done) || true"})
    if not any(line.startswith("pass ") and line.endswith(" s CPU") for line in lines):
        print("the runner may make no cgroup here, so it knows no processor time\n[  SKIPPED ] costliest tests")
        return
    listed = [line.split()[-1] for line in lines if re.fullmatch(r" *[\d.]+ s CPU  \S+", line)]
    expect("the list", (len(listed), listed[:1]), (20, ["system/test_busy"]))


@lab.check("a test draws the same numbers again, and others with another seed, which the runner prints")
def _():
    script = """import lab, os, random, secrets
if not os.fork():
    print("drawn", os.urandom(8).hex(), flush=True)
    os._exit(0)
os.wait()
print("drawn", os.urandom(8).hex(), random.random(), secrets.token_hex(8), hash("text"))
exit(1)"""
    command = f"PYTHONPATH='{lab.ROOT}/tests/system' {sys.executable} test_draws.py"
    with checkout({"tests/system/test_draws": command}) as folder:
        (folder / "test_draws.py").write_text(script)
        outputs = [run_in(folder, "tests/run", "test_draws", SEED=seed)[1] for seed in "117"]
    first, again, other = (" ".join(re.findall("^drawn (.*)", "\n".join(lines), re.M)).split() for lines in outputs)
    expect("with the same seed", again, first)
    expect("different values of two seeds", len({*first, *other}), 10)
    assert outputs[2][-5].endswith("; SEED=7") and outputs[2][-2] == "    again: SEED=7 tests/run system/test_draws", outputs[2]


@contextlib.contextmanager
def unbuilt():
    """Yields a folder with this repository's sources and without its build."""
    with tempfile.TemporaryDirectory() as folder:
        for entry in lab.ROOT.iterdir():
            if entry.name not in ("build", "compile_commands.json"):
                pathlib.Path(folder, entry.name).symlink_to(entry)
        yield folder


@lab.check("make asks the compiler and pkg-config each question once, however many objects need the answer")
def _():
    with unbuilt() as folder:
        for program in "gcc", "pkg-config":
            spy = pathlib.Path(folder, "spies", program)
            spy.parent.mkdir(exist_ok=True)
            spy.write_text(f'#!/bin/sh\necho "{program} $*" >>asked\nexec {shutil.which(program)} "$@"\n')
            spy.chmod(0o755)
        subprocess.run(["make", "-n", "build/bin/relay-dataplane"], cwd=folder, check=True, stdout=subprocess.DEVNULL,
                       env={"PATH": f"{folder}/spies:{os.environ['PATH']}"})
        asked = collections.Counter(pathlib.Path(folder, "asked").read_text().splitlines())
    expect("who was asked", sorted({question.split()[0] for question in asked}), ["gcc", "pkg-config"])
    expect("repeated", {question: count for question, count in asked.items() if count > 1}, {})


@lab.check("compile_commands.json has a command that compiles a daemon's file, and one for each file of the tests")
def _():
    with unbuilt() as folder:
        subprocess.run(["make", "-s", "compile_commands.json"], cwd=folder, check=True, env={"PATH": os.environ["PATH"]})
        commands = {row["file"]: row for row in json.loads(pathlib.Path(folder, "compile_commands.json").read_text())}
        sources = [*lab.ROOT.glob("tests/unit/*/test_*.c"), *lab.ROOT.glob("tests/fuzz/*.c")]
        expect("missing", [path.name for path in sources if str(path.relative_to(lab.ROOT)) not in commands], [])
        row = commands["dataplane/main.c"]
        subprocess.run(row["command"] + " -fsyntax-only", shell=True, cwd=row["directory"], check=True)


@lab.check("a lab tells of a daemon that died, also when its test has failed")
def _():
    kill = '. scripts/lab.d/lab.sh; pid=$(<"$LAB_DIR/controlplane.pid"); kill -KILL $pid; lab_wait 10 it lab_gone $pid; exit 1'
    done = subprocess.run(["scripts/lab", "with", "bash", "-c", kill], cwd=lab.ROOT, capture_output=True, text=True, check=False)
    assert done.returncode == 1 and "controlplane ended by itself" in done.stderr, done


lab.run_checks()
