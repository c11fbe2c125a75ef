#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""The history checker on the old site. Each daemon and link of the home address's holder is half broken in turn. New clients
of every kind must be served again within 15 s, and nothing may be lost. No watchdog helps, because the lab has none.

    client, peer ==== router ==== relay, relay2, relay3 ==== Ceph

`make test-long T=site`. An argument selects faults by a regular expression.
"""
import concurrent.futures
import contextlib
import functools
import re
import struct
import sys
import time

import lab
import native
import turn_client
from fixtures import front_lab, history, letters, old_site, shared_store, site_faults, site_lab
from lab import expect, wait_for

old_site.enter(site_bfd=1000, dataplane_lines="allocations = 128", front_lines="enabled = yes\nconnections = 128")
PROMISED_S, WATCHED_S, SLOW_S = 15, 21, 2
ECHO = site_lab.Echo()


# ---- new clients ----

def carry(client):
    client.send_channel(site_lab.CHANNEL, b"ping")
    assert client.receive(5), "no echo"


@contextlib.contextmanager
def calling(address, tls):
    client, response = site_lab.allocate_by_tls(address) if tls else site_lab.allocate(address)
    with contextlib.closing(client):
        expect("Allocate", response.code, 0)
        try:
            expect("ChannelBind", client.bind(site_lab.CHANNEL, ECHO.place).code, 0)
            yield client
        finally:
            client.refresh(0)


def udp(_, address, tls=False):
    with calling(address, tls) as client:
        carry(client)


def tls(site, address):
    udp(site, address, True)


def letter(site, address):
    with contextlib.closing(old_site.Address(address, site.key).client(timeout=5)) as client:
        queue, sent = letters.owner().at(client.epoch()), shared_store.letter()
        client.put((queue.address, sent))
        expect("letters", [one for *_, one in client.pull((queue, 0))[1]], [sent])


def lease(_, address):
    with lab.udp("client", lab.CLIENT4) as sock:
        expect("REGISTER", native.Client(sock, (address, 3478)).register(lifetime=30).kind, native.REGISTERED)


def attempt(site, kind, address):
    """Returns the seconds that a new client took, and why it was not served, or None."""
    began, failure = time.monotonic(), None
    try:
        kind(site, address)
    except (AssertionError, struct.error, turn_client.Silence, native.Silence, *history.NO_ANSWER) as error:
        failure = f"{error!r:.80}"
    return time.monotonic() - began, failure


def watch(site, well):
    """Starts new clients each second. Returns the second and the reason of each that has failed or was slow. One more
    client goes straight to a well machine, and shows how slow the lab itself is in that second."""
    began, started, failures = time.monotonic(), [], []
    with concurrent.futures.ThreadPoolExecutor(128) as pool:
        for second in range(WATCHED_S):
            time.sleep(max(0, began + second - time.monotonic()))  # the pace is the load
            addresses = (lab.ENTRANCE4, lab.HOME6) if second % 2 else (lab.ENTRANCE6, lab.HOME4)
            clients = [(kind, address) for kind in (udp, tls, letter) for address in addresses] + [(lease, lab.HOME4)]
            control = pool.submit(attempt, site, tls, well.own4)
            started += [(second, *one, control, pool.submit(attempt, site, *one)) for one in clients]
    for second, kind, address, control, future in started:
        seconds, failure = future.result()
        if failure or seconds > SLOW_S + 4 * control.result()[0]:  # a redirected client connects twice
            failures.append((second, kind.__name__, address, failure or f"took {seconds:.1f} s"))
    return failures


# ---- faults ----

def without_an_osd(machine):
    sockets = [line.split() for line in lab.run_in("ceph", "ss", "-Hltnp").stdout.splitlines() if "ceph-osd" in line]
    process = sockets[0][5].split(",")[1]
    ports = ",".join(one[3].split(":")[-1] for one in sockets if f",{process}," in one[5])
    return site_faults.cut_outwards("back", f"to-{machine.space}", f"tcp dport {{ {ports} }}")


@contextlib.contextmanager
def cut_without_bfd(machine):
    """BGP comes back although BFD stays down, so BFD cannot report the cut that follows."""
    with site_faults.cut_outwards("router", f"to-{machine.space}", "udp dport 3784"):
        wait_for(lambda: machine.number not in site_lab.announced(), 20, "BFD to end the session")
        time.sleep(2)  # the other family's session ends within one BFD interval
        site_lab.wait_until_whole()
        with site_faults.cut_inwards("router", f"to-{machine.space}"), site_faults.cut_inwards(machine.space, "r0"):
            yield


def faults():
    """Yields the name of each fault, and a function that makes it for a machine."""
    def of_daemon(fault, daemon, machine):
        return fault(machine.pid(daemon))

    def of_link(fault, space, machine):
        return fault(space, f"to-{machine.space}")
    for daemon in *site_lab.DAEMONS, "bird", "keepalived":
        for fault in site_faults.hung, site_faults.slow:
            yield f"{daemon} {fault.__name__}", functools.partial(of_daemon, fault, daemon)
    for daemon in "controlplane", "front", "services":
        yield f"{daemon} full of descriptors", functools.partial(of_daemon, site_faults.without_descriptors, daemon)
    yield "controlplane full of calls", site_faults.at_quota
    yield "dataplane full of calls", lambda one: site_faults.filled(lambda: lab.client(server=one.own4))
    yield "front full of calls", lambda one: site_faults.filled(lambda: front_lab.turn(one.own4), most=120)
    for link, space in ("uplink", "router"), ("link to Ceph", "back"):
        for fault in (site_faults.silent, site_faults.delayed, site_faults.saturated, site_faults.cut_inwards,
                      site_faults.cut_outwards):
            yield f"{link} {fault.__name__}", functools.partial(of_link, fault, space)
    yield "uplink silent without BFD", cut_without_bfd
    yield "link to one OSD cut_outwards", without_an_osd
    for address in f"{lab.HOME4}/32", f"{lab.HOME6}/128":
        yield f"{address} deleted", lambda one, lost=address: site_faults.changed(one.space, f"ip address del {lost} dev r0", ":")
    for router in "11.0.8.254", "2a00:b10c:8::254":
        yield f"route by {router} deleted", lambda one, via=router: site_faults.changed(
            one.space, f"ip route del default via {via}", f"ip route add default via {via}")


def share_a_fault(site):
    """Ceph hangs for all machines. No route may change, because that would end the calls at the entrance."""
    with contextlib.ExitStack() as stack:
        calls = [stack.enter_context(calling(lab.ENTRANCE4, True)) for _ in range(9)]

        def is_undisturbed():
            for call in calls:
                carry(call)
            return site_lab.announced() == [1, 2, 3]
        with site_faults.hung(site.machines[0].pid("ceph")):
            lab.stays(is_undisturbed, WATCHED_S, "the routes")
            expect("machines without letters", ["letters" in one.told("site")["broken"] for one in site.machines], [True] * 3)
            site_lab.holder()
        lab.stays(is_undisturbed, PROMISED_S, "the routes")


def main(stack, selected):
    site = old_site.OldSite()
    traffic, late = history.Traffic(site.own, old_site.EPOCH_S, pause_s=3), []
    stack.callback(traffic.ends.set)
    for thread in traffic.threads:
        thread.start()
    for name, fault in faults():
        if not re.search(selected, name):
            continue
        traffic.cookies, traffic.tokens = shared_store.cookies(site.own[0].client(), 3), site.issue(16)
        victim = site_lab.holder()
        with fault(victim):
            failures = watch(site, site.machines[victim.number % 3])
            states = [one.relayctl("site").stdout for one in site.machines if failures and failures[-1][0] >= PROMISED_S]
        seconds = failures[-1][0] + 1 if failures else 0
        print(f"{victim}: {name}: {len(failures)} clients failed, and all are served after {seconds} s", flush=True)
        if seconds > PROMISED_S:
            late.append(name)
            print(*failures[-8:], *states, sep="\n")
        front_lab.release()
        site_lab.wait_until_well()
    if re.search(selected, "shared"):
        share_a_fault(site)
        print("a shared fault has changed no route, and has ended no call")
    traffic.tokens = site.issue(2)
    wait_for(lambda: not traffic.tokens, 30, "the last tokens")
    traffic.ends.set()
    for thread in traffic.threads:
        thread.join()
    traffic.check()
    site.check()
    expect(f"faults that cost more than {PROMISED_S} s", late, [])


with lab.namespace("client"), contextlib.ExitStack() as STACK:
    main(STACK, "".join(sys.argv[1:]))
