#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# limit: 300
# needs: build/npm/blindrelay.tgz
"""The npm package keeps the promises of docs/users/applications.md in Node. web_lab.py draws the network."""
import base64
import contextlib
import gzip
import json
import os
import pathlib
import re
import resource
import select
import socket
import ssl
import subprocess
import threading

import lab
import pairs
from fixtures import authority, front_lab, mesh_lab, people, web_lab
from fixtures.web_lab import TEXT, Node, bob, bobs_mail
from lab import check, expect

OPTIONS, BOB = web_lab.enter(by_npm=True)
OPTIONS["timeout"] = 30


def opened(store, **more):
    node = Node()
    node.card = node("(c = await open($)).card", {**OPTIONS, "store": store, **more})
    return node


def texts(node):
    return node("(await fetched(c)).filter(m => m.type == 'text').map(m => m.text)")


@check("the tarball is smaller than 400 KB, besides Node's one copy of the module")
def _():
    copy = base64.b64encode((lab.ROOT / "build/npm/package/blindrelay.wasm.br").read_bytes())
    size = len(gzip.compress(gzip.decompress((lab.ROOT / "build/npm/blindrelay.tgz").read_bytes()).replace(copy, b"", 1)))
    assert size <= 400_000, size


@check("the README links to no other file, and a git URL gives the same entries")
def _():
    package = people.place("app/node_modules/blindrelay")
    expect("links", re.findall(r"\]\((?!#|https:)[^)]*", (package / "README.md").read_text()), [])
    packed, top = (json.loads((folder / "package.json").read_text()) for folder in (package, lab.ROOT))
    for key in top.keys() - {"files", "scripts"}:
        expect(key, top[key], packed[key])


@check("a bundle for Node runs without node_modules")
def _():
    for form, name in ("cjs", "bot.cjs"), ("esm", "bot.mjs"):
        program = f"import {{open}} from 'blindrelay'; open({json.dumps({**OPTIONS, 'store': 'bot'})}).then(c => c.close())"
        subprocess.run([lab.ROOT / "build/npm/package/node_modules/.bin/esbuild", "--bundle", "--platform=node",
                        "--log-level=error", f"--format={form}", f"--outfile=../bundle/{name}"],
                       input=program.encode(), cwd=people.place("app"), check=True)
        done = pairs.host("a").run("node", name, cwd=people.place("bundle"), timeout=90)
        assert done.returncode == 0, done.stderr[-500:]


@check("the manual's program answers a text and a file")
def _():
    program = re.search(r"```js\n(.*?)```", pathlib.Path(lab.ROOT, "docs/users/applications.md").read_text(), re.S)[1]
    assert program.count("\n") <= 10, "more than ten lines"
    file, came = people.file("Grüße 1.bin", web_lab.SIZE), []
    with Node(program, env={**os.environ, "RELAY": OPTIONS["relay"], "KEY": OPTIONS["key"], "FRIEND": BOB}) as node:
        bob("contacts", "add", "echo", node.line())
        bob("send", "echo", "--text", TEXT)
        bob("send", "--later", "echo", file)
        lab.wait_for(lambda: came.extend(bobs_mail()) or len(came) == 3, 120, lambda: f"three messages: {came}")
        expect("texts", [one.get("text") for one in came], ["hello", TEXT, None])
        assert (people.place("files") / file.name).read_bytes() == file.read_bytes(), "the file differs"
        lab.wait_for(lambda: not bobs_mail() and {one["state"] for one in bob("sent")} == {"received"}, 60, "receipts")


@check("a stranger sends its card once; texts and bytes keep their order, and get receipts")
def _():
    with opened("alice") as node:
        ids = node("Promise.all(['1', Uint8Array.of(0, 255), '', '3'].map(async m => (await c.send($, m)).id))", BOB)
        card, *came = bobs_mail()
        expect("card", card["card"], node.card)
        expect("contents", [one.get("text", one.get("base64")) for one in came], ["1", "AP8=", "", "3"])
        bob("contacts", "add", "alice", card["card"])
        bobs_mail()
        expect("receipts", node("(await fetched(c)).map(m => [m.id, m.state])"), [[one, "received"] for one in ids])
        node("(d = await open($), await d.send(c.card, new Uint8Array(14580).fill(7)))", {**OPTIONS, "store": "dave"})
        expect("bytes", node("(await fetched(c)).map(m => [m.bytes.length, m.bytes[9], m.from.card == d.card])"),
               [[14580, 7, True]])
        node("(loop = c.receive().next(), await d.close(), await c.close(), await loop)")
        node.process.stdin.close()
        expect("exit after close", node.process.wait(20), 0)


