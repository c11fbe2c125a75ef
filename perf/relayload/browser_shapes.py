#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Captures a video call of Chromium and one of Firefox through the relay, and prints the shapes of their packets.

perf/relayload/mix.c has its rates and sizes from this output. Each browser calls itself with its default codecs. The picture
is a moving scene of 640 x 480 pixels at 30 frames a second, and the sound is a tone. Needs root and `make build`.
"""

import collections
import json
import pathlib
import statistics
import struct
import time
from typing import Any

import lab
from fixtures import browser, firefox

WARM_UP, SECONDS = 15, 10
OPUS = 109, 111  # payload types of Firefox and Chromium
CALL = """async server => {
  const canvas = Object.assign(document.createElement("canvas"), {width: 640, height: 480});
  const pen = canvas.getContext("2d");
  setInterval(() => {
    for (let i = 0, time = Date.now() / 900; i < 150; i++) {
      pen.fillStyle = `hsl(${i * 37 + time * 50} 60% ${20 + i % 60}%)`;
      pen.fillRect(300 + 300 * Math.sin(i + time), 220 + 220 * Math.cos(i * 1.7 + time), 40, 40);
    }
  }, 33);
  const how = {iceServers: [server], iceTransportPolicy: "relay", bundlePolicy: "max-bundle"};
  const [one, other] = window.ends = [new RTCPeerConnection(how), new RTCPeerConnection(how)];
  one.onicecandidate = event => event.candidate && other.addIceCandidate(event.candidate);
  other.onicecandidate = event => event.candidate && one.addIceCandidate(event.candidate);
  for (const stream of [await navigator.mediaDevices.getUserMedia({audio: true}), canvas.captureStream(30)])
    one.addTrack(stream.getTracks()[0], stream);
  await one.setLocalDescription();
  await other.setRemoteDescription(one.localDescription);
  await other.setLocalDescription();
  await one.setRemoteDescription(other.localDescription);
  return navigator.userAgent;
}"""


def shape(data: bytes) -> tuple[str, bytes]:
    """Returns the framing of a client's datagram, and its payload."""
    kind, length = struct.unpack_from("!HH", data)
    if kind >= 0x4000:
        return "ChannelData" + (", padded" if len(data) > 4 + length else ""), data[4:4 + length]
    attributes, at = {}, 20
    while at < len(data):
        name, length = struct.unpack_from("!HH", data, at)
        attributes[f"{name:04x}"] = data[at + 4:at + 4 + length]
        at += 4 + (length + 3) // 4 * 4
    return f"STUN {kind:04x} with {' '.join(attributes)}", attributes.get("0013", b"")


def content(payload: bytes) -> str:
    if len(payload) < 2 or payload[0] < 128 or 192 <= payload[1] < 224:
        return "control"  # RTCP, ICE and DTLS
    return "voice" if payload[1] & 127 in OPUS else "video"


def capture(page: Any) -> None:
    frames = lab.Frames("client", "c0")
    server = {"urls": f"turn:{lab.RELAY4}:3478", "username": lab.LAB_USER, "credential": lab.LAB_PASSWORD}
    print(page.evaluate(f"({CALL})({json.dumps(server)})"))
    framings: collections.Counter[str] = collections.Counter()
    sizes = collections.defaultdict(list)
    begin = time.monotonic() + WARM_UP
    while time.monotonic() < begin + SECONDS and (packet := frames.next(lambda p: p["destination_port"] == 3478, 20)):
        framing, payload = shape(packet["data"])
        framings[framing] += 1
        if time.monotonic() > begin:
            sizes[content(payload)].append(len(payload))
    for framing, count in framings.items():
        print(f"  {count} {framing}")
    for kind, its in sizes.items():
        print(f"  {kind}: {len(its) / SECONDS:.0f}/s; bytes in the middle of each quarter: {statistics.quantiles(its, n=8)[::2]}")


if __name__ == "__main__":
    lab.enter(front_lines="enabled = yes")
    folder = pathlib.Path(lab.LAB_DIR)
    browser.certify(folder, firefox.HOST)
    with browser.Browser(folder, "--use-fake-device-for-media-stream", "--use-fake-ui-for-media-stream") as chromium:
        capture(chromium.open(f"https://{lab.RELAY4}/"))
    firefox.PREFERENCES.update({"media.navigator.streams.fake": True, "media.navigator.permission.disabled": True})
    with firefox.Firefox(folder) as other:
        capture(other.open(f"https://{lab.RELAY4}/"))
