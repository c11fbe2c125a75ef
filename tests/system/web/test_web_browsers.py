#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# limit: 400
# needs: build/npm/blindrelay.tgz
"""The example chat talks with relaycall, in Chromium and Firefox. web_lab.py draws the network."""
import hashlib
import json
import pathlib
import shutil

import lab
import pairs
from fixtures import browser, chat_page, firefox, people, push_provider, web_lab
from fixtures.chat_page import ORIGIN, URL, Chat
from fixtures.web_lab import TEXT, bob, bobs_mail
from lab import check, expect

OPTIONS, BOB = web_lab.enter()
FOLDER = people.folder("browser")
browser.certify(FOLDER)
chat_page.serve(people.place("app/node_modules/blindrelay"))

# Keeps the file that a link would download.
CATCH = """void (HTMLAnchorElement.prototype.click = function() {
    window.saved = fetch(this.href).then(answer => answer.arrayBuffer()).then(bytes => new File([bytes], this.download));
})"""
HASH = "saved.then(async file => [...new Uint8Array(await crypto.subtle.digest('SHA-256', await file.arrayBuffer()))])"
FETCH = """import("/dist/browser.js").then(async api => {
    const client = await api.open(%s);
    window.fetchFile = async () => {
        for await (const {file} of client.receive({once: true})) window.saved = Promise.resolve(file);
        await client.close();
    };
    return client.card;
})"""
# Stands for the browser's push service, which the lab lacks.
SUBSCRIBE = """void (PushManager.prototype.subscribe = ({applicationServerKey}) =>
    new Promise(subscribed => Object.assign(window, {applicationServerKey, subscribed})))"""


def arrives(chat, count=1):
    came = []
    lab.wait_for(lambda: came.extend(bobs_mail()) or len(came) >= count, 150, chat.words)
    return [one.get("text") or one["path"] for one in came]


def talk(chat, name):
    bob("contacts", "add", name, chat.submit("setup", relay=OPTIONS["relay"], key=OPTIONS["key"]).card())
    chat.submit("add", person=BOB).submit("write", text="Are you there?")
    expect("text", arrives(chat), ["Are you there?"])
    chat.sees("#log small", "· delivered")
    file = people.file(f"{name}.bin", web_lab.SIZE)
    bob("send", "--later", name, "--text", TEXT)
    bob("send", "--later", name, file)
    chat.shows(TEXT)
    chat.evaluate(CATCH)
    chat.click("#log button", "Download").click("#log button", "Save").attach("saved")
    expect("images", chat.evaluate("document.images.length"), 0)
    expect("hash", bytes(chat.evaluate(HASH)), hashlib.sha256(file.read_bytes()).digest())
    assert pathlib.Path(arrives(chat)[0]).read_bytes() == file.read_bytes(), "the file differs"


def fetch_large_file(page):
    """Lets `receive` fetch a file that is stored as a Blob, and reads it after its message is gone."""
    file = people.file("video", 17 << 20)
    bob("send", "--later", page.evaluate(FETCH % json.dumps({**OPTIONS, "store": "large", "timeout": 60})), file)
    page.evaluate("void fetchFile().then(() => window.isFetched = true)")
    Chat(page).until("window.isFetched")
    expect("hash", bytes(page.evaluate(HASH)), hashlib.sha256(file.read_bytes()).digest())


def reopen(chromium):
    return Chat(chromium.open(URL)).click("#people button", "Bob")


@check("the code for browsers has no table of AES")
def _():
    dist = people.place("app/node_modules/blindrelay/dist")
    assert bytes.fromhex("637c777bf26b6fc5") not in (dist / "blindrelay.wasm").read_bytes(), "the module has the S-box"
    assert "sbox" not in (dist / "browser.js").read_text().lower(), "the script computes the S-box"


@check("Chromium: texts, receipts and a file in both directions; two tabs lose nothing")
def _():
    with browser.Browser(FOLDER, space="a") as chromium:
        first = Chat(chromium.open(URL))
        talk(first, "chromium")
        second = reopen(chromium)
        second.shows(TEXT)
        first.submit("write", text="one")
        second.submit("write", text="two")
        bob("send", "--later", "chromium", "--text", "to both")
        expect("texts", sorted(arrives(first, 2)), ["one", "two"])
        for chat in first, second:
            chat.shows("to both")
        first.page.do("Page.close")
        bob("send", "--later", "chromium", "--text", "to the other tab")
        for text in "to the other tab", "one", "two":
            second.shows(text)
        fetch_large_file(second.page)
        chromium.quit()


