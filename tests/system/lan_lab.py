# SPDX-License-Identifier: BSD-3-Clause
"""People who have turned the LAN on, on hosts of pairs.py that share a router's bridge."""
import contextlib
import pathlib
import re
import shutil

import lab
import pairs
import people
from clients import Person

GROUPS, PORT = ("239.255.177.29", "ff12::b11d"), 17477


def ip(space, *words):
    done = lab.run_in(space, "ip", *words)
    assert done.returncode == 0, done.stderr
    return done.stdout


def link_local(host):
    return set(re.findall(r"fe80:[0-9a-f:]+", ip(host, "address")))


def make_island(family, *hosts):
    """Leaves each host one address and no router: an IPv4 one, or a link-local IPv6 one."""
    for number, host in enumerate(hosts, 1):
        ip(host, "address", "flush", "dev", "u0")
        ip(host, "address", "add", f"10.9.0.{number}/24" if family == 4 else f"fe80::{number}/64", "dev", "u0")


def keep_apart(host, apart):
    """Sets whether the bridge of this host's router passes frames between its first two hosts."""
    for port in "p1", "p2":
        ip(pairs.host(host).routers[0], "link", "set", port, "type", "bridge_slave", "isolated", "on" if apart else "off")


@contextlib.contextmanager
def own_names(*hosts):
    """Gives the hosts a name server on loopback that never answers. Yields a function that sets their /etc/hosts."""
    folders = [pathlib.Path("/etc/netns", f"{lab.LAB_NAME}-{host}") for host in hosts]

    def write(text):
        for folder in folders:
            (folder / "hosts").write_text(text)

    with contextlib.ExitStack() as stack:
        for host, folder in zip(hosts, folders):
            folder.mkdir(parents=True)
            stack.callback(shutil.rmtree, folder)
            stack.enter_context(lab.udp(host, "127.0.0.1", 53))
            (folder / "resolv.conf").write_text("nameserver 127.0.0.1\noptions timeout:1 attempts:1\n")
        write("")
        yield write


def person(host, *id_options, lan="on"):
    """Returns a person with a new identity."""
    made = Person(host, ends_by_kill=True)
    if lan:
        made.run("lan", lan)
    return made.identify(*id_options)


def contacts(first, second, *id_options):
    """Returns two people on these hosts who have stored each other's card."""
    one, other = person(first, *id_options), person(second, *id_options)
    one.add(other)
    other.add(one)
    return one, other


def talk(caller, callee, until="lan"):
    """Returns both programs of a call once each hears the other."""
    answering = callee.waits("answer", "--auto", "--once", *people.QUIET, until=until)
    calling = caller.start("call", callee.name, *people.QUIET)
    for side in calling, answering:
        lab.wait_for(lambda side=side: side.last("status").get("received", 0) >= 10, 15,
                     lambda: f"voice: {calling.events[-3:]} {calling.errors()} {answering.events[-3:]}")
    return calling, answering
