#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""The appliance's script `complete` with the real `relayctl setup`, on two NICs that call themselves ConnectX. systemctl only
records its calls. Each step is one call of the script's function `adjust`, long after the network has changed."""
import pathlib
import re
import subprocess

import lab
from lab import check, expect

CLONE_NEWNS = 0x20000
SCRIPTS = lab.ROOT / "scripts/packaging/image.d/root/usr/lib/blindrelay-image"
CONFIG, CALLS, NOTES = map(pathlib.Path, ("/run/blindrelay.conf", "/run/calls", "/run/complete.notes"))
TURN = "[turn]\nauth = rest\nsecret = a-secret-that-is-long-enough\n"
DRIVER = r"""
#include <linux/ethtool.h>
#include <linux/sockios.h>
#include <net/if.h>
#include <stdio.h>
#include <sys/syscall.h>
#include <unistd.h>

int ioctl(int fd, unsigned long number, void *argument)
{
    const long result = syscall(SYS_ioctl, fd, number, argument);
    const struct ifreq *request = argument;
    unsigned nic;
    char more;
    if (result < 0 || number != SIOCETHTOOL || sscanf(request->ifr_name, "nic%u%c", &nic, &more) != 1)
        return result;
    struct ethtool_drvinfo *driver = (void *)request->ifr_data;
    if (driver->cmd == ETHTOOL_GDRVINFO) {
        snprintf(driver->driver, sizeof(driver->driver), "mlx5_core");
        snprintf(driver->bus_info, sizeof(driver->bus_info), "0000:ee:00.%u", nic);
    }
    return result;
}
"""


def shell(commands):
    subprocess.run(["bash", "-ec", commands], check=True)


if lab.LIBC.unshare(CLONE_NEWNS | lab.CLONE_NEWNET):
    lab.skip("namespaces cannot be made")
shell("""mount --make-rprivate /; mount -t tmpfs none /run; mount -t sysfs none /sys; ip link set lo up
    for n in 0 1; do
        ip link add nic$n up type veth peer name cable$n; ip link set cable$n up; ip address add 11.0.$n.1/24 dev nic$n
    done
    ip route add default via 11.0.0.2""")
subprocess.run(["gcc", "-shared", "-fPIC", "-xc", "-", "-o", "/run/driver.so"], input=DRIVER, text=True, check=True)
FUNCTIONS = (SCRIPTS / "complete").read_text().partition("\ncase ${1:-} in")[0] + f"""
configuration={CONFIG}
relayctl() {{ [ "$1" != status ] && LD_PRELOAD=/run/driver.so {lab.ROOT}/build/bin/relayctl "$@"; }}
systemctl() {{ if [ "$1" = is-active ]; then echo active; else echo "$*" >>{CALLS}; fi; }}
adjust 1000
"""


def adjust():
    """Returns whether the relay was restarted, and its ports and addresses."""
    CALLS.write_text("")
    done = subprocess.run(["bash", "-c", FUNCTIONS, SCRIPTS / "complete"], check=False, stdin=subprocess.DEVNULL)
    expect("the result and the console", (done.returncode, NOTES.read_text()), (0, ""))
    return CALLS.read_text() != "", sorted(re.findall(r"(?m)^(?:port|listen) = (.*)", CONFIG.read_text()))


def settles_on(*lines):
    expect("after the change", adjust(), (True, sorted(lines)))
    expect("without a change", adjust(), (False, sorted(lines)))


@check("the relay starts once, and is then left alone")
def _():
    CONFIG.touch(0o600)
    CONFIG.write_text(TURN)
    settles_on("pci:0000:ee:00.0", "11.0.0.1")


@check("the relay follows the default route to the other NIC")
def _():
    shell("ip route replace default via 11.0.1.2; ip address flush dev nic0")
    settles_on("pci:0000:ee:00.1", "11.0.1.1")


@check("the operator's own port gets only the address of its NIC")
def _():
    shell("ip address add 11.0.0.1/24 dev nic0; ip route replace default nexthop via 11.0.0.2 nexthop via 11.0.1.2")
    CONFIG.write_text(f"{TURN}[dataplane]\nport = pci:EE:00.0\n")
    settles_on("pci:EE:00.0", "11.0.0.1")


lab.run_checks()
