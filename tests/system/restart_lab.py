# SPDX-License-Identifier: BSD-3-Clause
"""TURN calls, and restarts of the dataplane under them."""
import concurrent.futures
import contextlib
import json
import os
import pathlib
import re
import threading

import front_lab
import lab
from lab import expect
from turn_client import Client

CHANNEL = 0x4001


def run(command):
    done = lab.shell(command)
    assert done.returncode == 0, f"{command}: {done.stderr}"


def start():
    if lab.LAB_PORT == "tap" and lab.shell("lab_taps_kept").returncode:  # the lab lays new wires, with other MACs
        run("lab_ip relay 'link del b0' 'link del b1'; lab_ip client 'neighbour flush all'; lab_ip peer 'neighbour flush all'")
    run("rm -f $LAB_DIR/run/dataplane.sock; lab_dataplane_start; lab_wait 60 relay lab_ready")


def restart(signal="TERM"):
    run(f"lab_stop dataplane {signal}")
    start()


def install(folder, program, commit=None):
    """Puts a program into the folder as a package does, by a rename. It claims to be of that commit. Returns its commit."""
    built = pathlib.Path(lab.LAB_BIN, program).read_bytes()
    found = re.search(rb"%s ([0-9.]+\+[0-9]+\.)([0-9a-f]{7})\0" % program.encode(), built)
    if not found:
        lab.skip("the programs were built without git, so they have no commit")
    new = folder / "new"
    folder.mkdir(parents=True, exist_ok=True)
    new.write_bytes(built.replace(found[1] + found[2], found[1] + commit.encode()) if commit else built)
    new.chmod(0o755)
    new.rename(folder / program)
    return commit or found[2].decode()


def ledgers(daemon="controlplane"):
    """Returns the paths of the ledgers that a daemon holds."""
    return [link for link in pathlib.Path(f"/proc/{lab.pid(daemon)}/fd").iterdir() if "memfd:ledger" in os.path.realpath(link)]


def new_keeper():
    """Restarts the control plane, which thereby forgets earlier crashes."""
    run("lab_controlplane_stop KILL; lab_controlplane_start; lab_wait 60 relay lab_ready")
    lab.wait_for(ledgers, 10, "the deposit")


def configure(old, new):
    path = pathlib.Path(lab.LAB_CONFIG)
    assert old in path.read_text(), old
    path.write_text(path.read_text().replace(old, new, 1))


def closed_ports():
    """Returns how many datagrams the relay's kernel has found no socket for, in each family."""
    lines = lab.run_in("relay", "cat", "/proc/net/snmp", "/proc/net/snmp6").stdout.splitlines()
    rows = {words[0]: words for words in map(str.split, lines)}
    return int(rows["Udp:"][2]), int(rows["Udp6NoPorts"][1])


@contextlib.contextmanager
def silence(*calls):
    """Sends to the calls' ports each 2 ms. Fails if a datagram draws a "port unreachable"."""
    before, over = closed_ports(), threading.Event()
    knocks = [(lab.udp("client", lab.CLIENT6 if ":" in to[0] else lab.CLIENT4), to)
              for to in [(lab.RELAY4, 3478), (lab.RELAY6, 3478)] + [call.client.relayed[0] for call in calls]]

    def knock():
        while not over.wait(0.002):
            for sock, to in knocks:
                sock.sendto(b"in the gap", to)

    with concurrent.futures.ThreadPoolExecutor() as pool:
        knocking = pool.submit(knock)
        try:
            yield
        finally:
            over.set()
        knocking.result()
    expect("datagrams that drew a port unreachable", closed_ports(), before)


def ask(*verb):
    return json.loads(lab.relayctl("-j", *verb).stdout)


def await_status(words):
    lab.wait_for(lambda: words in lab.relayctl("status").stdout, 10, lambda: f"{words} in {lab.relayctl('status').stdout}")


class Call:
    """A client and a plain peer. transport: udp, tcp or tls. channel=False: by indications."""

    def __init__(self, transport="udp", channel=True, peer=None, **how):
        self.client = lab.client(**how) if transport == "udp" else Client(
            front_lab.Stream(lab.RELAY4, 443, transport == "tls" or None), (lab.RELAY4, 3478), lab.LAB_USER, lab.LAB_PASSWORD)
        self.peer, self.channel = lab.udp("peer", peer or lab.PEER4), channel
        expect("Allocate", self.client.allocate().code, 0)
        there = lab.endpoint(self.peer)
        expect("the permission", (self.client.bind(CHANNEL, there) if channel else self.client.permit(there)).code, 0)

    def send(self, data):
        if self.channel:
            self.client.send_channel(CHANNEL, data)
        else:
            self.client.send(lab.endpoint(self.peer), data)

    def works(self, seconds=0.3):
        """Tells if a new packet passes in each direction."""
        data = os.urandom(160)
        self.send(data)
        if data not in iter(lambda: lab.receive(self.peer, seconds)[0], None):
            return False
        self.peer.sendto(data, self.client.relayed[0])
        return any(data in got for got in iter(lambda: self.client.receive(seconds), None))

    def goes_on(self):
        lab.wait_for(self.works, 10, "media in both directions")
