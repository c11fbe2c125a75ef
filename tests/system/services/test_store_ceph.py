#!/usr/bin/env tests/python3
# SPDX-License-Identifier: BSD-3-Clause
"""The unit tests of the store run against a real Ceph, under the sanitizers: one monitor and one OSD on loopback."""
# light
# limit: 400
# needs: build/asan/tests/test_store build/asan/tests/test_store_%
import os
import subprocess

from fixtures.ceph_lab import ROOT, new_pool
from lab import check, run_checks

for NAME in "test_store", "test_store_files", "test_store_prekeys", "test_store_records":
    @check(f"{NAME} with the store in Ceph")
    def _(name=NAME):
        pool = dict(zip(("RADOS_CONF", "RADOS_POOL"), new_pool().split()))
        done = subprocess.run([ROOT / "build/asan/tests" / name], env={**os.environ, **pool}, cwd=ROOT, text=True, check=False,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        assert done.returncode == 0 and "[       OK ]" in done.stdout, done.stdout

run_checks()
