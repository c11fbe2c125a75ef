# SPDX-License-Identifier: BSD-3-Clause
"""The network and the daemons inside a machine of tests/kernel/matrix.

    client, peer -- router (namespace world) == two emulated NICs == eth0 relay
"""
import json
import os
import pathlib
import re
import signal
import subprocess

import lab
from fixtures.deployed_calls import Calls
from fixtures.front_lab import Stream
from turn_client import REQUESTED_ADDRESS_FAMILY, Client, Silence, u8x4

WORDS = os.environ["CHECKS"].split()
RELAY, ROUTER, CLIENT, PEER = "11.0.0.1", "11.0.0.2", "185.233.147.211", "91.199.173.137"
RELAY6, ROUTER6 = "2a00:b10c:1::1", "2a00:b10c:1::2"
CONFIG = pathlib.Path("/run/blindrelay.conf")
LOG = pathlib.Path("/run/dataplane.log")
DAEMONS = {}
os.environ.update(LAB_NAME="card", LAB_BIN=str(lab.ROOT / "build/bin"), LAB_CONTROL="/run/blindrelay/control.sock")


def shell(commands):
    return subprocess.run(["bash", "-ec", commands], check=True, text=True, stdout=subprocess.PIPE).stdout


def check_if(condition, title):
    return lab.check(title) if condition else lambda function: None


def pci_address(interface):
    return re.findall(r"0000:\w\w:\w\w\.\d", os.path.realpath(f"/sys/class/net/{interface}"))[-1]


def give_to_vfio(address):
    shell(f"""cd /sys/bus/pci; echo vfio-pci >devices/{address}/driver_override
              echo {address} >devices/{address}/driver/unbind; echo {address} >drivers_probe""")


def find_nic(number):
    """Returns the interface whose MAC address is 02:00:00:00:00:NUMBER, or None."""
    for path in pathlib.Path("/sys/class/net").glob("*/address"):
        if path.read_text() == f"02:00:00:00:00:{number:02x}\n":
            return path.parent.name
    return None


def give_addresses():
    shell(f"ip link set eth0 up; ip address replace {RELAY}/24 dev eth0; ip route replace default via {ROUTER}")
    if "ipv6" in WORDS:
        shell(f"ip address replace {RELAY6}/64 dev eth0 nodad; ip route replace default via {ROUTER6}")


def lay_network():
    print("DPDK", shell("pkg-config --modversion libdpdk"), end="", flush=True)
    shell(f"""ip netns add card-world; ip link set {find_nic(2)} netns card-world name wire; ip link set {find_nic(1)} name eth0
              world="ip -n card-world"; $world link set lo up; $world link set wire up; $world address add {ROUTER}/24 dev wire
              $world address add {CLIENT}/32 dev lo; $world address add {PEER}/32 dev lo
              $world address add {ROUTER6}/64 dev wire nodad
              mount -t tmpfs none /var/lib; mkdir /run/blindrelay
              sysctl -qw net.ipv4.ip_local_reserved_ports=3480-3495,49152-65535""")
    give_addresses()
    # DPDK loads each driver that it finds, and an emulated machine reads them slowly.
    shell("""cd /usr/lib/x86_64-linux-gnu/dpdk/pmds-*; mkdir /run/drivers
             cp -P librte_{bus_{pci,vdev},mempool_ring,net_{af_packet,af_xdp,ring,tap,virtio,e1000,vmxnet3}}.so* /run/drivers
             mount --bind /run/drivers .""")


def start(name, **how):
    options = ("-c", CONFIG) if name.endswith("plane") else ()
    DAEMONS[name] = subprocess.Popen([lab.ROOT / f"build/bin/relay-{name}", *options], stdin=subprocess.DEVNULL, **how)


def start_dataplane():
    with LOG.open("a") as log:
        start("dataplane", stderr=log, env={**os.environ, "LD_PRELOAD": str(lab.ROOT / "build/tests/report-reset.so")})


def restart_when_asked():
    """Plays the supervisor of a dataplane that restarts for a port."""
    lab.expect("exit code", DAEMONS["dataplane"].wait(120), 75)
    start_dataplane()
    wait_until_it_serves()


def stop_dataplane():
    DAEMONS["dataplane"].send_signal(signal.SIGINT)
    lab.expect("exit code", DAEMONS["dataplane"].wait(120), 0)


