#!/bin/bash
# SPDX-License-Identifier: BSD-3-Clause
# light
# limit: 240
# Every port type that this machine has: the relay serves on it, and what is not the relay's goes to the kernel. And
# idle = sleep: a worker without packets sleeps until one comes. A worker that naps is told by how often it gives the
# core away: thousands of times a second; one that sleeps, by its 10 ms of expiry and little more.
#
#   af_xdp, af_packet   client -- veth -- [r0] relay [r1] -- veth -- peer
#   tap                 client -- veth r0 -- bridge -- [t0] relay [t1] -- bridge -- r1 veth -- peer
#   memif               client -- veth r0 -- testpmd -- [memif0] relay [memif1] -- testpmd -- r1 veth -- peer
#
# The last two have no kernel interface of their own: exception TAPs, relay0 and relay1, have the relay's addresses.
. "$(dirname "$0")/../lab.sh"
[ "$RELAY" != coturn ] || skip "turnserver has no workers"

worker_switches() {
	local pid task
	pid=$(cat "$LAB_DIR/dataplane.pid")
	for task in /proc/"$pid"/task/*; do
		[[ $(cat "$task/comm") != *worker* ]] || sed -n 's/^voluntary_ctxt_switches:\t//p' "$task/status"
	done
}

# Of a second in which no packet came (the lab's own chatter of neighbours settles; buffers are wiped meanwhile).
sleeps() {
	local before after
	before=$(worker_switches)
	sleep 1
	after=$(worker_switches)
	echo "$LAB_PORT: $((after - before)) sleeps in a second"
	[ $((after - before)) -lt 400 ]
}

worker_policy() {
	local task
	for task in /proc/"$(cat "$LAB_DIR/dataplane.pid")"/task/*; do
		[[ $(cat "$task/comm") != *worker* ]] || chrt -p "${task##*/}" | sed -n 's/.*policy: //p'
	done
}

has_policy() { [ "$(worker_policy)" = "$1" ]; }

# Real-time while it sleeps, so that nobody keeps its core when it wakes; never while it polls.
gets_its_core_back() {
	if grep -q "workers get no real-time priority" "$LAB_DIR/dataplane.log"; then
		has_policy SCHED_OTHER || fail "the log says that the worker is like others, and it is $(worker_policy)"
		return
	fi
	lab_wait 5 "a worker that sleeps to be real-time" has_policy SCHED_FIFO || fail "the worker is $(worker_policy)"
	sed -i 's/^idle = sleep/idle = poll/' "$LAB_CONFIG"
	lab_ctl reload >/dev/null
	lab_wait 5 "a worker that polls to be like others" has_policy SCHED_OTHER || fail "the worker is $(worker_policy)"
}

if [ -z "${REST_PORT:-}" ]; then
	for port in af_xdp af_packet tap memif; do
		REST_PORT=$port "$0"
	done
	exit 0
fi
export LAB_PORT=$REST_PORT
[ "$LAB_PORT" != memif ] || export LAB_OFFLOAD=off
[ "$LAB_PORT" != af_xdp ] || export LAB_DATAPLANE_LINES='real-time = yes'
lab_up
lab_wait 20 "a worker that sleeps" sleeps || fail "$LAB_PORT: the worker does not sleep, $(worker_switches) switches"
# Woken every time, whatever it sleeps on, at every depth of sleep.
for pause in 0.01 0.1 1; do
	sleep $pause
	lab_answers >/dev/null || fail "$LAB_PORT: no answer after $pause s of silence"
done
peer_echo
uclient 200 -c -n 100 -m 2 -l 172 -e "$PEER4" "$RELAY4"
[ "$LAB_PORT" = memif ] || uclient 100 -c -s -x -n 50 -m 2 -l 172 -e "$PEER6" "$RELAY6"
host_answers
echo "$LAB_PORT: sleeps, and wakes for every packet"
if [ "$LAB_PORT" = af_xdp ]; then
	gets_its_core_back
else
	has_policy SCHED_OTHER || fail "the worker is $(worker_policy) without real-time = yes"
fi
