#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# limit: 240
"""What a release may not break (tests/compat): programs that use libendpoint, and what users and relays have on disk.
And the examples, as an application developer builds them with the installed files alone.

    alice, programs of old releases --- relay of this build --- bob, relaycall of this build
"""
import contextlib
import json
import os
import pathlib
import re
import shutil
import ssl
import subprocess

import lab
from lab import check, expect
from tests.compat.interface import interface

lab.enter(tables="usual")
if lab.coturn():
    lab.skip("turnserver knows nothing of the native protocol")

RELEASES = sorted(path.parent for path in (lab.ROOT / "tests/compat").glob("*/interface"))
DIR = pathlib.Path(lab.LAB_DIR)
CONFIGURATION = pathlib.Path(lab.LAB_CONFIG).read_text()
INSTALLED = DIR / "root/usr"


def run(*command, **how):
    done = subprocess.run(command, text=True, capture_output=True, check=False, timeout=100, cwd=lab.ROOT, **how)
    expect(f"{' '.join(map(str, command))}: {done.stdout[-1500:]}{done.stderr[-1500:]}\nexit code", done.returncode, 0)
    return done.stdout


def start(where, log, *command, **how):
    """A program in a namespace that goes on; what it says is in the file `log`."""
    with open(DIR / log, "w") as out:
        return subprocess.Popen(["ip", "netns", "exec", f"{lab.LAB_NAME}-{where}", *command], stdin=subprocess.DEVNULL,
                                stdout=out, stderr=subprocess.STDOUT, **how)


def said(log, words):
    path = DIR / log
    return lab.wait_for(lambda: next((line for line in path.read_text().splitlines() if words in line), None), 60,
                        f'"{words}" in {log}')


# ---- programs ----

def build(release, name):
    """A program as users of that release have it: compiled with today's headers, and linked with a library that has the
    symbols of that release, which had no versions in 0.1.0."""
    stub, program = DIR / release.name, DIR / f"{name}-{release.name}"
    stub.mkdir(exist_ok=True)
    functions = [line.split()[1].rstrip(":") for line in (release / "interface").read_text().splitlines()
                 if line.startswith("function ")]
    (stub / "stub.c").write_text("".join(f"void {function}(void) {{}}\n" for function in functions))
    run("gcc", "-shared", "-fPIC", "-Wl,-soname,libendpoint.so.0", "-o", stub / "libendpoint.so", stub / "stub.c")
    run("gcc", "-std=gnu17", "-Wall", "-Wextra", "-Werror", f"-I{INSTALLED}/include/blindrelay", "-o", program,
        release / f"{name}.c", f"-L{stub}", "-lendpoint", "-luv")
    asked = run("nm", "-D", "--undefined-only", program)
    expect("versions that the program asks for", "@LIBENDPOINT" in asked, False)
    return str(program)


@check("the interface of each release is a part of today's")
def interface_stays():
    today = interface(str(INSTALLED / "include/blindrelay"), str(INSTALLED / "lib/libendpoint.so"))
    odd = [line for line in today if "is in no header" in line or "(not exported)" in line]
    expect("functions of headers that are not exported, or exported ones of none", odd, [])
    soname = next(line for line in today if line.startswith("soname "))
    for release in RELEASES:
        lines = (release / "interface").read_text().splitlines()
        # Another soname is another library: both can be installed, and old programs go on with theirs.
        if soname in lines:
            gone = [line for line in lines if line not in today and not line.split(":")[0].endswith("_COUNT")]
            expect(f"of {release.name}, changed without another soname (INTERFACE in the Makefile)", gone, [])


@check("a program of 0.1.0 that registers, calls and talks runs unchanged")
def hello_runs():
    program = build(lab.ROOT / "tests/compat/0.1.0", "hello")
    environment = dict(os.environ, LD_LIBRARY_PATH=str(INSTALLED / "lib"))
    callee = start("peer", "hello.log", program, lab.RELAY4 + ":3478", env=environment)
    card = said("hello.log", "blindrelay:")
    done = lab.run_in("client", program, lab.RELAY4 + ":3478", card, env=environment, timeout=30)
    expect("the caller", (done.returncode, done.stdout, done.stderr), (0, "they say: yes?\n", ""))
    expect("the callee", callee.wait(60), 0)
    said("hello.log", "heard: hello")


@check("a program of 0.1.0 that calls people reaches today's relaycall")
def ring_runs():
    program = build(lab.ROOT / "tests/compat/0.1.0", "ring")
    answering, card = relaycall_waits("carol", "answer", "--auto", "--once", "--in", "tone", "--out", "none")
    done = lab.run_in("client", program, card, env=dict(os.environ, LD_LIBRARY_PATH=str(INSTALLED / "lib")), timeout=60)
    expect(f"the caller: {done.stdout}{done.stderr}", (done.returncode, "it rings\n" in done.stdout), (0, True))
    expect("the callee", answering.wait(60), 0)