@check("Chromium: a frozen tab stops no other; a closed tab's texts leave in order; a failed write keeps the text")
def _():
    with browser.Browser(FOLDER, space="a") as chromium:
        first, second = reopen(chromium), reopen(chromium)
        first.submit("write", text="frozen").page.do("Page.setWebLifecycleState", state="frozen")
        bob("send", "--later", "chromium", "--text", "awake")
        second.shows("awake")
        first.page.do("Page.setWebLifecycleState", state="active")
        expect("thawed", arrives(first), ["frozen"])
        second.page.do("Page.close")
        first.evaluate("void (window.fetch = () => new Promise(() => {}))")
        for text in "d1", "d2", "d3":
            first.submit("write", text=text).shows(text)
        first.page.do("Page.close")
        chat = reopen(chromium).submit("write", text="d4")
        expect("order", arrives(chat, 4), ["d1", "d2", "d3", "d4"])
        chat.sees("#log .received", "d4").evaluate("void (IDBObjectStore.prototype.put = () => { throw new Error('full'); })")
        expect("draft", chat.submit("write", text="kept").until("document.querySelector('#text').value"), "kept")
        chromium.quit()


@check("Chromium: an older copy of the profile gets the letters that wait, and goes on")
def _():
    profile = FOLDER / "home/profile"
    shutil.copytree(profile, FOLDER / "copy", symlinks=True)
    for text in "after the backup", "after the restore":
        bob("send", "--later", "chromium", "--text", text)
        with browser.Browser(FOLDER, space="a") as chromium:
            chat = reopen(chromium)
            chat.shows(text)
            chat.shows(TEXT)
            chat.submit("write", text=f"got {text}")
            expect("answer", arrives(chat), [f"got {text}"])
            chromium.quit()
        profile.rename(FOLDER / text)
        shutil.copytree(FOLDER / "copy", profile, symlinks=True)


@check("Chromium: a push starts the service worker, which shows and keeps the letter; the test plays the push service")
def _():
    own = pairs.relay(1)
    with lab.namespace("b"):
        provider = push_provider.Provider(people.folder("provider"), pairs.host("b").outside4)
    own.configure("[federation]", provider.lines + "delay = 0\n[federation]")
    own.shell("lab_stop services; lab_ctl reload; lab_services_start")
    with browser.Browser(FOLDER, space="a") as chromium:
        chromium.do("Browser.grantPermissions", permissions=["notifications"])
        other, chat = Chat(chromium.open(ORIGIN)), Chat(chromium.open(URL))
        chat.evaluate(SUBSCRIBE)
        device = push_provider.Device(provider, "web", vapid=chat.click("#push").until("window.applicationServerKey"))
        chat.evaluate(f"subscribed({json.dumps(device.subscription)})")
        chat.until("document.querySelector('#push').hidden")
        chat.page.do("Page.close")
        other.evaluate(f"""import("/dist/browser.js").then(api => api.open({{app: "{web_lab.APP}"}}))
            .then(client => client.woken("{device.next().payload}").then(() => client.close()))""")
        device.pushes.clear()  # the test push comes again if the page has missed its answer
        bob("send", "--later", "chromium", "--text", "wake up")
        other.page.do("ServiceWorker.enable")
        other.page.do("ServiceWorker.deliverPushMessage", origin=ORIGIN, registrationId="0", data=device.next().payload)
        other.until("""navigator.serviceWorker.getRegistration("example/").then(worker => worker.getNotifications())
            .then(all => all.some(one => one.title == "Bob" && one.body == "wake up"))""")
        chromium.do("Browser.resetPermissions")  # so the page asks no real push service
        reopen(chromium).shows("wake up")


@check("Firefox: texts, receipts and a file in both directions")
def _():
    with firefox.Firefox(FOLDER, space="a") as page:
        talk(Chat(page.open(URL)), "firefox")


lab.run_checks()
