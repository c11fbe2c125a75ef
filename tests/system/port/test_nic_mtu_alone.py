#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# needs: build/tests/nic.so
# limit: 300
"""One of two uplinks gets a higher MTU, and a call on the other loses nothing. nic_lab.py has the topology.

The modelled NICs hold buffers in their rings (tests/nic/rings.h).
"""
import os
import re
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


def raises_alone(relay, calls, nic, mtu):
    before, start = openings(relay), len(relay.log())
    with Stream(*calls[1 - nic]):
        set_mtu(relay, nic, mtu)
        lab.wait_for(lambda: openings(relay) > before, 20, relay.log)
        carries(calls[nic], mtu - 40)
    assert "the ports are open again" not in relay.log()[start:], relay.log()


@check("with the advised memory, the uplinks get jumbo frames in turn; the former buffers end with their last port")
def _():
    with nic_lab.Relay("ice", 2, (4,), memory=200, keep_calls="yes", uplinks=2) as relay:
        set_mtu(relay, 0, 4000)
        lab.wait_for(lambda: "the ports are open again" in relay.log(), 20, relay.log)  # no client would notice
        set_mtu(relay, 0, 9000)
        # That figure has no room for the smallest buffers beside the other two sizes.
        relay.memory = int(lab.wait_for(lambda: re.search(r"memory = (\d+) or more", relay.log()), 15, relay.log)[1])
        set_mtu(relay, 0, 1500)
        relay.restart_dataplane()
        calls = [begin_call(relay, nic) for nic in (0, 1)]
        for mtu in 4000, 9000:
            for nic in 0, 1:
                raises_alone(relay, calls, nic, mtu)
        expect("warnings of copies", re.findall(r"00\.(\d): the workers copy its packets", relay.log()), ["1", "1"])


@check("an MTU that the NIC refuses is tried once, and the other uplink loses nothing")
def _():
    with nic_lab.Relay("iavf", 1, (4,), uplinks=2) as relay:
        calls = [begin_call(relay, nic) for nic in (0, 1)]
        with Stream(*calls[1]):
            for count in 1, 2:
                set_mtu(relay, 0, 9500)
                lab.wait_for(lambda count=count: relay.log().count("did not start with it") == count, 20, relay.log)
        expect("MTU, openings", (relay.link("relay0")["mtu"], openings(relay)), (1500, 1))
        carries(calls[0], 1400)


@check("packets that rest in the other uplink's former buffers are wiped")
def _():
    with nic_lab.Relay("ice", 1, (4,), uplinks=2) as relay:
        call = begin_call(relay, 1)
        (relay.folder / "nic0.blocks").touch()
        set_mtu(relay, 0, 9000)
        lab.wait_for(lambda: "opening the port again" in relay.log(), 15, relay.log)
        with old_packets.sending(call, old_packets.LONG, 0):
            old_packets.fill_the_rings(lambda: sum(relay.counters("tx_packets")))
            (relay.folder / "nic0.blocks").unlink()
        lab.wait_for(lambda: openings(relay), 20, relay.log)

        def found():
            return old_packets.SEARCH.in_memory(relay.dataplane.pid)[0]
        lab.wait_for(lambda: not found(), 4, lambda: "no trace of the call:\n" + "\n".join(found()[:5]))


@check("if the memory holds only the larger buffers, all ports are opened again, and calls go on")
def _():
    with nic_lab.Relay("ice", 1, (4,), memory=150, uplinks=2) as relay:
        calls = [begin_call(relay, nic) for nic in (0, 1)]
        set_mtu(relay, 0, 9000)
        lab.wait_for(lambda: "the ports are open again" in relay.log(), 20, relay.log)
        carries(calls[0], 8960)
        carries(calls[1], 1400)


lab.run_checks()
