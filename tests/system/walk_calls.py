# SPDX-License-Identifier: BSD-3-Clause
"""The calls that run during a walk through the configuration: TURN by UDP without a pause, TURN by TLS, and a native call.
None may lose a packet while its service is switched on."""
import os

import front_lab
import lab
import native
import native_lab
import relay_probes
from config_walk import is_on
from lab import expect
from steady_traffic import Traffic


def channel(client):
    peer = lab.udp("peer", lab.PEER4)
    expect("Allocate", client.allocate(relay_probes.IPV4).code, 0)
    expect("ChannelBind", client.bind(0x4000, lab.endpoint(peer)).code, 0)
    client.relayed = [(lab.RELAY4, client.relayed[0][1])]  # the lab has no NAT for an external address
    return client, peer


class Calls:
    def __init__(self, config, has_key):
        self.has_key = has_key
        self.by_udp = self.by_tls = self.native = None
        if is_on(config, "turn enabled") and is_on(config, "front enabled"):
            port = min(lab.wait_for(lambda: relay_probes.tls(config, None), 15, "relay-front"))
            client = front_lab.turn(port=port, tls=True, where="peer")  # a network whose quota no probe uses
            client.user, client.password = relay_probes.credentials(config, caller=True)
            self.by_tls = channel(client)
        self.go_on(config)

    def begin(self, config):
        if not self.by_udp and is_on(config, "turn enabled") and is_on(config, "turn udp"):
            user, password = relay_probes.credentials(config, caller=True)
            client, peer = channel(lab.client(address=lab.CLIENT6, user=user, password=password))
            client.sock.setblocking(False)
            peer.setblocking(False)
            self.by_udp = Traffic([(client, peer)])
        if not self.native and self.has_key and is_on(config, "registration enabled"):
            devices = native_lab.device(), native_lab.device("peer")
            for device in devices:
                expect("REGISTER", native_lab.kind_of(relay_probes.register(config, device)), "REGISTERED")
            self.native = list(zip(devices, native.call(*devices)))

    def go_on(self, config):
        """Begins the calls by UDP again if they are served again, and sends a packet each way."""
        self.begin(config)
        data = os.urandom(100)
        if self.by_tls:
            client, peer = self.by_tls
            client.send_channel(0x4000, data)
            expect("from the client by TLS", lab.receive(peer, 20)[0], data)
            peer.sendto(data, client.relayed[0])
            expect("to the client by TLS", client.receive(20)[2], data)
        for (sender, handle), (receiver, _) in (self.native, self.native[::-1]) if self.native else ():
            sender.send(handle, data)
            assert native_lab.arrived(receiver, data, 20), "the native call has lost a packet"

    def end_unserved(self, config):
        """Stops judging the calls that the next configuration does not serve. They do not hang up."""
        if self.by_udp and not is_on(config, "turn enabled"):
            self.by_udp.finish()
            self.by_udp = self.by_tls = None
        if not is_on(config, "front enabled"):
            self.by_tls = None
        if not is_on(config, "registration enabled"):
            self.native = None

    def end(self):
        if self.by_udp:
            self.by_udp.finish()
        for device in native_lab.MADE:
            device.registered = None  # the relay may not answer a withdrawal any more
        relay_probes.release()
