#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""A call adapts to what the network carries, and relaycall says what it does and why: the caller's uplink is cut to 40 kbit/s,
or loses datagrams while the relay carries the call. Then the relay's counts tell whose link it is. How the level rises again
depends on a quiet machine: test_quality_law, test_phone_levels and test_quality_liar look at that on a virtual clock.

    a == NAT == core == b           25 ms a wire; the first call goes directly
                 |
               relay                carries the second one
"""
import json
import subprocess

import calls
import lab
import pairs
from fixtures import quality_lab

pairs.enter("a=cone b=none", delay=25)
if lab.coturn():
    lab.skip("turnserver knows nothing of the native protocol")


SAID = calls.path("said.wav")
subprocess.run(["espeak-ng", "-v", "en", "-w", SAID, "A call adapts to the network. " * 12], check=True, timeout=60,
               stdin=subprocess.DEVNULL)
quality_lab.people("a", "b")


@lab.check("a caller whose uplink carries 40 kbit/s sends less, and says so")
def narrow():
    calling, answering = quality_lab.talk("a", "b", SAID, calls.path("heard.wav"))
    first = calling.event("quality", seconds=60)
    lab.expect("first level", (first["level"], first["why"]), (4, "start"))
    pairs.host("a").set("out", rate=40, queue=1000)

    def fell(events):
        return [event for event in events if event.get("event") == "quality" and event["why"] == "narrow"]
    calling.until(fell, 60)
    assert fell(calling.events), [event for event in calling.events if event.get("event") == "quality"]
    assert fell(calling.events)[0]["level"] < 4, fell(calling.events)
    calling.interrupt()
    lab.expect("exits", (calling.wait(30), answering.wait(30)), (0, 0))
    pairs.host("a").set("out", rate=0)


def measured():
    """How often the relay has told what it counts."""
    return sum(worker["events"]["measured"] for worker in json.loads(pairs.relay(1).ctl("-j", "stats").stdout)["workers"])


@lab.check("while the relay carries a call, the caller hears that its uplink loses frames")
def lossy_uplink():
    calling, answering = quality_lab.talk("a", "b", SAID, calls.path("heard.wav"), "--relay-only")
    calling.event("quality", seconds=60)
    lab.wait_for(lambda: measured() > 4, 60, "answers of the relay")
    pairs.host("a").set("out", loss=20)

    def lossy(events):
        return [event for event in events if event.get("event") == "quality" and event["why"] == "loss"]
    calling.until(lossy, 60)
    told = lossy(calling.events)
    assert told, [event for event in calling.events if event.get("event") == "quality"]
    lab.expect("with copies, because of", (told[0]["copies"], told[0]["where"]), (True, "uplink"))
    calling.interrupt()
    lab.expect("exits", (calling.wait(30), answering.wait(30)), (0, 0))


lab.run_checks()