@check("a message outlives kill -9 until it is handled, and of two processes one gets it")
def _():
    with opened("alice") as second:
        with opened("alice") as first:
            first("void (next = c.receive().next())")
            lab.wait_for(lambda: re.search(r"services_waiting\s+[1-9]", pairs.relay(1).ctl("stats", "-a").stdout), 30, "a pull")
            bob("send", "--later", "alice", "--text", "keep me")
            expect("first", first("(await next).value.text"), "keep me")
            expect("second", texts(second), [])
            for node in first, second:
                node("void (sends = Promise.all([1, 2, 3].map(n => c.send($, `at once`))))", BOB)
            ids = {one["id"] for node in (first, second) for one in node("sends")}
            assert ids <= {one["id"] for one in first("c.sent()")}, "one process has overwritten the other's outbox"
        expect("arrived", len(bobs_mail()), 6)
        expect("after the crash", texts(second), ["keep me"])
        expect("again", texts(second), [])


@check("a loop that is aborted while it reads a message leaves it for the next loop")
def _():
    with Node() as node:
        card = node("""(records = new Map, stop = new AbortController, c = await open({...$, store: {
            list: async () => [...records.keys()],
            async read(name) {
                if (Buffer.from(records.get(name) ?? []).includes('"text":"unread"')) stop.abort();
                return records.get(name);
            },
            write: async changes => changes.forEach(([name, data]) => data ? records.set(name, data) : records.delete(name)),
            tryLock: async () => async () => {},
        }})).card""", OPTIONS)
        bob("send", "--later", card, "--text", "unread")
        expect("the aborted loop", node("c.receive({signal: stop.signal}).next()"), {"done": True})
        expect("the next loop", texts(node), ["unread"])


@check("a store that cannot write stops the client, and the letter stays at the relay")
def _():
    bob("send", "--later", "alice", "--text", "full disk")
    with opened("alice") as node:
        resource.prlimit(node.process.pid, resource.RLIMIT_FSIZE, (64, 64))
        assert node("failure(fetched(c))").startswith("failed: the client has stopped")
    with opened("alice") as node:
        expect("texts", texts(node), ["full disk"])


@check("applications stay apart")
def _():
    plain = web_lab.person("plain")
    with opened("other", app="org.example.other") as node:
        for card in BOB, plain:
            assert "another application" in node("failure(c.send($, 'x'))", card)
        assert "another application" in node("failure(open($))", {**OPTIONS, "store": "other"})
        expect("the same id", node("(await open({store: 'other', app: ' ORG.Example.Other '})).card"), node.card)
        for who in "bob", "plain":
            people.Run(who, "send", node.card, "--text", "x").ends(2, "another application")
            people.Run(who, "contacts", "add", "other", node.card).ends(1, "another application")
        expect("the card's version, which released programs refuse", base64.urlsafe_b64decode(node.card[11:15])[0], 130)