def installed_flags():
    return run("pkg-config", f"--define-variable=prefix={INSTALLED}", "--cflags", "--libs", "endpoint",
               env=dict(os.environ, PKG_CONFIG_PATH=str(INSTALLED / "lib/pkgconfig"))).split()


def build_installed(source):
    run("gcc", "-Wall", "-Wextra", "-Werror", "-o", DIR / source.stem, source, *installed_flags(), "-lm")
    return str(DIR / source.stem)


def example(name):
    return build_installed(INSTALLED / f"share/doc/blindrelay/examples/{name}.c")


def relaycall_waits(name, *verb):
    """relaycall of a user, where the peer is, until it is registered: (its process, its card)."""
    command = [lab.LAB_BIN + "/relaycall", "--identity", str(DIR / name)]
    card = run(*command, "id", "--relay", lab.RELAY4).strip()
    process = start("peer", f"{name}.log", *command, *verb)
    said(f"{name}.log", "registered")
    return process, card


@check("the example that writes a text reaches a running relaycall listen")
def note_runs():
    listening, card = relaycall_waits("dora", "listen", "--once")
    done = lab.run_in("client", example("note"), card, "from the example", timeout=60,
                      env=dict(os.environ, LD_LIBRARY_PATH=str(INSTALLED / "lib")))
    expect("note", (done.returncode, done.stderr), (0, "note: it has arrived whole\n"))
    said("dora.log", ": from the example")
    said("dora.log", "is not post-quantum")
    expect("relaycall listen", listening.wait(60), 0)
    listening, card = relaycall_waits("dora", "listen", "--post-quantum")
    done = lab.run_in("client", str(DIR / "note"), card, "unwanted", timeout=60,
                      env=dict(os.environ, LD_LIBRARY_PATH=str(INSTALLED / "lib")))
    listening.terminate()
    listening.wait(60)
    expect("note to listen --post-quantum", (done.returncode, "unwanted" in (DIR / "dora.log").read_text()), (1, False))


@contextlib.contextmanager
def manual_receives(language, acceptance="NULL, 0"):
    """Runs the program of endpoint_transfer(3), which writes to the file `came`. Yields a function that sends to it."""
    page = run("groff", "-mdoc", "-Tascii", "-P-cbou", INSTALLED / "share/man/man3/endpoint_transfer_receive.3")
    text = "#include" + page.split("\nEXAMPLES")[1].split("#include", 1)[1].split("\nSEE ALSO")[0] + "\n"
    (DIR / "manual.c").write_text(text.replace("accept(core, call, NULL, 0", f"accept(core, call, {acceptance}"))
    run("clang-22", "-x", language, "-Wall", "-Werror", "-o", DIR / "manual", DIR / "manual.c", *installed_flags())
    program = start("peer", "manual.log", "sh", "-c", 'exec "$0" "$1" >"$2"', DIR / "manual", lab.RELAY4, DIR / "came",
                    env=dict(os.environ, LD_LIBRARY_PATH=str(INSTALLED / "lib")))
    try:
        card = said("manual.log", "blindrelay:")
        yield lambda *what: lab.run_in("client", lab.LAB_BIN + "/relaycall", "--identity", DIR / "fritz", "send", card, *what,
                                       timeout=90)
    finally:
        program.kill()
        program.wait()


@check("the program of endpoint_transfer(3), as C and as C++, takes what relaycall sends")
def manual_runs():
    film = DIR / "film"
    film.write_bytes(os.urandom(1_100_000))  # large enough to try the direct way first
    for language in "c", "c++":
        with manual_receives(language) as send:
            for what in ("--text", "he", "--by-address"), ("--text", "llo", "--now"), (film, "--now"):
                done = send(*what)
                expect(f"send to the program in {language}: {done.stderr}", done.returncode, 0)
                expect("a datagram", "is not confirmed" in done.stdout, "--by-address" in what)
                assert "is not post-quantum" in done.stderr, done.stderr
            done = send("--text", "no", "--now", "--post-quantum")
            assert done.returncode == 4 and "got no content" in done.stderr, done.stderr
        assert (DIR / "came").read_bytes() == b"hello" + film.read_bytes(), f"the program in {language} wrote something else"


@check("a listener that accepts as relaycall 0.1 and 0.2 do gets nothing, and send asks for an upgrade")
def outdated_listener():
    with manual_receives("c", r'"\1", 1') as send:
        for what in ["--text", "secret"], [DIR / "manual.c"]:
            done = send(*what)
            assert done.returncode == 4 and "ask the contact to upgrade" in done.stderr, (done.returncode, done.stderr)
    expect("what has arrived", (DIR / "came").read_bytes(), b"")


