#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""What the ports do not bring, the kernel gives to the relay: datagrams in fragments, and many datagrams of one call.

    client -- 1,469 to 9,000 bytes, in fragments --> relay (IPv4 and IPv6, translation between them) --> peer, and back
"""

# light
# sanitizers
import lab

lab.enter(workers=2)
from fixtures import large_datagrams  # noqa: E402,F401

lab.run_checks()
