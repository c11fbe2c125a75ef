# SPDX-License-Identifier: BSD-3-Clause
"""relaycall in a terminal of 80 by 24, judged by what an emulator renders."""
import fcntl
import os
import re
import struct
import termios
import threading

import lab
import pyte
from clients.run import Run

CELL = re.compile(r"(here|SPEAKS|muted|lost|waits|joins|out) +(.+?)(?= +(?:here|SPEAKS|muted|lost|waits|joins|out) |$)")


class Terminal(Run):
    def __init__(self, who, *arguments, **how):
        self.keyboard, inside = os.openpty()
        fcntl.ioctl(inside, termios.TIOCSWINSZ, struct.pack("4H", 24, 80, 0, 0))
        self.first_mode, self.emulator = termios.tcgetattr(inside), pyte.Screen(80, 24)
        super().__init__(who, *arguments, stdin=inside, stdout=inside, stderr=inside, **how)
        os.close(inside)
        self.reader = threading.Thread(target=self.read, daemon=True)
        self.reader.start()

    def read(self):
        stream = pyte.ByteStream(self.emulator)
        with open(self.log, "ab", buffering=0) as log:
            try:
                while data := os.read(self.keyboard, 65536):
                    with self.changed:
                        stream.feed(data)
                    log.write(data)
            except OSError:  # the program has ended
                pass

    def types(self, text):
        os.write(self.keyboard, text.encode())
        return self

    def rows(self):
        """Returns the screen down to the cursor."""
        with self.changed:
            return [row.rstrip() for row in self.emulator.display[:self.emulator.cursor.y + 1]]

    def shows(self, condition, what):
        lab.wait_for(lambda: condition(self.rows()), 30, lambda: "\n".join([f"{what} on this screen:", *self.rows()]))
        return self

    def shows_text(self, text):
        return self.shows(lambda rows: text in "".join(row.ljust(80) for row in rows), text)

    def shows_input(self, line):
        return self.shows(lambda rows: rows[-1] == line, f'the input "{line}"')

    def shows_members(self, **states):
        """Waits for exactly one table, with exactly these members. Each goes by the first word of its name."""
        def table(rows):
            heads = [number for number, row in enumerate(rows) if row.startswith("---- ")]
            return len(heads) == 1 and sorted((name.split()[0], state) for row in rows[heads[0] + 1:-1]
                                              for state, name in CELL.findall(row))
        return self.shows(lambda rows: table(rows) == sorted(states.items()), states)

    def leaves(self):
        self.types("leave\n").ends(0)
        lab.expect("the terminal's mode", termios.tcgetattr(self.keyboard), self.first_mode)
