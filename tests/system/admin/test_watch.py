#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# sanitizers
"""`relayctl watch` tells why one user's call fails. It shows no other user and no address, and leaves nothing.

    watched user, other user == UDP, TCP, TLS ==> relay <== UDP == peer
                                 relayctl watch -->'
"""
import contextlib
import json
import os
import pathlib
import re
import signal
import subprocess
import tempfile

import lab
import spoof
from fixtures import front_lab
from fixtures.restart_lab import restart, run
from lab import check, expect, wait_for
from tests.privacy.search import Search
from turn_client import ALLOCATE, REQUESTED_TRANSPORT, long_term_key, rest_credentials, transport

DENIED = {"11.0.3.77": "11.0.3.64/26", "11.0.3.201": "11.0.3.200-11.0.3.202"}
NETWORK = "11.0.1.0/24"  # of the peers
lab.enter(cache=1, workers=2, auth="static rest", front_lines="enabled = yes\nmetrics = no",
          peers_lines="\n".join(f"deny = {rule}" for rule in DENIED.values()))
if lab.coturn():
    lab.skip("turnserver has no relayctl")
CONFIG, DIR = pathlib.Path(lab.LAB_CONFIG), pathlib.Path(lab.LAB_DIR)
PLAIN = CONFIG.read_text()
RELAYCTL = [f"{lab.LAB_BIN}/relayctl", "-s", lab.LAB_CONTROL]
ADDRESS = re.compile(r"\d+\.\d+\.\d+\.\d+|2a00:|::")
TENANTS = "tenant = acme secret=acme-has-a-long-secret\ntenant = zeta secret=zeta-has-a-long-secret"
WAYS = {"udp": lab.client, "tcp": front_lab.turn,
        "tls": lambda address: front_lab.turn(address=address, port=443, tls=front_lab.unchecked())}


class Watch:
    """A running `relayctl watch`. At its end, no line may hold an address other than that of a rule."""

    def __init__(self, *words, form=("-j",)):
        self.path = pathlib.Path(tempfile.mkstemp(dir=DIR)[1])
        with self.path.open("w") as out:
            self.process = subprocess.Popen([*RELAYCTL, *form, "watch", *words], stdout=out, stderr=subprocess.STDOUT)
        wait_for(self.text, 10, "the first line")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        text = self.text()
        for rule in *DENIED.values(), NETWORK:
            text = text.replace(rule, "")
        expect("addresses in the output", ADDRESS.findall(text), [])

    def text(self):
        return self.path.read_text().rpartition("\n")[0]

    def events(self, **wanted):
        return [one for one in map(json.loads, self.text().splitlines()) if wanted.items() <= one.items()]

    def wait(self, **wanted):
        return wait_for(lambda: self.events(**wanted), 10, lambda: f"{wanted} in\n{self.text()}")[-1]

    def wait_for_sum(self, wanted, count, **kind):
        def total():
            return sum(map(count, self.events(**kind)))
        wait_for(lambda: total() >= wanted, 10, lambda: f"{wanted} of {kind} in\n{self.text()}")
        expect(f"the sum of {kind}", total(), wanted)


@contextlib.contextmanager
def configured(lines, section="turn"):
    def load(text):
        CONFIG.write_text(text)
        expect("reload", lab.relayctl("reload").returncode, 0)
    header = f"[{section}]\n"
    load((PLAIN if header in PLAIN else PLAIN + header).replace(header, f"{header}{lines}\n"))
    try:
        yield
    finally:
        load(PLAIN)


@contextlib.contextmanager
def blocked(prefix):
    expect("the block", lab.relayctl("guard", "block", prefix).returncode, 0)
    try:
        yield
    finally:
        expect("its removal", lab.relayctl("guard", "remove", prefix).returncode, 0)


def user(name, way="udp", secret=None, lifetime=3600, address=None):
    client = WAYS[way](address=address)
    client.user, client.password = rest_credentials(secret or lab.LAB_SECRET, name, lifetime)
    return client


