# SPDX-License-Identifier: BSD-3-Clause
"""Letters whose postage was found in advance, because BLAKE3 in Python is too slow to search for it."""
from native_keys import blake3, blake3_derive

ADDRESS = bytes([7]) * 32
# Size, zero bits and solution. Each byte of a letter is its place in this list, from 1.
SOLVED = [(960, 16, 238345), (960, 16, 24475), (960, 17, 28079), (16320, 19, 251287), (16320, 20, 3271331),
          (960, 20, 12334390), (960, 21, 1211847), (960, 22, 3946612), (960, 22, 9161950), (16320, 17, 128246)]


def put(client, bits, size=960, which=0, address=ADDRESS):
    """Sends a letter whose postage has exactly so many zero bits by docs/protocol/services.md. Returns the relay's answer."""
    place = [at for at, solved in enumerate(SOLVED) if solved[:2] == (size, bits)][which]
    letter, solution = bytes([place + 1]) * size, SOLVED[place][2]
    hashed = blake3_derive("Blindrelay 2026-12 credit puzzle", blake3(ADDRESS + letter)[:16], solution.to_bytes(8, "little"))
    assert 256 - int.from_bytes(hashed, "big").bit_length() == bits
    return client.put((address, letter), solution=solution)[0]
