# SPDX-License-Identifier: BSD-3-Clause
"""Connects two RTCPeerConnections of aiortc by relayed candidates only."""
import aioice


def relay_only(connection):
    """aiortc does not pass a transport policy on: it is set on each ICE connection it made."""
    for transceiver in connection.getTransceivers():
        transceiver.sender.transport.transport.iceGatherer._connection._transport_policy = aioice.TransportPolicy.RELAY
    if connection.sctp:
        connection.sctp.transport.transport.iceGatherer._connection._transport_policy = aioice.TransportPolicy.RELAY


def candidates(description):
    return [line.split(" typ ")[1].split()[0] for line in description.sdp.splitlines() if line.startswith("a=candidate:")]


async def connect(caller, callee):
    offer = await caller.createOffer()
    relay_only(caller)
    await caller.setLocalDescription(offer)
    await callee.setRemoteDescription(caller.localDescription)
    answer = await callee.createAnswer()
    relay_only(callee)
    await callee.setLocalDescription(answer)
    await caller.setRemoteDescription(callee.localDescription)
    for side in caller, callee:
        kinds = set(candidates(side.localDescription))
        assert kinds == {"relay"}, f"expected relayed candidates only, saw {kinds}"
