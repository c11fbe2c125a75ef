#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# needs: build/tests/nic.so
# light
# limit: 300
"""One of two uplinks is reset or missing, and the other goes on. The NICs are models; nic_lab.py has the topology."""
import os
import pathlib
import random
import re
import signal
import socket
import time

import lab
import turn_client as turn
from fixtures import nic_lab
from lab import check, expect

NETWORKS = "11.0.0", "11.0.1"
PORTS = iter(random.Random(os.environ.get("SEED", "1")).sample(range(1024, 65536), 2000))


def neighbour(nic):
    sock = socket.socket(type=socket.SOCK_DGRAM)
    sock.bind((f"{NETWORKS[nic]}.2", next(PORTS)))
    return sock


def begin_call(relay, nic):
    """The client and the peer are both behind this NIC."""
    client, peer = turn.Client(neighbour(nic), (f"{NETWORKS[nic]}.1", 3478)), neighbour(nic)
    relay.callback(client.close)
    relay.callback(peer.close)
    expect("Allocate", client.allocate().code, 0)
    expect("ChannelBind", client.bind(0x4000, lab.endpoint(peer)).code, 0)
    return client, peer


def passes(call, seconds):
    client, peer = call
    client.send_channel(0x4000, b"ping")
    if lab.receive(peer, seconds)[0] != b"ping":
        return False
    peer.sendto(b"pong", client.relayed[0])
    return client.receive(seconds) == ("channel", 0x4000, b"pong")


def resumes(call):
    lab.wait_for(lambda: passes(call, 1), 10, "the call to go on")


def meanwhile(call, condition, what):
    """Waits for a condition, while no packet of the call may get lost."""
    def look():
        assert passes(call, lab.patient(3)), f"the healthy uplink has lost a packet while waiting for {what}"
        return condition()
    lab.wait_for(look, 15, what)


def reset(relay, nic, *states):
    for state in states:
        (relay.folder / f"nic{nic}.{state}").touch()
    relay.dataplane.send_signal((signal.SIGUSR1, signal.SIGUSR2)[nic])


def end(relay, nic, state):
    (relay.folder / f"nic{nic}.{state}").unlink()


def is_away(relay, nic):
    warns = f"pci:0000:ee:00.{nic} carries nothing" in relay.warnings()
    return warns and "NO-CARRIER" in relay.link(f"relay{nic}")["flags"] and not relay.ask("ports")[nic]["up"]


def is_back(relay, nic):
    return f"pci:0000:ee:00.{nic} carries" not in relay.warnings() and "LOWER_UP" in relay.link(f"relay{nic}")["flags"]


def steers(relay, nic):
    """New calls spread over the workers, and no packet goes to a worker that does not own its call."""
    lab.wait_for(lambda: relay.ask("ports")[nic]["steering_ipv4"] == "rss", 5, "RSS")
    handed, before = sum(relay.counters("handoffs_out")), relay.counters("allocations")
    for call in [begin_call(relay, nic) for _ in range(30)]:
        assert passes(call, lab.patient(3)), "a new call is silent"
    expect("hand-offs", sum(relay.counters("handoffs_out")) - handed, 0)
    assert all(now > then for now, then in zip(relay.counters("allocations"), before)), "a worker got no client"


@check("while one NIC's driver blocks, the other uplink loses nothing and takes new calls; then both serve and steer")
def _():
    with nic_lab.Relay("iavf", 2, (4,), uplinks=2) as relay:
        calls = [begin_call(relay, nic) for nic in (0, 1)]
        reset(relay, 0, "blocks", "renamed")
        meanwhile(calls[1], lambda: is_away(relay, 0), "the first port to be away")
        assert passes(begin_call(relay, 1), lab.patient(3)), "a new call is silent"
        end(relay, 0, "blocks")
        meanwhile(calls[1], lambda: is_back(relay, 0), "the first port to be back")
        expect("the TAP's MAC address", relay.link("relay0")["address"], "02:00:00:00:01:01")
        nic_lab.ip("neighbour flush dev cable")
        resumes(calls[0])
        steers(relay, 0)
        expect("restarts", relay.restarts, 0)


@check("two NICs that are reset together come back in the other order; a blocked driver does not hold up a stop")
def _():
    with nic_lab.Relay("iavf", 2, (4,), uplinks=2) as relay:
        calls = [begin_call(relay, nic) for nic in (0, 1)]
        for nic in 0, 1:
            reset(relay, nic, "away")
        lab.wait_for(lambda: is_away(relay, 0) and is_away(relay, 1), 15, "both ports to be away")
        for nic in 1, 0:
            end(relay, nic, "away")
            resumes(calls[nic])
        assert passes(calls[1], lab.patient(3)), "the call of the second uplink is silent"
        reset(relay, 1, "blocks")
        meanwhile(calls[0], lambda: is_away(relay, 1), "the second port to be away")
        relay.dataplane.terminate()
        expect("exit code", relay.dataplane.wait(lab.patient(10)), 0)


