# SPDX-License-Identifier: BSD-3-Clause
"""Checks of a relay whose machine also has a container and a NAT. test_shared_*.py run them, one for each kind of port.

    client == r0 relay r1 == peer
                   d0 == container, 172.17.0.2
"""
import contextlib
import os
import pathlib
import signal
import socket

import lab
import native
import native_lab
from lab import check, endpoint, expect, receive, wait_for
from turn_client import IPV4, IPV6, REQUESTED_ADDRESS_FAMILY, Client, u8x4

BOX, BOX6 = "172.17.0.2", "2a00:b10c:17::2"
FIRST, LAST = 50000, 50019


def enter(**knobs):
    lab.enter(quiet=1, relay_ports=f"{FIRST}-{LAST}", peers_lines=f"allow = {BOX}", **knobs)
    if lab.coturn():
        lab.skip("turnserver takes nothing past the kernel")
    run(f"""lab_namespace box
        lab_wire relay d0 box eth0
        lab_address relay d0 172.17.0.1/16 2a00:b10c:17::1/64
        lab_address box eth0 {BOX}/16 {BOX6}/64
        lab_ip box "route add default via 172.17.0.1" "route add default via 2a00:b10c:17::1" """)


def run(script):
    done = lab.shell("set -e; " + script)
    expect(f"{script}: {done.stderr}", done.returncode, 0)


def nat(chain, hook, rule):
    run(f"lab_in relay nft 'add table inet nat; add chain inet nat {chain} {{ type nat hook {hook}; }};"
        f" add rule inet nat {chain} {rule}'")


def restart(line):
    run("lab_stop controlplane; lab_stop dataplane")
    config = pathlib.Path(lab.LAB_CONFIG)
    config.write_text(config.read_text().split("[guard]")[0] + f"[guard]\n{line}\n")
    run("rm -f $LAB_DIR/run/*.sock; lab_relay_start")


def answered(asker, server, seconds=3):
    """Whether an answer comes back. The server sees the asker's own port, or this says nothing."""
    asker.sendto(b"question", endpoint(server))
    question, source = receive(server, seconds)
    if question is not None:
        expect("the port behind the NAT", source[1], endpoint(asker)[1])
        server.sendto(b"answer", source)
    return receive(asker, seconds)[0] == b"answer"


def allocated_ports():
    """All that allocations get, until there is no more."""
    ports = set()
    while (one := lab.client()).allocate().code == 0:
        ports.add(one.relayed[0][1])
    lab.release()
    return ports


def both_ways(client, peer, size=100):
    expect("ChannelBind", client.bind(0x4000, endpoint(peer)).code, 0)
    client.send_channel(0x4000, b"o" * size)
    expect("at the peer", receive(peer, 10), (b"o" * size, client.relayed[0]))
    peer.sendto(b"b" * size, client.relayed[0])
    expect("at the client", client.receive(10), ("channel", 0x4000, b"b" * size))


def is_silent(port):
    """Whether the machine keeps to itself that a relayed port is free. The port behind the range answers in any case."""
    probes = [lab.udp("client", lab.CLIENT4) for _ in range(2)]
    for probe, to in zip(probes, (port, LAST + 1)):
        probe.connect((lab.RELAY4, to))
        probe.send(b"anybody?")
    try:
        receive(probes[1], 10)
        raise AssertionError("a closed port gives no error")
    except ConnectionRefusedError:
        return probes[0].getsockopt(socket.SOL_SOCKET, socket.SO_ERROR) == 0


@check("a container is a client and a peer, by an interface that is no port")
def _():
    for inside, server, peer in (BOX, lab.RELAY4, lab.PEER4), (BOX6, lab.RELAY6, lab.PEER4):
        client = Client(lab.udp("box", inside), (server, 3478), lab.LAB_USER, lab.LAB_PASSWORD)
        lab.CLIENTS.append(client)
        expect("Binding", client.binding().address(), endpoint(client.sock))
        expect("Allocate", client.allocate().code, 0)
        both_ways(client, lab.udp("peer", peer))
    for size in 100, 3000:
        client = lab.client()
        expect("Allocate", client.allocate().code, 0)
        both_ways(client, lab.udp("box", BOX), size)


