# SPDX-License-Identifier: BSD-3-Clause
"""Calls of real clients that go on until they are closed. Both ends are in the client's namespace, and use only the relay.

`server` is an RTCIceServer as a dictionary. Each class has two methods:

    status() -> how many packets each end has received, and what the client says of its state
    close()
"""
import asyncio
import contextlib
import json
import pathlib
import re
import socket
import subprocess
import threading
import urllib.parse

import aiortc

import agent_peers
import aiortc_call
import browser
import lab
from peer_program import Program

SCRIPT = pathlib.Path(lab.ROOT, "tests/system/endless_call.js").read_text(encoding="utf-8")
PAUSE = 0.2  # seconds between two messages
SIP_PORTS = 5060, 5070


class InBrowser:
    """The page must stay open, because it holds the call."""

    def __init__(self, page, server):
        self.page, self.name = page, "call-" + re.sub(r"\W", "-", server["urls"])
        page.evaluate(f"""({SCRIPT})(RTCPeerConnection, {json.dumps(server)},
            report => document.body.setAttribute("{self.name}", JSON.stringify(report)))""")

    def status(self):
        report = json.loads(self.page.evaluate(f"document.body.getAttribute('{self.name}')"))
        return report["received"], report["state"]

    def close(self):
        """The call ends with its browser."""


class InNode:
    def __init__(self, library, server):
        self.program = Program(lab.ROOT / "tests/interop/webrtc/talk.js", "client")
        self.program.wish("start", library=library, server=server)

    def status(self):
        report = self.program.ask("status", "status")
        return report["received"], report["state"]

    def close(self):
        self.program.close()


class Libjuice(InNode):
    """node-datachannel puts the credential into a URL as it is, where a colon in the name would begin the password."""

    def __init__(self, server):
        super().__init__("node-datachannel/polyfill",
                         server | {key: urllib.parse.quote(server[key], safe="") for key in ("username", "credential")})


class Aiortc:
    def __init__(self, server):
        self.received, self.ends, self.closing = [0, 0], [], False
        self.thread = threading.Thread(target=lambda: asyncio.run(self.talk(server)), daemon=True)
        with lab.namespace("client"):  # a new thread inherits it
            self.thread.start()

    async def talk(self, server):
        self.ends = [aiortc.RTCPeerConnection(aiortc.RTCConfiguration([aiortc.RTCIceServer(**server)])) for _ in range(2)]
        channels = [end.createDataChannel("talk", negotiated=True, id=0, ordered=False, maxRetransmits=0) for end in self.ends]
        for side, channel in enumerate(channels):
            channel.on("message", lambda _, side=side: self.count(side))
        await aiortc_call.connect(*self.ends)
        while not self.closing:
            for end, channel in zip(self.ends, channels):
                if (end.connectionState, channel.readyState) == ("connected", "open"):
                    channel.send("voice")
            await asyncio.sleep(PAUSE)
        for end in self.ends:
            await end.close()

    def count(self, side):
        self.received[side] += 1

    def status(self):
        return list(self.received), ", ".join(end.connectionState for end in self.ends)

    def close(self):
        self.closing = True
        self.thread.join(30)


class Libnice:
    def __init__(self, server):
        self.ends = [agent_peers.Nice("client", first, lab.RELAY4, only_relay=True, bind=[lab.CLIENT4],
                                      relay_by_tcp=server["urls"].endswith("=tcp"),
                                      credential=(server["username"], server["credential"])) for first in (True, False)]
        descriptions = [end.description() for end in self.ends]
        for end, (fragment, password, candidates) in zip(self.ends, reversed(descriptions)):
            end.accept((fragment, password, [text.removeprefix("a=") for text in candidates]))
        for end in self.ends:
            end.connected()
        self.closing = threading.Event()
        self.thread = threading.Thread(target=self.talk, daemon=True)
        self.thread.start()

    def talk(self):
        while not self.closing.wait(PAUSE):
            for end in self.ends:
                end.send("voice")

    def status(self):
        return ([len(end.received()) for end in self.ends],
                ", ".join("failed" if end.program.count("failed") else "ready" for end in self.ends))

    def close(self):
        self.closing.set()
        self.thread.join()
        for end in self.ends:
            end.close()


class Baresip:
    """Two softphones play a tone to each other in G.711. SIP goes directly from one to the other."""
    CONFIG = """\
sip_listen {address}:{port}
net_interface {address}
ctrl_tcp_listen 127.0.0.1:{control}
audio_source ausine,440
ausrc_srate 48000
ausrc_channels 2
audio_player aubridge,unheard
module_path /usr/lib/baresip/modules
module g711.so
module ausine.so
module aubridge.so
module turn.so
module_app account.so
module_app menu.so
module_app ctrl_tcp.so
"""

    def __init__(self, server):
        self.processes = []
        self.controls = [self.start(port, server) for port in SIP_PORTS]
        self.command(self.controls[0], "dial", f"sip:phone@{lab.CLIENT4}:{SIP_PORTS[1]}")

    def start(self, port, server):
        """Starts a phone, and returns the stream that controls it."""
        folder, control = pathlib.Path(lab.LAB_DIR, f"baresip-{port}"), port + 2
        folder.mkdir()
        (folder / "config").write_text(self.CONFIG.format(address=lab.CLIENT4, port=port, control=control))
        (folder / "accounts").write_text(
            f'<sip:phone@{lab.CLIENT4}>;regint=0;answermode=auto;ptime=40;medianat=turn;stunserver="{server["urls"]}";'
            f'stunuser="{server["username"]}";stunpass="{server["credential"]}"\n')
        with open(f"{folder}.log", "ab") as log:
            self.processes.append(subprocess.Popen([*browser.inside("client"), "stdbuf", "-oL", "baresip", "-f", folder],
                                                   stdin=subprocess.DEVNULL, stdout=log, stderr=log))

        def connect():
            with lab.namespace("client"), contextlib.suppress(ConnectionRefusedError):
                return socket.create_connection(("127.0.0.1", control), 60)
        return lab.wait_for(connect, 15, "baresip to start").makefile("rwb")

    @staticmethod
    def command(stream, name, parameters=""):
        """Returns the command's output. Messages are netstrings of JSON, and events come between the responses."""
        request = json.dumps({"command": name, "params": parameters}).encode()
        stream.write(b"%d:%s," % (len(request), request))
        stream.flush()
        while True:
            length = b""
            while (byte := stream.read(1)) != b":":
                assert byte, "baresip has ended"
                length += byte
            message = json.loads(stream.read(int(length) + 1)[:-1])
            if message.get("response"):
                return message["data"]

    def status(self):
        texts = [self.command(control, "audio_debug") for control in self.controls]
        counts = [re.search(r"rcvd=(\d+)", text) for text in texts]
        return ([int(count[1]) if count else 0 for count in counts],
                ", ".join("in a call" if "Audio stream" in text else "no call" for text in texts))

    def close(self):
        for process in self.processes:
            process.kill()
            process.wait()
