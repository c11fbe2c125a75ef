# SPDX-License-Identifier: BSD-3-Clause
"""What tests of several relays do with them, within pairs.enter(..., relays=N)."""
import calls
import lab
import pairs
from lab import expect

told, key, join = pairs.Relay.told, pairs.Relay.key, pairs.Relay.join


def counted(relay, kind, name):
    """Returns one of the events or drops of `relayctl stats`, for all workers together."""
    stats = told(relay, "stats")
    return sum(part[kind].get(name, 0) for part in (*stats["workers"], stats["system"]))


def ip(space, *words):
    done = lab.run_in(space, "ip", *words)
    expect(f"ip {' '.join(words)}: {done.stderr}", done.returncode, 0)


def nft(text):
    done = lab.run_in("core", "nft", "-f", "-", input=text)
    expect(f"nft in the core: {done.stderr}", done.returncode, 0)


def wall(one, other, up=True):
    """Between two hosts with IPv4: nothing gets through that goes straight from one to the other."""
    ends = [pairs.host(who).outside4 for who in (one, other)]
    rules = "".join(f"ip saddr {source} ip daddr {to} drop\n" for source, to in (ends, ends[::-1]))
    made = f"table ip wall {{ chain f {{ type filter hook forward priority filter;\n{rules}}}\n}}\n"
    nft(made if up else "delete table ip wall\n")


def move_behind(relay, router):
    """The core's end of the relay's link goes into that router's LAN. No port is open there."""
    link, net = f"to-relay{relay.number}", relay.address4.rsplit(".", 1)[0]
    ip("core", "link", "set", link, "netns", f"{lab.LAB_NAME}-{router}")
    ip(router, "address", "add", f"{net}.254/24", "dev", link)
    ip(router, "link", "set", link, "up")


def listen_at(relay, address):
    """Restarts a relay on a machine that has only this address."""
    more = [name for name in ("front", "services") if (relay.directory / f"{name}.pid").exists()]
    relay.shell("".join(f"lab_stop {name}; " for name in (*more, "controlplane", "dataplane")) + "rm -f $LAB_DIR/run/*.sock")
    if address not in relay.addresses:
        lab.run_in(relay.space, "sysctl", "-qw", "net.ipv4.conf.r0.promote_secondaries=1")
        ip(relay.space, "address", "add", f"{address}/{64 if ':' in address else 24}", "dev", "r0")
        relay.configure("[address]\n", f"[address]\nlisten = {address}\n")
    for old in set(relay.addresses) - {address}:
        ip(relay.space, "address", "del", f"{old}/{64 if ':' in old else 24}", "dev", "r0")
        relay.configure(f"listen = {old}\n", "")
    relay.shell("lab_dataplane_start")
    relay.start_controlplane()
    for name in more:
        relay.shell(f"lab_{name}_start")


def people(homes):
    """Their cards. homes: name -> address and key of the relay."""
    for who, (address, relay_key) in homes.items():
        calls.PLACES[who] = who
        made = calls.Run(who, "id", "--relay", address, "--relay-key", relay_key)
        expect("exit of id", made.wait(10), 0)
        calls.CARDS[who] = made.events[0]["contact"]


def ring(caller, callee, homes, *options):
    """A call by way of their relays has begun: caller, callee, and what both say. homes: as of people. options: of `relaycall
    call`."""
    people(homes)
    said = calls.speech("said", "The juice of lemons makes fine punch.")
    answering = calls.Run(callee, "answer", "--auto", "--once", "--in", said, "--out", calls.path("heard.wav"))
    answering.event("registered")
    calling = calls.Run(caller, "call", calls.CARDS[callee], "--in", said, "--out", calls.path("heard-too.wav"), *options)
    for run in calling, answering:
        expect("path", run.event("path")["now"], "relay")
        run.event("status", 2)
    return calling, answering, said


def hang_up(calling, answering):
    """How many frames each has missed."""
    calling.interrupt()
    for run in calling, answering:
        expect(f"exit: {run.errors()}", run.wait(10), 0)
    return [run.record()["voice"]["lost"] for run in (calling, answering)]


def talk(caller, callee, homes, *options, meanwhile=lambda: None):
    """They hear each other by way of their relays, and no frame is lost. As ring; meanwhile: called while they talk. Returns
    the caller's run."""
    calling, answering, said = ring(caller, callee, homes, *options)
    meanwhile()
    expect("lost frames", hang_up(calling, answering), [0, 0])
    calls.same_sound(said, calls.path("heard.wav"), part=True)
    return calling
