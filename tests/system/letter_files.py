# SPDX-License-Identifier: BSD-3-Clause
"""Files of docs/protocol/services.md, written from that page alone: chunks, and a client that leaves and fetches them."""
import http.client
import os
import struct
import time

import letters

BLOCK = 65536
SIZES = [BLOCK << 2 * number for number in range(4)]
CONFLICT = 34


class Chunk:
    """What its sender knows of it."""

    def __init__(self, epoch, size=0, readers=1):
        self.epoch, self.size, self.id, self.writer = epoch, size, os.urandom(16), os.urandom(16)
        self.readers = [os.urandom(16) for _ in range(readers)]
        self.data = os.urandom(SIZES[size])

    def path(self, secret):
        return f"/v1/blobs/{self.epoch}/{self.id.hex()}/{secret.hex()}"


class Client(letters.Client):
    """Answers are (status, body)."""

    def ask(self, method, path, body=None, **headers):
        if self.connection is None:
            self.connect()
        self.connection.request(method, path, body, {name.replace("_", "-"): text for name, text in headers.items()})
        answer = self.connection.getresponse()
        return answer.status, answer.read()

    def announce(self, chunk):
        """The bytes that are there."""
        def make():
            return (self.credit + struct.pack("!I", chunk.epoch) + chunk.id + chunk.writer +
                    bytes([chunk.size, len(chunk.readers), 0, 0]) + b"".join(chunk.readers))
        return struct.unpack("!I", self.post("/v1/blobs", make))[0]

    def leave(self, chunk, first=0, end=None):
        """204 and nothing, or 200 and how many bytes are there."""
        end = end or len(chunk.data)
        status, body = self.ask("PUT", chunk.path(chunk.writer), chunk.data[first:end],
                                Content_Range=f"bytes {first}-{end - 1}/{len(chunk.data)}")
        return status, struct.unpack("!I", body)[0] if status == 200 else body

    def fetch(self, chunk, reader=0, **headers):
        return self.ask("GET", chunk.path(chunk.readers[reader]), **headers)

    def until_whole(self, chunk, piece, seconds=60):
        """Leaves all of it, whatever happens to the relay."""
        deadline = time.monotonic() + seconds
        while True:
            try:
                stored = self.announce(chunk)
                while stored < len(chunk.data):
                    status, body = self.leave(chunk, stored, min(stored + piece, len(chunk.data)))
                    if status == 204:
                        return
                    if status != 200:
                        break
                    stored = body
                if stored == len(chunk.data):
                    return
            except (OSError, http.client.HTTPException):
                self.close()
            except letters.Refused as refused:  # an earlier piece is still on its way to the disk
                if refused.status != 429:
                    raise
                time.sleep(refused.detail / 1000)
            if time.monotonic() > deadline:
                raise AssertionError("a chunk was not taken in time")
            time.sleep(0.02)
