#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""make site: calls through a site of three relays, a rolling upgrade, and the death of a machine.

With a terminal, the traffic then goes on until Ctrl-C, for an hour at most. Without one, or with ONCE=1, the site ends after one
round. The exit code is 0 only if no call failed or lost a packet during the upgrade, and calls and letters outlived the death.
"""
import os
import sys
import time

import lab
from fixtures import site_lab

CALLS, CALL_SECONDS, LIVE_SECONDS = 12, 4, 3600


def say(text: str) -> None:
    print(text, flush=True)


def show_machines() -> None:
    announced = site_lab.announced()
    for machine in site_lab.machines():
        status, site = machine.told("status"), machine.told("site")
        facts = [status["state"], f"{status['allocations']} allocations"] if status else ["dead"]
        facts += ["announced"] * (machine.number in announced) + ["holds the home address"] * bool(site.get("home"))
        say(f"  {machine.name}  {machine.own4}  {', '.join(facts)}")


def show_upgrade() -> bool:
    say(f"\n{CALLS} TURN calls at a time enter at {lab.ENTRANCE4} and {lab.ENTRANCE6}")
    load = site_lab.Load(CALLS, CALL_SECONDS)
    lab.wait_for(lambda: load.calls, 10, "the first call to end")
    show_machines()
    say("\nrelay-upgrade upgrades all machines meanwhile")
    done, _ = site_lab.upgrade()
    load.stop()
    say(f"  {load}")
    return bool(done.returncode == 0 and not load.failures and load.sent == load.back > 0)


def show_death(people: site_lab.People) -> None:
    people.reach()
    fetch_letter = people.leave_letter()
    say(f"\nrelaycall reaches a contact at the home address {lab.HOME4}, and leaves a letter; now the holder loses power")
    victim, turn, native = site_lab.fail_over(people, site_lab.Echo())
    show_machines()
    say(f"  new TURN calls work after {turn:.1f} s, and relaycall reaches the contact after {native:.1f} s")
    fetch_letter()
    say("  the letter that the dead machine took comes from Ceph through the new holder")
    victim.boot()
    site_lab.wait_until_whole()
    say(f"  {victim} is back")


def stay_live() -> None:
    say("\nThe traffic goes on until Ctrl-C. In another terminal, try:")
    say(f"  {lab.LAB_BIN}/relayctl -s {lab.LAB_CONTROL} drain      # or undrain, site, status")
    load = site_lab.Load(CALLS, CALL_SECONDS, LIVE_SECONDS)
    while time.monotonic() < load.end:  # at Ctrl-C, the lab ends this program
        time.sleep(3)
        say(f"\n{load}")
        show_machines()


def main() -> int:
    with site_lab.People() as people:
        is_lossless = show_upgrade()
        show_death(people)
    if is_lossless and sys.stdout.isatty() and not os.environ.get("ONCE"):
        stay_live()
    return 0 if is_lossless else 1


if __name__ == "__main__":
    sys.exit(main())
