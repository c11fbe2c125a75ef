# SPDX-License-Identifier: BSD-3-Clause
"""The lab of the npm package: its tarball is installed outside the checkout, and relaycall has another relay.

  a (Node, browsers) -- own relay == mesh == far relay -- b (relaycall, bob)
"""
import contextlib
import json
import os
import pathlib
import select
import subprocess

import lab
import pairs
import people
from clients import Lab

APP = "org.example.chat"
SIZE = int(os.environ.get("MEGABYTES", 5)) * 10**6
TEXT = '<img src=x onerror="document.title=1"> Grüße 🙂\n  &amp; more'
DRIVER = """
import {open} from "blindrelay";
import fs from "node:fs";
import readline from "node:readline";
const fetched = async client => { const all = []; for await (const m of client.receive({once: true})) all.push(m); return all; };
const failure = promise => promise.then(() => "no failure", error => `${error.code}: ${error.message}`);
Object.assign(globalThis, {open, fs, fetched, failure});
for await (const line of readline.createInterface({input: process.stdin}))
    console.log(JSON.stringify(await (0, eval)(`(async () => (${JSON.parse(line)}))()`) ?? null));
"""


def enter(more_lines="", by_npm=False):
    """Returns the options of `open`, and bob's card. npm takes seconds, so tar unpacks the package unless by_npm is set."""
    own, _ = Lab("a=none b=none", relays=2, services=more_lines).relays
    (people.folder("app") / "package.json").write_text("{}")
    install = (["npm", "install", "--offline", "--silent", "--cache", people.place("cache")] if by_npm else
               ["tar", "--transform", "s|^package|node_modules/blindrelay|", "-xf"])
    subprocess.run([*install, pathlib.Path(lab.ROOT, "build/npm/blindrelay.tgz")], cwd=people.place("app"), check=True)
    people.folder("files")
    return {"relay": own.address4, "key": own.key(), "app": APP}, person("bob", "--app", APP)


def person(who, *options):
    """Makes an identity for relaycall at the far relay, and returns its card."""
    people.HOSTS[who], far = "b", pairs.relay(2)
    card = relaycall(who, "id", *far.options(), *options)[0]["contact"]
    relaycall(who, "mail", "--timeout", "60")
    return card


def relaycall(who, *arguments):
    said = people.Run(who, "--json", *arguments).ends(0, seconds=120)
    return [json.loads(line) for line in said.splitlines() if line.startswith("{")]


def bob(*arguments):
    return relaycall("bob", *arguments)


def bobs_mail():
    return bob("mail", "--dir", people.place("files"))


@contextlib.contextmanager
def slow_link():
    """Gives host a 1 Mbit/s downstream, behind a buffer of 5 s."""
    queue = ["dev", pairs.host("a").wire, "root"]
    lab.run_in("core", "tc", "qdisc", "add", *queue, *"tbf rate 1mbit burst 4k latency 5s".split()).check_returncode()
    try:
        yield
    finally:
        lab.run_in("core", "tc", "qdisc", "del", *queue)


@contextlib.contextmanager
def offline():
    """Makes each packet of host a fail."""
    pairs.host("a").run("nft", "add table inet off; add chain inet off out { type filter hook output priority 0; }; "
                        "add rule inet off out oifname != lo reject with tcp reset; "
                        "add rule inet off out oifname != lo drop").check_returncode()
    try:
        yield
    finally:
        pairs.host("a").run("nft", "delete table inet off")


class Node:
    """A Node process. Calling it evaluates an expression, in which $ stands for the given values."""

    def __init__(self, program=DRIVER, host="a", **how):
        self.process = pairs.host(host).popen("node", "--input-type=module", "-e", program, cwd=people.place("app"),
                                              stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, **how)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()

    def __call__(self, expression, *values):
        parts = expression.split("$")
        code = parts[0] + "".join(json.dumps(value, default=str) + part for value, part in zip(values, parts[1:], strict=True))
        print(json.dumps(code), file=self.process.stdin, flush=True)
        return json.loads(self.line())

    def line(self):
        assert select.select([self.process.stdout], [], [], 90)[0], "Node does not answer"
        line = self.process.stdout.readline()
        assert line, "Node has ended"
        return line.strip()
