#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Calls on memif ports survive a crash and a restart. Part of `make test-long T=restarts`, because testpmd takes a core."""
import lab
from fixtures.restart_lab import Call, await_status, run, start

lab.enter(port="memif", offload="off", front_lines="enabled = yes")
calls = [Call(transport, channel) for transport in ("udp", "tcp", "tls") for channel in (True, False)]
for signal in "KILL", "TERM":
    run(f"lab_stop dataplane {signal}; lab_stop testpmd KILL")  # testpmd does not connect a second time
    start()
    for call in calls:
        call.goes_on()
    await_status("restored 6 allocations, 6 permissions and 3 channels; skipped 0")
    print(f"6 calls go on after SIG{signal}", flush=True)
