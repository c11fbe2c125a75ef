# SPDX-License-Identifier: BSD-3-Clause
"""Headless Chromium in the client's namespace or another one, driven over a pipe (Chrome DevTools Protocol).

    browser = Browser(folder)                       its profile and its log are there
    page = browser.open("https://...", locale="de")   a new tab
    page.evaluate("document.title")                   a value, or what a promise brings
"""
import base64
import itertools
import json
import os
import pathlib
import select
import shutil
import signal
import subprocess
import time

import lab

# Chromium draws the popups of its address bar as web pages, also without a screen. They take most of its start.
UNUSED_FEATURES = "WebUIOmniboxPopup,WebUIOmniboxAimPopup,PreloadTopChromeWebUI"
OPTIONS = ("--headless=new --no-sandbox --disable-gpu --disable-dev-shm-usage --no-first-run --disable-background-networking "
           "--disable-sync --disable-extensions --disable-component-update --disable-background-timer-throttling "
           "--disable-renderer-backgrounding --disable-backgrounding-occluded-windows --renderer-process-limit=1 "
           f"--remote-debugging-pipe --disable-features={UNUSED_FEATURES}").split()
CALL = pathlib.Path(lab.ROOT, "tests/system/browser_call.js").read_text(encoding="utf-8")
ANSWER = """new Promise(resolve => {
    const look = () => document.querySelector("#answer.wait") ? setTimeout(look, 50)
        : resolve(document.querySelector("main").innerText);
    look();
})"""


def trust(folder, authority):
    """Chromium with this home trusts the authority."""
    store = folder / "home/.pki/nssdb"
    store.mkdir(parents=True)
    for command in ("-N", "--empty-password"), ("-A", "-t", "C,,", "-n", "lab", "-i", str(authority)):
        subprocess.run(["certutil", "-d", f"sql:{store}", *command], check=True, capture_output=True)


def certify(folder, name=None, others=()):
    """Gives the relay and other ones of pairs.py a certificate from an authority that a browser in this folder trusts."""
    def run(*command):
        subprocess.run(command, check=True, capture_output=True, cwd=folder)
    more = (f",DNS:{name}" if name else "") + "".join(f",IP:{relay.address4}" for relay in others)
    curve = ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-days", "2")
    run("openssl", "req", "-x509", *curve, "-subj", "/CN=Lab authority", "-keyout", "ca.key", "-out", "ca.pem")
    run("openssl", "req", "-x509", *curve, "-subj", "/CN=relay.lab", "-addext",
        f"subjectAltName=IP:{lab.RELAY4},IP:{lab.RELAY4B}{more}", "-addext", "basicConstraints=critical,CA:FALSE",
        "-CA", "ca.pem", "-CAkey", "ca.key", "-keyout", "relay.key", "-out", "relay.pem")
    trust(folder, folder / "ca.pem")
    if lab.coturn():
        for name in "pem", "key":
            shutil.copy(folder / f"relay.{name}", f"{lab.LAB_DIR}/coturn.{name}")
        os.kill(lab.pid("turnserver"), signal.SIGUSR2)  # it reads both files again
        return
    config = pathlib.Path(lab.LAB_CONFIG)
    change = "[front]\n", f"[front]\ncertificate = {folder}/relay.pem {folder}/relay.key\n"
    config.write_text(config.read_text().replace(*change))
    for relay in others:
        relay.configure(*change)
        lab.expect("reload", relay.ctl("reload").returncode, 0)
    lab.expect("reload", lab.relayctl("reload").returncode, 0)


def call_by_each_transport(page, tls_host=None):
    """Has the page call itself through the relay by UDP, TCP and TLS."""
    urls = {f"turn:{lab.RELAY4}:3478": "udp", f"turn:{lab.RELAY4}:3478?transport=tcp": "tcp",
            f"turns:{tls_host or lab.RELAY4}:443?transport=tcp": "tls"}
    for url, way in urls.items():
        server = {"urls": url, "username": lab.LAB_USER, "credential": lab.LAB_PASSWORD}
        lab.expect(url, page.evaluate(f"({CALL})({json.dumps(server)}, 50)"), {"received": 50, "ways": [way]})


