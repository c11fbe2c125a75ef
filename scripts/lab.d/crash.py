#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Kills the lab's dataplane in the middle of two calls, and shows that they go on."""
import signal
import time

import lab
from fixtures import restart_lab


def main() -> None:
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    calls = {transport: restart_lab.Call(transport) for transport in ("udp", "tls")}
    for call in calls.values():
        call.goes_on()
    print("\nkill -9 of relay-dataplane in the middle of two calls", flush=True)
    begun = time.monotonic()
    restart_lab.restart("KILL")
    for transport, call in calls.items():
        call.goes_on()
        print(f"the call by {transport.upper()} goes on after {time.monotonic() - begun:.1f} s")
    print(next(line for line in lab.relayctl("status").stdout.splitlines() if line.startswith("keeper restart")))


if __name__ == "__main__":
    main()
