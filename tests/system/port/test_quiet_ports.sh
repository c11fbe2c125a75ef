#!/bin/bash
# SPDX-License-Identifier: BSD-3-Clause
# light
# DPDK's drivers log no warning and no error while a port starts, answers a client, and stops.
set -euo pipefail

for port in af_xdp af_packet tap memif socket; do
	# shellcheck disable=SC2016  # the lab sets these variables
	log=$(LAB_PORT=$port scripts/lab with bash -ec '. "$LAB_ROOT/scripts/lab.d/lab.sh"
		lab_ctl ports >/dev/null; lab_stop dataplane; cat "$LAB_DIR/dataplane.log"')
	if [[ $log != *stopping* || $log = *DPDK:* ]]; then
		echo "FAIL: $port: $log"
		exit 1
	fi
	echo "ok: $port is quiet"
done
