#!/bin/bash
# SPDX-License-Identifier: BSD-3-Clause
# The box stays a box: with the steering program on its interface, ping, TCP, ARP and UDP to other
# ports are the kernel's as before, the relay's UDP reaches the dataplane and nobody else, and all
# that survives a dataplane that is killed.
#
#   br$$-client                      br$$-relay
#     near 10.9.0.2/24 ==== veth ==== far 10.9.0.1/24     kernel: TCP 22, UDP 5000
#          fd09::2/64                     fd09::1/64      AF_XDP: the dataplane
#
# test_steer.c shows that the program passes everything until it is configured.
set -euo pipefail
cd "$(dirname "$(readlink -f "$0")")/../../.."
. scripts/lab.d/wait.sh

skip() { echo "skipped: $*"; exit 77; }
fail() {
	echo "FAILED: $*"
	echo "--- dataplane:"; tail -n 20 "$work/dataplane.log" || true
	ip -n "$relay" -d link show far || true
	exit 1
}
step() { echo "- $*"; }

[ "$(id -u)" = 0 ] || skip "needs root"
[ -x build/bin/relay-dataplane ] || skip "relay-dataplane is not built"

client=br$$-client
relay=br$$-relay
work=$(mktemp -d)
server='' dataplane_pid=''
cleanup() {
	for pid in $dataplane_pid $server; do
		kill -9 "$pid" 2>/dev/null || true
		wait "$pid" 2>/dev/null || true
	done
	ip netns del "$client" 2>/dev/null || true
	ip netns del "$relay" 2>/dev/null || true
	rm -rf "$work"
}
trap cleanup EXIT

on_client() { ip netns exec "$client" "$@"; }

# ---- the network ----

ip netns add "$client"
ip netns add "$relay"
ip link add near netns "$client" type veth peer name far netns "$relay"
for end in "$client near 2" "$relay far 1"; do
	read -r namespace interface number <<<"$end"
	ip -n "$namespace" address add "10.9.0.$number/24" dev "$interface"
	ip -n "$namespace" address add "fd09::$number/64" dev "$interface" nodad
	ip -n "$namespace" link set lo up
	ip -n "$namespace" link set "$interface" up
done

# ---- what the kernel serves, and who asks ----

cat >"$work/serve.py" <<'PYTHON'
# Echoes on TCP 22 and UDP 5000, and then makes the file argv[1].
import selectors, socket, sys
selector = selectors.DefaultSelector()
def tcp_accept(listener):
    connection, _ = listener.accept()
    selector.register(connection, selectors.EVENT_READ, tcp_echo)
def tcp_echo(connection):
    data = connection.recv(65536)
    if data:
        connection.sendall(data)
    else:
        selector.unregister(connection)
        connection.close()
def udp_echo(sock):
    sock.sendto(*sock.recvfrom(65536))
def udp(port, handler):
    sock = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)
    sock.bind(("::", port))
    selector.register(sock, selectors.EVENT_READ, handler)
udp(5000, udp_echo)
listener = socket.create_server(("::", 22), family=socket.AF_INET6, dualstack_ipv6=True)
selector.register(listener, selectors.EVENT_READ, tcp_accept)
open(sys.argv[1], "w").close()
while True:
    for key, _ in selector.select():
        key.data(key.fileobj)
PYTHON

cat >"$work/ask.py" <<'PYTHON'
# udp HOST PORT: a STUN Binding request, up to 5 times; prints who answered it.   tcp HOST: 256 KiB echoed.
# session HOST: one TCP connection; each line on stdin goes through it and comes out again.
import os, socket, struct, sys
def udp(host, port):
    request = struct.pack("!HHI", 1, 0, 0x2112A442) + os.urandom(12)
    info = socket.getaddrinfo(host, int(port), type=socket.SOCK_DGRAM)[0]
    sock = socket.socket(info[0], socket.SOCK_DGRAM)
    sock.settimeout(1)
    for _ in range(int(os.environ.get("TRIES", "5"))):
        sock.sendto(request, info[4])
        try:
            answer, source = sock.recvfrom(2048)
        except TimeoutError:
            continue
        if answer[8:20] == request[8:] and source[1] == int(port):
            sys.exit(0)
    sys.exit("no answer from %s port %s" % (host, port))
def through(sock, data):
    sock.sendall(data)
    back = b""
    while len(back) < len(data):
        piece = sock.recv(65536)
        if not piece:
            sys.exit("connection closed")
        back += piece
    if back != data:
        sys.exit("other bytes came back")
def tcp(host):
    through(socket.create_connection((host, 22), timeout=10), os.urandom(16384) * 16)
