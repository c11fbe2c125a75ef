# SPDX-License-Identifier: BSD-3-Clause
"""The letter that traffic.py shows: relaycall leaves it at the relay, and its recipient fetches it later."""
import subprocess
import threading

import lab
from native_call import Lines

TEXT = "written while you were away"


def relaycall(where: str, *arguments: str) -> str:
    """Runs relaycall for the person in that namespace, and returns its output."""
    done = subprocess.run(Lines.command(where, f"letter-{where}", *arguments), text=True, stdin=subprocess.DEVNULL,
                          capture_output=True, check=False, start_new_session=True)
    if done.returncode:
        raise RuntimeError(f"relaycall {arguments[0]} ended with {done.returncode}: {done.stderr.strip()}")
    return done.stdout.strip()


class Letter(threading.Thread):
    """Leaves the letter at once, and fetches it when `due` is set."""

    def __init__(self) -> None:
        super().__init__(daemon=True)
        self.due = threading.Event()
        self.state, self.trouble = "is being sent", ""
        self.home = "--relay", lab.RELAY4, "--relay-key", lab.status()["registration"]["relay_key"]

    def run(self) -> None:
        try:
            card = relaycall("peer", "id", *self.home)
            relaycall("peer", "mail")  # leaves prekeys
            relaycall("client", "id", *self.home)
            relaycall("client", "send", card, "--later", "--text", TEXT)
            self.state = "waits at the relay, because its recipient is away"
            self.due.wait()
            if TEXT not in relaycall("peer", "mail"):
                raise RuntimeError("relaycall mail did not bring the letter")
            self.state = "was delivered when its recipient came back"
        except RuntimeError as error:
            self.state, self.trouble = "has failed", str(error)

    def stop(self) -> None:
        self.due.set()
        self.join()
