# SPDX-License-Identifier: BSD-3-Clause
"""What ConnectX and E810 need of the image. QEMU has neither NIC, so soft-RoCE stands in for the device of a ConnectX."""
import shlex

from tests.image.machine import INTERFACE

DDP = "/lib/firmware/intel/ice/ddp/ice.pkg"
# udev loads the modules by these names: ConnectX-6 Dx, its RDMA function, and E810-C.
ALIASES = "pci:v000015B3d0000101Dsv0sd0bc02sc00i00", "auxiliary:mlx5_core.rdma", "pci:v00008086d00001592sv0sd0bc02sc00i00"
# DPDK's mlx5 driver opens its device with the same two calls.
OPEN_DEVICE = """
import ctypes
verbs = ctypes.CDLL("libibverbs.so.1", use_errno=True)
verbs.ibv_get_device_list.restype = ctypes.POINTER(ctypes.c_void_p)
verbs.ibv_open_device.restype = ctypes.c_void_p
device = verbs.ibv_get_device_list(None)[0]
print("opened" if device and verbs.ibv_open_device(ctypes.c_void_p(device)) else "refused")
"""


def open_device_in_unit(machine, settings=""):
    """Restarts the dataplane's unit, with a command that opens the RDMA device in its sandbox. Returns what that prints."""
    folder = "/run/systemd/system/relay-dataplane.service.d"
    unit = f"[Service]\nExecStartPre=/bin/sh -c 'python3 /run/open.py >/run/blindrelay/said'\n{settings}"
    return machine.ssh(f"""set -e; mkdir -p {folder}; rm -f /run/blindrelay/said
        echo {shlex.quote(OPEN_DEVICE)} >/run/open.py; echo {shlex.quote(unit)} >{folder}/test.conf
        systemctl daemon-reload; systemctl restart relay-dataplane; cat /run/blindrelay/said""").strip()


def test_has_the_drivers_of_connectx_and_e810(machine):
    machine.start()
    machine.wait_until_serving()
    maps = machine.ssh("cat /proc/$(systemctl show -P MainPID relay-dataplane)/maps")
    for library in "librte_net_mlx5", "libibverbs", "libmlx5", "librte_net_ice":
        assert f"/{library}.so" in maps, f"the dataplane has not loaded {library}"
    # DPDK reads no compressed package. A package starts with the version of its format, 1.0.0.0.
    assert machine.ssh(f"od -An -N4 -tu1 {DDP}").split() == ["1", "0", "0", "0"]
    # Without ib_uverbs at its start, the unit would deny the devices.
    loaded = machine.ssh(f"test -d /sys/module/ib_uverbs && modprobe -a {' '.join(ALIASES)} && ls /sys/module")
    assert {"mlx5_core", "mlx5_ib", "ice"} <= set(loaded.split())

    machine.ssh(f"modprobe rdma_rxe && rdma link add soft type rxe netdev {INTERFACE} && udevadm settle")
    assert open_device_in_unit(machine) == "opened"
    assert open_device_in_unit(machine, "DeviceAllow=\nDeviceAllow=/dev/net/tun rw") == "refused"
    assert machine.ssh("systemctl show -P LoadState iwpmd rdma-ndd").split() == ["masked"] * 2
