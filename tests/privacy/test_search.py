#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
# topic: turn
"""The memory search finds an IPv4 address at every alignment, and does not take the middle of a pointer for one."""
import ctypes
import mmap
import os
import struct

from tests.privacy.search import Search

page = mmap.mmap(-1, mmap.PAGESIZE)
START = ctypes.addressof(ctypes.c_char.from_buffer(page))
POINTER, ADDRESS = struct.pack("<Q", START + 0x123), bytes([91, 199, 173, 137])


def found(content, sought):
    """Returns the offsets at which the search finds four bytes, in a page that holds only this content."""
    page[:] = bytes(64) + content.ljust(len(page) - 64, b"\xee")
    hits = Search([], {"address": sought}).in_memory(os.getpid())[0]
    return [at for hit in hits if 0 <= (at := int(hit.split()[2], 16) - START - 64) < len(content)]


for offset in range(8):
    assert found(bytes(offset) + ADDRESS + bytes(8), ADDRESS) == [offset], f"the search misses an address at byte {offset}"
for offset in 1, 2:
    middle = POINTER[offset:offset + 4]
    assert offset not in found(POINTER, middle), f"the search reports a pointer, from byte {offset}"
    assert offset in found(POINTER[:7] + b"\1", middle), "the search skips a word that points nowhere"
    assert 160 in found(POINTER * 20 + middle, middle), "pointers hide an address that follows them"
assert 0 in found(POINTER, POINTER[:4]), "the search misses an address that overwrote half a pointer"