def says(text, pattern):
    assert re.search(pattern, text), f"{pattern!r} is not in: {text}"


def report_reset(address):
    """Kills the NIC of the first port, and lets its driver report a reset."""
    # Without the bit for bus mastering the NIC is dead, as after a function level reset.
    with open(f"/sys/bus/pci/devices/{address}/config", "r+b", buffering=0) as space:
        os.pwrite(space.fileno(), bytes([os.pread(space.fileno(), 1, 4)[0] & ~4]), 4)
    DAEMONS["dataplane"].send_signal(signal.SIGUSR1)


def answers(address, size=56):
    lab.wait_for(lambda: lab.run_in("world", "ping", "-c1", "-W2", "-Mdo", f"-s{size}", address).returncode == 0, 15,
                 f"{address} to answer a ping of {size} bytes")


def serves():
    assert all(daemon.poll() is None for daemon in DAEMONS.values()), "a daemon has ended"
    told = lab.relayctl("-j", "status").stdout
    return told and json.loads(told)["state"] == "serving"


def wait_until_it_serves():
    lab.wait_for(serves, 240, "the relay to serve")
    give_addresses()  # a pci port has made a new TAP
    lab.wait_for(lambda: lab.run_in("world", "ping", "-c1", "-W1", RELAY).returncode == 0, 60, "the kernel to answer")


def open_channel(relay=RELAY, source=CLIENT, target=PEER, tls=False):
    """Allocates, and binds channel 0x4000. Returns the client and the peer's socket."""
    credential = json.loads(lab.relayctl("-j", "credential", "alice", "--file", str(CONFIG)).stdout)
    transport = Stream(relay, 443, tls=True, where="world", address=source) if tls else lab.udp("world", source)
    client = Client(transport, (relay, 3478), credential["username"], credential["credential"])
    peer = lab.udp("world", target)

    def is_answered():
        try:
            return client.binding()
        except Silence:
            return None
    lab.wait_for(is_answered, 60, "an answer")
    lab.expect("Allocate", client.allocate((REQUESTED_ADDRESS_FAMILY, u8x4(2 if ":" in relay else 1))).code, 0)
    lab.expect("ChannelBind", client.bind(0x4000, lab.endpoint(peer)).code, 0)
    return client, peer


def check_calls_survive(start_again):
    """Needs the front of check_tls_and_a_letter. No network manager gives a TAP its addresses again."""
    def relayctl(command):
        return lab.relayctl(*command.split()[1:], *["--file", str(CONFIG)] * ("credential" in command)).stdout

    def crash():
        DAEMONS["dataplane"].kill()
        DAEMONS["dataplane"].wait()
        start_again()
        lab.wait_for(serves, 240, "the relay to serve")
    Calls(relayctl, RELAY, CLIENT, "world").survive("kill -9", crash)


def relaycall(person, *words):
    done = lab.run_in("world", lab.ROOT / "build/bin/relaycall", "--identity", f"/run/{person}/identity", *words,
                      stdin=subprocess.DEVNULL, timeout=300)
    assert done.returncode == 0, done.stderr
    return done.stdout


def check_tls_and_a_letter():
    """Switches both on. Their TCP passes the port on its way to the kernel."""
    CONFIG.write_text(CONFIG.read_text() + "[front]\nenabled = yes\n[services]\nenabled = yes\n")
    lab.expect("reload", lab.relayctl("reload").returncode, 0)
    start("front")
    start("services")
    curl = f"curl -fk --http1.1 -m 20 -o /dev/null https://{RELAY}/v1/node".split()
    lab.wait_for(lambda: lab.run_in("world", *curl).returncode == 0, 240, "relay-services")
    client, peer = open_channel(tls=True)
    client.send_channel(0x4000, b"ping")
    lab.expect("at the peer", lab.receive(peer, 30)[0], b"ping")
    peer.sendto(b"pong", client.relayed[0])
    lab.expect("at the client", (client.receive(30) or [None] * 3)[2], b"pong")
    for person in "sender", "recipient":
        os.mkdir(f"/run/{person}", 0o700)
        card = relaycall(person, "id", "--relay", RELAY).strip()
    relaycall("recipient", "mail")  # leaves its prekeys
    relaycall("sender", "send", card, "--later", "--text", "see you at noon")
    assert "see you at noon" in relaycall("recipient", "mail")