def own_sockets_get_replies(free):
    """Asks a DNS server and another one, from a free relayed port and from an allocated one."""
    for own, far in (lab.RELAY4, lab.CLIENT4), (lab.RELAY6, lab.CLIENT6):
        client = lab.client(server=own)
        family = REQUESTED_ADDRESS_FAMILY, u8x4(IPV6 if ":" in own else IPV4)
        while client.allocate(family).code == 0 and client.relayed[0][1] in (free, FIRST + 10):  # that one must stay unused
            expect("Refresh", client.refresh(0).code, 0)
        cases = [(free, 53, True), (client.relayed[0][1], 53, True)]
        if lab.LAB_PORT != "tap":
            cases += [(client.relayed[0][1], 53, False), (free, 5000, True), (free, 5000, False)]
        for port, service, connected in cases:
            with lab.udp("relay", own, port) as asker, lab.udp("client", far, service) as server:
                if connected:
                    asker.connect(endpoint(server))
                expect(f"a reply from port {service} to {own} {port}, {connected=}", answered(asker, server, 10), True)
        with lab.udp("peer", lab.PEER6 if ":" in own else lab.PEER4, 53) as peer:
            both_ways(client, peer)
        with lab.udp("relay", own, free) as asker, contextlib.suppress(ConnectionRefusedError):
            asker.connect((far, 53))
            asker.send(b"question")
            receive(asker, 10)
            raise AssertionError("no ICMP error has come from a closed port")
        lab.release()


@check("the machine's own sockets get their replies at relayed ports")
def _():
    expect("a free port stays silent", is_silent(FIRST), True)
    own_sockets_get_replies(FIRST)


@check("once the machine forwards, answers to a container arrive at relayed ports, which no allocation gets then")
def _():
    run("lab_in relay sysctl -qw net.ipv4.ip_forward=1 net.ipv4.icmp_ratelimit=0")
    nat("post", "postrouting priority 100", "ip saddr 172.17.0.0/16 masquerade")
    server, askers = lab.udp("client", lab.CLIENT4), [lab.udp("box", BOX, port) for port in range(FIRST, FIRST + 5)]
    wait_for(lambda: answered(askers[0], server, 0.5), 10, "the first answer")
    for asker in askers:
        expect(f"an answer at {endpoint(asker)}", answered(asker, server), True)
    wait_for(lambda: allocated_ports() == set(range(FIRST + 5, LAST + 1)), 20, "allocations to keep off")
    later = lab.udp("box", BOX, LAST)
    expect("a later one", answered(later, server), True)
    wait_for(lambda: allocated_ports() == set(range(FIRST + 5, LAST)), 10, "allocations to keep off that, too")
    expect("a free port stays silent", is_silent(FIRST + 10), True)
    client = lab.client()
    expect("Allocate", client.allocate().code, 0)
    both_ways(client, lab.udp("peer", lab.PEER4))


@check("the machine's own sockets also get their replies while it forwards")
def _():
    own_sockets_get_replies(FIRST + 6)


@check("what nftables redirects from port 443 is answered from there")
def _():
    nat("pre", "prerouting priority -100", "udp dport 443 redirect to :3478")
    for inside, server in (lab.CLIENT4, lab.RELAY4), (lab.CLIENT6, lab.RELAY6):
        sock = lab.udp("client", inside)
        sock.connect((server, 443))  # so it takes nothing from another port
        client = Client(sock, (server, 443), lab.LAB_USER, lab.LAB_PASSWORD)
        lab.CLIENTS.append(client)
        wait_for(lambda: client.send_raw(client.message(1)) or receive(sock, 0.3)[0], 10, "an answer from port 443")
        expect("Allocate", client.allocate().code, 0)
        both_ways(client, lab.udp("peer", lab.PEER4))
    sock = lab.udp("client", lab.CLIENT4)
    sock.connect((lab.RELAY4, 443))
    redirected, other = native.Client(sock, (lab.RELAY4, 443)), native_lab.registered("peer", lab.PEER4)
    expect("REGISTER", native_lab.kind_of(redirected.register()), "REGISTERED")
    ours, theirs, _invite = native.call(redirected, other)
    for sender, handle, receiver in (redirected, ours, other), (other, theirs, redirected):
        sender.send(handle, b"voice")
        expect("voice", receiver.receive(lambda message: message.kind is None, 10) is not None, True)


