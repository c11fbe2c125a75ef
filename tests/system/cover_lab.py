# SPDX-License-Identifier: BSD-3-Clause
"""People with cover traffic, and the packets on their wire. For test_cover.py and the cover scenarios in perf/.

    a == relay 1 == relays 2 and 4 == relay 3 == b
      ^ capture
"""
import collections

import calls
import lab
import mesh_lab
import pairs
from lab import expect

Packet = collections.namedtuple("Packet", "time away size port payload")  # without UDP, port 0 and no payload


def begin(delay_ms):
    """Makes the mesh and both people, and returns the relays. delay_ms: of a box at each relay."""
    pairs.enter("a=none b=none", relays=4)
    if lab.coturn():
        lab.skip("turnserver knows nothing of the native protocol")
    relays = [pairs.relay(number) for number in (1, 2, 3, 4)]
    for relay in relays:
        seed = [f"seed = {mesh_lab.key(relays[0])} {relays[0].address4}"] if relay.number > 1 else []
        mesh_lab.join(relay, *seed, "[onion]", "circuits = 64", "boxes = 2000", f"delay = {delay_ms}")
    lab.wait_for(lambda: {mesh_lab.told(relay, "mesh")["records"] for relay in relays} == {3}, 60, "the mesh")
    mesh_lab.people({who: (relay.address4, mesh_lab.key(relay)) for who, relay in zip("ab", relays[::2])})
    for who, other in "ab", "ba":
        expect("exit of contacts add", calls.Run(who, "contacts", "add", other, calls.CARDS[other]).wait(10), 0)
    return relays


def says(run, words):
    lab.wait_for(lambda: words in run.errors(), 60, lambda: f"'{words}' in: {run.errors()}")


def listen(who, interval_ms=None):
    """Starts a listener, with cover traffic if it has an interval."""
    run = calls.Run(who, "listen", *(["--cover", "always", "--cover-interval", interval_ms] if interval_ms else []))
    run.event("registered")
    if interval_ms:
        says(run, "cover traffic runs")
    return run


def stop(run):
    run.interrupt()
    expect("exit after an interrupt", run.wait(30), 0)


def send(who, whom, *options, code=0):
    """Runs relaycall send. Returns its result and its notices."""
    run = calls.Run(who, "send", whom, *options)
    ended = run.wait(150)
    expect(f"exit of send: {run.errors()}", ended, code)
    run.close()
    return run.events[0], run.errors()


def packets(capture, who="a"):
    """Returns all IPv4 packets of a capture on a person's wire."""
    own, found = bytes(map(int, pairs.host(who).outside4.split("."))), []
    for seconds, packet in capture.packets():
        if packet[0] >> 4 == 4:
            away, udp = packet[12:16] == own, packet[20:] if packet[9] == 17 else b""
            found.append(Packet(seconds, away, len(packet), int.from_bytes(udp[:2] if away else udp[2:4], "big"), udp[8:]))
    return sorted(found)
