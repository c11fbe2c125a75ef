#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""A game host reaches 1,024 players through one allocation, also after a restart of either daemon.

    host == UDP, TLS ==> relay ==> 1,023 players with an address each, and one who is a client of the relay, too
"""
# light
import fcntl
import ipaddress
import resource
import socket

import lab
from fixtures import front_lab, restart_lab
from lab import check, expect

lab.enter(workers=2, dataplane_lines="mappings = 8192", front_lines="enabled = yes",
          guard_lines="punts-with-allocation = 100000")
resource.setrlimit(resource.RLIMIT_NOFILE, (4096, 4096))
lab.run_in("relay", "ip", "route", "add", "11.0.8.0/22", "via", lab.PEER4).check_returncode()
lab.run_in("peer", "ip", "route", "add", "local", "11.0.8.0/22", "dev", "lo").check_returncode()


def new_player(number):
    """Leaves the low descriptors to the clients, because they use select."""
    with lab.udp("peer", str(ipaddress.ip_address("11.0.8.0") + number), 9000) as sock:
        return socket.socket(fileno=fcntl.fcntl(sock, fcntl.F_DUPFD_CLOEXEC, 1024))


PLAYERS = [new_player(number) for number in range(1023)]
ADDRESSES = [lab.endpoint(player) for player in PLAYERS]
FIRST, GUEST = 0x4001, 0x4000
IN_ONE_REQUEST = 700


def arrives(send, receive, wanted):
    """Repeats a packet until it arrives, because a relay that has just started may lose the first."""
    def attempt():
        send()
        return wanted in iter(lambda: receive(0.5), None)
    lab.wait_for(attempt, 10, wanted)


def play(host, guest, word, step=1):
    for number, player in list(enumerate(PLAYERS, FIRST))[::step]:
        arrives(lambda: host.send_channel(number, word), lambda seconds: lab.receive(player, seconds)[0], word)
        arrives(lambda: player.sendto(word, host.relayed[0]), host.receive, ("channel", number, word))
    # The guest has the host's oldest channel. The second packet would use an entry of the flow cache.
    for data in word + b" first", word + b" second":
        arrives(lambda: guest.send_channel(GUEST, data), host.receive, ("channel", GUEST, data))
        arrives(lambda: host.send_channel(GUEST, data), guest.receive, ("channel", GUEST, data))


@check("1,024 channels carry packets, before and after a restart of each daemon; one more is refused")
def _():
    host, guest = lab.client(), lab.client()
    expect("Allocate", (host.allocate().code, guest.allocate().code), (0, 0))
    expect("the guest", (host.bind(GUEST, guest.relayed[0]).code, guest.bind(GUEST, host.relayed[0]).code), (0, 0))
    expect("ChannelBind", {host.bind(number, at).code for number, at in enumerate(ADDRESSES, FIRST)} == {0}, True)
    play(host, guest, b"at first", step=14)
    expect("one more", (host.bind(0x4FFF, (ADDRESSES[0][0], 1)).code, host.permit((lab.PEER4, 1)).code), (508, 508))
    restart_lab.await_status("spread its peers over several allocations")
    restart_lab.new_keeper()
    play(host, guest, b"with a new control plane", step=14)
    restart_lab.restart("KILL")
    play(host, guest, b"with a new dataplane")
    expect("a renewal", host.permit(*ADDRESSES[:IN_ONE_REQUEST]).code, 0)


@check("one CreatePermission admits hundreds of players, by UDP and by TLS")
def _():
    lab.wait_for(lambda: ":443 " in lab.run_in("relay", "ss", "-Hltn").stdout, 10, "relay-front")
    for host in lab.client(), front_lab.turn(port=443, tls=True):
        expect("Allocate", host.allocate().code, 0)
        expect("CreatePermission", host.permit(*ADDRESSES[:IN_ONE_REQUEST]).code, 0)
        PLAYERS[IN_ONE_REQUEST].sendto(b"uninvited", host.relayed[0])
        for player in PLAYERS[:IN_ONE_REQUEST]:
            player.sendto(b"hello", host.relayed[0])
            expect("the host gets", host.receive(lab.patient(3)), ("data", lab.endpoint(player), b"hello"))


lab.run_checks()