@check("a hidden text of relaycall 0.2 is dropped, and listen asks for an upgrade")
def outdated_box():
    listening, card = relaycall_waits("gina", "listen")
    done = lab.run_in("client", build_installed(lab.ROOT / "tests/compat/unwrapped_box.c"), card, timeout=60,
                      env=dict(os.environ, LD_LIBRARY_PATH=str(INSTALLED / "lib")))
    expect("the sender", done.returncode, 0)
    assert "to upgrade" in said("gina.log", "dropped a hidden text from unknown")
    listening.terminate()
    listening.wait(60)
    expect("the text is shown", "secret" in (DIR / "gina.log").read_text(), False)


@check("the example that calls a person hears the voice of relaycall answer")
def voice_runs():
    answering, card = relaycall_waits("emil", "answer", "--auto", "--once", "--in", "tone", "--out", "none")
    done = lab.run_in("client", example("ring"), card, timeout=60,
                      env=dict(os.environ, LD_LIBRARY_PATH=str(INSTALLED / "lib")))
    expect(f"ring: {done.stdout}{done.stderr}", done.returncode, 0)
    heard = int(done.stdout.split("heard ")[1])
    expect("most of 150 frames were heard", heard > 100, True)
    expect("relaycall answer", answering.wait(60), 0)


@check("a program learns what the network does to calls")
def network_is_told():
    done = lab.run_in("client", build_installed(lab.ROOT / "tests/compat/network.c"), lab.RELAY4, timeout=30,
                      env=dict(os.environ, LD_LIBRARY_PATH=str(INSTALLED / "lib")))
    expect(f"network: {done.stdout}{done.stderr}", (done.returncode, done.stdout[:4]), (0, "1 4 "))
    expect("lines", len(done.stdout.splitlines()), 1)


# ---- what is on disk ----

def missing(old, new, where=""):
    """What an old answer says and a new one does not; more keys, and more at the end of a list, are welcome."""
    if isinstance(old, dict) and isinstance(new, dict):
        return [line for key in old for line in missing(old[key], new.get(key), f"{where}.{key}")]
    if isinstance(old, list) and isinstance(new, list) and len(new) >= len(old):
        return [line for i, pair in enumerate(zip(old, new)) for line in missing(*pair, f"{where}[{i}]")]
    return [] if old == new else [f"{where}: was {json.dumps(old)}, is {json.dumps(new)}"]


def same(title, answer, text):
    expect(title, missing(json.loads(answer.read_text()), json.loads(text)), [])


def restart_with(state, lines=""):
    """The relay of the lab with another one's key and store, admission by token."""
    lab.shell("lab_stop controlplane; lab_stop dataplane")
    shutil.rmtree(DIR / "state")
    shutil.copytree(state, DIR / "state")
    private(DIR / "state")
    config = pathlib.Path(lab.LAB_CONFIG)
    text = CONFIGURATION.replace("auth = static", "auth = static token")
    config.write_text(text + "[registration]\nadmission = token\n" + lines)
    done = lab.shell("lab_relay_start")
    expect(f"the relay starts with it: {done.stderr}", done.returncode, 0)


def private(folder):
    """git keeps no modes."""
    for path in [folder, *folder.rglob("*")]:
        path.chmod(0o700 if path.is_dir() else 0o600)


def same_blocks(old):
    for answer in old.glob("answers/guard*"):
        same(answer.name, answer, lab.relayctl("-j", *answer.name.split("-")).stdout)


def state_opens(old):
    restart_with(old / "relay")
    key = (old / "answers/relay-key").read_text().strip()
    expect("the relay's key", lab.status()["registration"]["relay_key"], key)
    # Programs that watch a relay compare these with its configuration, here the defaults.
    limits = {key: lab.status()["registration"][key] for key in ("leases_max", "handles_max")}
    expect("limits", limits, {"leases_max": 65536, "handles_max": 65536})
    same("keys of tokens", old / "answers/token-keys", lab.relayctl("-j", "token", "keys").stdout)
    same_blocks(old)
    command = {}
    for who in "alice", "bob":
        shutil.rmtree(DIR / who, ignore_errors=True)
        shutil.copytree(old / who, DIR / who)
        private(DIR / who)
        command[who] = [lab.LAB_BIN + "/relaycall", "--identity", str(DIR / who / "identity")]
        for answer in old.glob(f"answers/{who}-*"):
            same(answer.name, answer, run(*command[who], "-j", answer.name.partition("-")[2]))

    spent = lab.run_in("peer", *command["bob"], "send", "Älice", "--text", "no", "--tokens", str(DIR / "bob/spent"),
                       timeout=60)
    expect(f"a token that was spent then: {spent.stderr}", (spent.returncode, "spent" in spent.stderr), (3, True))
    listening = start("peer", "bob.log", *command["bob"], "listen", "--once", "--tokens", str(DIR / "bob/tokens"))
    said("bob.log", "registered at")
    sent = lab.run_in("client", *command["alice"], "send", "bob", "--text", "still here", "--tokens",
                      str(DIR / "alice/tokens"), timeout=60)
    expect(f"alice, with a token of then: {sent.stderr}", sent.returncode, 0)
    said("bob.log", "Älice: still here")
    expect("bob", listening.wait(60), 0)


