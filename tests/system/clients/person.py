# SPDX-License-Identifier: BSD-3-Clause
"""An identity on a host, and the commands that its owner types."""
import copy
import os
import pathlib

import lab

from .run import BUILDS, COUNT, HOSTS, IDENTITIES, Run


class Person:
    """With a relay, it has an identity at once. host: None for a relay of letters.py. `folder` is for received files."""
    environment = {}  # more variables for the programs

    def __init__(self, host, relay=None, *id_options, name=None, **how):
        self.host, self.relay, self.how = host, relay, how
        self.settle(name)
        if relay:
            self.identify(*relay.options(), *id_options)

    def settle(self, name=None):
        self.name, self.runs = name or f"{self.host or 'user'}{next(COUNT)}", []
        self.folder = pathlib.Path(lab.LAB_DIR if self.host else self.relay.folder, self.name)
        self.folder.mkdir()
        HOSTS[self.name] = self.host
        if not self.host:
            IDENTITIES[self.name], BUILDS[self.name] = self.folder / "identity", self.relay.bin

    def identify(self, *options):
        self.card = self.run("id", *options)[0]["contact"]
        return self

    def start(self, *arguments, as_json=True, **how):
        self.runs.append(Run(self.name, *arguments, as_json=as_json, env=os.environ | self.environment, **self.how | how))
        return self.runs[-1]

    def run(self, *arguments, code=0, says="", **how):
        """Runs a command to its end, and returns its events."""
        run = self.start(*arguments, **how)
        run.ends(code, says, seconds=120)
        return run.all()

    def waits(self, *arguments, until="lan", **how):
        """Starts a command, and returns it after that event."""
        run = self.start(*arguments, **how)
        run.event(until)
        return run

    def add(self, other):
        self.run("contacts", "add", other.name, other.card)

    def send(self, other, *arguments):
        """Returns the outcome's event."""
        return self.run("send", other.name, *arguments)[-1]

    def texts(self):
        """Fetches the letters, and returns their texts."""
        return [event["text"] for event in self.run("mail") if event.get("event") == "text"]

    def add_device(self):
        """Returns a further device on the same host."""
        further = copy.copy(self)
        further.settle()
        joining = further.start("devices", "join", self.run("id")[0]["contact"])
        self.run("devices", "add", joining.got(None)[0]["device_code"])
        joining.ends(0)
        return further
