#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# limit: 300
# needs: build/npm/blindrelay.tgz
"""A Node process takes a store over from a stopped one. web_lab.py draws the network."""
import itertools
import pathlib
import signal

import lab
from fixtures import people, web_lab
from fixtures.web_lab import Node
from lab import check, expect

OPTIONS, BOB = web_lab.enter()
OPTIONS["timeout"] = 60
LOOP = "void (got = [], loop = async how => { for await (const m of c.receive(how)) if (m.text) got.push(m.text); })"
# Shortens the wait for a lock from 3 s to 6 ms while the given process is stopped.
HURRY = """void (later = setTimeout, setTimeout = (run, ms) =>
    later(run, ms == 500 && fs.readFileSync('/proc/$/status').includes('(stopped)') ? 1 : ms))"""
# Stops the process before its Nth step of writing. `late` names the records that it changes before it next asks for a lock.
HALT = """{
    const {readdirSync} = fs, folder = 'steps/records/';
    const read = () => readdirSync(folder).filter(name => name != 'revision')
        .map(name => name + ' ' + fs.statSync(folder + name, {bigint: true}).ctimeNs);
    let before;
    late = [], steps = 0;
    for (const name of ['openSync', 'renameSync', 'rmSync']) {
        const real = fs[name];
        fs[name] = (path, how, ...more) => {
            if (!path.startsWith('/proc') && how != 'r' && !how?.force && --steps == 0) {
                console.log('"stopped"'), process.kill(process.pid, 'SIGSTOP'), before = read();
            }
            return real(path, how, ...more);
        };
    }
    fs.readdirSync = path => {
        const after = before && read();
        if (before) late.push(...[...before, ...after].filter(one => before.includes(one) != after.includes(one)));
        before = undefined;
        return readdirSync(path);
    };
}"""


def opened(store):
    node = Node()
    node.card = node("(c = await open($)).card", {**OPTIONS, "store": store})
    node(LOOP)
    return node


def until(node, expression):
    lab.wait_for(lambda: node(expression), 30, expression)


def await_stop(node):
    lab.wait_for(lambda: "(stopped)" in pathlib.Path(f"/proc/{node.process.pid}/status").read_text(), 30, "the stop")


@check("the process that runs gets the message, and the other one waits for its turn when it resumes")
def _():
    with opened("loops") as first, opened("loops") as second:
        first("void loop()")
        until(first, "c.online")
        first.process.send_signal(signal.SIGSTOP)
        second("void (stop = new AbortController, ended = loop(stop))")
        web_lab.bob("send", "--later", first.card, "--text", "stopped")
        until(second, "got.length")
        first.process.send_signal(signal.SIGCONT)
        for count in range(2, 5):
            web_lab.bob("send", "--later", first.card, "--text", "both run")
            until(second, f"got.length == {count}")
        second("(stop.abort(), ended)")
        web_lab.bob("send", "--later", first.card, "--text", "alone")
        until(first, "got.includes('alone')")
        expect("texts", (first("got"), second("got")), (["alone"], ["stopped", *["both run"] * 3]))


@check("a process that stops at any step of a write changes no record afterwards, and no message is lost")
def _():
    with opened("steps") as first, opened("steps") as second:
        second("(d = await open($), await d.send(c.card, '0'), loop({once: true}))", {**OPTIONS, "store": "sender"})
        second(HURRY, first.process.pid)
        first(f"(() => {HALT})()")
        for step in itertools.count(1):
            second("d.send(c.card, $)", str(step))
            if first("(steps = $, loop({once: true}))", step) != "stopped":
                break
            await_stop(first)
            second("(await d.send(c.card, $), loop({once: true}))", f"{step}b")
            expect("the newest text", second("got.at(-1)"), f"{step}b")
            first.process.send_signal(signal.SIGCONT)
            first.line()
            expect(f"late changes at step {step}", first("(await c.contacts(), late)"), [])
        assert step > 10, step
        expect("lost", sorted({str(one) for one in range(step + 1)} - {*first("got"), *second("got")}), [])

        expect("a call", first("(steps = 3, c.addContact('late', $).catch(error => error.reason))", BOB), "stopped")
        await_stop(first)
        second("c.addContact('bob', $)", BOB)
        first.process.send_signal(signal.SIGCONT)
        expect("its failure", first.line(), '"TAKEN_OVER"')
        expect("contacts", first("(await c.contacts()).map(one => one.name)"), ["bob"])
        expect("the client goes on", first("c.send('bob', 'x')")["state"], "stored")
        for node in first, second:
            node("c.close()")
        expect("left behind", list(people.place("app/steps/locks").iterdir()), [])


lab.run_checks()
