# SPDX-License-Identifier: BSD-3-Clause
"""Clients by TCP and TLS: a connection that looks like a socket for datagrams, so that the clients of turn_client.py and
native.py speak over it unchanged."""
import os
import pathlib
import re
import select
import socket
import ssl
import struct
import threading

import lab
import native
from turn_client import Client

MADE = []


def framed(data, is_native):
    """A datagram as it stands in the stream (RFC 8656 12.5; docs/protocol/native.md)."""
    if is_native:
        return struct.pack("!BBH", 9, 0, len(data)) + data
    return data + bytes(-len(data) % 4) if data[0] >= 0x40 else data


def cut(stream, is_native):
    """The first datagram of the stream and how many bytes it takes; None: it is not whole."""
    if len(stream) < 4:
        return None
    first, _, length = struct.unpack("!BBH", stream[:4])
    header = 4 if is_native else 0
    whole = length if is_native else length + (4 if first >= 0x40 else 20)
    size = header + (whole if is_native else whole + -whole % 4)
    return (stream[header:header + whole], size) if len(stream) >= size else None


def proxy_header(version, source, destination=None, extensions=b""):
    """Returns the header of the PROXY protocol for a client at the endpoint `source`."""
    six = ":" in source[0]
    destination = destination or os.environ["RELAY6" if six else "RELAY4"]
    if version == 1:
        return f"PROXY TCP{6 if six else 4} {source[0]} {destination} {source[1]} 443\r\n".encode()
    body = b"".join(socket.inet_pton(socket.AF_INET6 if six else socket.AF_INET, one) for one in (source[0], destination))
    body += struct.pack("!HH", source[1], 443) + extensions
    return b"\r\n\r\n\0\r\nQUIT\n" + struct.pack("!BBH", 0x21, 0x21 if six else 0x11, len(body)) + body


class Stream:
    """A thread moves what comes to a pair of datagram sockets, because a client waits with select."""

    def __init__(self, server, port=3478, tls=None, is_native=False, where="client", address=None, header=b"",
                 name="relay.lab"):
        self.server, self.is_native = (server, 3478), is_native
        address = address or os.environ[where.upper() + ("6" if ":" in server else "4")]
        with lab.namespace(where):
            self.tcp = socket.create_connection((server, port), 5, source_address=(address, 0))
        self.tcp.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.name = self.tcp.getsockname()[:2]
        self.tcp.sendall(header)
        if tls is not None:
            self.tcp = (unchecked() if tls is True else tls).wrap_socket(self.tcp, server_hostname=name)
        self.inner, self.outer = socket.socketpair(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.lock = threading.Lock()
        self.ended = threading.Event()  # by the relay
        self.tcp.setblocking(False)
        threading.Thread(target=self.pump, daemon=True).start()

    def read(self):
        """What there is; None: nothing yet."""
        with self.lock:
            try:
                return self.tcp.recv(65536)
            except (BlockingIOError, ssl.SSLWantReadError, ssl.SSLWantWriteError):
                return None
            except OSError:
                return b""

    def pump(self):
        stream = b""
        while True:
            try:
                select.select([self.tcp], [], [], 1)
            except (OSError, ValueError):
                return
            while (data := self.read()) is not None:
                if not data:
                    self.ended.set()
                    return
                stream += data
                while (found := cut(stream, self.is_native)) is not None:
                    self.inner.send(found[0])
                    stream = stream[found[1]:]

    def send_bytes(self, data):
        while data:
            with self.lock:
                try:
                    data = data[self.tcp.send(data):]
                    continue
                except (BlockingIOError, ssl.SSLWantWriteError, ssl.SSLWantReadError):
                    pass
            select.select([], [self.tcp], [], 1)

    def sendto(self, data, _server=None):
        self.send_bytes(framed(data, self.is_native))
        return len(data)

    def recvfrom(self, room):
        return self.outer.recv(room), self.server

    def recv(self, room):
        return self.outer.recv(room, socket.MSG_DONTWAIT)

    def fileno(self):
        return self.outer.fileno()

    def setblocking(self, _blocking):
        """The client waits with select."""

    def getsockname(self):
        return self.name

    def close(self):
        try:
            self.tcp.shutdown(socket.SHUT_RDWR)
        except OSError:
            pass
        self.tcp.close()
        self.outer.close()


def unchecked():
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    return context


def turn(server=None, **how):
    """A TURN client by TCP or TLS with the lab's credentials."""
    stream = Stream(server or os.environ["RELAY4"], **how)
    made = Client(stream, stream.server, os.environ["LAB_USER"], os.environ["LAB_PASSWORD"])
    MADE.append(made)
    return made


def device(server=None, **how):
    """A client of the native protocol."""
    stream = Stream(server or os.environ["RELAY4"], is_native=True, **how)
    made = native.Client(stream, stream.server)
    MADE.append(made)
    return made


def configure(lines):
    """Replaces the section [front], reloads, and returns the completed relayctl."""
    path = pathlib.Path(lab.LAB_CONFIG)
    path.write_text(re.sub(r"(?m)^\[front\]\n([^[].*\n)*", f"[front]\n{lines}\n", path.read_text()))
    done = lab.relayctl("reload")
    assert done.returncode == 0, done
    return done


def release():
    while MADE:
        MADE.pop().close()


lab.AFTER_CHECK.append(release)
