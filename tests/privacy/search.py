# SPDX-License-Identifier: BSD-3-Clause
"""Searches processes, files and texts for addresses, in every form a program might have them."""
import collections
import ipaddress
import os
import pathlib
import re
import stat
import struct
import time

import numpy

COOKIE = 0x2112A442
CHUNK = 1 << 22
BLOCK = 1 << 14  # pairs of bytes that are looked up at once; their indices then stay in the cache
LINE = 64  # most lines of memory are zero, and hold no pattern
PAGE = os.sysconf("SC_PAGE_SIZE")
MOST = 8  # places of a pattern that are told for each piece of data
RANDOMISED = 1 << 46  # ASLR maps above this. A smaller word may be an address followed by zeros.
PAGEMAP_HAS_CONTENT = 0b11 << 6  # of an entry's last byte: in memory, or in swap


def forms(address):
    """{what it is: bytes} for one address."""
    parsed = ipaddress.ip_address(address)
    packed = parsed.packed
    out = {"network order": packed, "reversed": packed[::-1], "text": str(parsed).encode()}
    if parsed.version == 4:
        cookie = struct.pack("!I", COOKIE)
        xored = bytes(a ^ b for a, b in zip(packed, cookie))
        out.update({"XOR-MAPPED form": xored, "XOR-MAPPED form reversed": xored[::-1],
                    "hexadecimal text": packed.hex().encode()})
    else:
        out.update({"full text": parsed.exploded.encode(), "hexadecimal text": packed.hex().encode(),
                    "32-bit words reversed": b"".join(packed[n:n + 4][::-1] for n in range(0, 16, 4))})
    return out


