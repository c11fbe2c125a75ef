#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""`relay-upgrade --local` and the rules for needrestart replace all four daemons, and the calls go on. A shell script stands in
for systemd. Like systemd, it stops all units of a command before it starts any.

    client == UDP, TCP, TLS ==> relay == UDP ==> peer
"""
import os
import pathlib
import subprocess

import lab
from fixtures import restart_lab
from lab import check, expect

lab.enter(front_lines="enabled = yes", services_lines="enabled = yes")
if lab.coturn():
    lab.skip("this is about our own programs")
DAEMONS = "controlplane", "dataplane", "front", "services"
PREFIX = pathlib.Path(lab.LAB_DIR, "usr")
UPGRADE = PREFIX / "sbin/relay-upgrade"


def install(path, text):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    path.chmod(0o755)


install(UPGRADE, (lab.ROOT / "scripts/relay-upgrade").read_text())
for name in "make-way-for-front", "keep-native-clients", "as-text":
    install(PREFIX / "share/blindrelay" / name,
            (lab.ROOT / "scripts/install.d" / name).read_text().replace("/etc/blindrelay/blindrelay.conf", lab.LAB_CONFIG))
restart_lab.install(PREFIX / "sbin", "relay-front")
RULE = (lab.ROOT / "scripts/install.d/needrestart").read_text().replace("@PREFIX@", str(PREFIX))
for name in DAEMONS:
    install(PREFIX / f"relay-{name}.service", RULE)
install(PREFIX / "stand-ins/relayctl", """#!/bin/bash
    [ "$*" != 'config show' ] || set -- "$@" "$LAB_CONFIG"
    exec ip netns exec "$NS_RELAY" "$LAB_BIN/relayctl" -s "$LAB_CONTROL" "$@"
""")
install(PREFIX / "stand-ins/systemctl", """#!/bin/bash
    exec 9>&-
    . "$LAB_ROOT/scripts/lab.d/lab.sh"
    listener() { lab_in relay ss -Hltnp 'sport = :443' | sed -n '1{/),(/d; s/.*pid=\\([0-9]*\\).*/\\1/p}' | grep .; }
    case $1 in
    show) process=$(listener) && echo "$process" | tee "$LAB_DIR/front.pid" ;;
    --quiet) lab_alive "${3#relay-}" ;;
    restart)
        for unit in "${@:2}"; do lab_stop "${unit#relay-}"; done
        for unit in "${@:2}"; do "lab_${unit#relay-}_start" || exit; done ;;
    reload)
        lab_in relay "$LAB_DIR/usr/sbin/relay-front" -r "$LAB_DIR/run" --replace >>"$LAB_DIR/front.log" 2>&1 || exit
        lab_in relay ss -Hltnp 'sport = :443' | sed -n '1s/.*pid=\\([0-9]*\\).*/\\1/p' >"$LAB_DIR/front.pid" ;;
    esac
""")


def run(*command):
    """Returns the exit code, the daemons that are new processes, and the output."""
    before = {name: lab.pid(name) for name in DAEMONS}
    done = subprocess.run(command, text=True, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          check=False, env=os.environ | {"PATH": f"{PREFIX}/stand-ins:{os.environ['PATH']}"})
    print(done.stdout, end="")
    return done.returncode, [name for name in DAEMONS if lab.pid(name) != before[name]], done.stdout


def refuses(words, *daemons):
    code, replaced, said = run(UPGRADE, "--local", "--patience", "2", *daemons)
    expect(words, (code, replaced, words in said), (1, [], True))


def go_on(calls):
    for call in calls:
        call.goes_on()
        expect("Refresh", call.client.refresh().code, 0)


def hang_up(calls, front):
    for call in calls:
        call.client.refresh(0)
        call.client.close()
    lab.wait_for(lambda: lab.shell(f"lab_gone {front}").returncode == 0, 20, "the old front to end")


@check("one command replaces all daemons; a second one leaves the old front its calls")
def _():
    calls, front = [restart_lab.Call(way) for way in ("udp", "tcp", "tls")], lab.pid("front")
    expect("relay-upgrade", run(UPGRADE, "--local")[:2], (0, list(DAEMONS)))
    calls.append(restart_lab.Call("tls"))
    go_on(calls)
    refuses("relay-front was not replaced", "relay-front")
    go_on(calls)
    hang_up(calls[1:], front)


@check("the rules for needrestart are safe even if they all start at once")
def _():
    calls, front = [restart_lab.Call(way) for way in ("udp", "tls")], lab.pid("front")
    expect("the rules", run("sh", "-c", f"ls {PREFIX}/*.service | xargs -n 1 -P 4 env")[:2], (0, list(DAEMONS)))
    go_on(calls)
    hang_up(calls[1:], front)


def install_front(commit):
    """Returns the process that accepts connections afterwards, and what relay-upgrade says."""
    restart_lab.install(PREFIX / "sbin", "relay-front", commit)
    code, replaced, said = run(UPGRADE, "--local", "relay-front")
    expect("relay-upgrade", (code, replaced), (0, ["front"]))
    return lab.pid("front"), said


@check("a quick rollback gives the ports back to the earlier front, and no call ends; a third version ends the oldest front")
def _():
    calls, good = [restart_lab.Call("tls")], lab.pid("front")
    bad = install_front("0badbad")[0]
    of_bad = restart_lab.Call("tls")
    expect("the control plane", run(UPGRADE, "--local", "relay-controlplane")[0], 0)  # as in a package's upgrade
    expect("the process after the rollback", install_front(None)[0], good)
    calls.append(restart_lab.Call("tls"))
    go_on([*calls, of_bad])
    third, said = install_front("0c0ffee")
    expect("the third version", (third in (good, bad), "the oldest relay-front has ended" in said), (False, True))
    lab.wait_for(of_bad.client.sock.ended.is_set, 10, "the connection of the oldest front to end")
    go_on(calls)
    hang_up(calls, good)
    install_front(None)


@check("a daemon goes on running if its restart would end calls")
def _():
    call, config = restart_lab.Call(), pathlib.Path(lab.LAB_CONFIG)
    good = config.read_text()
    config.write_text(good + "[turn]\nqouta = 5\n")
    refuses("qouta")
    config.write_text(good + "[address]\nlisten = 11.0.0.77\n")
    refuses("could end calls")
    config.write_text(good)
    config.write_text(good + "[dataplane]\nkeep-calls = no\n")
    refuses("could end calls", "relay-dataplane")
    go_on([call])
    restart_lab.restart()
    call = restart_lab.Call()
    expect("the control plane", run(UPGRADE, "--local", "relay-controlplane")[:2], (0, ["controlplane"]))
    refuses("would end all calls", "relay-dataplane")
    go_on([call])
    lab.release()
    lab.wait_for(lambda: lab.status()["allocations"] == 0, 10, "the allocations to end")
    expect("without calls", run(UPGRADE, "--local", "relay-dataplane")[:2], (0, ["dataplane"]))


@check("wrong usage restarts nothing")
def _():
    for arguments in ["root@a"], ["--run", "true"]:
        expect(arguments, run(UPGRADE, "--local", *arguments)[:2], (2, []))


lab.run_checks()
