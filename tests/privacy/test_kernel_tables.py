#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# topic: front
"""Searches the kernel's tables for clients and peers whose calls have ended. An entry may remain only where
docs/protocol/privacy.md admits it, and only with a timer that runs out in the time that the page names.

    client 185.233.147.211 == UDP, TCP, TLS ==> relay == UDP ==> peer 91.199.173.137
"""
import re
import shutil
import socket
import ssl
import struct

import lab
from fixtures import front_lab, restart_lab
from lab import check, expect, wait_for

lab.enter(front_lines="enabled = yes", services_lines="enabled = yes")
if lab.coturn():
    lab.skip("relay-front is not coturn's")
ADDRESSES = CLIENT4, CLIENT6, PEER4 = "185.233.147.211", "2a0d:9e3b:71c5:d2f7:8a91:6cb3:e54d:97f1", "91.199.173.137"
SETTING = "net.ipv4.tcp_no_metrics_save"
TABLES = {
    "TCP metrics": "ip tcp_metrics show",
    "sockets": "ss -Hanotuw",
    "routes": "ip -4 route show table all; ip -6 route show table all",
    # The kernel lists an exception only after a lookup has used it.
    "route exceptions": f"for one in {' '.join(ADDRESSES)}; do ip route get $one >/dev/null; done; "
                        "ip -o -4 route show cache; ip -o -6 route show cache",
    "neighbours": "ip neighbour show nud all",
    "IPsec": "ip xfrm state 2>/dev/null; ip xfrm policy 2>/dev/null; true",
    "connection tracking": "conntrack -L -f ipv4; conntrack -L -f ipv6",
}
if not shutil.which("conntrack"):
    lab.skip("conntrack is missing")


def shell(where, command):
    done = lab.run_in(where, "sh", "-ec", command)
    assert done.returncode == 0, f"{command}: {done.stderr}"
    return done.stdout


def search():
    """Returns the lines that name a client or the peer, for each table that has any."""
    found = {name: [line for line in shell("relay", command).splitlines() if any(one in line for one in ADDRESSES)]
             for name, command in TABLES.items()}
    return {name: lines for name, lines in found.items() if lines}


def as_packaged():
    shell("relay", f"sysctl -qw {SETTING}=0; sysctl -qp {lab.ROOT}/scripts/install.d/sysctl.conf")


def warnings(word="tcp_metrics"):
    return [text for text in lab.status()["warnings"] if word in text]


def follow(warning):
    shell("relay", re.search('run "(.*?)"', warning)[1])


def be_hung_up_on():
    """Makes relay-front and relay-services close a connection first, in each family. The clients see an orderly end."""
    for server, address in (lab.RELAY4, CLIENT4), (lab.RELAY6, CLIENT6):
        with lab.namespace("client"):
            plain, web = (socket.create_connection((server, port), 20, (address, 0)) for port in (3478, 443))
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        with plain, context.wrap_socket(web, suppress_ragged_eofs=False) as web, web.makefile("rb") as answer:
            web.sendall(b"GET /v1/node HTTP/1.1\r\nHost: relay\r\nConnection: close\r\n\r\n")
            head, body = answer.read().split(b"\r\n\r\n", 1)
            expect("the answer's size", len(body), int(re.search(rb"Content-Length: (\d+)", head)[1]))
            expect("the end of HTTP", socket.socket.recv(web, 1), b"")
            plain.sendall(b"\xff" * 20)
            expect("the end of TURN", plain.recv(1), b"")


def call():
    """Makes a call by each transport in each family."""
    peer = lab.udp("peer", PEER4)
    for server, address in (lab.RELAY4, CLIENT4), (lab.RELAY6, CLIENT6):
        for client in (lab.client(address), front_lab.turn(server, address=address),
                       front_lab.turn(server, address=address, tls=True, port=443)):
            expect("Allocate", client.allocate().code, 0)
            expect("ChannelBind", client.bind(0x4000, lab.endpoint(peer)).code, 0)
            client.send_channel(0x4000, b"there")
            peer.sendto(b"back", lab.receive(peer, 20)[1])
            expect("at the client", client.receive(20)[2], b"back")


def hang_up():
    """Ends the calls, and waits until no socket of a client is open."""
    front_lab.release()
    lab.release()
    wait_for(lambda: all("TIME-WAIT" in line for line in search().get("sockets", [])), 20, search)


for where, prefix, via in (("client", "185.233.147.0/24", lab.CLIENT4), ("client", "2a0d:9e3b:71c5:d2f7::/64", lab.CLIENT6),
                           ("peer", "91.199.173.0/24", lab.PEER4)):
    shell(where, f"ip route add local {prefix} dev lo")
    shell("relay", f"ip route add {prefix} via {via}")


