#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""People whose network lets no UDP out call, write and send files all the same: relaycall reaches the relay by TLS,
through a proxy if there is one. So do lines for people who are away. A call goes on when UDP is blocked in the middle, and
when it is allowed again.

    alice: TCP to port 443 alone == core == relay with relay-front == core == bob: a cone NAT
"""
import contextlib
import os
import pathlib
import shutil

import calls
import lab
import pairs
from fixtures.connect_proxy import Proxy
from lab import check, expect

pairs.enter("alice=tcp-only bob=cone", delay=5, front_lines="enabled = yes", services_lines="enabled = yes")
if lab.coturn():
    lab.skip("turnserver knows nothing of the native protocol")

KEY = lab.status()["registration"]["relay_key"]
SOUND = "--in", "tone", "--out", "none"
for who in "alice", "bob":
    calls.PLACES[who] = who
    made = calls.Run(who, "id", "--relay", lab.RELAY4, "--relay-key", KEY)
    expect("exit of id", made.wait(10), 0)
    calls.CARDS[who] = made.events[0]["contact"]


def expect_asked(through, host):
    """The proxy was asked for the relay alone. Letters are looked for on its own port, too."""
    asked = set(through.asked)
    assert f"{host}:443" in asked and asked <= {f"{host}:443", f"{host}:3478"}, asked


def end():
    calls.close_all()


lab.AFTER_CHECK.append(end)


@contextlib.contextmanager
def proxy(number=1, **how):
    """What alice's relaycall is told to use. It stands in the core, at a port that her network lets through."""
    made = Proxy("core", f"11.0.8.{number}", 443, **how)
    os.environ["https_proxy"] = made.url
    try:
        yield made
    finally:
        os.environ.pop("https_proxy", None)
        made.close()


def talk(caller, callee, *arguments, seconds=1):
    """Both records of a call that went by the relay and lost nothing."""
    answering = calls.answer(callee, "--once", *SOUND)
    calling = calls.call(caller, callee, *SOUND, *arguments, "--duration", seconds)
    expect("exit of call", (calling.wait(30), calling.errors().count("no answer")), (0, 0))
    expect("exit of answer", answering.wait(10), 0)
    records = [run.record() for run in (calling, answering)]
    for record in records:
        expect("path", record["changes"][-1]["now"], ["relay"])
        expect("lost", record["voice"]["lost"], 0)
    return records


@check("a call from there")
def _():
    expect("relay by", [record["relay_by"] for record in talk("alice", "bob")], ["tls", "udp"])


@check("a call, a line and a file to there, through a proxy that wants a password")
def _():
    with proxy(user="al@ice:se cret") as through:
        expect("relay by", [record["relay_by"] for record in talk("bob", "alice")], ["udp", "tls"])
        folder, photo = pathlib.Path(calls.path("files")), pathlib.Path(calls.path("photo"))
        folder.mkdir()
        photo.write_bytes(os.urandom(300_000))
        listening = calls.Run("alice", "listen", "--dir", folder)
        expect("registered by", listening.event("registered")["by"], "tls")
        assert "through the proxy" in listening.errors(), listening.errors()
        for what in ("--text", "hello"), (photo,), ("--text", "by address", "--by-address"):
            sending = calls.Run("bob", "send", calls.CARDS["alice"], *what)
            expect(f"exit of send {what}", (sending.wait(30), sending.errors()), (0, ""))
        expect("file", pathlib.Path(listening.event("file")["path"]).read_bytes(), photo.read_bytes())
        expect("lines", [listening.event("text", n)["text"] for n in (1, 2)], ["hello", "by address"])
        expect_asked(through, lab.RELAY4)


def finish(who, *arguments):
    run = calls.Run(who, *arguments)
    assert run.wait(60) == 0, run.errors()
    return run.events[0]


@check("a line for somebody who is away, from there and to there through a proxy")
def _():
    finish("bob", "mail")  # leaves keys
    expect("result", finish("alice", "send", calls.CARDS["bob"], "--text", "for later")["result"], "kept")
    expect("text", finish("bob", "mail")["text"], "for later")
    with proxy(user="al@ice:se cret") as through:
        finish("alice", "mail")
        expect("result", finish("bob", "send", calls.CARDS["alice"], "--text", "thanks")["result"], "kept")
        expect("text", finish("alice", "mail")["text"], "thanks")
        expect_asked(through, lab.RELAY4)


