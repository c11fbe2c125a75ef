#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# needs: build/tests/nic.so
# limit: 300
"""Two uplinks get a higher MTU: by a restart if the buffers are too small, and else alone. nic_lab.py has the topology.

The modelled NICs hold buffers in their rings (tests/nic/rings.h).
"""
import os
import socket

import lab
import turn_client as turn
from fixtures import nic_lab
from fixtures.numbered_stream import Stream
from lab import check, expect
from tests.privacy import old_packets

os.environ["NIC_RINGS"] = "1"
CABLES = "cable", "cable1"


def begin_call(relay, nic):
    """The client and the peer are both behind this NIC."""
    ends = [relay.enter_context(socket.socket(type=socket.SOCK_DGRAM)) for _ in range(2)]
    for end in ends:
        end.bind((f"11.0.{nic}.2", 0))
    call = old_packets.begin_call(turn.Client(ends[0], (f"11.0.{nic}.1", 3478)), ends[1])
    expect("ChannelBind", call.client.bind(0x4000, lab.endpoint(call.peer)).code, 0)
    return call


def set_mtu(relay, nic, mtu):
    nic_lab.ip(f"link set {CABLES[nic]} mtu {mtu}")
    with relay.inside():
        nic_lab.ip(f"link set relay{nic} mtu {mtu}")


def openings(relay):
    return relay.log().count(" open again")


def carries(call, size):
    data = b"jumbo".ljust(size, b".")

    def passes():
        call.client.send_channel(0x4000, data)
        if lab.receive(call.peer, 1)[0] != data:
            return False
        call.peer.sendto(data, call.client.relayed[0])
        return call.client.receive(1) == ("channel", 0x4000, data)
    lab.wait_for(passes, 5, f"{size} bytes to pass")


@check("larger buffers take one restart, which is no crash and ends no call; the second uplink then follows alone")
def _():
    with nic_lab.Relay("ice", 2, (4,), memory=256, keep_calls="yes", uplinks=2) as relay:
        calls = [begin_call(relay, nic) for nic in (0, 1)]
        for count, mtu in enumerate((3000, 5000, 9000), 1):  # three crashes in a minute would end the calls
            if count == 1:  # without the control plane, the calls would end
                relay.controlplane.terminate()
                relay.controlplane.wait()
            set_mtu(relay, 0, mtu)
            if count == 1:
                lab.stays(lambda: "Restarting" not in relay.log(), 1.5, "the dataplane waits")
                with relay.inside():
                    relay.controlplane = relay.spawn("controlplane")
            relay.has_restarted(count)
            assert f"the MTU {mtu} of relay0 needs larger buffers. Restarting for that" in relay.log(), relay.log()
            carries(calls[0], mtu - 40)
            carries(calls[1], 1400)
        with Stream(*calls[0]):
            set_mtu(relay, 1, 9000)
            lab.wait_for(lambda: openings(relay), 20, relay.log)
            carries(calls[1], 8960)
        expect("restarts", relay.restarts, 3)


@check("an MTU that the NIC refuses is tried once, also if each new TAP gets it again")
def _():
    with nic_lab.Relay("iavf", 1, (4,), uplinks=2) as relay:
        for nic in 0, 1:
            set_mtu(relay, nic, 9500)
            lab.wait_for(lambda: relay.restarts or openings(relay), 20, relay.log)
            relay.has_restarted()
        for count in 1, 2:
            lab.wait_for(lambda count=count: set_mtu(relay, 0, 9500) or relay.log().count("of relay0 is back") >= count, 20,
                         relay.log)
        lab.wait_for(lambda: "of relay1 is back" in relay.log(), 20, relay.log)
        expect("restarts, openings", (relay.restarts, openings(relay)), (1, 1))
        expect("causes", relay.log().count("the NIC did not start with it"), relay.log().count(" is back at 1500"))


@check("without the ledger, the new TAP has the higher MTU; a drain outlives the restart")
def _():
    with nic_lab.Relay("ice", 1, (4,), memory=256) as relay:
        set_mtu(relay, 0, 9000)
        relay.has_restarted()
        expect("the MTU", relay.link("relay0")["mtu"], 9000)
    with nic_lab.Relay("ice", 1, (4,), memory=256, keep_calls="yes") as relay:
        relay.ask("drain")
        set_mtu(relay, 0, 9000)
        lab.wait_for(lambda: relay.log().count("connected to relay-dataplane") == 2, 20, relay.log)
        lab.wait_for(lambda: relay.ask("status").get("dataplane_uptime_ms"), 15, relay.log)
        expect("the state", relay.ask("status")["state"], "draining")


if os.environ.get("LONG"):
    @check("the sixth restart within ten minutes waits, and the MTU goes back")
    def _():
        with nic_lab.Relay("ice", 1, (4,), memory=256, keep_calls="yes") as relay:
            call = begin_call(relay, 0)
            for count, mtu in enumerate(range(3000, 8000, 1024), 1):
                set_mtu(relay, 0, mtu)
                relay.has_restarted(count)
            set_mtu(relay, 0, 9000)
            lab.wait_for(lambda: "restarted 5 times within 10 minutes" in relay.log(), 15, relay.log)
            expect("restarts, the MTU", (relay.restarts, relay.link("relay0")["mtu"]), (5, 7096))
            carries(call, 7000)


lab.run_checks()