class Search:
    """Patterns of all addresses, and of other bytes by their names; hits name address, form and place."""

    def __init__(self, addresses, others=None):
        self.names = {pattern: name for name, pattern in (others or {}).items()}
        for address in addresses:
            for form, pattern in forms(address).items():
                self.names[pattern] = f"{address} ({form})"
        self.longest = max(map(len, self.names))
        assert self.longest <= LINE, "a pattern may be in two lines of memory, not in three"
        # Which pairs of bytes begin a pattern, and which come next; and the patterns by all four.
        self.first, self.second, self.by_start = numpy.zeros(1 << 16, bool), numpy.zeros(1 << 16, bool), {}
        for pattern in self.names:
            for table, at in (self.first, 0), (self.second, 2):
                table[numpy.frombuffer(pattern, numpy.uint16, 1, at)] = True
            self.by_start.setdefault(pattern[:4], []).append(pattern)

    def places(self, data, mappings=()):
        """(pattern, place) of all patterns in one go, which takes little longer for a hundred than for one."""
        octets, seen = numpy.frombuffer(data, numpy.uint8), collections.Counter()
        for odd in 0, 1:
            pairs = octets[odd:odd + (len(octets) - odd) // 2 * 2].view(numpy.uint16)
            begins = numpy.zeros(len(pairs), bool)
            for at in range(0, len(pairs), BLOCK):
                begins[at:at + BLOCK] = self.first.take(pairs[at:at + BLOCK])
            likely = numpy.flatnonzero(begins[:-1])
            likely = likely[self.second[pairs[likely + 1]]]
            for at in (2 * likely + odd).tolist():
                for pattern in self.by_start.get(data[at:at + 4], ()):
                    if seen[pattern] < MOST and data.startswith(pattern, at) and not in_pointer(data, at, pattern, mappings):
                        seen[pattern] += 1
                        yield pattern, at

    def in_bytes(self, data, place, mappings=()):
        return [f"{self.names[pattern]} {place(at)}" for pattern, at in self.places(data, mappings)]

    def in_text(self, text, what):
        return self.in_bytes(text if isinstance(text, bytes) else text.encode(), lambda at: f"in {what} at {at}")

    @staticmethod
    def touched(pagemap, at, size):
        """Whether any page there has content. DPDK reserves 128 GiB of addresses that it never touches."""
        entries = os.pread(pagemap.fileno(), size // PAGE * 8, at // PAGE * 8)
        return len(entries) < size // PAGE * 8 or any(byte & PAGEMAP_HAS_CONTENT for byte in set(entries[7::8]))

    def in_memory(self, pid):
        """(hits, bytes searched, regions that cannot be read)."""
        hits, searched, unreadable = [], 0, []
        # One buffer for all: a chunk, and in the line before it the end of the chunk before.
        buffer, behind = numpy.zeros(LINE + CHUNK, numpy.uint8), self.longest - 1
        with open(f"/proc/{pid}/maps") as maps:
            regions = [re.match(r"([0-9a-f]+)-([0-9a-f]+) (\S+) \S+ \S+ \S+\s*(.*)", line).groups() for line in maps]
        mappings = [range(int(first, 16), int(last, 16)) for first, last, rights, _ in regions if "r" in rights]
        with open(f"/proc/{pid}/mem", "rb", 0) as memory, open(f"/proc/{pid}/pagemap", "rb", 0) as pagemap:
            for first, last, rights, name in regions:
                begin, end = int(first, 16), int(last, 16)
                buffer[:LINE] = 0
                for at in range(begin, end, CHUNK):
                    size = min(CHUNK, end - at)
                    if end - begin > 64 * CHUNK and not self.touched(pagemap, at, size):
                        buffer[:LINE] = 0
                        continue
                    try:
                        size = os.preadv(memory.fileno(), [buffer[LINE:LINE + size]], at)
                    except (OSError, OverflowError):
                        unreadable.append(f"{first}-{last} {rights} {name or 'anonymous'}")
                        break
                    searched += size
                    data, lines = written(buffer[:LINE + size])
                    hits += self.in_bytes(data, lambda o, s=at - LINE, n=name, b=begin, d=data, w=lines:
                                          f"at {s + place_of(o, w):x} in {n or 'anonymous'}+{s + place_of(o, w) - b:x}"
                                          f" [{d[max(0, o - 16):o + 24].hex(' ', 4)}]", mappings)
                    buffer[LINE - behind:LINE] = buffer[LINE + size - behind:LINE + size].copy()
        return sorted(set(hits)), searched, unreadable

    def in_files(self, pid, directories, since):
        """Files the process has open, and what changed below the directories since then."""
        paths = {}
        for link in pathlib.Path(f"/proc/{pid}/fd").iterdir():
            try:
                target = os.readlink(link)
                if stat.S_ISREG(os.stat(link).st_mode):
                    paths[target] = link
            except OSError:
                continue
        for directory in directories:
            for folder, _, names in os.walk(directory):
                for name in names:
                    path = pathlib.Path(folder, name)
                    try:
                        status = path.lstat()
                    except OSError:
                        continue
                    if stat.S_ISREG(status.st_mode) and status.st_mtime >= since and status.st_size < 1 << 28:
                        paths[str(path)] = path
        hits = []
        for name, path in paths.items():
            try:
                hits += self.in_bytes(path.read_bytes(), lambda at, n=name: f"in file {n} at {at}")
            except OSError:
                continue
        return hits, len(paths)


def in_pointer(data, at, pattern, mappings):
    """Tells whether a match is the middle of an aligned pointer into a mapping. ASLR makes those bytes random, so they
    sometimes spell an IPv4 address. A match in the low half counts: an address may have overwritten an old pointer."""
    if len(pattern) != 4 or at % 8 not in (1, 2):
        return False
    start = at - at % 8
    word = int.from_bytes(data[start:start + 8], "little")
    return word >= RANDOMISED and any(word in mapping for mapping in mappings)


def written(data):
    """(bytes, the number of each line of them): the lines that are not zero, and those beside them, which keep apart what is
    not together. data: whole lines."""
    lines = data.view(numpy.uint64).reshape(-1, LINE // 8)
    used = (lines != 0).view(numpy.uint64).ravel() != 0  # a line's eight truth values make one word
    kept = used.copy()
    kept[1:] |= used[:-1]
    kept[:-1] |= used[1:]
    numbers = numpy.flatnonzero(kept)
    return lines.take(numbers, axis=0).tobytes(), numbers


def place_of(offset, lines):
    """Where in the data a byte of written() was."""
    return int(lines[offset // LINE]) * LINE + offset % LINE


def until(condition, seconds):
    """Asks again until the condition holds or the time is over; returns the last answer."""
    deadline = time.monotonic() + seconds
    while not (found := condition()) and time.monotonic() < deadline:
        time.sleep(0.5)
    return found
