#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# limit: 300
# needs: build/npm/blindrelay.tgz build/tests/scenario_peer build/tests/busy_peer
"""C and Node have one inbox, one introduction and one fetch loop. web_lab.py draws the network."""
import json
import os
import re
import subprocess

import lab
import pairs
from fixtures import people, web_lab
from fixtures.clients.run import IDENTITIES
from fixtures.web_lab import Node, bob
from lab import check, expect

OPTIONS, BOB = web_lab.enter()
OPTIONS["timeout"] = 60
CONTACTS = int(os.environ.get("CONTACTS", 6000))
SCENARIO = lab.ROOT / "tests/interop/scenario.txt"
PLAYER = """void (clients = {}, options = $, play = async (who, command, ...words) => {
    const c = clients[who], card = clients[who == 'bob' ? 'alice' : 'bob']?.card;
    const show = m => m.type == 'receipt' ? 'receipt ' + m.state : [m.type, m.text ?? Buffer.from(m.bytes), 'from',
        m.from.name?.split('-')[0] ?? 'stranger', m.from.card == card ? 'with card' : 'without card'].join(' ');
    const send = async word => (await c.send(card, word[0] == '+' ? Buffer.from(word.slice(1)) : word)).state;
    if (command == 'send') return Promise.all(words.map(send));
    if (command == 'fetch') return (await fetched(c)).map(show);
    if (command == 'sent') return (await c.sent()).map(one => one.state);
    if (command == 'peek') for await (const m of c.receive()) return [show(m)];
    if (command == 'reopen') await c?.close(), clients[who] = await open({...options, store: who});
    else await (command == 'add' ? c.addContact('friend', card) : c.changeContact('friend', command));
    return [];
})"""


@check("the scenario gives its events in C")
def _():
    player = pairs.host("a").popen(lab.ROOT / "build/tests/scenario_peer", SCENARIO, OPTIONS["relay"], OPTIONS["key"],
                                   cwd=people.folder("scenario"))
    expect("exit", player.wait(200), 0)


@check("it gives the same events in Node")
def _():
    wanted, got = [line for line in SCENARIO.read_text().splitlines() if line and line[0] != "#"], []
    with Node() as node:
        node(PLAYER, OPTIONS)
        node("[await play('alice', 'reopen'), await play('bob', 'reopen')]")
        for line in wanted:
            if line[0] != ">":
                got += [line, *(f"> {event}" for event in node("play(...$)", line.split()))]
    expect("events", got, wanted)


@check("a store of release 0.3 gives the messages that its own release gave, and keeps its receipts")
def _():
    subprocess.run(["tar", "-C", people.place("app"), "-xf", lab.ROOT / "tests/compat/0.3.0/npm.tar.xz"], check=True)
    wanted, records = json.loads(people.place("app/old/messages.json").read_text()), people.place("app/old/records")
    with Node() as node:
        node("void (c = await open({store: 'old'}), loop = c.receive())")
        got = [node("(m = (await loop.next()).value, {...m, file: m.file && [m.file.name, await m.file.text()]})")
               for _ in wanted]
        friend = node("(await c.contacts())[0].identity")
        node("(await c.close(), m.done())")
    expect("messages", got, wanted)
    expect("files of handled messages", list(records.glob("message-*")), [])
    assert f"confirmed = {friend}" in (records / "contacts.marks").read_text()


@check("a waiting loop sends the receipt when the stranger becomes a contact")
def _():
    with Node() as node:
        card = node("(c = await open($)).card", {**OPTIONS, "store": "waits"})
        bob("send", "--later", card, "--text", "hello")
        node("void (loop = c.receive(), await loop.next(), loop.next(), await c.addContact('bob', $))", BOB)
        lab.wait_for(lambda: not bob("mail") and bob("sent")[-1]["state"] == "received", 60, "the receipt")


@check("texts that wait behind another one do not go to a removed contact")
def _():
    with Node() as node:
        node("(c = await open($)).addContact('bob', $)", {**OPTIONS, "store": "removes"}, BOB)
        expect("outcomes", node("""(sends = ['1', '2', '3'].map(text => c.send('bob', text).then(s => s.state, e => e.code)),
            await sends[0], await c.changeContact('bob', 'remove'), [await sends[0], await sends[2]])"""), ["stored", "invalid"])


@check("more texts than the engine has operations can wait, and close ends them")
def _():
    with Node() as node:
        node("""void (records = new Map, c = await open({...$, store: {
            list: async () => [...records.keys()], read: async name => records.get(name), tryLock: async () => async () => {},
            write: async changes => changes.forEach(([name, data]) => data ? records.set(name, data) : records.delete(name)),
        }}))""", OPTIONS)
        node("void (sends = Array.from({length: 1100}, () => c.send(c.card, 'x').then(s => s.state, e => e.code)))")
        expect("outcomes", node("(await sends[0], await c.close(), [...new Set(await Promise.all(sends))])"),
               ["stored", "stopped"])


@check("a new device gets more contacts than letters can hold, from relaycall and from Node")
def _():
    IDENTITIES["bot"], IDENTITIES["third"] = people.folder("bot") / "identity", people.folder("third") / "identity"
    card, people.HOSTS["third"] = web_lab.person("bot", "--app", web_lab.APP), "b"
    identity = IDENTITIES["bot"].read_text()
    web_lab.relaycall("bot", "id", "--relay", "127.0.0.1:9")  # the takeover writes to each contact whose relay answers
    subprocess.run([lab.ROOT / "build/tests/busy_peer", "contacts", IDENTITIES["bot"], "1", str(CONTACTS)], check=True)
    IDENTITIES["bot"].write_text(identity)
    with Node() as node:
        code = node("new Promise(onCode => joined = open({...$, join: {card: $, onCode}}))",
                    {**OPTIONS, "store": "second", "known": True}, card)
        web_lab.relaycall("bot", "devices", "add", code)
        node("(c = await joined).removeDevice('first')")
        joining = people.Run("third", "devices", "join", card).says("blindrelay-device:", seconds=60)
        node("c.addDevice($)", re.search(r"blindrelay-device:\S+", joining.said())[0])
        joining.ends(0, seconds=120)
        expect("messages", node("[await c.sent(), await fetched(c)]"), [[], []])
    assert people.place("third/contacts").read_bytes() == people.place("bot/contacts").read_bytes(), "the contacts differ"


