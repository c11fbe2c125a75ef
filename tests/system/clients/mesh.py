# SPDX-License-Identifier: BSD-3-Clause
"""A lab whose relays form one open mesh."""
import lab
import pairs

from .run import close_all


class Lab:
    """Starts the test again inside the lab. services: more lines of that section; None: the relays keep no letters."""

    def __init__(self, hosts, relays=1, services=""):
        lines = {} if services is None else {"front_lines": "enabled = yes", "services_lines": "enabled = yes" + services}
        pairs.enter(hosts, relays=relays, quiet=1, **lines)
        if lab.coturn():
            lab.skip("turnserver knows nothing of the native protocol")
        self.relays = first, *others = [pairs.relay(number + 1) for number in range(relays)]
        first.join()
        for relay in others:
            relay.join(f"seed = {first.key()} {first.address4}")
        lab.wait_for(lambda: all(one.told("mesh")["records"] == len(others) for one in self.relays), 60, "the mesh")
        lab.AFTER_CHECK.append(close_all)