def sign_in(page, user, password):
    """Types a name and a password into the test page."""
    page.evaluate(f"""(() => {{
        const form = document.querySelector("form");
        form.user.value = {json.dumps(user)};
        form.password.value = {json.dumps(password)};
        form.requestSubmit();
    }})()""")


def ways(page):
    """What the page tells of UDP, TCP and TLS."""
    return page.evaluate('[...document.querySelectorAll("li .result")].map(one => one.textContent)')


def inside(space):
    """Returns the words that run a command in a namespace of the lab. None is the test's own namespace."""
    return ["ip", "netns", "exec", f"{lab.LAB_NAME}-{space}"] if space else []


class Browser:
    def __init__(self, folder, *options, space="client"):
        if not shutil.which("chromium"):
            lab.skip("there is no chromium: make test-dependencies")
        folder = pathlib.Path(folder)
        (folder / "home").mkdir(exist_ok=True)
        its_input, self.output = os.pipe()
        self.input, its_output = os.pipe()
        command = [*inside(space), "bash", "-c", f'exec "$@" 3<&{its_input} 4>&{its_output}', "-",
                   "chromium", *OPTIONS, *options, f"--user-data-dir={folder}/home/profile", "about:blank"]
        with open(folder / "chromium.log", "ab") as log:
            self.process = subprocess.Popen(command, stdout=log, stderr=log, pass_fds=(its_input, its_output),
                                            start_new_session=True, env=dict(os.environ, HOME=str(folder / "home")))
        os.close(its_input)
        os.close(its_output)
        self.numbers, self.buffer = itertools.count(1), b""

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.terminate()
        try:
            self.process.wait(5)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()
        os.close(self.input)
        os.close(self.output)

    def quit(self):
        """Ends the browser as its user would, so that the profile is whole."""
        os.write(self.output, b'{"id": 0, "method": "Browser.close"}\0')
        self.process.wait(60)

    def message(self, deadline):
        """The next one."""
        while b"\0" not in self.buffer:
            if not select.select([self.input], [], [], max(deadline - time.monotonic(), 0))[0]:
                raise AssertionError("the browser does not answer")
            part = os.read(self.input, 1 << 20)
            if not part:
                raise AssertionError("the browser has ended")
            self.buffer += part
        first, self.buffer = self.buffer.split(b"\0", 1)
        return json.loads(first)

    def do(self, method, session=None, seconds=60, **parameters):
        """Sends a command, and returns its result. Events are passed over."""
        number = next(self.numbers)
        command = {"id": number, "method": method, "params": parameters}
        if session:
            command["sessionId"] = session
        os.write(self.output, json.dumps(command).encode() + b"\0")
        deadline = time.monotonic() + seconds
        while (answer := self.message(deadline)).get("id") != number:
            pass
        if "error" in answer:
            raise AssertionError(f"{method}: {answer['error']['message']}")
        return answer["result"]

    def open(self, url, locale="en"):
        """A new tab with this page, loaded."""
        target = self.do("Target.createTarget", url="about:blank")["targetId"]
        page = Page(self, self.do("Target.attachToTarget", targetId=target, flatten=True)["sessionId"])
        page.do("Emulation.setLocaleOverride", locale=locale)
        answer = page.do("Page.navigate", url=url)
        if "errorText" in answer:
            raise AssertionError(f"{url}: {answer['errorText']}")
        page.evaluate("document.readyState === 'complete' || new Promise(done => addEventListener('load', () => done()))")
        return page


class Page:
    def __init__(self, browser, session):
        self.browser, self.session = browser, session

    def do(self, method, **parameters):
        """A command for this tab."""
        return self.browser.do(method, self.session, **parameters)

    def evaluate(self, expression):
        """Its value."""
        answer = self.do("Runtime.evaluate", expression=expression, awaitPromise=True, returnByValue=True)
        if "exceptionDetails" in answer:
            raise AssertionError(answer["exceptionDetails"].get("exception", {}).get("description") or str(answer))
        return answer["result"].get("value")

    def screenshot(self, path, width=390, height=844, scale=1, dark=False):
        """A picture of the page as a telephone shows it."""
        self.do("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=scale, mobile=True)
        self.do("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": "dark" if dark else "light"}])
        pathlib.Path(path).write_bytes(base64.b64decode(self.do("Page.captureScreenshot", captureBeyondViewport=True)["data"]))
