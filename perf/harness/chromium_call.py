# SPDX-License-Identifier: BSD-3-Clause
"""Chromium calls Chromium between two hosts of a lab of tests/system/pairs.py, with its own settings for Opus.

    call = Call("a", "b", "said.wav", folder)      both speak from the file, again and again
    call.take()                                    what b has heard since the last time, 48,000 samples a second
"""
import base64
import contextlib
import json
import pathlib
from typing import Any

import numpy
from fixtures import browser

PAGE = pathlib.Path(__file__).with_name("chromium_call.html")
OPEN = "new Promise(done => files.readyState === 'open' ? done() : files.addEventListener('open', done))"


class Call:
    def __init__(self, caller: str, callee: str, said: str, folder: pathlib.Path) -> None:
        options = ("--use-fake-ui-for-media-stream", "--use-fake-device-for-media-stream",
                   f"--use-file-for-fake-audio-capture={said}", "--autoplay-policy=no-user-gesture-required")
        self.open = contextlib.ExitStack()
        browsers = []
        for host in caller, callee:
            own = folder / f"chromium-{host}"
            own.mkdir(exist_ok=True)
            browsers.append(self.open.enter_context(browser.Browser(own, *options, space=host)))
        self.caller, self.callee = (one.open(PAGE.as_uri()) for one in browsers)
        answer = self.callee.evaluate(f"answer({json.dumps(self.caller.evaluate('offer()'))})")
        self.caller.evaluate(f"call.setRemoteDescription({json.dumps(answer)})")
        for page in self.caller, self.callee:
            page.evaluate(OPEN)

    def take(self) -> Any:
        parts = []
        while part := self.callee.evaluate("take()"):
            parts.append(numpy.frombuffer(base64.b64decode(part), "<i2") / 32768)
        return numpy.concatenate(parts)

    def send(self, size: int) -> None:
        """A file, to the callee."""
        self.caller.evaluate(f"send({size})")

    def statistics(self) -> dict[str, Any]:
        """What the callee has received (inbound-rtp)."""
        found: dict[str, Any] = self.callee.evaluate("statistics('inbound-rtp')")
        return found

    def close(self) -> None:
        self.open.close()
