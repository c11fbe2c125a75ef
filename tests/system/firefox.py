# SPDX-License-Identifier: BSD-3-Clause
"""Headless Firefox ESR in the client's namespace, driven by Marionette over that namespace's loopback. It has the `open` and
`evaluate` of browser.py, but only one tab. Call browser.certify(folder, HOST) first."""
import contextlib
import json
import os
import shutil
import signal
import socket
import subprocess

import browser
import lab

MARIONETTE = ("127.0.0.1", 2828)
HOST = "relay.lab"  # Firefox tries no turns: URL with an IP address
PREFERENCES = {
    "network.proxy.type": 0,
    "fission.autostart": False,  # fewer processes start faster
    "dom.ipc.processPrelaunch.enabled": False,
    "browser.tabs.remote.separatePrivilegedContentProcess": False,
    "extensions.webextensions.remote": False,
    # Firefox's own pages, extensions and services would take half of its start.
    "browser.startup.page": 0,
    "browser.newtabpage.enabled": False,
    "browser.newtab.preload": False,
    "browser.aboutwelcome.enabled": False,
    "browser.urlbar.quicksuggest.enabled": False,
    "browser.translations.enable": False,
    "browser.backup.enabled": False,
    "browser.ml.enable": False,
    "extensions.enabledScopes": 1,
    "app.normandy.enabled": False,
    "nimbus.rollouts.enabled": False,
}


def connect(space):
    with lab.namespace(space) if space else contextlib.nullcontext():
        try:
            return socket.create_connection(MARIONETTE, 90)
        except ConnectionRefusedError:
            return None


class Firefox:
    def __init__(self, folder, space="client"):
        assert shutil.which("firefox-esr"), "there is no firefox-esr: make test-dependencies"
        profile, preferences = folder / "home/firefox", dict(PREFERENCES)
        if space:
            shutil.copytree(folder / "home/.pki/nssdb", profile)
            preferences["network.dns.forceResolve"] = lab.RELAY4  # for every name
        else:
            profile.mkdir(parents=True)
        (profile / "user.js").write_text("".join(f'user_pref("{name}", {json.dumps(value)});\n'
                                                 for name, value in preferences.items()))
        command = [*browser.inside(space), "firefox-esr", "--headless", "--marionette", "--no-remote", "--profile", profile]
        with open(folder / "firefox.log", "ab") as log:
            self.process = subprocess.Popen(command, stdout=log, stderr=log, start_new_session=True,
                                            env=dict(os.environ, HOME=str(folder / "home")))
        self.stream = lab.wait_for(lambda: connect(space), 60, "Firefox to start").makefile("rwb")
        self.receive()  # its greeting
        self.do("NewSession", timeouts={"script": 60000})

    def __enter__(self):
        return self

    def __exit__(self, *_):
        os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()

    def receive(self):
        """Reads one message: its length, a colon, and JSON."""
        length = b""
        while (byte := self.stream.read(1)) != b":":
            assert byte, "Firefox has ended"
            length += byte
        return json.loads(self.stream.read(int(length)))

    def do(self, command, **parameters):
        message = json.dumps([0, 1, f"WebDriver:{command}", parameters]).encode()
        self.stream.write(b"%d:%s" % (len(message), message))
        self.stream.flush()
        _, _, error, result = self.receive()
        assert not error, f"{command}: {error['message']}"
        return result

    def open(self, url):
        self.do("Navigate", url="about:blank")  # a new fragment alone would not load the page again
        self.do("Navigate", url=url)
        return self

    def evaluate(self, expression):
        return self.do("ExecuteScript", script=f"return ({expression}\n)", args=[])["value"]