def session(host):
    sock = socket.create_connection((host, 22), timeout=20)
    for line in sys.stdin:
        through(sock, line.encode())
        print(line, end="", flush=True)
globals()[sys.argv[1]](*sys.argv[2:])
PYTHON

ask() { on_client /usr/bin/python3 "$work/ask.py" "$@"; }
# The relay lets no other program have its ports, so the kernel counts such a datagram as one without a socket.
kernel_saw() { ip netns exec "$relay" nstat -asz UdpNoPorts Udp6NoPorts | awk '/NoPorts/ { n += $2 } END { print n }'; }

ip netns exec "$relay" /usr/bin/python3 "$work/serve.py" "$work/kernel.ready" &
server=$!
lab_wait 20 "the kernel's services" test -e "$work/kernel.ready" || fail "the kernel's services did not start"

coproc SESSION { exec ip netns exec "$client" /usr/bin/python3 "$work/ask.py" session fd09::1; }
session_lives() {
	local line
	echo "$1" >&"${SESSION[1]}" && read -r -t 20 line <&"${SESSION[0]}" && [ "$line" = "$1" ]
}

box_is_a_box() {
	local host
	for host in 10.9.0.1 fd09::1; do
		on_client ping -q -c 2 -i 0.2 -W 2 "$host" >/dev/null || fail "$1: no ping to $host"
		ask tcp "$host" || fail "$1: no TCP to $host"
		ask udp "$host" 5000 || fail "$1: no UDP to another port of $host"
	done
	session_lives "$1" || fail "$1: the TCP connection from before is dead"
}

# ---- the dataplane ----
# Started by `ip netns exec`, which becomes the program, and not by a shell function, which would be
# a shell of its own: $! has to be the program's pid.

program_id() { ip -n "$relay" -j link show far | /usr/bin/python3 -c 'import json,sys; print(json.load(sys.stdin)[0].get("xdp", {}).get("prog", {}).get("id", ""))'; }
program_attached() { [ -n "$(program_id)" ]; }

answers_once() { TRIES=1 ask udp 10.9.0.1 3478 2>/dev/null; }

relay_start() {
	cat >"$work/relay.conf" <<-CONF
		[node]
		name = steer
		run = $work/run
		state = $work/state
		[dataplane]
		port = af_xdp:far
		idle = sleep
		routes = 4096
		mappings = 4096
		[registration]
		leases = 4096
		handles = 4096
		[address]
		listen = 10.9.0.1
		listen = fd09::1
		[turn]
		auth = open
	CONF
	mkdir -p "$work/run" "$work/state"
	ip netns exec "$relay" build/bin/relay-dataplane -c "$work/relay.conf" >"$work/dataplane.log" 2>&1 &
	dataplane_pid=$!
	# The program alone tells nothing: a predecessor's may still be attached.
	lab_wait 20 "an answer" answers_once || fail "relay-dataplane does not answer"
}

dataplane_kill() {
	kill -9 "$dataplane_pid"
	wait "$dataplane_pid" 2>/dev/null || true
	dataplane_pid=
}

dataplane_answers() {
	local host before port
	before=$(kernel_saw)
	for host in 10.9.0.1 fd09::1; do
		for port in 3478 3480; do
			ask udp "$host" $port || fail "$1: no answer from $host port $port"
		done
	done
	[ "$(kernel_saw)" = "$before" ] || fail "$1: the kernel saw the relay's UDP"
}

# ---- the story ----

step "before: everything is the kernel's"
box_is_a_box before
program_attached && fail "a program is attached before the dataplane has started"

step "the relay starts on the interface"
relay_start
lab_wait 20 "the program" program_attached || fail "no program on the interface"

step "its UDP reaches the dataplane, everything else the kernel"
dataplane_answers running
box_is_a_box running
ip -n "$client" neighbour flush dev near
ip -n "$relay" neighbour flush dev far
box_is_a_box "neighbours forgotten"

step "killed: the program stays, and passes everything"
dataplane_kill
program_attached || fail "the program has gone"
box_is_a_box killed
before=$(kernel_saw)
TRIES=1 ask udp 10.9.0.1 3478 2>/dev/null && fail "answered by a dead dataplane"
[ "$(kernel_saw)" -gt "$before" ] || fail "killed: the kernel did not get the UDP back"

step "started again"
relay_start
dataplane_answers "started again"
box_is_a_box "started again"

step "ended in order: the program is gone"
kill -TERM "$dataplane_pid"
wait "$dataplane_pid" || fail "relay-dataplane ended with an error"
dataplane_pid=
program_attached && fail "the program is still attached"
box_is_a_box ended
echo passed
