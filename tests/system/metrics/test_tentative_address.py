#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""The health probe begins while the kernel still checks the IPv6 listen address for duplicates, as after a boot."""
import lab
from fixtures.health_lab import series
from lab import check, expect

lab.enter(listen="v6", port="socket", front_lines="enabled = yes\nmetrics = 127.0.0.1:9478")


@check("the probe gets answers once the address is usable")
def _():
    lab.shell("lab_stop front KILL")
    done = lab.run_in("relay", "sh", "-ec", f"""
        set -- $(ip -o address show to {lab.RELAY6})
        sysctl -w net.ipv6.ip_nonlocal_bind=0 net.ipv6.conf.$2.accept_dad=1 net.ipv6.conf.$2.dad_transmits=2
        ip address delete $4 dev $2
        ip address add $4 dev $2""")
    expect(f"the new address: {done.stderr}", done.returncode, 0)
    expect("the start of the front", lab.shell("lab_front_start").returncode, 0)
    lab.wait_for(lambda: series().get('probe_seconds_count{target="self"}'), 20, "an answer to the probe")


lab.run_checks()
