# SPDX-License-Identifier: BSD-3-Clause
"""The coturn that a scenario compares with: the installed `turnserver`, or the program that TURNSERVER names, in the
mode that is fastest for what the scenario measures. TURNSERVER_CFLAGS tells its compiler flags, for the result."""
import os
import pathlib
import subprocess
from typing import Callable

import rig

# Lines of turnserver's configuration. A mode counts if the program's own help knows all of its options.
MODES = (
    ("relay-threads=1",),
    ("relay-threads=0",),
    ("relay-threads=1", "multiplex-peer"),
    ("relay-threads=1", "multiplex-peer", "udp-gso"),
    ("relay-threads=0", "multiplex-peer", "udp-gso"),
)
TRIES = 3  # of each mode, in turns: a slow moment of the machine must not rule out the fastest


def ask(option: str) -> str:
    program = os.environ.get("TURNSERVER", "turnserver")
    try:
        done = subprocess.run([program, option], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              timeout=10, check=False)
    except OSError as error:
        rig.fail(f"{program}: {error.strerror}; install coturn, or set TURNSERVER")
    return done.stdout


def known_modes() -> list[tuple[str, ...]]:
    options = ask("--help")
    return [mode for mode in MODES if all(f"--{line.split('=')[0]}" in options for line in mode)]


def use(mode: tuple[str, ...]) -> None:
    """From now on the trials' scripts start coturn in this mode."""
    os.environ["COTURN_OPTIONS"] = "\n".join(mode)


def describe(version: str) -> str:
    """Returns "coturn VERSION, OPTION, ..." for the mode in use, with the compiler flags and the limit of socket buffers."""
    rmem_max = int(pathlib.Path("/proc/sys/net/core/rmem_max").read_text(encoding="ascii"))
    return ", ".join([f"coturn {version}", *os.environ["COTURN_OPTIONS"].splitlines(),
                      f"built with {os.environ.get('TURNSERVER_CFLAGS', 'unknown flags')}", f"rmem_max {rmem_max}"])


def choose(rate: Callable[[], float], one_peer: bool = False) -> str:
    """Tries each mode, uses the one with the highest rate(), and returns its description. COTURN_OPTIONS,
    lines of its configuration, names a mode, and then no other is tried. one_peer: all clients have the same peer, which
    coturn refuses with multiplex-peer."""
    version = ask("--version").split()[-1]
    if "COTURN_OPTIONS" in os.environ:
        return describe(version)
    modes = [mode for mode in known_modes() if not (one_peer and "multiplex-peer" in mode)]
    rates: dict[tuple[str, ...], list[float]] = {mode: [] for mode in modes}
    for mode in modes * TRIES:
        if 0 in rates[mode]:  # it does not serve this traffic
            continue
        use(mode)
        rates[mode].append(rate())
        rig.say(f"coturn {version}, {', '.join(mode)}: {rates[mode][-1]:.0f}/s")
    best = max(modes, key=lambda mode: rig.median(rates[mode]))
    use(best)
    return describe(version)
