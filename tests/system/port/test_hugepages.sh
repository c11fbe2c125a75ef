#!/bin/bash
# SPDX-License-Identifier: BSD-3-Clause
# The same on hugepages, where this machine lets some be reserved (they are given back), and refused with a
# clear word where it is told to use them and there are none.
#
#   client ==> relay (packet buffers in 2 MiB pages) --> peer
. "$(dirname "$0")/../lab.sh"
[ "$RELAY" != coturn ] || skip "turnserver has no hugepages"
pages=/sys/kernel/mm/hugepages/hugepages-2048kB/nr_hugepages
[ -w $pages ] || skip "this kernel has no 2 MiB pages"
before=$(<$pages)
wanted=192
reserve() { echo $((before + wanted)) >$pages && [ "$(<$pages)" -ge $((before + wanted)) ]; }
trap 'echo $before >$pages' EXIT
# After other tests, free memory may lie in smaller pieces.
reserve || { echo 1 >/proc/sys/vm/compact_memory && reserve; } || skip "$wanted pages of 2 MiB could not be reserved"

export LAB_HUGEPAGES=yes LAB_DATAPLANE_LINES="memory = 320"
end() {
	local status=$?
	echo $before >$pages
	(exit $status)
	lab_exit
}
lab_up
trap end EXIT
peer_echo
lab_ctl -j status | grep -q '"hugepages": true' || fail "it does not use them"
uclient 400 -n 100 -m 4 -l 172 -e "$PEER4" "$RELAY4"
uclient 100 -c -s -x -n 50 -m 2 -l 172 -e "$PEER6" "$RELAY6"
