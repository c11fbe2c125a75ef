#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# limit: 400
# needs: build/npm/blindrelay.tgz build/asan/tests/application
"""Files on demand, a slow link and the outbox, in Node and in C. web_lab.py draws the network."""
import base64
import hashlib
import os
import pathlib
import time

import lab
import pairs
from fixtures import people, web_lab
from fixtures.clients import Application, Person
from fixtures.web_lab import Node, bob, bobs_mail
from lab import check, expect
from native_keys import blake3

OPTIONS, BOB = web_lab.enter()
OPTIONS["timeout"] = 60
PHOTO, LARGE = people.file("photo.jpg", 300_000), people.file("large", 10_000_000)
LOOP = "void (got = [], ended = (async () => { for await (const m of c.receive({once: $})) got.push(m); })())"


def until(node, expression):
    return lab.wait_for(lambda: node(expression), 90, expression)


def in_c(name):
    user = Person("a", pairs.relay(1), "--app", web_lab.APP, name=name)
    user.run("contacts", "add", "bob", BOB)
    user.run("mail")
    return user


def await_receipts():
    lab.wait_for(lambda: not bobs_mail() and {one["state"] for one in bob("sent")[-2:]} == {"received"}, 90, "receipts")


@check("Node sees name, type and size first; it cancels, streams, downloads and discards")
def _():
    options = {**OPTIONS, "store": "asks", "files": "ask"}
    with Node() as node:
        node("void (c = await open($), d = await open($), data = fs.readFileSync($))", options, {**OPTIONS, "store": "d"}, PHOTO)
        sent = node("d.send(c.card, new File([data], '.a.jpg', {type: 'image/jpeg; q=1'}))")["id"]
        expect("offer",
               node("(await fetched(c)).map(m => [m.type, id = m.id, m.name, m.mediaType, m.size, m.from.card == d.card])"),
               [["offer", sent, "_a.jpg", "image/jpeg", 300_000, True]])
        expect("after a restart", node("(await c.close(), c = await open($), (await c.files()).map(f => f.id))", options), [sent])
        expect("cancelled", node("""(stop = new AbortController,
            c.download(id, {signal: stop.signal, onProgress: () => stop.abort()}).catch(e => e.code))"""), "stopped")
        node("void (paused = [], stream = c.stream(id, {onProgress: done => paused.push(done)}))")
        until(node, "paused.length")
        expect("download", node("""(steps = [], f = await c.download(id, {onProgress: (...step) => steps.push(step)}),
            [f.name, data.equals(Buffer.from(await f.arrayBuffer())), steps[0], steps.at(-1)])"""),
               ["_a.jpg", True, [65520, 300_000], [300_000, 300_000]])
        expect("a stream without a reader", node("paused"), [65520])
        assert node("data.equals(Buffer.from(await new Response(stream).arrayBuffer()))")
        node("(await c.addContact('d', d.card), await fetched(c), fs.cpSync('asks/records', 'copy/records', {recursive: true}))")
        expect("early receipts", node("fetched(d)"), [])
        with web_lab.offline():
            expect("discarded", node("(await c.discard(id), [await c.files(), await c.download(id).catch(e => e.reason)])"),
                   [[], "FILE_UNKNOWN"])
        expect("receipt", node("(await fetched(c), await fetched(d)).map(m => [m.id, m.state])"), [[sent, "received"]])
        expect("at the relay", node("(await open({store: 'copy'})).download(id).catch(e => e.reason)"), "FILE_LOST")