class Call:
    def __init__(self, client, address=None):
        self.client, self.peer = client, lab.udp("peer", address or lab.PEER4)
        if not client.relayed:
            expect("Allocate", client.allocate().code, 0)
        expect("ChannelBind", client.bind(0x4000, lab.endpoint(self.peer)).code, 0)

    def talk(self, rounds=1):
        """Each round has 100 bytes to the peer, and 60 back."""
        for _ in range(rounds):
            self.client.send_channel(0x4000, bytes(100))
            expect("at the peer", lab.receive(self.peer, 10)[0], bytes(100))
            self.peer.sendto(bytes(60), self.client.relayed[0])
            expect("at the client", self.client.receive(10), ("channel", 0x4000, bytes(60)))

    def is_relayed_by_xdp(self):
        def cached():
            return json.loads(lab.relayctl("-j", "stats").stdout)["system"]["events"].get("steer_cached", 0)
        before = cached()
        self.talk()
        return cached() == before + 2


@check("only the watched call leaves the channel cache, and a killed relayctl leaves no watch and no name")
def _():
    name = "frank-" + os.urandom(8).hex()
    other, call, search = Call(user("other")), Call(user(name)), Search([], {"the name": name.encode()})
    for one in other, call:
        wait_for(one.is_relayed_by_xdp, 10, "the XDP program to relay a call")
    with Watch(name) as watch:
        wait_for(lambda: not call.is_relayed_by_xdp() and any(
            one["to_peer"]["packets"] and one["to_client"]["packets"] for one in watch.events(event="traffic")), 10, watch.text)
        wait_for(other.is_relayed_by_xdp, 10, "the XDP program to relay the other call")
        if "asan" not in lab.LAB_BIN:
            assert search.in_memory(lab.pid("controlplane"))[0], "the search does not find the name of a running watch"
    wait_for(call.is_relayed_by_xdp, 15, "the XDP program to relay the call again")
    if "asan" in lab.LAB_BIN:
        print("a sanitizer keeps freed memory\n[  SKIPPED ] the search for the name")
    else:
        expect("the name in the control plane's memory", search.in_memory(lab.pid("controlplane"))[0], [])
    files = [path for path in DIR.rglob("*") if path.is_file()]
    expect("files with the name", [path.name for path in files if name.encode() in path.read_bytes()], [])


@check("earlier and new allocations show their transport, exact traffic, drops and end, and other users do not")
def _():
    other, calls = Call(user("other")), {way: Call(user("alice", way)) for way in ("tcp", "tls")}
    for call in calls.values():
        call.talk(2)  # the flow cache has them now
    with Watch("alice") as watch:
        assert "has 2 allocations" in watch.wait(reason="begun")["text"]
        calls["udp"] = Call(user("alice", lifetime=7200))
        watch.wait(method="Allocate", result="granted", transport="udp", allocation=3)
        for way in calls:
            watch.wait(event="traffic", transport=way, permissions=1, channels=1)
        stranger = lab.udp("peer", lab.PEER4B)
        for call in other, *calls.values():
            call.talk(5)
            call.client.send(lab.endpoint(call.peer), bytes(7))
            call.client.send_channel(0x4001, bytes(8))
            for _ in range(3):
                stranger.sendto(b"stranger", call.client.relayed[0])
        for way in calls:
            watch.wait_for_sum(507, lambda one: one["to_peer"]["bytes"], event="traffic", transport=way)
            watch.wait_for_sum(5, lambda one: one["to_client"]["packets"], event="traffic", transport=way)
            watch.wait_for_sum(1, lambda one: one["dropped"], reason="no_channel", transport=way)
            watch.wait_for_sum(3, lambda one: one["dropped"], reason="no_permission", transport=way)
        assert "CreatePermission" in watch.wait(reason="no_permission")["remedy"]
        expect("Refresh of the other user", other.client.refresh(0).code, 0)
        expect("Refresh", calls["udp"].client.refresh(0).code, 0)
        calls["tls"].client.close()
        watch.wait(event="end", transport="udp", reason="deleted")
        watch.wait(event="end", transport="tls", reason="connection_closed")
        expect("requests", [one["method"] for one in watch.events(event="request")], ["Allocate", "ChannelBind", "Refresh"])
        expect("allocations", len(watch.events(event="allocation")), 3)


