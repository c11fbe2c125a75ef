#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""relay-front speaks TLS with strangers. Should one of them take it over, he has its end of the rings. What he writes there
must not reach clients by UDP, and must not hold up the dataplane.

    a program in relay-front's place == nonsense by the rings ==> worker
    client == UDP, a call that goes on ============================^
"""
# light
# sanitizers
import mmap
import os
import socket
import struct

import lab
from lab import check, expect, wait_for
from native_lab import counted

lab.enter(front_lines="enabled = yes")
if lab.coturn():
    lab.skip("relay-front is not coturn's")
ALIGN, ENDS, RING, MEMORY = 64, 4096, 1 << 20, 4096 + (2 << 20)
PEER = lab.udp("peer", lab.PEER4, 3480)
lab.shell("lab_stop front")


def message(client, port, way=1, listen=0, length=None, kind=0, data=b"", family=4):
    """struct front_message of dataplane/api/front.h."""
    address = socket.inet_aton(client) + bytes(12)
    head = address + bytes([family, 0, 0, 0]) + struct.pack("<HBBHHI", port, listen, way,
                                                            len(data) if length is None else length, kind, 0)
    return head + data + bytes(-len(head + data) % ALIGN)


class Front:
    """What a program gets in relay-front's place."""

    def __init__(self):
        def connect():
            self.sock = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
            self.sock.connect(os.path.join(lab.LAB_DIR, "run/rings.sock"))
            welcome, self.files, _, _ = socket.recv_fds(self.sock, 64, 8)
            if welcome[6] == 0:
                return True
            for file in self.files:
                os.close(file)
            return False
        # While the one before it is being ended, this is a second front with other ways.
        wait_for(connect, 5, "the rings")
        self.memory = mmap.mmap(self.files[1], MEMORY)
        self.head = 0

    def put(self, *messages):
        for one in messages:
            for at in range(0, len(one), ALIGN):
                place = ENDS + (self.head + at) % RING
                self.memory[place:place + ALIGN] = one[at:at + ALIGN]
            self.head += len(one)
        self.tell(self.head)

    def tell(self, head):
        self.memory[0:4] = struct.pack("<I", head % 2**32)
        os.write(self.files[2], b"x")

    @property
    def tail(self):
        return struct.unpack("<I", self.memory[64:68])[0]

    def taken(self):
        wait_for(lambda: self.tail == self.head, 5, "the worker to read the ring")

    def close(self):
        self.memory.close()
        for file in self.files:
            os.close(file)
        self.sock.close()


VICTIM = lab.client()
expect("Allocate", VICTIM.allocate().code, 0)
expect("ChannelBind", VICTIM.bind(0x4001, lab.endpoint(PEER)).code, 0)
lab.CLIENTS.clear()  # it lives through all checks


def call_goes_on():
    data = os.urandom(100)
    VICTIM.send_channel(0x4001, data)
    got, source = lab.receive(PEER)
    expect("what reached the peer", got, data)
    PEER.sendto(data, source)
    expect("what came back", VICTIM.receive(), ("channel", 0x4001, data))


@check("it cannot pose as a client by UDP, and end or use its allocation")
def _():
    front, before = Front(), counted("drops")["front_malformed"]
    client, port = VICTIM.sock.getsockname()
    stolen = struct.pack("!HH", 0x4001, 4) + b"evil"
    ways = [0, *range(4, 8), 255]
    front.put(*(message(client, port, way, data=stolen) for way in ways))
    front.put(*(message(client, port, way, kind=1) for way in ways))
    # With a way of its own it is another client, who has no allocation.
    front.put(message(client, port, 1, data=stolen), message(client, port, 1, kind=1))
    front.taken()
    call_goes_on()
    expect("messages that were refused", counted("drops")["front_malformed"] - before, 2 * len(ways))
    front.close()


@check("messages with wrong addresses, families and kinds, and empty ones")
def _():
    front = Front()
    front.put(message(lab.CLIENT4, 1, listen=200), message(lab.CLIENT4, 0), message(lab.CLIENT4, 1, family=0),
              message(lab.CLIENT4, 1, family=6), message(lab.CLIENT4, 1, listen=1), message(lab.CLIENT4, 1, kind=77),
              message(lab.CLIENT4, 1), message("0.0.0.0", 5, data=b"\0" * 20), message(lab.RELAY4, 3478, data=b"\0" * 20),
              message("255.255.255.255", 9, data=os.urandom(9000)), message(lab.CLIENT4, 1, data=os.urandom(60000)))
    front.taken()
    call_goes_on()
    front.close()


@check("a ring whose positions are impossible is read no more, and a new connection gets a new one")
def _():
    for head in RING + ALIGN, 1, 2**32 - ALIGN, 2**31:
        front = Front()
        front.tell(head)
        call_goes_on()
        expect("what was read", front.tail, 0)
        front.close()
    front = Front()
    front.put(message(lab.CLIENT4, 1, length=65535)[:ALIGN])
    call_goes_on()
    front.close()
    front = Front()
    front.put(message(lab.CLIENT4, 1, data=b"x"))
    front.taken()
    front.close()


@check("the memory cannot be made smaller, and a pipe that nobody reads holds up nobody")
def _():
    front = Front()
    for size in 0, MEMORY - 4096, MEMORY + 4096:
        try:
            os.ftruncate(front.files[1], size)
        except PermissionError:
            continue
        raise AssertionError(f"the memory now has {size} bytes")
    os.close(front.files.pop(0))
    front.memory[196:200] = b"\1\0\0\0"  # "wake me"
    front.files.insert(0, os.open("/dev/null", os.O_RDONLY))
    front.put(message(lab.CLIENT4, 7, data=bytes.fromhex("000100002112a442") + bytes(12)))
    front.taken()
    call_goes_on()
    front.close()


@check("strangers get no rings")
def _():
    stranger = "import socket; s = socket.socket(1, 5); s.connect('run/rings.sock'); print(len(s.recv(64)))"
    seen = lab.run_in("relay", "setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", "/usr/bin/python3", "-c", stranger,
                      cwd=lab.LAB_DIR)
    assert seen.stdout == "0\n" or "PermissionError" in seen.stderr, seen
    call_goes_on()


lab.run_checks()