@check("a file that exceeds the store or the limit waits, and texts go on")
def _():
    with Node() as node:
        node("""void (records = new Map, most = 250_000, notices = [], options = {...$,
            onNotice: (_, why) => notices.push(why), store: {
            list: async () => [...records.keys()], read: async name => records.get(name), tryLock: async () => async () => {},
            async write(changes) {
                if (changes.some(([, data]) => data?.length > most)) throw new DOMException('full', 'QuotaExceededError');
                changes.forEach(([name, data]) => data ? records.set(name, data) : records.delete(name));
            },
        }}, c = await open(options), notices.length = 0)""", OPTIONS)
        node("c.send(c.card, new File([fs.readFileSync($)], 'a', {type: 'a/b'}))", PHOTO)
        came = "(await fetched(c)).filter(m => m.type != 'receipt').map(m => m.text ?? [m.file.size, m.mediaType])"
        expect("full", node(f"[{came}, notices.at(-1)]"), [[], "STORAGE_FULL"])
        expect("text", node(f"(await c.send(c.card, 'x'), {came})"), ["x"])
        expect("limit", node(f"(most = 1e6, c = await open({{...options, limit: 9}}), [{came}, notices.at(-1)])"),
               [[], "OVER_LIMIT"])
        expect("with space", node(f"(c = await open(options), {came})"), [[300_000, "a/b"]])
        node(f"(most = 250_000, notices.length = 0, {LOOP}, c.send(c.card, new File([fs.readFileSync($)], 'b')))", False, PHOTO)
        until(node, "notices.includes('STORAGE_FULL')")
        node("(most = 1e6, c.retry())")
        until(node, "got.some(m => m.file?.name == 'b')")


@check("a stranger's large file stays out of memory, and outlasts its message, also as a slice and in a worker")
def _():
    video = people.file("video", 24 << 20)
    with Node(env={**os.environ, "NODE_OPTIONS": "--expose-gc"}) as node:
        # The collector runs at each measurement, so only what the client holds counts.
        node("""void (held = () => (gc(), gc(), process.memoryUsage().arrayBuffers), most = 0, c = await open($),
            fs.mkdirSync('bot/incoming'), fs.writeFileSync('bot/incoming/left-by-a-crash', 'x'))""", {**OPTIONS, "store": "bot"})
        bob("send", "--later", node("c.card"), video)
        node("""void (before = held(), watch = setInterval(() => most = Math.max(most, held()), 500),
            [{file}] = await fetched(c), clearInterval(watch), await c.close())""")
        assert node("Math.max(most, held()) - before") < 12 << 20, node("[most, held(), before]")
        expect("left in the store", [one for names in ("*/message-*", "incoming/*")
                                     for one in people.place("app/bot").glob(names)], [])
        expect("hash", node("(await import('node:crypto')).hash('sha256', await file.bytes())"),
               hashlib.sha256(video.read_bytes()).hexdigest())
        node("void (part = file.slice(-9).slice(2, 6), file = undefined, held())")
        expect("slice", node("[...await part.bytes()]"), list(video.read_bytes()[-7:-3]))
        echo = """const {parentPort} = await import('node:worker_threads');
            parentPort.on('message', async blob => parentPort.postMessage(await blob.bytes()))"""
        expect("in a worker", node("""(worker = new (await import('node:worker_threads')).Worker($, {eval: true}),
            worker.postMessage(part), [...await new Promise(got => worker.on('message', got))])""", echo),
               list(video.read_bytes()[-7:-3]))


@check("a lost file or a damaged message holds up no later one, and an own store gets no large file of a stranger")
def _():
    with Node() as node:
        node("""void (records = new Map, notices = [], c = await open({...$, onNotice: (_, why) => notices.push(why), store: {
            list: async () => [...records.keys()], tryLock: async () => async () => {},
            read: async name => name.endsWith('.file') ? undefined : records.get(name),
            write: async changes => changes.forEach(([name, data]) => data ? records.set(name, data) : records.delete(name)),
        }}), notices.length = 0)""", OPTIONS)
        for file in PHOTO, people.file("clip", 17 << 20):
            bob("send", "--later", node("c.card"), file)
        expect("files", node("[await fetched(c), notices.sort()]"), [[], ["FILE_LOST", "OVER_LIMIT"]])
        for text in "cut short", "later":
            bob("send", "--later", node("c.card"), "--text", text)
        node("""void (notices.length = 0, records.get = name => (data => /^message-/.test(name) && data &&
            Buffer.from(data).includes('cut short') ? data.slice(0, 20) : data)(Map.prototype.get.call(records, name)))""")
        expect("texts", node("[(await fetched(c)).map(m => m.text), notices.filter(why => why != 'OVER_LIMIT')]"),
               [["later"], ["MESSAGE_DAMAGED"]])


