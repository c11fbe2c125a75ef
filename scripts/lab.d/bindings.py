# SPDX-License-Identifier: BSD-3-Clause
"""Sends a STUN Binding request (RFC 8489) to port 3478 of each address, and fails if one gives no response in a second.

    python3 -S bindings.py ADDRESS...

Each start of a lab's relay waits with it. So it does without tests/system/turn_client.py, which takes long to load.
"""
import os
import socket
import sys

REQUEST = bytes.fromhex("000100002112a442")  # type, length, magic cookie
RESPONSES = b"\x01\x01", b"\x01\x11"  # success, error


def answers(address: str) -> bool:
    request = REQUEST + os.urandom(12)
    with socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, socket.SOCK_DGRAM) as sock:
        sock.settimeout(0.5)
        for _ in range(2):
            sock.sendto(request, (address, 3478))
            try:
                response = sock.recv(2048)
            except TimeoutError:
                continue
            return response[:2] in RESPONSES and response[4:20] == request[4:]
    return False


for one in sys.argv[1:]:
    if not answers(one):
        sys.exit(f"lab: {one} does not answer a Binding request")