@check("Node joins an identity of relaycall, takes the first place, and adds a device")
def _():
    card = web_lab.person("erin", "--app", OPTIONS["app"])
    joining = "new Promise(onCode => joined = open({...$, join: {card: $, onCode}}))"
    with Node() as node:
        people.Run("erin", "devices", "add", node(joining, {**OPTIONS, "store": "erin"}, card)).ends(0)
        expect("card", node("(c = await joined).card"), card)
        bob("send", card, "--text", "to both")
        expect("texts", texts(node), ["to both"])
        people.Run("erin", "mail").ends(0, "to both")
        node("c.removeDevice('first')")
        added = node("c.addDevice($)", node(joining, {"store": "erin2"}, card))
        expect("devices", node("(d = await joined).devices()"), [{"id": "first", "current": False}, {**added, "current": True}])
        node("(e = await open($), await e.send(c.card, Uint8Array.of(7)))", {**OPTIONS, "store": "fred"})
        for client in "cd":
            expect("bytes", node(f"(await fetched({client})).map(m => [m.bytes[0], m.from.card == e.card])"), [[7, True]])
        assert "not a device code" in node("failure(c.addDevice($))", BOB)
        node("void c.receive().next()")
        lab.wait_for(lambda: re.search(r"services_waiting\s+[1-9]", pairs.relay(2).ctl("stats", "-a").stdout), 30, "a pull")
        node("(await d.removeDevice('first'), await e.send(d.card, 'mine'), await new Promise(go => setTimeout(go, 1000)))")
        expect("beside the former first device's waiting pull", node("(await fetched(d)).map(m => m.text)"), ["mine"])


@check("names lead to Node and to relaycall, within their application")
def _():
    with opened("alice") as node:
        address = node("(await c.claimName(' Alice ')).address")
        bob("send", "--later", address, "--text", "by name")
        expect("texts", texts(node), ["by name"])
        node("(d = await open({store: 'dave'}), d.send($, 'found'))", bob("name", "claim", "bob")[0]["address"])
        expect("at bob", bobs_mail()[-1]["text"], "found")
        expect("owner", node("(await d.findName('alice')).card"), node.card)
        assert node("failure((await open({store: 'other'})).send('@alice', 'x'))").startswith("peer:")
        assert node("failure(d.claimName('alice'))").startswith("peer:")
        node("(await c.giveName('alice', d.card), d.claimName('alice'))")
        expect("names", node("(await d.names()).map(one => one.name)"), ["@alice"])
        expect("released", node("(await d.releaseName('alice'), d.names())"), [])


@check("a card with a contact's keys and another relay is used only after replaceContact")
def _():
    with opened("stays") as node:
        node("c.addContact('mover', $)", web_lab.person("mover", "--app", OPTIONS["app"]))
        moved = web_lab.person("mover", "--relay", pairs.relay(1).address4, "--relay-key", OPTIONS["key"])
        said = node("failure(c.send($, 'no'))", moved)
        assert str(said).startswith("invalid") and "replaceContact" in said, said
        node("(await c.replaceContact('mover', $), await c.send($, 'at the new relay'))", moved, moved)
        people.Run("mover", "mail").ends(0, "at the new relay")


@check("each failure has its reason code, also with every sentence replaced by x")
def _():
    codes = re.findall(r"^(?:ROW|ASIDE)\((\w+)", pathlib.Path(lab.ROOT, "endpoint/reasons.def").read_text(), re.M)
    terse = {**OPTIONS, "store": "terse", "sentences": dict.fromkeys(codes, "x")}
    people.HOSTS["absent"] = "b"
    absent = web_lab.relaycall("absent", "id", "--app", web_lab.APP, "--relay", OPTIONS["relay"])[0]["contact"]
    with opened(**terse) as node:
        def fails(call, value):
            return node(call + ".catch(e => [e.code, e.reason, e.details.effect, e.details.name, e.message])", value)
        expect("no contact", fails("c.send($, 'a')", "nobody"), ["invalid", "UNKNOWN_RECIPIENT", None, "nobody", "x"])
        expect("no prekeys", fails("c.send($, 'a')", absent), ["peer", "NO_PREKEYS", None, None, "x"])
        expect("no name", fails("c.findName($)", "@nobody"), ["peer", "NAME_MISSING", "NAME_FAILED", "nobody", "x"])
        expect("another key", fails("open($)", {**terse, "store": "misled", "key": mesh_lab.key(pairs.relay(2))}),
               ["unreachable", "WRONG_RELAY_KEY", None, None, "x"])


