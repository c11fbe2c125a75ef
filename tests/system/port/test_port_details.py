#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
# light
"""`relayctl ports` and `relayctl report` show the details of an af_xdp port and of its NIC.

    client [c0] == [r0] relay, whose sysfs makes r0 a ConnectX, and has an E810 that is bound to vfio-pci
"""
import json
import pathlib
import re

import lab
from lab import check, expect

lab.enter(port="af_xdp", workers=1)
if lab.coturn():
    lab.skip("turnserver has no ports")
FOLDER = pathlib.Path(lab.LAB_DIR)
EARLIER_KEYS = ("port name driver kernel_interface exception_tap up speed_mbps queues steering_ipv4 steering_ipv6 "
                "rx_packets rx_bytes rx_missed rx_errors tx_packets tx_bytes tx_errors").split()
CONNECTX, E810, GPU = (f"sys/devices/0000:{bus}:00.0" for bus in ("3b", "5e", "af"))
FILES = {
    **{f"{CONNECTX}/msi_irqs/{number}": "msix" for number in (99, 100, 101)}, f"{CONNECTX}/net/r0/mtu": "1500",
    "sys/kernel/irq/99/actions": "mlx5_async0@pci:0000:3b:00.0", "sys/kernel/irq/100/actions": "mlx5_comp0@pci:0000:3b:00.0",
    "sys/kernel/irq/101/actions": "", "irq/100/effective_affinity_list": "3", "irq/100/smp_affinity_list": "2-5",
    **{f"sys/class/infiniband/mlx5_0/{name}": value for name, value in {
        "hca_type": "MT4119", "board_id": "MT_0000000012", "fw_ver": "16.35.2000", "node_guid": "b859:9f03:00d4:1c2a",
        "ports/1/link_layer": "Ethernet", "ports/1/state": "4: ACTIVE"}.items()},
    f"{E810}/class": "0x020000", f"{E810}/vendor": "0x8086", f"{E810}/device": "0x1592", f"{E810}/msi_irqs/200": "msix",
    "sys/kernel/irq/200/actions": "vfio-msix[0](0000:5e:00.0)", f"{GPU}/class": "0x030000",
}
LINKS = {"sys/class/net/r0/device": CONNECTX, "sys/class/infiniband/mlx5_0/device": CONNECTX,
         "sys/bus/pci/drivers/vfio-pci/0000:5e:00.0": E810, "sys/bus/pci/drivers/vfio-pci/0000:af:00.0": GPU}


def assert_lines(text, *lines):
    for line in lines:
        assert re.search(f"^ *{line}$", text, re.M), f"no line {line!r} in:\n{text}"


def write_report():
    """Returns the parts by their titles."""
    machine = FOLDER / "machine"
    for name in *FILES, *LINKS:
        (machine / name).parent.mkdir(parents=True, exist_ok=True)
        if name in FILES:
            (machine / name).write_text(FILES[name] + "\n")
        else:
            (machine / name).symlink_to(machine / LINKS[name])
    done = lab.run_in("relay", "unshare", "--mount", "sh", "-ec",
                      f'mount --bind {machine}/sys /sys; mount --bind {machine}/irq /proc/irq; exec "$@"', "sh",
                      f"{lab.LAB_BIN}/relayctl", "-s", lab.LAB_CONTROL, "report", FOLDER / "report", "--file", lab.LAB_CONFIG)
    expect("relayctl report", (done.returncode, done.stderr), (0, ""))
    parts = re.split(r"^==== (.*) ====$", (FOLDER / "report").read_text(), flags=re.M)
    return dict(zip(parts[1::2], parts[2::2]))


@check("ports shows that a veth copies, and the counters that are not 0")
def _():
    expect("Binding", lab.client().binding().code, 0)
    port = json.loads(lab.relayctl("-j", "ports").stdout)[0]
    expect("the keys", list(port), EARLIER_KEYS + ["dpdk_version", "firmware", "zero_copy", "rx_burst_mode", "tx_burst_mode",
                                                   "extended_counters"])
    expect("the details", (port["zero_copy"], port["firmware"], port["rx_burst_mode"]), (False, None, None))
    assert port["extended_counters"]["rx_q0_packets"] > 0 and all(port["extended_counters"].values()), port
    assert_lines(lab.relayctl("ports").stdout, "0  zero copy +no", r"0  rx_q0_packets +\d+", r"0  version +DPDK 2\d\.\d\d\.\d+")


@check("the report has the NICs with their interrupts, and the RDMA devices")
def _():
    parts = write_report()
    assert_lines(parts["Ports"], r"0  version +DPDK 2\d\.\d\d\.\d+")
    nics = dict(re.findall(r"^(\S+)\n((?:  .*\n)+)", parts["NICs"], re.M))
    assert_lines(nics["r0"], r"driver +veth 1\.0", r"channels +combined 0 of 0, RX 1 of \d+, .*", "rings +not reported",
                 r"counter +rx_queue_0_xdp_redirect \d+")
    expect("the interrupts", re.findall("interrupt +(.*)", nics["r0"]),
           ["99 mlx5_async0@pci:0000:3b:00.0 on CPU unknown, allowed on unknown",
            "100 mlx5_comp0@pci:0000:3b:00.0 on CPU 3, allowed on 2-5"])
    assert_lines(nics["0000:5e:00.0"], "model +vendor 0x8086, device 0x1592", r"interrupt +200 vfio-msix\[0\].*")
    assert "0000:af:00.0" not in nics, "a GPU is listed"
    assert_lines(parts["RDMA devices"], "mlx5_0", "model +MT4119, board MT_0000000012", r"firmware +16\.35\.2000",
                 r"bus +0000:3b:00\.0", "interface +r0", "port +1, Ethernet, state 4: ACTIVE")
    for private in "b859", lab.CLIENT4, lab.RELAY4:
        assert private not in "".join(parts.values()), private


lab.run_checks()