@check("a relay whose name only the proxy can look up")
def _():
    names = pathlib.Path("/etc/netns", f"{lab.LAB_NAME}-alice")  # mounted over /etc where her programs run
    names.mkdir(parents=True)
    try:
        (names / "hosts").write_text("127.0.0.1 localhost\n")
        (names / "resolv.conf").write_text("nameserver 127.0.0.1\n")  # nobody is there
        with proxy(names={"relay.test": lab.RELAY4}) as through:
            listening = calls.Run("alice", "listen", "--relay", "Relay.test")
            expect("registered by", listening.event("registered")["by"], "tls")
            sending = calls.Run("bob", "send", calls.CARDS["alice"], "--text", "hello")
            expect("exit of send", (sending.wait(30), sending.errors()), (0, ""))
            checked = calls.Run("alice", "netcheck", "relay.test")
            expect("exit of netcheck", checked.wait(10), 0)
            seen = checked.events[0]["relay"]
            expect("netcheck", (seen["by"], seen["tls_port"], seen["address"]), ("tls", 443, "relay.test:3478"))
            expect_asked(through, "relay.test")
            os.environ["no_proxy"] = "test"
            checked = calls.Run("alice", "netcheck", "relay.test")
            expect("exit without the proxy", checked.wait(10), 3)
            assert "cannot be found" in checked.errors(), checked.errors()
    finally:
        os.environ.pop("no_proxy", None)
        shutil.rmtree(names)
        with contextlib.suppress(OSError):  # others are there
            names.parent.rmdir()


@contextlib.contextmanager
def blocked(host, packets="meta l4proto udp"):
    """Its router drops these packets meanwhile."""
    router = pairs.host(host).routers[0]
    rules = ("add table ip gate; add chain ip gate every { type filter hook forward priority -10; };"
             f"add rule ip gate every {packets} drop")
    expect("nft", lab.run_in(router, "nft", rules).stderr, "")
    try:
        yield
    finally:
        expect("nft", lab.run_in(router, "nft", "delete table ip gate").stderr, "")


@check("UDP is blocked in the middle of a call, and allowed again: the call goes on")
def _():
    answering = calls.answer("alice", "--once", *SOUND)
    calling = calls.call("bob", "alice", *SOUND)
    calling.event("answered")

    def heard():
        return [[e for e in run.events if e.get("event") == "status"][-1]["received"] for run in (calling, answering)]

    def goes_on(why, frames):
        before = heard()
        lab.wait_for(lambda: all(now > then + frames for now, then in zip(heard(), before)), 15, f"voice of both {why}")
    calling.event("status")
    answering.event("status")
    with blocked("bob"):
        lab.wait_for(lambda: "by TLS on port 443" in calling.errors(), 10, "TLS")
        goes_on("by TLS", 60)
    lab.wait_for(lambda: "works again" in calling.errors(), 20, "UDP")
    goes_on("by UDP, also when the TLS connection is closed", 200)
    calling.interrupt()
    expect("exits", (calling.wait(10), answering.wait(10)), (0, 0))
    record = calling.record()
    expect("end", (record["ended"], record["relay_by"]), ("by_self", "udp"))
    lab.timed("move-gap-tls", record["voice"]["longest_gap_ms"], 4000)


@check("UDP is blocked in one direction in the middle of a call: it goes on by TLS, or the user is told that TLS is closed")
def _():
    answering = calls.answer("alice", *SOUND)
    for direction in "oifname", "iifname":
        calling = calls.call("bob", "alice", *SOUND)
        calling.event("status")
        with blocked("bob", f"{direction} wan meta l4proto udp"):
            if direction == "oifname":
                closed = "add table ip tls; add chain ip tls out { type filter hook output priority 0; };" \
                         "add rule ip tls out tcp flags syn reject with tcp reset"
                expect("nft", lab.run_in("bob", "nft", closed).stderr, "")
                lab.wait_for(lambda: "your voice does not reach the relay by UDP, and" in calling.errors(), 10, calling.errors)
                expect("nft", lab.run_in("bob", "nft", "delete table ip tls").stderr, "")
            lab.wait_for(lambda: "by TLS on port" in calling.errors(), 10, calling.errors)
            (answering if direction == "oifname" else calling).hears(25)
            calling.interrupt()
            expect("end", (calling.wait(10), calling.record()["relay_by"]), (0, "tls"))
        expect("warnings", calling.errors().count("your voice"), int(direction == "oifname"))


@check("a proxy that refuses, one that wants a password, none where it should be, a dead front: the message says so")
def _():
    def call(words):
        return words, calls.call("alice", "bob", *SOUND, "--timeout", 7)
    lab.shell("lab_stop front KILL")
    with contextlib.ExitStack() as proxies:
        proxies.enter_context(proxy(1, answers="403 Forbidden"))
        made = [call("by UDP, and the proxy refuses connections to the relay (403)")]
        proxies.enter_context(proxy(2, user="somebody:else"))
        os.environ["https_proxy"] = "11.0.8.2:443"
        made.append(call("by UDP, and the proxy requires a login: add USER:PASSWORD@"))
        os.environ["https_proxy"] = "http://somebody:wrong@11.0.8.2:443"
        made.append(call("by UDP, and the proxy refuses the user name or password"))
        os.environ["https_proxy"] = "HTTP://11.0.8.3:443/"
        made.append(call("by UDP, and the proxy set in https_proxy cannot be reached"))
        os.environ["no_proxy"] = "localhost, 11.0.0.0/24"
        made.append(call("by UDP, and its host refuses TLS"))
        del os.environ["no_proxy"]
        for words, calling in made:
            expect(f"exit where {words}", calling.wait(30), 3)
            assert words in calling.errors(), calling.errors()


lab.run_checks()
