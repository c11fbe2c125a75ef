#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""Runs the files and the command of the arm64 container on an emulated machine, with pages of 16 KiB and a counter of 25 MHz.
tests/arm64 builds what it needs.

    arm64 relay 11.0.4.1 ==TAP== clients and peers (namespace client) ==== x86-64 relay 11.0.0.1
"""
import atexit
import base64
import json
import os
import pathlib
import subprocess
import time

import lab
import native
import native_lab
from fixtures.deployed_calls import Calls
from lab import check, expect, wait_for

lab.enter(listen="v4")
ARM, ROUTER, CONFIG = "11.0.4.1", "11.0.4.2", "/etc/blindrelay/blindrelay.conf"
BUILD, WORK = lab.ROOT / "build/arm64", pathlib.Path(lab.LAB_DIR)


def boot():
    files = BUILD / "kernel/files"
    kernel, = files.glob("boot/vmlinuz-*")
    subprocess.run(["bash", "-ec", f"""set -o pipefail; mkdir initrd; cd initrd; number=10
        cp {files}/usr/bin/busybox .; cp {lab.ROOT}/tests/kernel/arm64-init init
        for module in $(modprobe -d {files} -S {kernel.name.split("-", 1)[1]} -a --show-depends virtio_blk virtio_net tun \
                        sch_ingress cls_bpf crc32c ext4 | awk '$1 == "insmod" && !seen[$2]++ {{ print $2 }}'); do
            number=$((number + 1)); xz -dcf $module >$number.ko
        done
        ls | cpio --quiet -o -H newc >../initrd.cpio
        image() {{ tar -xOf {BUILD}/blindrelay-container.tar $1; }}
        cd ..; mkdir -m 755 files
        image $(image manifest.json | grep -oP '"Layers": ."\\K[^"]+') | tar -C files --numeric-owner -xz
        dpkg-deb -x {BUILD}/bundle/*.deb files/bundle
        mke2fs -q -t ext4 -O ^has_journal -d files disk 2G; rm -r files
        client="ip -n $NS_CLIENT"; $client tuntap add arm mode tap; $client link set arm up
        $client address add {ROUTER}/24 dev arm
        ip netns exec $NS_CLIENT sysctl -qw net.ipv4.ip_forward=1
        ip -n $NS_RELAY route add {ARM} via $CLIENT4"""], cwd=WORK, check=True)
    with lab.namespace("client"):
        return subprocess.Popen(
            ["timeout", "1800", "qemu-system-aarch64", "-M", "virt", "-cpu", "neoverse-n1,cntfrq=25000000", "-smp", "2",
             "-nodefaults", "-display", "none", "-serial", "stdio", "-no-reboot",
             "-drive", "file=disk,format=raw,if=virtio,cache=unsafe",
             "-netdev", "tap,id=n,ifname=arm,script=no,downscript=no,vnet_hdr=off", "-device", "virtio-net-pci,netdev=n,romfile=",
             "-m", "2G", "-device", "virtio-rng-pci", "-kernel", kernel, "-initrd", "initrd.cpio",
             "-append", "loglevel=1 panic=-1 mitigations=off cryptomgr.notests"],
            cwd=WORK, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)


def answer():
    said = ""
    for line in MACHINE.stdout:
        said, ended, code = (said + line).partition("ENDED with ")
        if ended:
            assert int(code) == 0, said
            return said
    raise AssertionError(f"the machine has ended: {said}")


def shell(command):
    print(command.replace("\n", " "), file=MACHINE.stdin, flush=True)
    return answer()


def told(verb):
    return json.loads(shell(f"relayctl -j {verb}"))


def wait_until_it_serves():
    curl = f"curl -fk --http1.1 -m 20 --retry 3 --retry-delay 3 --retry-all-errors -o /dev/null https://{ARM}/v1/node".split()
    wait_for(lambda: lab.run_in("client", *curl).returncode == 0, 400, "relay-services")
    shell("""until relayctl -j status 2>&1 | grep -q '"serving"'; do sleep 3; [ $SECONDS -lt 200 ] || exit 1; done""")


def start():
    shell("/usr/sbin/blindrelay-node >>/log 2>&1 & echo $! >/pid")
    wait_until_it_serves()


def restart_with(port):
    shell(f"""kill $(</pid); while ps -o stat= $(</pid) | grep -qv Z; do sleep 1; done; rm -f /etc/blindrelay/automatic;
              sed -i 's/^port = af_.*/port = {port}/' {CONFIG}""")
    start()


