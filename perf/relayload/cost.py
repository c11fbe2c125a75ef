#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""What does a packet cost one thread of relayload, with kernel sockets and with AF_XDP? Needs root and `make build`.

    relayload [c0] ====== [r0] relay

The two take turns, with the same calls. On a veth the kernel copies, and also runs the relay's XDP program in relayload's
system calls. A NIC with zero-copy has neither cost.
"""
import json
import os
import pathlib
import statistics
import subprocess
import time

import lab

CALLS, ROUNDS, SECONDS = 800, 5, 3
WAYS = {"kernel sockets": "", "AF_XDP": "--af-xdp c0"}


def reading(process: int) -> list[float]:
    """Returns the process's seconds in user mode and in the kernel, and the packets sent and received."""
    ticks = pathlib.Path(f"/proc/{process}/stat").read_text().rsplit(")", 1)[1].split()[11:13]
    port = json.loads(lab.relayctl("-j", "ports").stdout)[0]
    return [*(int(one) / os.sysconf("SC_CLK_TCK") for one in ticks), port["rx_packets"] + port["rx_missed"], port["tx_packets"]]


def measure(options: str) -> tuple[float, float, float]:
    """Returns the microseconds for each packet, those of them in user mode, and the percentage that came back."""
    line = f"{options} --threads 1 --start {CALLS} --calls {CALLS} --seconds 30 --time-limit 40 --secret-file -"
    command = ["ip", "netns", "exec", lab.NS_CLIENT, f"{lab.LAB_BIN}/relayload", *line.split(), lab.RELAY4, lab.RELAY6]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        try:
            assert process.stdin
            os.write(process.stdin.fileno(), f"{lab.LAB_SECRET}\n".encode())
            start = reading(process.pid)[2]
            lab.wait_for(lambda: reading(process.pid)[2] > start + 100 * CALLS, 20, "the trial")
            before = reading(process.pid)
            time.sleep(SECONDS)
            user, kernel, sent, back = (b - a for a, b in zip(before, reading(process.pid)))
        finally:
            process.terminate()
    return 1e6 * (user + kernel) / sent, 1e6 * user / sent, 100 * back / sent


lab.enter(auth="rest", tables="usual", turn_lines="prefix-quota = 0")
rounds = [{name: measure(options) for name, options in WAYS.items()} for _ in range(ROUNDS)]
for name in WAYS:
    whole, in_user_mode, returned = zip(*(one[name] for one in rounds))
    print(f"{name}: {statistics.median(whole):.2f} us a packet ({min(whole):.2f} to {max(whole):.2f}), "
          f"{statistics.median(in_user_mode):.2f} in user mode; {statistics.median(returned):.0f} % came back")
