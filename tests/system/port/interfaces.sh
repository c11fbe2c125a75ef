# SPDX-License-Identifier: BSD-3-Clause
# shellcheck shell=bash
# A dataplane on an interface of any kind, for test_interfaces.sh and tests/kernel. Source lab.sh first.
#
#    +--- relay namespace ---+      world
#    | r0, 11.0.0.1 ---------|----- w0, 11.0.0.2
#    +-----------------------+
LAB_NAME=brlab$$
LAB_DIR=$(mktemp -d "/tmp/brlab$$.XXXXXX")
CONFIG=$LAB_DIR/relay.conf

tidy() {
	trap '' INT TERM HUP
	lab_stop_all
	for name in relay world; do ip netns del "$LAB_NAME-$name" 2>/dev/null || true; done
	rm -rf "$LAB_DIR"
}
trap tidy EXIT
trap 'exit 1' INT TERM HUP

# wire [OPTION...]: a new r0, with options for both ends ("numrxqueues 4").
wire() {
	ip -n "$LAB_NAME-relay" link del r0 2>/dev/null || true
	ip -n "$LAB_NAME-relay" link add r0 "$@" type veth peer name w0 netns "$LAB_NAME-world" "$@"
	ip -n "$LAB_NAME-relay" link set r0 up
	ip -n "$LAB_NAME-world" link set w0 up
	lab_address relay r0 11.0.0.1/24
	lab_address world w0 11.0.0.2/24
}

configure() { # PORT; with small tables it starts quicker. LISTEN is an address beside that of r0.
	printf '[node]\nname = kinds\nrun = %s/run\n[dataplane]\nport = %s\nidle = sleep\nhugepages = no\nmemory = 256\n' \
		"$LAB_DIR" "$1" >"$CONFIG"
	printf 'routes = 4096\nmappings = 4096\n[registration]\nleases = 4096\nhandles = 4096\n' >>"$CONFIG"
	printf '[address]\nlisten = %s\n[turn]\nauth = open\n' "${LISTEN:-11.0.0.1}" >>"$CONFIG"
}

serves_or_ends() { grep -q "serving UDP" "$LAB_DIR/dataplane.log" || lab_gone "$LAB_PID"; }

start() { # PORT [PREFIX...]
	configure "$1"
	shift
	rm -f "$LAB_DIR/dataplane.log"
	lab_spawn dataplane relay "$@" "$LAB_BIN/relay-dataplane" -c "$CONFIG"
	lab_wait "${LAB_START_SECONDS:-20}" "relay-dataplane" serves_or_ends
}

refuses() { # PATTERN PORT [PREFIX...]
	local pattern=$1
	shift
	start "$@"
	lab_gone "$LAB_PID" || fail "$1 is served, expected a refusal with /$pattern/"
	grep -qE -- "$pattern" "$LAB_DIR/dataplane.log" || fail "$1: $(cat "$LAB_DIR/dataplane.log"); expected /$pattern/"
	rm -f "$LAB_DIR/dataplane.pid"
}

# Clients at 40 ports ask for a Binding each, up to five times: all are answered.
answers_all() {
	lab_in world /usr/bin/python3 - "${LISTEN:-11.0.0.1}" <<-'END' || fail "$1: $(tail -n 3 "$LAB_DIR/dataplane.log")"
		import os, select, socket, sys
		clients = [socket.socket(socket.AF_INET, socket.SOCK_DGRAM) for _ in range(40)]
		waiting = set(clients)
		for _ in range(5):
		    for client in waiting:
		        client.sendto(bytes.fromhex("000100002112a442") + os.urandom(12), (sys.argv[1], 3478))
		    while waiting and (ready := select.select(waiting, [], [], 0.5)[0]):
		        for client in ready:
		            client.recv(100)
		        waiting -= set(ready)
		print("answered:", len(clients) - len(waiting), "of", len(clients))
		sys.exit(bool(waiting))
	END
}

# An emulated machine takes its time.
stop() {
	kill -TERM "$LAB_PID"
	lab_wait "${LAB_START_SECONDS:-10}" "the end of relay-dataplane" lab_gone "$LAB_PID"
	rm -f "$LAB_DIR/dataplane.pid"
}

serves() { # PORT [PREFIX...]
	start "$@"
	! lab_gone "$LAB_PID" || fail "$1 is refused: $(cat "$LAB_DIR/dataplane.log")"
	answers_all "$1"
	stop
}

# try "FUNCTION...": each with its name above what it says.
try() {
	local check
	lab_namespace relay
	lab_namespace world
	for check in $1; do
		echo "== $check"
		$check
	done
}
