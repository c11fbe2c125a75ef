#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""Standard input and folders arrive whole, and the sender's temporary copy holds no plaintext.

    alice (client) 11.0.0.2 == 11.0.0.1 relay 11.0.1.1 == 11.0.1.2 bob (peer)
"""
import contextlib
import os
import pathlib
import subprocess
import tarfile

import calls
import lab

lab.enter(front_lines="enabled = yes", services_lines="enabled = yes")
calls.begin()
INBOX, TEMPORARY, FOLDER = (pathlib.Path(calls.path(name)) for name in ("inbox", "temporary", "-Fotos \\t ä"))
for made in INBOX, TEMPORARY, FOLDER / "empty":
    made.mkdir(parents=True)
os.environ.update(TMPDIR=str(TEMPORARY), TAR_OPTIONS="--exclude=empty")
PHOTO = os.urandom(1_200_001)
(FOLDER / ("long" * 50)).write_bytes(PHOTO)
(FOLDER / "link").symlink_to(calls.path("alice.id"))
lab.expect("exit of mail", calls.Run("bob", "mail").wait(30), 0)


def send(*arguments, **how):
    return calls.Run("alice", "send", calls.CARDS["bob"], *arguments, **how)


def listen():
    bob = calls.Run("bob", "listen", "--dir", INBOX)
    bob.event("registered")
    return bob


def arrived(alice, bob):
    assert alice.wait(60) == 0, alice.errors()
    path = pathlib.Path(bob.event("file")["path"])
    bob.interrupt()
    bob.wait(10)
    return path


def copy_of(run):
    with contextlib.suppress(FileNotFoundError):
        for link in pathlib.Path(f"/proc/{run.process.pid}/fd").iterdir():
            if os.readlink(link).startswith(str(TEMPORARY)):
                return link.read_bytes()
    return b""


@lab.check("a non-blocking pipe that pauses; its copy is encrypted and has no name")
def pipe():
    bob, (reader, writer), first = listen(), os.pipe(), b"secret " * 101
    os.set_blocking(reader, False)
    alice = send("-", stdin=reader)
    os.close(reader)
    os.write(writer, first)
    lab.wait_for(lambda: len(copy_of(alice)) == len(first), what="the temporary copy")
    assert b"secret" not in copy_of(alice) and not list(TEMPORARY.iterdir())
    os.write(writer, PHOTO[:50_000])
    os.close(writer)
    path = arrived(alice, bob)
    assert (path.name, path.read_bytes()) == ("stdin", first + PHOTO[:50_000])


@lab.check("a redirected file is sent from its current position, also as a letter")
def redirected():
    for position in 0, 1_100_000:
        with open(FOLDER / ("long" * 50), "rb", buffering=0) as file:
            file.seek(position)
            alice = send("-", "--later", stdin=file)
        assert alice.wait(60) == 0, alice.errors()
        bob = calls.Run("bob", "mail", "--dir", INBOX)
        lab.expect("exit of mail", bob.wait(60), 0)
        assert pathlib.Path(bob.event("file")["path"]).read_bytes() == PHOTO[position:]


@lab.check("a folder arrives as NAME.tar, without user names and without the targets of its links")
def folder():
    bob = listen()
    path = arrived(send(f"{FOLDER}/./"), bob)
    assert path.name.endswith("ä.tar"), path
    with tarfile.open(path, "r:") as archive:
        members = {os.path.relpath(member.name, FOLDER.name): member for member in archive}
        lab.expect("members", sorted(members), [".", "empty", "link", "long" * 50])
        assert archive.extractfile(members["long" * 50]).read() == PHOTO
    assert members["link"].issym() and not any(member.uname for member in members.values())


@lab.check("nothing is sent if a file of the folder is unreadable, tar is missing, or the disk is full")
def failures():
    def fails(words, *before):
        done = subprocess.run([*before, lab.LAB_BIN + "/relaycall", "--identity", calls.path("alice.id"), "send",
                               calls.CARDS["bob"], FOLDER], capture_output=True, text=True, timeout=lab.patient(30))
        assert done.returncode == 1 and words in done.stderr, done
    (FOLDER / "closed").write_text("closed")
    (FOLDER / "closed").chmod(0)
    fails("could not pack all", "setpriv", "--bounding-set=-all", "--inh-caps=-all")
    fails("install GNU tar", "env", f"PATH={TEMPORARY}")
    fails("set TMPDIR", "unshare", "-m", "sh", "-c", 'mount -t tmpfs -o size=64k none "$TMPDIR" && exec "$@"', "sh")


lab.run_checks()