@check("packets from another client of the relay count, and so do those of IPv6 and those over a limit")
def _():
    sender, receiver = user("other"), user("bob")
    expect("Allocate", [one.allocate().code for one in (sender, receiver)], [0, 0])
    expect("ChannelBind", [sender.bind(0x4000, receiver.relayed[0]).code, receiver.permit(sender.relayed[0]).code], [0, 0])

    def send():
        sender.send_channel(0x4000, b"pair")
        expect("at the receiver", receiver.receive(10), ("data", sender.relayed[0], b"pair"))
    send()
    with Watch("bob") as watch:
        watch.wait(event="traffic")
        for _ in range(4):
            send()
        six = lab.client(lab.CLIENT6, None, *rest_credentials(lab.LAB_SECRET, "bob"))
        expect("Allocate", six.allocate().code, 0)
        six.send_channel(0x4000, b"unbound")
        watch.wait_for_sum(4, lambda one: one["to_client"]["packets"], event="traffic", allocation=1)
        watch.wait(reason="no_channel", allocation=2, dropped=1)
        with configured("allocation-bandwidth = 64 kbit/s"):
            def flood():
                for _ in range(20):
                    sender.send_channel(0x4000, bytes(1000))
                    peer.sendto(bytes(1000), receiver.relayed[0])
                return watch.events(reason="allocation_bandwidth", allocation=1)
            peer = lab.udp("peer", lab.PEER4)
            expect("CreatePermission", receiver.permit(lab.endpoint(peer)).code, 0)
            wait_for(flood, 10, "a drop by the limit")


@check("a refusal names its rule, and people get it as a sentence")
def _():
    with Watch("carol") as watch, Watch("carol", form=()) as lines, configured("quota = 1"):
        client = user("carol")
        expect("Allocate", [client.allocate().code, user("carol").allocate().code], [0, 486])
        watch.wait(code=486, rule="[turn] quota")
        for peer, rule in DENIED.items():
            expect("CreatePermission", client.permit((lab.PEER4, 1), (peer, 1)).code, 403)
            watch.wait(method="CreatePermission", code=403, rule=f"[peers] deny = {rule}", allocation=1)
        for peer, reason in {("192.168.7.9", 9): "peer_not_public", ("255.255.255.255", 9): "peer_not_public",
                             ("11.0.1.1", 9): "peer_on_this_machine", (lab.RELAY4, 22): "peer_port"}.items():
            expect("ChannelBind", client.bind(0x4000, peer).code, 403)
            watch.wait(method="ChannelBind", reason=reason, rule="[peers] allow")
        expect("CreatePermission", client.permit((lab.RELAY4, 5004)).code, 0)
        wait_for(lambda: client.send((lab.RELAY4, 5004), b"media") or watch.events(reason="own_port"), 20, "the drop")
        assert "[peers] allow" in watch.wait(reason="own_port")["remedy"]
        expect("ChannelBind", client.bind(0x4000, (lab.PEER6, 9)).code, 443)
        watch.wait(code=443, reason="peer_family")
        expect("the block", lab.relayctl("guard", "block", "user", "carol").returncode, 0)
        expect("Allocate", user("carol").allocate().code, 403)
        watch.wait(method="Allocate", reason="blocked")
        wait_for(lambda: re.search(r"(?m)^\d\d:\d\d:\d\d\.\d{3}  #1  udp  CreatePermission: refused with 403, because the peer "
                                   r"is denied; rule: \[peers\] deny = 11.0.3.64/26\n +if that is not intended", lines.text()),
                 10, lines.text)


@check("a block of a client or a peer names its rule, but no single address")
def _():
    calls = [Call(user("ivan", way, address=lab.CLIENT4B)) for way in ("udp", "tls")]
    with configured(f"block = {NETWORK}", "guard"), Watch("ivan") as watch:
        for way in "udp", "tls":
            watch.wait(event="block", reason="peer_blocked", rule=f"[guard] block = {NETWORK}", transport=way)
        expect("the exception", lab.relayctl("guard", "allow", lab.PEER4).returncode, 0)
        with blocked(lab.CLIENT4B):
            watch.wait(reason="peer_unblocked", transport="udp")
            for way in "udp", "tls":
                watch.wait(reason="client_blocked", rule="relayctl guard block hidden/32", transport=way)
            watch.wait(event="end", reason="closed_blocked", transport="tls")
        watch.wait(reason="client_unblocked", transport="udp")
        calls[0].talk()
        expect("its removal", lab.relayctl("guard", "remove", lab.PEER4).returncode, 0)
        expect("blocks of the UDP client", len(watch.events(event="block", transport="udp")), 4)


