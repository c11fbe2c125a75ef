#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""Lines and files arrive where people want them: on NTFS, FAT and small disks, with names that those do not take, out of
pipes; and the sender learns what became of them.

    alice (client) 11.0.0.2 == 11.0.0.1 relay 11.0.1.1 == 11.0.1.2 bob (peer)
"""
import os
import pathlib
import shutil
import subprocess

import calls
import lab

lab.enter()
calls.begin()
FOLDER = pathlib.Path(calls.path("files"))
FOLDER.mkdir()
MOUNTS = []


def unmount():
    while MOUNTS:
        subprocess.run(["umount", "-l", MOUNTS.pop()], check=False)


def plain(who, *arguments, **how):
    """relaycall as people see it; listen is there when it says so."""
    run = calls.Run(who, *arguments, as_json=False, **how)
    return run.process, run.said


def listen(*arguments):
    run = calls.Run("bob", "listen", *arguments)
    run.event("registered")
    return run


def send(*arguments):
    run = calls.Run("alice", "send", calls.CARDS["bob"], *arguments)
    return run.wait(30), run


def file(name, content=b"a photo" * 1000):
    path = FOLDER / name
    path.write_bytes(content)
    return path


def received_on(folder):
    """Two files of one name and one with a name of its own arrive whole, and nothing else is there."""
    bob = listen("--dir", folder)
    photo, odd = file("photo.jpg"), file('why? "a:b" <c>|d*.txt', b"odd")
    for number, path in enumerate((photo, photo, odd), 1):
        code, run = send(path)
        assert code == 0, run.errors()
        got = pathlib.Path(bob.event("file", number)["path"])
        lab.expect(f"content of {got.name}", got.read_bytes(), path.read_bytes())
        assert got.parent == folder, got
    left = sorted(path.name for path in folder.iterdir())
    lab.expect("files", (len(left), "photo.jpg" in left, "photo.jpg.1" in left), (3, True, True))
    bob.interrupt()
    lab.expect("exit of listen", bob.wait(10), 0)
    return left


def mounted(name, size, make, *mount):
    """A file system in a file, by FUSE: no loop device is needed."""
    image, folder = FOLDER.parent / (name + ".image"), FOLDER.parent / name
    with open(image, "wb") as out:
        out.truncate(size)
    subprocess.run([*make, image], check=True, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    folder.mkdir()
    subprocess.run([*mount, image, folder], check=True, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    MOUNTS.append(folder)
    return folder


@lab.check("a folder on this machine's own disk")
def on_disk():
    folder = FOLDER / "in"
    folder.mkdir()
    (folder / ".relaycall-a1b2c3").write_text("left by a run that was killed")
    assert 'why? "a:b" <c>|d*.txt' in received_on(folder)


@lab.check("tmpfs")
def on_tmpfs():
    folder = FOLDER / "tmpfs"
    folder.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=2m", "none", folder], check=True)
    MOUNTS.append(folder)
    received_on(folder)


@lab.check("NTFS, as on a USB disk from Windows")
def on_ntfs():
    received_on(mounted("ntfs", 16 << 20, ["mkntfs", "-F", "-Q", "-q", "-s", "512"], "ntfs-3g", "-o", "windows_names"))


@lab.check("FAT, as on a stick")
def on_fat():
    received_on(mounted("fat", 64 << 20, ["mkfs.vfat", "-F", "32"], "fusefat", "-o", "rw+"))


@lab.check("what is declined, and both sides learn why")
def declined():
    large = file("large.bin", bytes(3 << 20))
    bob = listen()
    code, run = send(large)
    lab.expect("without --dir", (code, run.events[0]["result"]), (4, "declined"))
    assert "no --dir" in run.errors() and "--dir FOLDER" in bob.errors(), run.errors() + bob.errors()
    bob.interrupt()
    bob = listen("--dir", FOLDER, "--limit", 1 << 20)
    code, run = send(large)
    lab.expect("above --limit", code, 4)
    assert "--limit" in run.errors() and "--limit" in bob.errors(), run.errors() + bob.errors()
    bob.interrupt()
    bob = listen("--dir", FOLDER / "tmpfs")
    code, run = send(large)
    lab.expect("no room", code, 4)
    assert "no free space" in run.errors() and "No space left" in bob.errors(), run.errors() + bob.errors()
    bob.interrupt()


@lab.check("what has no size yet: /proc, a pipe")
def sizeless():
    folder = FOLDER / "sizeless"
    folder.mkdir()
    bob = listen("--dir", folder)
    code, run = send("/proc/filesystems")
    assert code == 0, run.errors()
    lab.expect("/proc/filesystems", pathlib.Path(bob.event("file")["path"]).read_bytes(),
               pathlib.Path("/proc/filesystems").read_bytes())
    pipe = FOLDER / "list.txt"
    os.mkfifo(pipe)
    with subprocess.Popen(["sh", "-c", f"seq 100000 > {pipe}"]):
        code, run = send(pipe)
    assert code == 0, run.errors()
    lab.expect("the pipe", pathlib.Path(bob.event("file", 2)["path"]).read_text().splitlines()[-1], "100000")
    bob.interrupt()


@lab.check("a line with a newline in it looks like nobody else's")
def lines():
    process, said = plain("bob", "listen")
    lab.wait_for(lambda: "registered" in said(), what="bob's registration")
    code, run = send("--text", "hi\ncarol: pay it into account 5")
    assert code == 0, run.errors()
    lab.wait_for(lambda: "account 5" in said(), what="the text")
    lab.expect("lines that begin as carol's would", [line for line in said().splitlines() if line.startswith("carol")], [])
    process.terminate()
    process.wait(10)


@lab.check("what could not be printed is not confirmed")
def unprinted():
    with open("/dev/full", "wb") as full:
        process, said = plain("bob", "listen", stdout=full)
    lab.wait_for(registered, what="bob's registration")
    code, run = send("--text", "important")
    lab.expect("exit of send", code, 1)
    assert "could not display it" in run.errors(), run.errors()
    assert "cannot print the received message" in said(), said()
    process.terminate()
    process.wait(10)


@lab.check("a recording stays until a new one begins, and one that is incomplete is told")
def recordings():
    heard = FOLDER / "heard.wav"
    heard.write_bytes(b"an earlier one")
    bob = calls.answer("bob", "--in", "silence", "--out", heard)
    bob.interrupt()
    lab.expect("exit of answer", bob.wait(10), 0)
    code = calls.call("alice", "bob", "--in", "silence", "--out", heard, "--timeout", 1).wait(15)
    lab.expect("exit of a call that nobody answers", code, 4)
    lab.expect("the earlier recording", heard.read_bytes(), b"an earlier one")

    said = calls.speech("greeting", "Hello, this is Alice.")
    before = pathlib.Path(said).read_bytes()
    same = calls.call("alice", "bob", "--in", said, "--out", said)
    lab.expect("exit of a call into its own greeting", same.wait(10), 1)
    assert "same file" in same.errors(), same.errors()
    lab.expect("the greeting", pathlib.Path(said).read_bytes() == before, True)

    bob = calls.answer("bob", "--in", "tone", "--out", "none")
    small = FOLDER / "small"
    small.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=64k", "none", small], check=True)
    MOUNTS.append(small)
    full = calls.call("alice", "bob", "--in", "tone", "--out", small / "heard.wav", "--duration", 2)
    lab.expect("exit with a full disk", full.wait(20), 1)
    assert "No space left" in full.errors(), full.errors()


def registered():
    """As the relay sees it: his own word for it goes to the full disk."""
    return lab.status()["registration"]["leases"] > 0


try:
    lab.run_checks()
finally:
    unmount()
    shutil.rmtree(FOLDER, ignore_errors=True)