@check("the relay starts without a missing NIC, follows a higher MTU meanwhile, and takes the NIC when it comes")
def _():
    with nic_lab.Relay("ice", 2, (4,), memory=512, keep_calls="yes", uplinks=2, states=["nic0.away"]) as relay:
        call = begin_call(relay, 1)
        lab.wait_for(lambda: is_away(relay, 0), 15, "the first port to be away")
        assert "no such PCI device" in relay.log(), relay.log()
        with relay.inside():
            nic_lab.ip("link set relay1 mtu 9000")
        relay.has_restarted()
        resumes(call)
        end(relay, 0, "away")
        meanwhile(call, lambda: is_back(relay, 0), "the first port to come")
        expect("the TAP's MAC address", relay.link("relay0")["address"], "02:00:00:00:00:01")
        nic_lab.ip("neighbour flush dev cable")
        steers(relay, 0)


@check("after a crash during a reset, the relay starts without that NIC, and its TAP keeps the operator's MAC address")
def _():
    with nic_lab.Relay("i40e", 1, (4,), keep_calls="yes", uplinks=2) as relay:
        with relay.inside():
            nic_lab.ip("link set relay1 address 02:00:00:00:07:07")
        calls = [begin_call(relay, nic) for nic in (0, 1)]
        reset(relay, 1, "away")
        relay.restart_dataplane()
        resumes(calls[0])
        end(relay, 1, "away")
        resumes(calls[1])
        expect("the TAP's MAC address", relay.link("relay1")["address"], "02:00:00:00:07:07")


@check("if a driver loses the packet buffers in a reset, the relay takes them back and leaves the other port open")
def _():
    with nic_lab.Relay("iavf", 1, (4,), uplinks=2) as relay:
        calls = [begin_call(relay, nic) for nic in (0, 1)]
        free = relay.ask("status")["buffers_free"]
        reset(relay, 1, "leaks")
        lab.wait_for(lambda: "port pci:0000:ee:00.1 is open again" in relay.log(), 15, relay.log)
        expect("restarts", relay.restarts, 0)
        lab.wait_for(lambda: relay.ask("status")["buffers_free"] >= free, 5, "the buffers")
        for call in calls:
            resumes(call)


@check("an igb virtual function stays away while its host does not answer, and its TAP keeps the MAC address")
def _():
    with nic_lab.Relay("igbvf", 1, (4,), memory=150, keep_calls="yes", uplinks=2, states=["nic1.hostless"]) as relay:
        assert "host does not answer; set the physical function up. Serving without" in relay.log(), relay.log()
        end(relay, 1, "hostless")
        lab.wait_for(lambda: is_back(relay, 1), 15, "the second port to come")
        calls = [begin_call(relay, nic) for nic in (0, 1)]
        reset(relay, 0, "hostless")
        meanwhile(calls[1], lambda: re.search("00.0(: .* host does not answer| is open again)", relay.log()), "some attempts")
        expect("away, MAC address", (is_away(relay, 0), relay.link("relay0")["address"]), (True, "02:00:00:00:00:01"))
        end(relay, 0, "hostless")
        resumes(calls[0])

        # The host is down while the dataplane restarts for larger buffers.
        (relay.folder / "nic0.hostless").touch()
        with relay.inside():
            nic_lab.ip("link set relay1 mtu 9000")
        relay.has_restarted()
        lab.wait_for(lambda: is_away(relay, 0), 15, relay.log)
        expect("the MAC address", relay.link("relay0")["address"], "02:00:00:00:00:01")
        end(relay, 0, "hostless")
        resumes(calls[0])


def send_from_kernel(relay, nic):
    """Gives a port something to send, as SSH or a routing daemon would."""
    with relay.inside(), socket.socket(type=socket.SOCK_DGRAM) as sock:
        sock.sendto(b"hello", (f"{NETWORKS[nic]}.2", 9))


def reopenings(relay):
    return relay.log().count("opening it again")


def is_left_alone(relay, seconds, nics=()):
    def look():
        for nic in nics:
            send_from_kernel(relay, nic)
        return reopenings(relay) == 0
    lab.stays(look, seconds, "a healthy port stays open")


def freeze(relay, seconds):
    relay.dataplane.send_signal(signal.SIGSTOP)
    time.sleep(seconds)
    relay.dataplane.send_signal(signal.SIGCONT)