@check("a watch that has seen nothing of its user tells that the guard drops packets")
def _():
    client, known = (user(name, address=lab.CLIENT4B) for name in ("judy", "known"))
    expect("Allocate", known.allocate().code, 0)
    with blocked(lab.CLIENT4B), Watch("judy") as watch, Watch("known") as informed:
        assert "relayctl guard" in watch.wait(event="note", reason="has_blocks")["remedy"]
        request = client.message(ALLOCATE, [(REQUESTED_TRANSPORT, transport())])
        wait_for(lambda: client.send_raw(request) or watch.events(event="note", reason="blocked"), 10, watch.text)
        assert "relayctl guard" in watch.wait(reason="blocked")["remedy"]
        informed.wait(reason="client_blocked")
        expect("notes of a watch that has an allocation", informed.events(event="note", reason="blocked"), [])


def lost_at_ring():
    found = re.search(r"front_ring_full +([\d,]+)", lab.relayctl("stats").stdout)
    return int(found[1].replace(",", "")) if found else 0


@check("the drops and closes of relay-front have their reasons, and those of other users do not show")
def _():
    calls = {way: Call(user("karl", way)) for way in ("tcp", "tls")}
    other, big, garbled = Call(user("other", "tcp")), user("karl", "tcp"), user("karl", "tls")
    with Watch("karl") as watch:
        wait_for(lambda: len(watch.events(event="traffic")) == 2, 10, watch.text)
        expect("Allocate", [big.allocate().code, garbled.allocate().code], [0, 0])
        watch.wait(event="traffic", allocation=4)
        big.sock.send_bytes(b"\x40\x00\xff\xff")
        garbled.sock.send_bytes(b"\xff" * 20)

        def flood():
            for call in other, calls["tls"]:
                for _ in range(100):
                    call.peer.sendto(bytes(1000), call.client.relayed[0])
            return watch.events(event="drop", reason="slow_reader")

        def burst():  # each of these empty messages takes 64 bytes of the ring to the worker
            calls["tcp"].client.sock.send_bytes(b"\x40\x01\x00\x00" * 65536)
            return lost_at_ring() > before
        with other.client.sock.lock, calls["tls"].client.sock.lock:  # they do not read
            wait_for(flood, 20, watch.text)
            for call in other, calls["tls"]:
                call.client.close()
        watch.wait(event="end", reason="closed_too_big", allocation=3)
        watch.wait(event="end", reason="closed_malformed", allocation=4)
        before = lost_at_ring()
        wait_for(burst, 20, watch.text)
        # The report needs room in that ring too, so it comes when the front has read the bursts.
        wait_for(lambda: watch.events(event="drop", reason="to_worker", transport="tcp"), 60, watch.text)
        expect("slow readers", sorted({one["transport"] for one in watch.events(reason="slow_reader")}), ["tls"])


@check("a packet counts at whichever worker drops it")
def _():
    def by_worker():
        workers = json.loads(lab.relayctl("-j", "stats").stdout)["workers"]
        return [one["drops"].get("bad_checksum", 0) for one in workers]
    call = Call(user("lena"))
    damaged = bytearray(spoof.packet(lab.endpoint(call.peer), call.client.relayed[0], b"sound"))
    damaged[10] ^= 1  # the checksum of the IP header
    with Watch("lena") as watch:
        watch.wait(event="traffic")
        for wire in spoof.Spoofer(), spoof.Spoofer("peer", "p0", "r1"):  # each has a worker of its own
            wire.sock.send(wire.ethernet + b"\x08\x00" + damaged)
        wait_for(lambda: by_worker() == [1, 1], 10, by_worker)
        watch.wait_for_sum(2, lambda one: one["dropped"], reason="bad_checksum")