@check("the stream of a file with a wrong hash ends with an error")
def _():
    with Node() as node:
        options = {**OPTIONS, "store": "damaged", "files": "ask"}
        node("(c = await open($), await c.send(c.card, new File([fs.readFileSync($)], 'wrong')), await fetched(c), c.close())",
             options, LARGE)
        record = people.place("app/damaged/records/letters")
        state = bytearray(record.read_bytes()[:-32])
        state[state.index(b"\0\5wrong") - 1] ^= 1  # the hash stands before the file's state and name
        record.write_bytes(state + blake3(state))
        expect("error", node("(c = await open($)).download((await c.files())[0].id).catch(e => e.reason)", options),
               "FETCH_DAMAGED")


@check("a file without a free name waits for the next fetch, and causes none")
def _():
    user = in_c("crowded")
    for number in range(1000):
        (user.folder / f"{PHOTO.name}.{number}".removesuffix(".0")).touch()
    bob("send", "--later", user.card, PHOTO)
    with Application(user.name, f"set dir {user.folder}", "receive") as client:
        lab.wait_for(lambda: any(one.get("reason") == "FETCH_CANNOT_KEEP" for one in list(client.events)), 60, "the notice")
        part, = user.folder.glob(".*")
        tries = {time.sleep(0.1) or part.stat().st_ctime_ns for _ in range(30)}
        assert len(tries) <= 3, len(tries)
        (user.folder / PHOTO.name).unlink()
        bob("send", "--later", user.card, "--text", "again")
        assert pathlib.Path(client.event("FILE", seconds=90)["path"]).read_bytes() == PHOTO.read_bytes()
        await_receipts()


@check("a retry with the same id arrives once, also from a store that has lost the first try")
def _():
    with Node() as node:
        node("""void (c = await open($), fs.cpSync('again/records', 'older/records', {recursive: true}),
            ids = [crypto.randomUUID(), crypto.randomUUID()],
            send = async client => [await client.send($, 'once', {id: ids[0], queue: true}),
                await client.send($, new File(['x'], 'once'), {id: ids[1]})].map(one => one.id))""",
             {**OPTIONS, "store": "again"}, BOB, BOB)
        expect("ids", node("[await send(c), await send(c), await send(await open({store: 'older'}))]"),
               [[one.replace("-", "") for one in node("ids")]] * 3)
        expect("a bad id", node("c.send($, 'x', {id: '12'}).catch(e => e.reason)", BOB), "BAD_SETTING")
        node("c.send($, 'next')", BOB)
    expect("came", [one.get("text", "file") for one in bobs_mail() if one["event"] != "card"], ["once", "next", "file"])


@check("C sees a file first; it streams it, fetches it after a move, and discards another")
def _():
    user = in_c("demands")
    with Application("bob", "set media-type Image/JPEG") as sender:
        sender.run(*[f"leave {user.card} {PHOTO}"] * 2, seconds=90)
    with Application(user.name, "set on-demand yes", f"set dir {user.folder}") as client:
        client.run("sync", seconds=90)
        first, second = client.all("FILE_OFFER")
        expect("offer", (first["file"], first["media_type"], first["bytes"]), (PHOTO.name, "image/jpeg", 300_000))
        client.say(f"fetch {first['id']} stream")
        count = 0
        while (step := client.event("PROGRESS", count := count + 1, 90))["done"] < step["bytes"]:
            client.say(f"accept {step['of']}")
        expect("stream", (client.event("DONE", 2)["code"], list(user.folder.iterdir())), (0, []))
        assert b"".join(base64.b64decode(part["base64"]) for part in client.all("PART")) == PHOTO.read_bytes()
        user.identify(*pairs.relay(2).options())
        client.run(f"fetch {first['id']}", f"discard {second['id']}", seconds=90)
        client.run("sync", seconds=90)
    assert [one.read_bytes() for one in user.folder.iterdir()] == [PHOTO.read_bytes()]
    await_receipts()