@check("ena's watchdog reports each reset of an idle NIC, also after a reopening")
def _():
    with nic_lab.Relay("ena", 1, (4,)) as relay:
        call = begin_call(relay, 0)
        for count in 1, 2:
            reset(relay, 0)
            lab.wait_for(lambda count=count: relay.log().count("is open again") == count, 10, relay.log)
            expect("resets in the log", relay.log().count("the NIC was reset"), count)
            resumes(call)


def hush(relay, nic):
    """Keeps the kernel from asking for routers."""
    with relay.inside():
        pathlib.Path(f"/proc/sys/net/ipv6/conf/relay{nic}/disable_ipv6").write_text("1")


@check("a reset of an idle i40e or ice, which raise no event, is noticed beside a BMC; the other uplink loses nothing")
def _():
    for profile in "i40e", "ice":
        with nic_lab.Relay(profile, 2, (4,), uplinks=2, states=["nic0.bmc"]) as relay:
            hush(relay, 0)
            call = begin_call(relay, 1)
            is_left_alone(relay, 1.5)
            reset(relay, 0)
            meanwhile(call, lambda relay=relay: "is open again" in relay.log(), "the port")
            assert "firmware does not answer" in relay.log() and reopenings(relay) == 1, relay.log()
            resumes(begin_call(relay, 0))


def flood(calls):
    for client, _ in calls:
        for _ in range(10):
            client.send_channel(0x4000, b"flood")


def drain(peer):
    while lab.receive(peer, 0.01)[0]:
        pass


def outlives_hang(state, direction):
    with nic_lab.Relay("i40e", 2, (4,)) as relay:
        calls = [begin_call(relay, 0) for _ in range(12)]
        assert all(relay.counters("allocations")), "a worker got no client"
        (relay.folder / f"nic0.{state}").touch()
        lab.wait_for(lambda: "a queue has stopped" in relay.log(), 15, relay.log)
        lab.wait_for(lambda: flood(calls) or "is open again" in relay.log(), 40, relay.log)
        assert f"a {direction} queue of the NIC hangs" in relay.log() and reopenings(relay) == 1, relay.log()
        for call in calls:
            lab.wait_for(lambda call=call: drain(call[1]) or passes(call, 1), 10, "the call to go on")


check("one transmit queue that hangs beside a working one is noticed, and all calls go on")(
    lambda: outlives_hang("hangs", "transmit"))
check("so is one receive queue")(lambda: outlives_hang("stops", "receive"))


if os.environ.get("LONG"):
    @check("a reset of a driver that has not been read is noticed when there is something to send")
    def _():
        with nic_lab.Relay("deaf", 1, (4,)) as relay:
            call = begin_call(relay, 0)
            is_left_alone(relay, 1.5, [0])
            reset(relay, 0)
            lab.wait_for(lambda: send_from_kernel(relay, 0) or "is open again" in relay.log(), 15, relay.log)
            assert "sends nothing although its link is up" in relay.log() and reopenings(relay) == 1, relay.log()
            resumes(call)

    @check("an idle i40e is left alone without a cable, and if only its register reports a link")
    def _():
        with nic_lab.Relay("i40e", 1, (4,), uplinks=2, states=["nic1.phyless"]) as relay:
            for nic in 0, 1:
                hush(relay, nic)
            is_left_alone(relay, 1.5)
            (relay.folder / "nic0.unplugged").touch()
            is_left_alone(relay, 8)

    @check("ena's watchdog does not take a freeze for a reset")
    def _():
        with nic_lab.Relay("ena", 1, (4,)) as relay:
            freeze(relay, 4)
            is_left_alone(relay, 2)

    @check("neither a link that is down nor a driver without a counter causes a reopening")
    def _():
        with nic_lab.Relay("ice", 1, (4,), uplinks=2, states=["nic1.uncounted"]) as relay:
            calls = [begin_call(relay, nic) for nic in (0, 1)]
            is_left_alone(relay, 1.5, [0])
            (relay.folder / "nic0.unplugged").touch()
            is_left_alone(relay, 7, [0, 1])
            end(relay, 0, "unplugged")
            resumes(calls[0])

    @check("an idle port, pause frames and a freeze cause no reopening")
    def _():
        with nic_lab.Relay("i40e", 1, (4,)) as relay:
            hush(relay, 0)
            call = begin_call(relay, 0)
            is_left_alone(relay, 12)
            (relay.folder / "nic0.paused").touch()
            is_left_alone(relay, 2, [0])
            freeze(relay, 7)
            is_left_alone(relay, 0.5, [0])
            end(relay, 0, "paused")
            is_left_alone(relay, 3, [0])
            resumes(call)


lab.run_checks()
