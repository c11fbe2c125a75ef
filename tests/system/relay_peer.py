# SPDX-License-Identifier: BSD-3-Clause
"""Another relay's side of a trunk, written from docs/protocol/native.md ("Between relays") and sharing no code with
the relay. Noise is noise_hfs.py's, ML-KEM mlkem.py's, AES-GCM python3-cryptography's."""
import ipaddress
import os
import struct
import time

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from noise_hfs import Handshake, KeyPair

NAME = b"Noise_XKhfs_25519+MLKEM1024_AESGCM_SHA512"
XK_HFS = ("e es e1", "e ee ekem1", "s se")
FRAME, HELLO, COOKIE, PART = range(4)
PING, PONG, BYE = 128, 129, 130
FIRST_PART = 1228


class Silence(Exception):
    """Nothing of that kind has come in time."""


class Peer:
    """On one socket. key: 32 bytes, ours; remote_key: the relay's public one."""

    def __init__(self, sock, place, key=None, remote_key=None):
        self.sock, self.place, self.remote_key = sock, place, remote_key
        self.static = KeyPair(key or os.urandom(32))
        self.cookie = os.urandom(12)     # the one that we make
        self.index = os.urandom(4)       # that the relay puts into its frames
        self.instance, self.session = os.urandom(8), os.urandom(8)
        self.number, self.versions = 0, b"\x01\x01"
        self.record, self.remote_record = b"", b""  # sent and received in the handshake
        self.remote_cookie = self.remote_index = self.sending = self.receiving = None
        self.inbox, self.first_part = [], FIRST_PART
        sock.setblocking(False)

    # ---- datagrams ----

    def send(self, data):
        self.sock.sendto(data, self.place)

    def receive(self, match, seconds=5.0):
        """The first datagram that matches, also of those that came before. Silence when there is none."""
        end = time.monotonic() + seconds
        while True:
            try:
                self.inbox.append(self.sock.recvfrom(2048)[0])
            except BlockingIOError:
                time.sleep(0.002)
            for data in self.inbox:
                if match(data):
                    self.inbox.remove(data)
                    return data
            if time.monotonic() > end:
                raise Silence

    def hello(self, relay=None):
        return bytes([8, HELLO]) + self.versions + self.cookie + self.session + (relay or self.remote_key[:16])

    def parts(self, message, data):
        cut = [data[:self.first_part], data[self.first_part:]] if len(data) > self.first_part else [data]
        return [bytes([8, PART, message, number << 4 | len(cut)]) + self.remote_cookie + self.session + self.cookie + part
                for number, part in enumerate(cut)]

    def take_message(self, message, seconds=5.0):
        """A whole one; who sent it has shown our cookie, and gives one for the answer."""
        have, parts = {}, 1
        while len(have) < parts:
            data = self.receive(lambda data: data[:3] == bytes([8, PART, message]), seconds)
            if data[4:16] != self.cookie:
                raise AssertionError("the relay does not show the cookie that it got")
            parts, self.session, self.remote_cookie = data[3] & 15, data[16:24], data[24:36]
            have[data[3] >> 4] = data[36:]
        return b"".join(have[number] for number in range(parts))

    # ---- the handshake ----

    def terms(self):
        return bytes(4) + self.index + bytes([16, 0, 0, 0]) + self.instance + struct.pack(">Q", int(time.time() * 1000))

    def take_terms(self, terms):
        capabilities, self.remote_index, lanes, zero, self.remote_instance, clock = struct.unpack(">I4sB3s8sQ", terms[:28])
        if capabilities != 0 or zero != bytes(3) or not 1 <= lanes <= 16 or abs(clock / 1000 - time.time()) > 60:
            raise AssertionError(f"terms {terms.hex()}")

    def begin(self, initiator, hello, cookie):
        prologue = b"Blindrelay trunk 1\0" + hello + cookie + self.session
        return Handshake(NAME, XK_HFS, initiator, prologue, self.static, self.remote_key if initiator else None)

    def ask(self):
        """HELLO, until the relay has answered. Returns its COOKIE."""
        for _ in range(5):
            self.send(self.hello())
            try:
                answer = self.receive(lambda data: data[:2] == bytes([8, COOKIE]) and data[16:24] == self.session, 1)
            except Silence:
                continue
            if answer[4:16] != self.cookie or len(answer) != 36:
                raise AssertionError(f"COOKIE {answer.hex()}")
            self.remote_cookie = answer[24:]
            return answer
        raise Silence

    def dial(self):
        """The whole handshake as the one that begins. The relay's first frame comes next."""
        answer = self.ask()
        noise = self.begin(True, self.versions, answer[2:4])
        for part in self.parts(1, self.versions + noise.write(self.terms(), os.urandom(96))):
            self.send(part)
        answer = noise.read(self.take_message(2))
        self.take_terms(answer)
        self.remote_record = answer[28:]
        self.last = self.parts(3, noise.write(self.record, b""))
        self.send(self.last[0])
        sending, receiving, _ = noise.split()
        self.sending, self.receiving, self.number = AESGCM(sending), AESGCM(receiving), 0

    def answer(self, seconds=20):
        """The whole handshake as the one that is dialled. Returns the other relay's key."""
        hello = self.receive(lambda data: data[:2] == bytes([8, HELLO]) and len(data) == 40, seconds)
        if hello[24:] != self.static.public[:16]:
            raise AssertionError("HELLO is for another relay")
        self.session = hello[16:24]
        self.send(bytes([8, COOKIE]) + self.versions + hello[4:16] + self.session + self.cookie)
        first = self.take_message(1)
        if first[:2] != hello[2:4]:
            raise AssertionError("message 1 does not begin with the versions of HELLO")
        noise = self.begin(False, first[:2], self.versions)
        self.take_terms(noise.read(first[2:]))
        for part in self.parts(2, noise.write(self.terms() + self.record, os.urandom(96))):
            self.send(part)
        self.remote_record = noise.read(self.take_message(3))
        receiving, sending, _ = noise.split()
        self.sending, self.receiving, self.number = AESGCM(sending), AESGCM(receiving), 0
        return noise.remote_static

    # ---- frames ----

    def seal(self, inside, number=None, lane=0):
        if number is None:
            number, self.number = self.number, self.number + 1
        head = bytes([8, FRAME, lane, 0]) + self.remote_index + struct.pack(">Q", number)
        return head + self.sending.encrypt(bytes([lane, 0, 0, 0]) + head[8:], inside, head)

    def open(self, frame):
        """What is inside; None: it is no frame for us."""
        if frame[:2] != bytes([8, FRAME]) or frame[4:8] != self.index:
            return None
        try:
            return self.receiving.decrypt(frame[2:3] + bytes(3) + frame[8:16], frame[16:], frame[:16])
        except InvalidTag:
            return None

    def control(self, kind, fields):
        return bytes([4, 1, kind, 0]) + os.urandom(8) + fields

    def take_control(self, kind, seconds=5.0):
        """The next control message of that kind. PINGs are answered meanwhile."""
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            inside = self.open(self.receive(lambda data: data[:2] == bytes([8, FRAME]), seconds))
            if inside is None:
                continue
            if inside[:3] == bytes([4, 1, PING]):
                self.send(self.seal(bytes([4, 1, PONG, 0]) + inside[4:20] + self.observed(inside[4:12])))
            if inside[:3] == bytes([4, 1, kind]):
                return inside
        raise Silence

    def observed(self, transaction):
        """The relay's place, masked."""
        address = ipaddress.ip_address(self.place[0])
        plain = struct.pack(">H", self.place[1]) + address.packed.ljust(16, b"\0")
        return bytes([address.version, 0]) + bytes(byte ^ transaction[at % 8] for at, byte in enumerate(plain))
