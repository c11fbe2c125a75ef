#!/usr/bin/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# limit: 300
# needs: build/tests/portmap_peer
"""Routers that let in what they are asked to, by PCP, NAT-PMP and UPnP (miniupnpd): a port is mapped, kept, mapped again when the
router has forgotten it, and given back; and two people reach each other directly because of it, where their NATs alone
would not let them.

    all, other == router (symmetric), miniupnpd == core == relay
    upnp, beside == router, miniupnpd           ==
    natpmp, denied, double (behind a second NAT), plain (a cone that maps nothing), each with a router of its own
"""
import pathlib
import signal
import subprocess
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
import calls
import lab
import pairs
import peer_program
from lab import check, expect

pairs.enter("all=mapped-symmetric other=@all natpmp=mapped-natpmp upnp=mapped-upnp beside=@upnp denied=mapped-denied"
            " double=mapped-double plain=cone public=none")
if lab.coturn():
    lab.skip("turnserver knows nothing of the native protocol")
PORT = 40000


def router(host):
    return f"{lab.LAB_NAME}-{pairs.host(host).routers[-1]}"


def let_in(host):
    """(outside port, inside address:port) of all that the router of a host lets in."""
    text = subprocess.run(["ip", "netns", "exec", router(host), "nft", "list", "chain", "inet", "mapping",
                           "prerouting_miniupnpd"],
                          text=True, capture_output=True, check=True).stdout
    words = [line.split() for line in text.splitlines() if "dnat" in line]
    return [(int(line[line.index("dport") + 1]), line[-1]) for line in words]


def restart(host):
    """The router loses its power, and has it again."""
    directory = f"{lab.LAB_DIR}/{pairs.host(host).routers[-1]}"
    subprocess.run(["bash", "-ec", f"""
        pid=$(cat {directory}/upnpd.pid)
        kill -KILL $pid
        while [ -e /proc/$pid ]; do sleep 0.01; done
        ip netns exec {router(host)} nft flush chain inet mapping prerouting_miniupnpd
        ip netns exec {router(host)} miniupnpd -f {directory}/upnpd.conf -P {directory}/upnpd.pid"""], check=True)


def start(host, port=PORT, lifetime=600):
    """A program that has its port mapped."""
    program = peer_program.Program("portmap_peer", host)
    program.wish("start", port=port, lifetime=lifetime)
    return program


def arrives(host, outside, port=PORT):
    """That what a stranger sends to the outside gets in."""
    with pairs.host("public").udp() as stranger, pairs.host(host).udp(port) as inside:
        stranger.sendto(b"hello", tuple(outside))
        return lab.receive(inside)[0] == b"hello"


@check("each protocol maps the port, the best one where there are several, and gives it back")
def protocols():
    for host, by in ("all", "PCP"), ("natpmp", "NAT-PMP"), ("upnp", "UPnP"):
        program = start(host)
        told = program.wait("mapped")
        expect(f"{host}: by", told["by"], by)
        expect(f"{host}: at", told["external"], [pairs.host(host).outside4, PORT])
        expect(f"{host}: router", told["router"][0], pairs.host(host).uplink["gateway4"])
        expect(f"{host}: a stranger gets in", arrives(host, told["external"]), True)
        settled = program.wait("settled")
        expect(f"{host}: nobody waits any more", settled["expected"], False)
        spoken = [name for name, one in settled["protocols"].items() if one["answer"] in ("spoken", "granted")]
        expect(f"{host}: spoken", spoken, ["PCP", "NAT-PMP", "UPnP"] if host == "all" else [by])
        program.ask("close", "closed")
        expect(f"{host}: what is left in the router", let_in(host), [])


def kept(host):
    """miniupnpd renews some mappings by taking the old rule away before it adds the new one."""
    return lab.wait_for(lambda: let_in(host), 1, f"the rule of {host} to be added again")


@check("a mapping is renewed before it ends, and ends by itself when nobody renews it")
def renewal():
    running = [start(host, lifetime=8) for host in ("all", "natpmp", "upnp")]
    for program in running:
        program.wait("mapped")
    lab.stays(lambda: all(kept(host) for host in ("all", "natpmp", "upnp")), 10, "a mapping that lives 8 s")
    for program, host in zip(running, ("all", "natpmp", "upnp")):
        expect(f"{host}: lets in", let_in(host), [(PORT, f"{pairs.host(host).address4}:{PORT}")])
        expect(f"{host}: was lost", program.count("lost"), 0)
        program.process.kill()  # without a word
        program.process.wait()
        peer_program.RUNNING.remove(program)
    # miniupnpd 2.3.9 grants at least 120 s by PCP (RFC 6887 15), whatever its min_lifetime says.
    for host, seconds in ("natpmp", 20), ("upnp", 20), ("all", 120):
        lab.wait_for(lambda host=host: not let_in(host), seconds, f"the mapping of {host} to end")


@check("a router that was started anew is asked again at once")
def restarted():
    for host in "all", "natpmp":
        program = start(host, lifetime=3600)
        program.wait("mapped")
        restart(host)
        lab.wait_for(lambda host=host: let_in(host), 10, f"another mapping at {host}")
        program.ask("close", "closed")