@check("open tells of a new identity, and an export fills a cleared store")
def _():
    with Node() as node:
        options = {**OPTIONS, "store": "saved"}
        expect("first and second", [node("(c = await open($)).isNew", options) for _ in range(2)], [True, False])
        node("(await c.addContact('bob', $), saved = await c.export())", BOB)
        options["store"] = "cleared"
        expect("wrong code", node("open({...$, restore: () => ({...saved, recoveryCode: '12'})}).catch(e => e.reason)", options),
               "BAD_EXPORT")
        expect("restored", node("""(d = await open({...$, restore: () => saved}), await d.forgetRelays(),
            [d.isNew, d.card == c.card, (await d.contacts())[0].name])""", options), [False, True, "bob"])


@check("the identity of a failed open is new to the next one, and gives way to an export or to a first device")
def _():
    with Node() as node:
        with web_lab.offline():
            for store in "tunnel", "tunnel-restored", "tunnel-joined":
                expect(store, node("open($).catch(e => e.code)", {**OPTIONS, "store": store, "timeout": 1}), "unreachable")
        options = {**OPTIONS, "store": "tunnel"}
        expect("second and third", [node("(c = await open($)).isNew", options) for _ in range(2)], [True, False])
        code, _, number = node("new Promise(show => joined = open({...$, join: {card: c.card, onCode: (...all) => show(all)}}))",
                               {**OPTIONS, "store": "tunnel-joined"})
        expect("safety number", [node("c.checkDevice($)", code), len(number)], [number, 23])
        expect("joined", node("(await c.addDevice($), d = await joined, [d.isNew, d.card == c.card])", code), [False, True])
        expect("restored", node("(saved = await c.export(), d = await open({...$, restore: () => saved}), "
                                "[d.isNew, d.card == c.card])", {**OPTIONS, "store": "tunnel-restored"}), [False, True])
        bob("send", "--later", node("d.card"), "--text", "welcome back")
        expect("texts", node("(await fetched(d)).map(m => m.text)"), ["welcome back"])


def outdate_export(node, store):
    """Leaves an export in `saved`, removes a device, and closes the clients."""
    card = node("(c = await open($)).card", {**OPTIONS, "store": store})
    code = node("new Promise(onCode => joined = open({store: $, app: $, timeout: 60, join: {card: $, onCode}}))",
                store + "-laptop", web_lab.APP, card)
    node("(added = await c.addDevice($), d = await joined, saved = await c.export(), await c.removeDevice(added.id))", code)
    assert node("(await c.close(), await d.close(), c.card)") != card, "the keys have not changed"


@check("after new keys, open needs no network, and an outdated export gives a client that recovers")
def _():
    watched = "void (notices = [], c = await open({...$, restore: () => saved, onNotice: (_, why) => notices.push(why)}))"
    with Node() as node:
        outdate_export(node, "robbed")
        with web_lab.offline():
            # A store of release 0.4 has an earlier card in this record.
            people.place("app/robbed/records/published").write_text(json.dumps(BOB))
            node(watched, {**OPTIONS, "store": "robbed", "move": True, "timeout": 1})
            expect("offline", node("[[...notices], (await c.send($, 'x', {queue: true})).state]", BOB), [[], "queued"])
        for _ in range(2):
            node(watched, {**OPTIONS, "store": "found"})
            expect("notices", node("notices"), ["DEVICE_DISPLACED"])
        expect("wrong code", node("c.recover('12').catch(e => e.reason)"), "BAD_RECOVERY_CODE")
        for call in "c.receive().next()", "c.send(c.card, 'lost')":
            expect(call, node(call + ".catch(e => e.reason)"), "DEVICE_DISPLACED")
        node("(await open({store: 'found', timeout: 60})).recover(saved.recoveryCode)")
        node("fetched(c)")
        bob("send", "--later", node("c.card"), "--text", "welcome back")
        expect("texts", node("(await fetched(c)).map(m => m.text)"), ["welcome back"])
        with web_lab.offline():
            node(watched, {"store": "found", "timeout": 1})
            expect("notices after the recovery", node("notices"), [])


@check("offline, an export opens and recovers, but a new identity and a move fail each time")
def _():
    with Node() as node:
        outdate_export(node, "stolen")
        hasty = {**OPTIONS, "timeout": 1}
        with web_lab.offline():
            for options in 2 * [{"store": "unborn"}, {"store": "stolen", "move": True, "relay": "127.0.0.1:9"}]:
                expect(f"open with {options}", node("open($).catch(e => e.code)", hasty | options), "unreachable")
            node("void (c = await open({...$, restore: () => saved}))", {**hasty, "store": "train"})
            expect("recover", node("c.recover(saved.recoveryCode).catch(e => e.details.effect)"), "DEVICES_UNPUBLISHED")
        node("(await c.close(), fetched(c = await open({store: 'train', timeout: 60})))")
        bob("send", "--later", node("c.card"), "--text", "welcome back")
        expect("texts", node("(await fetched(c)).map(m => m.text)"), ["welcome back"])


lab.run_checks()
