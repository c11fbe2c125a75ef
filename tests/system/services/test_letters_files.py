#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Files for people who are away, between real programs. A client that was written from docs/protocol/services.md leaves chunks in
pieces and fetches them, while connections break and relay-services is killed.

KILLS=100 kills relay-services that often, at random moments, instead of 4 times.
"""
# light
# races
# sanitizers
import http.client
import os
import random
import socket
import struct
import threading
import time

from fixtures import ceph_lab, letter_files, letters
from fixtures.letter_files import BLOCK, CONFLICT, Chunk
from lab import check, expect, run_checks, wait_for

KILLS = int(os.environ.get("KILLS", "4"))
FAKETIME = "/usr/lib/x86_64-linux-gnu/faketime/libfaketime.so.1"
RELAY = letters.Relay("[letters]\ndays = 1\n").start()
BLOBS = RELAY.folder / "state-store/blobs"


def connect():
    RELAY.client().close()  # it answers
    client = letter_files.Client(RELAY.key(), RELAY.place)
    client.connect()
    return client


def most_bytes():
    """Returns the size of the largest unfinished chunk, without a request that would end its upload."""
    if not letters.IN_CEPH:
        return max((path.stat().st_size for path in (BLOBS / "unfinished").iterdir()), default=0)
    ceph, pool = ceph_lab.cluster(), RELAY.rados.split()[1]
    return max(len(ceph.rados(pool, "get", name, "-")) for name in ceph.rados(pool, "ls").decode().split())


def reason(answer):
    return answer[0], *struct.unpack("!HHI", answer[1][:8])[::2]


@check("a chunk in pieces: what is there is told; two readers fetch it, in ranges, and the last one deletes it")
def _():
    client = connect()
    chunk = Chunk(client.epoch(), 1, readers=2)
    data = chunk.data
    expect("offered", client.services & 4, 4)
    expect("announced", client.announce(chunk), 0)
    expect("not there yet", reason(client.fetch(chunk)), (404, letters.NOT_FOUND, 0))
    expect("a piece", client.leave(chunk, 0, 2 * BLOCK), (200, 2 * BLOCK))
    expect("the same piece again", reason(client.leave(chunk, 0, 2 * BLOCK)), (409, CONFLICT, 2 * BLOCK))
    expect("announced again", client.announce(chunk), 2 * BLOCK)
    expect("the rest", client.leave(chunk, 2 * BLOCK), (204, b""))
    expect("announced when it is whole", client.announce(chunk), len(data))
    for reader in range(2):
        expect("all", client.fetch(chunk, reader) == (200, data), True)
        for text, part in ("0-0", data[:1]), ("65000-140000", data[65000:140001]), ("200000-", data[200000:]), ("-5", data[-5:]):
            expect(text, client.fetch(chunk, reader, Range=f"bytes={text}") == (206, part), True)
        expect("beyond", reason(client.fetch(chunk, reader, Range="bytes=262144-")), (416, letters.WRONG_SIZE, len(data)))
        expect("done", client.ask("DELETE", chunk.path(chunk.readers[reader])), (204, b""))
        expect("afterwards", client.fetch(chunk, reader)[0], 404)
    expect("gone", client.announce(chunk), 0)
    in_parts = iter([data[:99], data[99:]])
    expect("all at once, in a chunked body", client.ask("PUT", chunk.path(chunk.writer), in_parts), (204, b""))
    client.ask("DELETE", chunk.path(chunk.writer))
    client.close()


@check("only the writer writes and deletes, and malformed requests store nothing")
def _():
    client = connect()
    chunk, epoch = Chunk(client.epoch()), client.epoch()
    path, whole = chunk.path(chunk.writer), {"Content_Range": f"bytes 0-{BLOCK - 1}/{BLOCK}"}
    expect("not announced", reason(client.leave(chunk)), (404, letters.NOT_FOUND, 0))
    client.announce(chunk)
    expect("a reader writes", client.ask("PUT", chunk.path(chunk.readers[0]), chunk.data, **whole)[0], 404)
    for wrong in f"bytes 0-{BLOCK - 1}/{2 * BLOCK}", f"bytes 1-{BLOCK}/{BLOCK + 1}", "bytes 0-9/10", "x":
        expect(wrong, reason(client.ask("PUT", path, chunk.data, Content_Range=wrong)), (400, letters.MALFORMED, 0))
    expect("nothing is there", client.announce(chunk), 0)
    expect("no range", client.ask("PUT", path, chunk.data), (204, b""))
    expect("the writer reads", client.ask("GET", path)[0], 404)
    expect("no such path", client.ask("GET", path + "0")[0], 404)
    expect("the writer deletes", client.ask("DELETE", path), (204, b""))
    expect("it is gone", client.fetch(chunk)[0], 404)
    for old in epoch - 24, epoch + 2:
        try:
            client.announce(Chunk(old))
            raise AssertionError("it was taken")
        except letters.Refused as refused:
            expect("another epoch", refused.status, 404)
    client.close()


@check("connections break in both directions: the sender goes on behind the last whole block")
def _():
    client, other = connect(), connect()
    chunk = Chunk(client.epoch(), 2)
    client.announce(chunk)
    client.connection.putrequest("PUT", chunk.path(chunk.writer))
    client.connection.putheader("Content-Length", str(len(chunk.data)))
    client.connection.endheaders()
    client.connection.send(chunk.data[:5 * BLOCK + 999])
    wait_for(lambda: most_bytes() > 5 * BLOCK, 20, "five blocks")
    expect("what is there", other.announce(chunk), 5 * BLOCK)
    expect("the rest, while the first connection is open", other.leave(chunk, 5 * BLOCK), (204, b""))
    client.connection.sock.shutdown(socket.SHUT_RDWR)
    client.close()
    client.connect()
    client.connection.request("GET", chunk.path(chunk.readers[0]))
    got = client.connection.getresponse().read(3 * BLOCK + 5)
    client.close()
    got += client.fetch(chunk, Range=f"bytes={len(got)}-")[1]
    expect("what came", got == chunk.data, True)
    client.close()
    other.close()


@check("relayctl store and queue tell how much there is, and nothing of whose it is")
def _():
    client = connect()
    chunk = Chunk(client.epoch(), 2)
    client.until_whole(chunk, len(chunk.data))

    def counted():
        told = RELAY.relayctl("store").stdout
        return "files" in told and " in 0 chunks" not in told
    wait_for(counted, 20, "the file to be counted")
    client.put((letters.owner().at(client.epoch()).address, os.urandom(960)))
    today = time.strftime("%Y-%m-%d", time.gmtime())
    wait_for(lambda: f"{today} " in RELAY.relayctl("queue").stdout, 20, "the letter to be counted by its day")
    told = RELAY.relayctl("store").stdout + RELAY.relayctl("queue").stdout
    for word in "files", "free", "takes letters", "waiting", "refused", " ms; the slowest in ":
        expect(word, word in told, True)
    expect("digits of an id", chunk.id.hex()[:8] in told, False)
    result = RELAY.relayctl("store", "check", "--file", str(RELAY.folder / "blindrelay.conf"))
    if letters.IN_CEPH:
        assert result.returncode == 1 and "ceph health" in result.stderr, result
    else:
        expect("store check", (result.returncode, result.stderr, " chunks intact, 0 damaged" in result.stdout), (0, "", True))
    client.ask("DELETE", chunk.path(chunk.writer))
    client.close()


@check(f"relay-services is killed {KILLS} times while files come and go: each arrives whole")
def _():
    epoch, dice, errors, sent = connect().epoch(), random.Random(8), [], []
    ends = threading.Event()

    def traffic(number):
        client = letter_files.Client(RELAY.key(), RELAY.place, timeout=10)
        try:
            while not ends.is_set():
                chunk = Chunk(epoch, 1)
                client.until_whole(chunk, BLOCK * (1 + number))
                sent.append(chunk)
            client.close()
        except Exception as error:  # told at the end
            errors.append(repr(error))
    threads = [threading.Thread(target=traffic, args=(number,)) for number in range(2)]
    for thread in threads:
        thread.start()
    for _ in range(KILLS):
        before = len(sent)
        wait_for(lambda b=before: len(sent) > b + 1 or errors, 60, "files to be taken")
        time.sleep(dice.random() / 20)  # the moment is what differs
        RELAY.kill()
        RELAY.start("services")
    ends.set()
    for thread in threads:
        thread.join(90)
    expect("errors", errors, [])
    client = connect()
    print(f"        {len(sent)} chunks")
    for chunk in sent:
        expect("a chunk", client.fetch(chunk) == (200, chunk.data), True)
        expect("deleted", client.ask("DELETE", chunk.path(chunk.writer))[0], 204)
    client.close()


@check("a block is damaged on disk: what is before it comes, and a client that asks on learns that the rest is gone")
@letters.on_disk
def _():
    client = connect()
    chunk = Chunk(client.epoch(), 1)
    client.until_whole(chunk, len(chunk.data))
    header, sealed = 4096, BLOCK + 16
    [path] = [path for path in (BLOBS / str(chunk.epoch)).iterdir() if path.stat().st_size == header + 4 * sealed]
    path.chmod(0)
    expect("a file with wrong permissions is not gone", client.fetch(chunk)[0], 503)
    path.chmod(0o600)
    with open(path, "r+b") as file:
        file.seek(header + 2 * sealed)
        file.write(bytes(64))
    expect("before it", client.fetch(chunk, Range=f"bytes=0-{2 * BLOCK - 1}") == (206, chunk.data[:2 * BLOCK]), True)
    expect("from there", reason(client.fetch(chunk, Range=f"bytes={2 * BLOCK}-")), (404, letters.NOT_FOUND, 0))
    expect("behind it", client.fetch(chunk, Range=f"bytes={3 * BLOCK}-") == (206, chunk.data[3 * BLOCK:]), True)
    client.ask("DELETE", chunk.path(chunk.writer))
    client.close()


@check("the clock jumps by three days: status warns, and files expire ten minutes later")
@letters.on_disk
def _():
    if {"asan", "tsan"} & set(RELAY.bin.parts):
        print("        left out: the sanitizers and a false clock do not go together")
        return
    client = connect()
    chunk = Chunk(client.epoch())
    client.until_whole(chunk, BLOCK)
    client.close()
    folder = BLOBS / str(chunk.epoch)
    expect("on disk", folder.is_dir(), True)
    RELAY.kill()
    RELAY.start("services", LD_PRELOAD=FAKETIME, FAKETIME="+3d")
    wait_for(lambda: "the clock differs by more than a day from" in RELAY.relayctl("status").stdout, 20, "a warning")
    expect("on disk still", folder.is_dir(), True)
    RELAY.kill()
    # Ten minutes last two seconds, because a clock that has jumped is not believed at once.
    RELAY.start("services", LD_PRELOAD=FAKETIME, FAKETIME="+3d x300")
    wait_for(lambda: not folder.exists(), 60, "the folder to go")


@check("relay-services runs for months, or begins with a clock that is behind: clients go on trusting its TLS key")
@letters.on_disk
def _():
    if {"asan", "tsan"} & set(RELAY.bin.parts):
        print("        left out: the sanitizers and a false clock do not go together")
        return
    clock = RELAY.folder / "clock"
    clock.write_text("-100d")
    RELAY.kill()
    RELAY.start("services", LD_PRELOAD=FAKETIME, FAKETIME_TIMESTAMP_FILE=str(clock), FAKETIME_NO_CACHE="1",
                FAKETIME_DONT_FAKE_MONOTONIC="1")

    def trusted():
        client = letters.Client(RELAY.key(), RELAY.place)
        try:
            client.connect()
        except AssertionError:
            return False
        except (OSError, http.client.HTTPException):
            return None  # it does not serve
        finally:
            client.close()
        return True

    wait_for(lambda: trusted() is False, 20, "a key whose time is over")
    clock.write_text("+0")
    wait_for(trusted, 20, "a new key")


with RELAY:
    run_checks()
