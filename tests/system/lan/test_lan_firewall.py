#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# limit: 240
"""Each host has a stateful firewall that admits one UDP port.

    a == bridge == b     IPv4 alone          c, d: link-local IPv6 alone == bridge == e -- router -- relay
"""
import calls
import lab
import pairs
from fixtures import lan_lab, mesh_lab, people
from fixtures.clients import Person
from fixtures.clients.run import BUILDS
from lab import check, expect

RULES = """table inet host {
chain in {
type filter hook input priority 0; policy drop
ct state established,related accept; iif lo accept; meta l4proto { ipv6-icmp, igmp } accept; udp dport 17477 accept
}
}
"""
pairs.enter("a=cone b=@a e=cone c=@e d=@e")
if lab.coturn():
    lab.skip("turnserver knows nothing of the native protocol")
lab.AFTER_CHECK.append(calls.end)
lan_lab.make_island(4, "a", "b")
lan_lab.make_island(6, "c", "d")
for name in "abcde":
    pairs.host(name).run("nft", "-f", "-", input=RULES).check_returncode()


def other_user(host):
    """Returns a person whose programs run under another user id. The capability lets them reach the lab's files."""
    made = Person(host, ends_by_kill=True)
    program, BUILDS[made.name] = made.folder / "relaycall", made.folder
    program.write_text("#!/bin/sh\nexec setpriv --reuid 65534 --inh-caps +dac_override --ambient-caps +dac_override "
                       f'"{lab.LAB_BIN}/relaycall" "$@"\n')
    program.chmod(0o755)
    made.run("lan", "on")
    return made.identify()


def converse(here, there):
    (alice, bob), carol = lan_lab.contacts(here, there), other_user(there)
    alice.add(carol)
    carol.add(alice)
    listening = {alice: alice.waits("listen"), bob: bob.waits("listen", "--dir", bob.folder), carol: carol.waits("listen")}
    call = lan_lab.talk(alice, bob)
    texts = (alice, bob), (alice, carol), (carol, alice)
    for sending in [sender.start("send", receiver.name, "--text", sender.name) for sender, receiver in texts]:
        sending.ends(0)
    for sender, receiver in texts:
        expect("text", listening[receiver].event("text")["text"], sender.name)
    mesh_lab.hang_up(*call)
    file = people.file(f"from-{here}", 300_000)
    alice.send(bob, file)
    assert (bob.folder / file.name).read_bytes() == file.read_bytes(), "the file has changed"


check("several programs and users of a host call and write at once over IPv4")(lambda: converse("a", "b"))
check("they do so over link-local IPv6")(lambda: converse("c", "d"))


@check("two neighbours borrow one uplink, and so does a second user of one host")
def _():
    relay = "--relay", pairs.relay().address4, "--relay-key", mesh_lab.key(pairs.relay())
    (lender, bob), carol = lan_lab.contacts("e", "c", *relay), lan_lab.person("d", *relay)
    lender.add(carol)
    carol.add(lender)
    lender.waits("listen", "--lend", until="lending")
    listening = bob.waits("listen", "--borrow", until="registered")
    carol.run("send", bob.card, "--now", "--borrow", "--text", "there")
    expect("text", listening.event("text")["text"], "there")

    # A second loan to the same host takes the next port.
    pairs.host("e").run("nft", "add rule inet host in udp dport 17478-17480 accept").check_returncode()
    dave = lan_lab.person("c", *relay)
    lender.add(dave)
    dave.add(lender)
    dave.run("send", bob.card, "--now", "--borrow", "--text", "again")
    expect("text", listening.event("text", 2)["text"], "again")


lab.run_checks()
