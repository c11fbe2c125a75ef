# SPDX-License-Identifier: BSD-3-Clause
"""The role's work on a relay. It runs there as root, and prints the reason if it fails.

    list            prints the parts that the relay serves, or has served before an unfinished `apply`
    apply PART...   puts the file in force, prints what it did, and waits until the relay is ready and serves these parts
"""
import argparse
import http.client
import json
import pathlib
import subprocess
import sys
import time
from typing import Any

DATAPLANE, CONTROLPLANE, FRONT = "relay-dataplane", "relay-controlplane", "relay-front"
# The section that switches a part on. The names of the first three are those of `relayctl site`.
SECTIONS = {"turn": "turn", "tls": "front", "letters": "services", "native": "registration"}
# Has the wanted parts until `apply` succeeds. Without it, the run after an interrupted one would take a loss for normal.
UNFINISHED = pathlib.Path("/run/blindrelay/rollout")


def ask(*verb: str) -> dict[str, Any]:
    """Returns relayctl's answer, which is empty if the control plane does not run."""
    done = subprocess.run(["relayctl", "-j", *verb], capture_output=True, text=True, check=False)
    return json.loads(done.stdout or "{}")


def run(*command: str) -> None:
    print(*command, flush=True)
    if subprocess.run(command, check=False).returncode != 0:
        sys.exit(f'"{" ".join(command)}" has failed. See relayctl status and the journal on this machine.')


def why_unready(address: str) -> str:
    """Returns the complaint of /ready, or "". Without a metrics port there is none."""
    if address == "no":
        return ""
    connection = http.client.HTTPConnection(address, timeout=10)
    try:
        connection.request("GET", "/ready")
        answer = connection.getresponse()
        return "" if answer.status == 200 else answer.read().decode(errors="replace").strip() or f"status {answer.status}"
    except (OSError, http.client.HTTPException) as error:
        return f"{address} does not answer: {error}"
    finally:
        connection.close()


def look() -> tuple[set[str], str]:
    """Returns the parts that the relay serves, and why it is not ready."""
    if ask("status").get("state") != "serving":
        return set(), "the dataplane does not serve"
    config, site = ask("config", "show"), ask("site")
    if "front" not in config:
        return {"relay"}, "the file has a mistake"
    parts = {"relay", *site.get("working", "").split()}
    parts |= {part for part, section in SECTIONS.items() if config[section]["enabled"] == "yes"}
    parts -= {*site.get("pending", "").split(), *site.get("broken", "").split()}
    if site.get("announced"):
        parts.add("entrance")
    return parts, why_unready(config["front"]["metrics"])


def restart_all(drain: int | None, keys: str) -> None:
    if drain is None:
        sys.exit(f"{keys} needs a restart of the dataplane. Set blindrelay_drain to the seconds that calls get to end.")
    if ask("status").get("state") == "serving":
        run("relayctl", "site", "withdraw")
        time.sleep(2)  # clients that the entrance has just redirected still get their allocation
        run("relayctl", "drain", "--wait", "--deadline", str(drain))
    # A file that has kept a daemon from starting may have used up its unit's starts.
    run("systemctl", "reset-failed", DATAPLANE, CONTROLPLANE, FRONT)
    run("systemctl", "restart", DATAPLANE, CONTROLPLANE, FRONT)


def put_in_force(drain: int | None) -> bool:
    """Compares the file with the running relay, so it also completes an interrupted run. Returns whether it did anything."""
    plan = ask("reload", "--check")
    if "changes" not in plan:
        run("systemctl", "reset-failed", DATAPLANE, CONTROLPLANE)
        run("systemctl", "start", DATAPLANE, CONTROLPLANE)
        return True
    if not plan["ok"]:
        sys.exit(f"The relay refuses the file: {plan['error']}")
    needs = {daemon: f"[{change['section']}] {change['key']}" for change in plan["changes"] for daemon in change["needs_restart"]}
    if DATAPLANE in needs:
        restart_all(drain, needs[DATAPLANE])
    elif plan["changes"]:
        run("relayctl", "reload")
        if CONTROLPLANE in needs:
            run("systemctl", "restart", CONTROLPLANE)
        if FRONT in needs:
            run("relay-upgrade", "--local", FRONT)
    return bool(plan["changes"])


def await_serving(wanted: set[str], settle: int, patience: int) -> None:
    """Returns once the relay has served for `settle` seconds in a row, because its probes notice a fault only after a while."""
    end, since = time.monotonic() + patience, None
    while True:
        parts, trouble = look()
        now = time.monotonic()
        if trouble or wanted - parts:
            if now >= end:
                sys.exit(f"The relay is not ready: {trouble}. See relayctl status on this machine." if trouble else
                         f"The relay no longer serves: {' '.join(sorted(wanted - parts))}. If you intend that, "
                         "set blindrelay_may_lose.")
            since = None
        else:
            since = since or now
            if now - since >= settle:
                return
        time.sleep(1)


def apply(wanted: set[str], drain: int | None, settle: int, patience: int) -> None:
    resumes = UNFINISHED.exists()
    UNFINISHED.parent.mkdir(mode=0o755, exist_ok=True)
    UNFINISHED.write_text(" ".join(wanted))
    acted = put_in_force(drain)
    await_serving(wanted, settle if acted or resumes else 0, patience)
    UNFINISHED.unlink(missing_ok=True)


def main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("verb", choices=["list", "apply"])
    parser.add_argument("parts", nargs="*")
    for option in "--drain", "--settle", "--patience":
        parser.add_argument(option, type=int)
    options = parser.parse_intermixed_args()
    if options.verb == "apply":
        apply(set(options.parts), options.drain, options.settle, options.patience)
    elif ask("status").get("state") == "draining":
        sys.exit("The relay is draining. Run relayctl undrain on this machine, or leave it out with --limit.")
    else:
        print(*sorted(look()[0].union(UNFINISHED.read_text().split() if UNFINISHED.exists() else [])))


if __name__ == "__main__":
    main()
