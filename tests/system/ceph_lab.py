# SPDX-License-Identifier: BSD-3-Clause
"""Ceph for tests."""
import atexit
import functools
import itertools
import pathlib
import sys

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "scripts/lab.d"))
from ceph import NAMESPACE, Ceph  # noqa: E402,F401

PATIENT_S = 60  # a time-out for Ceph that a slow machine does not reach
POOLS = itertools.count()


@functools.cache
def cluster():
    """Returns a cluster with one OSD on loopback, which ends with the test."""
    ceph = Ceph().start()
    atexit.register(ceph.stop)
    return ceph


def new_pool(timeout=PATIENT_S):
    """Returns the value of [store] rados for an empty pool of that cluster."""
    pool = f"pool{next(POOLS)}"
    cluster().add_pool(pool)
    return f"{cluster().client_conf(timeout)} {pool}"