def backup_opens(old):
    """Restores the backup, and starts a relay with it."""
    backup, restored = DIR / f"backup-{old.name}", DIR / f"restored-{old.name}"
    shutil.copytree(old / "backup", backup)
    private(backup)
    restored.mkdir()
    run("unshare", "--mount", "sh", "-ec", 'mount --bind "$0" /var/lib; mount -t tmpfs none /run; exec "$@"', restored,
        lab.LAB_BIN + "/relayctl", "store", "restore", backup, "--file", restored / "conf")
    expect("the configuration", (restored / "conf").read_bytes(), (backup / "blindrelay.conf").read_bytes())
    for name in "node.key", "front.pem", "mesh.book":
        expect(name, (restored / "blindrelay" / name).read_bytes(), (old / "relay" / name).read_bytes())
    for file in backup.glob("acme*"):
        expect(file.name, (restored / file.name).read_bytes(), file.read_bytes())
    restart_with(restored / "blindrelay", "[federation]\nmode = open\n[front]\nenabled = yes\n")
    same("keys of tokens", old / "answers/token-keys", lab.relayctl("-j", "token", "keys").stdout)
    same_blocks(old)
    assert "mesh.book" not in lab.relayctl("status").stdout, lab.relayctl("status").stdout
    expect("relay-front starts", lab.shell("lab_front_start").returncode, 0)
    with lab.namespace("client"):
        shown = ssl.get_server_certificate((lab.RELAY4, 443), timeout=20)
    lab.shell("lab_stop front")
    assert shown.strip() in (old / "relay/front.pem").read_text(), "the relay shows another certificate"


def import_goes_on(old):
    """Only the stored checksums tell an operator's edit from a change in coturn's file."""
    folder = DIR / f"coturn-{old.name}"
    shutil.copytree(old / "coturn", folder)
    private(folder)
    source, target = folder / "turnserver.conf", folder / "blindrelay.conf"
    source.write_text(source.read_text().replace("quota=5", "quota=7").replace("11.6.0.1", "11.6.0.2"))
    target.write_text(target.read_text().replace("user = anna:her-first-password\n", ""))
    done = lab.run_in("relay", lab.LAB_BIN + "/relayctl", "config", "import", source, "--replace", "--file", target)
    expect(f"the import: {done.stderr}", done.returncode, 0)
    expect("its lines", sorted(re.findall(r"^(?:user|quota|deny) = .*", target.read_text(), re.M)),
           ["deny = 11.6.0.2", "quota = 7", "user = bert:his-first-password"])


def users_are_admitted(old):
    shutil.copyfile(old / "coturn/users", DIR / "users")
    (DIR / "users").chmod(0o600)
    lab.shell("lab_stop controlplane; lab_stop dataplane")
    text = re.sub("(?m)^realm = .*\n", "", CONFIGURATION)
    pathlib.Path(lab.LAB_CONFIG).write_text(f"{text}[turn]\nrealm = relay.example.org\nuser-file = {DIR}/users\n")
    done = lab.shell("lab_relay_start")
    expect(f"the relay starts with it: {done.stderr}", done.returncode, 0)
    for name, code in ("carl", 0), ('doe, "J"', 0), ("Émile", 0), ("dora", 401):
        expect(name, lab.client(user=name, password="its-password").allocate().code, code)
    expect("warnings", [text for text in lab.status()["warnings"] if "user-file" in text], [])


for kept in RELEASES:
    check(f"what {kept.name} has left on disk opens whole, and its tokens are honoured")(lambda old=kept: state_opens(old))
    if (kept / "backup").exists():
        check(f"a backup of {kept.name} is restored, and serves")(lambda old=kept: backup_opens(old))
    if (kept / "coturn").exists():
        check(f"a file that {kept.name} has imported is imported again, with its edits")(lambda old=kept: import_goes_on(old))
        check(f"a file of users of {kept.name} admits them all")(lambda old=kept: users_are_admitted(old))
run("scripts/install-files", env=dict(os.environ, DESTDIR=str(DIR / "root"), PREFIX="/usr"))
lab.run_checks()
