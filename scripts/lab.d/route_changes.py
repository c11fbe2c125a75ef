# SPDX-License-Identifier: BSD-3-Clause
"""Adds or deletes 50 routes a second that no client uses, as a routing daemon does. It ends with its lab.

    route_changes.py IPV4-GATEWAY IPV6-GATEWAY PID-FILE...

It pauses unless one of these processes runs. A server that is stopped between its trials would else find a backlog.
"""
import itertools
import pathlib
import subprocess
import sys
import time
from collections.abc import Iterator

INTERVAL, PAUSE = 0.02, 0.05  # seconds


def runs(pid_file: pathlib.Path) -> bool:
    try:
        stat = pathlib.Path(f"/proc/{int(pid_file.read_bytes())}/stat").read_bytes()
    except (OSError, ValueError):
        return False
    return not stat.rpartition(b") ")[2].startswith(b"T")


def changes(gateway4: str, gateway6: str) -> Iterator[str]:
    for verb, n in itertools.cycle(itertools.product(("add", "delete"), range(100))):
        yield f"route {verb} {20 + n}.{n}.1.0/24 via {gateway4}"
        yield f"route {verb} 2a02:{n}:1::/48 via {gateway6}"


def main() -> None:
    pending, pid_files = changes(*sys.argv[1:3]), [pathlib.Path(name) for name in sys.argv[3:]]
    with subprocess.Popen(["ip", "-batch", "-"], stdin=subprocess.PIPE, text=True) as ip:
        while pid_files[0].parent.exists():
            if any(map(runs, pid_files)):
                print(next(pending), file=ip.stdin, flush=True)
                time.sleep(INTERVAL - time.monotonic() % INTERVAL)
            else:
                time.sleep(PAUSE)


if __name__ == "__main__":
    main()