def relaycall(person, *words):
    (WORK / person).mkdir(0o700, exist_ok=True)
    done = lab.run_in("client", f"{lab.LAB_BIN}/relaycall", "--identity", WORK / person / "identity", *words,
                      stdin=subprocess.DEVNULL, timeout=300)
    assert done.returncode == 0, done.stderr
    return done.stdout


MACHINE = boot()
atexit.register(MACHINE.terminate)
print(answer(), end="")
(WORK / "disk").unlink()
start()
lab.AFTER_CHECK.append(lambda: print(shell("sed 's/^/        /' /log; : >/log"), end="", flush=True))


@check("the container's command sets up an af_xdp port, and all four daemons run in their sandboxes")
def _():
    expect("the machine", shell("uname -m; getconf PAGESIZE").split(), ["aarch64", "16384"])
    assert "25.00MHz" in shell("dmesg | grep arch_timer")
    shell(f"grep '^port = af_xdp:eth0' {CONFIG}")
    for name in "dataplane", "controlplane", "front", "services":
        shell(f"grep '^Seccomp:.2' /proc/$(pgrep -of '^relay-{name}')/status")


@check("calls by UDP, TCP and TLS flow, and the channel cache relays")
def _():
    calls = Calls(shell, ARM, ROUTER, "client")

    def is_cached():
        for _ in range(20):
            calls.calls[0].send(bytes(100))
            expect("at the peer", lab.receive(calls.calls[0].peer, 30)[0], bytes(100))
        return told("stats")["system"]["events"].get("steer_cached")
    wait_for(is_cached, 60, "the channel cache")


@check("calls survive kill -9 of the dataplane")
def _():
    def replace():
        shell("kill -9 $(pgrep -of ^relay-dataplane)")
        wait_for(lambda: "restored" in shell("sleep 3; relayctl status || true"), 200, "the new dataplane")
    Calls(shell, ARM, ROUTER, "client").survive("kill -9", replace)


@check("a trunk with an x86-64 relay carries datagrams of many sizes in both directions")
def _():
    keys = {ARM: told("status")["registration"]["relay_key"], lab.RELAY4: lab.status()["registration"]["relay_key"]}
    shell(f"printf '%s\\n' '[federation]' 'mode = closed' 'peer = {keys[lab.RELAY4]} {lab.RELAY4}' >>{CONFIG}; relayctl reload")
    with open(lab.LAB_CONFIG, "a") as file:
        file.write(f"[federation]\nmode = closed\npeer = {keys[ARM]} {ARM}\n")
    expect("reload", lab.relayctl("reload").returncode, 0)
    wait_for(lambda: [one["way"] for one in told("peers") + json.loads(lab.relayctl("-j", "peers").stdout)] == ["direct"] * 2,
             120, "the trunk")
    for near, far in (ARM, lab.RELAY4), (lab.RELAY4, ARM):
        sender, receiver = (native.Client(lab.udp("client", lab.CLIENT4), (relay, 3478)) for relay in (near, far))
        sender.solicit()
        expect("REGISTER", native_lab.kind_of(receiver.register()), "REGISTERED")
        relay_id = base64.b64decode(keys[far])[:16]
        for size in range(20, 1100, 37):
            data = os.urandom(size)
            sender.send_raw(native.by_address(sender.cookie, receiver.address, relay_id + data, 8, version=2))
            # A slow relay also answers each repetition of REGISTER.
            wait_for(lambda: (lab.receive(receiver.sock, 5)[0] or b"").endswith(data), 30, f"{size} bytes from {near}")
            time.sleep(0.1)  # data by address has a rate limit


@check("an af_packet port relays, and the store keeps prekeys over that restart")
def _():
    cards = [relaycall(person, "id", "--relay", ARM).strip() for person in ("sender", "recipient")]
    relaycall("recipient", "mail")  # leaves its prekeys
    restart_with("af_packet:eth0")
    Calls(shell, ARM, ROUTER, "client")
    relaycall("sender", "send", cards[1], "--later", "--text", "see you at noon")
    assert "see you at noon" in relaycall("recipient", "mail")


@check("the programs of the bundled package relay on a socket port")
def _():
    shell("rm /usr/lib/*/librte_*; cp -alf /bundle/usr /")
    restart_with("socket")
    Calls(shell, ARM, ROUTER, "client")


lab.run_checks()