@check("wrong input names its cause")
def _():
    with opened("alice") as node:
        for call, cause in {"c.send('nobody', 'x')": "no contact", "c.send(7, 'x')": "recipient", "c.send(c.card, 7)": "type",
                            "c.send(c.card, 'ü'.repeat(7291))": "14,580", "c.send(c.card, 'a\\0b')": "NUL",
                            "c.addContact('x', c.card.slice(0, -3))": "incomplete", "open({})": "store",
                            f"open({{store: 'alice', relay: '127.0.0.1', key: '{OPTIONS['key']}'}})": "option move"}.items():
            said = node(f"failure({call})")
            assert said.startswith("invalid") and cause in said and "relaycall" not in said, said
        expect("the card afterwards", node("(await open({store: 'alice'})).card"), node.card)
        assert "another key" in node("failure(open($))", {**OPTIONS, "store": "x", "key": mesh_lab.key(pairs.relay(2))})


def pass_first_answer(client, relay):
    """Copies a TLS connection until the node body has come, which follows the client's second flight."""
    sends = answer_size = 0
    while answer_size < 350:
        source = select.select([client, relay], [], [])[0][0]
        data = source.recv(65536)
        (relay if source is client else client).sendall(data)
        sends += source is client and len(data) > 6  # ChangeCipherSpec alone is no flight
        answer_size += len(data) if source is relay and sends > 1 else 0


@check("a server with another TLS key gets only GET /v1/node, also if it takes over after the relay's answer")
def _():
    context, requests, to_relay = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), [], front_lab.unchecked()
    authority.Certificate(None, "relay.lab", subject="relay.lab").write(people.place("chain"), people.place("key"))
    context.load_cert_chain(people.place("chain"), people.place("key"))
    to_relay.set_alpn_protocols(["http/1.1"])
    with lab.namespace("a"):
        listener = socket.create_server(("127.0.0.1", 443))
        asked = to_relay.wrap_socket(socket.create_connection((OPTIONS["relay"], 443)))
        relay = socket.socket()
    asked.sendall(b"GET /v1/node HTTP/1.0\r\n\r\n")
    genuine = asked.makefile("rb").read()

    def serve():
        with listener.accept()[0] as client, relay:
            relay.connect((OPTIONS["relay"], 443))
            pass_first_answer(client, relay)
        while True:
            with contextlib.suppress(OSError), context.wrap_socket(listener.accept()[0], server_side=True) as client:
                requests.append(client.recv(4096)[:12])
                client.sendall(genuine)
    threading.Thread(target=serve, daemon=True).start()
    with Node() as node:
        assert "another key" in node("failure(open($))", {**OPTIONS, "store": "y", "relay": "127.0.0.1"})
    expect("requests", sorted(set(requests) - {b""}), [b"GET /v1/node"])


@check("a waiting client outlives a restart of relay-services, which changes the TLS key")
def _():
    with opened("alice") as node:
        node("(await fetched(c), void (next = c.receive().next()))")
        pairs.relay(1).shell("lab_stop services KILL; lab_services_start")
        bob("send", "--later", "alice", "--text", "back")
        expect("text", node("(await next).value.text"), "back")


@check("the second relay serves alone if the first is gone")
def _():
    with opened("second", relay="127.0.0.2", timeout=1, secondRelay=OPTIONS) as node:
        expect("texts", texts(node), [])


@check("two tokens pay for many letters at the own relay and at another one, and each letter opens")
def _():
    own, tokens = pairs.relay(1), people.place("tokens")
    own.configure("[registration]", "[registration]\nadmission = token")
    own.shell("lab_stop services; lab_controlplane_stop; lab_controlplane_start; lab_services_start")
    request, answer = people.place("request"), people.place("answer")
    bob("token", "request", "2", request)
    answer.write_text(own.ctl("token", "issue", str(request)).stdout)
    bob("token", "take", request, answer, tokens)
    with opened("payer", tokens=tokens.read_text()) as node:
        for text in "abc":
            node("[await c.send(c.card, $), await c.send($, $)]", text, BOB, text)
        expect("here", texts(node), list("abc"))
        expect("there", [one["text"] for one in bobs_mail() if "text" in one], list("abc"))
    with opened("payer") as node:
        assert node("failure(c.send(c.card, 'd'))").startswith("tokens:")


lab.run_checks()