@check("two hosts of a LAN with the same port: the second one gets another port outside, also by UPnP")
def same_port():
    for host, beside in ("all", "other"), ("upnp", "beside"):
        first, second = start(host), None
        expect("first", first.wait("mapped")["external"][1], PORT)
        second = start(beside)
        outside = second.wait("mapped")["external"]
        assert outside[1] != PORT, outside
        expect("the second one is reached there", arrives(beside, outside), True)
        second.ask("close", "closed")
        expect("left", [port for port, _ in let_in(host)], [PORT])
        first.ask("close", "closed")


@check("mappings that are refused, and routers that speak none of the three: said with why, and not waited for")
def none():
    for host, answer, why in ("denied", "denied", "uthorized"), ("plain", "silent", "no answer"):
        program = start(host)
        settled = program.wait("settled")
        for name, one in settled["protocols"].items():
            expect(f"{host}: {name}", one["answer"], answer)
            assert why in one["why"], one
        expect(f"{host}: mapped", settled["external"], None)
        expect(f"{host}: expected", program.ask("status", "status")["expected"], False)


@check("once, for showing: what the router speaks")
def once():
    program = peer_program.Program("portmap_peer", "all")
    told = program.ask("protocols", "protocols", port=PORT, wait=900)
    expect("answers", {name: one["answer"] for name, one in told["protocols"].items()},
           {"PCP": "granted", "NAT-PMP": "spoken", "UPnP": "spoken"})
    lab.wait_for(lambda: not let_in("all"), 5, "the mapping to be given back")


@check("behind a second NAT a mapping is of no use, and is not told as one")
def double():
    program = start("double")
    program.wait("mapped")  # nobody has seen it from outside yet
    program.wish("observed", address=[pairs.host("double").outside4, PORT])
    expect("double NAT", program.wait("lost")["double_nat"], True)


# ---- calls ----

def person(name, host, *relay):
    calls.PLACES[name] = host
    made = calls.Run(name, "id", *relay)
    expect("exit of id", made.wait(10), 0)
    calls.CARDS[name] = made.events[0]["contact"]


def begin_calls():
    relay = "--relay", lab.RELAY4, "--relay-key", lab.status()["registration"]["relay_key"]
    for name, host in ("alice", "all"), ("bob", "plain"), ("carol", "double"):
        person(name, host, *relay)


def close_calls():
    calls.close_all()


def talk(caller, callee, *arguments, path="direct"):
    """Until both have been on that path for a second; the records of both."""
    answering = calls.answer(callee, "--once", "--in", "tone", "--out", "none", "-v", *arguments)
    calling = calls.call(caller, callee, "--in", "tone", "--out", "none", "-v", *arguments)
    for run in calling, answering:
        lab.wait_for(lambda run=run: [e for e in run.events if e["event"] == "status" and e["paths"] == path], 15,
                     f"{path}: {run.events}")
    calling.interrupt()
    expect("exits", (calling.wait(10), answering.wait(10)), (0, 0))
    return calling.record(), answering.record()


def won(record):
    """The way that was found."""
    return [one["step"] for one in record["search"] if one["state"] == "won"]


@check("symmetric and port-restricted NAT: a direct call, by a port that the router lets in, whoever calls; gone after Ctrl-C")
def direct():
    for caller, callee in ("alice", "bob"), ("bob", "alice"):
        for record in talk(caller, callee):
            expect(f"{caller} calls {callee}: by", won(record), ["mapped"])
            calls.direct_first(record)
        expect("what is left in the router", let_in("all"), [])


@check("behind two NATs a call goes the usual way, and nobody is sent to where the inner router thinks it is")
def double_call():
    for caller, callee in ("carol", "bob"), ("bob", "carol"):
        for record in talk(caller, callee):
            expect(f"{caller} calls {callee}: by", won(record), ["reflexive"])


@check("--no-port-mapping: the same two need the relay, and the router is not asked")
def unmapped():
    router_side = lab.Frames(pairs.host("all").routers[-1], "lan")
    one, _ = talk("alice", "bob", "--no-port-mapping", "--no-search", path="relay")
    expect("direct", one["ms"]["sent_direct"], None)
    asked = router_side.next(lambda packet: packet["destination_port"] in (5351, 1900), seconds=0.1)
    router_side.close()
    expect("questions to the router", asked, None)


@check("Ctrl-C while nobody calls gives the port back, too; and a router that does not answer then holds nobody up")
def interrupted():
    answering = calls.answer("alice", "--in", "tone", "--out", "none")
    lab.wait_for(lambda: let_in("all"), 5, "a mapping")
    answering.interrupt()
    expect("exit", answering.wait(10), 0)
    expect("what is left in the router", let_in("all"), [])
    answering = calls.answer("alice", "--in", "tone", "--out", "none")
    lab.wait_for(lambda: let_in("all"), 5, "a mapping")
    pid = int(open(f"{lab.LAB_DIR}/{pairs.host('all').routers[-1]}/upnpd.pid").readline())  # a longer one may have stood there
    subprocess.run(["kill", "-STOP", str(pid)], check=True)
    answering.process.send_signal(signal.SIGINT)
    expect("exit", answering.wait(10), 0)
    subprocess.run(["kill", "-CONT", str(pid)], check=True)


lab.AFTER_CHECK.append(close_calls)
begin_calls()
lab.run_checks()
