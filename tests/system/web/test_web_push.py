#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# needs: build/npm/blindrelay.tgz
"""The manual's service worker runs in Node, under Safari's rule: the third push that shows nothing ends the subscription."""
import json
import re
import subprocess

from fixtures import letters, waking
from fixtures.push_provider import Device, Provider, b64, error
from lab import ROOT, check, expect, run_checks, wait_for

waking.isolate()
RELAY, APP = letters.Relay(), "org.example.chat"
PROVIDER = Provider(RELAY.folder, waking.PUBLIC)
SAFARI = Device(PROVIDER, "web", system="safari")
WORKER = next(block for block in re.findall(r"```js\n(.*?)```", (ROOT / "docs/users/applications.md").read_text(), re.S)
              if '"push"' in block).partition("\n")[2]
SCOPE = """import * as api from "./package/dist/node.js";
let open = options => api.open({...options, store: "bob"}), onPush;
const addEventListener = (name, handler) => onPush = handler;
const registration = {showNotification: async title => console.log(title)};
"""


def node(code):
    (RELAY.folder / "run.mjs").write_text(SCOPE + code)
    return subprocess.check_output(["node", "run.mjs"], cwd=RELAY.folder, text=True, timeout=60).splitlines()


def page(code):
    return node(f"const client = await open({{...{json.dumps(OPTIONS)}, onNotice: (text, reason) => console.log(reason)}});"
                f"{code} await client.close();")


def shown(payload, fault=""):
    titles = node(WORKER + fault + f"onPush({{data: {{text: () => '{payload}'}}, waitUntil: work => work.catch(() => 0)}});")
    SAFARI.silent += not titles
    return titles


@check("the subscription outlives a test push, an empty fetch, and a client that fails or hangs; a photo shows")
def _():
    page(f"await client.wake({json.dumps(SAFARI.subscription)});")
    shown(SAFARI.next().payload)
    for fault in "", "open = () => Promise.reject();", "open = () => new Promise(() => 0);":
        shown("0" * 32, fault)
    expect("silent pushes", SAFARI.silent, 0)
    (RELAY.folder / "photo.jpg").write_bytes(b"photo")
    waking.relaycall(RELAY, "alice", "send", CARD, "--later", RELAY.folder / "photo.jpg")
    expect("the photo", shown(SAFARI.next().payload)[-1:], ["New attachment"])


@check("the page learns the provider's reason")
def _():
    device = Device(PROVIDER, "web")
    device.answers = [error("web", 403, "BadJwtToken")]
    wake = f"await client.wake({json.dumps(device.subscription)}).catch(error => console.log(error.details.answer));"
    expect("refused, then accepted", page(wake * 2), ["BadJwtToken (HTTP 403)"])
    shown(device.pushes.pop().payload)
    device.pushes, device.answers = [], [error("web", 400)]
    waking.relaycall(RELAY, "alice", "send", CARD, "--later", "--text", "missed")
    device.next()
    fetch = "for await (const message of client.receive({once: true}));"
    expect("notices", wait_for(lambda: page(fetch), 10, "a notice"), ["PUSH_MISSED"])


with RELAY:
    subprocess.run(["tar", "-xf", ROOT / "build/npm/blindrelay.tgz", "-C", RELAY.folder], check=True)
    RELAY.write_config(PROVIDER.lines + "delay = 0")
    RELAY.start().client().close()
    OPTIONS = {"relay": "%s:%d" % RELAY.place, "key": b64(RELAY.key()), "app": APP}
    CARD, = page("console.log(client.card);")
    waking.relaycall(RELAY, "alice", "id", "--app", APP, "--relay", OPTIONS["relay"])
    run_checks()
