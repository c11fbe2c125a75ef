#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# topic: services
"""What letters, files and prekeys leave behind: when they were fetched and the connections have ended, neither memory nor files
nor answers of relay-services, relay-front and relay-controlplane hold an address of its clients, an address and key of a queue
or of prekeys, a file's id and secrets, or a piece of a letter or file. While a client waits for a letter the search does find
it, which shows that it can.

    sender 185.233.147.211, owner 2a0d:9e3b:71c5:d2f7:... == TCP 443 ==> relay-front --> relay-services --> store
"""
import os
import pathlib
import re
import threading
import time

import lab
from fixtures import letter_files, letters, prekeys
from lab import expect
from native_keys import sodium
from native_lab import counted
from tests.privacy.search import Search

lab.enter(front_lines="enabled = yes", services_lines="enabled = yes")
if lab.coturn():
    lab.skip("relay-services is not coturn's")
BEGIN, PATIENCE = time.time(), 30
SENDER, OWNER = "185.233.147.211", "2a0d:9e3b:71c5:d2f7:8a91:6cb3:e54d:97f1"
DAEMONS = "services", "front", "controlplane"
DIRECTORIES = [lab.LAB_DIR, "/dev/shm", "/run", "/var/lib/blindrelay", "/var/log", "/var/tmp", "/var/crash"]
for arguments in (["client", "ip", "route", "add", "local", "185.233.147.0/24", "dev", "lo"],
                  ["client", "ip", "route", "add", "local", "2a0d:9e3b:71c5:d2f7::/64", "dev", "lo"],
                  ["relay", "ip", "route", "add", "185.233.147.0/24", "via", lab.CLIENT4],
                  ["relay", "ip", "route", "add", "2a0d:9e3b:71c5:d2f7::/64", "via", lab.CLIENT6]):
    done = lab.run_in(*arguments)
    assert done.returncode == 0, done.stderr


def connected(server, source):
    key = sodium("crypto_scalarmult_base", 32, pathlib.Path(lab.LAB_DIR, "state/node.key").read_bytes())
    client = letter_files.Client(key, (server, 443), timeout=60, source=source)
    with lab.namespace("client"):
        try:
            client.connect()
        except OSError:  # relay-services still starts
            return None
    return client


sender = lab.wait_for(lambda: connected(lab.RELAY4, SENDER), 20, "relay-services by way of relay-front")
owner = connected(lab.RELAY6, OWNER)
key = letters.owner().at(sender.epoch())
sent = [os.urandom(size) for size in letters.SIZES]
secrets = {"the queue's address": key.address[:24], "the queue's key": key.public[:24]}
for size, letter in zip(letters.SIZES, sent):
    secrets |= {f"a letter of {size}, byte {at}": letter[at:at + 24] for at in (0, size // 2, size - 24)}
month = prekeys.month_of(sender)
month_key, chunk = prekeys.month_key(letters.owner(), month), letter_files.Chunk(sender.epoch())
secrets |= {"the prekeys' address": month_key.address[:24], "the prekeys' key": month_key.public[:24],
            "a file's id": chunk.id, "its writer's secret": chunk.writer, "its reader's secret": chunk.readers[0],
            "a file's path": chunk.id.hex().encode(), "its writer's path": chunk.writer.hex().encode(),
            "its reader's path": chunk.readers[0].hex().encode()}
secrets |= {f"a file, byte {at}": chunk.data[at:at + 24] for at in (0, 30000, 65512)}
search = Search([SENDER, OWNER], secrets)

got = []
thread = threading.Thread(target=lambda: got.append(owner.pull((key, 0), wait=50)))
thread.start()
lab.wait_for(lambda: counted("services")["services_waiting"] == 1, 20, "the owner to wait")
living = search.in_memory(lab.pid("services"))[0]
for wanted in SENDER, OWNER, "the queue's address":
    assert any(hit.startswith(wanted) for hit in living), f"the search does not find {wanted}, which is in use"
print(f"while they are connected: {len(living)} places")
expect("put", sender.put((key.address, sent[0])), [letters.STORED])
thread.join()
expect("the letter that was waited for", [letter for _, _, letter in got[0][1]], sent[:1])
expect("put", sender.put(*[(key.address, letter) for letter in sent[1:]]), [letters.STORED] * 2)
_, pulled = owner.pull((key, got[0][1][0][1]))
expect("the others", [letter for _, _, letter in pulled], sent[1:])
expect("after the last one was seen", owner.pull((key, pulled[-1][1])), (False, []))

prekeys.put(owner, month_key, month, 1, os.urandom(prekeys.BUNDLE), prekeys.items(2))
assert prekeys.take(sender, month_key.address)[2], "there was no item"
sender.until_whole(chunk, len(chunk.data))
expect("the file", owner.fetch(chunk) == (200, chunk.data), True)
expect("the file was fetched", owner.ask("DELETE", chunk.path(chunk.readers[0])), (204, b""))
sender.close()
owner.close()


def remains(daemon):
    """What its memory holds, asked again until that is nothing or our patience ends."""
    deadline = time.monotonic() + PATIENCE
    while (hits := search.in_memory(lab.pid(daemon))[0]) and time.monotonic() < deadline:
        time.sleep(0.2)
    return hits


left = []
for daemon in DAEMONS:
    left += [f"{daemon}: {hit}" for hit in remains(daemon)]
    hits, files = search.in_files(lab.pid(daemon), DIRECTORIES, BEGIN)
    left += hits
    print(f"{daemon}: {files} files")
for words in (["status"], ["-j", "stats"], ["stats", "-a"]):
    left += search.in_text(lab.relayctl(*words).stdout, f"relayctl {' '.join(words)}")
for hit in sorted(set(left))[:40]:
    print("  LEFT", hit)
assert not left, f"{len(left)} traces are left"

limits = pathlib.Path(f"/proc/{lab.pid('services')}/limits").read_text()
assert re.search(r"^Max core file size +0 +0 ", limits, re.M), "it may dump core"
print("afterwards: nothing")