@check("in C, a text overtakes a file that loads at 1 Mbit/s")
def _():
    for loop in "listen", "receive":
        user = in_c(loop)
        bob("send", "--later", user.card, LARGE)
        with Application(user.name, f"set dir {user.folder}") as client:
            with web_lab.slow_link():
                client.say(loop)
                lab.wait_for(lambda: any(user.folder.iterdir()), 60, "the partial file")
                bob("send", "--later", user.card, "--text", "first")
                client.got("TEXT", seconds=60)
                expect("files", client.all("FILE"), [])
            assert pathlib.Path(client.event("FILE", seconds=90)["path"]).read_bytes() == LARGE.read_bytes()
            await_receipts()


@check("in Node, texts overtake a file that loads at 1 Mbit/s")
def _():
    with Node() as node:
        card = node("(c = await open($)).card", {**OPTIONS, "store": "slow"})
        for once in True, False:
            bob("send", "--later", card, LARGE)
            with web_lab.slow_link():
                node(LOOP, once)
                for text in "12":
                    bob("send", "--later", card, "--text", text)
                    until(node, f"got.length >= {text}")
            until(node, "got.length == 3")
            expect("order", node("got.map(m => m.text ?? m.file.size)"), ["1", "2", 10_000_000])
            node("$ && ended", once)


@check("a text leaves while uploads to four contacts hang")
def _():
    user = in_c("uploads")
    gone = [Person("b").identify("--app", web_lab.APP, "--relay", pairs.host("b").address4) for _ in range(4)]
    with Application(user.name) as client:
        client.say("set timeout 600", *(f"leave {one.card} {PHOTO}" for one in gone), "letter bob passes")
        client.got("STORED", seconds=60)
        expect("ended uploads", client.all("FAILED"), [])
    bobs_mail()


@check("Node queues while offline and at close; both loops learn when the relay comes and goes")
def _():
    opening = "open({...$, onOnline: is => states.push(is), onSent: one => left.push(one.id)})"
    options = {**OPTIONS, "store": "queues"}
    with Node() as node:
        card = node(f"(states = [], left = [], queue = m => c.send($, m, {{queue: true}}), c = await {opening}).card",
                    BOB, options)
        with web_lab.offline():
            sent = node("(all = [await queue('1'), ...[Uint8Array.of(0, 2), '3'].map(queue)], await c.close(), Promise.all(all))")
            node(f"(c = await {opening}, {LOOP})", options, False)
            until(node, "c.online === false")
            node("void (d = await open($)).receive().next()", options)
            until(node, "d.online === false")
            sent.append(node("queue('4')"))
            expect("outbox", node("[await c.queued(), await c.sent()]"), [sent, []])
            expect("a file", node("queue(new Blob(['x'])).catch(e => e.reason)"), "QUEUE_NO_FILES")
        until(node, "left.length == 4 && d.online")
        expect("left", node("[left, await c.queued()]"), [[one["id"] for one in sent], []])
        came = bobs_mail()
        expect("card", came[0]["card"], card)
        expect("order", [one.get("text", one.get("base64")) for one in came if one["event"] != "card"], ["1", "AAI=", "3", "4"])
        with web_lab.offline():
            node("c.retry()")
            until(node, "!c.online")
        expect("states", node("states.slice(0, 3)"), [False, True, False])


@check("br_close queues the texts with BR_QUEUE in their order, but none that br_end has ended")
def _():
    user = in_c("closes")
    with web_lab.offline(), Application(user.name) as client:
        client.say(*(f"queue bob {number}" for number in "1234"), "end 3")
    expect("outcomes", [[one["of"] for one in client.all(kind)] for kind in ("QUEUED", "FAILED")], [[1, 2, 4], [3]])
    with Application(user.name, "receive") as later:
        expect("left", [one["id"] for one in later.got("DEQUEUED", 3, 90)], [one["id"] for one in client.all("QUEUED")])
        expect("online", later.all("ONLINE")[0]["online"], True)
    expect("texts", [one["text"] for one in bobs_mail()], list("124"))


lab.run_checks()