@check("a wrong password, an expired credential and an unknown name are told apart, for each kind of user")
def _():
    key = long_term_key("filed", lab.LAB_REALM, "the-password-in-the-file")
    (DIR / "users").write_text(f"filed,{key.hex()}\nend\n")
    (DIR / "users").chmod(0o600)
    with configured(f"user-file = {DIR / 'users'}"):
        wait_for(lambda: "1 from [turn] user-file" in lab.relayctl("status").stdout, 10, "the file of users")
        for name, password in (lab.LAB_USER, lab.LAB_PASSWORD), ("filed", "the-password-in-the-file"):
            expect("Allocate", lab.client(user=name, password=password).allocate().code, 0)
            with Watch(name) as watch:
                watch.wait(event="allocation", transport="udp")
                expect("Allocate", lab.client(user=name, password="wrong").allocate().code, 401)
                watch.wait(code=401, reason="wrong_passwords")
    with Watch("1800000000:dave") as watch:
        for client in (user("other", secret="wrong"), user("dave", "tls", "wrong"), user("dave", "tcp", lifetime=-500),
                       lab.client(user="dave", password="wrong")):
            expect("Allocate", client.allocate().code, 401)
        watch.wait(reason="unknown_names")
        expect("refusals", sorted({(one["transport"], one["reason"]) for one in watch.events(code=401)}),
               [("tcp", "expired_credentials"), ("tls", "wrong_passwords"), ("udp", "unknown_names")])
        assert re.search(r"expired 5\d\d s ago", watch.wait(reason="expired_credentials")["text"])


@check("a name is watched in all tenants, or in one")
def _():
    with configured(TENANTS):
        expect("Allocate", user("erin", secret="zeta-has-a-long-secret").allocate().code, 0)
        with Watch("erin") as everywhere, Watch("erin", "--tenant", "acme") as acme:
            expect("Allocate", user("erin").allocate().code, 0)
            expect("Allocate", user("erin@acme", secret="acme-has-a-long-secret").allocate().code, 0)
            expect("Allocate", user("erin@acme", secret="wrong").allocate().code, 401)
            for watch, tenants in (everywhere, ["zeta", None, "acme"]), (acme, ["acme"]):
                watch.wait(reason="wrong_passwords")
                expect("tenants", [one.get("tenant") for one in watch.events(event="allocation")], tenants)
        assert "no such tenant" in lab.relayctl("watch", "erin", "--tenant", "none").stderr


@check("watchers and lines are bounded, a stopped relayctl holds nothing up, and the key ends all watches")
def _():
    with contextlib.ExitStack() as stack:
        watches = [stack.enter_context(Watch("grace")) for _ in range(4)]
        assert "too many watches" in lab.relayctl("watch", "grace").stderr
        watches[0].process.send_signal(signal.SIGSTOP)
        client = user("grace")
        expect("Allocate", client.allocate().code, 0)

        def flood():
            for _ in range(60):
                client.send_raw(client.message(ALLOCATE, [(REQUESTED_TRANSPORT, transport())]))
            return watches[1].events(reason="skipped")
        wait_for(flood, 10, "lines to be left out")
        times = [one["time_ms"] for one in watches[1].events(event="request")]
        assert len(times) <= 202 + (times[-1] - times[0]) / 20, times
        expect("Allocate", user("other").allocate().code, 0)
        watches[2].process.kill()
        watches[2].process.wait()
        watches[2] = stack.enter_context(Watch("grace"))
        watches[2].wait(reason="begun")
        with configured("watch = no"):
            expect("exit codes", [one.process.wait(30) for one in watches[1:]], [1, 1, 1])
            assert "[turn] watch" in watches[1].text() and "[turn] watch" in lab.relayctl("watch", "grace").stderr
        watches[0].process.send_signal(signal.SIGCONT)
        expect("the stopped one's exit code", watches[0].process.wait(30), 1)


@check("a new control plane knows the transports, and a watch outlasts a restart of the dataplane")
def _():
    calls = [Call(user("heidi", way)) for way in ("udp", "udp", "udp", "tls")]
    run("lab_controlplane_stop; lab_controlplane_start; lab_wait 60 relay lab_ready")
    with Watch("heidi") as watch:
        wait_for(lambda: len(watch.events(event="traffic")) == 4, 10, watch.text)
        expect("transports", sorted(one["transport"] for one in watch.events(event="allocation")), ["tls", "udp", "udp", "udp"])
        restart("KILL")
        wait_for(lambda: calls[0].talk() or any(one["to_peer"]["packets"] for one in watch.events(event="traffic")),
                 10, watch.text)
        expect("ends", watch.events(event="end", transport="udp"), [])


@check("the end of an allocation tells that relay-front has stopped")
def _():
    client = user("mia", "tls")
    expect("Allocate", client.allocate().code, 0)
    with Watch("mia") as watch:
        watch.wait(event="traffic")
        run("lab_stop front")
        watch.wait(event="end", reason="front_stopped")


lab.run_checks()