@check("with the packages' settings, no table has a client whose connection has ended")
def _():
    as_packaged()
    be_hung_up_on()
    call()
    assert "sockets" in search(), "the search does not find clients that are connected"
    hang_up()
    expect("warnings", warnings(), [])
    wait_for(lambda: lab.status() and not search(), 10, search)  # ends before TIME_WAIT would


@check("without them, status warns; after its advice, the relay deletes the earlier entries")
def _():
    shell("relay", f"sysctl -qw {SETTING}=0")
    call()
    hang_up()
    expect("clients in the TCP metrics", len(search()["TCP metrics"]), 2)
    warning, = wait_for(warnings, 20, "the warning")
    follow(warning)
    wait_for(lambda: not search(), 20, search)
    expect("warnings", warnings(), [])


@check("a control plane that may not delete them says so")
def _():
    restart_lab.run('lab_stop controlplane; lab_spawn controlplane relay setpriv --inh-caps=-all --bounding-set=-net_admin '
                    '"$LAB_BIN/relay-controlplane" -c "$LAB_CONFIG"; lab_wait 60 relay lab_ready')
    shell("relay", f"sysctl -qw {SETTING}=0")
    call()
    hang_up()
    as_packaged()
    wait_for(lambda: "CAP_NET_ADMIN" in str(warnings()), 20, warnings)
    follow(warnings()[0])
    wait_for(lambda: not warnings(), 20, warnings)
    expect("left", search(), {})
    be_hung_up_on()
    wait_for(lambda: all("TIME-WAIT" in line for line in search()["sockets"]), 20, search)
    before = len(search()["sockets"])
    follow(wait_for(lambda: warnings("ss -tan"), 20, "the warning of closed sockets")[0])
    be_hung_up_on()
    wait_for(lambda: len(search().get("sockets", [])) <= before, 20, search)
    shell("relay", "sysctl -qw net.ipv4.tcp_max_tw_buckets=4096")
    restart_lab.new_keeper()


@check("status warns of connection tracking, and the manual's ruleset ends it")
def _():
    as_packaged()
    shell("relay", "nft 'add table inet host; add chain inet host input { type filter hook input priority 0; }; "
                   "add rule inet host input ct state invalid counter'")
    call()
    hang_up()
    wait_for(lambda: warnings("notrack"), 20, "the warning")
    rules = re.search(r"```nft\n(.*?)```", (lab.ROOT / "docs/operators/firewall.md").read_text(), re.S)[1]
    expect("nft", lab.run_in("relay", "nft", "-f", "-", input=rules).stderr, "")

    def is_remedied():
        found = warnings("notrack")
        for warning in found:  # one port at a time; the warning may be older than the last remedy
            lab.run_in("relay", "sh", "-c", re.search('run "(.*?)"', warning)[1])
        return not found
    wait_for(is_remedied, 30, search)
    call()
    hang_up()
    wait_for(lambda: not search(), 20, search)


@check("a narrow path and a stop leave only the path's MTU, for five minutes")
def _():
    as_packaged()
    call()
    # A router reports that a packet to the client was too big (RFC 1191).
    quoted = struct.pack("!BBHIBBH4s4sBBHI", 0x45, 0, 1500, 0x4000, 64, socket.IPPROTO_ICMP, 0, socket.inet_aton(lab.RELAY4),
                         socket.inet_aton(CLIENT4), 0, 0, 0, 0)
    message = struct.pack("!HH", 0, 1300) + quoted
    checksum = -(0x0304 + int.from_bytes(message, "big")) % 0xFFFF
    with lab.namespace("client"), socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_ICMP) as router:
        router.sendto(struct.pack("!BBH", 3, 4, checksum) + message, (lab.RELAY4, 0))
    wait_for(lambda: "route exceptions" in search(), 20, "the path's MTU")
    lab.release()
    streams = [client.sock for client in front_lab.MADE]
    restart_lab.run("lab_stop front; lab_stop services")
    assert all(stream.ended.wait(20) for stream in streams), "a connection outlives the front"
    hang_up()
    expect("sockets after the front's stop", search().get("sockets"), None)
    lab.status()  # on a kernel that ignores the setting, this deletes the entries at once
    restart_lab.run("lab_stop dataplane INT; lab_stop controlplane")
    left = search()
    print(*(f"        {name}: {line}" for name, lines in left.items() for line in lines), sep="\n")
    expect("tables", sorted(left), ["route exceptions"])
    for line in left["route exceptions"]:
        assert int(re.search(r"expires (\d+)sec", line)[1]) <= 300, f"kept for more than five minutes: {line}"


lab.run_checks()