@check("a container's key frames that come while the relay has no CPU all arrive in order, also through a redirect")
def _():
    frame, so_rcvbufforce, calls = [b"%100d" % number for number in range(800)], 33, []
    for inside, server, target in (BOX, lab.RELAY4, f"ip to {lab.RELAY4}"), (BOX6, lab.RELAY6, f"ip6 to [{lab.RELAY6}]"):
        nat("pre", "prerouting priority -100", f"udp dport 444 dnat {target}:3478")
        for port in 3478, 444:
            client = Client(lab.udp("box", inside), (server, port), lab.LAB_USER, lab.LAB_PASSWORD)
            lab.CLIENTS.append(client)
            viewer = lab.udp("box", BOX)
            viewer.setsockopt(socket.SOL_SOCKET, so_rcvbufforce, 1 << 22)
            expect("Allocate", client.allocate().code, 0)
            both_ways(client, viewer)
            calls.append((client, viewer))
    os.kill(lab.pid("dataplane"), signal.SIGSTOP)
    try:
        for data in frame:
            for client, _viewer in calls:
                client.send_channel(0x4000, data)
        # The main thread then writes these routes while the worker relays the frames.
        run("printf 'route add 198.18.%d.0/24 dev d0\\n' {0..255} | lab_in relay ip -batch -")
    finally:
        os.kill(lab.pid("dataplane"), signal.SIGCONT)
    for _client, viewer in calls:
        for data in frame:
            expect("at a viewer", receive(viewer, 10)[0], data)


def own_interface_checks():
    """Checks that start the relay anew, which would take the interfaces of a TAP port away."""
    @check("unallocated = kernel: another program has a relayed port")
    def _():
        other = lab.udp("relay", "0.0.0.0", FIRST + 7)
        expect("it gets its datagrams by default", answered(lab.udp("client", lab.CLIENT4), Named(other)), True)
        connected = lab.udp("relay", lab.RELAY4, FIRST + 9)
        connected.connect((lab.CLIENT4, 5000))
        restart("unallocated = kernel")
        expect("it gets its datagrams", answered(lab.udp("client", lab.CLIENT4), Named(other)), True)
        expect("no allocations get their ports", sorted({FIRST + 7, FIRST + 9} & allocated_ports()), [])
        expect("warnings of it", [text for text in lab.status()["warnings"] if "sockets of other" in text], [])
        other.close()
        connected.close()

    @check("unallocated = drop: the guard drops all, and status says what that costs")
    def _():
        restart("unallocated = drop")
        expect("an answer", answered(lab.udp("box", BOX, FIRST + 8), lab.udp("client", lab.CLIENT4), 1), False)
        expect("warned", any("unallocated = drop" in text for text in lab.status()["warnings"]), True)
        config = pathlib.Path(lab.LAB_CONFIG)
        config.write_text(config.read_text().replace("unallocated = drop", ""))
        run("lab_stop dataplane; lab_dataplane_start; lab_wait 30 'the relay' lab_ready")
        wait_for(lambda: "unallocated = drop" not in str(lab.status()["warnings"]), 5, "the warning to go after its remedy")


class Named:
    """A socket on all addresses, known by the relay's."""

    def __init__(self, sock):
        self.settimeout, self.recvfrom, self.sendto = sock.settimeout, sock.recvfrom, sock.sendto
        self.getsockname = lambda: (lab.RELAY4, sock.getsockname()[1])
